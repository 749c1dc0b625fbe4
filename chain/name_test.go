package chain

import "testing"

func TestNames(t *testing.T) {
	for text, want := range map[string]uint64{"eosio": 0x5530ea0000000000, "zzzzzzzzzzzzj": 1<<64 - 1, ".1": 1 << 54} {
		if got, ok := ParseName(text); !ok || got != want || !IsValidName(text) || string(AppendName(nil, want)) != text {
			t.Errorf("%q is %#x, %v; %#x is %q", text, got, ok, want, AppendName(nil, want))
		}
	}
	for _, text := range []string{"", "a.", "A", "a6", "zzzzzzzzzzzzk", "aaaaaaaaaaaaaa"} {
		if IsValidName(text) {
			t.Errorf("%q is valid", text)
		}
	}
}
