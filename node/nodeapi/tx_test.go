package nodeapi

import (
	"errors"
	"testing"
	"time"

	"roundtable/chain/k1"
)

// A transfer packed by cleos and signed by keosd with the development key, recorded on a real nodeos.
const (
	recordedPacked    = "12f1006b16002faf4326000000000100a6823403ea3055000000572d3ccdcd010000000000ea305500000000a8ed3232270000000000ea30550000000000000e3d10270000000000000453595300000000066d656d6f203000"
	recordedID        = "79014433a5fe492211fb5901d8a5bdd71da4849e2c9d408660211e60304632ac"
	recordedSignature = "SIG_K1_KW6Bax17Uznm7rbGBWBANEqzK4MQBDGZtgTGArtwRRtcvYV1WXJFkEqBLiZW8bAAB1rr2Qkv7dVK6hWqACYJPV9hkvfiKc"
	recordedChain     = "7dcc4041ab8a8123162fdfd340bf47583524beda87c89377ee3e467e7284d87c"
	recordedBlock     = "00000016ec3c65c82faf4326af8a03e320d6c54c202452c791071621864931a3"
	devPrivate        = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
)

func info() Info {
	at := time.Unix(0x6b00f112, 0).Add(-30*time.Second + 500*time.Millisecond) // a head's time has half seconds, an expiration does not
	return Info{ChainID: recordedChain, LIBID: recordedBlock, HeadTime: Time{Time: at}}
}

func transfer(t *testing.T) Action {
	t.Helper()
	var p Packer
	p.Name("eosio")
	p.Name("bob")
	p.Uint64(10000)
	p.Raw([]byte("\x04SYS\x00\x00\x00\x00"))
	p.String("memo 0")
	data, err := p.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return Action{Account: "eosio.token", Name: "transfer", Auth: []Permission{{"eosio", "active"}}, Data: data}
}

func TestSignAsRecorded(t *testing.T) {
	key, err := k1.ParsePrivate(devPrivate)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Sign(info(), 30*time.Second, key, transfer(t))
	if err != nil {
		t.Fatal(err)
	}
	if got.Packed != recordedPacked {
		t.Errorf("packed\n%s, recorded\n%s", got.Packed, recordedPacked)
	}
	if got.ID != recordedID || got.Signatures[0] != recordedSignature || got.Expires.Unix() != 0x6b00f112 {
		t.Errorf("got %+v", got)
	}
}

func TestNames(t *testing.T) {
	for text, want := range map[Name]uint64{
		"eosio": 0x5530ea0000000000, "active": 0x3232eda800000000, "eosio.token": 0x5530ea033482a600, "bob": 0x3d0e000000000000, // recorded
		"zzzzzzzzzzzz": 0xfffffffffffffff0, "1": 1 << 59,
	} {
		if got, err := text.Value(); err != nil || got != want {
			t.Errorf("%s: %x, %v; want %x", text, got, err, want)
		}
	}
	for _, text := range []Name{"", "Eosio", "bp6", "thirteenchars", "bp.", "b p", "bp\n", "bü"} {
		if _, err := text.Value(); !errors.Is(err, ErrName) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestSignRefuses(t *testing.T) {
	key, err := k1.ParsePrivate(devPrivate)
	if err != nil {
		t.Fatal(err)
	}
	bad := transfer(t)
	bad.Auth = []Permission{{"eosio", "Active"}}
	if _, err := Sign(info(), time.Minute, key, bad); !errors.Is(err, ErrName) {
		t.Errorf("a permission that is no name: %v", err)
	}
	for _, i := range []Info{{}, {ChainID: recordedChain}, {ChainID: recordedChain, LIBID: "00"}, {ChainID: "x", LIBID: recordedBlock}} {
		if _, err := Sign(i, time.Minute, key, transfer(t)); err == nil {
			t.Errorf("signed for %+v", i)
		}
	}
}
