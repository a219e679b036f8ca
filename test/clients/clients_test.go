//go:build integration

package clients

import (
	"context"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(4)
	clitest.Main(m, cli.Main, cli.Run)
}

const (
	python        = "/usr/bin/python3" // Debian's modules are installed for this one only
	memcachedTool = "/usr/share/memcached/scripts/memcached-tool"
)

// serve starts a durable server and returns the address of its memcached listener.
func serve(t *testing.T, flags ...string) (host, port string) {
	t.Helper()
	c := clitest.Start(t, append([]string{"serve", "--weensy", "", "--memcache", "127.0.0.1:0", "--memory", "64m"}, flags...)...)
	return "127.0.0.1", c.Expect(`^  memcache +127\.0\.0\.1:(\d+)`)
}

// proxy starts 'weensydb proxy' in front of a server, and returns its address.
func proxy(t *testing.T, host, port string, flags ...string) (proxyHost, proxyPort string) {
	t.Helper()
	args := []string{"proxy", "--listen", "127.0.0.1:0", "--server", net.JoinHostPort(host, port), "--timeout", testutil.Timeout.String()}
	c := clitest.Start(t, append(args, flags...)...)
	return "127.0.0.1", c.Expect(`msg=listening address=127\.0\.0\.1:(\d+)`)
}

// bothWays runs a test with a new server, and with one behind a proxy.
func bothWays(t *testing.T, test func(t *testing.T, host, port string)) {
	t.Run("direct", func(t *testing.T) {
		host, port := serve(t)
		test(t, host, port)
	})
	t.Run("proxy", func(t *testing.T) {
		host, port := serve(t)
		host, port = proxy(t, host, port)
		test(t, host, port)
	})
}

// run returns the standard output of a command, which must succeed.
func run(t *testing.T, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", command, err, out, &stderr)
	}
	return string(out)
}

// needLibrary is testutil.NeedTools for a library, which is installed if probe succeeds.
func needLibrary(t *testing.T, debianPackage string, probe ...string) {
	t.Helper()
	if err := exec.Command(probe[0], probe[1:]...).Run(); err != nil {
		testutil.Lacks(t, "the Debian package "+debianPackage)
	}
}

// TestLibraries runs each script in testdata against a server without users, and one with users. Through a proxy, the
// script needs neither TLS nor a login.
func TestLibraries(t *testing.T) {
	t.Parallel()
	php := []string{"php", "--ri", "memcached"}
	for _, c := range []struct {
		script, debianPackage string
		probe                 []string // its first word runs the script
		login, tls            bool
	}{
		{"session.php", "php-memcached", php, true, false},
		{"api.php", "php-memcached", php, false, false},
		{"dalli.rb", "ruby-dalli", []string{"ruby", "-rdalli", "-e", ""}, true, false},
		{"with_pylibmc.py", "python3-pylibmc", []string{python, "-c", "import pylibmc"}, true, false},
		{"with_pymemcache.py", "python3-pymemcache", []string{python, "-c", "import pymemcache"}, true, true},
	} {
		t.Run(c.script, func(t *testing.T) {
			t.Parallel()
			needLibrary(t, c.debianPackage, c.probe...)
			var flags, args []string
			proxyFlags := []string{"--user", "alice", "--password-file", testutil.TempFile(t, "secret")}
			if c.tls {
				ca := certs.NewCA(t)
				own := ca.Issue("server")
				flags, args = []string{"--tls-cert", own.CertFile, "--tls-key", own.KeyFile}, []string{ca.CertFile}
				proxyFlags = append(proxyFlags, "--tls-ca", ca.CertFile)
			}
			check := func(t *testing.T, host, port string, args ...string) {
				if out := run(t, append([]string{c.probe[0], "testdata/" + c.script, host, port}, args...)...); !strings.HasSuffix(out, "passed\n") {
					t.Errorf("the script printed:\n%s", out)
				}
			}
			direct := func(t *testing.T) {
				host, port := serve(t, flags...)
				check(t, host, port, args...)
			}
			t.Run("open", direct)
			flags = append(flags, "--auth-file", authtest.File(t, "alice secret read,write,admin"))
			if c.login {
				args = append(args, "alice", "secret")
				t.Run("login", direct)
			}
			t.Run("proxy", func(t *testing.T) {
				host, port := serve(t, flags...)
				host, port = proxy(t, host, port, proxyFlags...)
				check(t, host, port)
			})
		})
	}
}

func TestMemccapable(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "memccapable")
	for protocol, flag := range map[string]string{"ascii": "-a", "binary": "-b"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			bothWays(t, func(t *testing.T, host, port string) {
				out := run(t, "memccapable", "-h", host, "-p", port, "-t", "30", flag)
				if !regexp.MustCompile(`(?s)` + protocol + ` set +\[pass\].*All tests passed`).MatchString(out) {
					t.Errorf("memccapable printed:\n%s", out)
				}
			})
		})
	}
}

// storeItems stores the items "one" and "two".
func storeItems(t *testing.T, host, port string) (addr string) {
	addr = net.JoinHostPort(host, port)
	testutil.Talk(t, testutil.Dial(t, addr), "set one 5 0 1\r\n1\r\nset two 0 0 2\r\n22\r\n", "STORED\r\nSTORED\r\n")
	return addr
}

func TestLibmemcachedTools(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "memcdump", "memcstat", "memccat")
	bothWays(t, testLibmemcachedTools)
}

func testLibmemcachedTools(t *testing.T, host, port string) {
	servers := "--servers=" + storeItems(t, host, port)
	if keys := strings.Fields(run(t, "memcdump", servers)); !slices.Equal(slices.Sorted(slices.Values(keys)), []string{"one", "two"}) {
		t.Errorf("memcdump lists %q", keys)
	}
	for _, flags := range [][]string{{servers}, {servers, "--binary"}} {
		if out := run(t, append([]string{"memcstat"}, flags...)...); !strings.Contains(out, "curr_items: 2\n") {
			t.Errorf("memcstat %s:\n%s", flags, out)
		}
		if out := run(t, slices.Concat([]string{"memccat"}, flags, []string{"two"})...); out != "22\n" {
			t.Errorf("memccat %s: %q", flags, out)
		}
	}
}

func TestMemcachedTool(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, memcachedTool, "perl")
	bothWays(t, testMemcachedTool)
}

func testMemcachedTool(t *testing.T, host, port string) {
	addr := storeItems(t, host, port)
	for mode, patterns := range map[string][]string{
		"display":  {`(?m)^ +1 +\S+ +\d+s +[1-9]\d* +2 `},
		"stats":    {`curr_items +2\s`, `rusage_user +\d`},
		"settings": {`maxbytes +67108864\s`, `binding_protocol +auto-negotiate`},
		"sizes":    {`sizes_status +disabled`},
		"keys":     {`key=one exp=-1 `, `key=two exp=-1 `},
		"dump":     {"add one 5 0 1\r\n1\r\n", "add two 0 0 2\r\n22\r\n"},
	} {
		out := run(t, memcachedTool, addr, mode)
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				t.Errorf("%s: no %q in:\n%s", mode, pattern, out)
			}
		}
	}
}
