package doctor

import (
	"cmp"
	"errors"

	"roundtable/config"
	"roundtable/internal/lib/hint"
	"roundtable/internal/lib/redact"
	"roundtable/node/gate"
)

// CheckKeyFiles checks the private keys that a manager needs to start.
func CheckKeyFiles(c *config.Config) (err error) {
	if c.MaySign() && c.Signer.Kind == "file" {
		err = CheckKeyFile(c, "signer.key_file", c.Signer.KeyFile)
	}
	if c.MaySign() && c.Finalizer.KeyFile != "" {
		err = errors.Join(err, CheckKeyFile(c, "finalizer.key_file", c.Finalizer.KeyFile))
	}
	return err
}

// CheckKeyFile returns a *config.Problem if the file that a setting points to has no usable private keys.
func CheckKeyFile(c *config.Config, setting, path string) error {
	err := redact.CheckPath(path)
	if err == nil {
		_, err = gate.ReadKeys(path)
	}
	if err == nil {
		return nil
	}
	message, advice := hint.Split(err)
	return &config.Problem{
		File: c.File(), Key: setting, Message: message,
		Hint: cmp.Or(advice, "install the private key with roundtable home put FILE"),
	}
}
