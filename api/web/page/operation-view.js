// The operation detail and list views.
import {formatCount, joined, sentence} from './dom.js'
import {formatDuration, formatMoment, formatWhen} from './clock.js'
import {confirmCancel, mayAct} from './actions.js'
import {discardedOf, problemOf, read} from './feed.js'
import {linkTo} from './route.js'

const outcomeOf = op => ({
  text: op.outcome === 'running' ? `${op.canceling ? 'canceling' : 'running'}, ${op.percent}%` : op.outcome,
  tone: {done: 'good', failed: 'bad', expired: 'bad'}[op.outcome]
})

const memberLinks = ids => joined((ids ?? []).map(id => linkTo('member', id)), ', ')

export function operationView(o, id) {
  const feed = read(`cluster/operations/${encodeURIComponent(id)}`, 500), op = feed.data
  if (feed.error?.status === 404) {
    const note = ['The cluster does not know this operation. It keeps only the ', {text: 'recent ones', href: '#operations'}, '.']
    return {title: `Operation ${id}`, note}
  }
  if (!op) return {title: `Operation ${id}`, note: problemOf(feed)}
  const running = op.outcome === 'running'
  return {
    title: `Operation ${op.id}: ${op.kind}`, state: outcomeOf(op), percent: running ? op.percent : undefined,
    note: problemOf(feed) || sentence(running ? op.message : op.reason),
    actions: running && !op.canceling && mayAct() ? [{label: 'Cancel', run: () => confirmCancel(o, op)}] : [],
    sections: [
      {title: 'Request', facts: requestFacts(op)},
      {title: 'Progress', facts: progressFacts(op, running)},
      {title: 'Steps', rows: stepRows(op, running)}
    ]
  }
}

const requestFacts = op => ({
  'Requested by': op.actor || (op.plan ? `plan ${op.plan}` : op.parent || op.auto ? 'the cluster' : ''),
  'Received by': linkTo('member', op.by),
  'Part of': linkTo('operation', op.parent, `operation ${op.parent}`),
  From: linkTo('member', op.from),
  To: linkTo('member', op.to),
  When: {safe: 'between our windows', now: 'at once'}[op.when],
  Members: memberLinks(op.members),
  Member: op.member && [linkTo('member', op.member), op.why && ` (${op.why})`],
  'New version': op.tag,
  'At block': op.at_block && formatCount(op.at_block),
  'At feature': op.feature,
  'Hard fork': op.hard_fork && 'yes',
  'On failure': {member: 'roll back the member that failed', all: 'roll back all members'}[op.undo],
  Backup: linkTo('backup', op.backup),
  Repository: op.repository,
  'Keep for': op.keep,
  'Trial start': op.trial && 'yes',
  'Time limit': op.limit
})

const progressFacts = (op, running) => ({
  Started: formatWhen(op.started),
  Ended: op.ended && formatWhen(op.ended),
  [running ? 'Running for' : 'Took']: formatDuration(op.seconds * 1000),
  'Waiting for': op.waits_for,
  'Current delay': running && op.reason,
  'Step times out': op.deadline && formatWhen(op.deadline),
  'Finished members': memberLinks(op.done),
  'Rolled back': memberLinks(op.undone),
  Failure: op.fault && {text: op.fault, tone: 'bad'}
})

// stepRows returns a row for each member's part of a step, or one for a step without parts.
function stepRows(op, running) {
  return op.steps.flatMap((step, i) => {
    const last = i === op.steps.length - 1
    const outcome = last ? running ? 'running' : outcomeOf(op) : 'done'
    return (step.parts ?? [null]).map(part => ({
      key: `${i} ${part?.member}`,
      cells: {
        Started: formatMoment(step.since), Step: step.name, Member: linkTo('member', part?.member ?? step.assignee),
        Duration: formatDuration(step.seconds * 1000), Result: part ? partResult(part, last && running) : outcome
      }
    }))
  })
}

function partResult(part, running) {
  if (part.fault) return {text: `failed: ${part.fault}`, tone: 'bad'}
  if (part.ended) return part.text || 'done'
  return joined([running ? `${part.percent}%` : 'not finished', part.text], ', ')
}

export const operationRows = list => list.map(op => ({
  key: op.id,
  cells: {
    Started: formatMoment(op.started), Operation: linkTo('operation', op.id, `${op.kind} ${op.id}`), State: outcomeOf(op),
    Duration: formatDuration(op.seconds * 1000), Details: op.outcome === 'running' ? op.message : op.reason,
    'Requested by': op.actor
  }
}))

export function operationsView() {
  const feed = read('cluster/operations', 1500), rows = operationRows(feed.data ?? [])
  return {title: 'Operations', note: problemOf(feed) || (rows.length ? discardedOf(feed, 'operations') : 'No operations yet.'), sections: [{title: '', rows}]}
}
