package term

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Table prints rows under a header. If the terminal is too narrow, it first wraps cells, then drops the columns whose
// name ends with a question mark, starting from the right, and finally prints each row as a list.
func (p *Printer) Table(header []string, rows [][]any) {
	names, cells := dropColumns(header, rows, func(names []string, cells [][]any) bool {
		_, fits := p.fit(measure(names, cells))
		return fits
	})
	if widths, fits := p.fit(measure(names, cells)); fits {
		p.render(names, cells, widths, func(cell string, width int) []string { return Wrap(cell, width, width) })
		return
	}
	p.list(columnNames(header), rows)
}

// minCellWidth is the minimum useful width of a truncated cell.
const minCellWidth = 12

// Rows is like Table, with one line per row. If the terminal is too narrow, it first drops the optional columns, then
// truncates the widest cells, and finally falls back to Table.
func (p *Printer) Rows(header []string, rows [][]any) {
	names, cells := dropColumns(header, rows, func(names []string, cells [][]any) bool {
		natural, _ := measure(names, cells)
		_, fits := p.fit(natural, natural)
		return fits
	})
	natural, _ := measure(names, cells)
	widths, fits := p.fit(natural, slices.Repeat([]int{minCellWidth}, len(names)))
	if !fits {
		p.Table(header, rows)
		return
	}
	p.render(names, cells, widths, func(cell string, width int) []string {
		const ellipsis = "..."
		return []string{Cut(cell, width-len(ellipsis)) + ellipsis}
	})
}

func columnNames(header []string) []string {
	names := slices.Clone(header)
	for i, h := range header {
		names[i] = strings.TrimSuffix(h, "?")
	}
	return names
}

// dropColumns drops optional columns, starting from the right, until the table fits or none are left.
func dropColumns(header []string, rows [][]any, fits func([]string, [][]any) bool) (names []string, cells [][]any) {
	names = columnNames(header)
	cells = rows
	for i := len(header) - 1; i >= 0 && !fits(names, cells); i-- {
		if header[i] == names[i] {
			continue
		}
		without := make([][]any, len(cells))
		for j, r := range cells {
			without[j] = slices.Delete(slices.Clone(r), min(i, len(r)), min(i+1, len(r)))
		}
		names = slices.Delete(names, i, i+1)
		cells = without
	}
	return names, cells
}

// list prints each cell on its own line.
func (p *Printer) list(header []string, rows [][]any) {
	label := 0
	for _, h := range header {
		label = max(label, len(h)+2)
	}
	for i, r := range rows {
		if i > 0 {
			fmt.Fprintln(p)
		}
		for j, c := range r {
			cell := styled(c)
			p.Para(cell.Style, fmt.Sprintf("%-*s", label, strings.ToUpper(header[j])), cell.Text)
		}
	}
}

const columnGap = 2

// measure returns each column's natural width, and the width of its longest word or command. Commands in the last
// column do not count, since they can run past the edge.
func measure(header []string, rows [][]any) (natural, minWidths []int) {
	natural = make([]int, len(header))
	minWidths = make([]int, len(header))
	for i, h := range header {
		natural[i], minWidths[i] = len(h), len(h)
		for _, r := range rows {
			if i >= len(r) {
				continue
			}
			cell := Printable(styled(r[i]).Text)
			natural[i] = max(natural[i], text.StringWidth(cell))
			words := wrapUnits(cell)
			if i == len(header)-1 {
				words = strings.Fields(cell)
			}
			for _, word := range words {
				minWidths[i] = max(minWidths[i], text.StringWidth(word))
			}
		}
	}
	return natural, minWidths
}

// fit narrows the widest columns until the table fits the terminal, but none below its minimum width.
func (p *Printer) fit(natural, minWidths []int) (widths []int, fits bool) {
	if p.Width == 0 {
		return nil, true
	}
	widths = slices.Clone(natural)
	over := columnGap*(len(widths)-1) - p.Width
	for _, w := range widths {
		over += w
	}
	for ; over > 0; over-- {
		widest := -1
		for i := range widths {
			if widths[i] > minWidths[i] && (widest < 0 || widths[i] > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return nil, false
		}
		widths[widest]--
	}
	return widths, true
}

// render prints the rows. If widths is not nil, it calls narrow to wrap or truncate cells wider than their column.
func (p *Printer) render(header []string, rows [][]any, widths []int, narrow func(cell string, width int) []string) {
	t := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft = ""
	style.Box.PaddingRight = strings.Repeat(" ", columnGap)
	style.Format.Header = text.FormatDefault
	t.SetStyle(style)
	var limits []table.ColumnConfig
	for i, w := range widths {
		limits = append(limits, table.ColumnConfig{Number: i + 1, WidthMin: w})
	}
	t.SetColumnConfigs(limits)
	head := make(table.Row, len(header))
	for i, h := range header {
		head[i] = p.escape(Bold.Paint(strings.ToUpper(h)))
	}
	t.AppendHeader(head)
	for _, r := range rows {
		cells := make(table.Row, len(r))
		for i, c := range r {
			cell := styled(c)
			lines := []string{Printable(cell.Text)}
			if i < len(widths) && text.StringWidth(lines[0]) > widths[i] {
				lines = narrow(lines[0], widths[i])
			}
			for j, l := range lines {
				if j < len(lines)-1 {
					l = text.Pad(l, widths[i], ' ')
				}
				lines[j] = p.escape(cell.Style.Paint(l))
			}
			cells[i] = strings.Join(lines, "\n")
		}
		t.AppendRow(cells)
	}
	for l := range strings.SplitSeq(t.Render(), "\n") {
		fmt.Fprintln(p, strings.TrimRight(l, " "))
	}
}
