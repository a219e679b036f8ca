//go:build integration

package cli

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

const optionalCert = "--tls-cert-optional"

// checkClients tries each kind of client on each listener. The key k must have the value "stored".
func (n *siteNode) checkClients(optional bool) {
	n.t.Helper()
	anonymous, foreign := n.ca.Client(), n.ca.Client(certs.NewCA(n.t).Issue("root"))
	const login, get = "auth app s3cret\r\n", "get k\r\n"
	for _, addr := range []string{n.weensy, n.memcache} {
		if got := n.ask(addr, n.root, get); !strings.Contains(got, "stored") {
			n.t.Errorf("with a certificate: %q", got)
		}
		if got := n.ask(addr, anonymous, login+get); strings.Contains(got, "stored") != optional {
			n.t.Errorf("with a password: %q", got)
		}
		if got := n.ask(addr, anonymous, get); strings.Contains(got, "stored") || strings.HasPrefix(got, wire.ErrUnauthenticated) != optional {
			n.t.Errorf("without a login: %q", got)
		}
		if got := n.ask(addr, anonymous, "auth app wrong\r\n"+get); strings.Contains(got, "stored") {
			n.t.Errorf("with a wrong password: %q", got)
		}
		if got := n.ask(addr, foreign, login+get); got != "" {
			n.t.Errorf("with a certificate of another CA: %q", got)
		}
	}
	if status, _ := n.get(foreign, "app:s3cret@", "/metrics"); status != 0 {
		n.t.Errorf("with a certificate of another CA: status %d", status)
	}
	for _, c := range []struct {
		login, path string
		want        int
	}{
		{"", "/metrics", http.StatusUnauthorized},
		{"", serve.ConfigRoute, http.StatusUnauthorized},
		{"app:s3cret@", "/metrics", http.StatusOK},
		{"app:s3cret@", serve.ConfigRoute, http.StatusForbidden},
	} {
		if !optional {
			c.want = 0
		}
		if status, _ := n.get(anonymous, c.login, c.path); status != c.want {
			n.t.Errorf("%s%s: status %d, want %d", c.login, c.path, status, c.want)
		}
	}
	if optional {
		n.checkCall("", http.StatusUnauthorized)
		n.checkCall("app:s3cret@", http.StatusOK)
	}
}

// checkCall reads k through the RPC API, without a certificate.
func (n *siteNode) checkCall(login string, want int) {
	n.t.Helper()
	web := n.webClient(n.ca.Client())
	url := "https://" + login + n.http + "/weensydb.v1.KVService/Get"
	response, err := web.Post(url, "application/json", strings.NewReader(`{"key": "aw=="}`))
	check(n.t, err)
	response.Body.Close()
	if response.StatusCode != want {
		n.t.Errorf("a call with the login %q: status %d, want %d", login, response.StatusCode, want)
	}
}

func TestOptionalCertificate(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.newNode(optionalCert).start()
	n.process.Expect(`^  security +TLS on TCP listeners; every client must log in, with a certificate or a password$`)
	n.mustAsk("set k 0 0 6\r\nstored\r\n", "STORED")
	n.checkClients(true)

	withTLS := fmt.Sprintf("%s --tls-cert %s --tls-key %s", optionalCert, s.server.CertFile, s.server.KeyFile)
	for _, flags := range []string{optionalCert, withTLS + " --auth-file " + s.users, withTLS + " --tls-client-ca " + s.clientCA} {
		expectRefusal(t, flags, optionalCert, "needs --tls-client-ca", "--auth-file")
	}
}

func TestOptionalCertificateOnSomeNodes(t *testing.T) {
	t.Parallel()
	nodes, admin := newSite(t).newCluster(4)
	isOptional := func(i int) bool { return i%2 == 1 }
	start := func(i int) { nodes[i].start(fmt.Sprint(optionalCert, "=", isOptional(i))) }
	for i := range 3 {
		start(i)
	}
	expect(t, "cluster create"+admin, exit.CodeOK, "created cluster")
	nodes[0].awaitStatus("/readyz", http.StatusOK)
	nodes[0].mustAsk("set k 0 0 6\r\nstored\r\n", "STORED")

	for leader := range 2 { // one of each kind
		status := expect(t, "cluster status --json"+admin, exit.CodeOK, "").Stdout
		id := regexp.MustCompile(`"id":(\d+),"address":"` + nodes[leader].peer + `"`).FindStringSubmatch(status)[1]
		expect(t, "cluster transfer "+id+admin, exit.CodeOK, "")
		if leader == 0 {
			start(3)
		}
		for i, n := range nodes {
			n.awaitStatus("/readyz", http.StatusOK)
			n.checkClients(isOptional(i))
		}
		if o := expect(t, "cluster status"+admin, exit.CodeOK, ""); strings.Contains(o.Stdout+o.Stderr, "runs without") {
			t.Errorf("a node counts as unprotected: %+v", o)
		}
	}
}
