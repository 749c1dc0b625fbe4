// The members with their state, the running operations and the backups.
import {$, formatCount, make, manualURL, setText, syncRows, setAttr, setVisible} from './dom.js'
import {formatDuration, now} from './clock.js'
import {signerOf} from './verdict.js'
import {confirmCancel, confirmHandoff, mayAct} from './actions.js'

// state returns a member's color and status text.
function state(m, signer) {
  if (!m.alive) return ['bad', m.seen_seconds < 0 ? 'not heard yet' : `not heard for ${formatDuration(m.seen_seconds * 1000)}`]
  if (m.id === signer) return m.fit || !m.reason ? ['signs', 'signs'] : ['bad', `signs, but ${m.reason}`]
  if (m.sealed) return ['bad', `its gate is closed: ${m.sealed}`]
  if (m.role === 'witness') return ['ready', 'witness']
  if (m.maintenance) return ['rest', 'in maintenance']
  if (m.reader) return readerState(m)
  if (m.fit) return ['ready', 'ready']
  return ['bad', m.reason || 'not ready']
}

// readerState describes a reader's node. The reader itself has a card of its own.
function readerState(m) {
  if (m.reader.held) return ['rest', 'reader, node held']
  if (m.reader.replaying) return ['rest', 'reader, replaying']
  return m.node === 'running' ? ['ready', 'reader'] : ['bad', 'reader, node not running']
}

// currentWork returns what an operation is doing on a member, or null.
function currentWork(o, id) {
  for (const op of o.operations) {
    const step = op.steps.at(-1)
    const part = step?.parts?.find(p => p.member === id && !p.ended)
    if (part) return {percent: part.percent, text: `${op.kind}: ${part.text || step.name}`}
    if (op.kind === 'handoff' && op.to === id) return {percent: op.percent, text: `takes over from ${op.from}`}
    if (!step?.parts?.length && step?.assignee === id && op.kind !== 'handoff') return {percent: op.percent, text: `${op.kind}: ${step.name}`}
  }
  return null
}

export function show(o) {
  const signer = signerOf(o)
  const moving = o.operations.some(op => op.kind === 'handoff')
  syncRows($('list'), o.members, m => m.id, build, (row, m) => {
    const job = m.alive ? currentWork(o, m.id) : null
    const [tone, words] = job ? ['rest', job.text] : state(m, signer)
    const {id, leads, words: text, link, facts, act, bar} = row.parts
    row.dataset.tone = tone
    setText(id, m.id)
    setVisible(leads, m.leader)
    setText(text, words)
    const alert = (o.alerts ?? []).find(a => a.member === m.id)
    setVisible(link, tone === 'bad')
    setAttr(link, 'href', manualURL(alert?.link || (m.alive ? 'troubleshooting.md#a-standby-is-not-fit' : 'troubleshooting.md#a-member-is-down')))
    showFacts(facts, job || m.role === 'witness' || !m.alive ? {} : factsOf(m))
    const bare = !facts.childElementCount
    row.classList.toggle('busy', !!job)
    row.classList.toggle('bare', bare)
    row.classList.toggle('long', !bare && words.length > 14)
    setVisible(facts, !bare)
    setVisible(bar, job)
    if (job) setAttr(bar, 'value', job.percent)
    setVisible(act, mayAct() && m.role === 'standby' && m.fit && m.alive && signer && !moving)
    act.onclick = () => confirmHandoff(o, m.id)
  })
  const buildOperation = () => make('li', 'operation', {text: 'span', bar: 'progress', cancel: 'button'})
  syncRows($('operations'), o.operations.filter(op => !op.parent), op => op.id, buildOperation, (row, op) => {
    const {text, bar, cancel} = row.parts
    setText(text, `${op.kind} ${op.id}, ${op.percent} %: ${op.message}`)
    setAttr(text, 'title', op.message)
    bar.max = 100
    setAttr(bar, 'value', op.percent)
    setAttr(bar, 'aria-label', `${op.kind} ${op.id}`)
    setText(cancel, 'Cancel')
    cancel.type = 'button'
    cancel.className = 'quiet'
    setAttr(cancel, 'aria-label', `Cancel ${op.kind} ${op.id}`)
    setVisible(cancel, mayAct() && !op.canceling)
    cancel.onclick = () => confirmCancel(o, op)
  })
  setText($('backups'), backups(o.backups))
}

// A node that does not run has no head and no peers to show.
const hasHead = m => m.node === 'running' && m.head.num > 0

const factsOf = m => ({
  ...hasHead(m) ? {head: formatCount(m.head.num), behind: formatCount(m.lag), peers: m.peers} : {head: '?', behind: '?', peers: '?'},
  clock: `${m.clock_offset_ms < 0 ? '−' : '+'}${Math.abs(m.clock_offset_ms)} ms`, nodeos: m.node_version || m.home?.runs_tag || '–'
})

export function showFacts(node, facts) {
  syncRows(node, Object.entries(facts), ([name]) => name, () => make('div', '', {name: 'dt', value: 'dd'}), (row, [name, value]) => {
    setText(row.parts.name, name)
    setText(row.parts.value, value)
  })
}

function build() {
  const who = make('span', 'who', {id: 'b', leads: 'span'})
  const how = make('span', 'how', {words: 'span', link: 'a'})
  const row = make('li', 'member', {who, how, facts: 'dl', bar: 'progress', act: 'button'})
  Object.assign(row.parts, who.parts, how.parts)
  setText(row.parts.leads, 'leads')
  setText(row.parts.link, 'What to do')
  row.parts.link.target = 'manual'
  row.parts.act.type = 'button'
  row.parts.act.className = 'quiet'
  setText(row.parts.act, 'Hand over')
  row.parts.bar.max = 100
  setAttr(row.parts.bar, 'aria-label', 'Progress')
  return row
}

function backups(list = []) {
  if (!list.length) return 'No backups yet.'
  return 'Backups: ' + list.map(b => {
    const made = b.age_seconds < 0 ? 'none yet' : `${formatDuration(b.age_seconds * 1000)} ago`
    const verified = b.verified ? `, verified ${formatDuration(now() - Date.parse(b.verified))} ago` : ''
    const trouble = b.damaged?.length ? ', damaged' : b.failed ? ', the newest failed' : ''
    return `${b.kind} ${b.running?.length ? 'running' : made}${verified}${trouble}`
  }).join(' · ')
}
