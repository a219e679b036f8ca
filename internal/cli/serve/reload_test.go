package serve

import (
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
)

var must = testutil.Must

func contents(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return text
}

// expectPolls polls often enough for any change, and checks that this logs one error or one
// success that contains want, or nothing if want is empty.
func expectPolls(t *testing.T, s *fileSet, want string) {
	t.Helper()
	var out strings.Builder
	log := slog.New(slog.NewTextHandler(&out, nil))
	for range 5 {
		s.poll(log)
	}
	got := out.String()
	if n := strings.Count(got, `msg="reload`); n != min(len(want), 1) || !strings.Contains(got, want) {
		t.Fatalf("want %q once, got:\n%s", want, got)
	}
	if want != "" && s.failed.Load() != strings.Contains(got, "reload failed") {
		t.Fatalf("failed is %v after:\n%s", s.failed.Load(), got)
	}
}

func TestPollKeepsStateUntilFilesAreComplete(t *testing.T) {
	ca := certs.NewCA(t)
	expiry := time.Now().Add(1000 * time.Hour).Truncate(time.Second)
	old, next, users := ca.Issue("old"), ca.IssueUntil("next", expiry), authtest.File(t, "alice one read")
	var o Options
	must(t, o.LoadSecurity(weensydb.SecurityFiles{TLSCert: old.CertFile, TLSKey: old.KeyFile, TLSClientCA: ca.CertFile, AuthFile: users}))
	s := o.files[0]
	expectPolls(t, s, "")

	for _, change := range []struct {
		name          string
		text          []byte
		half, whole   string
		renewed, bobs bool
	}{
		{old.CertFile, contents(t, next.CertFile), "truncated", "does not match", false, false},
		{old.KeyFile, contents(t, next.KeyFile), "truncated", "reloaded", true, false},
		{ca.CertFile, contents(t, certs.NewCA(t).CertFile), "TLS client CA", "reloaded", true, false},
		{users, []byte("bob - read a-prefix-whose-first-half-is-valid:\n"), "half written", "reloaded", true, true},
	} {
		if change.name == users {
			s = o.files[1]
		}
		reloaded := o.guard().Reloaded()
		must(t, os.WriteFile(change.name, change.text[:len(change.text)/2], 0o600))
		expectPolls(t, s, change.half)
		if reloaded != o.guard().Reloaded() {
			t.Fatalf("half of %s was loaded", change.name)
		}
		must(t, os.WriteFile(change.name, change.text, 0o600))
		expectPolls(t, s, change.whole)
		if renewed, bobs := o.guard().CertificateExpiry().Equal(expiry), o.guard().NamedUser("bob") != nil; renewed != change.renewed || bobs != change.bobs {
			t.Fatalf("after %s: new certificate %v, new users %v", change.name, renewed, bobs)
		}
	}

	must(t, os.Rename(users, users+".away"))
	expectPolls(t, s, "reload failed")
	must(t, os.Rename(users+".away", users))
	expectPolls(t, s, "reloaded")
}

func TestInvalidFileHoldsUpNoOther(t *testing.T) {
	ca, nextCA := certs.NewCA(t), certs.NewCA(t)
	server, users := ca.Issue("server"), authtest.File(t, "alice one read")
	var o Options
	must(t, o.LoadSecurity(weensydb.SecurityFiles{
		TLSCert: server.CertFile, TLSKey: server.KeyFile, TLSClientCA: ca.CertFile, AuthFile: users,
	}))
	replace := func(name string, text []byte) {
		must(t, os.WriteFile(name, text, 0o600))
		for range 3 {
			for _, s := range o.files {
				s.poll(slog.New(slog.DiscardHandler))
			}
		}
	}
	replace(server.CertFile, contents(t, ca.Issue("without its key").CertFile))
	replace(users, []byte("bob - read *\n"))
	if o.guard().HasUser("alice") {
		t.Error("an invalid certificate keeps a removed user")
	}
	replace(ca.CertFile, contents(t, nextCA.CertFile))
	if _, dropped := o.guard().ClientCAs(); !dropped {
		t.Error("an invalid certificate keeps a removed CA")
	}

	replace(users, []byte("invalid\n"))
	renewed := ca.IssueUntil("renewed", time.Now().Add(1000*time.Hour))
	before := o.guard().CertificateExpiry()
	replace(server.CertFile, contents(t, renewed.CertFile))
	replace(server.KeyFile, contents(t, renewed.KeyFile))
	if o.guard().CertificateExpiry().Equal(before) || !o.guard().HasUser("bob") {
		t.Error("an invalid auth file keeps the old certificate, or has been loaded")
	}

	must(t, os.Remove(server.KeyFile))
	must(t, os.WriteFile(users, []byte("carol - read *\n"), 0o600))
	if err := o.Config.Security.Reload(); err == nil || o.guard().HasUser("bob") {
		t.Errorf("Reload without a key keeps a removed user, or has not failed: %v", err)
	}
}

func TestPollWaitsForWriter(t *testing.T) {
	users := authtest.File(t, "alice one read")
	var o Options
	must(t, o.LoadSecurity(weensydb.SecurityFiles{AuthFile: users}))
	s, log := o.files[0], slog.New(slog.DiscardHandler)
	text := ""
	for _, name := range []string{"a", "b", "c"} {
		text += name + " - read *\n"
		must(t, os.WriteFile(users, []byte(text), 0o600))
		if s.poll(log) {
			t.Fatal("a file was loaded while it grew")
		}
	}
	expectPolls(t, s, "reloaded")

	// A last line without a line feed counts on a signal, and in a file that was renamed into place.
	must(t, os.WriteFile(users, []byte("d - read *"), 0o600))
	expectPolls(t, s, "half written")
	if s.reload(log); o.guard().NamedUser("d") == nil {
		t.Error("a signal did not load the file")
	}
	expectPolls(t, s, "")
	must(t, os.WriteFile(users+".new", []byte("e - read *"), 0o600))
	must(t, os.Rename(users+".new", users))
	expectPolls(t, s, "reloaded")
}

// A failure that no change to the files ends, such as a lack of file descriptors, is retried.
func TestPollRetries(t *testing.T) {
	m := &member{keyFile: filepath.Join(t.TempDir(), "key")}
	var err error
	m.key, err = transport.CreateKey(m.keyFile)
	must(t, err)
	s := m.followKey()
	load := s.load
	s.load = func() error { return os.ErrPermission }
	expectPolls(t, s, "")
	must(t, transport.RotateKeyFile(m.keyFile, transport.StepAdd))
	expectPolls(t, s, "the previous cluster key stays")
	s.load = load
	expectPolls(t, s, "reloaded the cluster key")
	if got := m.key.Fingerprints(); len(got) != 2 {
		t.Errorf("the keys are %q", got)
	}
}

// Kubernetes mounts a secret as NAME -> ..data/NAME, and replaces the link ..data. Here not even
// the size and the time differ.
func TestPollFollowsSymlinkSwap(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no POSIX symbolic links")
	}
	dir := t.TempDir()
	publish := func(name string) {
		file := filepath.Join(dir, ".."+name, "users")
		must(t, os.Mkdir(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte(name+":secret"), 0o440))
		must(t, os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)))
		must(t, os.Symlink(".."+name, filepath.Join(dir, "..tmp")))
		must(t, os.Rename(filepath.Join(dir, "..tmp"), filepath.Join(dir, "..data")))
	}
	publish("one")
	must(t, os.Symlink("..data/users", filepath.Join(dir, "users")))
	var o Options
	must(t, o.LoadSecurity(weensydb.SecurityFiles{PasswordFile: filepath.Join(dir, "users")}))
	publish("two") // before the first poll
	expectPolls(t, o.files[0], "reloaded")
	if g := o.guard(); g.NamedUser("one") != nil || g.NamedUser("two") == nil || len(g.Warnings()) > 0 {
		t.Errorf("the users were not replaced, or there are warnings: %q", g.Warnings())
	}
}
