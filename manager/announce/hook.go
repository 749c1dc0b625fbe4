package announce

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"roundtable/config"
	"roundtable/node"
)

// runHook passes a message to the operator's program, and returns the end of its output as one line.
func runHook(ctx context.Context, c *config.Config, m Message) (string, error) {
	if err := c.CheckProgram(c.Notify.OnEvent); err != nil {
		return "", fmt.Errorf("notify.on_event: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Notify.HookTimeout.D())
	defer cancel()
	input, err := json.Marshal(m)
	if err != nil {
		return "", err
	}
	first := Event{}
	if len(m.Events) > 0 {
		first = m.Events[0]
	}
	lines, err := node.RunHookInput(ctx, c.Notify.OnEvent, nil, []string{
		"ROUNDTABLE_CLUSTER=" + m.Cluster, "ROUNDTABLE_TOLD_BY=" + m.Teller, "ROUNDTABLE_SEVERITY=" + m.Severity,
		"ROUNDTABLE_TITLE=" + m.Title, "ROUNDTABLE_TEXT=" + m.Text, "ROUNDTABLE_STATE=" + first.State,
		"ROUNDTABLE_CODE=" + first.Code, "ROUNDTABLE_MEMBER=" + first.Member, "ROUNDTABLE_SINCE=" + first.Since,
		"ROUNDTABLE_PRODUCTION=" + m.Production, "ROUNDTABLE_HOST=" + first.Host,
	}, append(input, '\n'))
	if err != nil {
		return "", fmt.Errorf("notify.on_event: %w", err)
	}
	return sanitize(strings.Join(lines, " | ")), nil
}
