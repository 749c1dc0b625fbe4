// Requests to the server of this page: a manager, or `roundtable dashboard`.

// `roundtable dashboard` prints an address with a key in its fragment, which browsers do not send to other sites. The
// key is stored for this tab.
let key = null

// takeKey reads the key from the URL, and replaces it there with fragment.
function takeKey(fragment) {
  const given = /^#key=(\w+)$/.exec(location.hash)
  key = given?.[1] ?? key
  try {
    if (given) {
      sessionStorage.setItem('key', key)
      history.replaceState(null, '', location.pathname + fragment)
    }
    key = sessionStorage.getItem('key')
  } catch {
    // Without storage the key stays in the address, so that a reload finds it.
  }
}

takeKey('')
// A view opened in a new tab lacks the key. Pasting the URL with the key returns to that view.
addEventListener('hashchange', event => takeKey(new URL(event.oldURL).hash))

export const hasKey = () => !!key

// A cookie would reach every port of this host. The tab's storage belongs to one port, and the item's name has the path
// because a proxy may serve several clusters there.
const tokenItem = `token ${location.pathname}`
let token = null
try {
  token = sessionStorage.getItem(tokenItem)
} catch {
  // Without storage the page asks for the token after each reload.
}

// setToken sets the token for this tab's requests. null logs out.
export function setToken(value) {
  token = value
  try {
    if (token) sessionStorage.setItem(tokenItem, token)
    else sessionStorage.removeItem(tokenItem)
  } catch {
    // Without storage the token lasts until the next reload.
  }
}

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))

// RequestError is a failed request. Its status is 0 if there was no response.
export class RequestError extends Error {
  constructor(status, error) {
    super(error?.message || (status ? `the server answered with status ${status}` : 'no response'))
    this.status = status
    this.code = error?.code
    this.hint = error?.hint
  }
}

export async function request(method, path, body, headers = {}) {
  if (key) headers['Roundtable-Key'] = key
  if (token) headers.Authorization = `Bearer ${token}`
  if (body) headers['Content-Type'] = 'application/json'
  let response, answer
  try {
    response = await fetch(path, {
      method, headers, body: body && JSON.stringify(body), cache: 'no-store', redirect: 'error',
      signal: AbortSignal.timeout(method === 'GET' ? 4000 : 20000)
    })
    answer = await response.json()
  } catch {
    throw new RequestError(response && !response.ok ? response.status : 0)
  }
  if (!response.ok) throw new RequestError(response.status, answer?.error)
  if (Array.isArray(answer)) answer.omittedBefore = response.headers.get('Roundtable-Omitted-Before')
  return answer
}

// change sends a mutating request. It retries if there is no response; the idempotency key makes that safe.
export async function change(method, path, body) {
  const id = Array.from(crypto.getRandomValues(new Uint8Array(16)), b => b.toString(16).padStart(2, '0')).join('')
  for (let attempt = 1; ; attempt++) {
    try {
      return await request(method, path, body, {'Idempotency-Key': id})
    } catch (error) {
      if (error.status !== 0 || attempt === 5) throw error
      await sleep(1000)
    }
  }
}

// pageVersion returns the version of the page's files on the server.
export async function pageVersion() {
  const response = await fetch('./', {
    method: 'HEAD', headers: {Accept: 'text/html'}, cache: 'no-store', signal: AbortSignal.timeout(4000)
  })
  return response.ok ? response.headers.get('ETag') : null
}
