package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/node/trial"
)

const genesisRunFile = "versions/genesis/run.toml"

func (p *patient) expectRefusal(want string) {
	p.t.Helper()
	if code, _, errs := command("config", "check", "--home", p.home); code != exit.Failed || !strings.Contains(errs, want) {
		p.t.Errorf("got exit code %d and %q, want 1 and %q", code, errs, want)
	}
}

func TestABrokenRunFileIsRefusedAndNamed(t *testing.T) {
	for text, want := range map[string]string{
		"bad\n":                                   "run.toml:1:",
		"[node]\nbinary = 'nodeos\u200b'":         "U+200B",
		"[node]\nconfig = 'overlay.ini\u00a0'":    "U+00A0",
		"[node]\nargs = ['--data-dir=/x']":        "--data-dir is refused",
		"[node]\nargs = ['\u2013verbose-errors']": "U+2013",
		"[node] # note\u2028args = []":            "U+2028",
	} {
		p := newPatient(t)
		p.write(genesisRunFile, text)
		p.expectRefusal(want)
		p.expectRefusal("run.toml")
		p.expect(doctor.Failed, "nodeos config", want)
		p.expectNo(doctor.Failed, "nodeos config", "node.config_template")
	}
}

func TestConfigCheckAcceptsARunFileThatAStartWritesAgain(t *testing.T) {
	p := newPatient(t)
	p.write(genesisRunFile, "")
	mustRun(t, "config", "check", "--home", p.home)
	must(t, os.Remove(filepath.Join(p.home, genesisRunFile)))
	mustRun(t, "config", "check", "--home", p.home)
}

func TestConfigCheckRefusesAProgramThatCannotStart(t *testing.T) {
	for program, want := range map[string]string{
		"#!/bin/sh\r\ntrue\r\n": "Windows line endings",
		"\ufeff#!/bin/sh\n":     "byte order mark",
		"#!/no/such/shell\n":    "interpreter",
	} {
		p := newPatient(t)
		p.write("nodeos", program)
		p.expectRefusal(want)
	}
	p := newPatient(t)
	must(t, os.Chmod(filepath.Join(p.home, "nodeos"), 0o600))
	p.expectRefusal("chmod +x")
}

func TestDoctorFailsAProgramThatCannotPrintItsVersion(t *testing.T) {
	for program, want := range map[string]string{
		"#!/bin/sh\r\ntrue\r\n": "Windows line endings",
		"#!/bin/sh\nexit 3\n":   "could not start again",
	} {
		for _, signs := range []bool{true, false} {
			p := newPatient(t)
			p.host.CheckProgram = trial.CheckProgram
			p.write("nodeos", program)
			if !signs {
				p.edit(`producers = ["bp"]`, "no_producer = true")
				withoutSigner, _, _ := strings.Cut(p.config(), "[signer]")
				p.write("config.toml", withoutSigner)
			}
			p.run(func(*wire.Overview) {})
			p.expect(doctor.Failed, "nodeos", want)
		}
	}
}

func TestConfigCheckNamesACommentThatHidesALine(t *testing.T) {
	p := newPatient(t)
	p.add("# note\u2028[notify]")
	p.expectRefusal("U+2028")
	p = newPatient(t)
	p.write("nodeos.ini", "# note\u2029\u00a0agent-name = x\n")
	p.expectRefusal("U+2029")
}

func TestJobAddNamesACommentThatHidesALine(t *testing.T) {
	p := newPatient(t)
	p.run(func(*wire.Overview) {})
	file := p.write("pay.toml", "# note\u2028every = '1h'\n")
	if code, _, errs := command("job", "add", file, "--home", p.home); code == exit.OK || !strings.Contains(errs, "U+2028") {
		t.Errorf("got exit code %d and %q, want a refusal that names U+2028", code, errs)
	}
}

func TestDetachTakesItsHomeFromTheEnvironment(t *testing.T) {
	home := t.TempDir()
	t.Setenv("ROUNDTABLE_HOME", home)
	if _, _, errs := command("detach"); !strings.Contains(errs, home) {
		t.Errorf("got %q, want an error about %s", errs, home)
	}
}
