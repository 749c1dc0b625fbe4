package drill

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	apiwire "roundtable/api/wire"
)

// setUpReaders adds the reader members, as r1, r2 and so on.
func (s *Sandbox) setUpReaders() error {
	switch {
	case s.opts.Readers < 0:
		return fmt.Errorf("drill: the number of readers cannot be %d", s.opts.Readers)
	case s.opts.Readers > 0 && s.opts.Baseline != "":
		return errors.New("drill: the baselines do not support readers")
	}
	for i := range s.opts.Readers {
		m := &Member{ID: "r" + strconv.Itoa(i+1)}
		m.Home = filepath.Join(s.Dir, m.ID)
		if err := reservePorts(&m.raft, &m.gossip, &m.http, &m.p2p, &m.api, &m.firehose); err != nil {
			return err
		}
		m.API = "http://" + loopbackAddress(m.api)
		s.Readers = append(s.Readers, m)
	}
	return nil
}

// Managers returns the members that may sign, the witnesses, and then the readers.
func (s *Sandbox) Managers() []*Member { return slices.Concat(s.voters(), s.Readers) }

func (m *Member) isReader() bool { return m.firehose != 0 }

// Firehose is the address of a reader's gRPC service, which is not proxied; "" if the member is not a reader.
func (m *Member) Firehose() string {
	if !m.isReader() {
		return ""
	}
	return hostPort(m.proxyHost, m.firehose)
}

// SettleReaders waits until every reader is listening and has reached a recent head block of its node.
func (s *Sandbox) SettleReaders(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for _, m := range s.Readers {
		var head uint32
		if err := Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
			r, err := m.APIClient().Reader(ctx)
			switch {
			case err != nil:
				return err
			case r.State == apiwire.ReaderFailed:
				return permanentError{errors.New(r.Error)}
			case r.State != apiwire.ReaderRunning || r.Listen == "":
				return fmt.Errorf("it is %s and is not listening", r.State)
			}
			if head < 2 { // block 1 is the genesis
				t, err := chainRangeOf(ctx, s.http, m.NodeHTTP())
				if err != nil {
					return err
				}
				head = t.Head
			}
			if r.Head < max(head, 2) {
				return fmt.Errorf("it is at block %d, and its node at %d", r.Head, head)
			}
			return nil
		}); err != nil {
			return fmt.Errorf("drill: reader %s: %w", m.ID, err)
		}
	}
	return nil
}

// suggestStream returns commands that show the first reader and its stream.
func (s *Sandbox) suggestStream() []string {
	access := "-plaintext"
	if s.secure != nil {
		access = `-cacert "$ROUNDTABLE_CA" -H "authorization: Bearer $(cat "$ROUNDTABLE_TOKEN_FILE")"`
	}
	return []string{
		"roundtable reader status",
		fmt.Sprintf(`grpcurl %s -d '{"start_block_num": -1}' %s sf.firehose.v2.Stream/Blocks`,
			access, s.Readers[0].Firehose()),
	}
}
