package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/netfault"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/node/local"
)

// joinLimits is each member's time. An invitation is used once, so a member that has the request is waited for.
var joinLimits = netutil.AskLimits{Each: 10 * time.Second, Connected: 30 * time.Second}

const (
	// JoinQuestion is the terminal prompt for a join string.
	JoinQuestion = "Paste the join string"
	// JoinPrefix is the start of every join string.
	JoinPrefix = "rtj1_"
)

// Join creates the home of an invited member.
func Join(ctx context.Context, host Host, opts Options) error {
	text, err := ReadJoinString(host, opts.Join)
	if err != nil {
		return err
	}
	join, err := parseJoin(text)
	if err != nil {
		return err
	}
	home, err := fsutil.Abs(opts.Home)
	if err != nil {
		return err
	}
	if err := CheckUnused(home); err != nil {
		return err
	}
	if opts.lost != nil {
		if err := opts.lost.checkInvitation(join); err != nil {
			return err
		}
	}
	opts.ID = join.Member
	m := opts.spec(home, opts.ID, opts.Advertise).withInvitation(join)
	if err := m.check(); err != nil {
		return err
	}
	files := security.InHome(home)
	key, err := files.MemberKey()
	if err != nil {
		return err
	}
	joined, err := joinOnce(ctx, host, m, join, key)
	if err != nil {
		return err
	}
	issued := security.Issued{Cert: []byte(joined.Certificate), CA: []byte(joined.CA)}
	if err := issued.Check(key, join.Member, join.CAs, host.Now()); err != nil {
		return fmt.Errorf("the cluster's response is invalid: %w", err)
	}
	if _, err := security.ParseGossipKeys([]byte(joined.GossipKey)); err != nil {
		return fmt.Errorf("the cluster's response is invalid: %w", err)
	}
	m.Cluster = joined.Cluster
	m.Producers = joined.Producers
	m.joins = joined.Join
	m.NoProducer = len(joined.Producers) == 0
	getsKey := m.keyFile != "" || m.Guided || m.Attached != nil
	if m.NoProducer && opts.Signs() && getsKey {
		return exit.New(exit.Failed, "the cluster "+m.Cluster+" has no producer, so this host must have no key",
			"delete the key from this host, and run this again with --no-producer")
	}
	m.peers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(joined.P2P, m.peers))))
	if err := m.check(); err != nil {
		return err
	}
	if err := files.Put(issued, []byte(joined.GossipKey)); err != nil {
		return err
	}
	if err := m.finishHome(host); err != nil {
		return err
	}
	host.printf("%s is the home of %s, a member of cluster %s. Others reach it at %s.", home, m.id, m.Cluster, m.advertise)
	if m.Guided { // a rerun may recreate config.toml until the member first becomes ready
		return nil
	}
	if err := errors.Join(os.Remove(filepath.Join(home, local.JoinedFile)), durable.Sync(home)); err != nil {
		return err
	}
	if m.Attached == nil {
		printNextSteps(host, m)
	}
	return nil
}

func parseJoin(text string) (security.Join, error) {
	join, err := security.ParseJoin(text)
	if err != nil {
		return join, exit.Usagef("copy the whole string that roundtable members add printed", "%v", err)
	}
	return join, nil
}

// withInvitation returns an invited member's spec, with placeholders for the values that the cluster's response
// supplies.
func (m homeSpec) withInvitation(join security.Join) homeSpec {
	m.id = join.Member
	m.joins = []string{"unknown:1"}
	return m.withUnknownCluster()
}

func (m homeSpec) withUnknownCluster() homeSpec {
	m.Cluster = "unknown"
	m.Producers = []string{"unknown"}
	if m.NoProducer {
		m.Producers = nil
	}
	return m
}

// joinOnce joins the cluster, or reuses the response that an interrupted run saved.
func joinOnce(ctx context.Context, host Host, m homeSpec, join security.Join, key []byte) (wire.Joined, error) {
	file := filepath.Join(m.home, local.JoinedFile)
	j, found, err := durable.Load[wire.Joined](file)
	switch {
	case errors.Is(err, durable.ErrDamaged), found && j.ID != join.Member:
		return j, exit.New(exit.Failed, file+" is not the response for "+join.Member,
			"remove it and the tls folder, then use a new join string")
	case err != nil:
		return j, err
	case found:
		host.printf("continuing with the response that %s received earlier", join.Member)
		return j, nil
	}
	csr, err := security.RequestFor(key, join.Member, m.sans())
	if err != nil {
		return j, err
	}
	request := wire.JoinRequest{ID: join.Member, Invite: join.Invite, CSR: string(csr), NoProducer: m.NoProducer}
	if j, err = sendJoin(ctx, host, join, request); err != nil {
		return j, err
	}
	return j, durable.Save(file, j) // 0600: it contains the gossip key
}

// sendJoin tries the members listed in the join string in turn until one gives a definite answer. The invitation is
// sent only to a server with a certificate from the cluster's CA.
func sendJoin(ctx context.Context, host Host, join security.Join, request wire.JoinRequest) (j wire.Joined, err error) {
	httpClient := host.Client(security.Introduction(join.CAs, host.Now))
	var all []error
	hint := "can this machine reach one of their API ports? If the invitation was already used, get a new one"
	for ctx, url := range netutil.AskInTurn(ctx, join.APIs, joinLimits) {
		err := api.AskMember(ctx, httpClient, url, "/cluster/join", request, &j)
		var apiErr *wire.Error
		switch {
		case err == nil:
			return j, nil
		case errors.As(err, &apiErr) && apiErr.Status < http.StatusInternalServerError &&
			apiErr.Status != http.StatusTooManyRequests:
			message := fmt.Sprintf("the cluster refused: %s (%s)", apiErr.Message, apiErr.Code)
			return j, exit.New(exit.Failed, message, apiErr.Hint)
		case errors.As(err, &apiErr):
			err = fmt.Errorf("%s (%s)", apiErr.Message, apiErr.Code)
			hint = cmp.Or(apiErr.Hint, hint)
		default:
			hint = cmp.Or(netfault.Advice(err), hint)
		}
		all = append(all, fmt.Errorf("%s: %w", url, err))
	}
	return j, exit.New(exit.Unreachable,
		fmt.Sprintf("no member admitted %s:\n%v", join.Member, errors.Join(all...)), hint)
}

// ReadJoinString returns the join string, read from stdin if given is "-". That keeps it off the command line, which
// other users can see.
func ReadJoinString(host Host, given string) (string, error) {
	if given != "-" {
		return given, nil
	}
	in := textfile.NewReader(host.Stdin)
	if term.Columns(host.Stdin) > 0 {
		in = host.Stdin // an empty answer is shorter than a byte order mark, for which the decoder would wait
		defer term.HideInput(host.Stdin)()
		fmt.Fprint(host.Stderr, JoinQuestion+": ")
	}
	line, err := textfile.ReadLine(in)
	if err != nil && line == "" {
		return "", exit.Usagef("example: roundtable init --home DIR --join - < FILE", "no join string on stdin: %v", err)
	}
	return line, nil
}
