// Our last windows, slot by slot, and their totals.
import {$, formatCount, make, setText, syncRows, setAttr, setVisible} from './dom.js'
import {now, formatMoment} from './clock.js'

const maxWindows = 8, maxPeriods = 2
const day = 24 * 3600 * 1000

// uncounted returns the periods within the last ms milliseconds when our slots were not counted, newest first.
const uncounted = (round, ms) => (round.uncounted ?? []).filter(u => !u.until || Date.parse(u.until) > now() - ms)

const period = u => u.until ? `Not counted from ${formatMoment(u.since)} to ${formatMoment(u.until)}.` : `Not counted since ${formatMoment(u.since)}.`

export function show(o) {
  const r = o.round
  const ended = r.windows.filter(w => w.first !== r.current?.first || w.producer !== r.current?.producer)
  const list = (r.current ? [{...r.current, runs: true}] : []).concat(ended).slice(0, maxWindows)
  syncRows($('windows'), list, w => `${w.producer} ${w.first}`, build, (row, w) => fill(row, w, o.producers.length > 1))
  setAttr($('windows'), 'data-empty', list.length ? null : 'No windows counted yet.')
  total($('day'), r.last_24h, uncounted(r, day), r.unconfirmed_since)
  total($('week'), r.last_7d, uncounted(r, 7 * day), r.unconfirmed_since)
  const own = r.windows.find(w => w.counted_by)
  const periods = uncounted(r, 7 * day)
  const notes = [...own ? [`The latest windows were counted by ${own.counted_by} alone.`] : [], ...periods.slice(0, maxPeriods).map(period)]
  if (periods.length > maxPeriods) notes.push(`And ${periods.length - maxPeriods} more, which the report lists.`)
  if (Date.parse(r.counted_since) > now() - 7 * day) notes.push(`Not counted before ${formatMoment(r.counted_since)}.`)
  if (r.unconfirmed_since) notes.unshift(`Our blocks since ${formatMoment(r.unconfirmed_since)} are unconfirmed.`)
  setText($('counted'), notes.join(' '))
  setVisible($('counted'), notes.length)
  const twice = Math.max(0, ...o.members.map(m => m.doubled))
  setText($('twice'), twice ? formatCount(twice) : o.members.some(m => m.alive && m.node === 'running') ? 'none seen' : 'unknown')
  setAttr($('twice'), 'class', twice ? 'bad' : null)
}

function build() {
  const row = make('li', 'window', {time: 'time', cells: 'span', result: 'span'})
  row.parts.cells.append(...Array.from({length: 12}, () => make('i')))
  setAttr(row.parts.cells, 'aria-hidden', 'true')
  return row
}

function fill(row, w, named) {
  const {time, cells, result} = row.parts
  const slots = w.slots || '.'.repeat(12)
  setText(time, named ? `${formatMoment(w.first_at)} ${w.producer}` : formatMoment(w.first_at));
  [...cells.children].forEach((cell, i) => setAttr(cell, 'data-slot', {s: w.unconfirmed ? 'open' : 'signed', m: 'missed'}[slots[i]] ?? 'open'))
  const signed = w.runs ? slots.split('s').length - 1 : w.signed
  setText(result, `${w.unconfirmed ? '?' : w.runs && !/[sm]/.test(slots) ? '–' : signed}/${w.due || 12}`)
  const missed = w.runs ? slots.includes('m') : w.missed > 0
  setAttr(row, 'title', w.provisional ? 'Provisional: this window is counted again once its blocks are irreversible.' : null)
  setAttr(row, 'data-missed', missed ? '' : null)
  setAttr(result, 'aria-label', `${signed} of ${w.due || 12} slots signed${w.runs ? ' so far' : ''}${w.unconfirmed ? ', unconfirmed' : ''}`)
}

function total(node, t, gaps, unconfirmed) {
  setAttr(node, 'class', t?.due ? null : 'none')
  if (!t?.due) setText(node, gaps.length ? 'not counted' : 'no slots yet')
  else if (unconfirmed) setText(node, `unconfirmed: at least ${formatCount(t.missed)} of ${formatCount(t.due)} missed`)
  else if (gaps.length) setText(node, `incomplete: ${formatCount(t.missed)} of ${formatCount(t.due)} missed`)
  else setText(node, t.missed ? `${formatCount(t.missed)} of ${formatCount(t.due)} missed` : `all ${formatCount(t.due)} signed`)
}
