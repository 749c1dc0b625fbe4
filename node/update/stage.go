package update

import (
	"context"
	"fmt"
	"sync"
	"time"

	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/node/versions"
)

// resolveTimeout limits the lookup of a version's checksum. It is short because an operator is waiting.
const resolveTimeout = 20 * time.Second

// Resolve asks the release source for the checksum that all members must use. As in Stage, an existing or configured
// folder for the tag takes precedence, and needs no checksum.
func (u *Updater) Resolve(ctx context.Context, up fsm.Upgrade) (string, error) {
	req := u.request(up)
	switch {
	case up.SHA256 != "", req.Source == "", up.Tag == versions.Genesis, u.Config().Upgrade.Folders[up.Tag] != "":
		return "", nil
	}
	staged, err := u.versions.Origin(up.Tag)
	if err == nil && staged.SHA256 == "" {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	asset, resolveErr := u.versions.Resolve(ctx, req)
	switch {
	case resolveErr == nil:
		return asset.SHA256, nil
	case err == nil: // already staged, so the source is not needed
		return staged.SHA256, nil
	}
	return "", withHint(resolveErr)
}

func (u *Updater) request(up fsm.Upgrade) versions.Request {
	c := u.Config().Upgrade
	if !c.AutoInstall {
		return versions.Request{Tag: up.Tag, SHA256: up.SHA256}
	}
	return versions.Request{
		Tag: up.Tag, SHA256: up.SHA256, Source: c.Source, Asset: c.Asset, Binary: c.Binary, Checksums: c.Checksums, TokenFile: c.TokenFile,
		ConnectionRetries: c.ConnectionRetries,
	}
}

// Stage installs and checks a version before a switch.
func (u *Updater) Stage(ctx context.Context, up fsm.Upgrade, progress func(percent int, text string)) (string, error) {
	if folder := u.Config().Upgrade.Folders[up.Tag]; folder != "" {
		if err := u.versions.Link(up.Tag, folder); err != nil {
			return "", withHint(err)
		}
	}
	s, err := u.versions.Stage(ctx, u.request(up), func(done, total int64, text string) {
		percent := 0
		if total > 0 {
			percent = int(min(100, done*100/total))
		}
		progress(percent, text)
	})
	if err != nil {
		return "", withHint(err)
	}
	v, err := u.version(up.Tag)
	if err != nil {
		return "", err
	}
	conf, err := u.configOf("")
	if err != nil {
		return "", err
	}
	b, err := conf.build(u.Settings, v) // finds errors before the node is stopped
	if err != nil {
		return "", err
	}
	current, _ := u.version("") // errors are ignored, since the upgrade may be replacing a broken version
	if err := u.checkStateSize(b, conf, current); err != nil {
		return "", err
	}
	u.mu.Lock()
	err = u.checkFolders(conf, v)
	u.mu.Unlock()
	if err != nil {
		return "", err
	}
	note, err := u.runPrechecks(ctx, v, conf)
	if err != nil {
		return "", err
	}
	if note != "" {
		note += "; "
	}
	return note + stagedText(s), nil
}

// runPrechecks runs all of a version's pre-upgrade checks concurrently, because a hard fork's block may be imminent. It
// returns their combined note.
func (u *Updater) runPrechecks(ctx context.Context, v version, conf configuration) (note string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	u.lastFormatTest.Store(nil) // the version's files may have been replaced
	var formats sync.WaitGroup
	formats.Go(func() { u.compatibilityOf(ctx, v.Tag) })
	if note, err = u.checkStart(ctx, u.formatProgram(v), v, conf); err != nil {
		err = fmt.Errorf("%s is refused: %w", v.Tag, err)
		cancel()
	}
	formats.Wait()
	return note, err
}

func stagedText(s versions.Staged) string {
	reported := s.Version
	if reported == "" {
		reported = "the version of node.path"
	}
	text := fmt.Sprintf("%s reports %s (%s)", s.Tag, reported, s.How)
	switch {
	case s.Unchecked:
		text += ", sha256 not checked: the folder was created manually"
	case s.SHA256 != "":
		text += fmt.Sprintf(", sha256 %s (according to %s) of %s", s.SHA256, s.By, s.Source)
	}
	return text
}

// Ready runs the operator's pre-upgrade hook.
func (u *Updater) Ready(ctx context.Context, up fsm.Upgrade) error {
	c := u.Config()
	hook := c.Upgrade.Hook
	if hook == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.Upgrade.HookTimeout.D())
	defer cancel()
	v, _ := u.Node.Monitor.View()
	_, err := child.Hook{Path: hook, Log: u.Log, Env: []string{
		"ROUNDTABLE_TAG=" + up.Tag, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home,
		fmt.Sprintf("ROUNDTABLE_BLOCK=%d", v.Head.Num),
	}}.Run(ctx)
	if err != nil {
		return fmt.Errorf("nothing was stopped, because the hook failed: %w", err)
	}
	u.Log.Info("the hook before an upgrade has run", "hook", hook)
	return nil
}
