package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/test/kit"
)

// BlocksPerStride is so small that most tests see the block log split.
const BlocksPerStride = 25

// The setup's lines stand between these comments in a template, so that a test can replace the others.
const (
	beginOwnLines = "# This host's folders and peers\n"
	endOwnLines   = "# Other settings\n"
)

var (
	ownLines     = regexp.MustCompile(`(?s)` + beginOwnLines + `.*?` + endOwnLines)
	nodeSection  = regexp.MustCompile(`(?m)^\[node\]\n`)
	peersKey     = regexp.MustCompile(`(?m)^peers *= *\[([^\]]*)\].*\n`)
	templateKey  = regexp.MustCompile(`(?m)^config_template *= *"([^"]+)"`)
	configMapKey = regexp.MustCompile(`(?m)^config_map *=`)
	quotedString = regexp.MustCompile(`"([^"]*)"`)
	peerLine     = regexp.MustCompile(`(?m)^p2p-peer-address = (\S+)$`)
)

// Apply gives a home the custom setup, just before its first start. What the test has chosen itself stays, such as a
// pruned log or another folder.
func Apply(t kit.TB, home string) {
	t.Helper()
	if !IsCustom() {
		return
	}
	configFile := filepath.Join(home, "config.toml")
	config := Load(t, configFile)
	takesTemplate := nodeSection.MatchString(config) && !configMapKey.MatchString(config) // a witness has no [node]
	if takesTemplate {
		config = moveToTemplate(t, home, config)
	}
	Save(t, configFile, config)
	for _, pattern := range []string{"*.ini", "*.key", "*.env", "keys", "tls/*", "versions/*/run.toml"} {
		Resave(t, filepath.Join(home, pattern))
	}
}

// moveToTemplate writes the folders and the peers into the template, and returns config.toml without the peers.
func moveToTemplate(t kit.TB, home, config string) string {
	t.Helper()
	if !templateKey.MatchString(config) {
		config = nodeSection.ReplaceAllString(config, "${0}config_template = \"nodeos.ini\"\n")
	}
	file := templateKey.FindStringSubmatch(config)[1]
	if !filepath.IsAbs(file) {
		file = filepath.Join(home, file)
	}
	template := ""
	if kit.Exists(t, file) {
		template = Load(t, file)
	}
	if ownLines.MatchString(template) {
		return config
	}

	lines := folderLines(home, config+template)
	if peers := peersKey.FindStringSubmatch(config); peers != nil {
		for _, peer := range quotedString.FindAllStringSubmatch(peers[1], -1) {
			lines += "p2p-peer-address = " + peer[1] + "\n"
		}
		config = peersKey.ReplaceAllString(config, "")
	}
	Save(t, file, withHostNames(t, beginOwnLines+lines+endOwnLines+template))
	return config
}

// folderLines returns the settings that lead to FoldersOf, except for options that the test's own settings mention.
func folderLines(home, own string) string {
	folders := FoldersOf(home)
	lines := ""
	add := func(option, value string) {
		if !strings.Contains(own, option) {
			lines += option + " = " + value + "\n"
		}
	}
	add("blocks-dir", folders.Blocks)
	add("state-dir", "db/memory")
	add("snapshots-dir", folders.Snapshots)
	add("state-history-dir", "../ship")
	isPruned := strings.Contains(own, "block-log-retain-blocks") || strings.Contains(own, "--sim-profile")
	if !isPruned { // nodeos cannot split a pruned log
		add("blocks-log-stride", fmt.Sprint(BlocksPerStride))
		add("blocks-retained-dir", "retained")
	}
	return lines
}

func withHostNames(t kit.TB, template string) string {
	t.Helper()
	return peerLine.ReplaceAllStringFunc(template, func(line string) string {
		return "p2p-peer-address = " + byHostName(t, peerLine.FindStringSubmatch(line)[1])
	})
}

// Template returns what to write into the template at path, to replace the test's own lines. The setup's lines stay.
func Template(path, own string) string {
	old, _ := os.ReadFile(path) // a missing file has no lines to keep
	kept := ownLines.FindString(Tidy(string(old)))
	return AsSaved(path, kept+ownLines.ReplaceAllString(own, ""))
}
