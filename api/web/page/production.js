// Answers "are we producing?" from an overview, or "are we serving?" for a cluster without a producer.

const windowSlots = 12

// holderOf returns the member that may sign now, or ''.
export function holderOf(o) {
  const l = o.lease
  const holder = o.members.find(m => m.id === l.holder)
  return l.epoch > 0 && !l.released && l.slots_left >= 0 && holder?.role === 'holder' ? l.holder : ''
}

export const hostOf = m => (m.api || m.raft || '').replace(/^\w+:\/\/|:\d+\/?$/g, '')

export const producers = o => o.producers.join(', ') || o.cluster || 'Roundtable'

// missedInARow counts our latest consecutive missed slots, going back no further than slot from.
function missedInARow(round, from) {
  const current = round.current ? [round.current] : []
  let missed = 0
  for (const w of [...current, ...round.windows.filter(w => w.first !== round.current?.first)]) {
    const slots = w.slots || (w.signed ? 's' : w.missed ? 'm' : '.').repeat(windowSlots)
    for (let i = slots.length - 1; i >= 0; i--) {
      if (slots[i] === 's' || w.first + i < from) return missed
      if (slots[i] === 'm') missed++
    }
  }
  return missed
}

export function seesMajority(o) {
  const voters = o.members.filter(m => m.suffrage !== 'nonvoter' && m.suffrage !== 'none')
  return voters.filter(m => m.alive).length * 2 > voters.length
}

const no = (why, tone = 'critical') => ({answer: 'no', why, tone})
const unknown = (why, tone = 'warning') => ({answer: 'unknown', why, tone})

// productionOf returns 'yes' with the holder if that is known, or 'no' or 'unknown' with the reason and the page's
// minimum severity (tone). A lease alone is no proof, since the holder's node may be unable to use it.
export function productionOf(o) {
  if (o.standing === 'removed') return unknown(`member ${o.member} was removed from the cluster`)
  if (o.standing === 'catching_up') return unknown(`member ${o.member} is catching up with the cluster`, 'calm')
  if (o.standing === 'chain_only') return {answer: 'yes', holder: '', tone: 'warning'}
  if (o.no_producer) return o.serving ? {answer: 'yes', holder: o.serving.join(', '), tone: 'calm'} : no('no node serves', 'warning')
  const holder = o.members.find(m => m.id === holderOf(o))
  const production = holder ? withHolder(o, holder) : withoutHolder(o)
  // The rules below see only symptoms, so prefer the reason from a root-cause alert.
  const explains = a => a.severity === 'critical' && !a.cause && o.alerts.some(other => other.cause === a.code)
  const cause = o.leader && o.alerts?.find(a => explains(a) && a.code !== 'no_holder')
  return cause && production.why ? {...production, why: cause.summary} : production
}

function withoutHolder(o) {
  if (o.lease.yielded && !o.lease.epoch) return no('the cluster waits for roundtable takeover', 'warning')
  if (o.lease.yielded) return {...no('production was yielded to a node outside the cluster', 'warning'), elsewhere: true}
  // The other members may still be producing, unless the chain shows otherwise.
  if (!o.leader && !seesMajority(o) && !missedInARow(o.round, o.lease.last + 1)) {
    return unknown(noMajority(o), 'critical')
  }
  if (o.lease.outdated && !missedInARow(o.round, o.lease.last + 1)) {
    return unknown(`member ${o.member} is cut off from the cluster's log`, 'critical')
  }
  const planned = o.alerts?.some(a => a.code === 'no_holder' && a.severity === 'info') // the next grant is on its way
  return planned ? no('the lease is passing to another member', 'warning') : no(whyNoHolder(o))
}

const noMajority = o => `member ${o.member} cannot reach a majority of the members`

// whyNoHolder names the cause in one clause. The alert no_holder has the details and the advice.
function whyNoHolder(o) {
  if (!o.leader) return seesMajority(o) ? 'the members have not elected a raft leader' : noMajority(o)
  if (o.maintenance) return 'the cluster is in maintenance, so no member takes over'
  if (o.members.length && !o.members.some(m => m.fit)) return `no member is fit to sign${sharedReason(o)}`
  return o.lease.reason?.split(/[;:] | \(/)[0] || 'no member holds the lease'
}

// sharedReason returns what is wrong with each standby, as the end of a sentence, or '' if their reasons differ.
function sharedReason(o) {
  const reasons = new Set(o.members.filter(m => m.alive && m.role === 'standby').map(m => m.reason?.split(/[;:] /)[0]))
  const [reason] = reasons
  return reasons.size === 1 && /^(its|the) /.test(reason) ? `: each reports that ${reason}` : ''
}

function withHolder(o, holder) {
  const alert = code => o.alerts?.find(a => a.code === code)
  const lasting = code => alert(code) && alert(code).severity !== 'info' // these appear briefly in every handoff
  const {schedule} = o.round, who = `the holder ${holder.id}`
  if (schedule.length && !o.producers.some(name => schedule.includes(name))) {
    return no(`the chain's schedule does not include ${producers(o)}`, 'calm')
  }
  if (!holder.alive || alert('holder_silent')) return unknown(`${who} is not responding`)
  if (holder.sealed) return no(`the signing gate of ${who} is closed`)
  if (holder.node === 'unknown') return unknown(`${who} has not reported on its node`)
  if (holder.node !== 'running') return no(`the node of ${who} is not running`)
  if (alert('production_withheld') || lasting('holder_paused')) return no(`the node of ${who} is paused`)
  const missed = missedInARow(o.round, o.lease.first)
  if (missed >= windowSlots) return no(`${who} missed our last ${missed} slots`)
  if (alert('chain_lost')) return unknown('the cluster has lost the chain', 'critical')
  if (alert('chain_stands')) return unknown('our nodes are receiving no blocks')
  // Maintenance and nofailover make a member unfit for the next lease, but do not keep it from signing.
  if (lasting('holder_unfit') && !holder.maintenance && !holder.nofailover) return unknown(`${who} is not fit`)
  if (!schedule.length) return unknown("the chain's schedule is not known yet", 'calm')
  return {answer: 'yes', holder: holder.id, tone: 'calm'}
}
