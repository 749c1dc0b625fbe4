package support

import (
	"strings"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/config/secrets"
	"roundtable/internal/redact"
)

// ConfigFiles returns the member's configuration, without secrets.
func (l *Log) ConfigFiles() []wire.SupportFile {
	c := l.settings()
	files := []wire.SupportFile{l.file("config.txt", c.Listing(), nil)}
	if !c.HasNode() {
		return files
	}
	text, err := secrets.ReadWhole(nodeConfigFile(c))
	return append(files,
		l.file("nodeos-args.txt", nodeargs.PublicINI(nodeargs.Parse(c.Node.Args).Settings()), nil),
		l.optionsFile("config.ini", text, err))
}

func (l *Log) optionsFile(name, text string, err error) wire.SupportFile {
	var settings []nodeargs.Setting
	if err == nil {
		settings, err = nodeargs.ParseINI(text)
	}
	return l.file(name, nodeargs.PublicINI(settings), err)
}

func (l *Log) file(name, text string, err error) wire.SupportFile {
	switch {
	case err != nil:
		return wire.SupportFile{Name: name, Problem: l.redact(err.Error())}
	case strings.HasSuffix(name, ".json"):
		return wire.SupportFile{Name: name, Text: redact.JSON(text, l.redact)}
	}
	return wire.SupportFile{Name: name, Text: l.redact(text)}
}
