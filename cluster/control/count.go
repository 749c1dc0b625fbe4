package control

import (
	"context"
	"time"

	"roundtable/fsm"
)

type countController struct{ *Manager }

func (*countController) Name() string { return "count" }

func (*countController) Reconcile(context.Context, *fsm.State) (time.Duration, error) { return 0, nil }
