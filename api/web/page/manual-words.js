// Turns text into the words that the search compares.

// stem drops the commonest endings, so that "rotate", "rotating" and "rotation" are one word.
const stem = word => word === 'nodeos' ? word : word.replace(/(?<=\w\w)ie[sd]$/, 'y').replace(/(?<=\w\w[^s])s$/, '')
  .replace(/(?<=\w{3})(ed|ing)$|(?<=\w{3}t)ion$/, '').replace(/(?<=\w{3})e$/, '').replace(/(?<=\w\w)([gnpt])\1$/, '$1')

export const tokens = text =>
  text.toLowerCase().replace(/\b\w+n['’]t\b|\bcannot\b/g, 'not').match(/[\p{L}\p{N}_]+/gu) ?? []

const stems = new Map() // cached, since words repeat often
export const words = text => tokens(text).map(word => stems.get(word) ?? stems.set(word, stem(word)).get(word))

export const fillers = new Set(tokens(
  'a an the how do does can i it my our we is are was be to of on in for from with and what when where why'))

// Groups of words that operators use as synonyms.
const groups = [
  'upgrade update', 'change rotate renew replace', 'change edit', 'remove delete decommission', 'add join new',
  'member host server machine node', 'secret credential password', 'certificate cert tls ssl', 'move migrate',
  'notification notify alert', 'down dead crash offline', 'damaged corrupt broken', 'address ip', 'slot block',
  'config configuration setting', 'page dashboard ui', 'kubernetes k8s', 'container docker', 'clock ntp time',
  'memory ram', 'sizing hardware requirement', 'cancel abort', 'handoff switchover switch', 'job cron',
  'quorum majority', 'behind lag', 'finalizer bls', 'stuck stall hang', 'prometheus grafana', 'keep retention',
  'vpn wireguard tailscale', 'priority prefer',
].map(words)

export const synonymsOf = word => groups.filter(group => group.includes(word)).flat()

// oneTypoApart reports whether two words differ by one insertion, deletion, substitution or transposition.
export function oneTypoApart(a, b) {
  let i = 0
  while (i < a.length && a[i] === b[i]) i++
  const same = (skipA, skipB) => a.slice(i + skipA) === b.slice(i + skipB)
  return same(0, 1) || same(1, 0) || same(1, 1) || a[i] === b[i + 1] && a[i + 1] === b[i] && same(2, 2)
}
