package setup

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// wantCertificates verifies each certificate in the bundles with the CA of its bundle.
func (s *site) wantCertificates(count int, expiry time.Time) {
	s.t.Helper()
	for _, b := range s.bundles() {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(b.text(caPath)))
		for _, f := range b.Files {
			if !strings.HasSuffix(f.Path, ".pem") {
				continue
			}
			count--
			pair, err := tls.X509KeyPair([]byte(f.content), []byte(f.content))
			must(s.t, err)
			asNode := x509.VerifyOptions{Roots: roots, CurrentTime: s.now, DNSName: b.Machine}
			asUser := x509.VerifyOptions{Roots: roots, CurrentTime: s.now}
			asUser.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
			_, nodeErr := pair.Leaf.Verify(asNode)
			_, userErr := pair.Leaf.Verify(asUser)
			if isNode := f.Path == serverCertPath; isNode != (nodeErr == nil) || isNode == (userErr == nil) {
				s.t.Errorf("%s: %s: as a node: %v; as a user: %v", b.Machine, f.Path, nodeErr, userErr)
			}
			if !pair.Leaf.NotAfter.Equal(expiry) {
				s.t.Errorf("%s: %s expires at %v, want %v", b.Machine, f.Path, pair.Leaf.NotAfter, expiry)
			}
		}
	}
	wantEqual(s.t, "missing certificates", count, 0)
}

func TestCertificatesExpireTogether(t *testing.T) {
	s := generated(t, oneShard)
	expiry := s.now.Add(365 * day)
	s.wantCertificates(6, expiry)
	s.now = s.now.Add(100 * day)
	s.generate(replaced(t, twoShards, "db6", "192.0.2.6") + shop)
	s.wantCertificates(10, expiry)
}

func TestRenewal(t *testing.T) {
	s := generated(t, oneShard+shop)
	kept := func() string { return s.read("secrets/ca.crt") + s.read("secrets/cluster.key") }
	before := kept()
	wantRenewed := func(output string) {
		t.Helper()
		expiry := s.now.Add(365 * day)
		wantEqual(t, "output", output, "renewed the certificates until "+expiry.UTC().Format(time.DateOnly)+
			"\nchanged bundles: app db1 db2 db3 ops")
		s.wantCertificates(7, expiry)
		wantEqual(t, "the CA and the cluster key", kept(), before)
	}
	wantRenewed(s.renew())
	s.now = s.now.Add(274 * day)
	wantEqual(t, "91 days before the end", s.generate(oneShard+shop), "no bundle has changed")
	s.now = s.now.Add(2 * day)
	wantRenewed(s.generate(oneShard + shop))
	s.now = s.now.Add(400 * day)
	wantRenewed(s.generate(oneShard + shop))
}

func TestEndOfTheCA(t *testing.T) {
	s := generated(t, single)
	end := s.now.Add(authorityLife)
	s.now = end.Add(-30 * day)
	wantIn(t, s.generate(single), "the CA expires on "+end.UTC().Format(time.DateOnly))
	s.wantCertificates(4, end)
	wantIn(t, s.generate(single), "no bundle has changed", "the CA expires")
	s.now = end
	_, err := s.try(single, false)
	wantError(t, err, "ca.crt expired")
}

func TestCertificatesFollowTheDescription(t *testing.T) {
	s := generated(t, oneShard+shop)
	expiry := s.now.Add(365 * day)
	s.write("secrets/nodes/db1.pem", s.read("secrets/nodes/db2.pem"))
	s.write("secrets/nodes/db3.pem", "damaged")
	wantIn(t, s.generate(oneShard), "changed bundles")
	s.wantCertificates(6, expiry)
	if _, err := os.Stat(s.path("secrets/users/shop.pem")); err == nil {
		t.Error("the key of a removed application remains")
	}

	s.write("secrets/ca.crt", s.read("secrets/users/admin.pem"))
	s.write("secrets/ca.key", s.read("secrets/users/admin.pem"))
	_, err := s.try(oneShard, false)
	wantError(t, err, "not the certificate of a CA")
}

func TestCAFromOpenSSL(t *testing.T) {
	testutil.NeedTools(t, "openssl")
	const ec = "ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:named_curve -addext keyUsage=keyCertSign"
	for _, key := range []string{ec, "rsa:2048"} {
		s := generated(t, oneShard) // its certificates are of another CA
		openssl := func(args string) {
			cmd := exec.Command("openssl", strings.Fields(args)...)
			cmd.Dir = s.path("secrets")
			testutil.Output(t, cmd)
		}
		openssl("req -x509 -nodes -days 3650 -subj /CN=weensydb-ca -keyout ca.key -out ca.crt -newkey " + key)
		s.now = s.now.Add(time.Hour)
		wantEqual(t, "output", s.generate(oneShard), "changed bundles: db1 db2 db3 ops")
		s.wantCertificates(6, s.now.Add(365*day))
		wantEqual(t, "CA", s.bundle("db1").text(caPath), strings.ReplaceAll(s.read("secrets/ca.crt"), "\r", ""))
		openssl("verify -CAfile ca.crt -purpose sslserver -verify_hostname db1 nodes/db1.pem")
		openssl("verify -CAfile ca.crt -purpose sslclient users/admin.pem")
	}
}
