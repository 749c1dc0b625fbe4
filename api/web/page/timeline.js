// What happened: incidents and planned changes, the newest first.
import {$, joined, make, setAttr, setContent, setText, setVisible, syncRows} from './dom.js'
import {formatMoment} from './clock.js'
import {discardedOf, problemOf, read} from './feed.js'
import {linkTo} from './route.js'

const onOverview = 6
const maxAge = 5000 // ms

// readTimeline returns the feed of the timeline. It is fetched early if the overview suggests a new entry.
function readTimeline(o) {
  const version = JSON.stringify([
    o.lease.epoch, o.maintenance, o.operations.map(op => op.id), (o.alerts ?? []).map(a => [a.code, a.member]),
    o.members.map(m => [m.id, m.started, m.maintenance])
  ])
  return read('cluster/timeline', maxAge, version)
}

// entriesOf gives each entry a key that stays the same when its text changes or newer entries arrive.
function entriesOf(feed) {
  const seen = new Map()
  return (feed.data ?? []).toReversed().map(e => {
    seen.set(e.at, (seen.get(e.at) ?? 0) + 1)
    return {...e, key: `${e.at} ${seen.get(e.at)}`}
  }).reverse()
}

function build() {
  const line = make('summary', '', {time: 'time', text: 'span'}), box = make('details', '', {line, more: 'p'})
  const row = make('li', 'entry', {box})
  Object.assign(row.parts, box.parts, line.parts)
  return row
}

// showEntries renders the first limit entries, one line each. An expanded entry stays even when pushed past limit.
export function showEntries(list, entries, limit = Infinity) {
  const shown = entries.filter((e, i) => i < limit || list.known?.get(e.key)?.parts.box.open)
  syncRows(list, shown, e => e.key, build, (row, e) => {
    setText(row.parts.time, formatMoment(e.at))
    setAttr(row.parts.time, 'datetime', e.at)
    setText(row.parts.text, e.text)
    setAttr(row, 'data-incident', e.incident ? '' : null)
    setContent(row.parts.more, joined([
      e.incident ? 'Incident' : 'Change',
      e.operation && {...linkTo('operation', e.operation), text: `operation ${e.operation}`},
      e.actor && `requested by ${e.actor}`
    ], ' · '))
  })
}

// show renders the overview's card.
export function show(o) {
  const feed = readTimeline(o), entries = entriesOf(feed)
  showEntries($('timeline'), entries, onOverview)
  const note = problemOf(feed) || (entries.length ? '' : 'Nothing so far.')
  setContent($('timeline-note'), note)
  setVisible($('timeline-note'), note)
}

// timelineSection returns a section of a view, with the entries about one member or with all of them.
export function timelineSection(o, title, member, limit) {
  const feed = readTimeline(o)
  const entries = entriesOf(feed).filter(e => !member || e.members.includes(member))
  const cut = entries.length > limit && [`The newest ${limit} of ${entries.length}. `, {text: 'Show all', href: '#history'}]
  const note = problemOf(feed) || cut || discardedOf(feed, 'events') || (entries.length ? '' : 'Nothing so far.')
  return {title, entries, limit, note}
}

export const historyView = o => ({title: 'What happened', sections: [timelineSection(o, '')]})
