// The jobs with their schedules and results, and the job files that were refused.
import {$, formatCount, make, setAttr, setFacts, setText, setVisible, syncRows} from './dom.js'
import {formatMoment} from './clock.js'
import {problemOf, read} from './feed.js'
import {seesMajority} from './production.js'
import {addressOf} from './route.js'

// readJobs returns the feed of the jobs. It is fetched early if their summary has changed.
export const readJobs = o => read('cluster/jobs', 2000, JSON.stringify(o.jobs))

const maxDetailed = 5 // with more jobs, healthy ones take one line each

const failing = j => j.failures > 0 && !j.disabled

// stateOf returns a job's color and status text.
export function stateOf(o, j) {
  if (o.lease.outdated || !o.leader && !seesMajority(o)) return ['rest', 'unknown without a quorum']
  if (j.status === 'orphaned') return [j.disabled ? 'rest' : 'bad', 'its file is missing']
  if (failing(j)) return ['bad', 'failing']
  const runners = new Set((j.firing?.running ?? []).map(a => a.worker || a.member))
  if (runners.size) return ['good', runners.size > 1 ? `running in ${runners.size} places` : `running on ${[...runners][0]}`]
  return ['rest', j.status]
}

export function firingCounts(j) {
  const outcomes = ['done', 'failed', 'skipped', 'dropped'].filter(outcome => j.counts[outcome])
  return outcomes.map(outcome => `${formatCount(j.counts[outcome])} ${outcome}`).join(', ') || 'none yet'
}

function factsOf(j) {
  const last = j.results?.[0]
  return {
    Schedule: j.schedule,
    Next: j.next_block ? `block ${formatCount(j.next_block)}` : j.next ? formatMoment(j.next) : '–',
    Last: last ? `${last.outcome} ${formatMoment(last.ended)}${last.runner ? ` on ${last.runner}` : ''}` : '–',
    Runs: firingCounts(j),
    ...j.cursor ? {'Done up to': formatCount(j.cursor)} : {}
  }
}

// reason explains why a job waits, or why its last run did not succeed. The job's own view has every message.
function reason(j) {
  if (j.firing?.later) return j.firing.retry ? `Not due yet. Next attempt: ${formatMoment(j.firing.retry)}` : ''
  const last = j.results?.[0]
  const ended = last && !['done', 'unneeded'].includes(last.outcome) ? last.message : ''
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
  const who = make('span', 'who', {id: 'a', state: 'span', results: 'span'})
  setAttr(who.parts.results, 'role', 'img')
  const row = make('li', 'job', {who, facts: 'dl', reason: 'p'})
  Object.assign(row.parts, who.parts)
  return row
}

export function show(o) {
  setVisible($('jobs'), o.jobs)
  if (!o.jobs) return
  const feed = readJobs(o), list = feed.data ?? {jobs: [], refused: []}
  setText($('jobs-problem'), problemOf(feed))
  setVisible($('jobs-problem'), feed.error)
  $('jobs').classList.toggle('many', list.jobs.length > maxDetailed)
  const troubled = j => stateOf(o, j)[0] === 'bad' // these come first: a long list does not fit on the screen
  syncRows($('job-list'), list.jobs.toSorted((a, b) => troubled(b) - troubled(a)), j => j.id, build, (row, j) => {
    const [tone, words] = stateOf(o, j), why = reason(j)
    row.dataset.tone = tone
    setText(row.parts.id, j.id)
    setAttr(row.parts.id, 'href', addressOf('job', j.id))
    setText(row.parts.state, words)
    showResults(row.parts.results, j.results ?? [])
    setFacts(row.parts.facts, factsOf(j))
    setText(row.parts.reason, why)
    setVisible(row.parts.reason, why)
  })
  syncRows($('job-files'), list.refused, f => `${f.member} ${f.file}`, () => make('li', 'job-file'), (row, f) => {
    setText(row, `${f.member} refused ${f.file}: ${f.problem}`)
  })
}
