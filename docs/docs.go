// Package docs embeds the manual, so that the web page can show it where no other copy is available.
package docs

import "embed"

// Pages holds the operator documentation. The base names are unique.
//
//go:embed *.md reference/*.md
var Pages embed.FS
