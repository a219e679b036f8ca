package server_test

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// overTLS makes openWith and connect use TLS while it is set.
var overTLS struct {
	server *weensydb.Security
	client *tls.Config
}

var slowTLS = flag.Bool("slow-tls", false, "also repeat the tests of timeouts and stalled clients with TLS")

// TestDriverOverTLS repeats some tests of a driver with TLS.
func TestDriverOverTLS(t *testing.T) {
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{TLSCert: pair.CertFile, TLSKey: pair.KeyFile})
	if err != nil {
		t.Fatal(err)
	}
	overTLS.server, overTLS.client = security, ca.Client()
	t.Cleanup(func() { overTLS.server, overTLS.client = nil, nil })
	tests := map[string]func(*testing.T){
		"RequestTimeout": TestRequestTimeout,
		"DrainAnswers":   TestDrainAnswers,
		"DrainUnderLoad": TestDrainUnderLoad,
		"LockWaitAtStop": TestLockWaitAtStop,
	}
	if *slowTLS {
		tests["IdleTimeout"], tests["WriteTimeout"], tests["LockRush"] = TestIdleTimeout, TestWriteTimeout, TestLockRush
		tests["StalledClients"], tests["PromptClients"] = TestStalledClients, TestPromptClientsWait
	}
	for name, test := range tests {
		t.Run(name, test)
	}
}

// A fragmenter writes a few bytes at a time, so that TLS records arrive in parts.
type fragmenter struct{ net.Conn }

func (f fragmenter) Write(b []byte) (int, error) {
	for i := 0; i < len(b); i += 3 {
		if _, err := f.Conn.Write(b[i:min(i+3, len(b))]); err != nil {
			return i, err
		}
	}
	return len(b), nil
}

func TestTLSRecordBoundaries(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		config := db.tls.Clone()
		config.MaxVersion = version
		c := withTLS(&conn{Conn: fragmenter{dial(t, db.MemcacheAddr()).Conn}}, config)
		for range 20 {
			c.ask(t, "ms k 2\r\nhi\r\nmg k v\r\n", "HD\r\nVA 2\r\nhi\r\n")
		}

		// A record for each byte, and then the end of input, all in one packet.
		raw := dial(t, db.MemcacheAddr()).Conn
		held := &heldWrites{Conn: raw}
		tc := tls.Client(held, config)
		c = &conn{tc, bufio.NewReader(tc)}
		c.ask(t, "mn\r\n", "MN\r\n")
		held.holding = true
		for _, b := range []byte(strings.Repeat("mn\r\n", 200)) {
			tc.Write([]byte{b})
		}
		tc.CloseWrite()
		raw.SetDeadline(time.Now().Add(longWait))
		raw.Write(held.bytes)
		if got, err := io.ReadAll(tc); string(got) != strings.Repeat("MN\r\n", 200) || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}

		// Plain text in place of a record ends the connection.
		raw = dial(t, db.MemcacheAddr()).Conn
		c = withTLS(&conn{Conn: raw}, config)
		c.ask(t, "mn\r\n", "MN\r\n")
		io.WriteString(raw, "delete k\r\n")
		c.expectEOF(t)
		db.dial(t, db.MemcacheAddr()).ask(t, "mg k\r\n", "HD\r\n")
	}
}

// TestTLSEndsWithinARecord sends part of a record and the end of input at almost the same time.
func TestTLSEndsWithinARecord(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	for range 50 {
		c := db.dial(t, db.MemcacheAddr())
		c.ask(t, "mn\r\n", "MN\r\n")
		c.tcp().Write([]byte("\x17\x03\x03\x01\x00abcdef"))
		c.tcp().CloseWrite()
		c.expectEOF(t)
	}
}

// sealFirstRecord encrypts the first record that a TLS 1.3 client sends after its handshake. The last
// byte of content is its type.
func sealFirstRecord(t *testing.T, suite uint16, keyLog string, content []byte) []byte {
	secret, _ := hex.DecodeString(regexp.MustCompile(`CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)`).FindStringSubmatch(keyLog)[1])
	expand := func(label string, size byte) []byte {
		info := append([]byte{0, size, byte(len(label))}, label+"\x00"...)
		key, err := hkdf.Expand(sha256.New, secret, string(info), int(size))
		testutil.Must(t, err)
		return key
	}
	aead, _ := chacha20poly1305.New(expand("tls13 key", 32))
	if suite == tls.TLS_AES_128_GCM_SHA256 {
		block, _ := aes.NewCipher(expand("tls13 key", 16))
		aead, _ = cipher.NewGCM(block)
	}
	size := len(content) + aead.Overhead()
	header := []byte{23, 3, 3, byte(size >> 8), byte(size)}
	return append(header, aead.Seal(nil, expand("tls13 iv", 12), content, header)...)
}

func TestTLSRefusesALongMessageAfterTheHandshake(t *testing.T) {
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	sendFirst := func(content string) *conn {
		var keyLog strings.Builder
		config := db.tls.Clone()
		config.KeyLogWriter = &keyLog
		c := withTLS(dial(t, db.MemcacheAddr()), config)
		tc := c.Conn.(*tls.Conn)
		testutil.Must(t, tc.Handshake())
		c.tcp().Write(sealFirstRecord(t, tc.ConnectionState().CipherSuite, keyLog.String(), []byte(content)))
		return c
	}
	const applicationData, handshake = "\x17", "\x16"
	sendFirst("mn\r\n"+applicationData).expect(t, "MN\r\n")
	const certificateOf192KiB = "\x0b\x03\x00\x00"
	sendFirst(certificateOf192KiB + strings.Repeat("x", 1000) + handshake).expectEOF(t)
}

// heldWrites collects what is written while holding is set.
type heldWrites struct {
	net.Conn
	holding bool
	bytes   []byte
}

func (h *heldWrites) Write(b []byte) (int, error) {
	if !h.holding {
		return h.Conn.Write(b)
	}
	h.bytes = append(h.bytes, b...)
	return len(b), nil
}

// TestTLSBackPressure reads only when the server can write no more, so that it has to keep
// encrypted output and resume.
func TestTLSBackPressure(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	watcher := db.dial(t, db.MemcacheAddr())
	var digits strings.Builder
	for i := range 40_000 {
		fmt.Fprintf(&digits, "%09d ", i)
	}
	for size := 5000; size < digits.Len(); size += 24_000 { // for some size, it is the last piece that blocks
		value, n := digits.String()[:size], 1
		if size < 32<<10 { // copied, not streamed
			n = 200
		}
		c := db.dial(t, db.MemcacheAddr())
		c.ask(t, fmt.Sprintf("ms k %d\r\n%s\r\n", size, value), "HD\r\n")
		c.send(t, strings.Repeat("mg k v\r\n", n))
		for range 30 { // each lets the server take another turn
			watcher.ask(t, "mn\r\n", "MN\r\n")
		}
		c.expect(t, strings.Repeat(fmt.Sprintf("VA %d\r\n%s\r\n", size, value), n))
	}
}

func TestShutdownEndsHandshakes(t *testing.T) {
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	io.WriteString(dial(t, db.MemcacheAddr()), "\x16\x03")
	db.dial(t, db.MemcacheAddr()).ask(t, "mn\r\n", "MN\r\n") // both have been accepted
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

// tcp returns the socket of c, which may be under TLS.
func (c *conn) tcp() *net.TCPConn {
	if tc, ok := c.Conn.(*tls.Conn); ok {
		return tc.NetConn().(*net.TCPConn)
	}
	return c.Conn.(*net.TCPConn)
}
