// The detail views. A view is a function that takes the overview and an ID, and returns:
//
//   title     and, unless there is nothing to show, state: content for setContent
//   note      why the view is empty or out of date
//   percent   of a progress bar
//   actions   [{label, run}]
//   sections  [{title, note, facts: {name: content}, rows: [{key, cells: {column: content}}], output,
//             chart: {bars: [{key, kind, share, text}], ends}}],
//             or what timelineSection returns
//
// Everything but the title is optional. Empty facts, columns and sections are left out.
import {$, make, setAttr, setContent, setFacts, setText, setVisible, syncRows} from './dom.js'
import {currentRoute} from './route.js'
import {dialogOpen} from './actions.js'
import {backupsView, backupView} from './backup-view.js'
import {jobView} from './job-view.js'
import {memberView} from './member-view.js'
import {operationsView, operationView} from './operation-view.js'
import {reportView} from './report-view.js'
import {historyView, showEntries} from './timeline.js'

const itemViews = new Map(Object.entries({
  member: memberView, operation: operationView, job: jobView, backup: backupView, report: reportView
}))
const listViews = new Map(Object.entries({operations: operationsView, backups: backupsView, history: historyView, report: reportView}))

function currentView() {
  const {name, id} = currentRoute()
  const view = (id ? itemViews : listViews).get(name)
  return view && (o => view(o, id))
}

export const isOpen = () => !!currentView()

// show renders the view that the URL selects, and returns its title. It returns '' for the overview.
export function show(o) {
  const view = currentView()?.(o)
  setVisible($('details'), view)
  $('board').classList.toggle('second-level', !!view)
  if (!view) return ''
  setText($('details-title'), view.title)
  setContent($('details-state'), view.state)
  setOptional($('details-note'), view.note)
  setVisible($('details-progress'), view.percent !== undefined)
  setAttr($('details-progress'), 'value', view.percent)
  syncRows($('details-actions'), view.actions ?? [], a => a.label, () => make('button', 'quiet'), (button, a) => {
    setText(button, a.label)
    button.onclick = a.run
  })
  syncRows($('sections'), (view.sections ?? []).filter(hasContent), s => s.title, buildSection, fillSection)
  return view.title
}

const present = content => !!content || content === 0
const factsOf = s => Object.fromEntries(Object.entries(s.facts ?? {}).filter(([, value]) => present(value)))
const hasContent = s => s.note || s.output || s.rows?.length || s.entries?.length || Object.keys(factsOf(s)).length

function setOptional(node, content) {
  setContent(node, content)
  setVisible(node, content)
}

function buildSection() {
  const table = make('table', '', {head: make('thead', '', {row: make('tr')}), body: make('tbody')})
  const chart = make('div', 'chart', {bars: 'div', ends: 'div'})
  const section = make('section', 'card', {title: make('h3'), note: 'p', facts: 'dl', chart, table, list: 'ol', output: 'pre'})
  section.parts.output.tabIndex = 0 // it scrolls
  return section
}

function fillSection(section, s) {
  const {title, note, facts, chart, table, list, output} = section.parts
  section.classList.toggle('wide', !s.facts && !s.chart)
  setOptional(title, s.title)
  setOptional(note, s.note)
  setFacts(facts, factsOf(s))
  fillChart(chart, s.chart)
  fillTable(table, s.rows ?? [])
  setVisible(list, s.entries?.length)
  showEntries(list, s.entries ?? [], s.limit)
  setOptional(output, s.output)
}

function fillChart(node, chart) {
  setVisible(node, chart)
  syncRows(node.parts.bars, chart?.bars ?? [], bar => bar.key, () => make('span', '', {bar: make('i')}), (column, bar) => {
    setAttr(column, 'role', 'img')
    setAttr(column, 'title', bar.text)
    setAttr(column.parts.bar, 'data-slot', bar.kind)
    column.parts.bar.style.height = `${100 * bar.share}%`
  })
  setContent(node.parts.ends, chart?.ends ?? [])
}

function fillTable(table, rows) {
  setVisible(table, rows.length)
  const columns = Object.keys(rows[0]?.cells ?? {}).filter(name => rows.some(r => present(r.cells[name])))
  syncRows(table.parts.head.parts.row, columns, name => name, () => make('th'), setText)
  syncRows(table.parts.body, rows, r => r.key, () => make('tr'), (tr, r) => {
    syncRows(tr, columns, name => name, () => make('td'), (td, name) => {
      setAttr(td, 'data-column', name)
      setContent(td, r.cells[name])
    })
  })
}

// init watches the URL. Focus moves to the title when a view opens, and returns to the link when it closes.
export function init(render) {
  let opener = null, wasOpen = isOpen()
  addEventListener('hashchange', () => {
    if (!wasOpen) opener = document.activeElement
    $('dialog').close()
    render()
    if (isOpen()) {
      scrollTo(0, 0)
      $('details-title').focus({preventScroll: true})
    } else if (wasOpen) {
      opener?.focus()
    }
    wasOpen = isOpen()
  })
  addEventListener('keydown', event => {
    if (event.key === 'Escape' && isOpen() && !dialogOpen()) location.hash = ''
  })
}
