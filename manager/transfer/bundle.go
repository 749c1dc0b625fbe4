// Package transfer copies the settings that members share from one home to another: Export packs them, Prepare checks
// them against the other home, and Plan.Apply writes them. All of it runs as the home's owner.
package transfer

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"time"

	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

const (
	blockType     = "ROUNDTABLE SETTINGS"
	formatVersion = "1"
	maxContent    = 32 << 20       // total for all files
	maxExport     = 2 * maxContent // files are base64-encoded twice
)

// bundle is the content of an export.
type bundle struct {
	Member       string    `json:"member"`
	Partial      bool      `json:"partial,omitempty"` // only some groups were requested
	Repositories []string  `json:"repositories"`
	Settings     []setting `json:"settings"`
	Jobs         []file    `json:"jobs"`
}

type setting struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`           // a string, number or list, also valid as TOML
	File  *file           `json:"file,omitempty"`  // the file that the value refers to
	Named []file          `json:"named,omitempty"` // files that File refers to, such as a CA certificate
}

type file struct {
	// Path is relative to the home or, for bundle.Jobs, to the jobs folder. It is absolute if another file references
	// it by absolute path.
	Path       string    `json:"path"`
	Content    []byte    `json:"content"`
	Executable bool      `json:"executable,omitempty"`
	Modified   time.Time `json:"modified"`
}

// ciphers derives a cipher from each gossip key, so that only the cluster's members can read or create an export. A
// cluster without TLS has no secret, so its key depends only on its name.
func ciphers(c *config.Config) (list []cipher.AEAD, err error) {
	secrets := [][]byte{make([]byte, security.GossipKeySize)}
	if !c.Plain() {
		text, err := textfile.Read(c.TLS.GossipKey)
		if err == nil {
			secrets, err = security.ParseGossipKeys(text)
		}
		if err != nil {
			return nil, hint.New("tls.gossip_key cannot be read",
				"the host must have joined the cluster; see: roundtable config check")
		}
	}
	for _, secret := range secrets {
		key, err := hkdf.Key(sha256.New, secret, []byte(c.Cluster.Name), blockType, 32)
		if err != nil {
			return nil, err
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, err
		}
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, err
		}
		list = append(list, aead)
	}
	return list, nil
}

// seal encrypts a bundle and encodes it as PEM, which survives a login banner and changed line endings.
func (b *bundle) seal(c *config.Config) ([]byte, error) {
	keys, err := ciphers(c)
	if err != nil {
		return nil, err
	}
	plain, err := marshal(b)
	if err != nil {
		return nil, err
	}
	block := &pem.Block{
		Type: blockType, Bytes: keys[0].Seal(nil, nil, plain, nil),
		Headers: map[string]string{"Version": formatVersion, "Cluster": c.Cluster.Name},
	}
	block.Headers["Checksum"] = checksum(block)
	return pem.EncodeToMemory(block), nil
}

// checksum distinguishes corruption from a wrong key, which the cipher alone cannot do.
func checksum(block *pem.Block) string {
	return fmt.Sprintf("%x", sha256.Sum256(append([]byte(block.Headers["Cluster"]), block.Bytes...)))
}

func marshal(b *bundle) ([]byte, error) {
	var text bytes.Buffer
	err := newEncoder(&text).Encode(b)
	return text.Bytes(), err
}

// newEncoder returns an encoder that does not escape the & in URLs.
func newEncoder(w io.Writer) *json.Encoder {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder
}

const upgradeHint = "run the same version of Roundtable on both hosts"

func readBundle(c *config.Config, r io.Reader) (*bundle, error) {
	const retryHint = "on the other host, run: roundtable home export | ssh HOST roundtable home import"
	text, err := io.ReadAll(io.LimitReader(r, maxExport+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxExport {
		return nil, hint.New(fmt.Sprintf("the input is larger than %d MiB, the limit for an export", maxExport>>20),
			retryHint)
	}
	text, err = textfile.DecodeTidy(text)
	if err != nil {
		return nil, hint.With(fmt.Errorf("the input is not an export: %w", err), retryHint)
	}
	block, _ := pem.Decode(text)
	switch {
	case len(text) == 0:
		return nil, hint.New("the input is empty", "fix any errors that the export reported, and "+retryHint)
	case !bytes.Contains(text, []byte(blockType)):
		return nil, hint.New("the input is not an export", retryHint)
	case block == nil || block.Type != blockType || block.Headers["Checksum"] != checksum(block):
		return nil, hint.New("the export is damaged or incomplete", retryHint)
	case block.Headers["Version"] != formatVersion:
		return nil, hint.New("the export has an unknown format", upgradeHint)
	}
	keys, err := ciphers(c)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if plain, err := key.Open(nil, nil, block.Bytes, nil); err == nil {
			b := new(bundle)
			return b, json.Unmarshal(plain, b)
		}
	}
	err = fmt.Errorf("the export is from another cluster, %.64q; this one is %q", block.Headers["Cluster"], c.Cluster.Name)
	if block.Headers["Cluster"] == c.Cluster.Name {
		err = errors.New("the export is from another cluster of the same name, or older than the gossip key")
	}
	return nil, hint.With(err, "export on a member of this cluster; if the host has several instances, add --instance")
}
