package unpack

import (
	"fmt"

	"roundtable/node/reader/internal/pb/field"
)

// ResourceLimit converts the JSON of an RLIMIT_OP line into the RlimitOp field that kind selects.
func ResourceLimit(w *Writer, kind, json []byte) error {
	for i := range resourceLimits {
		if p := &resourceLimits[i]; p.key == string(kind) {
			return convert(w, p, json, 0)
		}
	}
	return fmt.Errorf("unknown kind of resource limit %.40q", kind)
}

// Permission writes the JSON of a PERM_OP INS or REM line as a PermissionObject in field f.
func Permission(w *Writer, f Field, id uint64, json []byte) error {
	return convert(w, &property{"permission", f, asPermission, permission}, json, id)
}

// PermissionChange converts the JSON of a PERM_OP UPD line into the old and the new permission of a PermOp.
func PermissionChange(w *Writer, id uint64, json []byte) error {
	c := converter{scanner: scanner{text: json}, w: w, permissionID: id}
	c.object(permissionChange)
	return wrapError("JSON", c.finish())
}

// Feature writes the JSON of a FEATURE_OP line as a Feature in field f.
func Feature(w *Writer, f Field, json []byte) error {
	return convert(w, &property{"feature", f, asMessage, feature}, json, 0)
}

func convert(w *Writer, p *property, json []byte, permissionID uint64) error {
	c := converter{scanner: scanner{text: json}, w: w, permissionID: permissionID}
	c.message(p)
	return wrapError("JSON", c.finish())
}

var resourceLimits = schema{
	{"ACCOUNT_USAGE", field.RlimitOp_AccountUsage, asMessage, schema{
		{"owner", field.RlimitAccountUsage_Owner, asString, nil},
		{"net_usage", field.RlimitAccountUsage_NetUsage, asMessage, accumulator},
		{"cpu_usage", field.RlimitAccountUsage_CpuUsage, asMessage, accumulator},
		{"ram_usage", field.RlimitAccountUsage_RamUsage, asUint64, nil},
	}},
	{"STATE", field.RlimitOp_State, asMessage, schema{
		{"average_block_net_usage", field.RlimitState_AverageBlockNetUsage, asMessage, accumulator},
		{"average_block_cpu_usage", field.RlimitState_AverageBlockCpuUsage, asMessage, accumulator},
		{"pending_net_usage", field.RlimitState_PendingNetUsage, asUint64, nil},
		{"pending_cpu_usage", field.RlimitState_PendingCpuUsage, asUint64, nil},
		{"total_net_weight", field.RlimitState_TotalNetWeight, asUint64, nil},
		{"total_cpu_weight", field.RlimitState_TotalCpuWeight, asUint64, nil},
		{"total_ram_bytes", field.RlimitState_TotalRamBytes, asUint64, nil},
		{"virtual_net_limit", field.RlimitState_VirtualNetLimit, asUint64, nil},
		{"virtual_cpu_limit", field.RlimitState_VirtualCpuLimit, asUint64, nil},
	}},
	{"ACCOUNT_LIMITS", field.RlimitOp_AccountLimits, asMessage, schema{
		{"owner", field.RlimitAccountLimits_Owner, asString, nil},
		{"net_weight", field.RlimitAccountLimits_NetWeight, asInt64, nil},
		{"cpu_weight", field.RlimitAccountLimits_CpuWeight, asInt64, nil},
		{"ram_bytes", field.RlimitAccountLimits_RamBytes, asInt64, nil},
	}},
	{"CONFIG", field.RlimitOp_Config, asMessage, schema{
		{"cpu_limit_parameters", field.RlimitConfig_CpuLimitParameters, asMessage, elasticLimit},
		{"net_limit_parameters", field.RlimitConfig_NetLimitParameters, asMessage, elasticLimit},
		{"account_cpu_usage_average_window", field.RlimitConfig_AccountCpuUsageAverageWindow, asUint32, nil},
		{"account_net_usage_average_window", field.RlimitConfig_AccountNetUsageAverageWindow, asUint32, nil},
	}},
}

var accumulator = schema{
	{"last_ordinal", field.UsageAccumulator_LastOrdinal, asUint32, nil},
	{"value_ex", field.UsageAccumulator_ValueEx, asUint64, nil},
	{"consumed", field.UsageAccumulator_Consumed, asUint64, nil},
}

var elasticLimit = schema{
	{"target", field.ElasticLimitParameters_Target, asUint64, nil},
	{"max", field.ElasticLimitParameters_Max, asUint64, nil},
	{"periods", field.ElasticLimitParameters_Periods, asUint32, nil},
	{"max_multiplier", field.ElasticLimitParameters_MaxMultiplier, asUint32, nil},
	{"contract_rate", field.ElasticLimitParameters_ContractRate, asMessage, ratio},
	{"expand_rate", field.ElasticLimitParameters_ExpandRate, asMessage, ratio},
}

var ratio = schema{
	{"numerator", field.Ratio_Numerator, asUint64, nil},
	{"denominator", field.Ratio_Denominator, asUint64, nil},
}

var permissionChange = schema{
	{"old", field.PermOp_OldPerm, asPermission, permission},
	{"new", field.PermOp_NewPerm, asPermission, permission},
}

var permission = schema{
	{"parent", field.PermissionObject_ParentId, asUint64, nil},
	{"owner", field.PermissionObject_Owner, asString, nil},
	{"name", field.PermissionObject_Name, asString, nil},
	{"last_updated", field.PermissionObject_LastUpdated, asTime, nil},
	{"auth", field.PermissionObject_Authority, asMessage, authority},
}

var authority = schema{
	{"threshold", field.Authority_Threshold, asUint32, nil},
	{"keys", field.Authority_Keys, asMessages, schema{
		{"key", field.KeyWeight_PublicKey, asString, nil},
		{"weight", field.KeyWeight_Weight, asUint16, nil},
	}},
	{"accounts", field.Authority_Accounts, asMessages, schema{
		{"permission", field.PermissionLevelWeight_Permission, asMessage, schema{
			{"actor", field.PermissionLevel_Actor, asString, nil},
			{"permission", field.PermissionLevel_Permission, asString, nil},
		}},
		{"weight", field.PermissionLevelWeight_Weight, asUint16, nil},
	}},
	{"waits", field.Authority_Waits, asMessages, schema{
		{"wait_sec", field.WaitWeight_WaitSec, asUint32, nil},
		{"weight", field.WaitWeight_Weight, asUint16, nil},
	}},
}

var feature = schema{
	{"feature_digest", field.Feature_FeatureDigest, asString, nil},
	{"subjective_restrictions", field.Feature_SubjectiveRestrictions, asMessage, schema{
		{"enabled", field.SubjectiveRestrictions_Enabled, asBool, nil},
		{"preactivation_required", field.SubjectiveRestrictions_PreactivationRequired, asBool, nil},
		{"earliest_allowed_activation_time", field.SubjectiveRestrictions_EarliestAllowedActivationTime, asString, nil},
	}},
	{"description_digest", field.Feature_DescriptionDigest, asString, nil},
	{"dependencies", field.Feature_Dependencies, asStrings, nil},
	{"protocol_feature_type", field.Feature_ProtocolFeatureType, asString, nil},
	{"specification", field.Feature_Specification, asMessages, schema{
		{"name", field.Specification_Name, asString, nil},
		{"value", field.Specification_Value, asString, nil},
	}},
}
