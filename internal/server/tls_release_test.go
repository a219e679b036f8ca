package server_test

import (
	"crypto/tls"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/base/sys/tlsinput"
	"weensydb/internal/server"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// TestTLSWithAnUnknownGo replaces the version of Go. The server must warn, serve large requests, and
// still refuse a long handshake message.
func TestTLSWithAnUnknownGo(t *testing.T) {
	tlsinput.GoVersion = "go1.99.0"
	t.Cleanup(func() {
		tlsinput.GoVersion = runtime.Version()
		server.SetPortable(*portable)
	})
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{TLSCert: pair.CertFile, TLSKey: pair.KeyFile})
	testutil.Must(t, err)
	namesCost := func(w string) bool { return strings.Contains(w, "go1.99.0") && strings.Contains(w, "100 KiB") }
	if !slices.ContainsFunc(security.Warnings(), namesCost) {
		t.Errorf("the warnings are %q", security.Warnings())
	}

	for _, portable := range []bool{false, true} {
		server.SetPortable(portable)
		db := openTLS(t, ca, weensydb.SecurityFiles{}, nil)
		value := strings.Repeat("x", 100_000)
		db.dial(t, db.MemcacheAddr()).ask(t, "ms k 100000\r\n"+value+"\r\nmg k v\r\n", "HD\r\nVA 100000\r\n"+value+"\r\n")

		var keyLog strings.Builder
		config := db.tls.Clone()
		config.KeyLogWriter = &keyLog
		c := withTLS(dial(t, db.MemcacheAddr()), config)
		tc := c.Conn.(*tls.Conn)
		testutil.Must(t, tc.Handshake())
		const certificateOf192KiB, handshake = "\x0b\x03\x00\x00", "\x16"
		content := []byte(certificateOf192KiB + value[:1000] + handshake)
		c.tcp().Write(sealFirstRecord(t, tc.ConnectionState().CipherSuite, keyLog.String(), content))
		c.expectEOF(t)
	}
}
