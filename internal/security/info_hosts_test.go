package security

import "testing"

func TestACertificateIsValidForTheHostsThatAClientAccepts(t *testing.T) {
	info := Info{Hosts: []string{"*.bp.example.org", "API.example.org", "2001:db8::1"}}
	for host, want := range map[string]bool{
		"m1.bp.example.org": true, "api.example.org": true, "2001:db8:0::1": true,
		"bp.example.org": false, "a.m1.bp.example.org": false, "2001:db8::2": false,
	} {
		if got := info.ValidFor(host); got != want {
			t.Errorf("%s: got %v, want %v", host, got, want)
		}
	}
}
