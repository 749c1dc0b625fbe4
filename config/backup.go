package config

import (
	"errors"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"

	"roundtable/backup/store"
	"roundtable/internal/fsutil"
	"roundtable/internal/stuck"
	"roundtable/internal/textfile"
	"roundtable/node/source"
)

// Backup controls this node's backups, retention and restores. Command flags and API requests can override some keys.
type Backup struct {
	// repository to use if a request names none; default: the first by name
	Repository string `toml:"repository" change:"live" shared:"repositories"`
	// how many segments to process, and packs to transfer, at the same time; 0: one segment per CPU, up to 4, and
	// 8 packs. Each pack takes about 32 MiB of memory
	Parallel  int      `toml:"parallel" change:"live"`
	StepLimit Duration `toml:"step_limit" change:"live"` // how long a step may make no progress; at most 168h
	// directory for `roundtable backup verify --trial`; it needs room for a backup and its state; default: backup/scratch in
	// the home
	Scratch string `toml:"scratch" change:"live"`
	// how long to keep data replaced by a restore; 0s: until the node is healthy again
	KeepOld Duration `toml:"keep_old" change:"live"`
	// executable run before a backup or restore stops anything; if it fails, the step fails and nothing is stopped
	PreHook string `toml:"pre_hook" change:"live" secret:"program"`
	// executable run afterward; if it fails, an alarm is raised
	PostHook string `toml:"post_hook" change:"live" secret:"program"`
	// kill either hook after this long, which counts as a failure
	HookTimeout Duration `toml:"hook_timeout" change:"live"`
	// executable that snapshots the node's volume to minimize downtime; see deploy/volume
	VolumeDriver string `toml:"volume_driver" change:"live" secret:"program"`
	// when to restore a backup if nodeos' database is dirty: `last` (if the host has no snapshot and cannot replay, or
	// if local recovery is much slower), `first` (also instead of any replay) or `off`
	AutoRestore string `toml:"auto_restore" change:"manager"`
	// how long the node of `roundtable backup verify --trial` may take to start without its state growing
	TrialLimit Duration `toml:"trial_limit" change:"live"`
	// how long a chain snapshot may make no progress, such as while waiting for its block to become irreversible
	SnapshotTimeout Duration `toml:"snapshot_timeout" change:"live"`
	// see below
	Repositories map[string]Repository `toml:"repositories" change:"live"`
}

// Repository is one backup repository. Give it the same NAME on all members. A backup expires if no keep rule covers
// it. Without keep rules, all backups are kept.
type Repository struct {
	// `file:///folder`, `s3://bucket/prefix?region=...&endpoint=...`, `gs://bucket/prefix` or
	// `azblob://container/prefix`
	URL string `toml:"url" secret:"url" shared:"repositories"`
	// file with [credentials](#backup-credentials) as NAME=value lines in shell syntax, mode 0600
	EnvFile string `toml:"env_file" secret:"file" shared:"credentials"`
	// file with the age identities that encrypt and decrypt backups (see `roundtable backup keygen`), mode 0600, the
	// same on all members; default: not encrypted
	EncryptionKeyFile string `toml:"encryption_key_file" secret:"file" shared:"encryption"`
	// extra age recipients, such as an offline key; cannot be added later; post-quantum if encryption_key_file is
	Recipients []string `toml:"recipients" shared:"encryption"`
	// keep the newest N backups of each kind
	KeepLast int `toml:"keep_last" shared:"retention"`
	// keep the newest backup of each of the last N days that have a backup
	KeepDaily int `toml:"keep_daily" shared:"retention"`
	// keep the newest backup of each of the last N weeks that have a backup
	KeepWeekly int `toml:"keep_weekly" shared:"retention"`
	// keep the newest backup of each of the last N months that have a backup
	KeepMonthly int `toml:"keep_monthly" shared:"retention"`
	// keep all backups up to this age
	KeepWithin Duration `toml:"keep_within" shared:"retention"`
	// expire the oldest backups kept by the other rules until the rest fit within this size; a `snapshot` counts with
	// all the data that it needs, a `data` backup only with what it added to the repository
	KeepBytes Size `toml:"keep_bytes" shared:"retention"`
	// upload rate limit in bytes per second, such as "20MiB"; if set, uploads do not yield to other traffic; default:
	// no limit
	UploadLimit   Size `toml:"upload_limit"`
	DownloadLimit Size `toml:"download_limit"` // the same for downloads; default: no limit
	// marks another cluster's repository, which [bootstrap] reads instead of backup.repository; nothing is written to
	// it
	ReadOnly bool `toml:"read_only"`
}

// Bootstrap sets a node's initial data. It never replaces the data of a node that has a state: `roundtable backup
// restore` does that. Set one of `backup`, `snapshot`, `archive`, `script` and `genesis`, or an `archive` of blocks with
// its `snapshot` file. `latest` may join any of them: it comes after a new `backup` or `snapshot`, and before the
// others. A node whose data was deleted prefers a newer snapshot or backup of its own. If a source fails,
// the node stays stopped, and the manager raises an alarm with the reason and retries. finalizers/ is never touched.
//
// Changes are live while the node waits for data.
//
// An interrupted download resumes. It is kept in restore/ in the data directory until it is unpacked, and leaves 1 GiB
// of the disk free, or more if nodeos requires it. When space runs low, the parts that are already unpacked are freed,
// so the disk need not hold the download and its contents at once.
type Bootstrap struct {
	Backup string `toml:"backup" change:"live"` // ID of a backup in backup.repository
	// path or https:// URL of a chain snapshot (.bin, .bin.zst, .bin.gz, .tar.gz, ...), or a snapshot backup's ID
	Snapshot string `toml:"snapshot" change:"live" secret:"url"`
	Latest   bool   `toml:"latest" change:"live"`               // use this chain's newest snapshot in backup.repository; the node waits until there is a repository
	Archive  string `toml:"archive" change:"live" secret:"url"` // path or https:// URL of a data directory archive (.tar.zst, .tar.gz, .tar.xz, .tar)
	// checksum of `archive` (required if that is a URL) or, without an archive, of the `snapshot` file
	SHA256 string `toml:"sha256" change:"live"`
	// executable that writes the node's data to $ROUNDTABLE_FOLDER
	Script string `toml:"script" change:"live" secret:"program"`
	// the chain's genesis.json
	Genesis string `toml:"genesis" change:"live" secret:"url"`
}

// SnapshotFile reports whether Snapshot is a path or URL rather than a backup ID.
func (b Bootstrap) SnapshotFile() bool {
	return b.Snapshot != "" && !backupIDPattern.MatchString(b.Snapshot)
}

// SnapshotSHA256 returns the snapshot file's checksum, or "" if it is unknown.
func (b Bootstrap) SnapshotSHA256() string {
	if b.Archive != "" {
		return ""
	}
	return b.SHA256
}

// Values of backup.auto_restore.
const (
	RestoreLast  = "last"
	RestoreFirst = "first"
	RestoreOff   = "off"
)

const (
	maxTaskTimeout  = 7 * 24 * time.Hour // equals fsm.MaxTask
	repositoriesKey = "backup.repositories"
)

// RepositoryNames returns the configured repositories' names, the default first.
func (b Backup) RepositoryNames() []string {
	names := slices.Sorted(maps.Keys(b.Repositories))
	if i := slices.Index(names, b.Repository); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, b.Repository)
	}
	return names
}

var (
	repositoryPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	digestPattern     = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)
	backupIDPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,63}$`)
)

// Writable returns RepositoryNames without the read-only ones.
func (b Backup) Writable() []string {
	return slices.DeleteFunc(b.RepositoryNames(), func(name string) bool { return b.Repositories[name].ReadOnly })
}

func (c *Config) fillBackup(resolve func(p *string, defaultPath ...string)) {
	b := &c.Backup
	resolve(&b.Scratch, "backup", "scratch")
	for _, p := range []*string{&b.PreHook, &b.PostHook, &b.VolumeDriver, &c.Bootstrap.Script} {
		resolve(p)
	}
	b.Repositories = maps.Clone(b.Repositories)
	for name, r := range b.Repositories {
		resolve(&r.EnvFile)
		resolve(&r.EncryptionKeyFile)
		b.Repositories[name] = r
	}
	if own := b.Writable(); b.Repository == "" && len(own) > 0 {
		b.Repository = own[0]
	}
	if c.Bootstrap.SnapshotFile() && !strings.Contains(c.Bootstrap.Snapshot, "://") {
		resolve(&c.Bootstrap.Snapshot)
	}
	for _, p := range []*string{&c.Bootstrap.Archive, &c.Bootstrap.Genesis} {
		if !strings.Contains(*p, "://") { // leave URLs intact, so that their secrets can be found
			resolve(p)
		}
	}
}

func (c *Config) checkBackup(found *problems) {
	b := c.Backup
	if _, ok := b.Repositories[b.Repository]; b.Repository != "" && !ok {
		hint := "add a section [" + repositoriesKey + "." + b.Repository + "] with its url"
		if n := Nearest(b.Repository, slices.Sorted(maps.Keys(b.Repositories))); n != "" {
			hint = "did you mean " + n + "?"
		}
		found.add(c, "backup.repository", hint, "there is no such repository")
	}
	c.checkRange(found, "backup.parallel", b.Parallel, 0, 64, "the default, 0, transfers 8 packs at a time")
	limits := []struct {
		key         string
		d           Duration
		least, most time.Duration
		hint        string
	}{
		{"backup.step_limit", b.StepLimit, time.Minute, maxTaskTimeout, "the default is 6h"},
		{"backup.keep_old", b.KeepOld, 0, 365 * 24 * time.Hour, "the default is 24h"},
		{"backup.hook_timeout", b.HookTimeout, time.Second, maxStepTimeout, "the default is 5m"},
		{"backup.trial_limit", b.TrialLimit, time.Second, maxTaskTimeout, "the default is 30m"},
		{"backup.snapshot_timeout", b.SnapshotTimeout, time.Second, maxTaskTimeout, "the default is 15m"},
	}
	for _, l := range limits {
		if l.d.D() < l.least || l.d.D() > l.most {
			found.add(c, l.key, l.hint, "must be %s to %s", l.least, l.most)
		}
	}
	c.checkOneOf(found, "backup.auto_restore", b.AutoRestore, RestoreLast, RestoreFirst, RestoreOff)
	for _, name := range slices.Sorted(maps.Keys(b.Repositories)) {
		c.checkRepository(found, name, b.Repositories[name])
	}
}

var schemes = []string{"file", "s3", "gs", "azblob"}

func (c *Config) checkRepository(found *problems, name string, r Repository) {
	at := func(key string) string { return repositoriesKey + "." + name + "." + key }
	if !repositoryPattern.MatchString(name) {
		found.add(c, repositoriesKey+"."+name, "use 1 to 63 lowercase letters, digits and dashes", "is not a valid repository name")
	}
	c.checkStoreURL(found, at("url"), r.URL)
	if r.EncryptionKeyFile == "" && len(r.Recipients) > 0 {
		found.add(c, at("recipients"), "set encryption_key_file too: a member must be able to read its own backups",
			"are set without encryption_key_file")
	}
	for _, text := range r.Recipients {
		if _, err := age.ParseRecipients(strings.NewReader(text)); err != nil {
			found.add(c, at("recipients"), "an age recipient begins with age1: `roundtable backup keygen` shows it", "%.12q... is not an age recipient", text)
		}
	}
	for key, n := range map[string]int{"keep_last": r.KeepLast, "keep_daily": r.KeepDaily, "keep_weekly": r.KeepWeekly, "keep_monthly": r.KeepMonthly} {
		c.checkRange(found, at(key), n, 0, 10_000, "leave it out to turn this rule off")
	}
}

func (c *Config) checkStoreURL(found *problems, key, address string) {
	const forms = "write file:///folder, s3://bucket/prefix, gs://bucket/prefix or azblob://container/prefix"
	u, err := url.Parse(address)
	switch {
	case address == "":
		found.add(c, key, forms, "is missing")
	case err != nil:
		found.add(c, key, forms, "is not a URL")
	case !slices.Contains(schemes, u.Scheme):
		hint := forms
		if n := Nearest(u.Scheme, schemes); n != "" {
			hint = "did you mean " + n + "://?"
		}
		found.add(c, key, hint, "has an unsupported URL scheme")
	case u.Scheme == "file" && (u.Host != "" || !path.IsAbs(u.Path)):
		found.add(c, key, "write file:// followed by the full path, such as file:///var/backups",
			"does not name a folder")
	case u.Scheme != "file" && u.Host == "":
		found.add(c, key, "put the bucket name after ://", "does not name a bucket")
	default:
		if err := store.CheckURL(address); err != nil {
			found.add(c, key, store.Hint(err), "%v", err)
		}
	}
}

// Missing reports files named in [backup] that are absent or unusable. These problems block neither startup nor a
// configuration change, because a node that has data needs none of the files, and an operation that needs one fails.
func (c *Config) Missing() error {
	var found problems
	b := c.Backup
	for key, file := range map[string]string{"backup.pre_hook": b.PreHook, "backup.post_hook": b.PostHook, "backup.volume_driver": b.VolumeDriver} {
		if file != "" && c.checkAnswers(&found, key, file) {
			c.checkExecutable(&found, key, file)
			c.checkNotWritable(&found, [2]string{key, file})
		}
	}
	for name, r := range b.Repositories {
		at := repositoriesKey + "." + name + "."
		if err := store.CheckS3Parameters(r.URL); err != nil {
			found.add(c, at+"url", "correct this parameter: the repository cannot be opened with it", "%v", err)
		}
		if r.EnvFile != "" && c.checkAnswers(&found, at+"env_file", r.EnvFile) {
			before := len(found)
			c.checkReadable(&found, at+"env_file", r.EnvFile, true)
			if _, err := store.ReadEnv(r.EnvFile); err != nil && len(found) == before {
				found.add(c, at+"env_file", store.Hint(err), "%v", err)
			}
		}
		if r.EncryptionKeyFile == "" || !c.checkAnswers(&found, at+"encryption_key_file", r.EncryptionKeyFile) {
			continue
		}
		before := len(found)
		c.checkReadable(&found, at+"encryption_key_file", r.EncryptionKeyFile, true)
		if len(found) > before {
			continue
		}
		var keys []age.Identity
		text, err := ReadKey(r.EncryptionKeyFile)
		if err == nil {
			text = string(textfile.Tidy([]byte(text)))
			keys, err = age.ParseIdentities(strings.NewReader(text))
		}
		switch {
		case errors.Is(err, textfile.ErrEncoding):
			found.add(c, at+"encryption_key_file", "check that this is the right file", "%v", err)
		case err != nil:
			found.add(c, at+"encryption_key_file", "create one with: roundtable backup keygen",
				"%v", textfile.Explain(errors.New("is not an age identity file"), text))
		case mixesKeyTypes(keys, r.Recipients):
			found.add(c, at+"recipients",
				"use only post-quantum keys (age1pq1...), or none, here and in encryption_key_file; "+
					"roundtable backup keygen --classic makes the other kind",
				"mix post-quantum and classic keys, which age does not support")
		}
	}
	return found.join()
}

// mixesKeyTypes reports whether a repository mixes post-quantum and classic keys.
func mixesKeyTypes(keys []age.Identity, recipients []string) bool {
	quantum := 0
	all := len(keys)
	for _, k := range keys {
		if _, ok := k.(*age.HybridIdentity); ok {
			quantum++
		}
	}
	for _, text := range recipients {
		more, _ := age.ParseRecipients(strings.NewReader(text)) // already validated
		all += len(more)
		for _, r := range more {
			if _, ok := r.(*age.HybridRecipient); ok {
				quantum++
			}
		}
	}
	return quantum > 0 && quantum < all
}

// ReadKey reads an encryption_key_file, which must be private to its owner. Errors never include the key.
func ReadKey(file string) (string, error) {
	info, err := stuck.Stat(file)
	if err != nil {
		return "", &fs.PathError{Op: "cannot open", Path: "it", Err: errors.Unwrap(err)} // the path may be a pasted key
	}
	if err := fsutil.CheckPrivate(file, info); err != nil {
		return "", err
	}
	text, err := stuck.Try(file, func() ([]byte, error) { return textfile.Read(file) })
	return string(text), err
}

// checkAnswers reports whether a file's file system answers. Only backups need the file, so it must hold up neither a
// start nor a reload.
func (c *Config) checkAnswers(found *problems, key, file string) bool {
	_, err := stuck.Try(file, func() (struct{}, error) {
		// Unlike a stat, an open is not answered from a network share's cache.
		if f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
			_ = f.Close()
		}
		return struct{}{}, nil
	})
	if err != nil {
		found.add(c, key, stuck.Hint, "%v", err)
	}
	return err == nil
}

// checkFetchURL validates a value that may be a URL. It returns the scheme of a valid HTTP(S) URL, and "" otherwise.
func (c *Config) checkFetchURL(found *problems, key, value, ending string) (scheme string) {
	scheme, _, isURL := strings.Cut(value, "://")
	if !isURL {
		return ""
	}
	if u, err := url.Parse(value); err != nil || u.Host == "" || (scheme != "https" && scheme != "http") {
		found.add(c, key, "write https://HOST/FILE"+ending+", or a path; percent-encode / ? # and % in a password",
			"is not a URL that can be fetched")
		return ""
	}
	return scheme
}

// checkBootstrap does not check that the files exist, since a node that has data must start without them.
func (c *Config) checkBootstrap(found *problems) {
	b := c.Bootstrap
	needs := func(key, value string) {
		if value != "" && len(c.Backup.Repositories) == 0 {
			found.add(c, key, "add a section ["+repositoriesKey+".NAME] with its url", "needs a backup repository, and none is configured")
		}
	}
	if b.Backup != "" && !backupIDPattern.MatchString(b.Backup) {
		found.add(c, "bootstrap.backup", "`roundtable backup list` shows the ids", "is not a valid backup id")
	}
	needs("bootstrap.backup", b.Backup)
	if !b.SnapshotFile() {
		needs("bootstrap.snapshot", b.Snapshot)
	}
	if b.SHA256 != "" && !digestPattern.MatchString(b.SHA256) {
		found.add(c, "bootstrap.sha256", "sha256sum FILE shows it: 64 hex digits", "is not a SHA-256 checksum")
	}
	if b.SHA256 != "" && b.Archive == "" && !b.SnapshotFile() {
		found.add(c, "bootstrap.archive", "set it to the archive's path or URL, or remove bootstrap.sha256",
			"is missing, although bootstrap.sha256 is set")
	}
	if scheme := c.checkFetchURL(found, "bootstrap.archive", b.Archive, ".tar.zst"); scheme != "" && b.SHA256 == "" {
		found.add(c, "bootstrap.sha256", "give the archive's SHA-256, from a source that you trust", "is missing: a downloaded archive must have a checksum")
	}
	c.checkFetchURL(found, "bootstrap.snapshot", b.Snapshot, ".bin.zst")
	if _, err := source.Parse(b.Snapshot, b.SnapshotSHA256()); errors.Is(err, source.ErrUnprotected) {
		found.add(c, "bootstrap.snapshot", "write https://, or give the SHA-256 of the file", "%v", err)
	}
	if b.Backup != "" && b.Snapshot != "" {
		found.add(c, "bootstrap.snapshot", "set only one of them", "bootstrap.backup is also set")
	}
}

// checkOneBootstrapSource finds the sources that a node would pass over for an earlier one. bootstrap.latest is not
// among them, because it gives way while the repository is empty.
func (c *Config) checkOneBootstrapSource(found *problems) {
	b := c.Bootstrap
	first := ""
	for _, s := range []struct{ key, value string }{
		{"bootstrap.backup", b.Backup}, {"bootstrap.snapshot", b.Snapshot}, {"bootstrap.archive", b.Archive},
		{"bootstrap.script", b.Script}, {"bootstrap.genesis", b.Genesis},
	} {
		switch {
		case s.value == "":
		case first == "":
			first = s.key
		case s.key == "bootstrap.archive" && b.SnapshotFile(): // the blocks and their snapshot
		default:
			found.add(c, s.key, "set only one of them", "is not used, because %s is also set", first)
		}
	}
}
