package spec

import "testing"

func TestAProgramIsKnownWithoutItsJobsNameAndFolder(t *testing.T) {
	digest := func(id, dir, command string) string {
		t.Helper()
		const action = "[action]\naccount = 'eosio.token'\nname = 'transfer'\npermission = 'bp@pay'\nkey_file = 'pay.key'\n"
		job, err := Parse(id, []byte(action+"[command]\n"+command), dir)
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
