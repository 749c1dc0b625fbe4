package jobs

import (
	"errors"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"roundtable/backup/store"
	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/config/secrets"
	"roundtable/fsm"
	"roundtable/internal/instance"
	"roundtable/internal/stuck"
	"roundtable/jobs/command"
	"roundtable/jobs/spec"
	"roundtable/node/update"
)

// hostSecrets are credential locations that no setting refers to, including those of the host's other instances.
var hostSecrets = []string{
	instance.Default.EnvironmentFile(), "/run/credentials", "/run/secrets", "/var/run/secrets",
	instance.HomesDir, instance.EnvironmentDir,
}

// credentialFileVars are the environment variables that name a file with a repository's credentials.
var credentialFileVars = strings.Fields(`AWS_CONFIG_FILE AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE
	AWS_SHARED_CREDENTIALS_FILE AWS_WEB_IDENTITY_TOKEN_FILE AZURE_CLIENT_CERTIFICATE_PATH AZURE_FEDERATED_TOKEN_FILE
	GOOGLE_APPLICATION_CREDENTIALS`)

// SecretFiles lists the secret files that a configuration refers to. Commands cannot access them, and their contents
// are redacted.
func SecretFiles(c *config.Config) []string {
	files := append(credentials(os.Environ()), secrets.Tagged(c, "file")...)
	for _, r := range stores(c) {
		files = append(files, credentialsIn(r.EnvFile)...)
	}
	return files
}

// lastCredentials holds the result of credentialsIn for each env file.
var lastCredentials sync.Map

// credentialsIn returns the credential files that an env file names, or that it last named if it hangs.
func credentialsIn(envFile string) []string {
	env, err := store.ReadEnv(envFile) // an unusable file gives no credentials to anybody
	if !errors.Is(err, stuck.ErrNoAnswer) {
		lastCredentials.Store(envFile, credentials(env))
	}
	last, _ := lastCredentials.Load(envFile)
	files, _ := last.([]string)
	return files
}

func stores(c *config.Config) []config.Repository {
	readerStore := config.Repository{URL: c.Reader.Store, EnvFile: c.Reader.EnvFile}
	return append(slices.Collect(maps.Values(c.Backup.Repositories)), readerStore)
}

// guard lists the paths to protect from commands.
func guard(c *config.Config, jobsDir string, jobs []fsm.JobSpec) command.Guard {
	g := command.Guard{Jobs: jobsDir, Shared: nodeFiles(c)}
	paths := slices.Concat(hostSecrets, SecretFiles(c),
		[]string{c.Manager.Home, c.File(), c.Node.ConfigDir, c.Node.ConfigTemplate})
	if instance.InUse(instance.DefaultHome) {
		paths = append(paths, instance.DefaultHome)
	}
	if home, err := os.UserHomeDir(); err == nil {
		for _, name := range []string{".aws", ".azure", ".config/gcloud", ".config/roundtable", "eosio-wallet"} {
			paths = append(paths, filepath.Join(home, name))
		}
	}
	for _, r := range stores(c) {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "file" && filepath.IsAbs(u.Path) {
			g.Shared = append(g.Shared, u.Path)
		}
	}
	for _, job := range jobs {
		for _, file := range spec.KeyFiles(job) {
			paths = append(paths, spec.Path(jobsDir, file))
		}
	}
	for _, path := range paths {
		if absolute, err := filepath.Abs(path); err == nil && path != "" {
			g.Secrets = append(g.Secrets, absolute)
		}
	}
	return g
}

// nodeFiles returns the node's program and folders, following its options and symlinks.
func nodeFiles(c *config.Config) []string {
	if !c.HasNode() {
		return []string{c.Node.DataDir}
	}
	next, _ := nodeargs.ReadTemplate(c.Node.ConfigTemplate) // it is optional, and no node starts with an invalid one
	current, _ := nodefiles.LoadDirs(c.Node.ConfigDir, c.Node.DataDir, c.Node.Args)
	planned := nodefiles.DirsOf(c.Node.ConfigDir, c.Node.DataDir, nodeargs.Merge(next, nodeargs.Parse(c.Node.Args)))
	files := append(current.Real(), planned.Real()...)
	if start := previewStart(c); start != nil { // adds the cluster's overlay and the version's options
		files = append(files, nodefiles.DirsOf(c.Node.ConfigDir, start.DataDir, start.Settings()).Real()...)
	}
	if program, err := exec.LookPath(c.Node.Path); err == nil {
		files = append(files, program)
	}
	return files
}

var lastPreviews stuck.Cache[*update.Preview]

// previewStart returns how the node would start, or nil if it would not. The preview looks into the node's folders.
func previewStart(c *config.Config) *update.Preview {
	preview, _ := lastPreviews.Get("the folders of the node in "+c.Node.DataDir, func() *update.Preview {
		start, err := update.PreviewStart(c)
		if err != nil {
			return nil
		}
		return &start
	})
	return preview
}

// credentials returns the credential files that env refers to.
func credentials(env []string) (files []string) {
	for _, entry := range env {
		if name, value, _ := strings.Cut(entry, "="); slices.Contains(credentialFileVars, name) {
			files = append(files, value)
		}
	}
	return files
}
