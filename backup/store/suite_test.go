package store

import (
	"context"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"go.uber.org/goleak"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/test/fakes"
)

func TestMain(m *testing.M) {
	if writeForever() {
		return
	}
	goleak.VerifyTestMain(m)
}

// noRetries disables retries: the tests expect an immediate result.
var noRetries = Options{Patience: -1, Stall: 20 * time.Second}

func open(t *testing.T, raw string, o Options) *Bucket {
	t.Helper()
	b, err := Open(t.Context(), raw, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return b
}

func TestFolder(t *testing.T) {
	backuptest.StoreSuite(t, func(t *testing.T) backup.Store {
		dir := t.TempDir()
		t.Cleanup(func() { // nothing unfinished is left
			if left, _ := filepath.Glob(filepath.Join(dir, unfinishedDir, "*")); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
		return open(t, "file://"+dir, noRetries)
	})
}

func TestGCS(t *testing.T) {
	server := fakes.GCS(t, "kept")
	var count atomic.Int32
	backuptest.StoreSuite(t, func(t *testing.T) backup.Store {
		return open(t, "gs://kept/at/"+strconv.Itoa(int(count.Add(1)))+"?endpoint="+url.QueryEscape(server.URL), noRetries)
	})
	if err := open(t, "gs://kept/check", Options{Env: []string{"STORAGE_EMULATOR_HOST=" + strings.TrimPrefix(server.URL, "http://")}}).Check(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestS3(t *testing.T) {
	server := fakes.S3(t)
	makeBucket(t, server, "kept", "")
	var count atomic.Int32
	backuptest.StoreSuite(t, func(t *testing.T) backup.Store {
		// With patience: the server may close the connection on an unwanted body before it has sent the reason.
		return open(t, s3URL(server, "kept/at/"+strconv.Itoa(int(count.Add(1)))), Options{Env: rootOf()})
	})
	if err := open(t, s3URL(server, "kept"), Options{Env: rootOf()}).Check(t.Context()); err != nil { // without a prefix
		t.Error(err)
	}
}

func s3URL(server *fakes.StoreServer, path string) string {
	return "s3://" + path + "?region=us-east-1&endpoint=" + url.QueryEscape(server.URL)
}

func rootOf() []string { return envOf(fakes.S3RootKey, fakes.S3RootSecret) }

func envOf(key, secret string) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + key, "AWS_SECRET_ACCESS_KEY=" + secret}
}

func rootClient(server *fakes.StoreServer) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: aws.String(server.URL), UsePathStyle: true, Region: "us-east-1",
		Credentials: credentials.NewStaticCredentialsProvider(fakes.S3RootKey, fakes.S3RootSecret, ""),
	})
}

// makeBucket creates a bucket as the server's root user, with a policy if it is not "".
func makeBucket(t *testing.T, server *fakes.StoreServer, name, policy string) {
	t.Helper()
	client := rootClient(server)
	if _, err := client.CreateBucket(context.Background(), &s3.CreateBucketInput{Bucket: &name}); err != nil {
		t.Fatal(err)
	}
	if policy == "" {
		return
	}
	if _, err := client.PutBucketPolicy(context.Background(), &s3.PutBucketPolicyInput{Bucket: &name, Policy: &policy}); err != nil {
		t.Fatal(err)
	}
}

// enableVersions makes a bucket keep all versions of its objects.
func enableVersions(t *testing.T, server *fakes.StoreServer, name string) {
	t.Helper()
	if _, err := rootClient(server).PutBucketVersioning(context.Background(), &s3.PutBucketVersioningInput{
		Bucket: &name, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	}); err != nil {
		t.Fatal(err)
	}
}
