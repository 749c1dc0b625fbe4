package nodelog

import (
	"log/slog"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node/gate"
)

// EventKind is the kind of an event in nodeos' log.
type EventKind string

// The events, each with the fields it sets besides Kind, Time, Stream, Level and Message.
const (
	EventProduced         EventKind = "produced"          // Block (16-digit id), Producer, LIB, Transactions
	EventReceived         EventKind = "received"          // Block (16-digit id), Producer, LIB, Transactions, Latency; not every block is logged
	EventNotProducing     EventKind = "not_producing"     // Reason, and Block.Slot if the line has one: once for each of our slots (fact 24)
	EventPaused           EventKind = "paused"            // `Producer paused.`
	EventResumed          EventKind = "resumed"           // `Producer resumed.`
	EventDoubleProduced   EventKind = "double_produced"   // Producer, Block.Num; logged by peers, not by the faulty node
	EventForkSwitch       EventKind = "fork_switch"       // Message
	EventStaleHead        EventKind = "stale_head"        // Block.Num, Block.ID (64 digits): the best head, which nodeos does not apply while producing
	EventProduceFailed    EventKind = "produce_failed"    // Reason: code and name of maybe_produce_block's exception
	EventDirty            EventKind = "dirty"             // the database dirty flag is set
	EventStarted          EventKind = "started"           // `nodeos started`
	EventChainStarted     EventKind = "chain_started"     // Block.Num = head after replay
	EventHTTPUp           EventKind = "http_up"           // Reason = address
	EventP2PUp            EventKind = "p2p_up"            // Reason = address
	EventPortInUse        EventKind = "port_in_use"       // Reason = address
	EventSpaceWarning     EventKind = "space_warning"     // Message
	EventSpaceShutdown    EventKind = "space_shutdown"    // nodeos stops itself, with exit code 0 (fact 15)
	EventExiting          EventKind = "exiting"           // `nodeos successfully exiting`
	EventForked           EventKind = "forked"            // this node or a peer reports that the chains have split (fact 33)
	EventSafetyFileNew    EventKind = "safety_file_new"   // no finalizers/safety.dat: normal on a key's first use, unsafe later (fact 38)
	EventReplayProgress   EventKind = "replay_progress"   // Message, "500 of 796"
	EventLoadProgress     EventKind = "load_progress"     // Reason = percentage of a chain snapshot loaded (fact 73)
	EventMalformedSigner  EventKind = "malformed_signer"  // a signature-provider was refused (masked)
	EventDuplicateProduce EventKind = "duplicate_produce" // another node produced the byte-identical block
	EventStopBlock        EventKind = "stop_block"        // Message; nodeos hit terminate-at-block and exits with code 0
)

// Event is an event from nodeos' log. Log text is not authenticated: a p2p peer can forge a stderr line by putting a
// newline in its handshake [S5]. Nothing that protects the lease may depend on an Event; the gate reads its own stream.
type Event struct {
	Kind         EventKind
	Time         time.Time // nodeos' timestamp, UTC; zero for lines without one
	Stream       string    // "stderr" or "stdout"
	Level        slog.Level
	Block        chain.Block
	Producer     string
	LIB          uint32
	Transactions int
	Latency      time.Duration
	Reason       string
	Message      string // masked; the first line of a multi-line message
}

// ParseEvent returns the event in a line of nodeos' log, if any. The line's header (level, time and source) may be
// missing, colored, or preceded by another logger's prefix.
func ParseEvent(line string) (Event, bool) {
	l, ok := Parse(line)
	if !ok {
		l.Message = line
		if _, message, found := strings.Cut(line, " ] "); found {
			l.Message = message
		}
	}
	return new(timeParser).parseEvent(&l)
}

// parseEvent returns the event in a parsed line, if any. Most lines contain no event or report a block, so it tries
// prefixes first and searches the whole message only where necessary.
func (t *timeParser) parseEvent(l *Line) (Event, bool) {
	e := Event{Time: l.Time, Level: l.Level, Message: l.Message}
	m := l.Message
	switch {
	case strings.HasPrefix(m, gate.LogProduced):
		e.Kind = EventProduced
		return e, t.parseBlock(m[len(gate.LogProduced):], &e)
	case strings.HasPrefix(m, gate.LogReceived):
		e.Kind = EventReceived
		return e, t.parseBlock(m[len(gate.LogReceived):], &e)
	case strings.HasPrefix(m, gate.LogNotProducing):
		e.Kind = EventNotProducing
		e.Reason, e.Block.Slot = t.parseNotProducing(m[len(gate.LogNotProducing):])
	case strings.HasPrefix(m, "Producer paused"):
		e.Kind = EventPaused
	case strings.HasPrefix(m, "Producer resumed"):
		e.Kind = EventResumed
	case strings.HasPrefix(m, gate.LogForkSwitch):
		e.Kind = EventForkSwitch
	case strings.HasPrefix(m, "producing, fork database head at:"):
		e.Kind = EventStaleHead
		num, id, _ := strings.Cut(strings.TrimPrefix(m, "producing, fork database head at: #"), " id: ")
		n, ok := parseDigits(num)
		e.Block = chain.Block{Num: uint32(n), ID: id}
		return e, ok && len(id) == 64
	case l.Func == "maybe_produce_block":
		e.Kind = EventProduceFailed
		e.Reason, _, _ = strings.Cut(m, ":")
		if strings.Contains(m, "fork_database_exception") {
			e.Kind = EventDuplicateProduce
		}
	case m == "nodeos started":
		e.Kind = EventStarted
	case strings.HasPrefix(m, "Blockchain started; head block is #"):
		e.Kind = EventChainStarted
		num, _, _ := strings.Cut(m[len("Blockchain started; head block is #"):], ",")
		n, ok := parseDigits(num)
		e.Block.Num = uint32(n)
		return e, ok
	case strings.HasPrefix(m, "start listening on "):
		e.Reason, _ = word(m[len("start listening on "):])
		switch {
		case strings.Contains(m, "for API categories"):
			e.Kind = EventHTTPUp
		case strings.Contains(m, "max clients is"):
			e.Kind = EventP2PUp
		default:
			return e, false
		}
	case strings.HasPrefix(m, "start listening for http requests"): // up to Leap 4: this and the next case lack addresses
		e.Kind = EventHTTPUp
	case strings.HasPrefix(m, "starting listener, max clients is"):
		e.Kind = EventP2PUp
	case strings.HasPrefix(m, "unable to listen on ") && strings.Contains(m, "Address already in use"):
		e.Kind = EventPortInUse
		e.Reason, _ = word(m[len("unable to listen on "):])
	case strings.HasPrefix(m, "Space usage warning"):
		e.Kind = EventSpaceWarning
	case strings.HasPrefix(m, "Gracefully shutting down, exceeded file system"):
		e.Kind = EventSpaceShutdown
	case strings.HasSuffix(m, "; terminating") && strings.Contains(m, "configured maximum block"):
		e.Kind = EventStopBlock
	case m == "nodeos successfully exiting":
		e.Kind = EventExiting
	case strings.HasPrefix(m, "finalizer safety persistence file") && strings.Contains(m, "does not exist"):
		e.Kind = EventSafetyFileNew
	case l.Func == "replay_block_log" && strings.Contains(m, " of "):
		e.Kind = EventReplayProgress
	case strings.HasPrefix(m, "Snapshot initialization "):
		e.Kind = EventLoadProgress
		e.Reason = strings.TrimSuffix(m[len("Snapshot initialization "):], "% complete")
		_, ok := parseDigits(e.Reason)
		return e, ok
	case strings.HasPrefix(m, "Snapshot loaded, "):
		e.Kind = EventLoadProgress
		e.Reason = "100"
	case strings.HasPrefix(m, "Malformed signature provider"):
		e.Kind = EventMalformedSigner
	case l.Level >= slog.LevelWarn && strings.Contains(m, " double produced block "):
		e.Kind = EventDoubleProduced
		who, num, _ := strings.Cut(m, " double produced block ")
		n, ok := parseDigits(num)
		e.Producer = who
		e.Block.Num = uint32(n)
		return e, ok && !strings.Contains(who, " ")
	case l.Level >= slog.LevelWarn && strings.Contains(strings.ToLower(m), "database dirty flag set"):
		e.Kind = EventDirty
	case l.Level >= slog.LevelWarn && (strings.Contains(m, "go_away_message, reason = chain is forked") || strings.Contains(m, "chain is forked, sending: forked go away")):
		e.Kind = EventForked
	default:
		return Event{}, false
	}
	return e, true
}

// parseNotProducing splits the text after `Not producing block because` into the reason and the slot. Most reasons end
// with `, block <time>`. Vote-related reasons append the vote times. Watermark reasons name no block, so the slot is 0.
func (t *timeParser) parseNotProducing(m string) (reason string, slot chain.Slot) {
	if i := len(m) - len(TimeLayout) - len(", block "); i >= 0 && m[i:i+len(", block ")] == ", block " {
		if milli, ok := t.parse(m[i+len(", block "):]); ok {
			return m[:i], chain.SlotAt(milli)
		}
	}
	for from := len(m); ; {
		i := strings.LastIndex(m[:from], ", block ")
		if i < 0 {
			return m, 0
		}
		at, _, _ := strings.Cut(m[i+len(", block "):], ",")
		if milli, ok := t.parse(strings.TrimSpace(at)); ok {
			return m[:i], chain.SlotAt(milli)
		}
		from = i
	}
}

// parseBlock parses `<16 hex>... #<num> @ <time> signed by <producer> [trxs: n, lib: n, ... latency: n ms]`.
func (t *timeParser) parseBlock(m string, e *Event) bool {
	const id, stamp, signed = 16, len(TimeLayout), " signed by "
	if len(m) < id+len("... #") || m[id:id+len("... #")] != "... #" {
		return false
	}
	e.Block.ID = m[:id]
	m = m[id+len("... #"):]
	end := 0
	for end < len(m) && m[end] != ' ' {
		end++
	}
	num, ok := parseDigits(m[:end])
	m = m[end:]
	if !ok || len(m) < len(" @ ")+stamp+len(signed) || m[:len(" @ ")] != " @ " {
		return false
	}
	m = m[len(" @ "):]
	milli, ok := t.parse(m[:stamp])
	if !ok || m[stamp:stamp+len(signed)] != signed {
		return false
	}
	producer, m, ok := strings.Cut(m[stamp+len(signed):], " [")
	if !ok {
		return false
	}
	e.Block.Slot = chain.SlotAt(milli)
	e.Block.Num = uint32(num)
	e.Producer = producer
	e.Transactions = numberAfter(m, "trxs: ")
	e.LIB = uint32(numberAfter(m, "lib: "))
	last := m[strings.LastIndexByte(m, ',')+1:]
	e.Latency = time.Duration(numberAfter(last, "latency: ")) * time.Millisecond
	return true
}

// numberAfter returns the value after name in a list such as `trxs: 0, lib: 54`, or 0.
func numberAfter(list, name string) int {
	i := strings.Index(list, name)
	if i < 0 {
		return 0
	}
	value, negative := strings.CutPrefix(list[i+len(name):], "-")
	n := 0
	for i := 0; i < min(len(value), 10) && value[i] >= '0' && value[i] <= '9'; i++ {
		n = n*10 + int(value[i]-'0')
	}
	if negative {
		return -n
	}
	return n
}
