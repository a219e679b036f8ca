package wire

import (
	"strings"
	"testing"
)

// FuzzAuth checks that any credentials that a client may send arrive unchanged on both listeners.
func FuzzAuth(f *testing.F) {
	f.Add("alice", "secret")
	f.Add("zoë", " two  words\t")
	f.Add("a", "x HTTP/1.1")
	f.Fuzz(func(t *testing.T, user, password string) {
		if user == "" || password == "" || len(user+password) > 1000 || strings.ContainsAny(user, " \t") || strings.ContainsAny(user+password, "\r\n") {
			return
		}
		for _, d := range []Dialect{Weensy, Memcache} {
			p, sent := Parser{Dialect: d}, d.AppendAuth(nil, user, password)
			var r Request
			if n, ok := p.Next(sent, &r); !ok || n != len(sent) || r.Op != Auth || string(r.Key) != user || string(r.Password()) != password {
				t.Errorf("%v: %q is parsed as %v %q %q", d, sent, r.Op, r.Key, r.Password())
			}
		}
	})
}
