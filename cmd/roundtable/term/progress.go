package term

import (
	"fmt"
	"strings"
	"time"
)

// Progress shows what a command is waiting for. On a terminal it redraws its lines; elsewhere it prints a line for each
// change.
type Progress struct {
	w     *Printer
	began time.Time
	shown string
	below int // lines to erase below the first
}

// Progress starts a progress display.
func (p *Printer) Progress() *Progress { return &Progress{w: p, began: p.Now()} }

// Live reports whether the lines are redrawn in place.
func (p *Progress) Live() bool { return p.w.Width > 0 }

// maxExtraLines limits how many lines are redrawn, because those that scroll off the screen cannot be erased.
const maxExtraLines = 16

// Show displays text as the current state. The extra lines appear only on a terminal.
func (p *Progress) Show(text string, below ...string) {
	switch {
	case p.Live():
		p.Clear()
		if len(below) > maxExtraLines {
			const kept = maxExtraLines - 1
			below = append(below[:kept:kept], fmt.Sprintf("and %d more", len(below)-kept))
		}
		seconds := fmt.Sprintf("  %.1f s", p.w.Now().Sub(p.began).Seconds())
		fmt.Fprintf(p.w, "%s%s", p.w.escape(Yellow.Paint(p.cut(text, len(seconds)+1))), seconds)
		for _, line := range below {
			fmt.Fprintf(p.w, "\r\n%s", p.cut(line, 1))
		}
		p.below = len(below)
	case text != p.shown:
		p.w.Line("%s", text)
	}
	p.shown = text
}

// cut truncates a line, leaving margin columns free.
func (p *Progress) cut(line string, margin int) string { return Cut(Printable(line), p.w.Width-margin) }

// Keep writes a permanent line.
func (p *Progress) Keep(format string, args ...any) {
	p.Clear()
	p.w.Line(format, args...)
}

// Clear erases the redrawn lines.
func (p *Progress) Clear() {
	if !p.Live() {
		return
	}
	if p.below > 0 {
		fmt.Fprintf(p.w, "\x1b[%dA", p.below)
	}
	p.below = 0
	fmt.Fprint(p.w, "\r\x1b[J")
}

// Bar draws a progress bar.
func Bar(percent int) string {
	const width = 20
	full := width * min(max(percent, 0), 100) / 100
	return strings.Repeat("█", full) + strings.Repeat("░", width-full) + fmt.Sprintf(" %3d %%", percent)
}
