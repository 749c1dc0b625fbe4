// The overall state of the cluster: the headline, the alerts, the page's color and the tab's title.
import {$, make, manualURL, setText, syncRows, setAttr, setVisible} from './dom.js'
import {formatCountdown, formatDuration, formatMoment, formatTime, now} from './clock.js'

const maxAlerts = 4
const staleAfter = 3000 // ms without a response

let announced = '' // identifies the last verdict that screen readers got

// signerOf returns the member that may sign now, or ''.
export function signerOf(o) {
  const l = o.lease
  const holder = o.members.find(m => m.id === l.holder)
  return l.epoch > 0 && !l.released && l.slots_left >= 0 && holder?.role === 'holder' ? l.holder : ''
}

const sentence = text => text ? text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.') : ''

export const producers = o => o.producers.join(', ') || o.cluster || 'Roundtable'

// sideTopic returns 'jobs' or 'readers' for their alerts. Those are listed, but are never the headline: they say nothing
// about production.
const sideTopic = a => ({job: 'jobs', reader: 'readers'})[a.code.split('_')[0]]

// verdictOf summarizes an overview that is age ms old. rest holds the alerts that the headline does not cover.
function verdictOf(o, age, error) {
  const who = producers(o)
  if (age > staleAfter) {
    return {
      tone: 'old', headline: `This is ${formatDuration(age)} old.`, detail: `${sentence(error || 'no answer')} Retrying.`,
      title: `? ${formatDuration(age)} old · ${who}`, rest: []
    }
  }
  const signer = signerOf(o)
  const alerts = o.alerts ?? []
  const grave = alerts.filter(a => !sideTopic(a))
  const worst = grave.find(a => a.severity === 'critical') ?? grave.find(a => a.severity === 'warning')
  const round = o.round
  const absent = round.schedule.length > 0 && round.producers.length > 0 && !round.producers.some(p => round.schedule.includes(p.producer))
  if (!worst && !signer) {
    const title = `▲ no member may sign · ${who}`
    return {tone: 'critical', headline: 'No member may sign.', detail: sentence(o.lease.reason), title, rest: alerts}
  }
  const turn = windowStatus(round)
  if (worst) {
    const what = worst.summary || worst.text // older members send no summary
    const rest = worst.text.slice(what.length).replace(/^[:;,\s]+/, '')
    return {
      tone: worst.severity, headline: sentence(what), detail: sentence(rest), title: `▲ ${what} · ${who}`, worst,
      rest: alerts.filter(a => a !== worst)
    }
  }
  const headline = absent ? `${who} is not in the schedule.` : alerts.length ? 'We sign.' : 'We sign.\nNothing is wrong.'
  const topics = [...new Set(alerts.filter(a => a.severity === 'warning').map(sideTopic))].sort().join(' and ')
  if (topics) {
    const title = `▲ ${topics} need attention · ${who}`
    return {tone: 'warning', headline: `${headline}\nCheck the ${topics}.`, detail: turn.text, title, rest: alerts}
  }
  return {tone: 'calm', headline, detail: turn.text, title: ['●', turn.short, who].filter(Boolean).join(' '), rest: alerts}
}

// windowStatus describes the progress of our current window, or the time until the next one.
export function windowStatus(round) {
  const {now: turn, next, current} = round
  if (turn?.ours) {
    if (turn.slot > 6 && !/[sm]/.test(current?.slots ?? '')) {
      return {label: 'signed', short: '?/12', text: 'Our window has begun, but this member sees none of its blocks.', big: '?/12'}
    }
    const signed = current ? (current.slots ?? '').split('s').length - 1 : 0
    return {label: 'signed', short: `${signed}/12`, text: `In our window: ${signed} of 12 signed so far.`, big: `${signed}/12`}
  }
  const noWindow = round.schedule.length ? 'We have no upcoming window.' : "The chain's schedule is not known yet."
  if (!next) return {label: '', short: '', text: noWindow, big: '–'}
  const left = formatCountdown(Date.parse(next.first_at) - now())
  return {label: 'next window', short: left, text: `Next window in ${left}, at ${formatTime(next.first_at)}.`, big: left}
}

export function showVerdict(o, age, error) {
  const v = verdictOf(o, age, error)
  const root = document.documentElement
  if (root.dataset.tone !== v.tone) {
    root.dataset.tone = v.tone
    $('icon').href = `page/${{calm: 'calm', warning: 'warning', critical: 'critical'}[v.tone] ?? 'wait'}.svg`
  }
  if (document.title !== v.title) document.title = v.title
  setText($('headline'), v.headline)
  setAttr($('headline'), 'data-long', v.headline.length > 36 ? '' : null)
  setText($('detail'), v.detail)
  // A member's warnings also appear in its row, so they give way to critical alerts here.
  const rest = v.tone === 'critical' ? v.rest.filter(a => !a.member || a.severity === 'critical') : v.rest
  const list = v.worst ? [v.worst, ...rest] : rest
  const more = list.length - maxAlerts
  const alerts = more > 1 ? [...list.slice(0, maxAlerts), {code: 'more', text: `and ${more} more: see below`}] : list
  syncRows($('alerts'), alerts, alertKey, buildAlert, (row, a) => fillAlert(row, a, a === v.worst))
  announce(v, signerOf(o))
  return v
}

// announce updates the text for screen readers, but only for a new state: the numbers in a headline change each second.
function announce(v, signer) {
  const key = JSON.stringify(v.tone === 'old' ? v.tone : [v.tone, signer, v.worst ? alertKey(v.worst) : v.headline])
  if (key === announced) return
  announced = key
  const texts = {old: 'This page is out of date: no answer.', calm: `${v.headline} ${signer} signs.`}
  setText($('spoken'), texts[v.tone] ?? v.headline)
}

const alertKey = a => `${a.code} ${a.member} ${a.subject}`
const buildAlert = () => make('li', 'alert', {text: 'span', more: 'span'})

function fillAlert(row, a, worst) {
  row.dataset.severity = a.severity
  const {text, more} = row.parts
  setVisible(text, !worst)
  setText(text, worst ? '' : sentence(a.text))
  if (!more.parts.since) {
    more.parts = {since: make('span', 'since'), hint: make('code'), link: make('a')}
    more.append(...Object.values(more.parts))
    more.parts.link.target = 'manual'
  }
  const {since, hint, link} = more.parts
  setText(since, a.since ? `since ${formatMoment(a.since)}` : '')
  setText(hint, a.hint)
  setVisible(hint, a.hint)
  setVisible(link, a.link)
  setAttr(link, 'href', manualURL(a.link))
  setText(link, 'What to do')
}
