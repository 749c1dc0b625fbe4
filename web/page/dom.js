// DOM helpers. Data from the cluster is untrusted, and only ever enters the page as text.

export const $ = id => document.getElementById(id)

// setText and setAttr skip unchanged values, to avoid a new layout.
export function setText(node, text) {
  text = String(text ?? '')
  if (node.lastText !== text) node.textContent = node.lastText = text
}

export const formatCount = new Intl.NumberFormat('en').format // 8,228

export const setVisible = (node, visible) => node.toggleAttribute('hidden', !visible)

export function setAttr(node, name, value) {
  if (value === null || value === undefined || value === false) {
    if (node.hasAttribute(name)) node.removeAttribute(name)
  } else if (node.getAttribute(name) !== String(value)) {
    node.setAttribute(name, value)
  }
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
    let row = known.get(id)
    if (!row) known.set(id, row = build(item))
    fill(row, item)
    if (row === next) next = next.nextElementSibling
    else parent.insertBefore(row, next)
  }
}

// manualURL returns the URL for a link into the manual, such as troubleshooting.md#lost-quorum.
export function manualURL(link) {
  const [page, place] = String(link).split('#')
  const name = page.split('/').pop() || 'troubleshooting.md'
  return `page/manual.html?${encodeURIComponent(name)}${place ? '#' + encodeURIComponent(place) : ''}`
}
