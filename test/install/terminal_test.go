package install

import (
	"context"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/test/box"
)

// typeIn runs commands as root at a terminal of 80 columns, and confirms each question. It returns the screen.
func (m *machine) typeIn(commands string) string {
	m.t.Helper()
	return m.atTerminal(commands, &keyboard{})
}

// typeWithInput is typeIn for a command that reads a text without a prompt, until Enter and Ctrl-D.
func (m *machine) typeWithInput(command, text string) string {
	m.t.Helper()
	return m.atTerminal(command, &keyboard{ahead: text + "\n\x04"})
}

// typeWithJoinString is typeIn for a command that asks for the join string at the end of another screen.
func (m *machine) typeWithJoinString(command, invitation string) string {
	m.t.Helper()
	return m.atTerminal(command, &keyboard{join: lastLine(invitation)})
}

func (m *machine) atTerminal(commands string, k *keyboard) string {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "docker", "exec", "--interactive", "--workdir", "/root",
		"--env", "TERM=xterm", "--env", "COMMANDS="+commands, m.name, "script", "--quiet", "--return",
		"--command", `stty cols 80 rows 24; exec bash -euo pipefail -c "$COMMANDS"`, "/dev/null")
	var err error
	k.keys, err = cmd.StdinPipe()
	box.Must(m.t, err)
	cmd.Stdout, cmd.Stderr = k, k
	_, err = io.WriteString(k.keys, k.ahead)
	box.Must(m.t, err)
	began := time.Now()
	err = cmd.Run()
	screen := render(k.output.String())
	if err != nil {
		m.t.Fatalf("%v: %s# %s\n%s", err, m.name, commands, screen)
	}
	if testing.Verbose() {
		m.t.Logf("the screen of %s, after %.1f s:\n# %s\n%s", m.name, time.Since(began).Seconds(), commands, screen)
	}
	return screen
}

// keyboard reads a terminal's output, and answers its prompts.
type keyboard struct {
	ahead, join string
	keys        io.Writer
	output      strings.Builder
}

func (k *keyboard) Write(p []byte) (int, error) {
	k.output.Write(p)
	answers := map[string]string{"[y/N] ": "y", `type "stopped": `: "stopped", "Paste the join string: ": k.join}
	for prompt, answer := range answers {
		if strings.HasSuffix(k.output.String(), prompt) {
			_, err := io.WriteString(k.keys, answer+"\n")
			return len(p), err
		}
	}
	return len(p), nil
}

// terminalToken matches an escape sequence, with its number and letter, or else a line's end or a text.
var terminalToken = regexp.MustCompile(`\x1b\[(\d*)[0-9;?]*([A-Za-z])|\x1b.|\r*\n|\r|[^\x1b\r\n]+`)

// render returns what stays of a terminal's output: no colors, and no progress that was erased. It wraps no line.
func render(output string) string {
	lines := []string{""}
	for _, token := range terminalToken.FindAllStringSubmatch(output, -1) {
		switch text := token[0]; {
		case token[2] == "A":
			up, _ := strconv.Atoi(token[1]) // digits, or none for 1
			lines = lines[:max(1, len(lines)-max(1, up))]
		case text[0] == '\x1b':
		case text == "\r":
			lines[len(lines)-1] = ""
		case strings.HasSuffix(text, "\n"):
			lines = append(lines, "")
		default:
			lines[len(lines)-1] += text
		}
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}
