// The members, with what keeps one from signing in words, and the operations at the members that they touch.
import {$, count, make, manual, put, rows, set} from './dom.js'
import {age, now} from './clock.js'
import {signs} from './verdict.js'
import {askCancel, askHandoff, mayAct} from './act.js'

// state is how a member is: its tone, and words.
function state(m, signer) {
  if (!m.alive) return ['bad', m.seen_seconds < 0 ? 'not heard yet' : `not heard for ${age(m.seen_seconds * 1000)}`]
  if (m.id === signer) return m.fit || !m.reason ? ['signs', 'signs'] : ['bad', `signs, but ${m.reason}`]
  if (m.sealed) return ['bad', `its gate is closed: ${m.sealed}`]
  if (m.role === 'witness') return ['ready', 'witness']
  if (m.maintenance) return ['rest', 'in maintenance']
  if (m.fit) return ['ready', 'ready']
  return ['bad', m.reason || 'not ready']
}

// work is what an operation does at a member now; null for nothing.
function work(o, id) {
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
  const signer = signs(o)
  const moving = o.operations.some(op => op.kind === 'handoff')
  rows($('list'), o.members, m => m.id, build, (row, m) => {
    const job = m.alive ? work(o, m.id) : null
    const [tone, words] = job ? ['rest', job.text] : state(m, signer)
    const {id, leads, words: text, link, facts, act, bar} = row.parts
    row.dataset.tone = tone
    put(id, m.id)
    set(leads, 'hidden', m.leader ? null : '')
    put(text, words)
    const alert = (o.alerts ?? []).find(a => a.member === m.id)
    set(link, 'hidden', tone === 'bad' ? null : '')
    set(link, 'href', manual(alert?.link || (m.alive ? 'troubleshooting.md#a-standby-is-not-fit' : 'troubleshooting.md#a-member-is-down')))
    tell(facts, job || m.role === 'witness' || !m.alive ? {} : measures(m))
    const bare = !facts.childElementCount
    row.classList.toggle('busy', !!job)
    row.classList.toggle('bare', bare)
    row.classList.toggle('long', !bare && words.length > 14)
    set(facts, 'hidden', bare ? '' : null)
    set(bar, 'hidden', job ? null : '')
    if (job) set(bar, 'value', job.percent)
    set(act, 'hidden', mayAct() && m.role === 'standby' && m.fit && m.alive && signer && !moving ? null : '')
    act.onclick = () => askHandoff(o, m.id)
  })
  rows($('operations'), o.operations.filter(op => !op.parent), op => op.id, () => make('li', 'operation', {text: 'span', bar: 'progress', cancel: 'button'}), (row, op) => {
    const {text, bar, cancel} = row.parts
    put(text, `${op.kind} ${op.id}, ${op.percent} %: ${op.message}`)
    set(text, 'title', op.message)
    bar.max = 100
    set(bar, 'value', op.percent)
    set(bar, 'aria-label', `${op.kind} ${op.id}`)
    put(cancel, 'Cancel')
    cancel.type = 'button'
    cancel.className = 'quiet'
    set(cancel, 'aria-label', `Cancel ${op.kind} ${op.id}`)
    set(cancel, 'hidden', mayAct() && !op.canceling ? null : '')
    cancel.onclick = () => askCancel(o, op)
  })
  put($('backups'), backups(o.backups))
}

// A node that does not run has no head and no peers to show.
const answers = m => m.node === 'running' && m.head.num > 0

const measures = m => ({
  ...answers(m) ? {head: count(m.head.num), behind: count(m.lag), peers: m.peers} : {head: '?', behind: '?', peers: '?'},
  clock: `${m.clock_offset_ms < 0 ? '−' : '+'}${Math.abs(m.clock_offset_ms)} ms`, nodeos: m.node_version || m.home?.runs_tag || '–'
})

function tell(node, facts) {
  rows(node, Object.entries(facts), ([name]) => name, () => make('div', '', {name: 'dt', value: 'dd'}), (row, [name, value]) => {
    put(row.parts.name, name)
    put(row.parts.value, value)
  })
}

function build() {
  const who = make('span', 'who', {id: 'b', leads: 'span'})
  const how = make('span', 'how', {words: 'span', link: 'a'})
  const row = make('li', 'member', {who, how, facts: 'dl', bar: 'progress', act: 'button'})
  Object.assign(row.parts, who.parts, how.parts)
  put(row.parts.leads, 'leads')
  put(row.parts.link, 'What to do')
  row.parts.link.target = 'manual'
  row.parts.act.type = 'button'
  row.parts.act.className = 'quiet'
  put(row.parts.act, 'Hand over')
  row.parts.bar.max = 100
  set(row.parts.bar, 'aria-label', 'Progress')
  return row
}

function backups(list = []) {
  if (!list.length) return 'No backups yet.'
  return 'Backups: ' + list.map(b => {
    const made = b.age_seconds < 0 ? 'none yet' : `${age(b.age_seconds * 1000)} ago`
    const verified = b.verified ? `, verified ${age(now() - Date.parse(b.verified))} ago` : ''
    const trouble = b.damaged?.length ? ', damaged' : b.failed ? ', the newest failed' : ''
    return `${b.kind} ${b.running?.length ? 'runs now' : made}${verified}${trouble}`
  }).join(' · ')
}
