package chainname

import "testing"

func TestNames(t *testing.T) {
	for text, want := range map[string]uint64{"eosio": 0x5530ea0000000000, "zzzzzzzzzzzzj": 1<<64 - 1, ".1": 1 << 54} {
		if got, ok := Parse(text); !ok || got != want || !Valid(text) || string(Append(nil, want)) != text {
			t.Errorf("%q is %#x, %v; %#x is %q", text, got, ok, want, Append(nil, want))
		}
	}
	for _, text := range []string{"", "a.", "A", "a6", "zzzzzzzzzzzzk", "aaaaaaaaaaaaaa"} {
		if Valid(text) {
			t.Errorf("%q is valid", text)
		}
	}
}
