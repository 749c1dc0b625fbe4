// The page's main loop: it polls the cluster once a second and renders the result.
import {$, make, manualURL, setText, syncRows, setAttr, setVisible} from './dom.js'
import {hasKey, pageVersion, request} from './request.js'
import {chainName} from './chains.js'
import {formatTime, now, syncClock} from './clock.js'
import {producers} from './production.js'
import {showAllAlerts, showVerdict, windowStatus} from './verdict.js'
import {confirmMaintenance, dialogOpen, mayAct, setRole} from './actions.js'
import * as details from './details.js'
import * as feed from './feed.js'
import * as login from './login.js'
import * as round from './round.js'
import * as windows from './windows.js'
import * as members from './members.js'
import * as timeline from './timeline.js'
import * as jobs from './jobs.js'
import * as readers from './readers.js'

const maxBelowMembers = 2 // readers plus jobs; beyond this, they get their own column

let overview = null // the newest response
let receivedAt = performance.now()
let lastError = '' // why the last poll failed
let polling = false, lastSecond = 0
let viewTitle = '' // title of the open detail view, if any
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
    pollSession()
  } catch (error) {
    if (error.status === 401) {
      wasLoggedIn = overview !== null
      overview = null
      sessionAt = 0
      setRole('')
      feed.forgetAll()
      setVisible($('waiting'), false)
      login.open(error, wasLoggedIn)
    } else {
      lastError = error.message
    }
  } finally {
    polling = false
  }
}

// pollSession fetches our role once a minute, and reloads the page if the server has a new version of it.
async function pollSession() {
  if (sessionAt && performance.now() - sessionAt < 60000) return
  sessionAt = performance.now()
  const session = await request('GET', 'session').catch(() => null)
  if (!session || !overview) {
    sessionAt = 0 // the next poll tries again
    return
  }
  setRole(session.role)
  servedByMember = session.login && !hasKey() // roundtable dashboard sends a token of its own
  setVisible($('logout'), servedByMember)
  show()
  const newest = await pageVersion().catch(() => null)
  if (version && newest && newest !== version && !dialogOpen()) location.reload()
  version = newest ?? version
}

// showLive renders the parts that change with time alone. In a hidden tab, only the verdict is updated, for the title.
function showLive() {
  const stale = showVerdict(overview, performance.now() - receivedAt, lastError, viewTitle) === 'old'
  offerOtherMembers(stale && servedByMember)
  if (document.hidden) return
  round.show(overview, windowStatus(overview.round), stale)
  setText($('clock'), `${formatTime(now())} UTC`)
}

function show() {
  if (!overview) return
  const o = overview
  if (!document.hidden) viewTitle = details.show(o)
  showLive()
  if (document.hidden) return
  setText($('producer'), producers(o) === o.cluster ? '' : producers(o))
  setText($('cluster'), o.cluster)
  setText($('chain'), chainName(o.chain_id))
  setAttr($('chain'), 'title', o.chain_id)
  setText($('seen'), `as seen by ${o.member}`)
  if (details.isOpen()) return
  setVisible($('maintenance'), mayAct())
  setText($('maintenance'), o.maintenance || o.members.some(m => m.maintenance) ? 'End maintenance' : 'Maintenance')
  windows.show(o)
  members.show(o)
  timeline.show(o)
  readers.show(o)
  jobs.show(o)
  const work = o.members.filter(m => m.reader).length + (o.jobs?.total ?? 0) + (o.jobs?.refused_files ?? 0)
  $('board').classList.toggle('little-work', work <= maxBelowMembers)
}

// offerOtherMembers links to the other members' pages and runbook, since the member serving this page may be down.
function offerOtherMembers(offer) {
  const others = overview.members.filter(m => offer && m.id !== overview.member && m.alive && /^https:\/\/[^/]/.test(m.api))
  setVisible($('elsewhere'), others.length)
  setAttr($('runbook'), 'href', (others.length ? `${others[0].api}/` : '') + manualURL('runbook.md'))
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
  else if (lastError) setText($('waiting'), `Production unknown. No contact with the cluster: ${lastError}. Retrying.`)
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
feed.init(show)
details.init(show)
addEventListener('hashchange', () => login.retry(poll)) // the URL may have a key now
$('more-alerts').addEventListener('click', () => {
  showAllAlerts()
  show()
})
$('maintenance').addEventListener('click', () => confirmMaintenance(overview))
document.addEventListener('visibilitychange', show)
const address = new URL('tick.js', import.meta.url).href
const worker = globalThis.trustedTypes?.createPolicy('worker', {createScriptURL: () => address})
new Worker(worker ? worker.createScriptURL('') : address).addEventListener('message', tick)
poll()
