// DOM helpers. Data from the cluster is untrusted, and only ever enters the page as text.

export const $ = id => document.getElementById(id)

// Terminal escape sequences: colors, cursor movement, titles and links.
const escapes = /(?:\x1b\[|\x9b)[0-?]*[ -\/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b\(B/g

// printable removes escape sequences. Other control characters, including those that change the writing direction, become
// spaces, as in the terminal. Newlines and tabs stay.
export const printable = text =>
  text.replace(escapes, '').replaceAll('\r\n', '\n').replace(/[^\P{Cc}\n\t]|\p{Bidi_Control}/gu, ' ')

// setText and setAttr skip unchanged values, to avoid a reflow.
export function setText(node, text) {
  text = String(text ?? '')
  if (node.lastText === text) return
  node.lastText = text
  node.textContent = printable(text)
}

export const formatCount = new Intl.NumberFormat('en').format // 8,228

// formatSize gives the same text as Go's meter.FormatSize; test/page compares them.
export function formatSize(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB']
  for (; bytes >= 1023.5; bytes /= 1024) units.shift()
  return `${bytes.toFixed(units[0] === 'B' || bytes >= 99.95 ? 0 : 1)} ${units[0]}`
}

// sentence capitalizes text and adds a period. A first word with a digit, dot or hyphen is a name, and keeps its case.
export function sentence(text) {
  if (!text) return ''
  return text.replace(/^[a-z](?=[a-z]*(?:[\s:,]|$))/, c => c.toUpperCase()) + (/[.!?]$/.test(text) ? '' : '.')
}

export const setVisible = (node, visible) => node.toggleAttribute('hidden', !visible)

export function setAttr(node, name, value) {
  if (value === null || value === undefined || value === false) {
    if (node.hasAttribute(name)) node.removeAttribute(name)
    return
  }
  const text = printable(String(value))
  if (node.getAttribute(name) !== text) node.setAttribute(name, text)
}

// make builds an element with named parts inside: make('li', 'row', {name: 'b', state: 'span'}).
export function make(tag, kind, parts = {}) {
  const node = document.createElement(tag)
  if (kind) node.className = kind
  node.parts = {}
  for (const [name, inner] of Object.entries(parts)) {
    node.parts[name] = typeof inner === 'string' ? make(inner, name) : inner
    node.append(node.parts[name])
  }
  return node
}

export function makeSVG(tag, attributes) {
  const node = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value)
  return node
}

// syncRows keeps one child for each item, so that focus and selection survive an update.
export function syncRows(parent, items, key, build, fill) {
  const known = parent.known ??= new Map()
  const wanted = new Set(items.map(key))
  for (const [id, row] of known) {
    if (!wanted.has(id)) {
      row.remove()
      known.delete(id)
    }
  }
  let next = parent.firstElementChild
  for (const item of items) {
    const id = key(item)
    if (!wanted.delete(id)) continue // a duplicate
    let row = known.get(id)
    if (!row) known.set(id, row = build(item))
    fill(row, item)
    if (row === next) next = next.nextElementSibling
    else parent.insertBefore(row, next)
  }
}

// setContent fills a node with text and links. content is a piece or a list of pieces, and a piece is a string, a number
// or {text, href, target, tone, code}. Empty pieces are skipped.
export function setContent(node, content) {
  const pieces = [content].flat(Infinity).filter(p => p || p === 0).map(p => typeof p === 'object' ? p : {text: p})
  const tagOf = p => p.href ? 'a' : p.code ? 'code' : 'span'
  syncRows(node, [...pieces.entries()], ([i, p]) => `${i} ${tagOf(p)}`, ([, p]) => make(tagOf(p)), (child, [, p]) => {
    setText(child, p.text)
    setAttr(child, 'href', p.href)
    setAttr(child, 'target', p.target)
    setAttr(child, 'class', p.tone || null)
  })
}

// joined returns content with a separator between the pieces that are not empty, or '' if all are.
export function joined(pieces, separator) {
  const list = pieces.filter(Boolean).flatMap((p, i) => i ? [separator, p] : [p])
  return list.length ? list : ''
}

// setFacts fills a description list from {name: content}.
export function setFacts(node, facts) {
  const build = () => make('div', '', {name: 'dt', value: 'dd'})
  syncRows(node, Object.entries(facts), ([name]) => name, build, (row, [name, value]) => {
    setText(row.parts.name, name)
    setAttr(row, 'data-fact', name)
    setContent(row.parts.value, value)
  })
}

// manualURL returns the URL for a link into the manual, such as troubleshooting.md#lost-quorum.
export function manualURL(link) {
  const [page, place] = String(link).split('#')
  const name = page.split('/').pop() || 'troubleshooting.md'
  return `page/manual.html?${encodeURIComponent(name)}${place ? '#' + encodeURIComponent(place) : ''}`
}
