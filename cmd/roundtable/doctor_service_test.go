package main

import (
	"fmt"
	"testing"

	"roundtable/cmd/roundtable/doctor"
)

func TestDoctorFindsEachFileThatTheUnitHides(t *testing.T) {
	for _, setting := range []string{
		"[notify]\nheartbeat_file = %q", "[upgrade]\ntoken_file = %q", "[tls]\nca_key = %q", "[backup]\npre_hook = %q",
		"[backup]\npost_hook = %q", "[backup]\nvolume_driver = %q",
	} {
		t.Run(setting, func(t *testing.T) {
			p := newPatient(t)
			file := p.write("hidden", p.chain.URL)
			p.add(fmt.Sprintf(setting, file))
			p.service("InaccessiblePaths=-" + file)
			p.expect(doctor.Failed, "service", "the unit hides "+file)
		})
	}
}
