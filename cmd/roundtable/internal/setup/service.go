package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"roundtable/internal/hint"
	"roundtable/internal/instance"
)

// PrepareStart returns a function that enables and starts an instance's service, and works even after this process has
// given up root: a shell waits with root's rights for that one order, until ctx ends.
func PrepareStart(ctx context.Context, name instance.Name) (start func() error, err error) {
	var output bytes.Buffer
	shell := exec.CommandContext(ctx, "sh", "-c", `read -r _ && exec systemctl enable --now "$0"`, name.Service())
	shell.Stdout, shell.Stderr = &output, &output
	order, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	shell.Cancel = order.Close
	return func() error {
		_, err := io.WriteString(order, "\n")
		if err = errors.Join(err, shell.Wait()); err != nil {
			return hint.With(fmt.Errorf("%s did not start: %w\n%s", name.Unit(), err, &output),
				"see why with journalctl -u "+name.Service()+", then run this command again")
		}
		return nil
	}, shell.Start()
}
