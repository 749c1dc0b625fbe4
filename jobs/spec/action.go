package spec

import (
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/chain/authority"
	"roundtable/fsm"
	"roundtable/internal/tomlfile"
)

// readActions reads a transaction's actions. The job's command, if any, supplies their missing data.
func readActions(root table, tables []table, s *fsm.JobSpec) {
	var actions []fsm.ActionSpec
	for _, t := range tables {
		a := readAction(t)
		if a.Data == "" && !s.HasProgram {
			a.Data = "{}"
		}
		actions = append(actions, a)
	}
	switch {
	case len(actions) == 0 || len(actions) > fsm.MaxJobActions:
		root.fail("action", "write one [[action]] for each", "a transaction must have 1 to %d actions", fsm.MaxJobActions)
		return
	case s.HasProgram && !slices.ContainsFunc(actions, func(a fsm.ActionSpec) bool { return a.Data == "" }):
		tables[len(tables)-1].refuse("the command supplies the data", "data")
	}
	s.Action = actions[0]
	if len(actions) > 1 {
		s.MoreActions = actions[1:]
	}
}

func readAction(t table) fsm.ActionSpec {
	t.require("account", `"eosio"`)
	t.require("name", `"claimrewards"`)
	t.require("permission", `"myproducer@claim"`)
	t.require("key_file", `"claim.key"`)
	a := fsm.ActionSpec{Account: t.text("account"), Name: t.text("name")}
	checkName(t, "account", a.Account)
	checkName(t, "name", a.Name)

	signers := readSigners(t)
	a.Actor = signers[0].Actor
	a.Permission = signers[0].Permission
	a.KeyFile = signers[0].KeyFile
	if len(signers) > 1 {
		a.Cosigners = signers[1:]
	}
	a.NotYet = t.stringList("not_yet", `["already claimed rewards"]`)
	for _, part := range a.NotYet {
		t.refusePrivateKey("not_yet", part)
		if strings.TrimSpace(part) == "" {
			t.fail("not_yet", "quote part of the contract's message", "an empty string would match every rejection")
		}
	}
	a.Data = t.json("data", chainTimeLayout, true)
	return a
}

// readSigners returns at least one signer. The permissions share one key file, or have one each.
func readSigners(t table) (signers []fsm.Signer) {
	levels := t.oneOrMore("permission", `["payer@cpu", "myproducer@claim"]`)
	files := t.oneOrMore("key_file", `["payer.key", "claim.key"]`)
	if len(files) != 1 && len(files) != len(levels) {
		t.fail("key_file", "specify one file with all keys, or one for each permission",
			"names %d files for %d permissions", len(files), len(levels))
	}
	for i, level := range levels {
		actor, permission, ok := strings.Cut(level, "@")
		switch {
		case !ok:
			t.fail("permission", `for example: "myproducer@claim"`, "must be written as ACCOUNT@PERMISSION")
		case slices.Contains(levels[:i], level):
			t.fail("permission", "remove one of them", "names a permission twice")
		}
		checkName(t, "permission", actor)
		checkName(t, "permission", permission)
		if authority.ControlsAccount(permission) {
			t.fail("permission", "create a permission with a key of its own, and link it to this action only",
				"a job must not sign with %s, which controls the whole account", permission)
		}
		file := files[min(i, len(files)-1)]
		t.refusePrivateKey("key_file", file)
		t.checkPathEnds("key_file", file)
		if !strings.ContainsAny(file, "./") && tomlfile.ResemblesKey(file) {
			t.fail("key_file", `name the file that holds the key, such as "claim.key"`, "looks like a key, not a file name")
		}
		signers = append(signers, fsm.Signer{Actor: actor, Permission: permission, KeyFile: file})
	}
	return signers
}

func checkName(t table, key, name string) {
	if !chain.IsValidName(name) {
		t.fail(key, "a name has up to 12 of the characters a-z, 1-5 and '.'", "%q is not a valid Antelope name",
			shorten(name))
	}
}
