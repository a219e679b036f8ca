package wire

import "testing"

func TestHelpAndProtocolRefuseHTTP(t *testing.T) {
	for _, d := range []Dialect{Weensy, Memcache} {
		for _, line := range []string{"help / HTTP/1.1", "HELP / HTTP/1.1", "protocol / HTTP/1.1", "protocol weensy HTTP/1.1"} {
			p := Parser{Dialect: d}
			var r Request
			if p.Next([]byte(line+"\r\n"), &r); r.Op != Hangup {
				t.Errorf("%v: %q is parsed as %v, want a hangup", d, line, r.Op)
			}
		}
	}
}
