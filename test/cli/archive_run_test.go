package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/base/chans"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// startArchiver runs "archive run" until it has logged a line.
func startArchiver(t *testing.T, until, url, server string, flags ...string) *clitest.Child {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no way to send SIGTERM to a process")
	}
	c := clitest.Start(t, append([]string{"archive", "run", url, "--server", server, "--interval", "100ms"}, flags...)...)
	c.Expect(until)
	return c
}

// stopArchiver returns once the archive has all acknowledged writes.
func stopArchiver(t *testing.T, c *clitest.Child) {
	t.Helper()
	c.Signal(syscall.SIGTERM)
	wantCleanExit(t, c)
}

// newAgeKey returns a public key, and a file with its private key.
func newAgeKey(t *testing.T) (recipient, file string) {
	key, err := age.GenerateHybridIdentity()
	check(t, err)
	return key.Recipient().String(), testutil.TempFile(t, "# a comment\r\n"+key.String()+"\r\n")
}

var printedRestore = regexp.MustCompile(`flush_all at position \d+\n  weensydb (archive restore .*)`)

// undoFlush waits for a flush in "archive log", runs the command that is printed for it, and returns the export
// of a server that was restored from the result.
func undoFlush(t *testing.T, url string, flags ...string) []string {
	t.Helper()
	var command []string
	testutil.Eventually(t, "the flush is archived", func() bool {
		command = printedRestore.FindStringSubmatch(clitest.Succeed(t, "", append([]string{"archive", "log", url}, flags...)...))
		return command != nil
	})
	args := testutil.Arguments(strings.NewReplacer("'", "", `"`, "").Replace(command[1]))
	backup, dir := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	args[slices.Index(args, "before.backup")] = backup
	clitest.Succeed(t, "", args...)
	clitest.Succeed(t, "", "restore", backup, dir)
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: dir, Memory: 1 << 30, MaxItemSize: 32 << 20})
	return clitest.Exported(t, db.MemcacheAddr())
}

func TestArchiveUndoesAFlush(t *testing.T) {
	t.Parallel()
	weensy, memcache := clitest.Open(t)
	url := filepath.Join(t.TempDir(), "archive")
	recipient, keyFile := newAgeKey(t)
	spare, _ := newAgeKey(t)
	clitest.Succeed(t, "", "set", "in-the-base", "1", "--server", memcache)
	archiver := startArchiver(t, "stored a base", url, weensy, "--recipient", recipient, "--recipient", spare)
	clitest.AllKinds(t, memcache)
	want := clitest.Exported(t, memcache)
	testutil.Talk(t, testutil.Dial(t, memcache), "flush_all\r\nset later 0 0 1\r\nx\r\n", "OK\r\nSTORED\r\n")
	if got := undoFlush(t, url, "--key-file", keyFile); !slices.Equal(got, want) {
		t.Errorf("the restore has\n%.100q, want\n%.100q", got, want)
	}
	stopArchiver(t, archiver)

	_, wrongKey := newAgeKey(t)
	allSay(t, "archive", []commandLine{
		{"log " + url, exit.CodeOK, "--key-file KEY_FILE"},
		{"log " + url + " --prefix text --key-file " + keyFile, exit.CodeOK, `PUT text "a\"\\\n<é>"`},
		{"log " + url + " --prefix text", exit.CodeRefused, "give the private key"},
		{"log " + url + " --prefix text --key-file " + wrongKey, exit.CodeRefused, "no key in --key-file matches"},
		{"run " + url + " --server " + memcache, exit.CodeUsage, "--no-encryption"},
	})
}

func TestArchiveWithTLSAndALogin(t *testing.T) {
	t.Parallel()
	server := openSecured(t)
	url := filepath.Join(t.TempDir(), "archive")
	run := []string{"archive", "run", url, "--server", server.addr}
	says(t, exit.CodeRefused, "the user lacks the admin right", append(run, server.flags("", "alice")...)...)
	says(t, exit.CodeRefused, "wrong user name or password", append(run, server.flags("", "nobody")...)...)

	root := server.flags("", "root")
	archiver := startArchiver(t, "stored a base", url, server.addr, server.flags("", "backup")...)
	says(t, exit.CodeOK, "settings of each node: --memory", "archive", "log", url)
	clitest.Succeed(t, "", append([]string{"set", "key", "value", "--server", server.addr}, root...)...)
	testutil.Eventually(t, "the write is archived", func() bool {
		return strings.Contains(clitest.Succeed(t, "", "archive", "log", url, "--prefix", "k"), `PUT key "value"`)
	})
	stopArchiver(t, archiver)
}

func TestArchiverWarnsOfALocalOrPlainArchive(t *testing.T) {
	cache := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true}).MemcacheAddr()
	t.Chdir(t.TempDir())
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("WEENSYDB_ARCHIVE_RECIPIENT", "")
	const plain, ignored, absent = "RECIPIENT is empty", "settings for S3 are ignored", "has no archive yet"
	first, _ := newAgeKey(t)
	second, _ := newAgeKey(t)
	for _, c := range []struct {
		variable, line string
		warnings       []string
	}{
		{"AWS_REGION", "bucket/path", []string{plain, ignored, absent}},
		{"AWS_ACCESS_KEY_ID", "bucket/path", []string{plain, ignored}},
		{"AWS_CA_BUNDLE", "bucket/path", []string{plain}}, // machines set it for all their programs
		{"AWS_CA_BUNDLE", "bucket/path --s3-region here --no-encryption", []string{ignored}},
		{"AWS_REGION", "./bucket/path --recipient " + first + "," + second, nil},
	} {
		t.Setenv(c.variable, "set")
		o := clitest.Invoke(t, "", strings.Fields("archive run --server "+cache+" "+c.line)...)
		t.Setenv(c.variable, "")
		for _, warning := range []string{plain, ignored, absent} {
			if strings.Contains(o.Stderr, warning) != slices.Contains(c.warnings, warning) || o.Code != exit.CodeRefused {
				t.Errorf("%s: %+v, want the warnings %q", c.line, o, c.warnings)
			}
		}
	}
}

func TestArchiverOutlastsAnUnmount(t *testing.T) {
	t.Parallel()
	weensy, memcache := clitest.Open(t)
	mount := filepath.Join(t.TempDir(), "mount")
	archiver := startArchiver(t, "stored a base", mount, weensy)
	check(t, os.Rename(mount, mount+".away"))
	clitest.Succeed(t, "", "set", "key", "value", "--server", memcache)
	archiver.Expect("cannot store a segment.*has vanished")
	says(t, exit.CodeRefused, "there is no archive", "archive", "log", mount)
	check(t, os.RemoveAll(mount)) // a write that was in progress can have made empty directories
	check(t, os.Rename(mount+".away", mount))
	archiver.Expect("storing segments again")
	stopArchiver(t, archiver)
	says(t, exit.CodeOK, `PUT key "value"`, "archive", "log", mount, "--prefix", "k")
}

func TestArchiverDoesNotStartBeneathAnUnmountedArchive(t *testing.T) {
	t.Parallel()
	weensy, _ := clitest.Open(t)
	mount := filepath.Join(t.TempDir(), "mount")
	stopArchiver(t, startArchiver(t, "stored a base", mount, weensy))
	check(t, os.Rename(mount, mount+".away"))
	check(t, os.Mkdir(mount, 0o700))
	o := clitest.Invoke(t, "", "archive", "run", mount, "--server", weensy)
	advice := regexp.MustCompile(`mount its file system, or delete (.*) to begin`).FindStringSubmatch(o.Stderr)
	if o.Code != exit.CodeRefused || advice == nil {
		t.Fatalf("%+v", o)
	}
	check(t, os.Remove(mount)) // it is still empty

	check(t, os.Rename(mount+".away", mount))
	stopArchiver(t, startArchiver(t, "continuing the archive", mount, weensy))
	check(t, os.RemoveAll(mount))
	check(t, os.Remove(advice[1]))
	stopArchiver(t, startArchiver(t, "stored a base", mount, weensy))
}

// keepWriting makes the server's time advance in the archive, so that bases become due.
func keepWriting(t *testing.T, server *securedServer) {
	db := dbtest.Connect(t, client.Config{Addr: server.addr, TLS: server.ca.Client(server.host), User: "root", Password: testPassword})
	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	writer.Go(func() {
		for chans.Sleep(t.Context(), 100*time.Millisecond) {
			db.Set(t.Context(), "key", nil)
		}
	})
}

// Each base is a new connection.
func TestArchiverRereadsItsPasswordAndCertificates(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	server := openSecured(t)
	url := filepath.Join(t.TempDir(), "archive")
	flags := append(server.flags("", "root"), "--base-every", "1s")
	archiver := startArchiver(t, "stored a base", url, server.addr, flags...)
	replace := func(file, content string) {
		check(t, os.WriteFile(file+".new", []byte(content), 0o600))
		check(t, os.Rename(file+".new", file))
	}
	keepWriting(t, server)
	for _, c := range []struct{ file, content, complaint string }{
		{server.file, "another", "wrong user name or password"},
		{server.ca.CertFile, testutil.ReadSource(t, certs.NewCA(t).CertFile), "unknown authority"},
	} {
		right := testutil.ReadSource(t, c.file)
		replace(c.file, c.content)
		archiver.Expect(c.complaint)
		replace(c.file, right)
		archiver.Expect("stored a base")
	}
	stopArchiver(t, archiver)
}

func TestArchiverMetrics(t *testing.T) {
	t.Parallel()
	weensy, _ := clitest.Open(t)
	addr := testutil.ReserveAddr(t)
	archiver := startArchiver(t, "stored a base", filepath.Join(t.TempDir(), "archive"), weensy, "--http", addr)
	metrics := fetch(t, "http://"+addr+"/metrics")
	for _, pattern := range []string{
		`restorable_timestamp_seconds \d\.\d+e\+09`, `base_timestamp_seconds \d\.\d+e\+09`, "verified_timestamp_seconds 0",
		"gap_timestamp_seconds 0", "base_interval_seconds 21600", "standby 0", `failures_total{operation="upload"} 0`,
	} {
		if !regexp.MustCompile("(?m)^weensydb_archive_" + pattern + "$").MatchString(metrics) {
			t.Errorf("no metric matches %s:\n%s", pattern, metrics)
		}
	}
	stopArchiver(t, archiver)
}

func TestArchiveMistakes(t *testing.T) {
	t.Parallel()
	cache := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true}).MemcacheAddr()
	occupied, absent := t.TempDir(), filepath.Join(t.TempDir(), "absent")
	check(t, os.WriteFile(filepath.Join(occupied, "notes"), nil, 0o600))
	key, err := age.GenerateHybridIdentity()
	check(t, err)
	allSay(t, "archive run --server "+cache, []commandLine{
		{filepath.Join(t.TempDir(), "new"), exit.CodeRefused, "it is a cache"},
		{occupied, exit.CodeUsage, "it holds other files"},
		{filepath.Join(occupied, "notes"), exit.CodeUsage, "is a file: an archive is a directory"},
		{"gs://bucket", exit.CodeUsage, "gs:// is not supported"},
		{"s3:/bucket", exit.CodeUsage, "s3://BUCKET/PATH"},
		{absent + " --interval 0s", exit.CodeUsage, "--interval must be"},
		{absent + " --base-every 1ms", exit.CodeUsage, "--base-every must be"},
		{absent + " --keep 0s", exit.CodeUsage, "--keep"},
		{absent + " --recipient " + key.String(), exit.CodeUsage, "this is a private key"},
		{absent + " --no-encryption --recipient " + key.Recipient().String(), exit.CodeUsage, "exclude each other"},
		{absent + " --recipient=", exit.CodeUsage, "--recipient is empty"},
		{absent + " --recipient= --recipient " + key.Recipient().String(), exit.CodeUsage, "--recipient is empty"},
		{"bucket/path --s3-region here", exit.CodeUsage, "write s3://bucket/path, or ./bucket/path for a directory"},
		{"s3://bucket --s3-endpoint https://127.0.0.1:1 --s3-ca " + absent, exit.CodeUsage, "--s3-ca"},
		{"s3://bucket --s3-endpoint https://127.0.0.1:1 --s3-ca " + testutil.TempFile(t, ""), exit.CodeUsage, "--s3-ca"},
		{absent + " --http 127.0.0.1", exit.CodeUsage, "--http"},
		{absent + " --http " + clitest.Silent(t), exit.CodeRefused, "--http"},
	})
	allSay(t, "archive log "+absent, []commandLine{
		{"", exit.CodeRefused, "there is no archive; for a copy of a data directory"},
		{"--since yesterday", exit.CodeUsage, "write a time such as"},
		{"--since 2030-01-02 --until 2030-01-01", exit.CodeUsage, "--since is after --until"},
		{"--key-file " + testutil.TempFile(t, key.Recipient().String()), exit.CodeUsage, "AGE-SECRET-KEY-"},
		{"--key-file " + key.String(), exit.CodeUsage, "not the private key itself"},
	})
	if _, err := os.Stat(absent); err == nil {
		t.Error("a mistake has created the archive")
	}
}
