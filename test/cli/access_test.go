package cli

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"weensydb"
	"weensydb/internal/cli"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

const testPassword = "s3cret"

// A securedServer has mutual TLS and users.
type securedServer struct {
	addr string
	ca   *certs.CA
	host certs.Pair // a client certificate that names no user
	file string     // holds the password
}

func openSecured(t *testing.T) *securedServer {
	t.Helper()
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{
		TLSCert: pair.CertFile, TLSKey: pair.KeyFile, TLSClientCA: ca.CertFile,
		AuthFile: authtest.File(t, "root s3cret read,write,admin", "alice s3cret read,write a:", "robot - read", "backup s3cret admin"),
	})
	if err != nil {
		t.Fatal(err)
	}
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir(), SegmentSize: 4 << 20, Security: security})
	return &securedServer{db.MemcacheAddr(), ca, ca.Issue("host"), clitest.InputFile(t, testPassword+"\n")}
}

// flags returns those that log a user in, with a prefix such as "from-".
func (s *securedServer) flags(prefix, user string) []string {
	p := "--" + prefix
	return []string{p + "tls-ca", s.ca.CertFile, p + "tls-cert", s.host.CertFile, p + "tls-key", s.host.KeyFile, p + "user", user, p + "password-file", s.file}
}

func (s *securedServer) setenv(t *testing.T) {
	for name, value := range map[string]string{
		"SERVER": s.addr, "TLS_CA": s.ca.CertFile, "TLS_CLIENT_CERT": s.host.CertFile, "TLS_CLIENT_KEY": s.host.KeyFile,
		"TLS_SERVER_NAME": "localhost", "USER": "root", "PASSWORD": testPassword,
	} {
		t.Setenv("WEENSYDB_"+name, value)
	}
}

// expect runs a command line and checks its exit code and a part of its output.
func expectText(t *testing.T, code int, want, stdin string, args ...string) {
	t.Helper()
	o := clitest.Invoke(t, stdin, args...)
	if text := o.Stdout + o.Stderr; o.Code != code || !strings.Contains(text, want) || strings.Contains(text, testPassword) {
		t.Errorf("%q: %+v, want code %d and %q", args, o, code, want)
	}
}

const briefBench = "bench --time 10ms --warm 0s --keys 10 -c 2"

// TestEveryCommandIsSecured runs each command that has --server against a server with mutual TLS
// and users.
func TestEveryCommandIsSecured(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	openSecured(t).setenv(t)
	ran := map[string]bool{
		"run":   true, // of "archive", in TestArchiveWithTLSAndALogin
		"proxy": true, // in TestProxyFollowsItsCertificate
	}
	steps := append(slices.Clone(clientSteps), []clientStep{
		{briefBench, "", `(?s).*\(memcache\).*`},
		{briefBench + " --binary", "", `(?s).*\(binary\).*`},
	}...)
	runSteps(t, steps, "")
	for _, step := range steps {
		for _, command := range stepCommands(step.args, step.stdin) {
			ran[command] = true
		}
	}

	meaning := map[string]*kong.Flag{} // of each variable, among commands without --server
	var clients []*kong.Node
	kong.Visit(cli.Parser().Model, func(v kong.Visitable, next kong.Next) error {
		if command, ok := v.(*kong.Node); ok && slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "server" }) {
			clients = append(clients, command)
		} else if ok {
			for _, flag := range command.Flags {
				meaning[strings.Join(flag.Envs, "")] = flag
			}
		}
		return next(nil)
	})
	if len(clients) == 0 {
		t.Fatal("no command has --server")
	}
	for _, command := range clients {
		if !ran[command.Name] {
			t.Errorf("%s has --server, but was not run", command.Name)
		}
		for _, name := range strings.Fields("tls tls-ca tls-cert tls-key tls-server-name user password-file") {
			flags := slices.DeleteFunc(slices.Clone(command.Flags), func(f *kong.Flag) bool { return f.Name != name })
			if len(flags) != 1 {
				t.Errorf("%s has %d flags --%s", command.Name, len(flags), name)
			} else if other := meaning[flags[0].Envs[0]]; other != nil {
				t.Errorf("%s sets both %s --%s and a server's --%s", flags[0].Envs[0], command.Name, name, other.Name)
			}
		}
	}
}

func TestAccessErrors(t *testing.T) {
	t.Parallel()
	s, stranger := openSecured(t), certs.NewCA(t)
	foreign, expired, robot := stranger.Issue("root"), s.ca.IssueUntil("root", time.Now().Add(-time.Hour)), s.ca.Issue("robot")
	_, plain := clitest.Open(t)
	outdated := testutil.Serve(t, serveTLS(s.ca.IssueUntil("server", time.Now().Add(-time.Hour))))
	trust := []string{"--tls-ca", s.ca.CertFile}
	with := func(p certs.Pair, more ...string) []string {
		return slices.Concat(trust, []string{"--tls-cert", p.CertFile, "--tls-key", p.KeyFile}, more)
	}
	password := func(content string) []string {
		return with(s.host, "--user", "root", "--password-file", clitest.InputFile(t, content))
	}
	for _, c := range []struct {
		code  int
		want  string
		flags []string
	}{
		{exit.CodeUnreachable, "if the server uses TLS, add --tls", nil},
		{exit.CodeUnreachable, "does not use TLS", []string{"--tls", "--server", plain}},
		{exit.CodeUnreachable, "unknown authority: give that CA's certificate with --tls-ca", []string{"--tls-ca", stranger.CertFile}},
		{exit.CodeUnreachable, "server's certificate has expired", with(s.host, "--server", outdated)},
		{exit.CodeUnreachable, "give it with --tls-server-name", with(s.host, "--tls-server-name", "elsewhere.test")},
		{exit.CodeUnreachable, "requires a client certificate", trust},
		{exit.CodeUnreachable, "must be signed by a CA that the server trusts", with(foreign)},
		{exit.CodeUnreachable, "client certificate because it has expired", with(expired)},
		{exit.CodeRefused, "requires a login: add --user", with(s.host)},
		{exit.CodeRefused, "wrong user name or password", password(testPassword + "2")},
		{exit.CodeRefused, "the password begins or ends with a space", password(testPassword + " \n")},
		{exit.CodeRefused, "permission denied", s.flags("", "alice")},
		{exit.CodeRefused, "permission denied", with(robot)},
		{exit.CodeRefused, "omit --user", append(s.flags("", "root"), "--no-tls", "--server", plain)},
		{exit.CodeUsage, "set WEENSYDB_PASSWORD", []string{"--user", "root"}},
		{exit.CodeUsage, "--password-file needs --user", []string{"--password-file", s.file}},
		{exit.CodeUsage, "must hold one line", password(testPassword + "\nflush_all\n")},
		{exit.CodeUsage, "must hold one line", password("\n \n\t\n")},
		{exit.CodeUsage, "no spaces", []string{"--user", "root " + testPassword, "--password-file", s.file}},
		{exit.CodeUsage, "has no certificate", []string{"--tls-ca", s.file}},
		{exit.CodeUsage, "does not match the certificate", []string{"--tls-cert", s.host.CertFile, "--tls-key", robot.KeyFile}},
		{exit.CodeUsage, "--tls-key needs --tls-cert", []string{"--tls-key", s.host.KeyFile}},
		{exit.CodeUsage, "Unix sockets", []string{"--tls", "--server", "unix:" + filepath.Join(t.TempDir(), "s")}},
		{exit.CodeUsage, "unknown flag --password", []string{"--password=" + testPassword}},
	} {
		for _, command := range []string{"set b 1", briefBench} { // they connect in different ways
			expectText(t, c.code, c.want, "", slices.Concat(strings.Fields(command), []string{"--server", s.addr}, c.flags)...)
		}
	}
	for _, encode := range clitest.Encodings {
		expectText(t, exit.CodeOK, "answered", "", slices.Concat([]string{"ping", "--server", s.addr}, password(encode(testPassword+"\r\n")))...)
	}
	expectText(t, exit.CodeOK, "answered", "", slices.Concat([]string{"ping", "--server", s.addr}, password("\n"+testPassword+"\r\n \t\n\n"))...)
	alice := append(s.flags("", "alice"), "--server", s.addr)
	const advice = "permission denied: the user's rights"
	expectText(t, exit.CodeRefused, advice, "set a:1 x\nset b x\n", append([]string{"txn"}, alice...)...)
	expectText(t, exit.CodeRefused, remote.NotFound, "", append([]string{"get", "a:1"}, alice...)...)
	expectText(t, exit.CodeRefused, advice, "", append([]string{"export"}, alice...)...)
	for _, command := range []string{"lock", "elect", "take"} {
		expectText(t, exit.CodeRefused, advice, "", slices.Concat([]string{command, "b"}, alice, []string{"--", os.Args[0]})...)
	}
}

// TestCredentialsStayWithTheirServer offers a second server wherever a command can use one.
func TestCredentialsStayWithTheirServer(t *testing.T) {
	clitest.NeedShell(t)
	var lines, leaks atomic.Int32
	other := testutil.Serve(t, func(conn net.Conn) {
		line, _ := bufio.NewReader(conn).ReadString('\n')
		if lines.Add(1); line != "version\r\n" {
			leaks.Add(1) // a login or a TLS handshake
		}
		io.WriteString(conn, "CLIENT_ERROR unauthenticated\r\n")
	})
	s := openSecured(t)
	root := append(s.flags("", "root"), "--server", s.addr)
	expectText(t, exit.CodeOK, "WEENSYDB_FENCE", "", slices.Concat([]string{"lock", "l"}, root, []string{"--", "env"})...)

	setDefaults(t, testutil.ReserveAddr(t), other)
	login := []string{"--user", "root", "--password-file", s.file}
	expectText(t, exit.CodeUnreachable, "no server at "+remote.DefaultWeensy, "", append([]string{"get", "k"}, login...)...)
	expectText(t, exit.CodeUnreachable, "no server at "+remote.DefaultWeensy, "stats\n", append([]string{"cli"}, login...)...)

	s.setenv(t)
	expectText(t, exit.CodeUsage, "start another prompt", "get k --server "+other+"\n", "cli")
	expectText(t, exit.CodeUsage, "unknown flag --user", "get k --user alice\n", "cli")
	if lines.Load() != 0 {
		t.Error("the other server was contacted")
	}
	expectText(t, exit.CodeRefused, "add --from-user", "", "import", "--from-memcached", other)
	expectText(t, exit.CodeUsage, "set WEENSYDB_FROM_PASSWORD", "", "import", "--from-memcached", other, "--from-user", "root")
	expectText(t, exit.CodeRefused, "add --vs-user", "", append(strings.Fields(briefBench), "--vs", other)...)
	if lines.Load() != 2 || leaks.Load() != 0 {
		t.Errorf("%d connections, of which %d began with credentials", lines.Load(), leaks.Load())
	}
}

// TestSecuredMemcached uses a real memcached with mutual TLS and a password file as the second
// server.
func TestSecuredMemcached(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "memcached")
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	source := &securedServer{testutil.ReserveAddr(t), ca, ca.Issue("host"), clitest.InputFile(t, "another\n")}
	_, port, _ := net.SplitHostPort(source.addr)
	cmd := exec.Command("memcached", "-l", "127.0.0.1", "-p", port, "-t", "1", "-Y", clitest.InputFile(t, "bob:another\n"), "-Z", "-o",
		fmt.Sprintf("ssl_chain_cert=%s,ssl_key=%s,ssl_ca_cert=%s,ssl_verify_mode=2", pair.CertFile, pair.KeyFile, ca.CertFile))
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "-u", "root")
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	testutil.Retry(t, func() error {
		conn, err := net.Dial("tcp", source.addr)
		if err == nil {
			conn.Close()
		}
		return err
	})
	bob := append(source.flags("", "bob"), "--server", source.addr)
	items := `{"key":"a","value":"1"}` + "\n" + `{"key":"b","value":"2"}` + "\n"
	for i := range 598 { // they fill many TLS records
		items += fmt.Sprintf(`{"key":"k%d","value":"%s"}`+"\n", i, strings.Repeat("v", 900+i%100/99*40_000))
	}
	expectText(t, exit.CodeOK, "600 items imported", items, append([]string{"import"}, bob...)...)
	expectText(t, exit.CodeRefused, "wrong user name or password", "", slices.Concat([]string{"ping"}, bob, []string{"--user", "eve"})...)

	s := openSecured(t)
	root := append(s.flags("", "root"), "--server", s.addr)
	expectText(t, exit.CodeOK, "600 items imported", "", slices.Concat([]string{"import", "--from-memcached", source.addr}, source.flags("from-", "bob"), root)...)
	expectText(t, exit.CodeOK, "a \"1\"\nb \"2\"\n", "", append([]string{"get", "a", "b"}, root...)...)
	expectText(t, exit.CodeOK, "ratio", "", slices.Concat(strings.Fields(briefBench+" --rounds 1 --vs "+source.addr), source.flags("vs-", "bob"), root)...)
}

// serveTLS returns a handler that only performs the handshake.
func serveTLS(p certs.Pair) func(net.Conn) {
	return func(conn net.Conn) {
		tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{p.Certificate}}).Handshake()
	}
}
