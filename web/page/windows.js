// Our last windows, slot by slot, and their totals.
import {$, count, make, put, rows, set} from './dom.js'
import {now, when} from './clock.js'

const shown = 8
const day = 24 * 3600 * 1000

// uncounted returns the periods of the last ms in which nobody counted our slots, newest first.
const uncounted = (round, ms) => (round.uncounted ?? []).filter(u => !u.until || Date.parse(u.until) > now() - ms)

const period = u => u.until ? `Not counted from ${when(u.since)} to ${when(u.until)}.` : `Not counted since ${when(u.since)}.`

export function show(o) {
  const r = o.round
  const ended = r.windows.filter(w => w.first !== r.current?.first || w.producer !== r.current?.producer)
  const list = (r.current ? [{...r.current, runs: true}] : []).concat(ended).slice(0, shown)
  rows($('windows'), list, w => `${w.producer} ${w.first}`, build, (row, w) => fill(row, w, o.producers.length > 1))
  set($('windows'), 'data-empty', list.length ? null : 'None has been counted yet.')
  total($('day'), r.last_24h, uncounted(r, day))
  total($('week'), r.last_7d, uncounted(r, 7 * day))
  const own = r.windows.find(w => w.counted_by)
  const notes = [...own ? [`Includes ${own.counted_by}'s own count.`] : [], ...uncounted(r, 7 * day).slice(0, 2).map(period)]
  put($('counted'), notes.join(' '))
  set($('counted'), 'hidden', notes.length ? null : '')
  const twice = Math.max(0, ...o.members.map(m => m.doubled))
  put($('twice'), twice ? count(twice) : o.members.some(m => m.alive && m.node === 'running') ? 'none seen' : 'unknown')
  set($('twice'), 'class', twice ? 'bad' : null)
}

function build() {
  const row = make('li', 'window', {time: 'time', cells: 'span', result: 'span'})
  row.parts.cells.append(...Array.from({length: 12}, () => make('i')))
  set(row.parts.cells, 'aria-hidden', 'true')
  return row
}

function fill(row, w, named) {
  const {time, cells, result} = row.parts
  const slots = w.slots || '.'.repeat(12)
  put(time, named ? `${when(w.first_at)} ${w.producer}` : when(w.first_at));
  [...cells.children].forEach((cell, i) => set(cell, 'data-slot', {s: 'signed', m: 'missed'}[slots[i]] ?? 'open'))
  const signed = w.runs ? slots.split('s').length - 1 : w.signed
  put(result, `${w.runs && !/[sm]/.test(slots) ? '–' : signed}/${w.due || 12}`)
  const missed = w.runs ? slots.includes('m') : w.missed > 0
  set(row, 'title', w.provisional ? 'Not final: it is counted again when it is irreversible.' : null)
  set(row, 'data-missed', missed ? '' : null)
  set(result, 'aria-label', `${signed} of ${w.due || 12} slots signed${w.runs ? ' so far' : ''}`)
}

function total(node, t, gaps) {
  set(node, 'class', t?.due ? null : 'none')
  if (!t?.due) put(node, gaps.length ? 'not counted' : 'no slots yet')
  else if (gaps.length) put(node, `incomplete: ${count(t.missed)} of ${count(t.due)} missed`)
  else put(node, t.missed ? `${count(t.missed)} of ${count(t.due)} missed` : `all ${count(t.due)} signed`)
}
