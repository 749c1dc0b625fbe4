package update

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/kube"
	"roundtable/internal/logkey"
	"roundtable/internal/textfile"
	"roundtable/node"
)

// A template in a Kubernetes ConfigMap is watched through the API. While the API server is unreachable, its last
// response stays in effect. The last valid content is copied to the home, so a start never waits for Kubernetes unless
// the node has never had a configuration.

// configMapState is the last known state of the ConfigMap in node.config_map.
type configMapState struct {
	file    string // the copy in the home; each ConfigMap has its own
	text    []byte // nil until this process has read the ConfigMap
	problem string // why the ConfigMap cannot be read now, or ""
}

// template returns the operator's config.ini lines, and the config.toml key that names their source. The caller holds
// u.mu.
func (u *Updater) template() (text, key string, err error) {
	file, key := u.Config().Template()
	if file == "" {
		return "", key, nil
	}
	m, remote := u.Config().TemplateMap()
	var b []byte
	if remote && u.configMapState.file == file && u.configMapState.text != nil {
		b, err = textfile.Decode(u.configMapState.text)
	} else if b, err = textfile.Read(file); remote && errors.Is(err, fs.ErrNotExist) {
		err = &unreadError{m, u.configMapState.problem}
	}
	if err != nil {
		return "", key, fmt.Errorf("%s: %w", key, err)
	}
	return string(b), key, nil
}

// unreadError means that the ConfigMap has not been read yet.
type unreadError struct {
	of      kube.ConfigMap
	problem string
}

func (e *unreadError) Error() string {
	if e.problem == "" {
		return fmt.Sprintf("%s is being read", e.of)
	}
	return fmt.Sprintf("%s cannot be read: %s", e.of, e.problem)
}

// saveConfigMap saves a copy of the ConfigMap's validated content. The caller holds u.mu, or nothing is running yet.
func (u *Updater) saveConfigMap() error {
	file, _ := u.Config().Template()
	if u.configMapState.text == nil || u.configMapState.file != file {
		return nil
	}
	if old, err := os.ReadFile(file); err == nil && bytes.Equal(old, u.configMapState.text) {
		return nil
	}
	if err := durable.Write(file, u.configMapState.text); err != nil {
		return fmt.Errorf("node.config_map: %w", err)
	}
	return nil
}

// FollowMap watches the ConfigMap in node.config_map, if any, until ctx ends. It is separate from Run so that a first
// start need not wait for the cluster.
func (u *Updater) FollowMap(ctx context.Context) {
	for ctx.Err() == nil {
		file, _ := u.Config().Template()
		followCtx, stop := context.WithCancel(ctx)
		var wg sync.WaitGroup
		if m, ok := u.Config().TemplateMap(); ok {
			wg.Go(func() {
				u.pod.Follow(followCtx, m, func(text []byte, err error) { u.updateConfigMap(m, file, text, err) })
			})
		}
		for same := true; same; {
			select {
			case <-u.templateMoved:
				now, _ := u.Config().Template()
				same = now == file
			case <-ctx.Done():
				same = false
			}
		}
		stop()
		wg.Wait()
		if ctx.Err() == nil {
			u.forgetConfigMap()
		}
	}
}

// forgetConfigMap drops what is known about a ConfigMap that is no longer watched, and ends its alert.
func (u *Updater) forgetConfigMap() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.configMapState = configMapState{}
	u.unreadable.Store(false)
}

// firstResponseTimeout is how long the node's first start waits for the API server before reporting the delay.
const firstResponseTimeout = 5 * time.Second

// awaitConfigMap waits for the API server's first response if the node has never had a configuration.
func (u *Updater) awaitConfigMap(ctx context.Context) {
	u.mu.Lock()
	first := u.configs.Adopted == ""
	u.mu.Unlock()
	if !first {
		return
	}
	select {
	case <-u.configMapAnswered:
	case <-time.After(firstResponseTimeout):
	case <-ctx.Done():
	}
}

// updateConfigMap records an update from the API server, and makes Run check it immediately. Unlike a file, a ConfigMap
// is never seen half written.
func (u *Updater) updateConfigMap(m kube.ConfigMap, file string, text []byte, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.configMapState.file != file {
		u.configMapState = configMapState{file: file}
	}
	select {
	case <-u.configMapAnswered:
	default:
		close(u.configMapAnswered)
	}
	before := u.configMapState
	u.configMapState.problem = ""
	if err != nil {
		u.configMapState.problem = err.Error()
	} else {
		u.configMapState.text = append([]byte{}, text...) // never nil
	}
	if u.configMapState.problem != before.problem {
		u.reportConfigMap(m, err)
	}
	if before.text == nil || (err == nil && !bytes.Equal(before.text, text)) {
		select {
		case u.configMapChanged <- struct{}{}:
		default:
		}
	}
}

// reportConfigMap notifies the operator that the ConfigMap has become unreadable, or readable again. The caller holds
// u.mu.
func (u *Updater) reportConfigMap(m kube.ConfigMap, err error) {
	u.unreadable.Store(false)
	if err == nil {
		u.Log.Info("ConfigMap is readable again", "of", m)
		return
	}
	u.Log.Warn("ConfigMap cannot be read", "of", m, logkey.Reason, err)
	var known *kube.Error
	// Raise an alarm only if an operator must act. checkDisk reports missing content.
	if _, _, templateErr := u.template(); templateErr == nil && errors.As(err, &known) && known.Hint != "" {
		u.unreadable.Store(true)
		u.alarm("config", fsm.CauseConfigMapUnreadable, "node.config_map: the last known text counts: "+err.Error())
	}
}

// adoptFirstConfig selects the first configuration for a node that is waiting for its ConfigMap. The caller holds u.mu.
func (u *Updater) adoptFirstConfig() error {
	if u.configs.Adopted != "" {
		return nil
	}
	why := func() string {
		if _, _, err := u.read(u.configs.Overlay, u.adopted, version{}); err != nil {
			return reason(err)
		}
		return ""
	}
	if text := why(); text != "" {
		return &node.HeldError{Cause: node.CauseNoConfig, Text: text, Why: func() string {
			u.mu.Lock()
			defer u.mu.Unlock()
			return why()
		}}
	}
	return u.open()
}
