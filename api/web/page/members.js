// The members with their state, the running operations, the finalizer and the backups.
import {
  $, formatCount, joined, make, manualURL, setAttr, setContent, setFacts, setText, setVisible, syncRows
} from './dom.js'
import {formatAgo, formatDuration} from './clock.js'
import {confirmCancel, confirmHandoff, mayAct, mayHandOver} from './actions.js'
import {finalizerSummary} from './finality.js'
import {holderOf, hostOf, productionOf} from './production.js'
import {addressOf, linkTo} from './route.js'

// stateOf returns a member's color and status text.
export function stateOf(m, holder) {
  if (!m.alive) return ['bad', m.seen_seconds < 0 ? 'no contact yet' : `no contact for ${formatDuration(m.seen_seconds * 1000)}`]
  if (m.sealed) return ['bad', `signing gate closed: ${m.sealed}`]
  if (m.id === holder && m.maintenance) return ['holder', 'holder, in maintenance']
  if (m.id === holder) return m.fit || !m.reason ? ['holder', 'holder'] : ['bad', `holder, but not fit: ${m.reason}`]
  if (m.role === 'witness') return ['ready', 'witness']
  if (m.role === 'relay') return m.fit ? ['holder', 'serving'] : ['bad', `not serving: ${m.reason}`]
  if (m.maintenance) return ['rest', 'in maintenance']
  if (m.reader) return readerState(m)
  if (m.fit) return ['ready', 'standby']
  return ['bad', m.reason ? `not fit: ${m.reason}` : 'not fit']
}

// readerState describes a reader's node. The reader has its own card.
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
    if (op.kind === 'handoff' && op.to === id) return {percent: op.percent, text: op.from ? `taking over from ${op.from}` : 'taking over'}
    if (!step?.parts?.length && step?.assignee === id && op.kind !== 'handoff') return {percent: op.percent, text: `${op.kind}: ${step.name}`}
  }
  return null
}


export function show(o) {
  const holder = holderOf(o)
  setAttr($('list'), 'data-producing', productionOf(o).verdict)
  syncRows($('list'), o.members, m => m.id, build, (row, m) => {
    const job = m.alive ? currentWork(o, m.id) : null
    const [tone, words] = job ? ['rest', job.text] : stateOf(m, holder)
    const {id, host, leader, finalizer, words: text, link, facts, act, bar} = row.parts
    row.dataset.tone = tone
    setText(id, m.id)
    setAttr(id, 'href', addressOf('member', m.id))
    setText(host, hostOf(m))
    setVisible(leader, m.leader)
    setVisible(finalizer, m.finalizer === 'active')
    setText(text, words)
    const alert = (o.alerts ?? []).find(a => a.member === m.id)
    setVisible(link, tone === 'bad')
    setAttr(link, 'href', manualURL(alert?.link || (m.alive ? 'troubleshooting.md#a-standby-is-not-fit' : 'troubleshooting.md#a-member-is-down')))
    setFacts(facts, job || m.role === 'witness' || !m.alive ? {} : factsOf(m))
    const bare = !facts.childElementCount
    row.classList.toggle('busy', !!job)
    row.classList.toggle('bare', bare)
    row.classList.toggle('long', !bare && words.length > 8)
    setVisible(facts, !bare)
    setVisible(bar, job)
    if (job) setAttr(bar, 'value', job.percent)
    setVisible(act, mayHandOver(o, m))
    act.onclick = () => confirmHandoff(o, m.id)
  })
  const buildOperation = () => make('li', 'operation', {text: 'a', bar: 'progress', cancel: 'button'})
  syncRows($('running'), o.operations.filter(op => !op.parent), op => op.id, buildOperation, (row, op) => {
    const {text, bar, cancel} = row.parts
    setText(text, `${op.kind} ${op.id}, ${op.percent}%: ${op.message}`)
    setAttr(text, 'href', addressOf('operation', op.id))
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
  const finalizer = finalizerSummary(o)
  setContent($('finalizer'), ['Finalizer: ', finalizer])
  setVisible($('finalizer'), finalizer)
  setContent($('backup-summary'), backups(o.backups))
}

// A node that is not running has no head or peers to show.
export const hasHead = m => m.node === 'running' && m.head.num > 0

export const clockOffset = m => `${m.clock_offset_ms < 0 ? '−' : '+'}${Math.abs(m.clock_offset_ms)} ms`

const factsOf = m => ({
  ...hasHead(m) ? {head: formatCount(m.head.num), behind: formatCount(m.lag), peers: m.peers} : {head: '?', behind: '?', peers: '?'},
  clock: clockOffset(m), nodeos: m.node_version || m.home?.runs_tag || '–'
})

function build() {
  const who = make('span', 'who', {id: 'a', leader: make('span', 'badge'), finalizer: make('span', 'badge'), host: 'span'})
  const how = make('span', 'how', {words: 'span', link: 'a'})
  const row = make('li', 'member', {who, how, facts: 'dl', bar: 'progress', act: 'button'})
  Object.assign(row.parts, who.parts, how.parts)
  setText(row.parts.leader, 'leader')
  setAttr(row.parts.leader, 'title', 'The Raft leader')
  setText(row.parts.finalizer, 'finalizer')
  setAttr(row.parts.finalizer, 'title', 'Has the active finalizer key')
  setText(row.parts.link, 'What to do')
  row.parts.link.target = 'manual'
  row.parts.act.type = 'button'
  row.parts.act.className = 'quiet'
  setText(row.parts.act, 'Hand over')
  row.parts.bar.max = 100
  setAttr(row.parts.bar, 'aria-label', 'Progress')
  return row
}

// backups summarizes each kind of backup, with links to the newest good one and to those in trouble.
function backups(list = []) {
  if (!list.length) return 'No backups yet.'
  const trouble = (id, text) => id && {...linkTo('backup', id, text), tone: 'bad'}
  const kinds = list.map(b => {
    const newest = b.age_seconds < 0 ? `no ${b.suspect ? 'good ' : ''}${b.kind} backup yet` : `${b.kind} ${formatDuration(b.age_seconds * 1000)} ago`
    return joined([
      linkTo('backup', b.last, newest) || newest, b.verified && `verified ${formatAgo(b.verified)}`,
      linkTo('backup', b.running?.[0], 'one is running'), trouble(b.failed, 'the latest failed'),
      trouble(b.damaged?.[0], `${b.damaged?.length} damaged`)
    ], ', ')
  })
  return [{text: 'Backups', href: '#backups'}, ': ', joined(kinds, ' · ')]
}
