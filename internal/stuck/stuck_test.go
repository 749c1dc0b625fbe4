package stuck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/stuck/stucktest"
)

func TestCallWaitsForWorkThatObeysItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		got, err := Call(ctx, "work", time.Minute, func() (string, error) {
			<-ctx.Done()
			time.Sleep(time.Second)
			return "tidied up", nil
		})
		if got != "tidied up" || err != nil || len(Abandoned()) != 0 {
			t.Errorf("got %q, %v and the abandoned calls %v, want the work's own result", got, err, Abandoned())
		}
	})
}

func TestAPathThatHangsCostsFewThreadsAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		var started atomic.Int32
		read := func() (int, error) {
			started.Add(1)
			<-answer
			return 7, nil
		}
		for range 24 * 60 {
			_, err := Try("/share", read)
			if failed, ok := errors.AsType[*fs.PathError](err); !ok || !errors.Is(failed, ErrNoAnswer) {
				t.Fatalf("got %v, want a path error for ErrNoAnswer", err)
			}
			time.Sleep(time.Minute)
		}
		if got := started.Load(); got < 2 || got > 15+maxRemountRetries {
			t.Errorf("got %d calls in a day, want retries at doubling intervals", got)
		}
		if got := Abandoned(); len(got) != 1 || got[0].Name != "/share" {
			t.Errorf("got the abandoned calls %v, want /share", got)
		}
		if _, err := Try("/disk", func() (int, error) { return 0, nil }); err != nil {
			t.Errorf("got %v for another path, want no error", err)
		}
		close(answer)
		synctest.Wait()
		if got, err := Try("/share", read); got != 7 || err != nil || len(Abandoned()) != 0 {
			t.Errorf("got %d, %v and the abandoned calls %v, want 7 and none", got, err, Abandoned())
		}
	})
}

func TestCacheStandsInWithTheLastAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan string)
		hang := func() string { return <-answer }
		var c Cache[string]
		c.Get("/seen", func() string { return "target" })
		if got, known := c.Get("/seen", hang); got != "target" || !known {
			t.Errorf("got %q, %t, want the last answer", got, known)
		}
		if got, known := c.Get("/unseen", hang); known {
			t.Errorf("got %q for a path that never answered, want it unknown", got)
		}
		close(answer)
		synctest.Wait()
	})
}

func TestAPanicContinuesInTheCaller(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.HasPrefix(got, "bug") {
			t.Errorf("got the panic %q, want bug", got)
		}
	}()
	_, _ = Try("/disk", func() (int, error) { panic("bug") })
}

func TestAPathAnswersAgainOnceItsShareIsReplaced(t *testing.T) {
	dir := t.TempDir()
	stucktest.Mount(t, dir)
	stat := func() (fs.FileInfo, error) { return os.Stat(dir) }
	if _, err := Try(dir, stat); !errors.Is(err, ErrNoAnswer) {
		t.Fatalf("got %v, want %v", err, ErrNoAnswer)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }()
	if _, err := Try(dir, stat); err != nil || len(Abandoned()) != 0 {
		t.Errorf("got %v and the abandoned calls %v, want neither", err, Abandoned())
	}
}
