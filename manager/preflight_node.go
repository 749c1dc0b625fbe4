package manager

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/update"
)

// checkNode refuses what a manager would reject in the node's configuration.
func (p *preflight) checkNode(ctx context.Context) error {
	c := p.cfg
	if !c.HasNode() {
		return nil
	}
	if err := update.CheckRecords(c); err != nil {
		return p.problem("manager.home", err, "")
	}
	if err := update.CheckStart(c); err != nil {
		message, advice := hint.Split(err)
		return &config.Problem{File: "the node's program", Message: message, Hint: advice}
	}
	if err := checkDataFolders(c); err != nil {
		return err
	}
	return p.checkTemplate(ctx)
}

// checkDataFolders rejects a file with which the service would not start, because the node would miss its data.
func checkDataFolders(c *config.Config) error {
	refusal, refused := errors.AsType[*node.ConfigError](update.CheckFolders(c))
	if !refused {
		return nil
	}
	if _, err := update.PreviewStart(c); err == nil { // a start also applies the edits of nodeos.ini
		return nil
	}
	return &config.Problem{File: c.File(), Key: refusal.Key, Message: refusal.Text, Hint: refusal.Hint}
}

// checkTemplate rejects a nodeos.ini that the manager rejects. That is only a doubt if the chain could not be asked, or
// if config.toml is a candidate outside the home, which may come with a new nodeos.ini.
func (p *preflight) checkTemplate(ctx context.Context) error {
	c := p.cfg
	certain, err := update.CheckTemplate(ctx, c, p.now)
	if err == nil || !certain {
		if startErr := checkNextStart(c); startErr != nil {
			certain = true
			err = startErr
		}
	}
	refusal, refused := errors.AsType[*node.ConfigError](err)
	if !refused {
		return nil
	}
	template, _ := c.Template()
	problem := &config.Problem{File: cmp.Or(template, c.File()), Key: refusal.Key, Message: refusal.Text, Hint: refusal.Hint}
	isCandidate := p.occasion == AtConfigCheck && !fsutil.SamePath(configDir(c), c.Manager.Home)
	if certain && !isCandidate {
		return problem
	}
	p.Doubts = append(p.Doubts, problem)
	return nil
}

// checkNextStart returns the refusal of a node's first configuration, and later that of an option such as blocks-dir,
// with which the node would miss its data. update.CheckTemplate judges the other edits.
func checkNextStart(c *config.Config) error {
	_, err := update.PreviewStart(c)
	refusal, refused := errors.AsType[*node.ConfigError](err)
	if refused && (strings.HasSuffix(refusal.Key, "-dir") || !update.HasConfiguration(c)) {
		return refusal
	}
	return nil
}
