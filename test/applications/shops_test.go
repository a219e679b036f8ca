//go:build integration && linux

package applications

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
)

// A framework runs the sources of a shop. The shop has one page, which reads the session, works for 50 ms, and
// prints the user and the number of items in the cart. Its parameter "do" is login, add or view.
type framework struct {
	name    string // also the heading of its recipe
	sources string
	needs   []string // files that its packages install
	command string   // with a verb for the port
	prepare func(*testing.T, *daemon)
}

const gems = "/usr/share/rubygems-integration/all/specifications/"

var (
	php = framework{
		name: "PHP", sources: "testdata/php",
		needs:   []string{"/usr/bin/php", "/usr/lib/php/*/memcached.so"},
		command: "php -q -S 127.0.0.1:%s", prepare: preparePHP,
	}
	django = framework{
		name: "Django", sources: "testdata/django",
		needs:   []string{"/usr/bin/gunicorn", "/usr/bin/django-admin", "/usr/lib/python3/dist-packages/pymemcache"},
		command: "/usr/bin/gunicorn --preload --workers 5 --bind 127.0.0.1:%s shop",
	}
	rails = framework{
		name: "Rails", sources: "testdata/rails",
		needs:   []string{"/usr/bin/puma", gems + "railties-*", gems + "dalli-*"},
		command: "/usr/bin/puma --environment production --bind tcp://127.0.0.1:%s",
	}
	express = framework{
		name: "Express", sources: "testdata/express/shop",
		needs:   []string{expressModules},
		command: "node shop.js %s", prepare: prepareExpress,
	}
	mediaWiki = framework{
		name: "MediaWiki", sources: "testdata/mediawiki",
		needs:   []string{"/usr/local/share/mediawiki", "/usr/lib/php/*/pdo_sqlite.so"},
		command: "php -q -S 127.0.0.1:%s", prepare: prepareMediaWiki,
	}
)

const expressModules = "testdata/express/node_modules"

func need(t *testing.T, frameworks ...framework) {
	t.Helper()
	for _, f := range frameworks {
		for _, pattern := range f.needs {
			if found, _ := filepath.Glob(pattern); len(found) == 0 { // the pattern is valid
				testutil.Lacks(t, fmt.Sprintf("%s for %s; '.ci/soak tools' installs it", pattern, f.name))
			}
		}
	}
}

// preparePHP adds the shop's php.ini to Debian's settings.
func preparePHP(_ *testing.T, d *daemon) {
	d.env = []string{"PHP_CLI_SERVER_WORKERS=10", "PHP_INI_SCAN_DIR=:" + d.dir}
}

func prepareExpress(t *testing.T, d *daemon) {
	modules, err := filepath.Abs(expressModules)
	testutil.Must(t, err)
	d.env = []string{"NODE_PATH=" + modules, "SESSION_SECRET=test"}
}

func prepareMediaWiki(t *testing.T, d *daemon) {
	preparePHP(t, d)
	dir := filepath.Join(d.dir, "installed")
	testutil.Must(t, os.Mkdir(dir, 0o700))
	install := exec.Command("php", "/usr/local/share/mediawiki/maintenance/install.php", "--dbtype", "sqlite", "--dbpath", dir,
		"--confpath", dir, "--server", "http://127.0.0.1", "--pass", "the password of Ann's wiki", "Wiki", "Ann")
	install.Env = append(os.Environ(), "MW_CONFIG_FILE="+filepath.Join(dir, "LocalSettings.php"))
	testutil.Output(t, install)
}

// A shop is a running application.
type shop struct {
	name, addr string
	loading    atomic.Int64 // pages in progress
	loaded     atomic.Int64 // pages that have ended, with any result
}

// start runs the shop with the framework's default settings for memcached.
func (f framework) start(t *testing.T) *shop { return f.startWith(t, f.name, nil) }

// startWithRecipe runs the shop with the files that the manual shows.
func (f framework) startWithRecipe(t *testing.T) *shop {
	return f.startWith(t, f.name+" with its recipe", recipe(t, f.name))
}

// startWith replaces some files of the shop, and does not wait until it listens.
func (f framework) startWith(t *testing.T, name string, files map[string]string) *shop {
	s := &shop{name: name, addr: testutil.ReserveAddr(t)}
	_, port, err := net.SplitHostPort(s.addr)
	testutil.Must(t, err)
	d := newDaemon(t, name, strings.Fields(fmt.Sprintf(f.command, port))...)
	testutil.Must(t, os.CopyFS(d.dir, os.DirFS(f.sources)))
	for file, content := range files {
		testutil.Must(t, os.WriteFile(filepath.Join(d.dir, file), []byte(content), 0o600))
	}
	if f.prepare != nil {
		f.prepare(t, d)
	}
	d.start()
	return s
}

func (s *shop) listens() bool {
	conn, err := net.Dial("tcp", s.addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
