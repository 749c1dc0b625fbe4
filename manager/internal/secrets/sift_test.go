package secrets

import (
	"strings"
	"testing"

	"roundtable/internal/lib/redact"
)

func TestOnlyTheSecretsOfAFileAreFound(t *testing.T) {
	const public = "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"
	folder := t.TempDir()
	for _, c := range []struct{ text, secrets, readable string }{
		{"swordfish\n", "swordfish", ""},
		{"DB_PASSWORD=swordfish\nANY=correct-horse-battery\n", "swordfish correct-horse-battery", ""},
		{"export AWS_REGION=ap-southeast-2\nAWS_ACCESS_KEY_ID=AKIA4711", "AKIA4711", "AWS_REGION=ap-southeast-2"},
		{"AWS_ACCESS_KEY_ID=roundtable\nAWS_ENDPOINT_URL=http://store-1:9000", "", "roundtable http://store-1:9000"},
		{"[default]\nregion = ap-southeast-2\naws_secret_access_key = swordfish", "swordfish", "ap-southeast-2"},
		{`X_CONNECTION_STRING="AccountName=waxbackupsstore;AccountKey=swordfish"`, "swordfish", "waxbackupsstore"},
		{`{"project_id": "wax-producers", "private_key": "Zq7marker0fKey"}`, "Zq7marker0fKey", "wax-producers"},
		{`{"user":"indexer","db":{"password":"Tr0ub4dor3"}}`, "Tr0ub4dor3", "indexer"},
		{"user: indexer\npassword: swordfish # old\n", "swordfish", "indexer"},
		{"# public key: age1recipient\nAGE-SECRET-KEY-1ZQ7\n", "AGE-SECRET-KEY-1ZQ7", "age1recipient"},
		{"# Access key: backup account\nAWS_SECRET_ACCESS_KEY=swordfish", "swordfish", "backup"},
		{"INFURA_PROJECT_ID=9aa3d95b3bc440fa", "9aa3d95b3bc440fa", ""},
		{"DB_HOST=postgres://me:swordfish@db.example.org/blocks", "swordfish", "db.example.org blocks"},
		{"https://ntfy.sh/alerts", "https://ntfy.sh/alerts", "ntfy.sh /cluster/alerts"},
		{"https://example.org/Zq7marker?host=wax-producer-1&token=swordfish", "Zq7marker swordfish", "wax-producer-1"},
		{"OUT=s3://wax-mainnet-backups/daily-snapshots", "", "s3://wax-mainnet-backups/daily-snapshots"},
		{"Public key: " + public + "\nSSH_KEY=" + folder, "", public + " " + folder},
	} {
		var r redact.Redactor
		r.Learn(InContent(c.text))
		for secret := range strings.FieldsSeq(c.secrets) {
			if got := r.Redact(secret); got != redact.Hidden {
				t.Errorf("with %q: got %q, want it hidden", c.text, got)
			}
		}
		if got := r.Redact(c.readable); got != c.readable {
			t.Errorf("with %q: got %q, want %q", c.text, got, c.readable)
		}
	}
}

func TestAVariableIsJudgedByItsNameAndForm(t *testing.T) {
	for entry, wantHidden := range map[string]bool{
		"PASSPHRASE=hunter2hunt": true, "AUTH=swordfish12": true, "PIN=83749201": true,
		"HOOK=https://ntfy.sh/mysecret123": true, "ANY=9f8e7d6c.abcdef0123456789": true,
		"SORT_KEY=producer": false, "BYPASS=enabled": false, "PEER=wax-producer-2": false,
		"ANY=192.0.2.100:9876": false, "CHAIN_ID=" + strings.Repeat("10", 32): false,
	} {
		name, value, _ := strings.Cut(entry, "=")
		var r redact.Redactor
		r.Learn(InVariable(name, value))
		if got := r.Redact(value); (got != value) != wantHidden {
			t.Errorf("%s: got %q, want it hidden: %t", entry, got, wantHidden)
		}
	}
}
