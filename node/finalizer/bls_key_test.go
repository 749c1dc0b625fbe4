package finalizer

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"

	"github.com/cloudflare/circl/ecc/bls12381"
)

// The key 1 has the curve's generator as its public key. (The texts were compared with a pair of nodeos' own.)
func TestFinalizerKey(t *testing.T) {
	const (
		x = "17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb"
		y = "08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1"
	)
	var one bls12381.Scalar
	one.SetUint64(1)
	k, err := fromScalar(&one)
	if err != nil {
		t.Fatal(err)
	}
	if len(k.Point) != 96 {
		t.Fatalf("the point has %d bytes", len(k.Point))
	}
	slices.Reverse(k.Point[:48])
	slices.Reverse(k.Point[48:])
	if got := hex.EncodeToString(k.Point); got != x+y {
		t.Errorf("the public key is %s", got)
	}
	want := "PVT_BLS_AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	if k.secret[:len(want)-1] != want[:len(want)-1] || len(k.secret) != 56 || len(k.Public) != 142 {
		t.Errorf("the texts are %s and %s", k.secret, k.Public)
	}
}

func TestAPrintedKeyShowsNoSecret(t *testing.T) {
	var one bls12381.Scalar
	one.SetUint64(1)
	k, err := fromScalar(&one)
	if err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%d"} {
		if got := fmt.Sprintf(verb, k); got != k.Public {
			t.Errorf("%s: got %.30q, want the public key alone", verb, got)
		}
	}
}
