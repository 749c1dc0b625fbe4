// Caches responses other than the overview. Each part of the page reads what it needs on every render, and is rendered
// again when a new response arrives. So only visible data is fetched, and a slow response delays nothing else.
import {formatMoment} from './clock.js'
import {request} from './request.js'

const forgetAfter = 30000 // ms since the last read
const refusedPause = 60000 // ms before retrying a refused request: members log each refusal

const feeds = new Map() // by path
let onResponse = () => {}

export const init = render => { onResponse = render }
export const forgetAll = () => feeds.clear()

// read returns the newest response for a path as data, and the error of the last request if it failed. Both are undefined
// at first. It fetches a new response in the background if this one is older than maxAge ms, or if version has changed.
export function read(path, maxAge, version = '') {
  const now = performance.now()
  for (const [other, {readAt}] of feeds) if (now - readAt > forgetAfter) feeds.delete(other)
  if (!feeds.has(path)) feeds.set(path, {fetchedAt: -Infinity})
  const feed = feeds.get(path)
  feed.readAt = now
  const age = now - feed.fetchedAt
  const due = feed.error?.status === 403 ? age > refusedPause : age > maxAge || version !== feed.version
  if (due && !feed.fetching) refresh(feed, path, version)
  return {data: feed.data, error: feed.error}
}

async function refresh(feed, path, version) {
  feed.fetching = true
  try {
    feed.data = await request('GET', path)
    feed.error = undefined
  } catch (error) {
    feed.error = error
    if (error.status === 403 || error.status === 404) feed.data = undefined // other errors leave the old data in place
  }
  Object.assign(feed, {fetching: false, fetchedAt: performance.now(), version})
  onResponse()
}

// problemOf explains why a feed has no data, or old data. It returns '' if the data is current.
export function problemOf({data, error}) {
  if (!error) return data ? '' : 'Loading ...'
  if (error.status === 403) return `Your token may not read this: ${error.message}.`
  return `${data ? 'This is out of date' : 'This could not be loaded'}: ${error.message}. Retrying.`
}

// discardedOf says so if a feed's list has lost its oldest entries. noun names them, in the plural.
export const discardedOf = ({data}, noun) => data?.omittedBefore ? `The list of ${noun} is complete only since ${formatMoment(data.omittedBefore)}.` : ''
