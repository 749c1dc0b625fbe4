package cluster

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"

	"github.com/hashicorp/raft"
)

// A leader stamps its entries and requests, so that a follower can compare histories. The stamps go into fields that
// raft carries but does not interpret, so they are no part of the entry format.

// A stamp is a number written by a leader, together with the id of its process. The zero stamp means unknown.
//
// In an entry's Extensions, the number is the commit index when the entry was appended, which raft itself forgets on
// restart. In a request's Leader field (unused since Addr replaced it), it is the hash of the entry that precedes the
// request's entries.
type stamp struct {
	process uint64 // a random id
	number  uint64
}

// stampPrefix distinguishes a stamp from the address that raft itself puts there.
const stampPrefix = "\x00\x01"

func (s stamp) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(stampPrefix), s.process), s.number)
}

func decodeStamp(b []byte) stamp {
	b, ok := bytes.CutPrefix(b, []byte(stampPrefix))
	if !ok || len(b) < 16 {
		return stamp{}
	}
	return stamp{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

func requestStamp(req *raft.AppendEntriesRequest) stamp {
	return decodeStamp(req.Leader) //nolint:staticcheck // see stamp
}

// entryHash includes the entry's stamp, so identical commands from two leaders hash differently.
func entryHash(l *raft.Log) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(l.Extensions) // a hash never fails
	_, _ = h.Write(l.Data)
	return h.Sum64()
}

// stampedLog stamps the entries that this member appends as the leader.
type stampedLog struct {
	raft.LogStore
	check *historyCheck
}

func (s stampedLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s stampedLog) StoreLogs(logs []*raft.Log) error {
	if node := s.check.node.Load(); node != nil && node.State() == raft.Leader {
		encoded := stamp{s.check.process, s.check.commitIndex()}.encode()
		for _, l := range logs {
			l.Extensions = encoded
		}
	}
	return s.LogStore.StoreLogs(logs)
}

func (h *historyCheck) stamped(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	s := stamp{process: h.process}
	if previous, ok := h.entry(req.PrevLogEntry); ok && previous.Term == req.PrevLogTerm {
		s.number = entryHash(&previous)
	}
	out := *req
	out.Leader = s.encode() //nolint:staticcheck // see stamp
	return &out
}
