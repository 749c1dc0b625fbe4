package announce

import (
	"context"
	"encoding/json"
	"fmt"

	"roundtable/config"
	"roundtable/internal/child"
)

// runHook passes a message to the operator's program.
func runHook(ctx context.Context, c *config.Config, m Message) (reply, error) {
	if err := c.CheckProgram(c.Notify.OnEvent); err != nil {
		return reply{}, fmt.Errorf("notify.on_event: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Notify.HookTimeout.D())
	defer cancel()
	input, err := json.Marshal(m)
	if err != nil {
		return reply{}, err
	}
	first := Event{}
	if len(m.Events) > 0 {
		first = m.Events[0]
	}
	output, err := child.Hook{Path: c.Notify.OnEvent, Input: append(input, '\n'), Env: []string{
		"ROUNDTABLE_CLUSTER=" + m.Cluster, "ROUNDTABLE_TOLD_BY=" + m.Teller, "ROUNDTABLE_SEVERITY=" + m.Severity,
		"ROUNDTABLE_TITLE=" + m.Title, "ROUNDTABLE_TEXT=" + m.Text, "ROUNDTABLE_STATE=" + first.State,
		"ROUNDTABLE_CODE=" + first.Code, "ROUNDTABLE_MEMBER=" + first.Member, "ROUNDTABLE_SINCE=" + first.Since,
		"ROUNDTABLE_PRODUCTION=" + m.Production, "ROUNDTABLE_HOST=" + first.Host,
	}}.Run(ctx)
	if err != nil {
		return reply{text: output}, fmt.Errorf("notify.on_event: %w", err)
	}
	return reply{text: output}, nil
}
