// The readers, with their blocks, uploads and clients.
import {$, formatCount, make, setAttr, setFacts, setText, syncRows, setVisible} from './dom.js'
import {addressOf} from './route.js'

// known reports whether the numbers come from the reader's process.
const known = r => ['running', 'stopping', 'finished'].includes(r.state) || r.head > 0

export function readerFacts(m) {
  const r = m.reader
  const block = num => !known(r) ? '?' : num ? formatCount(num) : 'none yet'
  return {
    Head: block(r.head), Final: block(r.final), Uploaded: block(r.last_uploaded),
    Streams: r.state === 'running' ? formatCount(r.streams) : known(r) ? '–' : '?', gRPC: m.firehose || '–'
  }
}

function toneOf(r, alerts) {
  if (alerts.some(a => a.severity !== 'info') || r.state === 'failed' || r.state === 'unknown') return 'bad'
  return r.state === 'running' ? 'good' : 'rest'
}

function build() {
  const who = make('span', 'who', {id: 'a', state: 'span'})
  const row = make('li', 'reader', {who, facts: 'dl', reason: 'p'})
  Object.assign(row.parts, who.parts)
  return row
}

export function show(o) {
  const readers = o.members.filter(m => m.reader)
  setVisible($('readers'), readers.length)
  syncRows($('reader-list'), readers, m => m.id, build, (row, m) => {
    const alerts = (o.alerts ?? []).filter(a => a.member === m.id && a.code.startsWith('reader_'))
    row.dataset.tone = toneOf(m.reader, alerts)
    setText(row.parts.id, m.id)
    setAttr(row.parts.id, 'href', addressOf('member', m.id))
    setText(row.parts.state, m.reader.state)
    setFacts(row.parts.facts, readerFacts(m))
    setText(row.parts.reason, alerts.map(a => a.text).join(' · '))
    setVisible(row.parts.reason, alerts.length)
  })
}
