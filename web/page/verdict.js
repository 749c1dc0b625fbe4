// What the page says in its largest letters, in its colour and in the title of its tab.
import {$, make, manual, put, rows, set} from './dom.js'
import {age, now, plain, span, time, when} from './clock.js'

const most = 4 // alerts in words
const old = 3000 // ms without an answer, and what is shown is no longer the present

// signs names the member that may sign now; '' for none.
export function signs(o) {
  const l = o.lease
  const holder = o.members.find(m => m.id === l.holder)
  return l.epoch > 0 && !l.released && l.slots_left >= 0 && holder?.role === 'holder' ? l.holder : ''
}

const sentence = raw => {
  const text = plain(raw)
  return text && text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.')
}

// halves cuts an alert's text at its first colon or semicolon: what it is, and the rest.
function halves(text) {
  const [, what, rest] = /^(.*?)(?:[:;]\s+(.*))?$/s.exec(text)
  return [what, rest ?? '']
}

export const producers = o => o.producers.join(', ') || o.cluster || 'Roundtable'

// judge weighs an overview that is silent ms old: {tone, headline, detail, title, rest: the alerts below}.
export function judge(o, silent, why) {
  const who = producers(o)
  if (silent > old) {
    return {
      tone: 'old', headline: `This is ${age(silent)} old.`, detail: `${sentence(why || 'no answer')} The page goes on asking.`,
      title: `? ${age(silent)} old · ${who}`, rest: []
    }
  }
  const signer = signs(o)
  const alerts = o.alerts ?? []
  const worst = alerts.find(a => a.severity === 'critical') ?? alerts.find(a => a.severity === 'warning')
  const round = o.round
  const absent = round.schedule.length > 0 && round.producers.length > 0 && !round.producers.some(p => round.schedule.includes(p.producer))
  if (!worst && !signer) return {tone: 'critical', headline: 'No member may sign.', detail: sentence(o.lease.reason), title: `▲ no member may sign · ${who}`, rest: alerts}
  const turn = soon(round)
  if (worst) {
    const [what, rest] = halves(worst.text)
    return {
      tone: worst.severity, headline: sentence(what), detail: sentence(rest), title: `▲ ${what} · ${who}`, worst,
      rest: alerts.filter(a => a !== worst)
    }
  }
  return {
    tone: 'calm', headline: absent ? `${who} is not in the schedule.` : alerts.length ? 'We sign.' : 'We sign.\nNothing is wrong.', detail: turn.text, title: `● ${turn.short} ${who}`.replace('  ', ' '), rest: alerts
  }
}

// soon says when our next window is, or how far the one is that runs.
export function soon(round) {
  const {now: turn, next, current} = round
  if (turn?.ours) {
    if (turn.slot > 6 && !/[sm]/.test(current?.slots ?? '')) {
      return {label: 'signed', short: '?/12', text: 'Our window runs, but this member sees none of its blocks.', big: '?/12', ours: true}
    }
    const signed = current ? (current.slots ?? '').split('s').length - 1 : 0
    return {label: 'signed', short: `${signed}/12`, text: `Our window runs: ${signed} of 12 signed so far.`, big: `${signed}/12`, ours: true}
  }
  if (!next) return {label: '', short: '', text: round.schedule.length ? 'No window of ours is planned.' : 'The schedule of the chain is not known yet.', big: '–'}
  const left = span(Date.parse(next.first_at) - now())
  return {label: 'next window', short: left, text: `Next window in ${left}, at ${time(next.first_at)}.`, big: left}
}

// tell shows the verdict. It speaks only where something else is the matter.
export function tell(o, silent, why) {
  const v = judge(o, silent, why)
  const root = document.documentElement
  if (root.dataset.tone !== v.tone) {
    root.dataset.tone = v.tone
    $('icon').href = `page/${{calm: 'calm', warning: 'warning', critical: 'critical'}[v.tone] ?? 'wait'}.svg`
  }
  if (document.title !== v.title) document.title = v.title
  put($('headline'), v.headline)
  set($('headline'), 'data-long', v.headline.length > 36 ? '' : null)
  const signer = signs(o)
  put($('detail'), v.detail)
  // What is wrong with a member stands at the member as well: there is room for it where nothing is worse.
  const rest = v.tone === 'critical' ? v.rest.filter(a => !a.member || a.severity === 'critical') : v.rest
  const list = v.worst ? [v.worst, ...rest] : rest
  const more = list.length - most
  const alerts = more > 1 ? [...list.slice(0, most), {code: 'more', text: `and ${more} more: see the members below`}] : list
  rows($('alerts'), alerts, a => `${a.code} ${a.member} ${a.subject}`, buildAlert, (row, a) => fillAlert(row, a, a === v.worst))
  const said = v.tone === 'old' ? 'What this page shows is old: no answer.' : v.tone === 'calm' ? `${v.headline} ${signer} signs.` : `${v.headline.replace(/\d+/g, '')} ${signer}`
  if (said !== tell.said) {
    tell.said = said
    put($('spoken'), v.tone === 'calm' || v.tone === 'old' ? said : v.headline)
  }
  return v
}

const buildAlert = () => make('li', 'alert', {text: 'span', more: 'span'})

function fillAlert(row, a, worst) {
  row.dataset.severity = a.severity
  const {text, more} = row.parts
  set(text, 'hidden', worst ? '' : null)
  put(text, worst ? '' : sentence(a.text))
  if (!more.parts.since) {
    more.parts = {since: make('span', 'since'), hint: make('code'), link: make('a')}
    more.append(...Object.values(more.parts))
    more.parts.link.target = 'manual'
  }
  const {since, hint, link} = more.parts
  put(since, a.since ? `since ${when(a.since)}` : '')
  put(hint, a.hint)
  set(hint, 'hidden', a.hint ? null : '')
  set(link, 'hidden', a.link ? null : '')
  set(link, 'href', manual(a.link))
  put(link, 'What to do')
}
