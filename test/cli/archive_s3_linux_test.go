//go:build integration

package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"weensydb"
	"weensydb/internal/archive"
	"weensydb/internal/archive/s3"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// isolate runs the test again in new network and process namespaces, and reports whether this is that run.
// All its processes end with it.
func isolate(t *testing.T) bool {
	const marker = "TEST_ISOLATED"
	if os.Getenv(marker) != "" {
		testutil.Output(t, exec.Command("ip", "link", "set", "lo", "up"))
		return true
	}
	t.Parallel()
	testutil.NeedTools(t, "unshare", "ip", "mount")
	unshare := []string{"--user", "--map-root-user", "--net", "--pid", "--fork", "--kill-child"}
	if output, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		testutil.Lacks(t, fmt.Sprintf("unshare with network namespaces (%v: %s)", err, output))
	}
	child := exec.Command("unshare", append(unshare, os.Args[0], "-test.run=^"+t.Name()+"$")...)
	child.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "AWS_") })
	child.Env = append(child.Env, marker+"=yes")
	testutil.Output(t, child)
	return false
}

const seaweedAddr = "127.0.0.1:8333"

// startSeaweedFS serves the bucket "archive", and puts its address and keys into the environment.
// Its ports are fixed, so the test must be isolated.
func startSeaweedFS(t *testing.T) {
	const key, secret = "test-key", "test-secret"
	users := fmt.Sprintf(`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
		key, secret)
	// It gets a /tmp of its own, because it creates sockets with fixed names there.
	const script = `cd "$(dirname "$(command -v weed)")" && mount -t tmpfs tmpfs /tmp && printf %s "$0" >/tmp/users.json &&
		exec ./weed server -dir /tmp -ip 127.0.0.1 -master.telemetry=false -master.peers none -master.volumeSizeLimitMB 256 \
			-volume.max 40 -volume.minFreeSpace 1MiB -s3 -s3.config /tmp/users.json -s3.port.iceberg 0`
	weed := exec.Command("unshare", "--mount", "sh", "-c", script, users)
	var output bytes.Buffer
	weed.Stdout, weed.Stderr = &output, &output
	check(t, weed.Start())
	t.Cleanup(func() {
		weed.Process.Kill()
		weed.Wait()
		if t.Failed() {
			t.Logf("SeaweedFS:\n%s", output.Bytes()[max(0, output.Len()-4000):])
		}
	})
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret, "AWS_ENDPOINT_URL": "http://" + seaweedAddr, "AWS_REGION": "us-east-1",
	} {
		t.Setenv(name, value)
	}
	client, err := minio.New(seaweedAddr, &minio.Options{Creds: credentials.NewStaticV4(key, secret, ""), Region: "us-east-1", MaxRetries: 1})
	check(t, err)
	// The S3 gateway starts last, and possibly before the volumes are registered.
	testutil.Retry(t, func() error {
		_, err := client.ListBuckets(context.Background())
		return err
	})
	check(t, client.MakeBucket(t.Context(), "archive", minio.MakeBucketOptions{}))
	testutil.Retry(t, func() error {
		_, err := client.PutObject(context.Background(), "archive", "ready", bytes.NewReader(make([]byte, 4096)), 4096, minio.PutObjectOptions{})
		return err
	})
}

func TestArchiveInSeaweedFS(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.NeedTools(t, "weed")
	if !isolate(t) {
		return
	}
	startSeaweedFS(t)
	t.Run("store", func(t *testing.T) {
		bucket, err := s3.Open(s3.Config{URL: "s3://archive/store", Endpoint: "http://" + seaweedAddr})
		check(t, err)
		archivetest.CheckStore(t, bucket, 1005)
	})
	t.Run("two archivers", testTwoArchivers)
	t.Run("mistakes", func(t *testing.T) {
		says(t, exit.CodeRefused, "NoSuchBucket", "archive", "log", "s3://absent/path")
		says(t, exit.CodeRefused, "there is no archive", "archive", "log", "s3://archive/absent")
		t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
		says(t, exit.CodeRefused, "SignatureDoesNotMatch", "archive", "log", "s3://archive/db")
	})
}

// testTwoArchivers has the loser of two archivers send a segment that minio-go would divide into parts.
func testTwoArchivers(t *testing.T) {
	const url = "s3://archive/db"
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir(), Memory: 1 << 30, MaxItemSize: 32 << 20})
	addr := db.MemcacheAddr()
	check(t, db.Set(t.Context(), "in-a-multipart-base", archivetest.Noise(1, 9<<20)))
	recipient, keyFile := newAgeKey(t)
	first := startArchiver(t, "stored a base", url, addr, "--recipient", recipient)
	second := startArchiver(t, "continuing the archive", url, addr, "--recipient", recipient)
	check(t, db.Set(t.Context(), "large", archivetest.Noise(2, 30<<20)))
	clitest.AllKinds(t, addr)
	want := clitest.Exported(t, addr)
	testutil.Talk(t, testutil.Dial(t, addr), "flush_all\r\n", "OK\r\n")
	if got := undoFlush(t, url, "--key-file", keyFile); !slices.Equal(got, want) {
		t.Errorf("the restore has\n%.100q, want\n%.100q", got, want)
	}
	stopArchiver(t, first)
	stopArchiver(t, second)

	bucket, err := s3.Open(s3.Config{URL: url, Endpoint: "http://" + seaweedAddr})
	check(t, err)
	identity, err := db.Identity(t.Context())
	check(t, err)
	var largest int64
	survey, err := (&archive.Database{Store: bucket, Identity: identity}).Survey(t.Context(), func(h *archive.Header) {
		largest = max(largest, h.BodySize)
	})
	check(t, err)
	if len(survey.Periods) != 1 || len(survey.Damage) > 0 || largest < 30<<20 {
		t.Errorf("the archive has %d periods, the damage %v, and a largest segment of %d bytes", len(survey.Periods), survey.Damage, largest)
	}
}
