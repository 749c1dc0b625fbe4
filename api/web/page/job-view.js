// The details of one job.
import {formatCount, formatSize, joined, sentence} from './dom.js'
import {formatAgo, formatDuration, formatMoment, formatWhen} from './clock.js'
import {mayAct, roleKnown} from './actions.js'
import {problemOf, read} from './feed.js'
import {firingCounts, readJobs, stateOf} from './jobs.js'
import {alertRows} from './member-view.js'
import {linkTo} from './route.js'

export function jobView(o, id) {
  const title = `Job ${id}`, feed = readJobs(o), j = feed.data?.jobs.find(j => j.id === id)
  if (!j) return {title, note: problemOf(feed) || whyMissing(feed.data, id)}
  const [tone, text] = stateOf(o, j)
  return {
    title, state: {text, tone}, note: problemOf(feed) || sentence(j.waits),
    sections: [
      {title: 'Alerts', rows: alertRows((o.alerts ?? []).filter(a => a.code.startsWith('job_') && a.subject === id))},
      {title: 'Status', facts: statusFacts(j)},
      {title: 'Definition', facts: definitionFacts(j, j.definition)},
      {title: 'Current run', facts: j.firing ? firingFacts(j.firing) : {}},
      {title: 'Running attempts', rows: (j.firing?.running ?? []).map(attemptRow)},
      {title: 'Last results', note: discardedRuns(j.results ?? []), rows: (j.results ?? []).map(r => resultRow(o, r))},
      {title: 'Output', ...j.definition.program ? output(id) : {}}
    ]
  }
}

const discardedRuns = results => results.at(-1)?.firing > 1 ? `Runs before run ${results.at(-1).firing} are no longer kept.` : ''

function whyMissing(list, id) {
  const file = list.refused?.find(f => f.file === `${id}.toml`)
  if (file) return sentence(`member ${file.member} refused the file of this job: ${file.problem}`)
  return 'The cluster has no job with this name. It may have been removed.'
}

const json = value => value !== undefined && {text: JSON.stringify(value), code: true}
const blocks = ({from, to}) => to && `${formatCount(from)} to ${formatCount(to)}`

const statusFacts = j => ({
  Schedule: j.schedule,
  'Next run': !j.disabled && (j.next_block ? `at block ${formatCount(j.next_block)}` : j.next && formatWhen(j.next)),
  Queued: j.queued,
  'Last success': j.succeeded ? formatWhen(j.succeeded) : 'none yet',
  'Failures in a row': j.failures > 0 && {text: j.failures, tone: 'bad'},
  Runs: firingCounts(j),
  'Done up to block': j.cursor && formatCount(j.cursor),
  'Saved state': json(j.state),
  Items: j.items > 0 && `${formatCount(j.items)}, ${formatSize(j.items_size)}`
})

const definitionFacts = (j, d) => ({
  Kind: j.kind,
  Action: d.action && `${d.action.account}::${d.action.name}`,
  Permission: d.action?.permission,
  Data: json(d.action?.data),
  Parameters: json(d.params),
  'Worker ability': d.needs,
  'Runs only on': linkTo('member', d.member),
  Timeout: d.timeout,
  Retries: d.retries > 0 ? `${d.retries}, with a backoff of ${d.backoff}` : 'none',
  'Defined in': j.from_file ? `a file on ${j.members?.join(', ') || 'no member'}` : joined(['the cluster', j.actor], ', added by '),
  'File differs on': j.outdated && {text: j.outdated.join(', '), tone: 'bad'},
  'File refused': j.refused && {text: j.refused.map(f => `on ${f.member}: ${f.problem}`).join('; '), tone: 'bad'},
  'Not confined': j.unconfined?.map(u => `on ${u.member}: ${u.reason}`).join('; ')
})

const firingFacts = f => ({
  Number: f.number > 0 && formatCount(f.number),
  Trigger: joined([f.trigger, f.subject], ' '),
  Started: formatWhen(f.started),
  Blocks: blocks(f),
  Attempts: f.attempts,
  'Next attempt': f.retry && formatWhen(f.retry),
  Transaction: f.transaction && [{text: f.transaction, code: true}, ', not irreversible yet'],
  Message: f.message
})

const attemptRow = a => ({
  key: a.id,
  cells: {
    Started: formatMoment(a.started), 'Running on': a.worker || linkTo('member', a.member), Blocks: blocks(a),
    'Done up to block': a.cursor && formatCount(a.cursor), 'Last progress': a.advanced && formatAgo(a.advanced)
  }
})

const resultRow = (o, r) => ({
  key: r.firing,
  cells: {
    Ended: formatMoment(r.ended), Run: formatCount(r.firing),
    Outcome: {text: r.outcome, tone: {done: 'good', failed: 'bad', unknown: 'bad'}[r.outcome]},
    'Ran on': o.members.some(m => m.id === r.runner) ? linkTo('member', r.runner) : r.runner,
    Duration: r.attempts > 0 && formatDuration(r.took_ms), Block: r.block && formatCount(r.block), Message: r.message
  }
})

// output returns what the job's program printed in its newest attempt.
function output(id) {
  if (!roleKnown()) return {}
  if (!mayAct()) return {note: "Reading a job's output needs a token with the role operate or admin."}
  const feed = read(`cluster/jobs/${encodeURIComponent(id)}/logs`, 3000)
  const newest = feed.data?.find(l => !l.problem)
  const gaps = (feed.data ?? []).filter(l => l.problem).map(l => `The output on ${l.member} is unknown: ${l.problem}.`)
  const source = newest && `Run ${newest.firing} on ${newest.member}${newest.text ? '.' : ' printed nothing.'}`
  return {
    note: [problemOf(feed), source, ...gaps].filter(Boolean).join(' ') || 'No output yet.',
    output: newest?.text
  }
}
