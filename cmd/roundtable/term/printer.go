// Package term writes human-readable text: colors, wrapped lines, tables and progress. It knows nothing about clusters.
// Start with printer.go.
package term

import (
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/sys/unix"
)

// Printer writes in color and wraps lines on a terminal, and writes plain text elsewhere.
type Printer struct {
	io.Writer
	Color bool
	Width int              // columns of the terminal; 0 if the writer is not one
	Now   func() time.Time // the reference for relative times
	Err   error            // the first write error
}

// Write implements io.Writer and records the first error.
func (p *Printer) Write(b []byte) (int, error) {
	n, err := p.Writer.Write(b)
	if p.Err == nil {
		p.Err = err
	}
	return n, err
}

// Style is the parameter of a terminal's SGR sequence.
type Style string

// The available styles. Plain leaves text unstyled.
const (
	Plain     Style = ""
	Bold      Style = "1"
	Red       Style = "31"
	Green     Style = "1;32"
	ThinGreen Style = "32"
	Yellow    Style = "33"
)

// Styled is a string with a style.
type Styled struct {
	Style Style
	Text  string
}

// Paint returns s in this style.
func (style Style) Paint(s string) Styled { return Styled{style, s} }

// styled returns v if it is a Styled, or else formats it as plain text.
func styled(v any) Styled {
	if s, ok := v.(Styled); ok {
		return s
	}
	return Plain.Paint(fmt.Sprint(v))
}

// escape formats v so that text from other programs cannot control the terminal. Only styles become escape sequences.
func (p *Printer) escape(v any) string {
	s := styled(v)
	if !p.Color || s.Style == Plain || s.Text == "" {
		return Printable(s.Text)
	}
	return "\x1b[" + string(s.Style) + "m" + Printable(s.Text) + "\x1b[0m"
}

// Line writes one line, wrapped on a narrow terminal. Arguments other than numbers and booleans are escaped and need
// the verb %s or %v.
func (p *Printer) Line(format string, args ...any) {
	for i, v := range args {
		switch k := reflect.ValueOf(v).Kind(); {
		case k >= reflect.Bool && k <= reflect.Float64: // needs no escaping, and may use a numeric verb
		default:
			args[i] = p.escape(v)
		}
	}
	for l := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		fmt.Fprintln(p, p.wrapLine(l))
	}
}

// wrapLine wraps a line with a hanging indent. An indented line that begins with a command is never wrapped.
func (p *Printer) wrapLine(l string) string {
	const hang = 4
	indent := len(l) - len(strings.TrimLeft(l, " "))
	if p.Width == 0 || indent+hang >= p.Width/2 || (indent > 0 && beginsCommand(unstyledWords(l[indent:]))) {
		return l
	}
	lines := Wrap(l[indent:], p.Width-indent, p.Width-indent-hang)
	return l[:indent] + strings.Join(lines, "\n"+strings.Repeat(" ", indent+hang))
}

// Ask writes a question, wrapping each line separately, and leaves the cursor at its end.
func (p *Printer) Ask(question string) {
	lines := strings.Split(question, "\n")
	for i, l := range lines {
		lines[i] = p.wrapLine(Printable(l))
	}
	fmt.Fprint(p, strings.Join(lines, "\n")+" ")
}

// Raw writes lines without wrapping them, so that they can be copied.
func (p *Printer) Raw(indent, s string) {
	for l := range strings.SplitSeq(strings.TrimRight(s, "\n"), "\n") {
		fmt.Fprintln(p, indent+Printable(l))
	}
}

// Para writes a label followed by text. On a terminal the text is wrapped with a hanging indent.
func (p *Printer) Para(style Style, label, s string) {
	lines := []string{Printable(s)}
	if p.Width > 0 {
		room := max(p.Width-len(label), 20)
		lines = Wrap(lines[0], room, room)
	}
	for i, l := range lines {
		if i > 0 {
			label = strings.Repeat(" ", len(label))
		}
		fmt.Fprintln(p, p.escape(Styled{style, strings.TrimRight(label+l, " ")}))
	}
}

// Field writes an indented name, padded to width, and its value. It skips empty values.
func (p *Printer) Field(width int, name string, value any) {
	if s := styled(value); s.Text != "" {
		p.Para(s.Style, fmt.Sprintf("  %-*s", width, name), s.Text)
	}
}

// Redraw writes a page with a single write. On a terminal it replaces the screen.
func (p *Printer) Redraw(draw func(*Printer)) error {
	p.Width = Columns(p.Writer) // the terminal may have been resized
	var page strings.Builder
	if p.Width > 0 {
		page.WriteString("\x1b[H\x1b[2J")
	}
	draw(&Printer{Writer: &page, Color: p.Color, Width: p.Width, Now: p.Now})
	_, err := io.WriteString(p, page.String())
	return err
}

// Wrap breaks s between words. The first line is limited to "first" columns, and the remaining lines to "others". Words
// and commands are never broken, so that they can be pasted: one that is too wide gets a line of its own.
func Wrap(s string, first, others int) []string { return fill(wrapUnits(s), first, others) }

// WrapWords is like Wrap, but may break within a command. It is for fixed-layout text.
func WrapWords(s string, first, others int) []string {
	return fill(strings.Split(s, " "), first, others)
}

func fill(words []string, first, others int) []string {
	lines := []string{""}
	used := 0
	for i, word := range words {
		width := text.StringWidthWithoutEscSequences(word)
		room := others
		if len(lines) == 1 {
			room = first
		}
		switch {
		case i == 0:
			lines[0] = word
			used = width
		case used+1+width > room && used > 0 && width > 0:
			lines = append(lines, word)
			used = width
		default:
			lines[len(lines)-1] += " " + word
			used += 1 + width
		}
	}
	for i, l := range lines {
		lines[i] = strings.TrimRight(l, " ")
	}
	return lines
}

// Printable replaces control characters, including those that change the writing direction, with spaces.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, s)
}

// Columns returns the width of the terminal behind f, or 0 if f is not a terminal.
func Columns(f any) int {
	file, ok := f.(*os.File)
	if !ok {
		return 0
	}
	size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	switch {
	case err != nil:
		return 0
	case size.Col == 0: // a terminal that does not report its size
		return 80
	}
	return int(size.Col)
}
