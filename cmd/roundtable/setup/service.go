package setup

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"

	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// Service starts and stops an instance's unit, even after this process has dropped root privileges. It does so through
// a long-running root shell that accepts only a few fixed commands.
type Service struct {
	name     instance.Name
	commands io.Writer
	replies  *bufio.Reader
}

const serviceShell = `while read -r order; do
	case $order in
	start) systemctl enable --now "$0" ;;
	stop) systemctl stop "$0" ;;
	clear) systemctl is-active --quiet "$0" || { systemctl stop "$0"; systemctl reset-failed "$0"; } ;;
	esac </dev/null 2>&1
	printf '\0%s\n' $?
done`

// OpenService returns an instance's Service, which is usable until ctx is done.
func OpenService(ctx context.Context, name instance.Name) (*Service, error) {
	shell := exec.CommandContext(ctx, "sh", "-c", serviceShell, name.Service())
	commands, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	replies, err := shell.StdoutPipe()
	if err != nil {
		return nil, err
	}
	shell.Cancel = commands.Close
	return &Service{name, commands, bufio.NewReader(replies)}, shell.Start()
}

// Start enables and starts the unit.
func (s *Service) Start() error { return s.send("start") }

// Stop stops the unit and waits for it.
func (s *Service) Stop() error { return s.send("stop") }

// ClearFailure stops a unit that keeps failing, and resets its failed state. It leaves a running unit alone.
func (s *Service) ClearFailure() {
	_ = s.send("clear") // fails if the unit never ran; doctor reports a unit that stays failed
}

func (s *Service) send(verb string) error {
	_, _ = io.WriteString(s.commands, verb+"\n") // a dead shell is detected by the reads below
	output, _ := s.replies.ReadString(0)
	if status, _ := s.replies.ReadString('\n'); status != "0\n" {
		return hint.With(fmt.Errorf("%s failed to %s: %s", s.name.Unit(), verb, strings.Trim(output, "\n\x00")),
			"see why with journalctl -u "+s.name.Service()+", then run this command again")
	}
	return nil
}
