// Package redacttest ensures that redact.Fields, which selects fields by name, does not miss a new field.
package redacttest

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/internal/redact"
)

// dataFields hold names, codes or settings, which must reach the other members unchanged.
var dataFields = strings.Fields(`API Account Actor Assignee Backup By Cause Chain ChainID Check Code Config Copies Cron
	Data DeafAt Digest Dir DisagreesWith End Feature Fence Field Firehose Folder Follows From Hash HeadID Holder ID
	Incarnation Item Key KeyFile Kind Leader Links Lost Manifest Member Misdialed Name Needs Node OfferedConfig On
	Operation Outcome Overlay P2P Params Peer Permission Plan Producer Program Raft ReadMode Replaces Repository Role
	SHA256 Scope Service Signature Slots State Step Subject Table Tag To ToIncarnation Tx Unconfined Unregistered
	Value Version What When Worker Zone`)

// CheckFields fails the test for each string field that redact.Fields can reach and that is neither prose nor data.
func CheckFields(t *testing.T, of reflect.Type) {
	t.Helper()
	if of.Kind() == reflect.Pointer {
		of = of.Elem()
	}
	if of.Kind() != reflect.Struct {
		return
	}
	for f := range of.Fields() {
		switch {
		case !f.IsExported():
		case f.Type.Kind() != reflect.String:
			CheckFields(t, f.Type)
		case !redact.IsProse(f.Name) && !slices.Contains(dataFields, f.Name):
			t.Errorf("%s.%s is not classified: add it to proseFields if it can quote output, or else to dataFields", of, f.Name)
		}
	}
}
