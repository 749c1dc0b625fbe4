// The manual's list of pages, and its search field.
import {$, make, manualURL, setText, setVisible} from './dom.js'
import {loadPages} from './manual-index.js'
import {search} from './manual-rank.js'

const maxResults = 20

function add(parent, tag, text) {
  const element = parent.appendChild(make(tag))
  if (text) setText(element, text)
  return element
}

function addLink(parent, text, link) {
  const a = add(parent, 'a', text)
  a.href = manualURL(link).replace('page/', '')
  return a
}

export async function showPages(main) {
  const pages = await loadPages()
  add(main, 'h1', 'Manual')
  for (const [heading, reference] of [['Guides', false], ['Reference', true]]) {
    add(main, 'h2', heading)
    const list = add(main, 'ul'), own = pages.filter(page => page.reference === reference)
    for (const page of own.sort((a, b) => a.title.localeCompare(b.title))) addLink(add(list, 'li'), page.title, page.file)
  }
}

async function showResults() {
  const pages = await loadPages().catch(() => null)
  const query = $('search').value.trim(), results = $('results')
  setVisible($('text'), !query)
  setVisible(results, query)
  results.replaceChildren()
  if (!query) return
  if (!pages) return add(results, 'p', 'The server does not answer.')
  const {hits, complete} = search(pages, query, maxResults)
  if (!complete) {
    const note = add(results, 'p', 'No section has all of these words. If production is down, go to the ')
    addLink(note, 'runbook', 'runbook.md')
    note.append('.')
  }
  const list = add(results, 'ol')
  for (const hit of hits) {
    const item = add(list, 'li'), title = hit.title === hit.page.title ? hit.title : `${hit.page.title}: ${hit.title}`
    addLink(item, title, hit.link).addEventListener('click', closeResults) // a link within this page causes no reload
    add(item, 'p', hit.excerpt)
  }
}

function closeResults() {
  $('search').value = ''
  $('results').replaceChildren()
  setVisible($('results'), false)
  setVisible($('text'), true)
}

$('search').addEventListener('input', () => {
  history.replaceState({query: $('search').value}, '')
  showResults()
})
// Going back from a result shows the search again.
for (const event of ['pageshow', 'popstate']) {
  addEventListener(event, () => {
    if (!history.state?.query) return closeResults()
    $('search').value = history.state.query
    showResults()
  })
}
$('search').addEventListener('keydown', event => {
  if (event.key === 'Enter') $('results').querySelector('ol a')?.click()
})
