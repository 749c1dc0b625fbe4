package attach

import (
	"context"
	"errors"
	"path/filepath"
	"time"
)

// replacedImage returns the old node's container if its image may differ from the one whose version was recorded.
// Otherwise it returns nil.
func (s *System) replacedImage(ctx context.Context, r *Record) (*container, error) {
	if r.Owner.Container == "" || r.Image == "" { // the copy on this host stands for the image
		return nil, nil
	}
	c, err := s.findContainer(ctx, r)
	if err != nil {
		return nil, err
	}
	isSame := c.ID == r.Owner.Container || (r.ImageID != "" && c.Image == r.ImageID)
	if isSame {
		return nil, nil
	}
	return c, nil
}

// imageVersion asks the nodeos in a container's image for its version, in a temporary container without any mounts.
func (s *System) imageVersion(ctx context.Context, engine string, c *container) (string, error) {
	const limit = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	program := "nodeos"
	if filepath.Base(c.Path) == program {
		program = c.Path
	}
	out, err := s.Run(ctx, engine, "run", "--rm", "--network", "none", "--entrypoint", program, c.Image, "--full-version")
	if err != nil {
		return "", err
	}
	version := releaseVersion(out)
	if version == "" {
		return "", errors.New("it prints no version")
	}
	return version, nil
}
