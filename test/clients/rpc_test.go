//go:build integration

package clients

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// serveRPC starts a durable server and returns the address of its HTTP listener.
func serveRPC(t *testing.T, flags ...string) (addr string) {
	t.Helper()
	c := clitest.Start(t, append([]string{"serve", "--weensy=", "--memcache=127.0.0.1:0", "--http=127.0.0.1:0", "--memory=64m"}, flags...)...)
	return c.Expect(`^  http +(?:https?://)?(127\.0\.0\.1:\d+)`)
}

// serveFollower starts a cluster of two nodes and returns the HTTP address of the one that joined.
func serveFollower(t *testing.T, flags ...string) (addr string) {
	dir, first := t.TempDir(), testutil.ReserveAddr(t)
	key := "--cluster-key=" + filepath.Join(dir, "key")
	founder := []string{"--dir", filepath.Join(dir, "first"), "--cluster", first, key, "--memory=64m"}
	if o := clitest.Invoke(t, "", append([]string{"cluster", "init"}, founder...)...); o.Code != 0 {
		t.Fatalf("cluster init: %+v", o)
	}
	flags = append(flags, "--election-timeout=10s") // no election interferes
	serveRPC(t, slices.Concat(founder, flags)...)
	return serveRPC(t, append([]string{"--cluster", testutil.ReserveAddr(t), "--join", first, key}, flags...)...)
}

// expect checks that text has the parts, in order. It ignores white space, which varies in JSON.
func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	squeeze := strings.NewReplacer(" ", "", "\n", "").Replace
	rest, found := squeeze(text), false
	for _, part := range parts {
		if _, rest, found = strings.Cut(rest, squeeze(part)); !found {
			t.Errorf("no %s in:\n%s", part, text)
			return
		}
	}
}

func TestCurl(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "curl")
	url := "http://" + serveRPC(t) + "/weensydb.v1.KVService/"
	post := func(method, body string) string {
		return run(t, "curl", "-q", "-sS", "--noproxy", "*", "-w", "status %{http_code}", "-H", "Content-Type: application/json", "-d", body, url+method)
	}
	const get, put = `{"key":"aGk="}`, `{"key":"aGk=","value":"dGhlcmU=","ifExists":false,"requestId":"first"}`
	expect(t, post("Get", get), `"code":"not_found"`, "status 404")
	stored := post("Put", put)
	expect(t, stored, `{"cas":"`, "status 200")
	cas, _, _ := strings.Cut(strings.TrimPrefix(stored, "{"), "}")
	expect(t, post("Put", put), "{"+cas+"}", "status 200")
	expect(t, post("Get", get), `{"item":{"key":"aGk=","value":"dGhlcmU=",`+cas, "status 200")
	expect(t, post("Put", strings.Replace(put, "first", "second", 1)), `"code":"already_exists"`, "not executed: ", "status 409")
	expect(t, post("Put", strings.Replace(put, "dGhlcmU=", "", 1)), `"code":"invalid_argument"`, "REASON_REQUEST_ID_REUSED", "status 400")
	expect(t, post("Get", `{"key":`), `"code":"invalid_argument"`, "status 400")
}

// A grpcurl is the flags and the address with which to reach a server.
type grpcurl struct {
	t     *testing.T
	flags []string
	addr  string
}

func (g grpcurl) command(request string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(g.t.Context(), testutil.Timeout)
	g.t.Cleanup(cancel)
	flags := []string{"-connect-timeout", fmt.Sprint(testutil.Timeout.Seconds())}
	if request != "" {
		flags = append(flags, "-d", request)
	}
	return exec.CommandContext(ctx, "grpcurl", slices.Concat(g.flags, flags, []string{g.addr}, args)...)
}

// call returns all that grpcurl prints, followed by "succeeded" or its exit status.
func (g grpcurl) call(request string, args ...string) string {
	out, err := g.command(request, args...).CombinedOutput()
	if err != nil {
		return string(out) + err.Error()
	}
	return string(out) + "succeeded"
}

func TestGrpcurl(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "grpcurl")
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	users := []string{"--auth-file", authtest.File(t, "alice secret read,write")}
	secure := append([]string{"--tls-cert", own.CertFile, "--tls-key", own.KeyFile}, users...)
	login := func(credentials string) string {
		return "-H=Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
	}
	for _, c := range []struct {
		name      string
		serve     func(*testing.T, ...string) string
		flags     []string
		transport string
	}{
		{"open", serveRPC, nil, "-plaintext"},
		{"password", serveRPC, users, "-plaintext"},
		{"TLS", serveRPC, secure, "-cacert=" + ca.CertFile},
		{"follower", serveFollower, secure, "-cacert=" + ca.CertFile},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "password" || c.name == "TLS" {
				testutil.SoakOnly(t) // the follower has both
			}
			t.Parallel()
			g := grpcurl{t, []string{c.transport}, c.serve(t, c.flags...)}
			if c.flags != nil {
				expect(t, g.call("", "list"), "Unauthenticated", "exit status")
				g.flags = []string{c.transport, login("alice:wrong")}
				expect(t, g.call(`{"key":"aGk="}`, "weensydb.v1.KVService/Get"), "Unauthenticated", "exit status")
				g.flags = []string{c.transport, login("alice:secret")}
			}
			g.checkCalls()
			g.checkWatch()
		})
	}
}

func (g grpcurl) checkCalls() {
	t := g.t
	testutil.Eventually(t, "the health check passes", func() bool {
		return strings.Contains(g.call("", "grpc.health.v1.Health/Check"), `"SERVING"`)
	})
	expect(t, g.call("", "list"), "grpc.health.v1.Health", "v1.KVService", "v1.LockService", "v1.MailboxService", "v1.TransactionService", "v1.WatchService", "succeeded")
	expect(t, g.call("", "describe"), "rpc Get ( .weensydb.v1.GetRequest )", "returns ( stream .weensydb.v1.WatchResponse )", "succeeded")
	expect(t, g.call(`{"key":"aGk="}`, "weensydb.v1.KVService/Get"), "Code: NotFound", "not executed: ", "OUTCOME_NOT_EXECUTED", "exit status")
	expect(t, g.call(`{"key":"aGk=","value":"dGhlcmU=","ttl":"3600s"}`, "weensydb.v1.KVService/Put"), `"cas"`, "succeeded")
	expect(t, g.call(`{"key":"aGk="}`, "weensydb.v1.KVService/Get"), `"value":"dGhlcmU="`, `"expireTime"`, "succeeded")
}

func (g grpcurl) checkWatch() {
	t, cmd := g.t, g.command(`{"prefix":"aA=="}`, "weensydb.v1.WatchService/Watch")
	cmd.Stderr = os.Stderr
	watch, err := testutil.StartChild(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Kill()
	readTo := func(part string) (text string) {
		for !strings.Contains(text, part) {
			line, err := watch.ReadLine()
			if text += line + "\n"; err != nil {
				t.Fatalf("no %s in the stream: %v\n%s", part, err, text)
			}
		}
		return text
	}
	readTo(`"position"`)
	const transaction = `{"operations":[{"put":{"key":"aG8=","value":"bmV3"}},{"delete":{"key":"aGk="}}]}`
	expect(t, g.call(transaction, "weensydb.v1.TransactionService/Execute"), "succeeded")
	readTo(`"changes"`)
	event := readTo("]")
	expect(t, event, `"KIND_PUT","item":{"key":"aG8=","value":"bmV3"`)
	expect(t, event, `"KIND_DELETE","item":{"key":"aGk="`)
}

// TestJavaScript follows the example's README in a copy, with the packages that npm ci has installed.
func TestJavaScript(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "node", "npm", "sh")
	source, err := filepath.Abs("../../examples/javascript")
	testutil.Must(t, err)
	if _, err := os.Stat(filepath.Join(source, "node_modules/.bin/protoc-gen-es")); err != nil {
		testutil.Lacks(t, "the packages of examples/javascript: run npm ci there")
	}
	root := t.TempDir()
	dir := filepath.Join(root, "examples/javascript")
	testutil.Must(t, os.CopyFS(filepath.Join(root, "api"), os.DirFS("../../api")))
	testutil.Must(t, os.MkdirAll(dir, 0o777))
	for _, name := range []string{"package.json", "buf.gen.yaml", "fenced-write.js"} {
		content, err := os.ReadFile(filepath.Join(source, name))
		testutil.Must(t, err)
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o666))
	}
	testutil.Must(t, os.Symlink(filepath.Join(source, "node_modules"), filepath.Join(dir, "node_modules")))

	readme, err := os.ReadFile(filepath.Join(source, "README.md"))
	testutil.Must(t, err)
	_, block, _ := strings.Cut(string(readme), "```console\n")
	block, _, _ = strings.Cut(strings.ReplaceAll(block, "127.0.0.1:6163", serveRPC(t)), "```")
	var script, want string
	for line := range strings.Lines(block) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command
		} else {
			want += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".+")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, os.Stderr, append(os.Environ(), "npm_config_update_notifier=false")
	got, err := cmd.Output()
	if err != nil || !strings.Contains(want, "stale write refused") || !regexp.MustCompile("^"+want+"$").Match(got) {
		t.Errorf("%v; the example printed:\n%s\nThe README has:\n%s", err, got, block)
	}
}
