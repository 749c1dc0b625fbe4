package gate

// maxText limits how much of a log text is kept for OnLine.
const maxText = 64 << 10

// pipeBuf is the size of a full packet: only a longer text continues in the next one.
const pipeBuf = 4096

// framer splits the packets of nodeos' stdout into log texts and decides which are trusted.
//
// nodeos writes each text and its "\n" as two writes (console_appender.cpp: print, flush, newline, flush), and an O_DIRECT pipe keeps writes
// apart. So the stream is (text "\n")*, where a text longer than 4096 bytes takes several packets, all full but the last. A text whose bytes
// contain newlines, even a forged one, cannot begin a packet after a packet of exactly "\n" [S5]. Anything that violates this grammar (mixed
// writes of two threads, a text that ends with a newline, a wrapped stdout) voids the current announcement, which costs one slot at most.
type framer struct {
	open    bool // a text has begun and its newline has not arrived
	trusted bool // the open text is a single packet without violations
	full    bool // the last packet was full: the next one may continue it
	text    []byte

	// exceptions is set where the default logger shares the stream, as under Leap 5. The text of an exception ends with a
	// newline, and strangers can cause one. Such a text is still not trusted, but it voids nothing.
	exceptions bool
}

// midText returns a framer for a stream that others have read before. Its first packets may be the rest of a long
// text, which a peer can choose. So they count as such, up to the first newline packet [S5].
func midText(exceptions bool) framer { return framer{open: true, full: true, exceptions: exceptions} }

// feed processes one packet. done: a text is complete (valid until the next feed), and trusted is whether it is a trusted line. odd: the
// packet violates the grammar.
func (f *framer) feed(p []byte) (text []byte, trusted, done, odd bool) {
	if len(p) == 1 && p[0] == '\n' {
		f.full = false
		if !f.open {
			return nil, false, false, true // a newline without a text
		}
		f.open = false
		return f.text, f.trusted, true, false
	}
	full := len(p)%pipeBuf == 0
	switch {
	case !f.open:
		f.open, f.trusted, f.text = true, !full, f.text[:0] // not open: the last packet was a newline, or there was none
	case f.full:
		f.trusted = false // a long text continues
	default:
		f.trusted, odd = false, true // a text directly after another one
	}
	if p[len(p)-1] == '\n' && !full {
		f.trusted, odd = false, odd || !f.exceptions
	}
	f.full = full
	if room := maxText - len(f.text); room > 0 {
		f.text = append(f.text, p[:min(len(p), room)]...)
	}
	return nil, false, false, odd
}
