package view

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// maxListed limits how many gaps or conflicts are listed on one line. The JSON output has all of them.
const maxListed = 5

// holdReasons explains why the node is kept stopped. Each phrase completes "the node is held ...".
var holdReasons = map[string]string{
	wire.HeldForBacklog:   "until the reader has caught up",
	wire.HeldForSpool:     "until the waiting files are uploaded",
	wire.HeldForFailure:   "because the reader has failed",
	wire.HeldForStopBlock: "after the stop block",
}

var readerAdvice = map[string]string{
	wire.AdviceNoConsole: "a contract printed too much output: set reader.console = false, and run roundtable reload",
	wire.AdviceOneBlocks: "a relayer is connected, and needs reader.one_blocks = true",
}

// readerLine summarizes a reader for the status command, leaving its problems to the alerts.
func readerLine(m wire.Member) string {
	r := *m.Reader
	if !r.Known() {
		return r.State
	}
	line := fmt.Sprintf("%s; head %s, final %s, uploaded %s",
		r.State, blockOrNone(r.Head), blockOrNone(r.Final), blockOrNone(r.LastUploaded))
	if r.Missing > 0 {
		line += "; missing " + Plural(int(r.Missing), "block")
	}
	if r.Unchecked {
		line += "; store not checked yet"
	}
	if r.State == wire.ReaderRunning && !r.ListenFailed {
		line += "; " + Plural(r.Streams, "stream") + " at " + OrDash(m.Firehose)
	}
	return line
}

// Readers prints the details of each reader.
func Readers(w *term.Printer, list []wire.Reader) {
	if len(list) == 0 {
		w.Line("no member is a reader; to add one, set reader = true under [manager] in its config.toml")
	}
	for i, r := range list {
		if i > 0 {
			w.Line("")
		}
		printReader(w, r)
	}
}

func printReader(w *term.Printer, r wire.Reader) {
	field := func(name string, value any) { w.Field(10, name, value) }
	problem := func(name, text string) { field(name, term.Red.Paint(text)) }
	w.Line("%s", r.Member)
	field("state", readerState(r))
	problem("error", r.Error)
	field("try", r.Hint)
	field("node", readerNode(r))
	problem("setting", readerAdvice[r.Advice])
	if !r.Summary().Known() {
		return
	}
	head := blockOrNone(r.Head)
	if at, err := time.Parse(time.RFC3339, r.HeadTime); err == nil {
		// A block is produced shortly before its timestamp.
		head += " (" + Age(max(w.Now().Sub(at), 0)) + " ago)"
	}
	field("head", head)
	field("final", blockOrNone(r.Final))
	field("first", blockOrNone(r.First))
	field("range", readerRange(r))
	field("unread", textutil.FormatSize(r.BacklogBytes))
	problem("gaps", gapList(r.Gaps))
	if len(r.Unchecked) > 0 {
		field("history", "not checked yet for gaps: "+gapList(r.Unchecked))
	}
	problem("filling", r.FillError)
	field("store", r.Store)
	field("bundles", readerBundles(r))
	if s := r.Spool; s.Files > 0 {
		field("waiting", fmt.Sprintf("%s, %s, the oldest for %s",
			Plural(s.Files, "file"), textutil.FormatSize(s.Bytes), Age(time.Duration(s.AgeSeconds)*time.Second)))
	}
	problem("uploads", r.StoreError)
	problem("conflicts", conflictList(r))
	field("grpc", readerService(r))
}

func readerState(r wire.Reader) any {
	text := r.State
	if r.Restarts > 0 {
		text += ", after " + Plural(int(r.Restarts), "restart")
	}
	switch r.State {
	case wire.ReaderRunning, wire.ReaderFinished:
		return text
	case wire.ReaderStarting, wire.ReaderStopping:
		return term.Yellow.Paint(text)
	}
	return term.Red.Paint(text)
}

// readerNode describes what the manager is doing to the node on the reader's behalf, if anything.
func readerNode(r wire.Reader) any {
	switch {
	case r.Held != "":
		return term.Yellow.Paint(strings.TrimSpace("held " + holdReasons[r.Held]))
	case r.Replaying:
		return term.Yellow.Paint("replaying blocks to fill a gap")
	case r.NeedsNodeRestart:
		return term.Yellow.Paint("will be restarted, because deep-mind lines were lost")
	}
	return ""
}

func readerRange(r wire.Reader) string {
	var parts []string
	if r.StartBlock > 0 {
		parts = append(parts, fmt.Sprint("from ", r.StartBlock))
	}
	if r.StopBlock > 0 {
		parts = append(parts, fmt.Sprint("to ", r.StopBlock))
	}
	return strings.Join(parts, " ")
}

func readerService(r wire.Reader) any {
	switch {
	case r.ListenError != "":
		return term.Red.Paint("cannot listen: " + r.ListenError)
	case r.Listen == "" || r.State == wire.ReaderStopped:
		return "closed"
	}
	security := "without TLS"
	if r.TLS {
		security = "with TLS"
	}
	return fmt.Sprintf("%s, %s; %s", r.Listen, security, Plural(r.Streams, "stream"))
}

func gapList(gaps []wire.BlockRange) string {
	var list []string
	for _, gap := range gaps {
		text := fmt.Sprintf("%d to %d", gap.From, gap.To)
		if gap.From == gap.To {
			text = blockOrNone(gap.From)
		}
		list = append(list, text)
	}
	return textutil.ShortList(list, maxListed)
}

func conflictList(r wire.Reader) string {
	return textutil.ShortListOf(r.Conflicts, maxListed, r.Summary().Conflicts)
}

func blockOrNone(num uint32) string {
	if num == 0 {
		return "none yet"
	}
	return strconv.FormatUint(uint64(num), 10)
}

func readerBundles(r wire.Reader) string {
	switch {
	case r.LastUploaded != 0 && r.LastUploaded >= r.LastBundled:
		return fmt.Sprintf("uploaded up to block %d", r.LastUploaded)
	case r.LastUploaded != 0:
		return fmt.Sprintf("written up to block %d, uploaded up to %d", r.LastBundled, r.LastUploaded)
	case r.LastBundled != 0:
		return fmt.Sprintf("written up to block %d, none uploaded yet", r.LastBundled)
	}
	return "none yet"
}
