package term

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"golang.org/x/sys/unix"
)

// Line-editing keys.
const (
	keyTypedAheadEOF = 0 // how Linux stores a Ctrl-D typed ahead in canonical mode
	keyEOF           = 'D' - '@'
	keyBackspace     = 'H' - '@'
	keyEraseLine     = 'U' - '@'
	keyEraseWord     = 'W' - '@'
	keyEscape        = 0x1b
	keyDelete        = 0x7f
)

// Ask writes a prompt and reads a line from keys, which must read from the terminal f. It stops echoing once the input
// contains secretStart. EOF ends the line.
func Ask(f any, keys io.RuneReader, w io.Writer, prompt, secretStart string) string {
	defer changeMode(f, func(t *unix.Termios) {
		t.Lflag &^= unix.ECHO | unix.ECHONL | unix.ICANON
		t.Cc[unix.VMIN], t.Cc[unix.VTIME] = 1, 0
	})()
	fmt.Fprint(w, prompt)
	return editLine(keys, w, secretStart)
}

func editLine(keys io.RuneReader, w io.Writer, secretStart string) string {
	var line []rune
	shown := 0
	for {
		key, _, err := keys.ReadRune()
		switch {
		case err != nil, key == '\n', key == keyEOF, key == keyTypedAheadEOF:
			fmt.Fprintln(w)
			return string(line)
		case key == keyDelete, key == keyBackspace:
			line = line[:max(0, len(line)-1)]
		case key == keyEscape:
			skipSequence(keys)
		case key == keyEraseLine:
			line = nil
		case key == keyEraseWord:
			text := strings.TrimRight(string(line), " ")
			line = []rune(text[:strings.LastIndexByte(text, ' ')+1])
		case unicode.IsPrint(key):
			if !strings.Contains(string(line), secretStart) {
				fmt.Fprint(w, string(key))
				shown++
			}
			line = append(line, key)
		}
		for ; shown > len(line); shown-- {
			fmt.Fprint(w, "\b \b")
		}
	}
}

// skipSequence consumes the rest of an escape sequence, such as an arrow key's: [ or O, digits, and a final character.
func skipSequence(keys io.RuneReader) {
	key, _, err := keys.ReadRune()
	for more := key == '[' || key == 'O'; more && err == nil; more = key < '@' && key != '\n' {
		key, _, err = keys.ReadRune()
	}
}
