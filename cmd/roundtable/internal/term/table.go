package term

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Table prints rows under a header. If the terminal is too narrow, it first wraps cells, then drops the columns whose
// name ends with a question mark, last first, and finally prints each row as a list.
func (p *Printer) Table(header []string, rows [][]any) {
	all := slices.Clone(header)
	for i, h := range header {
		all[i] = strings.TrimSuffix(h, "?")
	}
	widths, fits := p.fit(all, rows)
	names, cells := all, rows
	for i := len(header) - 1; i >= 0 && !fits; i-- {
		if header[i] == all[i] {
			continue
		}
		without := make([][]any, len(cells))
		for j, r := range cells {
			without[j] = slices.Delete(slices.Clone(r), min(i, len(r)), min(i+1, len(r)))
		}
		names, cells = slices.Delete(slices.Clone(names), i, i+1), without
		widths, fits = p.fit(names, cells)
	}
	if fits {
		p.render(names, cells, widths)
		return
	}
	header = all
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

// gap is the space between columns.
const gap = 2

// measure returns the width of each column, and that of its longest word.
func measure(header []string, rows [][]any) (natural, least []int) {
	natural, least = make([]int, len(header)), make([]int, len(header))
	for i, h := range header {
		natural[i], least[i] = len(h), len(h)
		for _, r := range rows {
			if i >= len(r) {
				continue
			}
			cell := Printable(styled(r[i]).Text)
			natural[i] = max(natural[i], text.StringWidth(cell))
			for word := range strings.FieldsSeq(cell) {
				least[i] = max(least[i], text.StringWidth(word))
			}
		}
	}
	return natural, least
}

// fit narrows the widest columns until the table fits the terminal, without breaking words.
func (p *Printer) fit(header []string, rows [][]any) (widths []int, fits bool) {
	widths, least := measure(header, rows)
	if p.Width == 0 {
		return nil, true
	}
	over := gap*(len(widths)-1) - p.Width
	for _, w := range widths {
		over += w
	}
	for ; over > 0; over-- {
		widest := -1
		for i := range widths {
			if widths[i] > least[i] && (widest < 0 || widths[i] > widths[widest]) {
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

// render prints the rows. widths limits the columns unless it is nil.
func (p *Printer) render(header []string, rows [][]any, widths []int) {
	t := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Box.PaddingLeft, style.Box.PaddingRight = "", strings.Repeat(" ", gap)
	style.Format.Header = text.FormatDefault
	t.SetStyle(style)
	var limits []table.ColumnConfig
	for i, w := range widths {
		limits = append(limits, table.ColumnConfig{Number: i + 1, WidthMax: w, WidthMaxEnforcer: text.WrapSoft})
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
			cells[i] = p.escape(c)
		}
		t.AppendRow(cells)
	}
	for l := range strings.SplitSeq(t.Render(), "\n") {
		fmt.Fprintln(p, strings.TrimRight(l, " "))
	}
}
