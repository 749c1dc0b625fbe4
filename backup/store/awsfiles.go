package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"roundtable/internal/textfile"
)

// decodedFiles hands a user's files to the AWS library, which takes only paths, and overlooks a section that follows a
// byte order mark. The copies hold secrets, so they exist only in memory.
type decodedFiles struct{ copies []*os.File }

// paths returns the paths from which to read the files until close is called.
func (d *decodedFiles) paths(files []string) (paths []string, err error) {
	for _, file := range files {
		path, err := d.path(file)
		if err != nil {
			return nil, fmt.Errorf("decode %s: %w", file, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

func (d *decodedFiles) path(file string) (string, error) {
	content, _ := textfile.ReadBytes(file) // the library decides what an unreadable file means
	text, err := textfile.Decode(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	if bytes.Equal(text, content) {
		return file, nil
	}
	fd, err := unix.MemfdCreate("aws", unix.MFD_CLOEXEC)
	if err != nil {
		return "", err
	}
	memory := os.NewFile(uintptr(fd), file)
	d.copies = append(d.copies, memory)
	_, err = memory.Write(text)
	return fmt.Sprintf("/proc/self/fd/%d", fd), err
}

func (d *decodedFiles) close() {
	for _, memory := range d.copies {
		memory.Close()
	}
}

// decode replaces the shared files with ones that the library can read.
func (c *awsCredentials) decode(d *decodedFiles) error {
	var credentialsErr, configErr error
	c.credentialsFiles, credentialsErr = d.paths(c.credentialsFiles)
	c.configFiles, configErr = d.paths(c.configFiles)
	return errors.Join(credentialsErr, configErr)
}

// identityTokenFile is the path of a web identity's token. It is read for each sign-in, since the token is renewed.
type identityTokenFile string

// GetIdentityToken implements stscreds.IdentityTokenRetriever.
func (f identityTokenFile) GetIdentityToken() ([]byte, error) {
	token, err := readNamedFile("AWS_WEB_IDENTITY_TOKEN_FILE", string(f), textfile.ReadTidy)
	return bytes.TrimSpace(token), err
}
