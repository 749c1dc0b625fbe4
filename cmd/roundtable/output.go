package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"roundtable/api/wire"
)

// document is a command's machine-readable output. It is held back until the command ends, so that it can include an
// error: a script that parses stdout gets exactly one JSON or YAML document.
type document struct {
	buffered []byte // JSON; nil if there is no result
	printed  bool   // already flushed, so an error goes to stderr only
}

// finish prints the buffered result, with the failure if there is one. Without a result, the failure is printed as a
// single record, which is valid both as a whole document and as the end of a stream.
func (d *document) finish(w io.Writer, format string, failure *wire.Error) error {
	switch {
	case d.printed, d.buffered == nil && failure == nil:
		return nil
	case failure == nil:
		return writeDocument(w, format, d.buffered)
	}
	if d.buffered == nil {
		body, _ := json.Marshal(wire.ErrorBody{Error: failure, Operation: failure.Operation}) // cannot fail: only strings
		return writeRecord(w, format, body)
	}
	field, _ := json.Marshal(failure)
	return writeDocument(w, format, withError(d.buffered, field))
}

// withError adds the error to result if result is a JSON object. A list is left unchanged, since scripts expect uniform
// elements.
func withError(result, failure []byte) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(result, &fields) != nil || len(fields) == 0 || fields["error"] != nil {
		return result
	}
	return slices.Concat(bytes.TrimSuffix(result, []byte("}")), []byte(`,"error":`), failure, []byte("}"))
}

func writeDocument(w io.Writer, format string, raw []byte) error {
	if format == "yaml" {
		text, err := toYAML(raw)
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, raw, "", "  "); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, b.String())
	return err
}

// writeRecord writes one element of a stream: a line of JSON, or a YAML document.
func writeRecord(w io.Writer, format string, raw []byte) error {
	if format == "json" {
		_, err := fmt.Fprintf(w, "%s\n", raw)
		return err
	}
	if _, err := fmt.Fprintln(w, "---"); err != nil {
		return err
	}
	return writeDocument(w, format, raw)
}

// machineReadableFormat returns json or yaml if the command line asks for one, and otherwise "". cobra stops at the
// first error, so if it rejected the command line, the arguments are parsed again just for --output.
func machineReadableFormat(cmd *cobra.Command, args []string, rejected bool) string {
	format := stringFlag(cmd, "output")
	if rejected {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.ParseErrorsAllowlist.UnknownFlags = true
		flags.SetOutput(io.Discard)
		flags.StringVarP(&format, "output", "o", format, "")
		_ = flags.Parse(args) // on error, use whatever was parsed so far
	}
	if format != "json" && format != "yaml" {
		return ""
	}
	return format
}

// notAStringInYAML11 matches the strings that YAML 1.1 parsers, such as Ansible's, read as a boolean or a number in
// base 60 unless they are quoted.
var notAStringInYAML11 = regexp.MustCompile(`(?i)^(yes|no|on|off|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?)$`)

// toYAML converts JSON to block-style YAML, keeping the order of keys.
func toYAML(raw []byte) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return nil, err
	}
	var clearStyle func(n *yaml.Node)
	clearStyle = func(n *yaml.Node) {
		if !notAStringInYAML11.MatchString(n.Value) {
			n.Style = 0
		}
		for _, c := range n.Content {
			clearStyle(c)
		}
	}
	clearStyle(&doc)
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(&doc); err != nil {
		return nil, err
	}
	return b.Bytes(), e.Close()
}
