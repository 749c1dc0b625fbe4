package unpack_test

import (
	"strings"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/pb/field"
	"roundtable/node/reader/internal/unpack"
)

func limit(kind string) conversion {
	word := []byte(kind)
	return func(w *unpack.Writer, json []byte) error { return unpack.ResourceLimit(w, word, json) }
}

func permission(w *unpack.Writer, json []byte) error {
	return unpack.Permission(w, field.PermOp_NewPerm, 7, json)
}

func permissionChange(w *unpack.Writer, json []byte) error {
	return unpack.PermissionChange(w, 7, json)
}

func feature(w *unpack.Writer, json []byte) error {

	return unpack.Feature(w, field.FeatureOp_Feature, json)
}

const (
	usageJSON  = `{"last_ordinal":4294967295,"value_ex":"18446744073709551615","consumed":3}`
	usageText  = `{ last_ordinal: 4294967295 value_ex: 18446744073709551615 consumed: 3 }`
	unusedJSON = `{"last_ordinal":0,"value_ex":0,"consumed":0}`

	elasticJSON = `,"max":2,"periods":3,"max_multiplier":4,` +
		`"contract_rate":{"numerator":5,"denominator":6},"expand_rate":{"numerator":7,"denominator":8}}`
	elasticText = ` max: 2 periods: 3 max_multiplier: 4
		contract_rate { numerator: 5 denominator: 6 } expand_rate { numerator: 7 denominator: 8 } }`

	limitsJSON = `{"owner":"a","net_weight":-1,"cpu_weight":"-9223372036854775808","ram_bytes":"9223372036854775807"}`
	limitsText = `account_limits {
		owner: "a" net_weight: -1 cpu_weight: -9223372036854775808 ram_bytes: 9223372036854775807 }`

	permissionJSON = `{"usage_id":5,"parent":6,"owner":"a","name":"active","last_updated":"2000-01-01T00:00:00.500",` +
		`"auth":{"threshold":2,"keys":[{"key":"EOS1","weight":1},{"key":"PUB_WA_2","weight":65535}],` +
		`"accounts":[{"permission":{"actor":"b","permission":"owner"},"weight":3}],` +
		`"waits":[{"wait_sec":4,"weight":5}]}}`
	permissionText = `{
		id: 7 parent_id: 6 owner: "a" name: "active" last_updated { seconds: 946684800 nanos: 500000000 }
		authority {
			threshold: 2 keys { public_key: "EOS1" weight: 1 } keys { public_key: "PUB_WA_2" weight: 65535 }
			accounts { permission { actor: "b" permission: "owner" } weight: 3 } waits { wait_sec: 4 weight: 5 }
		} }`
	reservedJSON = `{"usage_id":0,"parent":0,"owner":"","name":"","last_updated":"1970-01-01T00:00:00.000",` +
		`"auth":{"threshold":0,"keys":[],"accounts":[],"waits":[]}}`
)

func operationSamples() []sample {
	return []sample{
		{
			name: "usage", convert: limit("ACCOUNT_USAGE"), message: &antelope.RlimitOp{},
			input: []byte(`{"owner":"a","net_usage":` + usageJSON + `,"cpu_usage":` + unusedJSON + `,"ram_usage":9}`),
			want:  `account_usage { owner: "a" net_usage ` + usageText + ` cpu_usage {} ram_usage: 9 }`,
		},
		{
			name: "state", convert: limit("STATE"), message: &antelope.RlimitOp{},
			input: []byte(`{"average_block_net_usage":` + unusedJSON + `,"average_block_cpu_usage":` + usageJSON +
				`,"pending_net_usage":1,"pending_cpu_usage":2,"total_net_weight":3,"total_cpu_weight":4,` +
				`"total_ram_bytes":5,"virtual_net_limit":6,"virtual_cpu_limit":7}`),
			want: `state { average_block_net_usage {} average_block_cpu_usage ` + usageText + `
				pending_net_usage: 1 pending_cpu_usage: 2 total_net_weight: 3 total_cpu_weight: 4
				total_ram_bytes: 5 virtual_net_limit: 6 virtual_cpu_limit: 7 }`,
		},
		{
			name: "config", convert: limit("CONFIG"), message: &antelope.RlimitOp{},
			input: []byte(`{"cpu_limit_parameters":{"target":1` + elasticJSON +
				`,"net_limit_parameters":{"target":9` + elasticJSON +
				`,"account_cpu_usage_average_window":10,"account_net_usage_average_window":11}`),
			want: `config { cpu_limit_parameters { target: 1` + elasticText + ` net_limit_parameters { target: 9` +
				elasticText + ` account_cpu_usage_average_window: 10 account_net_usage_average_window: 11 }`,
		},
		{
			name: "limits", convert: limit("ACCOUNT_LIMITS"), message: &antelope.RlimitOp{},
			input: []byte(limitsJSON), want: limitsText,
		},
		{
			name: "limits in another style", convert: limit("ACCOUNT_LIMITS"), message: &antelope.RlimitOp{},
			input: []byte(` { "ram_bytes" : 9223372036854775807, "new": {"a": [1.5e-3, "\"]", true, false, null, {}]},
				"cpu_weight": -9223372036854775808, "\u006fwner": "\u0061", "net_weight": "-1" }`),
			want: limitsText, allocates: true,
		},
		{
			name: "permission", convert: permission, message: &antelope.PermOp{},
			input: []byte(permissionJSON), want: `new_perm ` + permissionText,
		},
		{
			name: "changed permission", convert: permissionChange, message: &antelope.PermOp{},
			input: []byte(`{"old":` + reservedJSON + `,"new":` + permissionJSON + `}`),
			want:  `old_perm { id: 7 last_updated {} authority {} } new_perm ` + permissionText,
		},
		{
			name: "feature", convert: feature, message: &antelope.FeatureOp{},
			input: []byte(`{"feature_digest":"aa","subjective_restrictions":{"enabled":true,` +
				`"preactivation_required":false,"earliest_allowed_activation_time":"1970-01-01T00:00:00.000"},` +
				`"description_digest":"bb","dependencies":["cc",""],"protocol_feature_type":"builtin",` +
				`"specification":[{"name":"codename","value":"SAVANNA` + "\xff" + `"}]}`),
			want: `feature {
				feature_digest: "aa" description_digest: "bb" dependencies: ["cc", ""] protocol_feature_type: "builtin"
				subjective_restrictions { enabled: true earliest_allowed_activation_time: "1970-01-01T00:00:00.000" }
				specification { name: "codename" value: "SAVANNA\ufffd" } }`,
		},
	}
}

func TestBadJSON(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"parent":6,`, ``, `"parent" is missing`},
		{`"parent":6,`, `"parent":6,"parent":6,`, `"parent" is given twice`},
		{`"parent":6`, `"parent":18446744073709551616`, "a whole number"},
		{`"parent":6`, `"parent":184467440737095516150`, "a whole number"},
		{`"parent":6`, `"parent":-6`, "a whole number"},
		{`"parent":6`, `"parent":6.5`, "expected ,"},
		{`"parent":6`, `"parent":"6`, `expected "`},
		{`65535`, `65536`, "up to 65535"},
		{`"wait_sec":4`, `"wait_sec":4294967296`, "up to 4294967295"},
		{`"owner":"a"`, `"owner":null`, `expected "`},
		{`"owner":"a"`, `"owner":"\q"`, "escape"},
		{`2000-01-01`, `2000-13-01`, "month out of range"},
		{`"weight":5}]`, `"weight":5},]`, "expected {"},
		{`"usage_id":5`, `"usage_id":`, "expected a value"},
		{`"usage_id":5`, `"usage_id":` + strings.Repeat("[", 1_000_000), "nested more than"},
		{`]}}`, `]}}}`, "expected the end"},
	} {
		wantError(t, permission, []byte(strings.Replace(permissionJSON, c.old, c.new, 1)), c.want)
	}
	wantError(t, limit("ACCOUNT_LIMITS"), []byte(strings.Replace(limitsJSON, "807", "808", 1)), "a whole number")
	wantError(t, limit("OTHER"), []byte(limitsJSON), `unknown kind of resource limit "OTHER"`)
	wantError(t, feature, []byte(`{"subjective_restrictions":{"enabled":1}}`), "true or false")
}
