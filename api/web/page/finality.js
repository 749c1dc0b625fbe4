// Our finalizer: which member has the active key, and when that key last voted.
import {formatAgo} from './clock.js'
import {linkTo} from './route.js'

// lastVote describes the last vote of the active key. It is red if the cluster has found that the key no longer votes.
export function lastVote(o) {
  const at = o.finality?.last_vote_at
  const silent = o.alerts?.some(a => a.code === 'finalizer_silent')
  return {text: at ? `last voted ${formatAgo(at)}` : 'no vote seen yet', tone: silent ? 'bad' : ''}
}

// finalizerSummary returns content for setContent, or '' if the chain has no finalizers.
export function finalizerSummary(o) {
  const f = o.finality
  if (f?.state === 'off') return ''
  if (f?.state === 'none') return 'none of our keys is active'
  if (f?.state !== 'active') return 'unknown'
  return [f.member ? linkTo('member', f.member) : 'a key that no member has', ', ', lastVote(o)]
}
