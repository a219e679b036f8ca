//go:build integration

package cli

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// startWithTLS runs the memcached command with a certificate from ca, and returns its addresses.
func startWithTLS(t *testing.T, ca *certs.CA, args ...string) (*clitest.Child, []string) {
	pair := ca.Issue("server")
	c := clitest.Start(t, append([]string{"memcached", "-p", "-1", "-Z", "-o", "ssl_chain_cert=" + pair.CertFile + ",ssl_key=" + pair.KeyFile}, args...)...)
	return c, strings.Fields(c.Expect(`^  memcache +(.+)$`))
}

// accessWith returns "served", "login" if a password is needed, or "rejected". A nil config is plain text.
func accessWith(t *testing.T, addr string, config *tls.Config) string {
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	if config != nil {
		conn = tls.Client(conn, config)
	}
	io.WriteString(conn, "get k\r\n")
	switch line, _ := bufio.NewReader(conn).ReadString('\n'); line {
	case "END\r\n":
		return "served"
	case "CLIENT_ERROR unauthenticated\r\n":
		return "login"
	}
	return "rejected"
}

func TestMemcachedVerifyModes(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	users := clitest.InputFile(t, "alice:secret\n")
	// The outcomes are for plain text, no certificate, a valid one, and one from another CA.
	clients := []*tls.Config{nil, ca.Client(), ca.Client(ca.Issue("alice")), ca.Client(certs.NewCA(t).Issue("alice"))}
	const none, optional, required = "rejected login login login", "rejected login served rejected", "rejected rejected served rejected"
	for _, config := range clients[1:] {
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1) // it offers the session of one listener to the next
	}
	for mode, unprefixed := range []string{none, optional, required} {
		c, addrs := startWithTLS(t, ca, "-Y", users, "-o", fmt.Sprintf("ssl_ca_cert=%s,ssl_verify_mode=%d", ca.CertFile, mode),
			"-l", "127.0.0.1,btls:127.0.0.1,mtls:127.0.0.1,notls:127.0.0.1")
		c.Expect(`^  security .*exception: ` + addrs[3] + ` has no TLS`)
		for i, want := range []string{unprefixed, none, required} {
			var got []string
			for _, config := range clients {
				got = append(got, accessWith(t, addrs[i], config))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("mode %d, listener %d: got %q, want %s", mode, i, got, want)
			}
		}
		testutil.Talk(t, testutil.Dial(t, addrs[3]), "get k\r\nauth alice secret\r\nget k\r\n", "CLIENT_ERROR unauthenticated\r\nOK\r\nEND\r\n")
	}
}

func TestMemcachedWithoutCATrustsNoCertificate(t *testing.T) {
	ca := certs.NewCA(t)
	t.Setenv("SSL_CERT_FILE", ca.CertFile) // the system's CAs
	c, addrs := startWithTLS(t, ca, "-l", "mtls:127.0.0.1")
	c.Expect(`every client certificate is rejected`)
	if got := accessWith(t, addrs[0], ca.Client(ca.Issue("alice"))); got != "rejected" {
		t.Error(got)
	}
}

func TestMemcachedMinTLSVersion(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	for option, oldest := range map[string]uint16{"ssl_min_version=0": tls.VersionTLS10, "modern": tls.VersionTLS12, "ssl_min_version=3": tls.VersionTLS13} {
		_, addrs := startWithTLS(t, ca, "-l", "127.0.0.1", "-o", option)
		testutil.Talk(t, tls.Client(testutil.Dial(t, addrs[0]), ca.Client()), "refresh_certs\r\n", "OK\r\n")
		for version := uint16(tls.VersionTLS10); version <= tls.VersionTLS13; version++ {
			config := ca.Client()
			config.MinVersion, config.MaxVersion = version, version
			if got := accessWith(t, addrs[0], config); (got == "served") != (version >= oldest) {
				t.Errorf("%s: %s is %s", option, tls.VersionName(version), got)
			}
		}
	}
}
