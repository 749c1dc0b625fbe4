package hint

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
)

// quietError omits its hint from its text.
type quietError struct{ Text, Hint string }

func (e *quietError) Error() string { return e.Text }

// verboseError includes its hint, in a format of its own.
type verboseError struct{ Text, Hint string }

func (e verboseError) Error() string {
	if e.Hint == "" {
		return e.Text
	}
	return e.Text + "; " + e.Hint
}

// opaqueError does not quote its cause.
type opaqueError struct{ cause error }

func (e opaqueError) Error() string { return "it failed" }
func (e opaqueError) Unwrap() error { return e.cause }

func TestSplit(t *testing.T) {
	full := New("disk full", "free some space")
	for name, c := range map[string]struct {
		err                 error
		text, message, hint string
	}{
		"no hint":   {errors.New("a"), "a", "a", ""},
		"wrapper":   {full, "disk full (hint: free some space)", "disk full", "free some space"},
		"formatted": {Withf(errors.New("a"), "chmod %o f", 0o600), "a (hint: chmod 600 f)", "a", "chmod 600 f"},
		"wrapped in the middle": {
			fmt.Errorf("save: %w: giving up", full),
			"save: disk full (hint: free some space): giving up", "save: disk full: giving up", "free some space",
		},
		"nested": {
			With(fmt.Errorf("b: %w", New("a", "x")), "y"), "b: a (hint: x) (hint: y)", "b: a", "x; y",
		},
		"joined": {
			errors.Join(New("a", "x"), errors.New("b"), New("c", "y"), New("a", "x")),
			"a (hint: x)\nb\nc (hint: y)\na (hint: x)", "a\nb\nc\na", "x; y",
		},
		"two causes": {
			fmt.Errorf("%w: %w", New("a", "x"), New("b", "y")), "a (hint: x): b (hint: y)", "a: b", "x; y",
		},
		"field that the text omits":    {fmt.Errorf("b: %w", &quietError{"a", "x"}), "b: a", "b: a", "x"},
		"field that the text includes": {fmt.Errorf("b: %w", verboseError{"a", "x"}), "b: a; x", "b: a", "x"},
		"field repeated by a wrapper":  {With(&quietError{"a", "x"}, "x"), "a (hint: x)", "a", "x"},
		"cause that is not quoted":     {opaqueError{full}, "it failed", "it failed", "free some space"},
		"nil cause":                    {opaqueError{}, "it failed", "it failed", ""},
		"flattened":                    {errors.New(full.Error()), full.Error(), full.Error(), ""},
		"message that looks like a hint": {
			New("no file `a (hint: x)`", "x"), "no file `a (hint: x)` (hint: x)", "no file `a (hint: x)`", "x",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if message, hint := Split(c.err); message != c.message || hint != c.hint || Of(c.err) != c.hint {
				t.Errorf("Split = %q, %q, want %q, %q", message, hint, c.message, c.hint)
			}
			if got, want := Text(c.err), Format(c.message, c.hint); got != want {
				t.Errorf("Text = %q, want %q", got, want)
			}
			if got := c.err.Error(); got != c.text { // last, to show that the lookup did not change the error
				t.Errorf("Error = %q, want %q", got, c.text)
			}
		})
	}
}

func TestWithKeepsTheCause(t *testing.T) {
	if err := With(fs.ErrNotExist, "create it"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%v does not wrap its cause", err)
	}
	if err := With(fs.ErrNotExist, ""); err.Error() != fs.ErrNotExist.Error() {
		t.Errorf("an empty hint gives %q", err)
	}
}

func TestNil(t *testing.T) {
	if err := With(nil, "x"); err != nil {
		t.Errorf("With(nil) = %v", err)
	}
	if got := Text(nil); got != "" {
		t.Errorf("Text(nil) = %q", got)
	}
}
