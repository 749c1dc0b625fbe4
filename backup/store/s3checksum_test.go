package store

import (
	"errors"
	"io"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"roundtable/backup"
	"roundtable/test/fakes"
)

func TestUploadsHaveContentMD5(t *testing.T) {
	for body, want := range map[string]string{"": "1B2M2Y8AsgTpgAmY7PhCfg==", "abc": "kAFQmDzST7DWlj99KOF/cg=="} {
		mock := &s3Mock{conditions: true, before: func(_ http.ResponseWriter, r *http.Request) bool {
			if got := r.Header.Get("Content-MD5"); got != want {
				t.Errorf("Content-MD5 of %q = %q, want %q", body, got, want)
			}
			return false
		}}
		if err := open(t, mock.url(t, "kept"), noRetries).Put(t.Context(), "object", []byte(body)); err != nil {
			t.Error(err)
		}
	}
}

func TestObjectLock(t *testing.T) {
	server := fakes.S3Versioned(t)
	client, name := rootClient(server), aws.String("locked")
	_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{
		Bucket: name, ObjectLockEnabledForBucket: aws.Bool(true),
	})
	if err != nil {
		t.Fatal(err)
	}
	retention := &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: aws.Int32(1)}
	_, err = client.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{
		Bucket: name, ObjectLockConfiguration: &types.ObjectLockConfiguration{
			ObjectLockEnabled: types.ObjectLockEnabledEnabled, Rule: &types.ObjectLockRule{DefaultRetention: retention},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, query := range []string{"", "&conditional_writes=false"} {
		if err := open(t, s3URL(server, "locked/at")+query, Options{Env: rootOf()}).Check(t.Context()); err != nil {
			t.Errorf("check with %q: %v", query, err)
		}
	}
}

func TestAnObjectThatFailsTheStoresChecksumIsUnreadable(t *testing.T) {
	offline(t)
	t.Setenv("AWS_RESPONSE_CHECKSUM_VALIDATION", "when_supported")
	mock := &s3Mock{before: func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Amz-Checksum-Crc32", "AAAAAA==")
		_, _ = io.WriteString(w, "changed on the store's disk")
		return true
	}}
	_, err := open(t, mock.url(t, "kept"), noRetries).Get(t.Context(), "packs/1")
	if !errors.Is(err, backup.ErrUnreadable) {
		t.Errorf("got %v, want an unreadable object, so that its backup counts as damaged", err)
	}
}
