package keeper

import (
	"encoding/json"
	"testing"
)

// A keeper outlasts upgrades of its manager, so these packets of protocol 1 are frozen.
func TestProtocol1IsStillSpoken(t *testing.T) {
	const node = `"node":{"path":"/usr/bin/nodeos","args":["nodeos","-x"],"env":["A=b"],"setup":"5e","pid":7,` +
		`"started":"2026-01-02T03:04:05Z","stopping":true}`
	for want, packet := range map[kind]string{
		kindHello:  `{"kind":"hello",` + node + `}`,
		kindStart:  `{"kind":"start",` + node + `}`,
		kindPipes:  `{"kind":"pipes"}`,
		kindSignal: `{"kind":"signal",` + node + `,"signal":15}`,
		kindNotify: `{"kind":"notify","text":"READY=1"}`,
		kindGiveUp: `{"kind":"give up"}`,
		kindReply:  `{"kind":"reply","errno":2,"text":"no such file"}`,
		kindExited: `{"kind":"exited","exit":{"code":-1,"signal":9}}`,
	} {
		var m message
		if err := json.Unmarshal([]byte(packet), &m); err != nil || m.Kind != want {
			t.Errorf("%s: got kind %q and error %v, want kind %q", packet, m.Kind, err, want)
		}
		if got, err := json.Marshal(m); err != nil || string(got) != packet {
			t.Errorf("encoded again: got %s and error %v, want %s", got, err, packet)
		}
	}
}

func TestAHelloSaysWhetherTheNodeSurvivedACrash(t *testing.T) {
	for packet, want := range map[string]bool{
		`{"kind":"hello","crashed":true,"node":{"pid":7}}`:                 true,
		`{"kind":"hello","crashed":true,"node":{"pid":7,"stopping":true}}`: false,
		`{"kind":"hello","crashed":true}`:                                  false,
		`{"kind":"hello","node":{"pid":7}}`:                                false,
	} {
		var l Link
		if err := json.Unmarshal([]byte(packet), &l.hello); err != nil {
			t.Fatal(err)
		}
		if got := l.NodeSurvivedCrash(); got != want {
			t.Errorf("%s: got %t, want %t", packet, got, want)
		}
	}
}
