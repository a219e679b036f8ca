package transport

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weensydb/internal/sys/disk"
	"weensydb/internal/textio"
)

// A key file has one or two pairs of PEM blocks, each a certificate and its private key. Serial
// numbers count the rotations, so the file shows which step of a rotation comes next.

const maxKeyFile = 64 << 10 // bytes

func readKeyFile(path string) ([]tls.Certificate, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("cluster key %s is not a regular file", path)
	}
	text, err := textio.ReadFile(path, maxKeyFile)
	if _, named := errors.AsType[*os.PathError](err); named {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	var pairs []tls.Certificate
	if err == nil {
		pairs, err = parseKeyFile(text)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster key %s: %w", path, err)
	}
	return pairs, nil
}

func parseKeyFile(text string) ([]tls.Certificate, error) {
	var blocks [][]byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, pem.EncodeToMemory(block))
	}
	switch n := len(blocks); {
	case n != strings.Count(text, "-----BEGIN") || n != strings.Count(text, "-----END"):
		return nil, errors.New("a PEM block is truncated or malformed: copy the file from another node")
	case n != 2 && n != 4:
		return nil, fmt.Errorf("expected one or two certificates in PEM format, each followed by its private key, but found %d PEM blocks", n)
	}
	var pairs []tls.Certificate
	for i := 0; i < len(blocks); i += 2 {
		pair, err := tls.X509KeyPair(blocks[i], blocks[i+1])
		if err == nil { // GODEBUG can leave it unset
			pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0])
		}
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", i/2+1, err)
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}

func newPair(serial *big.Int) (tls.Certificate, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: keyName},
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // no expiry, by RFC 5280
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	return tls.Certificate{Certificate: [][]byte{cert}, PrivateKey: private}, err
}

// writePairs writes, syncs and closes f.
func writePairs(f *os.File, pairs ...tls.Certificate) error {
	return cmp.Or(encodePairs(f, pairs...), f.Sync(), f.Close())
}

func encodePairs(f io.Writer, pairs ...tls.Certificate) error {
	var err error
	for _, pair := range pairs {
		private, keyErr := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		err = cmp.Or(err, keyErr,
			pem.Encode(f, &pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}),
			pem.Encode(f, &pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	}
	return err
}

// NewKeyText returns the content of a new key file.
func NewKeyText() (string, error) {
	pair, err := newPair(big.NewInt(1))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = encodePairs(&text, pair)
	return text.String(), err
}

// KeyFingerprints identifies the certificates in the content of a key file.
func KeyFingerprints(text string) (all []string, err error) {
	pairs, err := parseKeyFile(text)
	for _, pair := range pairs {
		all = append(all, fingerprint(pair.Leaf.Raw))
	}
	return all, err
}

// CreateKey writes a new key file with mode 0600. It fails with fs.ErrExist if there is one.
func CreateKey(path string) (*Key, error) {
	pair, err := newPair(big.NewInt(1))
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	if err := cmp.Or(writePairs(f, pair), disk.SyncDir(disk.Parent(path))); err != nil {
		os.Remove(path)
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	return LoadKey(path)
}

// The states of a key file.
const (
	single = iota
	added
	switched
)

var nextStep = [...]string{
	single:   "it has one key, so the next step is to add one",
	added:    "a key has been added, so the next step is to switch to it",
	switched: "the new key is in use, so the next step is to retire the old one",
}

// The three steps of a rotation. Each replaces the file atomically, and refuses to run out of order.

// AddKey adds a second certificate, which is accepted but not presented.
func AddKey(path string) error {
	pairs, err := readKeyFileIn(path, single)
	if err != nil {
		return err
	}
	pair, err := newPair(new(big.Int).Add(pairs[0].Leaf.SerialNumber, big.NewInt(1)))
	if err != nil {
		return err
	}
	return replaceKeyFile(path, pairs[0], pair)
}

// SwitchKey makes the added certificate the presented one.
func SwitchKey(path string) error {
	pairs, err := readKeyFileIn(path, added)
	if err != nil {
		return err
	}
	return replaceKeyFile(path, pairs[1], pairs[0])
}

// RetireKey removes the old certificate.
func RetireKey(path string) error {
	pairs, err := readKeyFileIn(path, switched)
	if err != nil {
		return err
	}
	return replaceKeyFile(path, pairs[0])
}

// readKeyFileIn reads a key file that must be in a certain state.
func readKeyFileIn(path string, want int) ([]tls.Certificate, error) {
	pairs, err := readKeyFile(path)
	if err != nil {
		return nil, err
	}
	state := switched
	if len(pairs) == 1 {
		state = single
	} else if pairs[0].Leaf.SerialNumber.Cmp(pairs[1].Leaf.SerialNumber) < 0 {
		state = added
	}
	if state != want {
		return nil, fmt.Errorf("cluster key %s: %s", path, nextStep[state])
	}
	return pairs, nil
}

// replaceKeyFile keeps the file's owner and mode, and a symbolic link to it.
func replaceKeyFile(path string, pairs ...tls.Certificate) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(disk.Parent(path), "cluster-key.*.tmp")
	if err != nil {
		return err
	}
	if err = cmp.Or(disk.CopyOwner(f, info), f.Chmod(info.Mode().Perm()), writePairs(f, pairs...)); err == nil {
		err = disk.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("cluster key %s: %w", path, err)
	}
	return disk.SyncDir(disk.Parent(path))
}
