package drill

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// ReadChain reads a node's chain through its HTTP API, from a block number up to its current head.
func ReadChain(ctx context.Context, client *http.Client, url string, from uint32) ([]ChainBlock, error) {
	head, err := headOf(ctx, client, url)
	if err != nil {
		return nil, err
	}
	return readChain(ctx, client, url, from, head)
}

func readChain(ctx context.Context, client *http.Client, url string, from, head uint32) ([]ChainBlock, error) {
	var list []ChainBlock
	for num := from; num <= head; num++ {
		var b struct {
			Num       uint32 `json:"block_num"`
			ID        string `json:"id"`
			Timestamp string `json:"timestamp"`
			Previous  string `json:"previous"`
			Producer  string `json:"producer"`
			Signature string `json:"producer_signature"`
		}
		if err := post(ctx, client, url+"/v1/chain/get_block_info", fmt.Sprintf(`{"block_num":%d}`, num), &b); err != nil {
			return nil, err
		}
		at, err := time.Parse("2006-01-02T15:04:05.000", b.Timestamp)
		if err != nil {
			return nil, fmt.Errorf("drill: block %d: %w", num, err)
		}
		list = append(list, ChainBlock{
			Num: b.Num, Slot: slotAt(at), ID: b.ID, Previous: b.Previous, Producer: b.Producer, Signature: b.Signature,
		})
	}
	return list, nil
}

func headOf(ctx context.Context, client *http.Client, url string) (uint32, error) {
	t, err := chainRangeOf(ctx, client, url)
	return t.Head, err
}

// chainRange is the range of blocks that a node has.
type chainRange struct {
	First        uint32 `json:"earliest_available_block_num"` // above 1 if it started from a snapshot
	Irreversible uint32 `json:"last_irreversible_block_num"`
	Head         uint32 `json:"head_block_num"`
}

func chainRangeOf(ctx context.Context, client *http.Client, url string) (t chainRange, err error) {
	err = get(ctx, client, url+"/v1/chain/get_info", &t)
	return t, err
}

// Chain reads the chain starting at a block number. Blocks saved by Remember come from memory; the rest come from
// whichever member's node has them and has the highest head. If the members prune their block logs, it reads from the
// other producers' node.
func (s *Sandbox) Chain(ctx context.Context, from uint32) ([]ChainBlock, error) {
	list, _, err := s.readBestChain(ctx, from)
	return list, err
}

// readBestChain is Chain, and also returns the last irreversible block number.
func (s *Sandbox) readBestChain(ctx context.Context, from uint32) ([]ChainBlock, uint32, error) {
	var list []ChainBlock
	if n := len(s.savedBlocks); n > 0 && s.savedBlocks[0].Num <= from && from <= s.savedBlocks[n-1].Num {
		list = slices.Clone(s.savedBlocks[from-s.savedBlocks[0].Num:])
		from = s.savedBlocks[n-1].Num + 1
	}
	var best *Member
	var end chainRange
	sources := s.Members
	if s.prunes() {
		sources = []*Member{s.others.Member}
	}
	for _, m := range sources {
		if t, err := chainRangeOf(ctx, s.http, m.NodeHTTP()); err == nil && t.Head > end.Head && t.First <= from {
			best = m
			end = t
		}
	}
	if best == nil {
		return nil, 0, fmt.Errorf("drill: no reachable node has block %d", from)
	}
	more, err := readChain(ctx, s.http, best.NodeHTTP(), from, end.Head)
	return append(list, more...), end.Irreversible, err
}

// Remember caches the irreversible part of the chain. The checker needs every block, but a node restored from a
// snapshot lacks the older ones.
func (s *Sandbox) Remember(ctx context.Context) error {
	list, end, err := s.readBestChain(ctx, s.firstBlock())
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(list, func(b ChainBlock) bool { return b.Num > end }); i >= 0 {
		list = list[:i]
	}
	s.savedBlocks = list
	return nil
}

// chains returns the given whole chain, followed by the newest blocks of each member's chain. With requireAll, an
// unresponsive node is an error.
func (s *Sandbox) chains(ctx context.Context, whole []ChainBlock, requireAll bool) ([][]ChainBlock, error) {
	const tailLength = 100 // blocks; enough, since a lasting fork also shows at the head
	chains := [][]ChainBlock{whole}
	for _, m := range s.Members {
		t, err := chainRangeOf(ctx, s.http, m.NodeHTTP())
		if err != nil {
			if requireAll {
				return nil, fmt.Errorf("the chain of %s: %w", m.ID, err)
			}
			continue // the node may be down
		}
		if s.prunes() { // older blocks may vanish while they are read
			t.First = max(t.First, t.Irreversible)
		}
		c, err := readChain(ctx, s.http, m.NodeHTTP(), max(s.firstBlock(), t.Head-min(tailLength, t.Head), t.First), t.Head)
		if err != nil {
			return nil, err
		}
		chains = append(chains, c)
	}
	return chains, nil
}

func get(ctx context.Context, client *http.Client, url string, v any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return do(client, req, v)
}

func post(ctx context.Context, client *http.Client, url, body string, v any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	req.Header.Set("Content-Type", "application/json")
	return do(client, req, v)
}

func do(client *http.Client, req *http.Request, v any) error {
	resp, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if resp.StatusCode >= 300 {
		return fmt.Errorf("drill: %s %s: %s: %s", req.Method, req.URL.Path, resp.Status, strings.TrimSpace(string(b)))
	}
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("drill: %s: %w", req.URL.Path, err)
	}
	return nil
}
