// What happened: incidents and planned changes, the newest first.
import {$, make, setAttr, setContent, setText, setVisible, syncRows} from './dom.js'
import {formatMoment} from './clock.js'
import {problemOf, read} from './feed.js'
import {addressOf, linkTo} from './route.js'

const maxEntries = 200, onOverview = 6
const maxAge = 5000 // ms

// readTimeline returns the feed of the timeline. It is fetched early if the overview suggests a new entry.
function readTimeline(o) {
  const version = JSON.stringify([
    o.lease.epoch, o.maintenance, o.operations.map(op => op.id), (o.alerts ?? []).map(a => [a.code, a.member]),
    o.members.map(m => [m.id, m.started, m.maintenance])
  ])
  const feed = read(`cluster/timeline?limit=${maxEntries}`, maxAge, version)
  if (feed.error?.status !== 404) return feed
  const {data, error} = read(`cluster/history?incidents=true&limit=${maxEntries}`, maxAge, version) // an older member
  const entries = data?.map(e => ({at: e.since || e.at, text: e.text, incident: true, members: [e.subject], actor: e.actor}))
  return {data: entries?.sort((a, b) => b.at.localeCompare(a.at)), error}
}

const keyOf = e => `${e.at} ${e.text}`

// show renders the overview's card.
export function show(o) {
  const feed = readTimeline(o), entries = feed.data?.slice(0, onOverview) ?? []
  syncRows($('timeline'), entries, keyOf, () => make('li', 'entry', {time: 'time', text: 'a'}), (row, e) => {
    setText(row.parts.time, formatMoment(e.at))
    setAttr(row.parts.time, 'datetime', e.at)
    setText(row.parts.text, e.text)
    setAttr(row.parts.text, 'href', e.operation ? addressOf('operation', e.operation) : '#history')
    setAttr(row, 'data-incident', e.incident ? '' : null)
  })
  const note = problemOf(feed) || (entries.length ? '' : 'Nothing so far.')
  setContent($('timeline-note'), note)
  setVisible($('timeline-note'), note)
}

// timelineSection returns a section of a view, with the entries about one member or with all of them.
export function timelineSection(o, title, member, limit = maxEntries) {
  const feed = readTimeline(o)
  const entries = (feed.data ?? []).filter(e => !member || e.members.includes(member)).slice(0, limit)
  const rows = entries.map(e => ({
    key: keyOf(e),
    cells: {
      Time: formatMoment(e.at), Event: {text: e.text, tone: e.incident ? 'strong' : ''},
      Operation: linkTo('operation', e.operation), 'Requested by': e.actor
    }
  }))
  return {title, rows, note: problemOf(feed) || (rows.length ? '' : 'Nothing so far.')}
}

export const historyView = o => ({title: 'What happened', sections: [timelineSection(o, '')]})
