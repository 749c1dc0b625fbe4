// Reads from an overview who produces, and whether we do.

// holderOf returns the member that may sign now, or ''.
export function holderOf(o) {
  const l = o.lease
  const holder = o.members.find(m => m.id === l.holder)
  return l.epoch > 0 && !l.released && l.slots_left >= 0 && holder?.role === 'holder' ? l.holder : ''
}

export const hostOf = m => (m.api || m.raft || '').replace(/^\w+:\/\/|:\d+\/?$/g, '')

export const producers = o => o.producers.join(', ') || o.cluster || 'Roundtable'

export function seesMajority(o) {
  const voters = o.members.filter(m => m.suffrage !== 'nonvoter' && m.suffrage !== 'none')
  return voters.filter(m => m.alive).length * 2 > voters.length
}

// productionOf returns the manager's answer to "are we producing?", which an older manager omits.
export const productionOf = o => o.production ?? {verdict: 'unknown', text: unknownHeadline(o)}

export const unknownHeadline = o => o.no_producer ? 'Service unknown.' : 'Production unknown.'
