package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var writeText = testutil.TempFile

// outcome loads files, and returns the error or the warnings.
func outcome(f Files) string {
	g, err := Load(f)
	if err != nil {
		return "error: " + err.Error()
	}
	return strings.Join(g.Warnings(), "\n")
}

func TestCertificateFiles(t *testing.T) {
	ca := certs.NewCA(t)
	pair := ca.IssueUntil("db", ca.Leaf.NotAfter.AddDate(1, 0, 0))
	root, cert, key := readText(t, ca.CertFile), readText(t, pair.CertFile), readText(t, pair.KeyFile)
	relabel := func(text, kind string) string {
		b, _ := pem.Decode([]byte(text))
		return strings.ReplaceAll(text, b.Type, kind)
	}
	patched := func(old, new []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: bytes.Replace(ca.Leaf.Raw, old, new, 1)}))
	}
	serial := ca.Leaf.SerialNumber.Bytes()
	negative := patched(serial, append([]byte{0x80}, serial[1:]...))
	unknownCurve := patched([]byte{0x3d, 3, 1, 7}, []byte{0x3d, 3, 1, 6})
	indented := func(text string) string { return "  " + strings.ReplaceAll(text, "\n", " \r\n  ") }
	for name, test := range map[string]struct{ cert, key, ca, want string }{
		"indented":               {indented(cert), indented(key), indented(root), ""},
		"on one line":            {strings.ReplaceAll(cert, "\n", " "), strings.ReplaceAll(key, "\n", " "), root, ""},
		"joined without newline": {strings.TrimSpace(cert) + root, strings.TrimSpace(cert) + key, root, ""},
		"with attributes":        {"Bag Attributes\n    localKeyID: 01\n" + cert, key, "# root\n" + root, ""},
		"negative serial":        {cert, key, negative + root, ""},
		"one unsupported root":   {cert, key, unknownCurve + root, "unsupported certificate (certificate 1)"},
		"no supported root":      {cert, key, unknownCurve, "error: TLS client CA"},
		"truncated root":         {cert, key, root + root[:200], "truncated"},
		"commented root":         {cert, key, root + "# " + root, "malformed"},
		"trust settings":         {cert, key, relabel(root, "TRUSTED CERTIFICATE"), "trust settings"},
		"one root with trust":    {cert, key, root + relabel(root, "TRUSTED CERTIFICATE"), "-in FILE'; it is skipped"},
		"chain with trust":       {cert + relabel(root, "TRUSTED CERTIFICATE"), key, root, "-in FILE'; it is skipped"},
		"leaf with trust":        {relabel(cert, "TRUSTED CERTIFICATE") + root, key, root, "trust settings"},
		"PKCS #8 passphrase":     {cert, relabel(key, "ENCRYPTED PRIVATE KEY"), root, "passphrase"},
		"PKCS #1 passphrase":     {cert, strings.Replace(key, "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n", 1), root, "passphrase"},
		"SSH key":                {cert, relabel(key, "OPENSSH PRIVATE KEY"), root, "SSH key"},
		"truncated key":          {cert, key[:100], root, "truncated"},
		"unsupported key":        {cert, relabel(cert, "PRIVATE KEY"), root, "use RSA"},
		"key for certificate":    {key, cert, root, "it holds a private key"},
		"certificate for key":    {cert, cert, root, "it holds a certificate"},
		"request":                {relabel(cert, "CERTIFICATE REQUEST"), key, root, "signing request"},
		"DER":                    {string(pair.Leaf.Raw), key, root, "DER"},
		"escaped line ends":      {strings.ReplaceAll(cert, "\n", `\n`), key, root, "line ends"},
		"another key":            {cert, readText(t, ca.KeyFile), root, "does not match"},
		"root first":             {root + cert, key, root, "wrong order"},
	} {
		got := outcome(Files{TLSCert: writeText(t, test.cert), TLSKey: writeText(t, test.key), TLSClientCA: writeText(t, test.ca)})
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestExplicitCurve follows the advice for a key of the kind that LibreSSL creates by default.
func TestExplicitCurve(t *testing.T) {
	testutil.NeedTools(t, "openssl")
	create := func(encoding string) (file string) {
		file = filepath.Join(t.TempDir(), "pair.pem")
		args := strings.Fields("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=db " + encoding)
		testutil.Output(t, exec.Command("openssl", append(args, "-keyout", file+".key", "-out", file)...))
		return file
	}
	const advice = "-pkeyopt ec_param_enc:named_curve"
	explicit, named := create("-pkeyopt ec_param_enc:explicit"), create(advice)
	for _, f := range []Files{
		{TLSCert: explicit, TLSKey: explicit + ".key"},
		{TLSCert: named, TLSKey: explicit + ".key"},
		{TLSCert: named, TLSKey: named + ".key", TLSClientCA: explicit},
	} {
		if got := outcome(f); !strings.HasPrefix(got, "error") || !strings.Contains(got, advice) {
			t.Errorf("%+v: got %q", f, got)
		}
	}
	if _, err := Load(Files{TLSCert: named, TLSKey: named + ".key"}); err != nil {
		t.Error(err)
	}
}

// TestUnusableCurve: crypto/x509 parses P-224, but crypto/tls cannot sign with it.
func TestUnusableCurve(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P224(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	der, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if certErr != nil || keyErr != nil {
		t.Fatal(certErr, keyErr)
	}
	file := writeText(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	if got := outcome(Files{TLSCert: file, TLSKey: file}); !strings.Contains(got, "P-224") || strings.HasPrefix(got, "error") {
		t.Errorf("got %q, want a warning", got)
	}
}

func TestUserWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"app - read,write shop: reads": "",
		"app - read write shop:":       `line 1: "write" is taken as a key prefix`,
		"app - read ,write shop:":      "separate rights by commas",
		"app - read a:,b:":             "separate prefixes by spaces",
		`app - read "a:"`:              "quotation mark",
		"app:two words":                "",
		"# c\napp:hunter2 \r\n":        "line 2: the password ends with a space",
		"app: hunter2":                 "begins with a space",
		"app:hunter2 # web":            "a comment needs its own line",
	} {
		f := Files{AuthFile: writeText(t, text)}
		if strings.Contains(text, "app:") {
			f = Files{PasswordFile: f.AuthFile}
		}
		if got := outcome(f); !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "error") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
