//go:build linux

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const user = "bench"

// secrets are the certificate and the user that all servers share.
type secrets struct {
	certFile, keyFile      string
	password, passwordFile string // the file is in memcached's format
	client                 *tls.Config
	users                  string // WeensyDB's file, once it exists

	mu    sync.Mutex // guards suite
	suite string     // what the first TLS connection negotiated
}

// newSecrets writes a self-signed P-256 certificate and a password file into dir.
func newSecrets(dir string) (*secrets, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	template.Subject.CommonName = "benchmark"
	certDER, certErr := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	s := &secrets{
		certFile: filepath.Join(dir, "cert.pem"), keyFile: filepath.Join(dir, "key.pem"),
		password: rand.Text(), passwordFile: filepath.Join(dir, "passwords"),
	}
	// Go would agree on a post-quantum key exchange with itself, but not with OpenSSL 3.0.
	s.client = &tls.Config{RootCAs: x509.NewCertPool(), CurvePreferences: []tls.CurveID{tls.X25519}, VerifyConnection: s.checkSuite}
	s.client.DynamicRecordSizingDisabled = true // one record per batch, as from an OpenSSL client
	s.client.RootCAs.AppendCertsFromPEM(certPEM)
	return s, errors.Join(certErr, keyErr,
		os.WriteFile(s.certFile, certPEM, 0o600),
		os.WriteFile(s.keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600),
		os.WriteFile(s.passwordFile, []byte(user+":"+s.password+"\n"), 0o600))
}

// checkSuite rejects a connection whose version, cipher or key exchange differs from the first.
func (s *secrets) checkSuite(c tls.ConnectionState) error {
	suite := fmt.Sprintf("%s, %s and %s", tls.VersionName(c.Version), tls.CipherSuiteName(c.CipherSuite), c.CurveID)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suite == "" {
		s.suite = suite
	}
	if suite != s.suite {
		return fmt.Errorf("this server negotiates %s, but another %s", suite, s.suite)
	}
	return nil
}

// authFile returns WeensyDB's file of users. The user may access the keys of the load only.
func (s *secrets) authFile(program, dir string) (string, error) {
	if s.users != "" {
		return s.users, nil
	}
	s.users = filepath.Join(dir, "users")
	add := exec.Command(program, "user", "add", user, "--auth-file", s.users, "--rights", "read,write", "--prefix", "k")
	add.Stdin = strings.NewReader(s.password + "\n")
	if out, err := add.CombinedOutput(); err != nil {
		return "", fmt.Errorf("weensydb user add: %w\n%s", err, out)
	}
	return s.users, nil
}
