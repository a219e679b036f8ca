package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"filippo.io/age"

	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// flushedArchive returns an encrypted archive with two bases or more, of two items and then a flush at position 3.
func flushedArchive(t *testing.T) (d *archive.Database, keyFile string) {
	key, err := age.GenerateHybridIdentity()
	testutil.Must(t, err)
	recipients, err := archive.ParseRecipients([]string{key.Recipient().String()})
	testutil.Must(t, err)
	_, addr := clitest.OpenIn(t, t.TempDir())
	d = &archive.Database{Store: archive.Dir(t.TempDir())}
	a := archiver.New(archiver.Config{
		Store: d.Store, Recipients: recipients, Dial: func(context.Context) (net.Conn, error) { return net.Dial("tcp", addr) },
		Timeout: testutil.Timeout, Interval: 10 * time.Millisecond, BaseEvery: 50 * time.Millisecond, Keep: time.Hour,
		Log: slog.New(slog.DiscardHandler), Now: time.Now,
	})
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error)
	go func() { stopped <- a.Run(ctx) }()
	defer func() {
		stop()
		if err := <-stopped; err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}()
	var base archive.Base
	readBase := func() {
		identities, err := archive.Identities(ctx, d.Store)
		if testutil.Must(t, err); len(identities) == 0 {
			return
		}
		d.Identity = identities[0]
		last, err := d.Last(ctx)
		testutil.Must(t, err)
		h, err := d.Header(ctx, last)
		testutil.Must(t, err)
		base = h.Base
	}
	testutil.Eventually(t, "the first base", func() bool {
		readBase()
		return base.Size > 0
	})
	clitest.Ask(t, addr, "set user:1 0 0 1\r\n1", "set other 0 0 1\r\n2", "flush_all")
	testutil.Eventually(t, "a later base", func() bool {
		clitest.Ask(t, addr, "set later 0 0 1\r\n3") // without writes, the next segment takes a minute
		readBase()
		return base.Position > 3
	})
	return d, testutil.TempFile(t, key.String())
}

func TestArchiveRestoreAndVerify(t *testing.T) {
	t.Parallel()
	d, key := flushedArchive(t)
	url, out := string(d.Store.(archive.Dir)), t.TempDir()
	file := filepath.Join(out, "old.backup")
	restore := func(code int, text string, flags ...string) {
		t.Helper()
		says(t, code, text, append([]string{"archive", "restore", url, file}, flags...)...)
		if entries, _ := os.ReadDir(out); len(entries) > 1 || code == 1 && len(entries) > 0 {
			t.Fatalf("%q has left %v", flags, entries)
		}
	}
	restore(2, "exactly one of", "--latest", "--position=2")
	restore(2, "exactly one of")
	restore(2, "at least 16M", "--latest", "--memory=1K")
	restore(1, "give the private key with --key-file", "--position=2")
	restore(1, "there is no earlier base\nweensydb: restorable: ", "--time=2001-01-01", "--key-file", key)
	restore(1, "no such shard", "--position=2", "--shard=1", "--key-file", key)
	restore(0, fmt.Sprintf("2 items and 0 messages of database %s, at position 2", d.Identity), "--position=2", "--key-file", key)
	restore(0, "\nthe restored state is ", "--latest", "--force", "--key-file", key)
	restore(2, "--force", "--position=2", "--key-file", key)
	restore(0, "the backup is empty", "--position=2", "--prefix=typo", "--force", "--key-file", key)
	restore(0, "1 item and", "--position=2", "--prefix=user:", "--force", "--key-file", key)

	damaged := t.TempDir()
	says(t, 0, "position 2", "restore", file, damaged)
	snapshots, err := filepath.Glob(filepath.Join(damaged, "*.snap"))
	testutil.Must(t, errors.Join(err, os.Truncate(snapshots[0], 100)))
	says(t, 1, "if this is a copy, make another", "archive", "restore", damaged, file, "--latest", "--force")

	dir := t.TempDir()
	says(t, 0, "position 2", "restore", file, dir)
	_, addr := clitest.OpenIn(t, dir)
	if got := clitest.Ask(t, addr, "get other user:1"); got != "VALUE user:1 0 1" {
		t.Errorf("the restored server has %q", got)
	}
	testutil.Must(t, os.Remove(file))
	says(t, 1, "is in use", "archive", "restore", dir, file, "--latest")
	says(t, 1, "neither an archive nor a data directory", "archive", "restore", t.TempDir(), file, "--latest")

	wantVerified := func(want bool) {
		t.Helper()
		if at, err := d.Verified(t.Context()); err != nil || at.IsZero() == want {
			t.Fatalf("the time of the verification is %v, %v", at, err)
		}
	}
	says(t, 0, "only checksums", "archive", "verify", url)
	wantVerified(false)
	number, err := d.Last(t.Context())
	testutil.Must(t, err)
	last := filepath.Join(url, d.Identity, "log", fmt.Sprintf("%012d", number))
	segment, err := os.ReadFile(last)
	testutil.Must(t, errors.Join(err, os.WriteFile(last, append(segment, 0), 0o600)))
	says(t, 1, filepath.Base(last)+" has a damaged body", "archive", "verify", url, "--key-file", key)
	wantVerified(false)
	testutil.Must(t, os.WriteFile(last, segment, 0o600))
	says(t, 0, "matched the next base", "archive", "verify", url, "--key-file", key)
	wantVerified(true)

	testutil.Must(t, os.Remove(filepath.Join(url, "FORMAT")))
	restore(1, `the object FORMAT is missing: create it with the line "weensydb archive 1"`, "--latest")
}

func TestArchiveVerifyWithOneBase(t *testing.T) {
	t.Parallel()
	d, key := flushedArchive(t)
	url := string(d.Store.(archive.Dir))
	survey, err := d.Survey(t.Context(), nil)
	testutil.Must(t, err)
	bases := survey.Periods[0].Bases
	for _, base := range bases[:len(bases)-1] {
		testutil.Must(t, d.Store.Delete(t.Context(), d.BaseName(base)))
	}
	says(t, 0, "not compared: run 1 has only one base", "archive", "verify", url, "--key-file", key)
	if at, err := d.Verified(t.Context()); err != nil || !at.IsZero() {
		t.Errorf("the time of the verification is %v, %v", at, err)
	}
}
