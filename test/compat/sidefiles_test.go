//go:build integration

package compat

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

// TestBirthFile reads the file by which a member notices that its directory is a copy, as a fixture is.
func TestBirthFile(t *testing.T) { sinceVersion10(t, checkBirthFile) }

func checkBirthFile(t *testing.T, release string) {
	var want struct{ Generation uint64 }
	line, _, _ := strings.Cut(fixtureFile(t, release, "format10/0/birth"), "\n")
	must(t, json.Unmarshal([]byte(line), &want))
	s, err := storage.Open(storage.Options{Dir: extract(t, release, "format10/0")})
	must(t, err)
	defer s.Close()
	if got := s.ReadMark(); got.Generation == 0 || got.Generation != want.Generation || !got.Copied {
		t.Errorf("the mark is %+v, want a copy of generation %d", got, want.Generation)
	}
}

// TestArchiverFile reads the position from which a server keeps its log for an archiver.
func TestArchiverFile(t *testing.T) { sinceVersion10(t, checkArchiverFile) }

func checkArchiverFile(t *testing.T, release string) {
	dir, err := wal.Dir(extract(t, release, "stamps/0"))
	must(t, err)
	settings := config.Settings{Now: clockOf(t, release, "stamps")}
	hold := engine.NewArchiverHold(engine.Config{Resolved: settings.Resolve()})
	hold.Load(dir)
	need, file := hold.Need(), fixtureFile(t, release, "stamps/0/archiver")
	if need.Limit == 0 || !strings.Contains(file, fmt.Sprintf("position %d\n", need.After)) {
		t.Errorf("%+v is held for the file %q", need, file)
	}
}

// TestRevokedCertificates loads an auth file with both forms of the field "certificate".
func TestRevokedCertificates(t *testing.T) { sinceVersion10(t, checkRevokedCertificates) }

func checkRevokedCertificates(t *testing.T, release string) {
	var history struct{ Users string }
	must(t, json.Unmarshal([]byte(fixtureFile(t, release, "revoked/secrets/history.json")), &history))
	ca := certs.NewCA(t)
	server := ca.Issue("server") // That of the fixture expires.
	guard, err := auth.Load(auth.Files{
		TLSCert: server.CertFile, TLSKey: server.KeyFile, TLSClientCA: ca.CertFile,
		AuthFile: clitest.InputFile(t, history.Users),
	})
	must(t, err)
	for file, want := range map[string]bool{
		"secrets/users/shop.pem": true, "old/admin.pem": true, "old/shop.pem": false, "old/blog.pem": false,
	} {
		chain, _ := auth.ParseCertificates(fixtureFile(t, release, "revoked/"+file))
		user := guard.CertificateUser(&tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}})
		if got := user != nil; got != want {
			t.Errorf("%s logs in: %t, want %t", file, got, want)
		}
	}
	password := strings.TrimSpace(fixtureFile(t, release, "revoked/secrets/users/blog.password"))
	if guard.Authenticate(t.Context(), "127.0.0.1", "blog", password) == nil {
		t.Error("the password of blog is refused")
	}
}
