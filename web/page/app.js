// The page's main loop: it polls the cluster once a second and renders the result.
import {$, make, setText, syncRows, setAttr, setVisible} from './dom.js'
import {pageVersion, request} from './request.js'
import {formatTime, now, syncClock} from './clock.js'
import {producers, signerOf, showVerdict, windowStatus} from './verdict.js'
import {confirmMaintenance, dialogOpen, mayAct, setRole} from './actions.js'
import * as login from './login.js'
import * as round from './round.js'
import * as windows from './windows.js'
import * as members from './members.js'
import * as incidents from './incidents.js'
import * as jobs from './jobs.js'
import * as readers from './readers.js'

let overview = null // the newest response
let receivedAt = performance.now()
let lastError = '' // why there is no newer one
let polling = false, lastSecond = 0
let historyKey = '', historyAt = 0
let jobsKey = '', jobsAt = 0
let sessionAt = 0, version = null
let servedByMember = false, wasLoggedIn = false

// poll fetches the overview. It pauses while the login form is shown: each member would log the refused requests.
async function poll() {
  if (polling || login.shown()) return
  polling = true
  try {
    const sent = performance.now()
    const o = await request('GET', 'cluster')
    receivedAt = performance.now()
    syncClock(o.at, sent, receivedAt)
    overview = o
    lastError = ''
    setVisible($('waiting'), false)
    setVisible($('board'), true)
    show()
    await Promise.all([pollHistory(), pollJobs(), pollSession()])
  } catch (error) {
    if (error.status === 401) {
      wasLoggedIn = overview !== null
      overview = null
      sessionAt = 0
      setVisible($('waiting'), false)
      login.open(error, wasLoggedIn)
    } else {
      lastError = error.message
    }
  } finally {
    polling = false
  }
}

// pollHistory fetches the incidents when the overview suggests a new one, and otherwise every 15 s.
async function pollHistory() {
  const o = overview
  const key = JSON.stringify([
    o.lease.epoch, o.lease.released, o.maintenance, o.operations.map(op => op.id), o.round.windows[0]?.first,
    (o.alerts ?? []).map(a => [a.code, a.member]), o.members.map(m => [m.id, m.started])
  ])
  if (key === historyKey && performance.now() - historyAt < 15000) return
  try {
    incidents.show(await request('GET', 'cluster/history?incidents=true&limit=12'))
  } catch (error) {
    if (error.status !== 400) throw error
    incidents.show(null) // a member of an older version
  }
  historyKey = key
  historyAt = performance.now()
}

// pollJobs fetches the jobs when their summary changes, and otherwise every 3 s. Its failure concerns their card only.
async function pollJobs() {
  if (!overview.jobs) {
    jobsKey = ''
    jobs.hide()
    return
  }
  const key = JSON.stringify(overview.jobs)
  if (document.hidden || key === jobsKey && performance.now() - jobsAt < 3000) return
  jobsKey = key
  jobsAt = performance.now()
  try {
    jobs.show(await request('GET', 'cluster/jobs'))
  } catch (error) {
    jobs.showError(error)
  }
}

// pollSession fetches our role once a minute, and reloads the page if the server has a new version of it.
async function pollSession() {
  if (sessionAt && performance.now() - sessionAt < 60000) return
  sessionAt = performance.now()
  const session = await request('GET', 'session').catch(() => ({}))
  setRole(session.role)
  servedByMember = session.login ?? servedByMember
  setVisible($('logout'), session.login)
  show()
  const newest = await pageVersion().catch(() => null)
  if (version && newest && newest !== version && !dialogOpen()) location.reload()
  version = newest ?? version
}

// showLive renders the parts that change with time alone. In a hidden tab, only the verdict is updated, for the title.
function showLive() {
  const stale = showVerdict(overview, performance.now() - receivedAt, lastError).tone === 'old'
  offerOtherMembers(stale && servedByMember)
  if (document.hidden) return
  round.show(overview, windowStatus(overview.round), stale)
  setText($('clock'), `${formatTime(now())} UTC`)
}

const reserveText = r => r.fixed ? 'fixed lease' : `reserve ${r.ms === undefined ? 'unknown' : `${r.ms} ms`}`

function show() {
  if (!overview) return
  const o = overview
  showLive()
  if (document.hidden) return
  setText($('producer'), producers(o))
  setText($('cluster'), o.cluster && `on ${o.cluster}`)
  const signer = signerOf(o)
  const reserve = signer ? o.lease.reserve : null // older members send none
  setText($('seen'), [signer && `${signer} signs`, reserve && reserveText(reserve), `seen by ${o.member}`].filter(Boolean).join(' · '))
  setAttr($('seen'), 'title', reserve ? `${reserveText(reserve)}: ${reserve.reason}` : null)
  setVisible($('maintenance'), mayAct())
  setText($('maintenance'), o.maintenance || o.members.some(m => m.maintenance) ? 'End maintenance' : 'Maintenance')
  windows.show(o)
  members.show(o)
  readers.show(o)
}

// offerOtherMembers links to the pages of the other members: the one that serves this page may be down.
function offerOtherMembers(offer) {
  const others = overview.members.filter(m => offer && m.id !== overview.member && m.alive && /^https:\/\/[^/]/.test(m.api))
  setVisible($('elsewhere'), others.length)
  syncRows($('others'), others, m => m.id, () => make('a'), (a, m) => {
    setText(a, m.id)
    setAttr(a, 'href', m.api)
  })
}

// tick runs twice a second.
function tick() {
  const second = Math.floor(now() / 1000)
  if (second !== lastSecond) {
    lastSecond = second
    poll()
    if (wasLoggedIn) login.retryIfDue(poll)
  }
  if (overview) showLive()
  else if (lastError) setText($('waiting'), `The cluster does not answer: ${lastError}. Retrying.`)
}

function initThemeButton() {
  const root = document.documentElement, names = {auto: 'Theme: system', light: 'Theme: light', dark: 'Theme: dark'}
  const button = $('theme')
  const name = theme => {
    setAttr(button, 'aria-label', names[theme])
    setAttr(button, 'title', names[theme])
  }
  name(root.dataset.theme ?? 'auto')
  button.addEventListener('click', () => {
    const next = {auto: 'light', light: 'dark', dark: 'auto'}[root.dataset.theme ?? 'auto']
    if (next === 'auto') delete root.dataset.theme
    else root.dataset.theme = next
    name(next)
    try {
      localStorage.setItem('theme', next)
    } catch {
      // Without storage the choice lasts until the page is closed.
    }
  })
}

initThemeButton()
login.init(poll)
addEventListener('focus', () => login.retry(poll)) // another tab may have logged in
$('maintenance').addEventListener('click', () => confirmMaintenance(overview))
document.addEventListener('visibilitychange', show)
const address = new URL('tick.js', import.meta.url).href
const worker = globalThis.trustedTypes?.createPolicy('worker', {createScriptURL: () => address})
new Worker(worker ? worker.createScriptURL('') : address).addEventListener('message', tick)
poll()
