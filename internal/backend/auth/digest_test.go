package auth

import (
	"crypto/x509"
	"os"
	"strings"
	"testing"
)

func TestUsersDigest(t *testing.T) {
	if d := (*Guard)(nil).UsersDigest(); d != "" {
		t.Errorf("without users: %q", d)
	}
	g := newGuard(t, "a")
	digest := func(text string) string {
		os.WriteFile(g.files.AuthFile, []byte(strings.ReplaceAll(text, "HASH", referenceHash)), 0o600)
		if err := g.Reload(); err != nil {
			t.Fatal(err)
		}
		return g.UsersDigest()
	}
	want := digest("a HASH read x y\nb - write *\n")
	if got := digest("# comment\nb - write *\na  HASH read y x\n"); got != want {
		t.Errorf("the order changes the digest from %q to %q", want, got)
	}
	for _, other := range []string{
		"a HASH read x y\n", "a - read x y\nb - write *\n", "a HASH read x\nb - write *\n", "a HASH read x y\nb - read *\n",
	} {
		if digest(other) == want {
			t.Errorf("%q has the same digest", other)
		}
	}
}

func TestUsersDigestOmitsPlainPasswords(t *testing.T) {
	digest := func(text string) string {
		file := writeText(t, text)
		g, err := Load(Files{PasswordFile: file})
		if err != nil {
			t.Fatal(err)
		}
		return g.UsersDigest()
	}
	if d := digest("a:one\n"); d != digest("a:two\n") || d == digest("b:one\n") {
		t.Error("the digest depends on the password, or not on the name")
	}
}

func TestDigestOfCertificates(t *testing.T) {
	digest := func(names ...string) string {
		var certs []*x509.Certificate
		for _, name := range names {
			certs = append(certs, &x509.Certificate{Raw: []byte(name)})
		}
		return DigestOfCertificates(certs)
	}
	if digest("a", "b") != digest("b", "a", "b") {
		t.Error("the digest depends on order or repetition")
	}
	if digest("a", "b") == digest("a") || digest("a") == digest("b") {
		t.Error("different sets have the same digest")
	}
	if got := digest(); got != "" {
		t.Errorf("without certificates: %q", got)
	}
}
