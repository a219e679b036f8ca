package memcached

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

func TestProtocolsOfListeners(t *testing.T) {
	addr := testutil.ReserveAddr(t)
	for line, want := range map[string]string{
		"-p -1 -B binary": "[binary] <nil>",
		"-p -1 -l 127.0.0.1,proto[binary]:127.0.0.1,proto[negotiating]:127.0.0.1 -B ascii": "[ascii binary auto-negotiate] <nil>",

		"-B ascii -s " + filepath.Join(testutil.SocketDir(t), "s"): "[ascii] <nil>",
		"-l " + addr + ",proto[ascii]:" + addr:                     "twice, with different prefixes",
	} {
		s, o := configure(line)
		listeners, err := o.Listen()
		var got []string
		for _, l := range listeners {
			got = append(got, l.Protocol.String())
			l.Close()
		}
		if !strings.HasSuffix(fmt.Sprint(got, err), want) || s.mistakes != nil {
			t.Errorf("%s: got %v, %v, %v; want %s", line, got, err, s.mistakes, want)
		}
	}
}

// TestOnlyRequiredCertificatesAuthenticate checks the warnings and errors, and opens no listener.
func TestOnlyRequiredCertificatesAuthenticate(t *testing.T) {
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	users := clitest.InputFile(t, "user:password\n")
	withTLS := "-Z -o ssl_chain_cert=" + pair.CertFile + ",ssl_key=" + pair.KeyFile + ",ssl_ca_cert=" + ca.CertFile + ",ssl_verify_mode="
	for line, want := range map[string]string{
		"2 -l * --http :1":                  "[] []",
		"0 -l mtls:proto[ascii]:*":          "[] []",
		"1 -l *":                            "[] [:11211 is reachable",
		"2 -l notls:*":                      "[] [:11211 is reachable",
		"2 -l btls:*":                       "[] [:11211 is reachable",
		"1 --http :1":                       "[--http :1: ",
		"0 -l mtls:* --http :1":             "[--http :1: ",
		"0 -l mtls:* --http [::1]:1":        "[] [the RPC API and the console are off",
		"0 -l mtls:* --http :1 -Y " + users: "[] [the RPC API and the console are off",
		"2,ssl_min_version=1":               "[] [-o ssl_min_version=1 accepts TLS 1.1",
	} {
		if s, _ := configure(withTLS + line); !strings.HasPrefix(fmt.Sprint(s.mistakes, s.notices), want) {
			t.Errorf("%s: got %v %v, want %s", line, s.mistakes, s.notices, want)
		}
	}
}
