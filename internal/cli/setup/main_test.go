package setup

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
)

// onSync is called instead of each fsync.
var onSync = func() error { return nil }

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	testutil.CollectLessOften()
	auth.DefaultCost = auth.Cost{Memory: 8, Passes: 1, Lanes: 1}
	syncFile = func(*os.File) error { return onSync() }
	syncDir = func(string) error { return onSync() }
	os.Exit(m.Run())
}

var must = testutil.Must

// Descriptions.
const (
	common    = "memory = \"3G\"\nadmin = \"ops\"\n"
	oneShard  = `shards = [["db1", "db2", "db3"]]` + "\n" + common
	twoShards = `shards = [["db1", "db2", "db3"], ["db4", "db5", "db6"]]` + "\n" + common
	single    = `shards = [["db1"]]` + "\n" + common
	inS3      = `archive = "s3://bucket/weensydb"` + "\n"

	shop      = "[apps]\n" + `shop = {prefix = "shop:", quota = "1G", machines = ["app"]}` + "\n"
	blog      = `blog = {machines = ["web"], port = 11213}` + "\n" // it follows shop
	otherRole = "memory = \"3G\"\nadmin = \"db1\"\n[apps]\n" + `shop = {machines = ["db1"]}` + "\n"
	allRoles  = `shards = [["db1", "db2", "db3"]]` + "\n" + otherRole
	allInOne  = `shards = [["db1"]]` + "\n" + otherRole
)

// hostile has the characters of shells, systemd, templates and TOML wherever a description allows them.
const hostile = `shards = [["192.0.2.1", "2001:db8::1", "localhost"]]
memory = "3G"
admin = "localhost"
archive = '''s3://bucket/` + hostileText + `'''
[apps]
defaults = {machines = ["localhost"], prefix = "a\"'#$(b)\\é", quota = "1M"}
"x.y-z_" = {machines = ["localhost"], port = 2000, listen = "::"}
[quotas]
"# a\n\"b\" 1G" = "1M"
[settings]
dir = "/var/lib/weensydb/a\" bootstrap = 3 # \\"
`

const hostileText = `a b"; touch x; '$(touch x) $HOME \ %h {{.}} # ` + "`touch x`"

// A site is the directory of a description, with a clock that advances by a minute in each run.
type site struct {
	t   *testing.T
	dir string
	now time.Time

	movedOrLost []string // by default, the nodes of the usual descriptions
}

func newSite(t *testing.T) *site {
	return &site{t, t.TempDir(), time.Now().Truncate(time.Second), strings.Fields("db1 db2 db3 db4 db5 db6")}
}

// copy returns a site with the description and the secrets, but without the bundles.
func (s *site) copy() *site {
	other := newSite(s.t)
	other.write(descriptionName, s.read(descriptionName))
	must(s.t, os.CopyFS(other.path("secrets"), os.DirFS(s.path("secrets"))))
	other.now = s.now.Add(time.Hour)
	return other
}

// generated returns a site with the bundles of a description.
func generated(t *testing.T, description string) *site {
	t.Helper()
	s := newSite(t)
	s.generate(description)
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) write(name, content string) { writeFile(s.t, s.path(name), content) }

func (s *site) read(name string) string { return testutil.ReadSource(s.t, s.path(name)) }

func (s *site) try(description string, renew bool) (*report, error) {
	s.write(descriptionName, description)
	s.now = s.now.Add(time.Minute)
	return generate(s.dir, s.now, generateOptions{Renew: renew, MovedOrLost: s.movedOrLost})
}

// generate returns the output.
func (s *site) generate(description string) string {
	s.t.Helper()
	r, err := s.try(description, false)
	must(s.t, err)
	return r.String()
}

func (s *site) renew() string {
	s.t.Helper()
	r, err := s.try(s.read(descriptionName), true)
	must(s.t, err)
	return r.String()
}

func (s *site) bundle(machine string) *bundle {
	s.t.Helper()
	b, err := readBundle(strings.NewReader(s.read("bundles/" + machine)))
	must(s.t, err)
	return b
}

func (s *site) bundles() (all []*bundle) {
	entries, err := os.ReadDir(s.path("bundles"))
	must(s.t, err)
	for _, e := range entries {
		if e.Name() != ".gitignore" {
			all = append(all, s.bundle(e.Name()))
		}
	}
	return all
}

func (r *report) String() string { return strings.Join(slices.Concat(r.lines, r.warnings), "\n") }

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(content), 0o644))
}

// A state describes things, such as files, by their names.
type state map[string]string

func stateOf(t *testing.T, root string) state {
	t.Helper()
	files := state{}
	must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		content, _ := os.Readlink(path)
		if e.Type().IsRegular() {
			content = checksum(testutil.ReadSource(t, path))
		}
		files[strings.TrimPrefix(path, root)] = fmt.Sprint(info.Mode(), " ", groupOf(info), " ", content)
		return nil
	}))
	return files
}

func wantState(t *testing.T, what string, got, want state) {
	t.Helper()
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if got[name] != want[name] {
			t.Errorf("%s: %s is %q, want %q", what, name, got[name], want[name])
		}
	}
}

func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%v\nwant:\n%v", what, got, want)
	}
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want %q", parts)
	}
	wantIn(t, err.Error(), parts...)
}

// replaced requires that text has old.
func replaced(t *testing.T, text, old, with string) string {
	t.Helper()
	wantIn(t, text, old)
	return strings.Replace(text, old, with, 1)
}

// interceptSyncs calls step instead of each fsync, while do runs.
func interceptSyncs(step func() error, do func()) {
	defer func(usual func() error) { onSync = usual }(onSync)
	onSync = step
	do()
}
