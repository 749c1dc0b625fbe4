package api

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
)

// Authority is this member's access to the cluster's CA.
type Authority interface {
	// Sign issues a member's certificate. It returns security.ErrNoCA if this member does not have the CA's key.
	Sign(request []byte, member string) (security.Issued, error)
	// Gossip returns what a new member needs to find the others: the gossip key file's contents and the members'
	// addresses.
	Gossip() (key string, addresses []string)
	// Alarm adds an event to the history without blocking.
	Alarm(name, subject, text string)
}

const joinAlarmInterval = 10 * time.Minute

// forwardJoinLimits is each member's time. One that has the request may need proposeTimeout to commit it, which uses up
// the invite.
var forwardJoinLimits = netutil.AskLimits{Each: 5 * time.Second, Connected: proposeTimeout + 2*time.Second}

var errNoTLS = conflict(wire.CodeJoinPlain, "this cluster has no CA, so no member can join it",
	"a cluster without TLS is limited to one machine: create all its homes together with roundtable init")

// postJoin admits a client that has an invite. A log entry consumes the invite, so only one of two clients with the
// same invite is admitted. The certificate is signed before the entry is proposed and returned after it commits, so
// that a failed request does not consume the invite.
func (s *Server) postJoin(r *Request) (Response, error) {
	var body wire.JoinRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	use, commands, err := s.checkJoin(body)
	if err != nil {
		return Response{}, err
	}
	if state, _ := s.cfg.Cluster.View(); body.NoProducer && !state.Cluster.NoProducer {
		return Response{}, control.Refuse(fsm.ErrMemberBad, "a relay cannot join a cluster that signs",
			"create a cluster for the relays with --cluster NAME --no-producer; for a standby, pass --key-file")
	}
	issued, err := s.cfg.Authority.Sign([]byte(body.CSR), body.ID)
	if errors.Is(err, security.ErrNoCA) {
		return s.forwardJoin(r, body)
	}
	if err != nil {
		return Response{}, csrError(err)
	}
	_, err = r.Change(nil, func(ctx context.Context, _ string) (uint64, error) {
		ctx = cluster.WithActor(ctx, "invite:"+use.ID)
		for _, c := range commands {
			// Not the client's idempotency key: a second request with this invite may come from another machine.
			key := ""
			if _, ok := c.(fsm.UseInvite); ok {
				key = joinKey(use, body.CSR)
			}
			if _, err := s.cfg.Control.Change(ctx, c, key); err != nil {
				return 0, err
			}
		}
		return s.state().Index, nil
	})
	if err != nil {
		return Response{}, s.rejectInvite(use, err)
	}
	state := s.state()
	key, addresses := s.cfg.Authority.Gossip()
	joined := wire.Joined{
		ID: body.ID, Cluster: state.Cluster.Name, Producers: append([]string{}, state.Cluster.Producers...),
		Certificate: string(issued.Cert), CA: string(issued.CA), GossipKey: key, Join: addresses, P2P: []string{},
	}
	for _, id := range state.MemberIDs() {
		if p2p := state.Members[id].P2P; p2p != "" && id != body.ID {
			joined.P2P = append(joined.P2P, p2p)
		}
	}
	return Response{Body: joined}, nil
}

// checkJoin refuses, without proposing anything, a request that the state machine or the CA would refuse, so that
// unauthenticated clients cannot fill the raft log. The invite is checked first, because verifying the CSR's signature
// costs more. It returns the commands that are still needed.
func (s *Server) checkJoin(body wire.JoinRequest) (fsm.UseInvite, []fsm.Command, error) {
	use := fsm.UseInvite{Member: body.ID, Hash: security.HashToken(body.Invite)}
	var err error
	switch use.ID, err = security.ParseInvite(body.Invite); {
	case s.cfg.Authority == nil:
		return use, nil, errNoTLS
	case err != nil:
		return use, nil, badInput("use the invite in the join string from roundtable members add", `"invite" is malformed`)
	}
	if err := checkID("id", body.ID); err != nil {
		return use, nil, err
	}
	state := s.state()
	commands := s.joinCommands(use)
	if isRepeatedJoin(state, use, body.CSR, s.cfg.Now()) {
		commands = commands[1:] // the invite is used, but the rest may have been interrupted
	}
	for _, c := range commands {
		entry := fsm.Entry{Index: state.Index + 1, At: s.cfg.Now().UnixMilli(), By: s.cfg.Self, Command: c}
		next, result := state.Apply(entry)
		if result.Err != nil {
			return use, nil, s.rejectInvite(use, result.Err)
		}
		state = next
	}
	return use, commands, s.checkCSR(body.ID, body.CSR)
}

// joinCommands returns the commands that admit a member. If the invite was created with an API token, the member is
// recorded as a nonvoter before it gets a certificate, and remains one when it registers itself. That way no leader, of
// any version, makes it a voter until an operator promotes it from a member's host.
func (s *Server) joinCommands(use fsm.UseInvite) []fsm.Command {
	if !s.state().Invites[use.ID].ByToken() {
		return []fsm.Command{use}
	}
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails
	m := fsm.Member{ID: use.Member, Incarnation: hex.EncodeToString(b), Witness: true, EntryVersion: s.state().VersionInUse()}
	return []fsm.Command{use, fsm.PutMember{Member: m}, fsm.SetMember{ID: use.Member, Nonvoter: new(true)}}
}

// checkCSR prevents impersonation by refusing a certificate request that names another member's id or host.
func (s *Server) checkCSR(member, csr string) error {
	hosts, err := security.CheckRequest([]byte(csr))
	if err != nil {
		return csrError(err)
	}
	for _, h := range hosts {
		if other := otherMemberAtHost(h, member, s.state().Members); other != "" {
			return conflict(wire.CodeJoinHost, fmt.Sprintf("%.64q is the id or the host of the member %s", h, other),
				"give each member its own host name")
		}
	}
	return nil
}

func csrError(err error) error {
	if errors.Is(err, security.ErrRequest) {
		return badInput("roundtable init creates a valid request", "%v", err)
	}
	return err
}

// rejectInvite logs and counts a refused invite. A reused invite or a wrong secret suggests an attack, so it also
// raises a rate-limited alarm.
func (s *Server) rejectInvite(use fsm.UseInvite, err error) error {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok {
		return err
	}
	s.cfg.Log.Warn("an invite was refused", "invite", use.ID, "subject", use.Member, "rule", refusal.Rule)
	suspicious := refusal.Rule == fsm.ErrInviteUsed.Rule || refusal.Rule == fsm.ErrInviteWrong.Rule
	if suspicious && s.joinAlarms.AllowN(s.cfg.Now(), 1) {
		s.cfg.Authority.Alarm("join", use.Member, refusal.Message)
	}
	return reject(reasonInvite, toError(err))
}

// postCertificate renews the certificate that a member authenticated with.
func (s *Server) postCertificate(r *Request) (Response, error) {
	var body wire.CertificateRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	member := r.client.Member
	if err := checkMember(s.state(), member); err != nil {
		return Response{}, err
	}
	if err := s.checkCSR(member, body.CSR); err != nil {
		return Response{}, err
	}
	issued, err := s.cfg.Authority.Sign([]byte(body.CSR), member)
	switch {
	case errors.Is(err, security.ErrNoCA):
		return Response{}, errNoCAKey
	case err != nil:
		return Response{}, csrError(err)
	}
	s.cfg.Log.Info("signed a certificate", "subject", member)
	return Response{Body: wire.Certificate{Certificate: string(issued.Cert), CA: string(issued.CA)}}, nil
}

var errNoCAKey = unavailable(wire.CodeJoinNoCA, "the key of the cluster's CA is not on this member",
	"try the member that has the key, normally the founder")

// forwardJoin forwards a join to a member that has the CA's key. A request from a member is not forwarded again.
func (s *Server) forwardJoin(r *Request, body wire.JoinRequest) (Response, error) {
	if security.Peer(r.TLS) != "" {
		return Response{}, errNoCAKey
	}
	state := s.state()
	peers := s.cfg.Cluster.Peers()
	others := slices.DeleteFunc(slices.Clone(state.MemberIDs()), func(id string) bool {
		return id == s.cfg.Self || !peers[id].Alive
	})
	for ctx, id := range netutil.AskInTurn(r.Context(), others, forwardJoinLimits) {
		var joined wire.Joined
		err := AskMember(ctx, s.cfg.Client, state.Members[id].API, "/cluster/join", body, &joined)
		if e, refused := errors.AsType[*wire.Error](err); err == nil || (refused && e.Code != wire.CodeJoinNoCA) {
			return Response{Body: joined}, err
		}
		s.cfg.Log.Debug("cannot forward a join", "subject", id, "err", err)
	}
	return Response{}, unavailable(wire.CodeJoinNoCA, "no member that has the key of the cluster's CA can be reached",
		"start the founder, or put your copy of its tls/ca.key into a running member's tls folder "+
			"(mode 0600, owned by the manager's user); then try again")
}
