package main

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/observe"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/netfault"
	"roundtable/node/nodeapi"
)

// verdictSeverity gives the severity of each unhealthy observe.ChainVerdict. NotScheduled is only a warning, because a
// producer outside the elected set is never in the schedule.
var verdictSeverity = map[observe.ChainVerdict]string{
	observe.MissingSlots: wire.Warning, observe.NotScheduled: wire.Warning, observe.NotProducing: wire.Critical,
}

// watchChain implements watch --chain-api. Every failure exits with Nagios' UNKNOWN code, because the usage exit code
// (2) would signal an outage.
func watchChain(ctx context.Context, con *console, o watchOptions) error {
	const requestTimeout = 5 * time.Second
	unknown := nagios["unknown"].code
	usageError := func(message, hint string) error {
		return exit.New(unknown, message, hint).Because(exit.DefaultReason(exit.Usage))
	}
	switch {
	case o.node != "" || o.listen != "":
		return usageError("--chain-api runs one query and does not watch a node", "leave out --node and --listen")
	case len(o.producers) == 0:
		return usageError("--chain-api needs your account", "for example: --producers mybp")
	}
	api, err := nodeapi.NewRemote(o.chainAPI, requestTimeout)
	if err != nil {
		return usageError("--chain-api is not a URL", "for example: https://api.example.org")
	}
	defer api.Close()
	r, err := observe.AskChain(ctx, api, o.producers, con.now())
	if request, ok := errors.AsType[*url.Error](err); ok { // its URL may contain an API key
		err = request.Err
	}
	if err != nil {
		return exit.New(unknown, "production is unknown: "+err.Error(),
			cmp.Or(netfault.Advice(err), "try another API, or a block explorer"))
	}
	code := exit.OK
	for _, p := range r.Producers {
		code = max(code, nagios[verdictSeverity[p.Verdict]].code)
	}
	err = con.showValue(r, func(w *term.Printer) {
		for _, p := range r.Producers {
			w.Line("%s", p.String())
		}
		w.Line("seen at block %d of chain %.16s", r.Head, r.ChainID)
	})
	if err != nil || code == exit.OK {
		return err
	}
	return &exit.Error{Code: code}
}
