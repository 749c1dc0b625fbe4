// The backup detail and list views.
import {formatCount, formatSize, sentence} from './dom.js'
import {formatAgo, formatDuration, formatMoment, formatWhen} from './clock.js'
import {problemOf, read} from './feed.js'
import {operationRows} from './operation-view.js'
import {linkTo} from './route.js'

const maxAge = 2000 // ms

const stateOf = b => ({
  text: [b.state, b.suspect && 'suspect', b.pinned && 'pinned'].filter(Boolean).join(', '),
  tone: b.suspect ? 'bad' : {done: 'good', damaged: 'bad', failed: 'bad'}[b.state]
})

function expiry(b) {
  if (b.state === 'expired' || b.state === 'failed') return 'the next sweep deletes it'
  if (b.pinned) return 'never, because it is pinned'
  if (b.state === 'damaged') return 'never while it is damaged'
  return b.expires ? formatWhen(b.expires) : "by the repository's retention rules"
}

function noteOf(b) {
  if (b.fault || b.why) return sentence(b.fault || `expired: ${b.why}`)
  return b.suspect ? 'It may share damaged data with another backup. Verify it before you rely on it.' : ''
}

export function backupView(o, id) {
  const title = `Backup ${id}`, feed = read(`cluster/backups/${encodeURIComponent(id)}`, maxAge), b = feed.data
  if (feed.error?.status === 404) {
    return {title, note: ['This backup is not in the ', {text: 'catalog', href: '#backups'}, '. A sweep may have deleted it.']}
  }
  if (!b) return {title, note: problemOf(feed)}
  return {
    title, state: stateOf(b), note: problemOf(feed) || noteOf(b),
    sections: [
      {title: 'Running operations', rows: operationRows(o.operations.filter(op => op.backup === id))},
      {title: 'Origin', facts: originFacts(b)},
      {title: 'Contents', facts: contentFacts(b)},
      {title: 'Storage', facts: storageFacts(b)}
    ]
  }
}

const originFacts = b => ({
  Member: linkTo('member', b.member),
  Started: formatWhen(b.created),
  [b.state === 'running' ? 'Running for' : 'Took']: b.seconds > 0 && formatDuration(b.seconds * 1000),
  Operation: linkTo('operation', b.operation),
  Plan: b.plan,
  'nodeos version': b.node_version
})

const contentFacts = b => ({
  Kind: {data: "the node's data", snapshot: 'a chain snapshot'}[b.kind] ?? b.kind,
  'First block': b.first && formatCount(b.first),
  'Head block': b.head && formatCount(b.head),
  'Head block time': b.head_at && formatWhen(b.head_at),
  'Last irreversible': b.lib && formatCount(b.lib),
  'Chain ID': b.chain_id && {text: b.chain_id, code: true}
})

const storageFacts = b => ({
  Repository: b.repository,
  Files: b.files && formatCount(b.files),
  Size: b.data && formatSize(b.data),
  'Added to the repository': b.stored && formatSize(b.stored),
  Verified: b.verified ? `${formatWhen(b.verified)}${b.trial ? ', by starting a node on it' : ''}` : 'never',
  Expires: expiry(b)
})

export function backupsView() {
  const feed = read('cluster/backups', maxAge)
  const rows = (feed.data ?? []).map(b => ({
    key: b.id,
    cells: {
      Started: formatMoment(b.created), Backup: linkTo('backup', b.id), Kind: b.kind, State: stateOf(b),
      Repository: b.repository, 'Head block': b.head && formatCount(b.head), Size: b.data && formatSize(b.data),
      Verified: b.verified ? formatAgo(b.verified) : 'never'
    }
  }))
  return {title: 'Backups', note: problemOf(feed) || (rows.length ? '' : 'No backups yet.'), sections: [{title: '', rows}]}
}
