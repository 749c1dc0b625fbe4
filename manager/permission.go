package manager

import (
	"bytes"
	"compress/gzip"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
)

// foundingPermitFile is a one-time permission to create ("found") the cluster. init writes it for one member, whose
// manager deletes it once the cluster exists. Without the file, an empty raft folder means that data was lost.
const foundingPermitFile = "found"

const permitText = "One-time permission to found the cluster. " +
	"The manager deletes it when the cluster exists. Never copy it to a member of an existing cluster.\n"

// PermitFounding allows the member in home to create the cluster.
func PermitFounding(home string) error {
	return durable.Write(filepath.Join(home, foundingPermitFile), []byte(permitText))
}

// PermitRestoring is PermitFounding for a cluster that begins with a state. One file has both, so that the permission
// can never be used without the state. That is compressed, because a Kubernetes Secret holds only 1 MiB.
func PermitRestoring(home string, s *fsm.State) error {
	text, err := s.Marshal()
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if _, err := packer.Write(text); err != nil {
		return err
	}
	if err := packer.Close(); err != nil {
		return err
	}
	block := pem.EncodeToMemory(&pem.Block{Type: stateBlock, Bytes: packed.Bytes()})
	return durable.Write(filepath.Join(home, foundingPermitFile), append([]byte(permitText), block...))
}

const stateBlock = "RESTORED STATE"

// restoredState returns the state that PermitRestoring has left in a home, or nil.
func restoredState(home string) (*fsm.State, error) {
	path := filepath.Join(home, foundingPermitFile)
	permit, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !bytes.Contains(permit, []byte(stateBlock))) {
		return nil, nil //nolint:nilnil // a cluster that is not restored begins without a state
	}
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(permit)
	if block == nil {
		return nil, hint.New(path+" is damaged", "repeat roundtable init --restore, with an empty home")
	}
	unpacker, err := gzip.NewReader(bytes.NewReader(block.Bytes))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	text, err := io.ReadAll(unpacker)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return fsm.Unmarshal(text)
}

func mayCreateCluster(home string) (bool, error) {
	_, err := os.Stat(filepath.Join(home, foundingPermitFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// markFounded durably revokes the permission to create the cluster.
func markFounded(home string) error {
	if err := os.Remove(filepath.Join(home, foundingPermitFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.Sync(home)
}
