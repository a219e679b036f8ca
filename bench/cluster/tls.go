//go:build linux

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"time"
)

// clientTLS selects a key exchange that all servers have. The clients verify no chain, to save CPU time.
var clientTLS = &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}

// writeCertificate writes a self-signed certificate and its key to one file.
func writeCertificate(file string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	now := time.Now()
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "bench"}, NotBefore: now, NotAfter: now.AddDate(1, 0, 0)}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)
	return os.WriteFile(file, text, 0o600)
}

// dialText is dialPlain, with TLS if g has a certificate.
func (g *group) dialText(ctx context.Context, addr string, s *syntax) (connection, error) {
	if g.certificate == "" {
		return dialPlain(ctx, addr, s)
	}
	conn, err := (&tls.Dialer{Config: clientTLS}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return newPlainConnection(conn, s), nil
}
