// Tracks the server's clock, because the browser's may be wrong, and formats times and durations.

let offset = null // the server's clock minus performance.now()

// syncClock takes the server's time from a response. It adjusts the clock only if the response proves it wrong, so that
// countdowns run evenly.
export function syncClock(at, sent, received) {
  const measured = Date.parse(at) - (sent + received) / 2
  const uncertainty = (received - sent) / 2 + 60 // the server caches a response for 50 ms
  if (offset === null || Math.abs(measured - offset) > uncertainty) offset = measured
}

export const now = () => performance.now() + (offset ?? 0)

const pad = n => String(n).padStart(2, '0')

// formatCountdown formats like a timer: 0:47.
export function formatCountdown(ms) {
  const s = Math.max(0, Math.ceil(ms / 1000)), min = Math.floor(s / 60)
  return min < 60 ? `${min}:${pad(s % 60)}` : `${Math.floor(min / 60)}:${pad(min % 60)}:${pad(s % 60)}`
}

// formatTime formats the time of day in UTC: 14:40:13.
export const formatTime = at => new Date(at).toISOString().slice(11, 19)

const dateFormat = new Intl.DateTimeFormat('en', {month: 'short', day: 'numeric', timeZone: 'UTC'}) // Dec 26

// formatMoment is like formatTime, but adds the date unless it is today.
export function formatMoment(at) {
  const text = new Date(at).toISOString()
  const today = new Date(now()).toISOString().slice(0, 10)
  return text.startsWith(today) ? formatTime(at) : `${dateFormat.format(new Date(at))}, ${text.slice(11, 16)}`
}

// formatAgo formats the distance from now: "3 min ago" or "in 3 min".
export function formatAgo(at) {
  const ms = now() - Date.parse(at)
  if (Math.abs(ms) < 1000) return 'just now'
  return ms > 0 ? `${formatDuration(ms)} ago` : `in ${formatDuration(-ms)}`
}

export const formatWhen = at => `${formatMoment(at)} (${formatAgo(at)})`

// formatDuration gives the same text as Go's meter.FormatDuration; test/page compares them.
export function formatDuration(ms) {
  const [s, min, h, d] = [1000, 60000, 3600000, 86400000].map(unit => Math.floor(ms / unit))
  if (d > 0) return h % 24 ? `${d} d ${h % 24} h` : `${d} d`
  if (h > 0) return min % 60 ? `${h} h ${min % 60} min` : `${h} h`
  if (min > 0) return `${min} min`
  return s > 0 ? `${s} s` : ms >= 1 ? `${Math.floor(ms)} ms` : '0 s'
}
