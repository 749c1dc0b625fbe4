// Package abi converts Antelope contract data between binary and JSON, using the contract's ABI.
//
//	contract, err := abi.Parse(raw)
//	transfer, ok := contract.Action("transfer")
//	data, err := transfer.Encode([]byte(`{"from":"a","to":"b","quantity":"1.0000 EOS","memo":""}`))
//	text, err := transfer.AppendJSON(nil, data)
//
// # JSON
//
// AppendJSON writes the form in the middle column, as Firehose does. Encode also accepts the form on the right.
//
//	bool                   0 or 1                              true, false
//	integers to 32 bits    a number                            a decimal string
//	int64, uint64          a number up to 0xffffffff in        either, at any size
//	                       magnitude, else a decimal string
//	int128, uint128        a decimal string                    a number
//	float32, float64       a string with 17 decimals,          a number
//	                       "inf", "-inf", "nan"
//	float128               "0x" and its 16 bytes in hex
//	time_point             "2023-01-02T03:04:05.000", in UTC   RFC 3339
//	time_point_sec         "2023-01-02T03:04:05"               RFC 3339
//	block_timestamp_type   the same, without the half second   RFC 3339, which may include it
//	name, string           a string; invalid UTF-8 is U+FFFD
//	bytes, checksums       hex
//	public_key             "EOS…", "PUB_R1_…", "PUB_WA_…"      "PUB_K1_…"
//	signature              "SIG_K1_…", "SIG_R1_…", "SIG_WA_…"
//	symbol_code, symbol    "EOS", "4,EOS"
//	asset                  "1.0000 EOS"
//	extended_asset         {"quantity":…,"contract":…}
//	bitset                 "0110", with bit 0 last
//	struct                 an object, in the ABI's order       any order
//	variant                ["type", value]
//	T[], T[3]              an array
//	T?                     null if absent                      a field may be left out
//	T$                     left out if absent
//
// # Firehose's dialect
//
// An ABI from ParseFirehose decodes like Firehose's Antelope reader, which differs from the above as follows:
//
//   - A variant that holds a struct is written as the bare struct. One that holds a built-in type is labeled with that
//     type, not its alias. Other alternatives are an error.
//   - An action, row or base must be a struct or a variant of structs. For a base or an alternative, only one level of
//     aliases is resolved.
//   - T[3] and bitset are errors. So are T[]? and T?$ if they are present, unless the inner type is an alias.
//   - A T$ may be absent even before other fields, the ABI's types shadow built-ins, and any version is accepted.
//   - A bool is written as its byte value, a float32 may be "+Inf", "-Inf" or "NaN", a time_point wraps around in the
//     year 2262, and a variable-length integer may have 64 bits.
//
// # Limits
//
// Anyone can publish an ABI, so neither ABIs nor data are trusted. Parsing and conversion take time and memory
// proportional to the size of their input. Values nest at most 64 levels deep. JSON output is limited to 16 KiB plus
// 128 times the size of the data, and never exceeds 32 MiB. A WebAuthn key or signature is limited to 4 KiB.
// Exceeding a limit is an error.
package abi
