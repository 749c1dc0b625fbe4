// Ranks the manual's sections for a query, and picks an excerpt of each.
import {fillers, oneTypoApart, synonymsOf, tokens, words} from './manual-words.js'

// An operator who searches is often in trouble, and rarely wants a developer page.
const pageWeights = {
  'runbook.md': 1.1, 'troubleshooting.md': 1.1, 'operate.md': 1.1,
  'contributing.md': 0.4, 'measurements.md': 0.4, 'api.md': 0.4, 'upgrading.md': 0.4, 'index.md': 0.4,
}
const typicalWords = 150 // typical section length
const fewestWords = 20 // a shorter section only points elsewhere
const shortestGuess = 5 // minimum length for fuzzy matching
const synonymCredit = 0.7, prefixCredit = 0.5 // the word itself earns 1

const sum = (list, value) => list.reduce((total, item) => total + value(item), 0)

// termOf returns the manual's words that match a query word, each with its credit, and the term's weight: rare words
// count more than common ones. Prefixes match, so that results appear while typing.
function termOf(token, sections, vocabulary) {
  const [word] = words(token)
  let similar = vocabulary.filter(known => known.startsWith(token) || known.split('_').includes(word))
  if (!similar.length && !synonymsOf(word).length && token.length >= shortestGuess) {
    const unfinished = known => known.length >= shortestGuess && token.startsWith(known)
    similar = vocabulary.filter(known => oneTypoApart(known, word) || unfinished(known))
  }
  const credits = new Map([
    ...similar.map(known => [known, vocabulary.includes(word) ? prefixCredit : 1]),
    ...synonymsOf(word).map(known => [known, synonymCredit]), [word, 1],
  ])
  const found = sections.filter(section => section.words.some(known => credits.has(known))).length
  return {credits, weight: Math.log(2 + sections.length / (found + 5))}
}

const credit = (term, list) => list.reduce((best, word) => Math.max(best, term.credits.get(word) ?? 0), 0)

// share returns the weighted fraction of the query that a word list matches, from 0 to 1.
const share = (terms, list) => sum(terms, term => term.weight * credit(term, list)) / sum(terms, term => term.weight)

// closeness is the highest share of any short run of consecutive words.
const closeness = (terms, list) => list.reduce((best, word, i) => terms.some(term => term.credits.has(word))
  ? Math.max(best, share(terms, list.slice(i, i + terms.length + 2))) : best, 0)

// likeness is 1 if a title matches the whole query and nothing else.
const likeness = (terms, title) =>
  share(terms, title) * (1 + Math.min(1, sum(terms, term => credit(term, title)) / (title.length || 1))) / 2

function score(section, terms) {
  const frequency = sum(terms, term => {
    const count = sum(section.words, word => term.credits.get(word) ?? 0)
    return term.weight * count / (count + 0.5 + section.words.length / typicalWords)
  }) / sum(terms, term => term.weight)
  const evidence = 2 * likeness(terms, section.titleWords) + 1.5 * frequency + closeness(terms, section.words) ** 2 +
    0.5 * share(terms, section.pathWords)
  const coverage = share(terms, [...section.pathWords, ...section.words])
  const substance = Math.sqrt(Math.min(1, section.words.length / fewestWords))
  return evidence * coverage * substance * (pageWeights[section.page.file] ?? (section.page.reference ? 0.7 : 1))
}

// search returns at most limit hits: name definitions, then sections, best first. complete says whether any hit matches
// every query word.
export function search(pages, text, limit) {
  const query = text.trim().toLowerCase(), all = pages.flatMap(page => page.sections)
  const sections = all.filter(section => !section.isName)
  const vocabulary = [...new Set(pages.flatMap(page => page.vocabulary))]
  const terms = [...new Set(tokens(query))].filter(t => !fillers.has(t)).map(t => termOf(t, sections, vocabulary))
  const names = all.filter(section => section.isName && section.title.toLowerCase() === query)
  const ranked = sections.map(section => ({...section, score: terms.length && score(section, terms)}))
    .filter(hit => hit.score > 0).sort((a, b) => b.score - a.score)
  const hasAll = hit => terms.every(term => credit(term, hit.words) || credit(term, hit.pathWords))
  return {
    hits: [...names, ...ranked].slice(0, limit).map(hit => ({...hit, excerpt: excerpt(hit, terms)})),
    complete: names.length > 0 || ranked.some(hasAll),
  }
}

// excerpt returns the best-matching passage, or the section's opening if the title matches equally well. A long passage
// starts at the sentence with the query's rarest word, never mid-sentence, which could drop a "do not".
function excerpt({passages, titleWords}, terms) {
  const length = 240, margin = 60
  const fit = list => share(terms, list) + closeness(terms, list)
  const best = passages.toSorted((a, b) => fit(b.words) - fit(a.words))[0]
  if (!best) return ''
  if (fit(titleWords) >= fit(best.words)) return shorten((passages.find(p => !p.code) ?? best).text, length)
  const {text} = best, rarest = terms.filter(term => credit(term, best.words)).sort((a, b) => b.weight - a.weight)[0]
  const at = rarest ? [...text.matchAll(/\S+/g)].find(m => credit(rarest, words(m[0])))?.index ?? 0 : 0
  const stop = text.lastIndexOf('. ', at)
  if (text.length <= length || at < length - margin || stop < 0) return shorten(text, length)
  return `${best.name ? `${shorten(best.name, margin)} — ` : ''}… ${shorten(text.slice(stop + 2), length)}`
}

const shorten = (text, length) => text.length <= length ? text : text.slice(0, length).replace(/\s+\S*$/, '') + ' …'
