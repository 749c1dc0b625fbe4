// The details of one member.
import {formatCount, manualURL, sentence} from './dom.js'
import {formatAgo, formatDuration, formatMoment, formatWhen} from './clock.js'
import {confirmHandoff, mayHandOver} from './actions.js'
import {lastVote} from './finality.js'
import {clockOffset, hasHead, stateOf} from './members.js'
import {operationRows} from './operation-view.js'
import {holderOf} from './production.js'
import {readerFacts} from './readers.js'
import {timelineSection} from './timeline.js'

export function memberView(o, id) {
  const title = `Member ${id}`, m = o.members.find(m => m.id === id)
  if (!m) return {title, note: 'The cluster has no member with this name. It may have been removed.'}
  const [tone, text] = stateOf(m, holderOf(o))
  return {
    title, state: {text, tone: tone === 'holder' ? 'good' : tone},
    actions: mayHandOver(o, m) ? [{label: 'Hand over', run: () => confirmHandoff(o, id)}] : [],
    sections: [
      {title: 'Alerts', rows: alertRows((o.alerts ?? []).filter(a => a.member === id))},
      {title: 'Running operations', rows: operationRows(o.operations.filter(op => involves(op, id)))},
      {title: 'Production', facts: m.role === 'holder' || m.role === 'standby' ? productionFacts(o, m) : {}},
      {title: 'Reader', facts: m.reader ? {State: m.reader.state, ...readerFacts(m), Error: m.reader.error} : {}},
      {title: 'Node', facts: m.role === 'witness' ? {} : nodeFacts(m)},
      m.role === 'witness' ? {title: 'Configured peers'} : peersSection(m.configured_peers),
      {title: 'Manager', facts: managerFacts(o, m)},
      timelineSection(o, 'What happened', id, 12)
    ]
  }
}

const involves = (op, id) => [op.from, op.to, op.member, ...op.members ?? []].includes(id)

export const alertRows = alerts => alerts.map(a => ({
  key: `${a.code} ${a.member} ${a.subject}`,
  cells: {
    Since: a.since && formatMoment(a.since), Alert: {text: sentence(a.text), tone: a.severity === 'info' ? '' : 'bad'},
    Command: a.hint && {text: a.hint, code: true},
    Manual: a.link && {text: 'What to do', href: manualURL(a.link), target: 'manual'}
  }
}))

function productionFacts(o, m) {
  const holds = m.id === holderOf(o), reserve = holds && o.lease.reserve
  const until = m.maintenance_until ? `until ${formatMoment(m.maintenance_until)}` : 'until it is switched off'
  return {
    Role: holds ? 'holder' : 'standby',
    'Holder since': holds && o.lease.first_at && formatWhen(o.lease.first_at),
    [reserve?.fixed ? 'Fixed lease' : 'Lease reserve']:
      reserve && `${reserve.ms === undefined ? 'unknown' : `${reserve.ms} ms`} (${reserve.reason})`,
    'Can take over': !holds && takeOver(o, m),
    Priority: m.priority,
    Maintenance: m.maintenance ? `on ${until}` : 'off',
    'Signing gate': m.sealed && {text: `closed: ${m.sealed}`, tone: 'bad'},
    'Signing keys': signingKeys(o, m),
    ...finalizerFacts(o, m)
  }
}

function takeOver(o, m) {
  if (!m.fit) return `no: ${m.reason || 'not fit'}`
  return o.maintenance ? 'only by a handoff, because the cluster is in maintenance' : 'yes'
}

function signingKeys(o, m) {
  const wanted = o.signing?.known ? o.signing.keys.filter(k => k.wanted_by.length) : []
  const lacking = wanted.filter(k => !['ready', 'retained'].includes(k.members[m.id]))
  if (!wanted.length || !m.alive) return 'unknown'
  return lacking.map(k => `${k.key}: ${(k.members[m.id] ?? 'unknown').replace('_', ' ')}`).join('; ') || 'ready'
}

function finalizerFacts(o, m) {
  if (o.finality?.state === 'off') return {}
  const states = {active: ['active, ', lastVote(o)], standby: 'standby: its key is not active', none: 'none: it has no key'}
  const keys = o.finalizer_keys?.[m.id]
  return {Finalizer: states[m.finalizer] ?? 'unknown', 'Finalizer key': keys && {text: keys.join(' '), code: true}}
}

function nodeFacts(m) {
  const known = m.alive && hasHead(m), home = m.home
  const states = {backoff: 'waiting to be restarted', running: m.paused && m.role !== 'relay' ? 'running, production paused' : 'running'}
  return {
    State: m.alive ? states[m.node] ?? m.node : 'unknown',
    'Head block': known ? formatCount(m.head.num) : 'unknown',
    'Last irreversible': known && formatCount(m.lib),
    'Slots behind': known && formatCount(m.lag),
    Peers: known && m.peers,
    'nodeos version': m.node_version || home?.runs_tag,
    Configuration: home?.offers &&
      (home.offers === home.refused ? {text: 'the new one failed', tone: 'bad'} : 'a new one is waiting for its rollout'),
    'P2P address': m.p2p
  }
}

function peersSection(peers) {
  const title = 'Configured peers'
  if (!peers) return {title, note: 'Unknown: the member has not reported them.'}
  if (!peers.groups.length) return {title, note: 'None.'}
  const fact = g => [g.state[0].toUpperCase() + g.state.slice(1), {
    text: g.addresses.join(', ') + (g.omitted ? ` and ${formatCount(g.omitted)} more` : ''),
    tone: g.state === 'down' || g.state === 'unstable' ? 'bad' : ''
  }]
  return {title, facts: Object.fromEntries(peers.groups.map(fact))}
}

function managerFacts(o, m) {
  const remote = m.id !== o.member
  return {
    Raft: m.leader ? 'leader' : {nonvoter: 'has no vote', none: 'not in the group'}[m.suffrage] ?? m.suffrage,
    'Last heard': remote && (m.seen_seconds < 0 ? 'never' : `${formatDuration(m.seen_seconds * 1000)} ago`),
    [`Round trip from ${o.member}`]: remote && m.alive && m.rtt_ms > 0 && `${m.rtt_ms.toFixed(1)} ms`,
    'Clock offset': m.alive && clockOffset(m),
    Disk: m.stalled && {text: 'stalled', tone: 'bad'},
    Version: m.version,
    Started: m.started && formatWhen(m.started),
    Joined: m.joined && formatAgo(m.joined),
    'API address': m.api,
    'Raft address': m.raft
  }
}
