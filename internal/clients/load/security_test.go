package load

import (
	"errors"
	"testing"

	"weensydb"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/dbtest"
)

func TestTLSAndLogin(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	pair := ca.Issue("server")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{
		TLSCert: pair.CertFile, TLSKey: pair.KeyFile, AuthFile: authtest.File(t, "bench secret read,write k", "other secret read,write x"),
	})
	if err != nil {
		t.Fatal(err)
	}
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 128 << 20, Security: security})
	for _, protocol := range []Protocol{Classic, Binary} {
		target := Target{Address: db.MemcacheAddr(), Protocol: protocol}
		target.Security = handshake.Options{TLS: ca.Client(), User: "bench", Password: "secret"}
		c := testConfig()
		for _, name := range []string{"pipeline", "large values"} {
			c = testConfig()
			c.Connections, c.Keys = 2, 50
			tried[name](&c)
			succeed(t, name, target, c, 40)
		}
		target.Security.User = "other"
		if err := Fill(t.Context(), target, c); !errors.Is(err, ErrRefused) {
			t.Errorf("%s, keys outside the user's prefix: %v", protocol, err)
		}
		target.Security.Password = "wrong"
		if _, err := Start(t.Context(), target, c); !errors.Is(err, handshake.ErrRejected) {
			t.Errorf("%s, a wrong password: %v", protocol, err)
		}
	}
}
