// The round, drawn as a round table: one seat per producer in schedule order, the current one lit, and a central
// countdown.
import {$, makeSVG, setText, setAttr} from './dom.js'
import {now} from './clock.js'

const ring = 153, table = 113
const slots = 12, slot = 500 // ms

let builtFor = '', seats = [], marks = [], big, label, below

function build(svg, schedule, ours) {
  svg.replaceChildren(makeSVG('circle', {class: 'top', r: table}))
  marks = Array.from({length: slots}, (_, i) => {
    const from = (i + 0.09) / slots * 2 * Math.PI, to = (i + 0.91) / slots * 2 * Math.PI, r = table + 9
    const at = a => `${(r * Math.sin(a)).toFixed(2)} ${(-r * Math.cos(a)).toFixed(2)}`
    return svg.appendChild(makeSVG('path', {class: 'mark', d: `M${at(from)}A${r} ${r} 0 0 1 ${at(to)}`}))
  })
  const n = schedule.length
  const size = Math.min(15, Math.PI * ring / Math.max(n, 1) * 0.62)
  seats = schedule.map((name, i) => {
    const own = ours.includes(name)
    const angle = i / n * 360 - 90
    const seat = makeSVG('g', {class: own ? 'seat ours' : 'seat', transform: `rotate(${angle}) translate(${ring})`})
    const r = own ? Math.min(size * 1.5, 21) : size
    seat.append(makeSVG('circle', {r}))
    const left = angle > 90 && angle < 270
    const text = makeSVG('text', {x: left ? -(r + 7) : r + 7, dy: '.35em', class: left ? 'left' : 'right', transform: left ? 'rotate(180)' : 'rotate(0)'})
    setText(text, name)
    seat.append(text)
    return svg.appendChild(seat)
  })
  label = svg.appendChild(makeSVG('text', {class: 'label', y: -44}))
  big = svg.appendChild(makeSVG('text', {class: 'big', y: 22}))
  below = svg.appendChild(makeSVG('text', {class: 'below', y: 56}))
}

// show draws the round. turn is the result of windowStatus. If the overview is stale, no seat is lit.
export function show(o, turn, stale) {
  const svg = $('round')
  const {schedule} = o.round, current = stale ? null : o.round.now
  const key = JSON.stringify([schedule, o.producers])
  if (key !== builtFor) {
    build(svg, schedule, o.producers)
    builtFor = key
  }
  const seat = current ? schedule.indexOf(current.producer) : -1
  seats.forEach((g, i) => g.classList.toggle('now', i === seat))
  const passed = current ? Math.min(slots, Math.max(0, Math.floor((now() - Date.parse(current.first_at)) / slot) + 1)) : 0
  const signed = current?.ours ? o.round.current?.slots ?? '' : ''
  marks.forEach((m, i) => setAttr(m, 'data-slot', current?.ours ? {s: 'signed', m: 'missed'}[signed[i]] ?? 'open' : i < passed ? 'passed' : 'open'))
  setText(label, turn.label)
  setText(big, turn.big)
  big.classList.toggle('long', turn.big.length > 5)
  setText(below, current ? current.ours ? 'our turn' : `now: ${current.producer}` : '')
  setAttr(svg, 'aria-label', `A round of ${schedule.length} producers${current ? `; it is the turn of ${current.producer}` : ''}`)
}
