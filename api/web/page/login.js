// The login form, for a server that requires a token.
import {$, sentence, setText, setVisible} from './dom.js'
import {hasKey, request, setToken} from './request.js'

let isOpen = false, openedAt = 0, triedAt = 0

export const shown = () => isOpen

// open shows the form instead of the dashboard, after a request has failed with 401.
export function open(error, wasLoggedIn) {
  if (isOpen) return
  isOpen = true
  openedAt = triedAt = performance.now()
  const formless = hasKey() || error.code === 'page_key' // roundtable dashboard uses a key instead of the form
  setVisible($('login-form'), !formless)
  setVisible($('login-hint'), !formless)
  const why = wasLoggedIn ? `Log in again: ${error.message}.` : 'Log in with a token to see the cluster.'
  setText($('login-why'), formless ? `${sentence(error.message)} ${sentence(error.hint)}` : why)
  setVisible($('board'), false)
  setVisible($('logout'), false)
  setText($('producer'), 'Roundtable')
  for (const id of ['cluster', 'seen', 'clock']) setText($(id), '')
  setVisible($('login'), true)
  document.documentElement.dataset.tone = 'wait'
  document.title = 'Roundtable: log in'
  if (!formless) $('token').focus()
}

function close() {
  isOpen = false
  setVisible($('login'), false)
}

// retryIfDue retries periodically: a member that has just started refuses valid tokens until it has caught up.
export function retryIfDue(done) {
  const now = performance.now()
  if (isOpen && now - triedAt > (now - openedAt < 120000 ? 5000 : 60000)) retry(done)
}

// retry closes the form if the session has become valid.
export function retry(done) {
  triedAt = performance.now()
  if (isOpen) request('GET', 'session').then(() => {
    close()
    done()
  }, () => {})
}

export function init(done) {
  $('login-form').addEventListener('submit', async event => {
    event.preventDefault()
    const field = $('token')
    const token = field.value.trim()
    setToken(null) // the server would refuse the login for an old token that is no longer valid
    try {
      await request('POST', 'session', {token})
      setToken(token)
      field.value = ''
      close()
      done()
    } catch (error) {
      setText($('login-why'), error.status === 0 ? 'The server did not respond. Try again.' : `Login failed: ${error.message}.`)
      field.select()
    }
  })
  $('logout').addEventListener('click', () => {
    setToken(null)
    location.reload()
  })
}
