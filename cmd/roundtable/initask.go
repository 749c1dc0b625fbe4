package main

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/setup"
	"roundtable/cmd/roundtable/internal/term"
)

// interview asks an operator on a terminal for what the flags of init --start leave open. Elsewhere it takes the
// defaults.
type interview struct {
	*console
	answers *bufio.Reader
	home    string
}

func (v interview) ask(question, byDefault string) string {
	if term.Columns(v.stdin) == 0 {
		return byDefault
	}
	if byDefault != "" {
		question += " [" + byDefault + "]"
	}
	fmt.Fprint(v.err, question+": ")
	answer, _ := v.answers.ReadString('\n') // the end of the input takes the default
	return cmp.Or(strings.TrimSpace(answer), byDefault)
}

func (v interview) askSecret(question string) string {
	defer term.HideInput(v.stdin)()
	return v.ask(question, "")
}

func (v interview) homeHas(name string) bool {
	_, err := os.Lstat(filepath.Join(v.home, name))
	return err == nil
}

// askFile returns the path of a file that the home lacks.
func (v interview) askFile(name, question string) string {
	if v.homeHas(name) {
		return ""
	}
	return v.ask(question, "")
}

// askCluster completes the options that say which member of which cluster this is.
func (v interview) askCluster(o *setup.Options) {
	if o.Join == "" && o.Cluster == "" {
		if o.Cluster = v.ask("Name of the new cluster, or nothing to join one", ""); o.Cluster == "" {
			o.Join = v.askSecret("Paste the join string")
		}
	}
	if o.Join == "" && len(o.Producers) == 0 && !o.NoProducer {
		answer := v.ask(`Producer account, or "-" for relays and API nodes`, "")
		if o.NoProducer = answer == "-"; !o.NoProducer {
			o.Producers = strings.Fields(strings.ReplaceAll(answer, ",", " "))
		}
	}
	if o.Advertise == "" {
		hostname, _ := os.Hostname() // Options.Check reports the lack of one
		o.Advertise = v.ask("Name or address at which the other members reach this host", hostname)
	}
}

// askInputs returns the files for the home. It refuses a node that would lack its key.
func (v interview) askInputs(o *setup.Options) (in setup.Inputs, err error) {
	s, isNew := &o.Start, !o.Witness && !setup.IsComplete(v.home)
	if isNew && s.Template == "" {
		s.Template = v.askFile(setup.TemplateFile, "File with your lines of nodeos' config.ini, such as its peers")
	}
	if isNew && s.Snapshot == "" {
		s.Snapshot = v.askFile(setup.SnapshotFile, "Chain snapshot, a file or an https:// URL")
	}
	if !o.Signs() && o.KeyFile != "" {
		return in, exit.Usagef("leave --key-file out", "this member never signs, so it must not have the producer's key")
	}
	if in.Keys, err = prepareInput(v.console, v.home, o.KeyFile); err != nil {
		return in, err
	}
	if isNew && o.Signs() && in.Keys == nil && !v.homeHas(setup.KeysFile) {
		key := v.askSecret("Paste the producer's private block-signing key")
		if key == "" {
			return in, exit.Usagef("add --key-file FILE; for a relay, add --no-producer", "the producer's key is missing")
		}
		in.Keys = setup.Text(key + "\n")
	}
	if in.Template, err = prepareInput(v.console, v.home, s.Template); err == nil && !strings.Contains(s.Snapshot, "://") {
		in.Snapshot, err = prepareInput(v.console, v.home, s.Snapshot)
	}
	return in, err
}
