package tomlfile

import (
	"github.com/pelletier/go-toml/v2/unstable"

	"roundtable/internal/textfile"
)

// CheckComments returns an *Error for a comment that hides the next line; see textfile.CheckComment. Unmarshal accepts
// such a document, since it is valid TOML. Syntax errors are left to Unmarshal.
func CheckComments(text []byte) error {
	d := document{original: text, parsable: Parsable(text)}
	p := unstable.Parser{KeepComments: true}
	p.Reset(d.parsable)
	for p.NextExpression() {
		if err := d.checkComments(p.Expression()); err != nil {
			return err
		}
	}
	return nil
}

// checkComments checks a node, the nodes that follow it, and their children.
func (d document) checkComments(n *unstable.Node) error {
	for ; n != nil; n = n.Next() {
		if n.Kind == unstable.Comment {
			if err := textfile.CheckComment(string(n.Data)); err != nil {
				return d.errorAt(int(n.Raw.Offset), err.Error())
			}
		}
		if err := d.checkComments(n.Child()); err != nil {
			return err
		}
	}
	return nil
}
