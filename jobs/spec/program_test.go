package spec

import (
	"testing"

	"roundtable/fsm"
)

const transferByCommand = `
[action]
account = "eosio.token"
name = "transfer"
permission = "bp@pay"
key_file = "pay.key"
[command]
`

func TestAProgramIsKnownWithoutItsJobsNameAndFolder(t *testing.T) {
	digest := func(id, dir, command string) string {
		t.Helper()
		job, err := Parse(id, []byte(transferByCommand+command), dir)
		if err != nil {
			t.Fatal(err)
		}
		return job.programDigest(dir)
	}
	want := digest("pay", "/a/jobs.d", "run = ['./pay.sh', 'alice']")
	if got := digest("salary", "/b/jobs.d", "run = ['./pay.sh', 'alice']\nmemory = '2GiB'"); got != want || got == "" {
		t.Errorf("under another name and folder the digest is %q, want %q", got, want)
	}
	for _, command := range []string{"run = ['./pay.sh', 'bob']", "run = ['./pay.sh', 'alice']\nenv = { TO = 'bob' }"} {
		if digest("pay", "/a/jobs.d", command) == want {
			t.Errorf("%s has the same digest", command)
		}
	}
}

func TestAProgramIsStoredOnceTheUpgradeIsFinalized(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		setVersion := func(v uint32) {
			g.Set(func(s *fsm.State) {
				s.Members = map[string]fsm.Member{"a": {ID: "a", EntryVersion: v}, "b": {ID: "b", EntryVersion: v}}
			})
		}
		setVersion(12)
		a.write("pay.toml", transferByCommand+"run = ['echo']")
		g.settle()
		before := g.job("pay")
		if before.Revision == 0 || before.Program != "" {
			t.Fatalf("before finalizing, the job is %+v", before)
		}
		setVersion(fsm.EntryVersion)
		g.expect("a job.put")
		if after := g.job("pay"); after.Program == "" || after.Revision != before.Revision {
			t.Errorf("after finalizing, the job is %+v", after)
		}
	})
}
