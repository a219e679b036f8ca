package auth

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/base/lazyregexp"
)

// A block is one part of a PEM file.
type block struct {
	kind      string
	der       []byte // nil if the block is truncated or malformed
	encrypted bool
}

func (b block) hasTrustSettings() bool { return b.kind == "TRUSTED CERTIFICATE" }

// pemBegin matches the first line of a block. It may be indented, or follow the previous block
// directly, but not a comment sign.
var pemBegin = lazyregexp.New(`(?m)(?:^[ \t\x{FEFF}]*|-----END [A-Z0-9 #]+-----[ \t\x{FEFF}]*)-----BEGIN ([A-Z0-9 #]+)-----`)

// parsePEM returns the blocks of text. Unlike encoding/pem, it reports malformed ones, and accepts
// the white space that copying from YAML or a web form adds.
func parsePEM(text string) (blocks []block) {
	starts := pemBegin().FindAllStringSubmatchIndex(text, -1)
	for i, at := range starts {
		b, end := block{kind: text[at[2]:at[3]]}, len(text)
		if i+1 < len(starts) {
			end = starts[i+1][1]
		}
		body, _, complete := strings.Cut(text[at[1]:end], "-----END "+b.kind+"-----")
		b.encrypted = strings.HasPrefix(b.kind, "ENCRYPTED") || strings.Contains(body, "4,ENCRYPTED")
		var encoded strings.Builder
		for line := range strings.Lines(body) {
			if !strings.Contains(line, ":") { // a header
				encoded.WriteString(strings.Join(strings.Fields(line), ""))
			}
		}
		if der, err := base64.StdEncoding.DecodeString(encoded.String()); complete && err == nil && len(der) > 0 {
			b.der = der
		}
		blocks = append(blocks, b)
	}
	return blocks
}

// otherKinds says what a file holds instead of what was wanted.
var otherKinds = map[string]string{
	"CERTIFICATE":             "a certificate",
	"CERTIFICATE REQUEST":     "a signing request, which a CA must first sign",
	"NEW CERTIFICATE REQUEST": "a signing request, which a CA must first sign",
	"TRUSTED CERTIFICATE":     "a certificate with OpenSSL's trust settings; remove them with 'openssl x509 -clrtrust -clrreject -in FILE'",
	"PKCS7":                   "a PKCS #7 bundle; convert it with 'openssl pkcs7 -print_certs -in FILE'",
	"PUBLIC KEY":              "a public key",
	"RSA PUBLIC KEY":          "a public key",
}

// escapedLineEnd is in PEM that was copied from a JSON string.
const escapedLineEnd = `-----\n`

// errMissing explains why a file has no block with what is wanted.
func errMissing(wanted, text string, blocks []block) error {
	why := ""
	switch {
	case strings.TrimSpace(text) == "":
		why = "it is empty"
	case len(text) > 2 && text[0] == 0x30 && text[1] >= 0x20 && strings.ContainsFunc(text, func(r rune) bool { return r < '\t' }):
		why = "it is binary; convert DER with 'openssl x509 -inform der' or 'openssl pkey -inform der', and PKCS #12 with 'openssl pkcs12 -nodes'"
	case strings.Contains(text, escapedLineEnd):
		why, blocks = `its line ends are written as \n`, nil
	}
	for _, b := range blocks {
		if strings.HasSuffix(b.kind, "PRIVATE KEY") {
			why = cmp.Or(why, "it holds a private key")
		} else if other := otherKinds[b.kind]; other != "" {
			why = "it holds " + other
		}
	}
	if why != "" {
		why = ": " + why
	}
	return fmt.Errorf("has no %s in PEM format%s", wanted, why)
}

// ErrCorrupt is wrapped by the error for a certificate that is not intact.
var ErrCorrupt = errors.New("truncated or malformed certificate")

// errTrusted reports a certificate in OpenSSL's own form. It is skipped, since its settings may
// forbid the use that it would be put to.
var errTrusted = errors.New("has " + otherKinds["TRUSTED CERTIFICATE"])

// primeField is the encoded object identifier 1.2.840.10045.1.1, which begins the explicit parameters of a curve.
const primeField = "\x06\x07\x2a\x86\x48\xce\x3d\x01\x01"

var errExplicitCurve = errors.New("the elliptic curve is given by its parameters instead of its name, which is LibreSSL's " +
	"default; create the key and the certificate again, and add '-pkeyopt ec_param_enc:named_curve' to the openssl command")

func hasExplicitCurve(der []byte) bool { return bytes.Contains(der, []byte(primeField)) }

// ParseCertificates returns the certificates in the text of a PEM file, and an error for each that
// it cannot use. If there are no certificates, there is at least one error. The errors read as the
// continuation of the file's name.
func ParseCertificates(text string) (certs []*x509.Certificate, skipped []error) {
	blocks, n := parsePEM(text), 0
	for _, b := range blocks {
		if b.kind != "CERTIFICATE" && b.kind != "X509 CERTIFICATE" {
			continue
		}
		n++
		var parts struct{ Signed, Algorithm, Signature asn1.RawValue }
		if cert, err := x509.ParseCertificate(b.der); err == nil {
			certs = append(certs, cert)
		} else if _, bad := asn1.Unmarshal(b.der, &parts); bad != nil {
			skipped = append(skipped, fmt.Errorf("has a %w (certificate %d)", ErrCorrupt, n))
		} else {
			if hasExplicitCurve(b.der) {
				err = errExplicitCurve
			}
			skipped = append(skipped, fmt.Errorf("has an unsupported certificate (certificate %d): %w", n, err))
		}
	}
	switch {
	case n == 0, len(certs) == 0 && strings.Contains(text, escapedLineEnd):
		skipped = []error{errMissing("certificate", text, blocks)}
	case n < strings.Count(text, "-----BEGIN CERTIFICATE-----"):
		skipped = append(skipped, fmt.Errorf("has a %w", ErrCorrupt))
	case slices.ContainsFunc(blocks, block.hasTrustSettings):
		skipped = append(skipped, errTrusted)
	}
	return certs, skipped
}
