// Actions that change the cluster. Each asks for a confirmation that names the cluster and member, then shows its
// result.
import {$, make, sentence, setText} from './dom.js'
import {formatDuration} from './clock.js'
import {change, request, sleep} from './request.js'
import {holderOf, producers} from './production.js'

let role = ''
let dialogCount = 0 // identifies the open dialog, so that a late result of an earlier one is ignored

export const mayAct = () => role === 'operate' || role === 'admin'
export const roleKnown = () => role !== ''
export const setRole = r => { role = r }
export const dialogOpen = () => $('dialog').open

// Without a response, or after a server error, the request may have taken effect.
const failureText = error => error.status === 0 || error.status >= 500 ? 'The result is unknown' : 'Refused'

// openDialog shows a confirmation. act runs once it is confirmed, and returns the result as text.
function openDialog(text, consequence, button, act, choices = []) {
  const dialog = $('dialog'), yes = $('yes'), mine = ++dialogCount
  const report = outcome => { if (mine === dialogCount) setText($('outcome'), outcome) }
  setText($('question'), text)
  setText($('consequence'), consequence)
  setText($('outcome'), '')
  setText($('no'), 'No')
  setText(yes, button)
  $('choices').replaceChildren(...choices)
  yes.hidden = yes.disabled = false
  yes.onclick = async () => {
    yes.disabled = true
    for (const choice of choices) for (const field of choice.querySelectorAll('select')) field.disabled = true
    setText($('no'), 'Close')
    setText($('outcome'), 'Request sent ...')
    try {
      report(await act(report))
    } catch (error) {
      report(`${failureText(error)}: ${error.message}.${error.hint ? ` Hint: ${error.hint}` : ''}`)
    }
    if (mine !== dialogCount) return
    yes.hidden = true
    $('no').focus()
  }
  dialog.showModal()
  $('no').focus()
}

// followOperation reports an operation's progress until it ends, and returns its result as text.
async function followOperation(id, report, describeSuccess) {
  for (;;) {
    let op
    try {
      op = await request('GET', `cluster/operations/${encodeURIComponent(id)}`)
    } catch (error) {
      if (error.status !== 0 && error.status < 500) throw error
    }
    if (op && op.outcome !== 'running') return op.outcome === 'done' ? describeSuccess(op) : `${op.kind} ${op.id}: ${op.message}`
    if (op) report(`${op.kind} ${op.id}, ${op.percent}%: ${op.message}`)
    await sleep(500)
  }
}

// mayHandOver reports whether to offer a handoff to a member. Unlike a failover, a handoff may go to a member in
// maintenance, and works while the whole cluster is in maintenance and has lost its holder.
export function mayHandOver(o, m) {
  const eligible = m.fit || (m.maintenance || m.nofailover) && m.node === 'running'
  const movable = o.leader && (holderOf(o) || o.maintenance && !o.lease.yielded)
  return mayAct() && m.role === 'standby' && m.alive && eligible && movable && !o.operations.some(op => op.kind === 'handoff')
}

export function confirmHandoff(o, to) {
  const holder = holderOf(o)
  const consequence = `Cluster ${o.cluster}: ` + (holder
    ? `${holder} is the holder now. ${to} takes over without missing a slot.`
    : `no member holds the lease. Production resumes on ${to}.`)
  openDialog(`Hand production of ${producers(o)} over to ${to}?`, consequence, `Hand over to ${to}`, async report => {
    const started = await change('POST', 'cluster/handoff', {to, when: 'safe'})
    return followOperation(started.operation, report,
      op => `${op.to} is the holder now. The handoff took ${formatDuration(op.seconds * 1000)}.`)
  })
}

export function confirmCancel(o, op) {
  const name = `${op.kind} ${op.id}`
  const consequence = `Cluster ${o.cluster}: ${sentence(op.message)} Finished steps are not undone. ` +
    'If the operation has stopped a node, it starts that node again before it ends.'
  openDialog(`Cancel ${name}?`, consequence, `Cancel ${name}`, async () => {
    const result = await change('DELETE', `cluster/operations/${encodeURIComponent(op.id)}`)
    return result.outcome === 'running' ? `${name} stops after the current member.` : `${name}: ${result.message}`
  })
}

const durations = {'30m': 'for 30 minutes', '2h': 'for 2 hours', '8h': 'for 8 hours', '': 'until it is switched off'}

function choice(name, values) {
  const select = make('select')
  for (const [value, text] of values) {
    const option = make('option')
    option.value = value
    setText(option, text)
    select.append(option)
  }
  const label = make('label')
  label.append(name, select)
  return [label, select]
}

export function confirmMaintenance(o) {
  const scopes = [...o.maintenance ? [''] : [], ...o.members.filter(m => m.maintenance).map(m => m.id)]
  if (scopes.length) {
    const names = scopes.map(id => id || 'the whole cluster').join(', ')
    openDialog(`Switch maintenance off for ${names}?`, `Cluster ${o.cluster}: automatic failover works as usual again.`, 'Switch off', async () => {
      for (const member of scopes) await change('POST', 'cluster/maintenance', {on: false, member})
      return `Maintenance is off for ${names}.`
    })
    return
  }
  const cluster = '*' // no member has this ID
  const members = o.members.filter(m => m.role !== 'witness').map(m => [m.id, m.id])
  const [where, member] = choice('For', [['', 'choose ...'], ...members, [cluster, `the whole cluster ${o.cluster}`]])
  const [how, length] = choice('How long', Object.entries(durations))
  const consequence = () => {
    if (!member.value) return 'Choose a member or the whole cluster. Maintenance of the whole cluster turns automatic failover OFF.'
    const other = o.members.some(m => m.role === 'standby' && m.id !== member.value && m.fit)
    if (member.value !== cluster && (other || member.value === holderOf(o))) {
      return `A failover will not move production to ${member.value}. You can still hand over to it.`
    }
    return 'Automatic failover will be OFF: if the holder fails, production stops until you hand it over yourself.'
  }
  openDialog('Switch maintenance on?', consequence(), 'Switch on', async () => {
    const body = {on: true, member: member.value === cluster ? '' : member.value}
    if (length.value) body.for = length.value
    await change('POST', 'cluster/maintenance', body)
    return `Maintenance is on for ${body.member || 'the whole cluster'} ${durations[length.value]}.`
  }, [where, how])
  member.onchange = () => {
    setText($('consequence'), consequence())
    $('yes').disabled = !member.value
  }
  member.onchange()
}
