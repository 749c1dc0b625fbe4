// Loads the whole manual from this server, and splits it into sections and their passages: a passage is a paragraph,
// an item of a list, a row of a table or a line of code.
import {fillers, tokens, words} from './manual-words.js'

export const slug = text =>
  text.toLowerCase().replace(/<[^>]*>/g, '').replace(/[^\p{L}\p{N}\s_-]/gu, '').trim().replace(/\s/g, '-')

export const cells = row =>
  row.trim().replace(/^\||\|$/g, '').split(/(?<!\\)\|/).map(c => c.trim().replaceAll('\\|', '|'))

// plain removes Markdown's inline syntax.
const plain = text => text.replace(/<a id[^>]*><\/a>/g, '').replace(/!?\[((?:`[^`]*`|[^[\]`])*)\]\([^)\s]*\)/g, '$1')
  .replace(/`([^`]*)`|\*+/g, '$1').replace(/\s+/g, ' ').trim()

// rowPassage makes a row readable without its table. With more than two columns, each value gets its column's name.
function rowPassage(head, line) {
  const row = cells(line).map(plain)
  const named = (cell, i) => cell && i && head.length > 2 && head[i] ? `${head[i]}: ${cell}` : cell
  const [first, ...rest] = row.map(named).filter(Boolean)
  const values = rest.map(cell => cell.replace(/(?<!\.)\.$/, '')).join('; ')
  return {name: first, text: [first, values].filter(Boolean).join(' — '), words: words(row.join(' '))}
}

// Matches a row that defines a name, such as an alert code or a config.toml key. The name may link to its section.
const definition = /^\| (?:<a id="([\w-]+)"><\/a>(\w+)|\[?`([\w.-]+)`(?:\]\((?:\.\.\/)?([^)]+)\))?) \|/

function split(path, markdown) {
  const file = path.split('/').pop(), page = {file, reference: file !== path, sections: []}
  const outline = [] // the words of the headings above the line, by level
  let fenced = false, section = null, head = null
  for (const line of markdown.replace(/<!--.*?-->/gs, '').split('\n')) {
    const heading = !fenced && /^(#+)\s+(.*)$/.exec(line), inTable = !fenced && line.startsWith('|')
    if (!inTable) head = null
    if (/^\s*```/.test(line)) fenced = !fenced
    else if (heading) {
      const title = plain(heading[2]), titleWords = tokens(title).filter(t => !fillers.has(t)).flatMap(words)
      outline.length = heading[1].length - 1
      outline.push(titleWords)
      section = {page, title, titleWords, pathWords: outline.flat(), link: `${file}#${slug(heading[2])}`, passages: []}
      page.title ??= title
      page.sections.push(section)
    } else if (!section || !/[\p{L}\p{N}]/u.test(line)) {
      if (inTable) head ??= []
    } else if (!inTable) {
      const text = fenced ? line.trim() : plain(line.replace(/^\s*([-*]|\d+\.)\s/, ''))
      if (text) section.passages.push({text, words: words(text), code: fenced})
    } else if (head) addRow(section, head, line)
    else head = cells(line).map(plain)
  }
  for (const s of page.sections) s.words = [...s.titleWords, ...s.passages.flatMap(passage => passage.words)]
  page.vocabulary = [...new Set(page.sections.flatMap(s => s.words))]
  return page
}

// addRow adds a row to its section. A reference row that defines a name also becomes its own section.
function addRow(section, head, line) {
  const {page} = section, passage = rowPassage(head, line), row = page.reference && definition.exec(line)
  section.passages.push(passage)
  if (!row) return
  const [, anchor, rule, name, link] = row
  const target = anchor ? `${page.file}#${anchor}` : link?.startsWith('#') ? page.file + link : link ?? section.link
  page.sections.push({page, title: rule ?? name, titleWords: [], link: target, passages: [passage], isName: true})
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
