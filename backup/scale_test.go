package backup_test

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// slowStore has a latency for each request and lists a thousand objects at a time, like an object store. In a synctest
// bubble, an operation's duration shows how many sequential requests it made.
type slowStore struct {
	*backuptest.Memory
	made map[string]func() []byte // large objects, generated when they are read
	mu   sync.Mutex
	size map[string]int64 // their sizes
	read atomic.Int64     // bytes
}

const (
	latency = 20 * time.Millisecond
	page    = 1000
)

func (d *slowStore) Put(ctx context.Context, name string, body []byte) error {
	time.Sleep(latency)
	return d.Memory.Put(ctx, name, body)
}

func (d *slowStore) Get(ctx context.Context, name string) (body []byte, err error) {
	time.Sleep(latency)
	d.mu.Lock()
	_, large := d.size[name]
	d.mu.Unlock()
	if large {
		body = d.made[name]()
	} else if body, err = d.Memory.Get(ctx, name); err != nil {
		return nil, err
	}
	d.read.Add(int64(len(body)))
	return body, nil
}

func (d *slowStore) Delete(ctx context.Context, name string) error {
	time.Sleep(latency)
	d.mu.Lock()
	delete(d.size, name)
	d.mu.Unlock()
	return d.Memory.Delete(ctx, name)
}

func (d *slowStore) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		var all []backup.Object
		d.mu.Lock()
		for name, size := range d.size {
			if strings.HasPrefix(name, prefix) {
				all = append(all, backup.Object{Name: name, Size: size, Modified: time.Now()})
			}
		}
		d.mu.Unlock()
		for o, err := range d.Memory.List(ctx, prefix) {
			if err != nil {
				yield(o, err)
				return
			}
			all = append(all, o)
		}
		time.Sleep(latency)
		for i, o := range all {
			if i > 0 && i%page == 0 {
				time.Sleep(latency)
			}
			if !yield(o, nil) {
				return
			}
		}
	}
}

// cost is the cost of an operation.
type cost struct {
	rounds int64 // sequential round trips
	read   int64 // bytes
}

func (d *slowStore) measure(do func()) cost {
	begun, read := time.Now(), d.read.Load()
	do()
	return cost{int64((time.Since(begun) + latency - 1) / latency), d.read.Load() - read}
}

// TestManyLargeBackups lists and sweeps a repository of one-terabyte incremental backups. Neither operation takes time
// per backup or per byte, and the sweep removes exactly the unreferenced objects.
func TestManyLargeBackups(t *testing.T) {
	const shared, own = 65_000, 5
	backups := 1000
	if testing.Short() {
		backups = 20
	}
	synctest.Test(t, func(t *testing.T) {
		s := &slowStore{Memory: &backuptest.Memory{}, made: map[string]func() []byte{}, size: map[string]int64{}}
		r := open(t, s, backup.Options{Create: true})
		many := backup.NewMany(r, "base", shared)
		for i := range shared {
			s.Set(fmt.Sprintf("packs/base/%08d", i+1), []byte("pack"))
		}
		var keep, drop []string
		for i := range backups {
			id := fmt.Sprintf("b%04d", i)
			s.made["manifests/"+id] = func() []byte { return many.Manifest(id, int64(i+1), own) }
			object := s.made["manifests/"+id]()
			s.size["manifests/"+id] = int64(len(object))
			s.Set("summaries/"+id, many.Summary(id, int64(i+1), own, object))
			for n := range own {
				s.Set(fmt.Sprintf("packs/%s/%08d", id, n+1), []byte("pack"))
			}
			for n := range 7 {
				s.Set(fmt.Sprintf("tables/%s/%08d", id, n+1), []byte("table"))
			}
			if i%2 == 0 {
				keep = append(keep, id)
			} else {
				drop = append(drop, id)
			}
		}
		if size := s.size["manifests/b0000"]; size < 2<<20 {
			t.Fatalf("a manifest of %d bytes is not that of a terabyte", size)
		}
		var list []backup.Info
		var err error
		listed := s.measure(func() { list, err = r.List(t.Context()) })
		if err != nil || len(list) != backups || list[7].ID != "b0007" || !slices.Equal(list[7].Bases, []string{"base"}) {
			t.Fatalf("%d listed, %v", len(list), err)
		}
		if listed.rounds > 50 || listed.read > int64(backups)<<10 {
			t.Errorf("the list took %+v", listed)
		}
		var swept backup.Swept
		idle := s.measure(func() { swept, err = r.Sweep(t.Context(), backup.Keep{Keep: append(slices.Clone(keep), drop...)}, nil) })
		if err != nil || swept.Packs+swept.Manifests+swept.Pending+swept.Failed > 0 {
			t.Fatalf("%+v, %v", swept, err)
		}
		if idle.rounds > 150 || idle.read > int64(backups)<<10 {
			t.Errorf("a sweep that removes nothing took %+v", idle)
		}
		busy := s.measure(func() { swept, err = r.Sweep(t.Context(), backup.Keep{Keep: keep, Drop: drop}, nil) })
		if err != nil || swept.Manifests != len(drop) || swept.Packs != len(drop)*(own+7) || swept.Failed > 0 || len(swept.Gone) != len(drop) {
			t.Fatalf("%+v, %v", swept, err)
		}
		if busy.rounds > 400 || busy.read > int64(backups)<<10 {
			t.Errorf("a sweep of half of them took %+v", busy)
		}
		left := map[string]int{}
		for _, name := range s.Names() {
			at, id, _ := strings.Cut(name, "/")
			id, _, _ = strings.Cut(id, "/")
			if left[at]++; slices.Contains(drop, id) {
				t.Fatalf("%s is left", name)
			}
		}
		if left["packs"] != shared+len(keep)*own || left["tables"] != len(keep)*7 || left["summaries"] != len(keep) || len(s.size) != len(keep) {
			t.Errorf("left are %v, and %d manifests", left, len(s.size))
		}
		t.Logf("list %+v, sweep of nothing %+v, of half %+v", listed, idle, busy)
	})
}

// TestSummaries: listing and sweeping give the same results with, without, and with damaged summaries. A sweep writes
// the summaries that an older program omitted, and removes those that it left behind.
func TestSummaries(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		s := &backuptest.Memory{}
		o.PackBytes = 8000
		r := open(t, s, o)
		src := backup.Source{Dir: tiny(t), Meta: meta("a")}
		commitBackup(t, r, "one", src)
		appendTo(t, src.Dir+"/blocks/blocks.log", noise(3, 2000))
		src.Bases = []string{"one"}
		src.Meta.Created++
		commitBackup(t, r, "two", src)
		want, err := r.List(t.Context())
		if err != nil || len(want) != 2 || len(want[1].Bases) != 1 {
			t.Fatalf("%+v, %v", want, err)
		}
		for _, i := range want {
			if info, err := r.Info(t.Context(), i.ID); err != nil || fmt.Sprint(info) != fmt.Sprint(i) {
				t.Errorf("listed is %+v, the manifest says %+v, %v", i, info, err)
			}
		}
		whole := s.Body("summaries/two")
		for name, body := range map[string][]byte{"none": nil, "torn": whole[:len(whole)-1], "another's": s.Body("summaries/one"), "empty": {}} {
			s := s.Clone()
			s.Set("summaries/two", body)
			s.Set("summaries/swept-by-an-older-program", whole)
			r := open(t, s, o)
			if got, err := r.List(t.Context()); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s: %+v, %v", name, got, err)
			}
			if swept := sweep(t, r, backup.Keep{Keep: []string{"two"}, Drop: []string{"one"}}); !slices.Equal(swept.Gone, []string{"one"}) {
				t.Errorf("%s: %+v", name, swept)
			}
			if err := r.Verify(t.Context(), "two", nil); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			s.Hook(func(operation, name string) error {
				if operation == "get" && strings.HasPrefix(name, "manifests/") {
					t.Errorf("%s: after the sweep %s is read for a list", name, name)
				}
				return nil
			})
			if got, err := r.List(t.Context()); err != nil || len(got) != 1 || got[0].ID != "two" {
				t.Errorf("%s: after the sweep %+v, %v", name, got, err)
			}
			left := slices.DeleteFunc(s.Names(), func(n string) bool { return !strings.HasPrefix(n, "summaries/") })
			if !slices.Equal(left, []string{"summaries/two"}) {
				t.Errorf("%s: left are %q", name, left)
			}
		}
	})
}
