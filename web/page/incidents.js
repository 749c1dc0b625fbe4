// One line for each incident, the newest first.
import {$, make, setText, syncRows, setAttr} from './dom.js'
import {formatMoment} from './clock.js'

const build = () => make('li', 'incident', {time: 'time', text: 'span'})

// show takes null if the member is too old to list incidents.
export function show(events) {
  syncRows($('incidents'), events ?? [], e => `${e.index} ${e.kind} ${e.subject} ${e.text}`, build, (row, e) => {
    setText(row.parts.time, formatMoment(e.since || e.at))
    setAttr(row.parts.time, 'datetime', e.since || e.at)
    setText(row.parts.text, e.text)
    row.title = [e.kind, e.subject, e.actor || e.by].filter(Boolean).join(' · ')
  })
  const empty = events ? 'Nothing went wrong since the history began.' : 'In a terminal: roundtable history'
  setAttr($('incidents'), 'data-empty', events?.length ? null : empty)
}
