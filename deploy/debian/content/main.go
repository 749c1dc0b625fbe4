// Command content generates the package files that are not plain copies: the documentation, with links adjusted for the
// installed layout, and the licenses of all linked modules. Run it from the repository root.
//
//	content docs DIR
//	content copyright > FILE
//	content licenses > FILE    (for the container image)
package main

import (
	"fmt"
	"io"
	"os"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "content:", err)
		os.Exit(1)
	}
}

func run(args []string, w io.Writer) error {
	switch {
	case len(args) == 2 && args[0] == "docs":
		return copyDocs(".", args[1])
	case len(args) == 1 && args[0] == "copyright":
		return writeCopyright(".", w)
	case len(args) == 1 && args[0] == "licenses":
		return writeLicenses(".", w)
	}
	return fmt.Errorf("usage: content docs DIR, content copyright, or content licenses; not %q", args)
}
