package update

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/node/finalizer"
)

func TestATemplateWithoutTheNodesKey(t *testing.T) {
	const next = "max-clients = 7\n"
	retired := map[string]string{"nodeos.ini": finalizer.RetireLine(blsKey)}
	for name, tc := range map[string]struct {
		files      map[string]string
		registered map[string]bool
		active     map[string]bool
		alarm      string // "": the configuration is offered
		removed    bool   // by a restart of the manager, which cannot ask the chain
	}{
		"registered":     {registered: map[string]bool{blsKey: true}, alarm: "is registered"},
		"unknown":        {alarm: "may be registered"},
		"not registered": {registered: map[string]bool{blsKey: false}},
		"replaced": {
			files: map[string]string{"nodeos.ini": "signature-provider = PUB_BLS_n=KEY:PVT_BLS_n"}, alarm: "may be registered",
		},
		"retired":            {files: retired, active: map[string]bool{blsKey: false}},
		"retired but active": {files: retired, active: map[string]bool{blsKey: true}, alarm: "actfinkey"},
		"retired, no answer": {files: retired, alarm: "may still be active"},
		"given up": {
			files: map[string]string{"nodeos.ini": "# retire " + blsKey + " even if active"}, removed: true,
		},
		"moved to the key file":   {files: map[string]string{finalizer.File: blsLine}},
		"made by an earlier init": {files: map[string]string{"finalizer.json": `{"key": "` + blsKey + `"}`}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newIdleRig(t)
			r.earlierRelease()
			u := r.prepare()
			r.Template(next)
			for file, text := range tc.files {
				r.File(file, text)
			}
			_, previewed := CheckTemplate(t.Context(), r.Cfg, time.Now())
			if asksChain := tc.registered != nil || tc.active != nil; !asksChain && (previewed == nil) != (tc.alarm == "") {
				t.Errorf("got %v from a preview, want it to agree with the alarm %q", previewed, tc.alarm)
			}
			u.removed.registered, u.removed.active = tc.registered, tc.active
			u.checkDisk()
			offered, alarms := u.View().OfferedConfig != "", strings.Join(r.Alarms(), "\n")
			if offered != (tc.alarm == "") || !strings.Contains(alarms, tc.alarm) || strings.Contains(alarms, "PVT") {
				t.Errorf("got offered = %v with alarms %q, want the alarm %q", offered, alarms, tc.alarm)
			}
			if r.prepare(); slices.Contains(r.nodeKeys(), blsKey) == tc.removed {
				t.Errorf("after a restart: got keys %q, want removed = %v", r.nodeKeys(), tc.removed)
			}
			var kept []byte
			if copies, _ := filepath.Glob(filepath.Join(r.Cfg.Manager.Home, "replaced", "*")); len(copies) > 0 {
				kept, _ = os.ReadFile(copies[0])
			}
			if strings.Contains(string(kept), strings.TrimSpace(blsLine)) != tc.removed {
				t.Errorf("got %q in replaced/, want the key's line there = %v", kept, tc.removed)
			}
		})
	}
}

func TestAnEarlierReleasesKeyMovesToTheKeyFile(t *testing.T) {
	r := newIdleRig(t)
	r.earlierRelease()
	r.File("finalizer.json", `{"key": "`+blsKey+`"}`)
	u := r.prepare()
	r.Template("max-clients = 7")
	u.checkDisk()
	template, _, err := u.template()
	inTemplate := slices.Contains(finalizer.Keys(template), blsKey)
	inFile := fsutil.IsPresent(filepath.Join(r.Cfg.Manager.Home, finalizer.File))
	if err != nil || inTemplate || !inFile || u.View().OfferedConfig == "" {
		t.Errorf("got in template = %v, in file = %v, offer %q, %v; want the key only in the file, and an offer",
			inTemplate, inFile, u.View().OfferedConfig, err)
	}
}
