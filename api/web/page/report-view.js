// The report: how reliably we produced in a month (#report/2026-12) or a range of days (#report/2026-12-14..2026-12-20).
import {formatCount, joined, sentence} from './dom.js'
import {formatDuration, now} from './clock.js'
import {problemOf, read} from './feed.js'
import {addressOf} from './route.js'

const maxAge = 10000 // ms
const slotMillis = 500

const monthFormat = new Intl.DateTimeFormat('en', {month: 'long', year: 'numeric', timeZone: 'UTC'})
const dayFormat = new Intl.DateTimeFormat('en', {month: 'short', day: 'numeric', timeZone: 'UTC'})
const formatDay = date => dayFormat.format(new Date(date))
const formatAt = at => `${formatDay(at)}, ${at.slice(11, 19)}`
const monthOf = at => new Date(at).toISOString().slice(0, 7)

function queryOf(period) {
  const [from, to] = period.split('..')
  return new URLSearchParams(to === undefined ? {month: period} : {from, to})
}

// monthLink returns a link to a month before or after the one in which a day lies, unless that has not begun.
function monthLink(date, step) {
  const first = new Date(date.slice(0, 7))
  first.setUTCMonth(first.getUTCMonth() + step)
  const name = monthFormat.format(first)
  return first <= now() && {text: step < 0 ? `← ${name}` : `${name} →`, href: addressOf('report', monthOf(first))}
}

function notesOf(r) {
  const notes = r.uncounted.map(u => u.until ? `Not counted from ${formatAt(u.since)} to ${formatAt(u.until)}.` : `Not counted since ${formatAt(u.since)}.`)
  if (r.counted_since) notes.unshift(`Not counted before ${formatAt(r.counted_since)}, ${r.counted_since.slice(0, 4)}.`)
  if (r.missed_without_record) notes.push('Some slots were missed before the cluster kept outage records.')
  if (r.outages.some(o => o.since < r.from || o.until > `${r.to}T24`)) notes.push('An outage reaches beyond the period, and is shown whole.')
  return notes.join(' ')
}

function barOf(day, mostMissed) {
  const counts = day.due ? `${formatCount(day.missed)} of ${formatCount(day.due)} slots missed` : 'no slots counted'
  const kind = day.missed ? 'missed' : day.due ? 'signed' : 'open'
  return {key: day.date, kind, share: day.missed / mostMissed, text: `${formatDay(day.date)}: ${counts}`}
}

function chartSection(days) {
  const mostMissed = Math.max(...days.map(d => d.missed))
  const ends = [...new Set([days[0].date, days.at(-1).date])].map(formatDay)
  return {
    title: 'Missed slots by day',
    note: mostMissed ? `The highest bar is ${formatCount(mostMissed)}. Green: none missed. Grey: none counted.` : 'Green: none missed. Grey: none counted.',
    chart: {bars: days.map(d => barOf(d, mostMissed || 1)), ends}
  }
}

function outageRow(o, producers) {
  const times = o.times > 1 && `${o.times} times.`
  const accounts = o.accounts.length < producers.length && `Only ${o.accounts.join(', ')}.`
  const also = o.also?.length && `Also: ${o.also.join('; ')}.`
  return {
    key: o.first_slot,
    cells: {
      From: formatAt(o.since),
      Length: o.until ? formatDuration((o.last_slot + 1 - o.first_slot) * slotMillis) : {text: 'ongoing', tone: 'bad'},
      Missed: formatCount(o.missed),
      Cause: joined([{text: sentence(o.text), tone: 'strong'}, sentence(o.detail), times, accounts, also], ' ')
    }
  }
}

export function reportView(o, period) {
  const feed = read(`cluster/report?${queryOf(period || monthOf(now()))}`, maxAge), r = feed.data
  if (!r) return {title: 'Report', note: feed.error?.status === 400 ? sentence(feed.error.message) : problemOf(feed)}
  const isRange = period.includes('..')
  const links = !isRange && joined([monthLink(r.from, -1), monthLink(r.from, 1)], ' · ')
  const facts = {Due: formatCount(r.due), Signed: formatCount(r.signed), Missed: formatCount(r.missed), 'Of those, minor': r.minor ? formatCount(r.minor) : ''}
  return {
    title: isRange ? `${r.from} to ${r.to}` : monthFormat.format(new Date(r.from)),
    state: r.due ? `${r.percent} % signed` : 'No slots counted',
    note: problemOf(feed) || links,
    sections: [
      {title: 'Slots (all times in UTC)', note: notesOf(r), facts},
      chartSection(r.days),
      {title: 'Outages', note: r.outages.length ? '' : 'None on record.', rows: r.outages.map(x => outageRow(x, r.producers))}
    ]
  }
}
