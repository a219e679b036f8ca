package transport

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"sync"
)

// keyName is the subject of every cluster key. It tells a cluster port from other TLS servers.
const keyName = "weensydb cluster"

// A Key holds the certificates of a key file. It presents the first and accepts all of them.
// It is safe for concurrent use.
type Key struct {
	path      string
	reloading sync.Mutex

	mu    sync.Mutex
	pairs []tls.Certificate
	conns map[net.Conn][]byte // the open connections, with the peer's certificate
}

// LoadKey reads a key file.
func LoadKey(path string) (*Key, error) {
	k := &Key{path: path, conns: map[net.Conn][]byte{}}
	if err := k.Reload(); err != nil {
		return nil, err
	}
	return k, nil
}

// Reload reads the file again, and closes the connections of certificates that it no longer
// has, except those of channels. After an error the Key is unchanged.
func (k *Key) Reload() error {
	k.reloading.Lock()
	defer k.reloading.Unlock()
	pairs, err := readKeyFile(k.path)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.pairs = pairs
	for c, cert := range k.conns {
		if !k.acceptsLocked(cert) {
			c.Close()
		}
	}
	return nil
}

// Fingerprints identifies the certificates, the presented one first.
func (k *Key) Fingerprints() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []string
	for _, pair := range k.pairs {
		all = append(all, fingerprint(pair.Leaf.Raw))
	}
	return all
}

func fingerprint(cert []byte) string {
	sum := sha256.Sum256(cert)
	return fmt.Sprintf("%x", sum[:8])
}

func (k *Key) acceptsLocked(cert []byte) bool {
	return slices.ContainsFunc(k.pairs, func(p tls.Certificate) bool { return bytes.Equal(p.Leaf.Raw, cert) })
}

// config returns the TLS configuration for either side of one connection. The peer must prove
// that it has the private key of a certificate in the file; names and dates do not matter.
// The caller must call forget.
func (k *Key) config(raw net.Conn) *tls.Config {
	k.mu.Lock()
	defer k.mu.Unlock()
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                k.pairs[:1],
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // VerifyConnection replaces the verification of chains
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
		VerifyConnection:            func(s tls.ConnectionState) error { return k.verify(raw, s.PeerCertificates[0]) },
	}
}

func (k *Key) verify(raw net.Conn, presented *x509.Certificate) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	cert := presented.Raw
	if !k.acceptsLocked(cert) {
		if presented.Subject.CommonName != keyName {
			return refuse(WrongNode, "%s is not the cluster port of a node: its certificate is not a cluster key; use the address in the node's --cluster", raw.RemoteAddr())
		}
		return refuse(WrongKey, "wrong cluster key: %s presents key %s, but %s has key %s"+keyAdvice,
			raw.RemoteAddr(), fingerprint(cert), k.path, fingerprint(k.pairs[0].Leaf.Raw))
	}
	k.conns[raw] = cert
	return nil
}

// forget exempts a connection from Reload.
func (k *Key) forget(raw net.Conn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.conns, raw)
}
