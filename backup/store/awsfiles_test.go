package store

import (
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/config"

	"roundtable/test/kit"
)

func TestAWSFilesAsUsersSaveThem(t *testing.T) {
	for form, saved := range kit.AsSaved("[default]\naws_access_key_id = id\naws_secret_access_key = secret\n") {
		creds := awsCredentials{credentialsFiles: []string{kit.WriteFile(t, filepath.Join(t.TempDir(), "aws"), saved)}}
		decoded := new(decodedFiles)
		if err := creds.decode(decoded); err != nil {
			t.Fatal(err)
		}
		got, err := config.LoadSharedConfigProfile(t.Context(), "default", func(o *config.LoadSharedConfigOptions) {
			o.CredentialsFiles = creds.credentialsFiles
			o.ConfigFiles = []string{}
		})
		decoded.close()
		if err != nil || got.Credentials.SecretAccessKey != "secret" {
			t.Errorf("%s: got %q and %v, want the secret", form, got.Credentials.SecretAccessKey, err)
		}
	}
}
