package attach

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// memberAt is a cluster that only knows where its member's node answers.
type memberAt struct {
	Cluster
	address string
}

func (m memberAt) State(context.Context) (State, error) {
	return State{NodeAPI: Endpoint{Address: m.address}}, nil
}

func TestDetachChecksTheOldProgram(t *testing.T) {
	sim := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	nodeos := func(version, build string) string {
		return fmt.Sprintf("#!/bin/sh\nexec %s --sim-calibration 0s --sim-version %s --sim-build %s \"$@\"\n", sim, version, build)
	}
	const refused = "refused: "
	for name, c := range map[string]struct {
		old, image string
		newImage   string // what the nodeos of a container that was recreated from another image prints; "!" if it fails
		start      string // the command that starts the container, if attach does not use its engine
		want       []string
	}{
		"the same version":  {old: nodeos("v1.2.2", "a"), want: []string{"!nodeos"}},
		"an older one":      {old: nodeos("v1.2.1", "a"), want: []string{"v1.2.2", "v1.2.1", "can read", "!" + refused}},
		"another format":    {old: nodeos("v1.1.5", "b"), want: []string{refused, "v1.2.2", "v1.1.5", "install nodeos v1.2.2"}},
		"another build":     {old: nodeos("v1.2.2", "b"), want: []string{refused, "cannot read the state"}},
		"removed":           {want: []string{refused, "does not run", "--nodeos PATH"}},
		"a missing library": {old: "#!/bin/sh\nexit 127\n", want: []string{refused, "does not run"}},
		"Windows newlines":  {old: "#!/bin/sh\r\n", want: []string{refused, "does not run", "!cannot tell"}},
		"no trial":          {old: "#!/bin/sh\necho v1.2.1\n", want: []string{"v1.2.1", refused + "cannot tell"}},
		"a container": {
			old: nodeos("v1.2.2", "a"), image: "v1.1.5", want: []string{"v1.1.5", "container bp", refused + "cannot tell"},
		},
		"a container that a command starts": {
			old: nodeos("v1.2.2", "a"), image: "v1.1.5", start: "docker start bp",
			want: []string{"v1.1.5", "container bp", refused + "cannot tell"},
		},
		"a container of the same version": {old: nodeos("v1.1.5", "b"), image: "v1.2.2", want: []string{"!" + refused}},
		"a container from a newer image": {
			old: nodeos("v1.2.2", "a"), image: "v1.2.2", newImage: "v2.0.0", want: []string{"v2.0.0", refused + "cannot tell"},
		},
		"a container from the image of the running version": {
			old: nodeos("v1.1.5", "b"), image: "v1.1.5", newImage: "v1.2.2", want: []string{"!" + refused},
		},
		"a container from an image that does not tell": {
			old: nodeos("v1.2.2", "a"), image: "v1.2.2", newImage: "!", want: []string{refused + "cannot tell", "--nodeos PATH"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, producerINI)
			m.runAsTester()
			r := m.plan().record
			m.link("proc/41/exe", m.write("bin/nodeos", nodeos("v1.2.2", "a")))
			m.write("data/roundtable.lock", `{"child":{"pid":41,"start":100}}`)
			if r.Program = filepath.Join(m.dir, "old"); c.old != "" {
				m.write("old", c.old)
			}
			if r.Image = c.image; c.image != "" {
				r.Owner = Owner{Container: "1", Name: "bp", Engine: "docker"}
				m.answers["docker inspect"] = `[{"Name":"/bp"}]`
			}
			if c.start != "" {
				r.Owner = Owner{Start: c.start}
			}
			if c.newImage != "" {
				m.answers["docker inspect"] = `[{"Id":"2","Name":"/bp","Image":"sha256:new"}]`
				m.answers["docker run"] = c.newImage
			}
			var said strings.Builder
			s := &Steps{System: m.system, Cluster: memberAt{address: "127.0.0.1:" + m.port}}
			s.Say = func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
			err := s.CheckOldProgram(t.Context(), r)
			if p, ok := errors.AsType[*Problem](err); ok {
				s.Say(refused+"%s; %s", p.Text, p.Hint)
			} else {
				must(t, err)
			}
			m.contains(said.String(), c.want...)
		})
	}
}

func TestTheRecordHasTheProgramThatTheOldNodeStarts(t *testing.T) {
	m := newMachine(t, producerINI)
	m.contains(m.plan().record.Program, "DIR/bin/nodeos")
	m.options.Program = m.write("bin/wrapper", fakeNodeos)
	m.contains(m.plan().record.Program, "DIR/bin/wrapper")
	m.options.Program = filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	m.chain.change(func() { m.chain.version = "" }) // whichever it is
	m.contains(m.plan().record.Program, "DIR/bin/nodeos")
}
