package source

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// strictParser matches the calls that fail on a byte order mark or a trailing space.
var strictParser = regexp.MustCompile(`pem\.Decode\(|AppendCertsFromPEM\(|X509KeyPair\(|age\.ParseIdentities\(|` +
	`toml\.NewDecoder\(|textfile\.Read(All)?Bytes\(`)

// decoder matches the calls of package textfile that decode. Its other functions only limit a size.
var decoder = regexp.MustCompile(`textfile\.(Decode|DecodeTidy|NewReader|Read|ReadAll|ReadTidy|Tidy)\b`)

// readsRaw lists the files that need no decoding, with the reason.
var readsRaw = map[string]string{
	"api/join_repeat.go":               "a request comes from a program",
	"manager/permission.go":            "the permission is ours",
	"node/attach/guard.go":             "the guard file is ours",
	"node/attach/keys.go":              "gate.ParseKeys decodes",
	"node/attach/record.go":            "the record is ours",
	"node/attach/untrusted.go":         "the guard file and the drop-in are ours",
	"cmd/roundtable/setup/all.go":      "it copies bytes, and gate.ParseKeys decodes",
	"cmd/roundtable/setup/attach.go":   "gate.ParseKeys and security.ParseCertificates decode",
	"cmd/roundtable/setup/copy.go":     "it copies bytes",
	"api/alert/alert.go":               "the file is built in",
	"internal/kube/pod.go":             "the kubelet writes the files",
	"manager/reach.go":                 "security.LoadCA decodes",
	"internal/security/certmanager.go": "an issued certificate comes from a program",
	"internal/tomlfile/tomlfile.go":    "it is given text, and reads no file",
	"internal/security/request.go":     "a request comes from a program",
	"internal/watch/watch.go":          "it detects any change",
}

// notForUsers are the folders whose programs read no file of a user, or only through package config.
var notForUsers = []string{"test", "drill", "docs", "cmd/simnodeos", "backup/runner", "internal/textfile"}

func TestFilesOfUsersAreDecoded(t *testing.T) {
	for _, s := range sources(t) {
		exempt := slices.ContainsFunc(notForUsers, func(folder string) bool { return within(s.dir, folder) })
		if s.isTest || exempt || readsRaw[s.file] != "" {
			continue
		}
		text := kit.ReadFile(t, filepath.Join("../..", s.file))
		if strings.Contains(text, "tls.LoadX509KeyPair(") {
			t.Errorf("%s: got tls.LoadX509KeyPair, want textfile.ReadTidy and tls.X509KeyPair", s.file)
		}
		decodes := decoder.MatchString(text)
		if call := strictParser.FindString(text); call != "" && !decodes {
			t.Errorf("%s: got %s...) on raw bytes, want textfile.Read, or a reason in readsRaw", s.file, call)
		}
	}
}
