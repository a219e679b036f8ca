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
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
)

// A key file has one or two pairs of PEM blocks, each a certificate and its private key. Serial
// numbers count the rotations, so the file shows which step of a rotation comes next.

const maxKeyFile = 64 << 10 // bytes

func readKeyText(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("cluster key %s is not a regular file", path)
	}
	text, err := textio.ReadFile(path, maxKeyFile)
	if _, named := errors.AsType[*os.PathError](err); named {
		return "", fmt.Errorf("cluster key: %w", err)
	}
	if err != nil {
		return "", fmt.Errorf("cluster key %s: %w", path, err)
	}
	return text, nil
}

func readKeyFile(path string) ([]tls.Certificate, error) {
	text, err := readKeyText(path)
	if err != nil {
		return nil, err
	}
	pairs, err := parseKeyFile(text)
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

// writeKeyText writes, syncs and closes f.
func writeKeyText(f *os.File, text string) error {
	_, err := f.WriteString(text)
	return cmp.Or(err, f.Sync(), f.Close())
}

func encodePairs(pairs ...tls.Certificate) (string, error) {
	var text []byte
	for _, pair := range pairs {
		private, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
		if err != nil {
			return "", err
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})...)
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	}
	return string(text), nil
}

// NewKeyText returns the content of a new key file.
func NewKeyText() (string, error) {
	pair, err := newPair(big.NewInt(1))
	if err != nil {
		return "", err
	}
	return encodePairs(pair)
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
	text, err := NewKeyText()
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	if err := cmp.Or(writeKeyText(f, text), disk.SyncDir(disk.Parent(path))); err != nil {
		os.Remove(path)
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	return LoadKey(path)
}

// A RotationStep is one of the three steps that replace a cluster key.
type RotationStep int

// The steps, in their order.
const (
	StepAdd    RotationStep = iota // add a second certificate, which is accepted but not presented
	StepSwitch                     // present the added certificate
	StepRetire                     // remove the old certificate
)

var outOfOrder = [...]string{
	StepAdd:    "it has one key, so the next step is to add one",
	StepSwitch: "a key has been added, so the next step is to switch to it",
	StepRetire: "the new key is in use, so the next step is to retire the old one",
}

func nextStep(pairs []tls.Certificate) RotationStep {
	switch {
	case len(pairs) == 1:
		return StepAdd
	case pairs[0].Leaf.SerialNumber.Cmp(pairs[1].Leaf.SerialNumber) < 0:
		return StepSwitch
	}
	return StepRetire
}

// RotateKeyText returns the content of a key file after a step. It refuses a step that is out of order.
func RotateKeyText(text string, step RotationStep) (string, error) {
	pairs, err := parseKeyFile(text)
	if err != nil {
		return "", err
	}
	if next := nextStep(pairs); step != next {
		return "", errors.New(outOfOrder[next])
	}
	switch step {
	case StepAdd:
		pair, err := newPair(new(big.Int).Add(pairs[0].Leaf.SerialNumber, big.NewInt(1)))
		if err != nil {
			return "", err
		}
		pairs = append(pairs, pair)
	case StepSwitch:
		slices.Reverse(pairs)
	case StepRetire:
		pairs = pairs[:1]
	}
	return encodePairs(pairs...)
}

// RotateKeyFile applies a step to a key file, which it replaces atomically.
func RotateKeyFile(path string, step RotationStep) error {
	text, err := readKeyText(path)
	if err != nil {
		return err
	}
	text, err = RotateKeyText(text, step)
	if err != nil {
		return fmt.Errorf("cluster key %s: %w", path, err)
	}
	return replaceKeyFile(path, text)
}

// replaceKeyFile keeps the file's owner and mode, and a symbolic link to it.
func replaceKeyFile(path, text string) error {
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
	if err = cmp.Or(disk.CopyOwner(f, info), f.Chmod(info.Mode().Perm()), writeKeyText(f, text)); err == nil {
		err = disk.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("cluster key %s: %w", path, err)
	}
	return disk.SyncDir(disk.Parent(path))
}
