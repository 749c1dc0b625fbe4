package follow

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"roundtable/internal/durable"
	"roundtable/internal/writeback"
	"roundtable/node/reader/internal/deepmind"
)

// abiFile stores the checkpoint's ABIs. New ABIs are appended, and the checkpoint records how much of the file is
// durable. Once many ABIs are obsolete, the live ones are written to a second file, which takes over.
type abiFile struct {
	abiExtent
	folder  Folder
	catalog *deepmind.Catalog
}

// abiExtent identifies a prefix of one of the two ABI files.
type abiExtent struct {
	Second bool
	Size   int64
	Sum    uint32
}

// Write adds p to the extent's size and checksum.
func (e *abiExtent) Write(p []byte) (int, error) {
	e.Size, e.Sum = e.Size+int64(len(p)), crc32.Update(e.Sum, crc32.IEEETable, p)
	return len(p), nil
}

func newABIFile(f Folder) *abiFile { return &abiFile{folder: f, catalog: new(deepmind.Catalog)} }

func (a *abiFile) path(second bool) string {
	if second {
		return a.folder.path("abis-b")
	}
	return a.folder.path("abis-a")
}

// read loads the catalog from the extent.
func (a *abiFile) read() error {
	file, err := os.Open(a.path(a.Second))
	if err != nil {
		return err
	}
	defer file.Close()
	found := abiExtent{Second: a.Second}
	a.catalog, err = deepmind.ReadCatalog(io.TeeReader(io.LimitReader(file, a.Size), &found))
	if err == nil && found != a.abiExtent {
		err = errors.New("it is damaged")
	}
	if err != nil {
		return fmt.Errorf("its ABIs in %s: %w", file.Name(), err)
	}
	return nil
}

// save makes the decoder's new ABIs durable, and returns the rest of its state.
func (a *abiFile) save(decoder *deepmind.Decoder) ([]byte, error) {
	if a.catalog.Wasteful() {
		a.abiExtent = abiExtent{Second: !a.Second}
		a.catalog = new(deepmind.Catalog)
	}
	file, err := os.OpenFile(a.path(a.Second), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var state bytes.Buffer
	before := a.Size
	end := io.NewOffsetWriter(writeback.To(file), before)
	if err := decoder.Save(&state, io.MultiWriter(end, &a.abiExtent), a.catalog); err != nil {
		return nil, err
	}
	if a.Size > before {
		err = file.Sync()
	}
	if before == 0 {
		err = errors.Join(err, durable.Sync(string(a.folder)))
	}
	return state.Bytes(), err
}

// removeOther deletes the file that the checkpoint no longer needs.
func (a *abiFile) removeOther() {
	_ = os.Remove(a.path(!a.Second)) // usually there is none, and at worst it wastes space
}
