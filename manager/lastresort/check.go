package lastresort

import (
	"context"
	"errors"
	"fmt"

	"roundtable/internal/redact"
)

// Check tests the outside APIs and the key once, without sending anything. It returns the APIs' errors and the key's
// error separately. It must not be called on a running Switch.
func (s *Switch) Check(ctx context.Context) (apis, key error) {
	var usable []*watcher
	for _, url := range s.cfg.APIs {
		api, err := s.connect(url)
		if err != nil {
			return err, nil
		}
		defer api.Close()
		w := &watcher{host: redact.URLHost(url), api: api, chainID: s.cfg.ChainID, now: s.cfg.Now}
		if _, err := w.currentInfo(ctx); err != nil {
			apis = errors.Join(apis, fmt.Errorf("%s: %w", w.host, err))
			continue
		}
		usable = append(usable, w)
	}
	if len(usable) == 0 {
		return apis, fmt.Errorf("no outside API is usable: %w", apis)
	}
	_, key = s.authorize(ctx, usable)
	return apis, key
}
