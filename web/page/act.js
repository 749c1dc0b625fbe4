// The changes: each asks first, names the cluster and the member, and says in words what came of it.
import {$, make, put} from './dom.js'
import {ask, change} from './ask.js'
import {producers, signs} from './verdict.js'

let role = ''
let asked = 0 // counts the questions, so that a late result of an earlier one is ignored

export const mayAct = () => role === 'operate' || role === 'admin'
export const setRole = r => { role = r ?? '' }
export const busy = () => $('dialog').open

// question opens the dialog; act does the work when it is confirmed, and returns what came of it.
function question(text, consequence, button, act, choices = []) {
  const dialog = $('dialog'), yes = $('yes'), mine = ++asked
  const say = outcome => { if (mine === asked) put($('outcome'), outcome) }
  put($('question'), text)
  put($('consequence'), consequence)
  put($('outcome'), '')
  put($('no'), 'No')
  put(yes, button)
  $('choices').replaceChildren(...choices)
  yes.hidden = yes.disabled = false
  yes.onclick = async () => {
    yes.disabled = true
    for (const choice of choices) for (const field of choice.querySelectorAll('select')) field.disabled = true
    put($('no'), 'Close')
    put($('outcome'), 'Asked the cluster ...')
    try {
      say(await act(say))
    } catch (refusal) {
      say(`Not done: ${refusal.message}${refusal.hint ? `. ${refusal.hint}` : ''}`)
    }
    if (mine !== asked) return
    yes.hidden = true
    $('no').focus()
  }
  dialog.showModal()
  $('no').focus()
}

// follow waits for the end of an operation, and puts it into words.
async function follow(id, say, good) {
  for (;;) {
    let op
    try {
      op = await ask('GET', `cluster/operations/${encodeURIComponent(id)}`)
    } catch (refusal) {
      if (refusal.status !== 0 && refusal.status < 500) throw refusal
    }
    if (op && op.outcome !== 'running') return op.outcome === 'done' ? good(op) : `${op.kind} ${op.id}: ${op.message}`
    if (op) say(`${op.kind} ${op.id}, ${op.percent} %: ${op.message}`)
    await new Promise(again => setTimeout(again, 500))
  }
}

export function askHandoff(o, to) {
  question(`Hand production of ${producers(o)} over to ${to}?`, `Cluster ${o.cluster}: ${signs(o)} signs now. ${to} takes over without a missed slot.`, `Hand over to ${to}`, async say => {
    const started = await change('POST', 'cluster/handoff', {to, when: 'safe'})
    return follow(started.operation, say, op => `${op.to} signs now, ${op.seconds.toFixed(1)} s after it was asked for.`)
  })
}

export function askCancel(o, op) {
  question(`Cancel ${op.kind} ${op.id}?`, `Cluster ${o.cluster}: ${op.message}. Members that are done stay as they are; a node that is stopped comes back first.`, `Cancel ${op.kind} ${op.id}`, async () => {
    const left = await change('DELETE', `cluster/operations/${encodeURIComponent(op.id)}`)
    return left.outcome === 'running' ? `${op.kind} ${op.id} stops after the member at work.` : `${op.kind} ${op.id}: ${left.message}`
  })
}

const spans = {'30m': 'for 30 minutes', '2h': 'for 2 hours', '8h': 'for 8 hours', '': 'until it is switched off'}

function choice(name, values) {
  const select = make('select')
  for (const [value, text] of values) {
    const option = make('option')
    option.value = value
    put(option, text)
    select.append(option)
  }
  const label = make('label')
  label.append(name, select)
  return [label, select]
}

export function askMaintenance(o) {
  const resting = [...o.maintenance ? [''] : [], ...o.members.filter(m => m.maintenance).map(m => m.id)]
  if (resting.length) {
    const names = resting.map(id => id || 'the whole cluster').join(', ')
    question(`Switch maintenance off for ${names}?`, `Cluster ${o.cluster}: production moves automatically again.`, 'Switch off', async () => {
      for (const member of resting) await change('POST', 'cluster/maintenance', {on: false, member})
      return `Maintenance is off for ${names}.`
    })
    return
  }
  const cluster = '*' // no member has this ID
  const members = o.members.filter(m => m.role !== 'witness').map(m => [m.id, m.id])
  const [where, member] = choice('For', [['', 'choose ...'], ...members, [cluster, `the whole cluster ${o.cluster}`]])
  const [how, length] = choice('How long', Object.entries(spans))
  const consequence = () => {
    if (!member.value) return 'Choose a member, or the whole cluster. For the whole cluster, automatic failover will be OFF.'
    const other = o.members.some(m => m.role === 'standby' && m.id !== member.value && !m.nofailover)
    if (member.value !== cluster && (other || member.value === signs(o))) {
      return `Production will not move to ${member.value} automatically. A handoff still works.`
    }
    return 'Automatic failover will be OFF: if the member that signs is lost, production stops until you act.'
  }
  question('Switch maintenance on?', consequence(), 'Switch on', async () => {
    const body = {on: true, member: member.value === cluster ? '' : member.value}
    if (length.value) body.for = length.value
    await change('POST', 'cluster/maintenance', body)
    return `Maintenance is on for ${body.member || 'the whole cluster'} ${spans[length.value]}.`
  }, [where, how])
  member.onchange = () => {
    put($('consequence'), consequence())
    $('yes').disabled = !member.value
  }
  member.onchange()
}
