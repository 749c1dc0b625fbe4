// Loads the whole manual from this server, splits it into sections, and ranks them for a query.

export const slug = text =>
  text.toLowerCase().replace(/<[^>]*>/g, '').replace(/[^\p{L}\p{N}\s_-]/gu, '').trim().replace(/\s/g, '-')

// plain removes Markdown's syntax.
const plain = text => text.replace(/<!--.*?-->|<a id[^>]*><\/a>/gs, '').replace(/\[([^\]]*)\]\([^)\s]*\)/g, '$1')
  .replace(/```\w*|[`*]|\|?(-{2,}:?\|)+/g, '').replace(/\s*\|[\s|]*/g, ' · ').replace(/\s+/g, ' ').replace(/^[ ·]+|[ ·]+$/g, '')

// stem drops the commonest endings, so that "keys" finds "key".
const stem = word => word.replace(/(?<=ss)es$|(?<=\w\w[^s])s$/, '').replace(/(?<=\w{3})(ed|ing)$/, '')
const words = text => (text.toLowerCase().match(/[\p{L}\p{N}_]+/gu) ?? []).map(stem)

// A row that defines a name, such as an alert's code or a key of config.toml. The name may link to its section.
const definition = /^\| (?:<a id="([\w-]+)"><\/a>(\w+)|\[?`([\w.-]+)`(?:\]\((?:\.\.\/)?([^)]+)\))?) \|/

function split(path, markdown) {
  const file = path.split('/').pop(), page = {file, reference: file !== path, sections: []}
  let fenced = false, section = null
  for (const line of markdown.split('\n')) {
    fenced = fenced !== /^\s*```/.test(line)
    const heading = !fenced && /^#+\s+(.*)$/.exec(line), row = !fenced && definition.exec(line)
    if (heading) {
      section = {page, title: plain(heading[1]), link: `${file}#${slug(heading[1])}`, text: ''}
      page.title ??= section.title
      page.sections.push(section)
    } else if (section) section.text += line + '\n'
    if (row && section && page.reference) {
      const [, anchor, rule, name, link] = row
      const target = anchor ? `${file}#${anchor}` : link?.startsWith('#') ? file + link : link ?? section.link
      page.sections.push({page, title: rule ?? name, link: target, text: line.slice(row[0].length), isName: true})
    }
  }
  for (const s of page.sections) {
    s.text = plain(s.text)
    s.words = words(s.text)
    s.titleWords = words(s.title)
  }
  return page
}

async function fetchText(name) {
  const response = await fetch(name)
  if (!response.ok) throw new Error(`${name}: ${response.status}`)
  return response.text()
}

let loading = null

// loadPages returns all pages. After a failure, the next call tries again.
export function loadPages() {
  loading ??= fetchText('pages.txt')
    .then(list => Promise.all(list.split('\n').map(async path => split(path, await fetchText(path.split('/').pop())))))
    .catch(error => {
      loading = null
      throw error
    })
  return loading
}

// An operator who searches is often in trouble, and rarely means a page for developers.
const pageWeights = {
  'runbook.md': 1.2, 'troubleshooting.md': 1.2, 'operate.md': 1.1,
  'contributing.md': 0.4, 'measurements.md': 0.4, 'api.md': 0.4, 'upgrading.md': 0.4,
}
const fillers = new Set(words('a an the how do does i my is are to of on in what why'))
const typicalWords = 150 // of a section
const shortestGuess = 5 // letters

// A word may go on after a term, so that results appear while typing.
const count = (list, term) => list.filter(word => word.startsWith(term)).length
const has = (section, term) => count(section.titleWords, term) + count(section.words, term) > 0

// known shortens a term that no section has, which gets past a typo near its end.
function known(sections, term) {
  for (let guess = term; guess === term || guess.length >= shortestGuess; guess = guess.slice(0, -1)) {
    if (sections.some(section => has(section, guess))) return guess
  }
  return term
}

function score(section, terms) {
  let sum = 0
  for (const term of terms) {
    const inTitle = count(section.titleWords, term), inText = count(section.words, term)
    const frequency = inText / (inText + 0.5 + section.words.length / typicalWords)
    sum += 2 * frequency + (inTitle ? 1 + 1 / section.titleWords.length : 0)
  }
  const together = new RegExp(terms.join('\\S* (\\S+ )?'))
  if (terms.length > 1 && together.test(section.words.join(' '))) sum += 1
  return sum * (pageWeights[section.page.file] ?? (section.page.reference ? 0.7 : 1))
}

// search returns the definitions of a name, and then the sections with the most words of the query, the best first.
// complete says whether those have all of the words.
export function search(pages, text) {
  const query = text.trim().toLowerCase(), all = pages.flatMap(page => page.sections)
  const sections = all.filter(section => !section.isName)
  const terms = words(query).filter(word => !fillers.has(word)).map(word => known(sections, word))
  const names = all.filter(section => section.isName && section.title.toLowerCase() === query)
  const matches = sections.map(section => ({section, found: terms.filter(term => has(section, term))}))
  const most = Math.max(1, ...matches.map(({found}) => found.length))
  const best = matches.filter(({found}) => found.length === most)
    .map(({section, found}) => ({...section, score: score(section, found), excerpt: excerpt(section.text, found[0])}))
    .sort((a, b) => b.score - a.score)
  return {
    hits: [...names.map(name => ({...name, excerpt: excerpt(name.text, '')})), ...best],
    complete: names.length > 0 || most === terms.length && best.length > 0,
  }
}

function excerpt(text, term) {
  const before = 60, length = 220
  const at = text.toLowerCase().indexOf(term), from = at > before ? text.indexOf(' ', at - before) + 1 : 0
  return (from ? '… ' : '') + text.slice(from, from + length) + (from + length < text.length ? ' …' : '')
}
