package transfer

import "testing"

func TestBetweenShowsDropsAndNoSecret(t *testing.T) {
	const (
		first  = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3\n"
		second = "5HpHagT65TZzG1PH3CSu63k8DbpvD8s5ip4nEB3kEsreAnchuDf\n"
	)
	for _, c := range []struct{ name, before, after, want string }{
		{"keys", first + second, second, "drop    key = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"},
		{"keys", first + second, second + first, ""},
		{"backup.key", "AGE-SECRET-KEY-1A\n", "AGE-SECRET-KEY-1B\n", "drop    backup key = ***\nadd     backup key = ***"},
		{
			"nodeos.ini", "max-clients = 9\ndb-password = x\n", "max-clients = 8\n",
			"drop    db-password = ***\nchange  max-clients = 9 -> 8",
		},
		{"s3.env", "A_KEY=x\nexport B_KEY=y\n", "A_KEY=z\n", "drop    B_KEY = ***\nchange  A_KEY = *** -> ***"},
		{
			"config.toml", "[node]\ncpu = 1\npeers = ['a', 'b']\n", "[node]\npeers = ['b']\n",
			"drop    node.cpu = 1\ndrop    node.peers = ***",
		},
		{"job.toml", "[command]\nrun = ['a', 'b']\n", "[command]\nrun = ['a']\n", "change  command.run = *** -> ***"},
		{"config.toml", "not TOML", "a = 1\n", ""},
		{"webhook", "https://a/secret", "https://b/secret", ""},
	} {
		if got := FileDifference(c.name, []byte(c.before), []byte(c.after)).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
