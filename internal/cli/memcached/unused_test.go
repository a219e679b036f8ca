package memcached

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

func TestUnusedFlagsWarn(t *testing.T) {
	for line, want := range map[string]string{
		"-s /s -p 0 -a 600":   "",
		"-l 127.0.0.1:7 -p 7": "",
		"-a 600":              "-a has no effect",
		"-s /s -p 7":          "-p has no effect",
		"-l 127.0.0.1:7 -p 8": "-p has no effect",
		"--rpc":               "--rpc has no effect",
		"--insecure":          "--insecure has no effect",
		"-W":                  "-X rejects",
	} {
		s, _ := configure(line)
		if got := strings.Join(s.notices, "\n"); s.mistakes != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: notices %q, errors %v", line, got, s.mistakes)
		}
	}
}

func TestUnreadVariablesWarn(t *testing.T) {
	environ := []string{"WEENSYDB_DIR=/data", "MEMCACHED_SASL_PWDB=f", "MEMCACHED_PORT_FILENAME=f", "SASL_CONF_PATH=d", "HOME=/"}
	for line, want := range map[string]string{
		"":         "MEMCACHED_SASL_PWDB, WEENSYDB_DIR",
		"-S -s /s": "MEMCACHED_PORT_FILENAME, WEENSYDB_DIR, SASL_CONF_PATH",
	} {
		if got := parse(strings.Fields(line)).unreadVariables(environ); len(got) != 1 || !strings.HasSuffix(got[0], ": "+want) {
			t.Errorf("%q: got %q, want %s", line, got, want)
		}
	}
}

func TestPortLines(t *testing.T) {
	s, o := configure("-l 127.0.0.1 -p -1")
	listeners, err := o.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer listeners[0].Close()
	if want := fmt.Sprintf("TCP INET: %d\n", listeners[0].Addr().(*net.TCPAddr).Port); s.portLines() != want {
		t.Errorf("got %q, want %q", s.portLines(), want)
	}
}
