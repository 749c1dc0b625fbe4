package worker

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/node/reader/internal/firehose"
)

func TestAReaderThatBeginsInAGapSuppliesItsEnd(t *testing.T) {
	t.Parallel()
	ca, chain := newCA(t), newChain()
	a, b := newSecureMember(t, ca, "a"), newSecureMember(t, ca, "b")
	secret, id, hash := security.NewToken()
	a.job.Tokens = map[string]fsm.Token{id: {Hash: hash}}
	b.piece(chain.Run(90, 320))
	a.piece(chain.Run(2, 50))
	a.piece(chain.Run(250, 320))
	later, p := b.start(), a.start()
	later.awaitHead(320)
	p.await("the gap", func(s wire.Reader) bool { return s.Head == 320 && len(s.Gaps) == 1 })

	a.job.Peers = map[string]string{"b": later.address()}
	p.send(a.job)
	p.await("a shorter gap", func(s wire.Reader) bool {
		return len(s.Gaps) == 1 && s.Gaps[0].To == 89 && s.FillError != ""
	})
	expectServed(t, p.client(firehose.ClientConfig{TLS: trusting(ca), Token: secret}), 90, 300)
}
