package readertest

import (
	"fmt"
	"testing"
)

func TestDiffIgnoresOnlyWhatMayDiffer(t *testing.T) {
	// The header announces one feature.
	const (
		block = `{"header": {"headerExtensions": [{"data": "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"}]},` +
			`"unfilteredTransactionTraces": [%s]}`
		repeated = `{"kind": "ACTIVATE", "featureDigest": "old"}`
		fresh    = `{"kind": "ACTIVATE", "featureDigest": "new"}`
	)
	row := func(json string) string { return fmt.Sprintf(`{"dbOps": [{"newDataJson": %q}]}`, json) }
	context := func(fields string) string {
		return `{"failedDtrxTrace": {"exception": {"stack": [{"context": {` + fields + `}}]}}}`
	}
	for _, c := range []struct {
		reference, ours string
		equal           bool
	}{
		{`{"elapsed": 5, "actionTraces": [{"elapsed": 6}]}`, `{"actionTraces": [{}]}`, true},
		{`{"netUsage": 5}`, `{}`, false},
		{row(`{"a":"\u003c","b":1}`), row(`{"b":1,"a":"<"}`), true},
		{row(`{"a":1}`), row(`{"a":"1"}`), false},
		{row(`9007199254740993`), row(`9007199254740992`), false},
		{row(`{}`), row(`{}x`), false},
		{row(`null`), row(``), false},
		{context(`"hostname": "a", "threadName": "b", "timestamp": "2024-01-01T00:00:00Z"`), context(``), true},
		{context(`"line": 1`), context(``), false},
		{`{"featureOps": [` + repeated + `,` + fresh + `]}`, `{"featureOps": [` + fresh + `]}`, true},
		{`{"featureOps": [` + fresh + `]}`, `{}`, false},
		{`{"featureOps": [` + fresh + `]}`, `{"featureOps": [` + repeated + `,` + fresh + `]}`, false},
	} {
		blocks := Reference(t, fmt.Appendf(nil, block+"\n"+block+"\n", c.reference, c.ours))
		if diff := Diff(blocks[0], blocks[1]); (diff == "") != c.equal {
			t.Errorf("%s and %s: want equal = %v, got %q", c.reference, c.ours, c.equal, diff)
		}
	}
}
