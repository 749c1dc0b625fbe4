// The overall state of the cluster: the headline, the alerts, the page's color and the tab's title.
import {
  $, formatCount, make, manualURL, printable, sentence, setContent, setText, syncRows, setAttr, setVisible
} from './dom.js'
import {formatCountdown, formatDuration, formatMoment, formatTime, now} from './clock.js'
import {productionOf, unknownHeadline} from './production.js'

const maxAlerts = 3 // until the user asks for all; an outage shows only its cause
const staleAfter = 3000 // ms without a response
const tones = ['calm', 'warning', 'critical']

let announced = '' // identifies the last verdict announced to screen readers
let allAlerts = false

export const showAllAlerts = () => { allAlerts = true }

// sideTopic returns 'jobs' or 'readers' for their alerts. Those are listed, but are never the summary: they say nothing
// about production.
const sideTopic = a => ({job: 'jobs', reader: 'readers'})[a.code.split('_')[0]]

// The page's tone is at least that of the verdict.
const verdictTones = {out: 'critical', unknown: 'warning'}

// lossOf says what a running outage has cost.
function lossOf({missed, since}) {
  if (since) return `${formatCount(missed)} slots missed since ${formatMoment(since)}.`
  return missed ? `At least ${formatCount(missed)} slots missed.` : ''
}

// detailOf returns an alert's text without the prefix that the summary already shows.
const detailOf = (a, said) => sentence(a.text.slice(a.text.startsWith(said) ? said.length : 0).replace(/^[:;,\s]+/, ''))

// verdictOf summarizes an overview that is age ms old. The headline says whether we are producing, and the summary
// names the worst problem. rest holds the alerts that the summary does not cover.
function verdictOf(o, age, error) {
  if (age > staleAfter) {
    const silence = `no contact for ${formatDuration(age)}`
    return {
      tone: 'old', headline: unknownHeadline(o), summary: sentence(silence), mark: '?', title: silence, rest: [],
      detail: `${sentence(error || 'no response')} Retrying.`
    }
  }
  const production = productionOf(o), alerts = o.alerts ?? []
  const turn = o.no_producer ? {short: '', text: ''} : windowStatus(o.round)
  const grave = alerts.filter(a => !sideTopic(a))
  const causes = grave.filter(a => !a.cause)
  const worst = causes.find(a => a.severity === 'critical') ?? causes.find(a => a.severity === 'warning')
  const topics = [...new Set(alerts.filter(a => a.severity === 'warning').map(sideTopic))].sort().join(' and ')
  const least = verdictTones[production.verdict] ?? (topics ? 'warning' : 'calm')
  const tone = tones.findLast(t => t === least || t === worst?.severity)
  const shown = {tone, headline: production.text, mark: tone === 'calm' ? '●' : '▲', worst, rest: alerts.filter(a => a !== worst)}
  const answer = production.text.replace(/ \(.*?\)|\.$/g, '') // a tab has no room for hosts
  const loss = lossOf(production)
  if (worst) {
    const what = worst.summary
    return {...shown, summary: sentence(what), detail: `${loss} ${detailOf(worst, what)}`.trim(), title: `${answer}: ${what}`}
  }
  if (production.verdict !== 'producing') {
    const summary = o.production ? loss : `The manager of ${o.member} is too old to say.`
    return {...shown, summary, detail: '', title: answer}
  }
  const summary = topics ? `Check the ${topics}.` : alerts.length ? '' : 'Nothing is wrong.'
  const title = topics ? `${answer}: check the ${topics}` : `${turn.short} ${answer}`.trim()
  return {...shown, summary, detail: turn.text, title}
}

// windowStatus describes the progress of our current window, or the time until the next one.
export function windowStatus(round) {
  const {now: turn, next, current} = round
  if (turn?.ours) {
    if (turn.slot > 6 && !/[sm]/.test(current?.slots ?? '')) {
      return {label: 'signed', short: '?/12', text: 'Our window has begun, but none of our blocks has arrived yet.', big: '?/12'}
    }
    const signed = current ? (current.slots ?? '').split('s').length - 1 : 0
    return {label: 'signed', short: `${signed}/12`, text: `In our window: ${signed} of 12 signed so far.`, big: `${signed}/12`}
  }
  const noWindow = round.schedule.length ? 'We have no upcoming window.' : "The chain's schedule is not known yet."
  if (!next) return {label: '', short: '', text: noWindow, big: '–'}
  const left = formatCountdown(Date.parse(next.first_at) - now())
  return {label: 'next window', short: left, text: `Next window in ${left}, at ${formatTime(next.first_at)}.`, big: left}
}

// showVerdict renders the verdict and returns its tone. view is the title of the open view, if there is one.
export function showVerdict(o, age, error, view) {
  const v = verdictOf(o, age, error)
  const root = document.documentElement
  setAttr(root, 'data-no-producer', o.no_producer ? '' : null)
  if (root.dataset.tone !== v.tone) {
    root.dataset.tone = v.tone
    $('icon').href = `page/${tones.includes(v.tone) ? v.tone : 'wait'}.svg`
  }
  // A narrow tab shows only the start of its title.
  const title = printable(`${v.mark} ${[o.cluster, v.title, view, o.producers.join(', ')].filter(Boolean).join(' · ')}`)
  if (document.title !== title) document.title = title
  setText($('headline'), v.headline)
  setAttr($('headline'), 'data-long', v.headline.length > 17 ? '' : null)
  setText($('summary'), v.summary)
  setText($('detail'), v.detail)
  setVisible($('runbook'), v.tone === 'old' || v.tone === 'critical' && !v.worst?.link)
  const list = v.worst ? [v.worst, ...v.rest] : v.rest
  const first = list.filter(a => !a.cause).slice(0, v.tone === 'critical' ? 1 : maxAlerts)
  if (first.length === list.length) allAlerts = false
  const alerts = allAlerts ? list : first, more = list.length - alerts.length
  syncRows($('alerts'), alerts, alertKey, buildAlert, (row, a) => fillAlert(row, a, a === v.worst))
  setText($('more-alerts'), `Show ${more} more`)
  setVisible($('more-alerts'), more)
  announce(v)
  return v.tone
}

// announce updates the text for screen readers, but only for a new state: the numbers in a summary change each second.
function announce(v) {
  const key = JSON.stringify([v.tone, v.headline, v.worst ? alertKey(v.worst) : v.summary.replace(/\d+/g, '')])
  if (key === announced) return
  announced = key
  setText($('spoken'), `${v.headline} ${v.summary}`)
}

const alertKey = a => `${a.code} ${a.member} ${a.subject}`
const buildAlert = () => make('li', 'alert', {text: 'p', more: 'span'})

function fillAlert(row, a, worst) {
  row.dataset.severity = a.severity
  const {text, more} = row.parts
  setAttr(row, 'data-worst', worst ? '' : null)
  setVisible(text, !worst)
  const whole = sentence(a.text), end = (a.summary || whole).length
  setContent(text, worst ? '' : [{text: whole.slice(0, end), tone: 'strong'}, whole.slice(end)])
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
