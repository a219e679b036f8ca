//go:build integration

package cli

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// A site has the files that its servers share.
type site struct {
	t                      *testing.T
	ca                     *certs.CA
	server                 certs.Pair
	root                   *tls.Config // logs the administrator in
	clientCA, users, quota string
}

func newSite(t *testing.T) *site {
	ca := certs.NewCA(t)
	s := &site{
		t: t, ca: ca, server: ca.Issue("server"), root: ca.Client(ca.Issue("root")), clientCA: clitest.InputFile(t, ""),
		users: authtest.File(t, "root - read,write,admin", "app s3cret read,write"),
		quota: clitest.InputFile(t, "a: 1MiB\n* 2MiB\n"),
	}
	s.trust(ca)
	return s
}

// replace renames a new file into place, so that no reload reads a part of it.
func (s *site) replace(path, content string) {
	check(s.t, os.WriteFile(path+".new", []byte(content), 0o600))
	check(s.t, os.Rename(path+".new", path))
}

// trust replaces the client CAs, and returns their digest.
func (s *site) trust(cas ...*certs.CA) string {
	var text []byte
	var all []*x509.Certificate
	for _, ca := range cas {
		pem, err := os.ReadFile(ca.CertFile)
		check(s.t, err)
		text = append(text, pem...)
		all = append(all, ca.Leaf)
	}
	s.replace(s.clientCA, string(text))
	return auth.DigestOfCertificates(all)
}

// A siteNode is a server of a site.
type siteNode struct {
	*site
	flags                        string
	weensy, memcache, http, peer string
	process                      *clitest.Child
}

func (s *site) newNode(flags string) *siteNode {
	n := &siteNode{site: s}
	for _, addr := range []*string{&n.weensy, &n.memcache, &n.http, &n.peer} {
		*addr = testutil.ReserveAddr(s.t)
	}
	n.flags = fmt.Sprintf("serve --memory 64MiB --dir %s --weensy %s --memcache %s --http %s --tls-cert %s --tls-key %s "+
		"--tls-client-ca %s --auth-file %s --quota-file %s %s",
		s.t.TempDir(), n.weensy, n.memcache, n.http, s.server.CertFile, s.server.KeyFile, s.clientCA, s.users, s.quota, flags)
	return n
}

// newCluster returns empty nodes that are not started, and the flags of the cluster command.
func (s *site) newCluster(size int) (nodes []*siteNode, flags string) {
	key := filepath.Join(s.t.TempDir(), "key")
	_, err := transport.CreateKey(key)
	check(s.t, err)
	var peers []string
	for range size {
		n := s.newNode("")
		nodes = append(nodes, n)
		peers = append(peers, n.peer)
	}
	founders := strings.Join(peers[:3], ",")
	for _, n := range nodes {
		n.flags += " --cluster " + n.peer + " --cluster-key " + key + " --join " + founders
	}
	return nodes, " --cluster " + founders + " --cluster-key " + key
}

// start returns when the HTTP listener answers.
func (n *siteNode) start(flags ...string) *siteNode {
	n.process = clitest.Start(n.t, append(strings.Fields(n.flags), flags...)...)
	n.awaitStatus("/healthz", http.StatusOK)
	return n
}

func (n *siteNode) kill() {
	n.process.Signal(syscall.SIGKILL)
	n.process.Exit()
}

func (*site) webClient(client *tls.Config) *http.Client {
	return &http.Client{Timeout: testutil.Timeout, Transport: &http.Transport{TLSClientConfig: client, DisableKeepAlives: true}}
}

// get returns the status 0 if there is no reply. login is "" or "user:password@".
func (n *siteNode) get(client *tls.Config, login, path string) (status int, body []byte) {
	response, err := n.webClient(client).Get("https://" + login + n.http + path)
	if err != nil {
		return 0, nil
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	check(n.t, err)
	return response.StatusCode, body
}

func (n *siteNode) awaitStatus(path string, want int) {
	n.t.Helper()
	testutil.Eventually(n.t, fmt.Sprintf("%s returns %d", path, want), func() bool {
		status, _ := n.get(n.root, "", path)
		return status == want
	})
}

func (n *siteNode) report() (r serve.ConfigReport) {
	n.t.Helper()
	status, body := n.get(n.root, "", serve.ConfigRoute)
	if status != http.StatusOK {
		n.t.Fatalf("status %d: %s", status, body)
	}
	check(n.t, json.Unmarshal(body, &r))
	return r
}

// ask sends requests, and returns all that arrives until the connection ends.
func (s *site) ask(addr string, client *tls.Config, requests string) string {
	c, err := tls.Dial("tcp", addr, client)
	if err != nil {
		return ""
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(testutil.Timeout))
	io.WriteString(c, requests+"quit\r\n") // after an error, there is no reply
	replies, _ := io.ReadAll(c)
	return string(replies)
}

func (n *siteNode) mustAsk(request, want string) string {
	n.t.Helper()
	reply := n.ask(n.memcache, n.root, request)
	if !strings.HasPrefix(reply, want) {
		n.t.Fatalf("%q: got %q, want %q", request, reply, want)
	}
	return reply
}

func (n *siteNode) checkReportAccess() {
	n.t.Helper()
	for name, want := range map[string]int{"unknown": http.StatusUnauthorized, "app": http.StatusForbidden} {
		if status, body := n.get(n.ca.Client(n.ca.Issue(name)), "", serve.ConfigRoute); status != want {
			n.t.Errorf("%s gets status %d, want %d: %s", name, status, want, body)
		}
	}
}

func (n *siteNode) reportArchive(age time.Duration) {
	n.t.Helper()
	identity := strings.Fields(n.mustAsk("identity\r\n", "IDENTITY "))[1]
	n.mustAsk(fmt.Sprintf("backup_archived %s %d\r\n", identity, time.Now().Add(-age).UnixMilli()), "OK")
}

func TestConfigReport(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	started := clitest.Encodings["UTF-8"]("evict = 'expiring'\n")
	config := clitest.InputFile(t, started)
	n := s.newNode("--config " + config).start()
	n.awaitStatus("/readyz", http.StatusOK)
	n.checkReportAccess()

	users, err := os.ReadFile(s.users)
	check(t, err)
	entries, err := auth.ParseUsers(string(users))
	check(t, err)
	checksum := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	want := serve.ConfigReport{
		File: checksum(started), Users: auth.DigestOfUsers(entries), ClientCA: s.trust(s.ca),
		Quotas:  quotafile.Digest([]quota.Quota{{Prefix: "a:", Size: 1 << 20}, {Prefix: quota.Others, Size: 2 << 20}}),
		Serving: true, QuotaUsage: map[string]int64{"a:": 0, quota.Others: 0},
	}
	if group, err := user.LookupGroupId(fmt.Sprint(os.Getgid())); err == nil {
		want.KeyGroup = group.Name
	}
	if got := n.report(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	n.mustAsk("set a:evictable 0 3600 1\r\nv\r\nset other 0 0 1\r\nv\r\n", "STORED\r\nSTORED")
	n.reportArchive(time.Hour)
	r := n.report()
	if r.QuotaUsage["a:"] != 0 || r.QuotaUsage[quota.Others] == 0 {
		t.Errorf("usage: %v", r.QuotaUsage)
	}
	if r.ArchiveAgeMillis == nil || (time.Duration(*r.ArchiveAgeMillis)*time.Millisecond).Truncate(time.Hour) != time.Hour {
		t.Errorf("the archive is not an hour old: %+v", r)
	}

	for _, c := range []struct {
		text, restart    string
		hashed, rejected bool
	}{
		{"# comment\nevict = 'expiring'\n", "", true, false},
		{"threads = 1\n", "evict threads", true, false},
		{"threads = \n", "", true, true},
		{strings.Repeat("#\n", 1<<18), "", false, true},
	} {
		s.replace(config, c.text)
		r := n.report()
		if (r.File == checksum(c.text)) != c.hashed || strings.Join(r.Restart, " ") != c.restart || r.ReloadFailed != c.rejected {
			t.Errorf("%.40q: %+v", c.text, r)
		}
	}
	check(t, os.Remove(config))
	if r := n.report(); r.File != "" || !r.ReloadFailed {
		t.Errorf("without the file: %+v", r)
	}
	check(t, syscall.Mkfifo(config, 0o600))
	if r := n.report(); r.File != "" || !r.ReloadFailed {
		t.Errorf("with a pipe: %+v", r)
	}
}

func TestConfigReportAfterReloads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.newNode("--cache").start()
	second, third := certs.NewCA(t), certs.NewCA(t)
	for i, step := range []struct {
		trusted []*certs.CA
		restart []string
	}{
		{[]*certs.CA{s.ca, second}, nil},
		{[]*certs.CA{s.ca}, []string{"tls-client-ca"}},
		{[]*certs.CA{s.ca, third}, []string{"tls-client-ca"}},
		{[]*certs.CA{third, second, s.ca}, nil},
	} {
		digest := s.trust(step.trusted...)
		n.process.Signal(syscall.SIGHUP)
		testutil.Eventually(t, "the CAs are loaded", func() bool { return n.report().ClientCA == digest })
		if r := n.report(); !slices.Equal(r.Restart, step.restart) || r.ReloadFailed || r.File != "" {
			t.Errorf("step %d: %+v", i, r)
		}
	}
	loaded := n.report().Quotas
	s.replace(s.quota, "invalid\n")
	testutil.Eventually(t, "the reload fails", func() bool { return n.report().ReloadFailed })
	if got := n.report().Quotas; got != loaded {
		t.Errorf("the digest of the quotas has changed from %q to %q", loaded, got)
	}
}

func TestConfigReportWithoutAuthentication(t *testing.T) {
	t.Parallel()
	for rpc, want := range map[string]string{"true": `"serving":true`, "false": "not found"} {
		addr := startServer(t, "--cache --http 127.0.0.1:0 --rpc="+rpc).Expect(`^  http +(.*)$`)
		if body := fetch(t, "http://"+addr+serve.ConfigRoute); !strings.Contains(body, want) {
			t.Errorf("--rpc=%s: got %q, want %q", rpc, body, want)
		}
	}
}

func TestConfigReportOfMembers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	nodes, admin := s.newCluster(3)
	for _, n := range nodes {
		n.start("--config", clitest.InputFile(t, "# "+n.peer))
		n.checkReportAccess()
		if r := n.report(); r.Serving || r.QuotaUsage != nil || r.Users == "" || r.Quotas == "" || r.ClientCA == "" {
			t.Errorf("a waiting node: %+v", r)
		}
	}
	expect(t, "cluster create"+admin, exit.CodeOK, "created cluster")
	for _, n := range nodes {
		n.awaitStatus("/readyz", http.StatusOK)
	}
	nodes[0].mustAsk("set a:k 0 0 1\r\nv\r\n", "STORED")
	nodes[0].reportArchive(time.Hour)
	for _, n := range nodes {
		own := fmt.Sprintf("%x", sha256.Sum256([]byte("# "+n.peer)))
		testutil.Eventually(t, "the node reports its own file and the data", func() bool {
			r := n.report()
			return r.File == own && r.Serving && r.QuotaUsage["a:"] > 0 && r.ArchiveAgeMillis != nil
		})
	}

	i := slices.IndexFunc(nodes, func(n *siteNode) bool { return strings.Contains(n.mustAsk("role\r\n", "ROLE"), "follower") })
	follower := nodes[i]
	for _, n := range slices.Delete(nodes, i, i+1) {
		n.kill()
	}
	follower.awaitStatus("/readyz", http.StatusServiceUnavailable)
	if r := follower.report(); !r.Serving || r.QuotaUsage["a:"] == 0 {
		t.Errorf("without a quorum: %+v", r)
	}
	follower.kill()
	follower.start()
	testutil.Eventually(t, "the node has loaded its data without a quorum", func() bool { return follower.report().Serving })
}
