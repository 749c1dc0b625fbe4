package k1

import (
	"bytes"
	"testing"
)

func TestKnownTexts(t *testing.T) {
	known := map[string]string{"": "", "\x00\x00": "11", "\x39": "z", "\x3a": "21", "\x00\x0d\x24": "1211"}
	for data, text := range known {
		if got := string(AppendBase58(nil, []byte(data))); got != text {
			t.Errorf("%q is encoded as %q, want %q", data, got, text)
		}
	}
	if _, ok := DecodeBase58("10"); ok {
		t.Error("0 was accepted as a digit")
	}
}

func TestRoundTripOfShortAndLongData(t *testing.T) {
	var data []byte
	for size := range bigIntThreshold + 10 {
		if got, ok := DecodeBase58(string(AppendBase58(nil, data))); !ok || !bytes.Equal(got, data) {
			t.Fatalf("%x came back as %x", data, got)
		}
		data = append(data, byte(size*37))
	}
}
