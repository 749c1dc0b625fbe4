// The jobs with their schedules and results, and the job files that were refused.
import {$, formatCount, make, setText, syncRows, setAttr, setVisible} from './dom.js'
import {formatMoment} from './clock.js'
import {showFacts} from './members.js'

const failing = j => j.failures > 0 && !j.disabled

// state returns a job's color and status text.
function state(j) {
  if (j.status === 'orphaned') return [j.disabled ? 'rest' : 'bad', 'no file']
  if (failing(j)) return ['bad', 'failing']
  const runners = new Set((j.firing?.running ?? []).map(a => a.worker || a.member))
  if (runners.size) return ['good', runners.size > 1 ? `running on ${runners.size}` : `running on ${[...runners][0]}`]
  return ['rest', j.status]
}

function factsOf(j) {
  const last = j.results?.[0]
  const counts = ['done', 'failed', 'skipped', 'dropped'].filter(outcome => j.counts[outcome])
  return {
    schedule: j.schedule,
    next: j.next_block ? `block ${formatCount(j.next_block)}` : j.next ? formatMoment(j.next) : '–',
    last: last ? `${last.outcome} ${formatMoment(last.ended)}${last.runner ? ` on ${last.runner}` : ''}` : '–',
    firings: counts.map(outcome => `${formatCount(j.counts[outcome])} ${outcome}`).join(', ') || 'none yet',
    ...j.cursor ? {cursor: formatCount(j.cursor)} : {}
  }
}

// reason explains why a job waits, or why its last firing did not succeed.
function reason(j) {
  const last = j.results?.[0]
  const ended = last && last.outcome !== 'done' ? last.message : ''
  return [...new Set([j.waits, j.firing?.message || ended])].filter(Boolean).join(' · ')
}

// showResults draws one mark for each result, the oldest first.
function showResults(node, results) {
  const list = [...results].reverse()
  setVisible(node, list.length)
  setAttr(node, 'aria-label', `Last results: ${list.map(r => r.outcome).join(', ')}`)
  syncRows(node, list, r => r.firing, () => make('i'), (mark, r) => {
    setAttr(mark, 'data-outcome', r.outcome)
    setAttr(mark, 'title', [`${r.outcome} ${formatMoment(r.ended)}`, r.runner, r.message].filter(Boolean).join(' · '))
  })
}

function build() {
  const who = make('span', 'who', {id: 'b', state: 'span', results: 'span'})
  setAttr(who.parts.results, 'role', 'img')
  const row = make('li', 'job', {who, facts: 'dl', reason: 'p'})
  Object.assign(row.parts, who.parts)
  return row
}

export function show(list) {
  setVisible($('jobs'), true)
  setVisible($('jobs-problem'), false)
  syncRows($('job-list'), list.jobs, j => j.id, build, (row, j) => {
    const [tone, words] = state(j), why = reason(j)
    row.dataset.tone = tone
    setText(row.parts.id, j.id)
    setText(row.parts.state, words)
    showResults(row.parts.results, j.results ?? [])
    showFacts(row.parts.facts, factsOf(j))
    setText(row.parts.reason, why)
    setVisible(row.parts.reason, why)
  })
  syncRows($('job-files'), list.refused, f => `${f.member} ${f.file}`, () => make('li', 'job-file'), (row, f) => {
    setText(row, `${f.member} refused ${f.file}: ${f.problem}`)
  })
}

// showError keeps the last list, and says that it is old.
export function showError(error) {
  setVisible($('jobs'), true)
  setText($('jobs-problem'), `This list is out of date: ${error.message}.`)
  setVisible($('jobs-problem'), true)
}

export const hide = () => setVisible($('jobs'), false)
