package gate

// maxMessageSize limits how much of a log message is kept for OnLine.
const maxMessageSize = 64 << 10

// pipeBuf is the size of a full packet. Only a longer message continues in the next packet.
const pipeBuf = 4096

// trust is how much a message on nodeos' stdout may affect the announced block (the one nodeos says it is building).
type trust int

const (
	untrusted trust = iota // no effect
	doubtful               // may continue an earlier message: can void the block or mark it ready, but not set a slot
	trusted                // any effect: the text is known to start a nodeos message
)

// framer splits the packets of nodeos' stdout into log messages and decides which are trusted [S5].
//
// An O_DIRECT pipe preserves write boundaries, and splits a long write into packets that are all full except the last.
// nodeos ends a message in one of two ways (docs/design/nodeos.md, fact 75):
//
//   - Two writes: the newline is a separate packet. Nothing within a message can imitate that.
//   - One write: the newline ends the message's last packet. If that packet is full, the message may also continue.
//
// Once a log line arrives in two writes, the one-write form is ruled out for the rest of the run. Any framing
// violation, such as interleaved writes from two processes, voids the current announcement, which costs at most one
// slot.
type framer struct {
	twoWrites bool // only a lone newline ends a message

	open     bool  // a message has begun and its newline has not arrived
	trust    trust // trust level of the open message
	full     bool  // the last packet was full: the next one may continue it
	oneWrite bool  // the last message ended without a lone newline
	text     []byte

	// exceptions is set if the default logger shares the stream, as in Leap 5. Its exception messages end with a newline,
	// and outsiders can trigger them. Such a message is still untrusted, but does not void the announcement.
	exceptions bool
}

// midStreamFramer returns a framer that joins a stream midway. The first packets may be the tail of a long message that
// a peer controls, so they are untrusted until a message ends [S5].
func midStreamFramer(leap5 bool) framer {
	return framer{open: true, full: true, exceptions: leap5, twoWrites: leap5}
}

// feed processes one packet. If done is set, f.text and f.trust describe a complete message until the next call. odd
// means that the packet violates the framing rules.
func (f *framer) feed(p []byte) (done, odd bool) {
	if len(p) == 1 && p[0] == '\n' {
		return f.loneNewline()
	}
	full := len(p)%pipeBuf == 0
	switch {
	case f.open:
		// a long message continues, or one directly follows another
		f.trust = untrusted
		odd = !f.full
	case full:
		f.trust = untrusted
		f.text = f.text[:0]
	case f.full:
		f.trust = doubtful
		f.text = f.text[:0]
	default:
		f.trust = trusted
		f.text = f.text[:0]
	}
	if !f.full && !mayBeginLine(p) {
		odd = true // another process wrote it, and a nodeos line may have merged with it
	}
	switch {
	case p[len(p)-1] != '\n':
	case !f.twoWrites:
		p = p[:len(p)-1]
		done = true
		f.oneWrite = true
	case !full:
		f.trust = untrusted
		odd = odd || !f.exceptions
	}
	f.open = !done
	f.full = full
	f.text = append(f.text, p[:min(len(p), maxMessageSize-len(f.text))]...)
	return done, odd
}

// mayBeginLine reports whether a packet begins with a log header, possibly without the function name.
func mayBeginLine(p []byte) bool {
	s := trimJournalPrefix(string(p[:min(len(p), 2*headLen)]))
	return hasHeader(s) || (len(s) > headMethod && s[headMethod] == ']')
}

func (f *framer) loneNewline() (done, violation bool) {
	done = f.open
	violation = !f.open && !f.full
	if f.open && f.trust != untrusted {
		f.twoWrites = f.twoWrites || hasHeader(trimJournalPrefix(string(f.text)))
		if f.oneWrite { // under two-write framing, the previous message had not ended
			f.trust = untrusted
			violation = true
		}
	}
	f.open = false
	f.full = false
	f.oneWrite = false
	return done, violation
}
