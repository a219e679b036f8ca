package setup

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"

	"weensydb/internal/backend/auth"
)

// Periods of validity.
const (
	day            = 24 * time.Hour
	authorityLife  = 3650 * day
	certLife       = 365 * day
	renewalPeriod  = 90 * day // a run in the last part of the certificates' life renews them
	clockTolerance = day      // a certificate is valid this long before it is issued
)

// An authority is the CA that issues the certificates of nodes and users.
type authority struct {
	cert    *x509.Certificate
	key     crypto.PrivateKey
	trusted string // every certificate of ca.crt, and nothing else that the file may hold
}

// newAuthority returns the contents of ca.crt and ca.key.
func newAuthority(now time.Time) (cert, key string, err error) {
	return issue(nil, &x509.Certificate{
		Subject:               pkix.Name{CommonName: "weensydb-ca"},
		NotBefore:             now.Add(-clockTolerance),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	})
}

func parseAuthority(certText, keyText string, now time.Time) (*authority, error) {
	certs, skipped := auth.ParseCertificates(certText)
	if len(skipped) > 0 {
		return nil, fmt.Errorf("ca.crt %w", skipped[0])
	}
	a := &authority{cert: certs[0]}
	for _, cert := range certs {
		a.trusted += encodePEM("CERTIFICATE", cert.Raw)
	}
	pair, err := tls.X509KeyPair([]byte(a.trusted), []byte(keyText))
	switch canSign := a.cert.KeyUsage == 0 || a.cert.KeyUsage&x509.KeyUsageCertSign != 0; {
	case err != nil:
		return nil, fmt.Errorf("ca.key is not the unencrypted key of ca.crt: %w", err)
	case !a.cert.IsCA || !canSign:
		return nil, errors.New("ca.crt is not the certificate of a CA")
	case !now.Before(a.cert.NotAfter):
		return nil, fmt.Errorf("ca.crt expired on %s", a.cert.NotAfter.Format(time.DateOnly))
	}
	a.key = pair.PrivateKey
	return a, nil
}

// A subject is the holder of a certificate.
type subject struct {
	name   string
	id     string // see auth.Entry.Certificate
	isNode bool
}

// template keeps the two uses apart, so that a node cannot log in as a user of its name.
func (s subject) template(now, expiry time.Time) *x509.Certificate {
	cert := &x509.Certificate{
		Subject:               pkix.Name{CommonName: s.name, SerialNumber: s.id},
		NotBefore:             now.Add(-clockTolerance),
		NotAfter:              expiry,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	if !s.isNode {
		return cert
	}
	cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if ip := net.ParseIP(s.name); ip != nil {
		cert.IPAddresses = []net.IP{ip}
	} else {
		cert.DNSNames = []string{s.name}
	}
	return cert
}

// issue makes a key and its certificate, in PEM format. Without an authority, the certificate signs itself.
func issue(by *authority, template *x509.Certificate) (cert, key string, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	if by == nil {
		by = &authority{cert: template, key: private}
	}
	certBytes, err := x509.CreateCertificate(rand.Reader, template, by.cert, private.Public(), by.key)
	if err != nil {
		return "", "", err
	}
	keyBytes, err := x509.MarshalPKCS8PrivateKey(private)
	return encodePEM("CERTIFICATE", certBytes), encodePEM("PRIVATE KEY", keyBytes), err
}

func encodePEM(kind string, content []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}))
}

// expiryOf returns when a certificate with its key expires, or the zero time unless a has issued it for s
// and it is valid now.
func (a *authority) expiryOf(s subject, text string, now time.Time) time.Time {
	pair, err := tls.X509KeyPair([]byte(text), []byte(text))
	if err != nil {
		return time.Time{}
	}
	cert, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil || cert.Subject.CommonName != s.name || cert.Subject.SerialNumber != s.id {
		return time.Time{}
	}
	if cert.CheckSignatureFrom(a.cert) != nil || now.Before(cert.NotBefore) {
		return time.Time{}
	}
	return cert.NotAfter
}
