// The readers, with their blocks, uploads and clients.
import {$, formatCount, make, setText, syncRows, setVisible} from './dom.js'
import {showFacts} from './members.js'

// known reports whether the numbers come from the reader's process.
const known = r => ['running', 'stopping', 'finished'].includes(r.state) || r.head > 0

function factsOf(m) {
  const r = m.reader
  const block = num => !known(r) ? '?' : num ? formatCount(num) : 'none yet'
  return {
    head: block(r.head), final: block(r.final), uploaded: block(r.last_uploaded),
    streams: r.state === 'running' ? formatCount(r.streams) : known(r) ? '–' : '?', gRPC: m.firehose || '–'
  }
}

function toneOf(r, alerts) {
  if (alerts.some(a => a.severity !== 'info') || r.state === 'failed' || r.state === 'unknown') return 'bad'
  return r.state === 'running' ? 'good' : 'rest'
}

function build() {
  const who = make('span', 'who', {id: 'b', state: 'span'})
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
    setText(row.parts.state, m.reader.state)
    showFacts(row.parts.facts, factsOf(m))
    setText(row.parts.reason, alerts.map(a => a.text).join(' · '))
    setVisible(row.parts.reason, alerts.length)
  })
}
