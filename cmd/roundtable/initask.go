package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/chain/snapshotfile"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/internal/redact"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/node"
	"roundtable/node/gate"
)

// interview prompts the operator for the options that init --start was not given. Without a terminal it uses the
// defaults.
type interview struct {
	*console
	answers *bufio.Reader
	home    string
}

// ask prompts for a non-secret value. A join string pasted by mistake is neither shown nor accepted.
func (v interview) ask(question, defaultValue string, check func(answer string) error) string {
	return v.askUntilValid(v.readShown, question, defaultValue, func(answer string) error {
		if isJoinString(answer) {
			return errors.New("that is a join string, but this question asks for something else")
		}
		return check(answer)
	})
}

func isJoinString(answer string) bool { return strings.Contains(answer, setup.JoinPrefix) }

func (v interview) readShown(prompt string) string {
	return term.Ask(v.stdin, v.answers, v.err, prompt, setup.JoinPrefix)
}

func (v interview) readHidden(prompt string) string {
	defer term.HideInput(v.stdin)()
	fmt.Fprint(v.err, prompt)
	line, _ := v.answers.ReadString('\n') // EOF selects the default
	return line
}

// askUntilValid repeats a question until check accepts the answer. An empty answer selects the default, unchecked.
func (v interview) askUntilValid(read func(prompt string) string, question, defaultValue string,
	check func(string) error) string {
	if term.Columns(v.stdin) == 0 {
		return defaultValue
	}
	if defaultValue != "" {
		question += " [" + defaultValue + "]"
	}
	for {
		answer := strings.TrimSpace(read(question + ": "))
		if answer == "" {
			return defaultValue
		}
		err := check(answer)
		if err == nil {
			return answer
		}
		v.err.Line("%s", exit.Scrub(hint.Text(err)))
	}
}

func (v interview) askSecret(question string, check func(answer string) error) string {
	return v.askUntilValid(v.readHidden, question, "", check)
}

// checkOption returns a function that validates an answer by applying it to a known-good set of options.
func checkOption(set func(o *setup.Options, answer string)) func(string) error {
	return func(answer string) error {
		d := config.Default()
		o := setup.Options{
			Home: instance.DefaultHome, ID: "m1", Cluster: "c", Producers: []string{"p"}, Advertise: "localhost",
			Nodeos: "nodeos", API: d.Manager.API, Raft: d.Manager.Raft, Gossip: d.Manager.Gossip, HTTP: d.Node.HTTP,
			P2P: d.Node.P2P,
		}
		set(&o, answer)
		return o.Validate()
	}
}

func setProducers(o *setup.Options, answer string) {
	o.Producers = nil
	o.NoProducer = answer == "-"
	if !o.NoProducer {
		o.Producers = strings.Fields(strings.ReplaceAll(answer, ",", " "))
	}
}

// expandHome expands a leading ~ as a shell would. Under sudo, ~ is the invoking user's home.
func (v interview) expandHome(path string) string {
	rest, found := strings.CutPrefix(path, "~/")
	if !found {
		return path
	}
	if caller, err := user.Lookup(v.getenv("SUDO_USER")); err == nil {
		return filepath.Join(caller.HomeDir, rest)
	}
	return filepath.Join(v.getenv("HOME"), rest)
}

// homeHas reports whether the home has a file. On error it returns false, which costs one more question.
func (v interview) homeHas(name string) bool {
	_, err := os.Lstat(filepath.Join(v.home, name))
	return err == nil
}

// askFile prompts for a file's path, unless the home already has that file.
func (v interview) askFile(name, question string, check func(path string) error) string {
	if v.homeHas(name) {
		return ""
	}
	return v.expandHome(v.ask(question, "", func(answer string) error { return check(v.expandHome(answer)) }))
}

func checkTemplate(path string) error {
	text, err := textfile.Read(path)
	if err != nil {
		return err
	}
	if _, err := node.ParseINI(string(text)); err != nil {
		return err
	}
	return nodeargs.CheckINI(string(text))
}

func checkSnapshot(source string) error {
	if strings.Contains(source, "://") {
		return checkOption(func(o *setup.Options, url string) { o.Start.Snapshot = url })(source)
	}
	if err := redact.CheckPath(source); err != nil {
		return hint.With(err, setup.SnapshotHint)
	}
	f, err := os.Open(source)
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := snapshotfile.Decompress(f)
	if err != nil {
		return err
	}
	defer content.Close()
	return snapshotfile.CheckFormat(content.Head)
}

func checkJoinString(text string) error {
	return checkOption(func(o *setup.Options, text string) {
		o.Join = text
		o.ID = ""
		o.Cluster = ""
		o.Producers = nil
	})(text)
}

// askJoin returns the reader that supplies the join string for "--join -". On a terminal, this is the first question,
// because the operator has just copied the string and will paste it at the first prompt.
func (v interview) askJoin(o setup.Options) io.Reader {
	if o.Join != "-" || term.Columns(v.stdin) == 0 || setup.IsComplete(v.home) {
		return v.stdin
	}
	return strings.NewReader(v.askSecret(setup.JoinQuestion, checkJoinString) + "\n")
}

func (v interview) askCluster(o *setup.Options) {
	isNewCluster := o.Restore.URL == ""
	if isNewCluster && o.Join == "" && o.Cluster == "" {
		const question = "Name of the new cluster (leave empty to join an existing one)"
		answer := v.askUntilValid(v.readShown, question, "", func(answer string) error {
			if isJoinString(answer) {
				return checkJoinString(answer)
			}
			return checkOption(func(o *setup.Options, name string) { o.Cluster = name })(answer)
		})
		switch {
		case answer == "":
			o.Join = v.askSecret(setup.JoinQuestion, checkJoinString)
		case isJoinString(answer):
			o.Join = answer
		default:
			o.Cluster = answer
		}
	}
	if isNewCluster && o.Join == "" && len(o.Producers) == 0 && !o.NoProducer {
		setProducers(o, v.ask(`Producer account, or "-" for relays and API nodes`, "", checkOption(setProducers)))
	}
	if o.Advertise == "" {
		hostname, _ := os.Hostname() // Options.Check reports a missing hostname
		o.Advertise = v.ask("Name or address at which the other members reach this host", hostname, security.CheckHost)
	}
}

// askInputs returns the files to copy into the home. It fails if a signing node has no key.
func (v interview) askInputs(o *setup.Options) (in setup.Inputs, err error) {
	s, isNew := &o.Start, !o.Witness && !setup.IsComplete(v.home)
	isRestored := o.Restore.URL != ""
	if isNew && s.Template == "" && !isRestored {
		s.Template = v.askFile(setup.TemplateFile, "File with your own lines for nodeos' config.ini, such as its peers",
			checkTemplate)
	}
	if isNew && s.Snapshot == "" && !isRestored && !o.FromBackup {
		s.Snapshot = v.askFile(setup.SnapshotFile, "Chain snapshot, a file or an https:// URL", checkSnapshot)
	}
	if !o.Signs() && o.KeyFile != "" {
		return in, exit.Usagef("omit --key-file", "this member never signs, so it must not have the producer's key")
	}
	if err := redact.CheckPath(o.KeyFile); err != nil && o.KeyFile != "" && o.KeyFile != "-" {
		return in, exit.Usagef("check the file's path", "--key-file: %v", err)
	}
	if in.Keys, err = prepareInput(v.console, v.home, o.KeyFile); err != nil {
		return in, err
	}
	if isNew && o.Signs() && in.Keys == nil && !v.homeHas(setup.KeysFile) {
		key := v.askSecret("Paste the producer's private block-signing key", func(text string) error {
			_, err := gate.ParseKeys([]byte(text))
			return err
		})
		if key == "" {
			return in, exit.Usagef("add --key-file FILE; for a relay, add --no-producer", "the producer's key is missing")
		}
		in.Keys = setup.Text(key + "\n")
	}
	if in.Template, err = prepareInput(v.console, v.home, s.Template); err == nil && !strings.Contains(s.Snapshot, "://") {
		if err := redact.CheckPath(s.Snapshot); err != nil && s.Snapshot != "" && s.Snapshot != "-" {
			return in, exit.Usagef(setup.SnapshotHint, "--snapshot: %v", err)
		}
		in.Snapshot, err = prepareInput(v.console, v.home, s.Snapshot)
	}
	return in, err
}
