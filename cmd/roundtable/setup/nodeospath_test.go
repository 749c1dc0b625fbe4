package setup

import "testing"

func TestNodeosFlagIsRelativeToTheCurrentFolder(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for flag, want := range map[string]string{"./bin/nodeos": dir + "/bin/nodeos", "nodeos": "nodeos", "/a/b": "/a/b"} {
		opts := Options{Home: "home", ID: "m1", Cluster: "c", NoProducer: true, Advertise: "h", Nodeos: flag}
		if err := opts.Check(); err != nil || opts.Nodeos != want {
			t.Errorf("%s: got %s and %v, want %s", flag, opts.Nodeos, err, want)
		}
	}
}
