// Renders a Markdown page of the manual and scrolls to the section in the URL. It supports only the syntax that the
// manual uses, and never interprets HTML.
import {$, make, manualURL, setText} from './dom.js'
import {cells, slug} from './manual-index.js'
import {showPages} from './manual-search.js'

const name = decodeURIComponent(location.search.slice(1))

// Inline: code, bold, links.
const inline = /`([^`]+)`|\*\*(.+?)\*\*|\[((?:`[^`]*`|[^\]])+)\]\(([^)\s]+)\)|<a id="([\w-]+)"><\/a>/g

function write(parent, text) {
  let at = 0
  for (const m of text.matchAll(inline)) {
    parent.append(text.slice(at, m.index))
    at = m.index + m[0].length
    const [, code, bold, label, link, anchor] = m
    if (code) setText(parent.appendChild(make('code')), code)
    else if (bold) write(parent.appendChild(make('b')), bold)
    else if (anchor) parent.appendChild(make('a')).id = anchor
    else write(parent.appendChild(makeLink(link)), label)
  }
  parent.append(text.slice(at))
  return parent
}

function makeLink(link) {
  const local = /^(\.\.\/|reference\/)?[a-z\d-]+\.md(#.*)?$/.test(link) // not README.md and its neighbors
  if (!local && !/^(https:\/\/|#)/.test(link)) return make('span') // a file that is not in the manual
  const a = make('a')
  a.href = local ? manualURL(link).replace('page/', '') : link
  return a
}

function table(lines) {
  const [head, , ...body] = lines.map(cells)
  const whole = make('table')
  const line = (row, tag) => {
    const tr = make('tr')
    for (const text of row) write(tr.appendChild(make(tag)), text)
    return tr
  }
  whole.append(line(head, 'th'), ...body.map(row => line(row, 'td')))
  const wide = make('div', 'wide')
  wide.append(whole)
  return wide
}

const fence = /^\s*```/
const item = /^(\s*)([-*]|\d+\.)\s+(.*)$/

// list renders one level of a list; deeper items nest under the preceding item.
function list(lines) {
  const [, indent, mark] = item.exec(lines[0])
  const whole = make(/\d/.test(mark) ? 'ol' : 'ul')
  if (/\d/.test(mark)) whole.start = parseInt(mark) // a list continues after a code block
  let own = null, deeper = []
  const end = () => {
    if (own) {
      const li = write(whole.appendChild(make('li')), own)
      if (deeper.length) li.append(list(deeper))
    }
    deeper = []
  }
  for (const l of lines) {
    const m = item.exec(l)
    if (m && m[1].length <= indent.length) {
      end()
      own = m[3]
    } else if (m || deeper.length) deeper.push(l)
    else own += ' ' + l.trim()
  }
  end()
  return whole
}

function show(text) {
  const lines = text.split('\n'), main = $('text')
  const take = more => {
    const got = []
    while (lines.length && more(lines[0])) got.push(lines.shift())
    return got
  }
  while (lines.length) {
    const l = lines[0], heading = /^(#{1,6})\s+(.*)$/.exec(l)
    if (!l.trim()) lines.shift()
    else if (l.trim().startsWith('<!--')) {
      take(next => !next.includes('-->'))
      lines.shift()
    } else if (fence.test(l)) {
      const indent = /^\s*/.exec(lines.shift())[0].length
      const code = make('code'), pre = make('pre')
      setText(code, take(next => !fence.test(next)).map(line => line.slice(indent)).join('\n'))
      lines.shift()
      pre.append(code)
      main.append(pre)
    } else if (heading) {
      lines.shift()
      const h = write(main.appendChild(make(`h${Math.min(heading[1].length, 3)}`)), heading[2])
      h.id = slug(heading[2])
    } else if (l.startsWith('|')) main.append(table(take(next => next.startsWith('|'))))
    else if (item.test(l)) main.append(list(take(next => next.trim() && !fence.test(next))))
    else main.append(write(make('p'), take(next => next.trim() && !/^(#|\|)/.test(next) && !fence.test(next) && !item.test(next)).join(' ')))
  }
}

try {
  if (name) {
    const response = await fetch(encodeURIComponent(name))
    if (!response.ok) throw new Error(response.status)
    show(await response.text())
  } else await showPages($('text'))
  document.title = document.querySelector('h1')?.textContent ?? name
  const place = document.getElementById(decodeURIComponent(location.hash.slice(1)))
  if (place) location.replace(location.hash) // the target did not exist when the page loaded
} catch {
  setText($('text'), name ? `The manual has no page ${name}, or the server does not answer.` : 'The server does not answer.')
}
