package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// minRSABits is the smallest key that crypto/rsa signs with.
const minRSABits = 1024

// KeyPair is tls.X509KeyPair with errors that name the file and the cause. read returns the text
// of a file. The two may be the same.
func KeyPair(certFile, keyFile string, read func(name string) (string, error)) (pair tls.Certificate, err error) {
	text, err := read(certFile)
	if err != nil {
		return pair, fmt.Errorf("TLS certificate: %w", err)
	}
	chain, skipped := ParseCertificates(text)
	if len(skipped) > 0 && skipped[0] != errTrusted { // peers may not need that part of the chain
		return pair, fmt.Errorf("TLS certificate: %s %w", certFile, skipped[0])
	}
	if keyFile != certFile { // it may be a pipe
		if text, err = read(keyFile); err != nil {
			return pair, fmt.Errorf("TLS key: %w", err)
		}
	}
	key, err := parseKey(text)
	if err != nil {
		return pair, fmt.Errorf("TLS key: %s %w", keyFile, err)
	}
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	switch i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return public.Equal(c.PublicKey) }); {
	case i < 0 && len(skipped) > 0:
		return pair, fmt.Errorf("TLS certificate: %s %w", certFile, skipped[0])
	case i < 0:
		return pair, fmt.Errorf("TLS certificate %s and key %s: the private key does not match the certificate", certFile, keyFile)
	case i > 0:
		return pair, fmt.Errorf("TLS certificate: %s is in the wrong order: the key belongs to certificate %d, which must come first", certFile, i+1)
	}
	pair = tls.Certificate{PrivateKey: key, Leaf: chain[0]}
	for _, c := range chain {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair, nil
}

// parseKey returns the first private key of a PEM file. Its errors continue the file's name.
func parseKey(text string) (crypto.Signer, error) {
	blocks := parsePEM(text)
	i := slices.IndexFunc(blocks, func(b block) bool { return strings.HasSuffix(b.kind, "PRIVATE KEY") })
	switch {
	case i < 0, blocks[i].der == nil && strings.Contains(text, escapedLineEnd):
		return nil, errMissing("private key", text, blocks)
	case blocks[i].encrypted:
		return nil, errors.New("is encrypted with a passphrase: write a decrypted copy with 'openssl pkey -in FILE -out NEW'")
	case blocks[i].kind == "OPENSSH PRIVATE KEY":
		return nil, errors.New("is an SSH key, not one for TLS")
	case blocks[i].der == nil:
		return nil, errors.New("has a truncated or malformed private key")
	}
	der := blocks[i].der
	key, err := x509.ParsePKCS8PrivateKey(der)
	if k, failed := x509.ParsePKCS1PrivateKey(der); failed == nil || blocks[i].kind == "RSA PRIVATE KEY" && err != nil {
		key, err = k, failed
	}
	if k, failed := x509.ParseECPrivateKey(der); failed == nil || blocks[i].kind == "EC PRIVATE KEY" && err != nil {
		key, err = k, failed
	}
	signer, signs := key.(crypto.Signer)
	if err == nil && !signs {
		err = errors.New("it cannot sign")
	}
	if err != nil && hasExplicitCurve(der) {
		return nil, fmt.Errorf("has an unsupported private key: %w", errExplicitCurve)
	}
	if err != nil {
		return nil, fmt.Errorf("has a malformed or unsupported private key (%w): use RSA, Ed25519, or ECDSA with the named curve P-256, P-384 or P-521", err)
	}
	return signer, nil
}

// keyWarning returns why no handshake can succeed with a key, or "".
func keyWarning(key crypto.PrivateKey) string {
	if k, ok := key.(*rsa.PrivateKey); ok && k.N.BitLen() < minRSABits {
		return fmt.Sprintf("is an RSA key of only %d bits, with which every handshake fails: use at least 2048", k.N.BitLen())
	}
	if k, ok := key.(*ecdsa.PrivateKey); ok && k.Curve == elliptic.P224() {
		return "is a key on the curve P-224, with which every handshake fails: use P-256, P-384 or P-521"
	}
	return ""
}
