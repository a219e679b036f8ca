package serve

import (
	"bytes"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/session"
)

func TestUnusedSettingsWarn(t *testing.T) {
	for _, test := range []struct {
		args       string
		env        variables
		file, want string
	}{
		{args: "--cache"},
		{args: "--dir=d --durability=none --allow=127.0.0.1"},
		{args: "--cache --dir=precious", want: "--dir precious has no effect"},
		{args: "--cache", env: variables{"WEENSYDB_DURABILITY": "always"}, want: "WEENSYDB_DURABILITY=always has no effect"},
		{args: "--config=FILE", file: "socket-mode = '660'", want: "socket-mode = 660 has no effect"},
		{args: "--weensy= --memcache=unix:s --max-conns-per-addr=1", want: "--max-conns-per-addr 1 has no effect"},
		{env: variables{"WEENSYDB_ELECTION_TIMEOUT": "2s"}, want: "needs --cluster"},
	} {
		o, mistakes := configure(t, strings.Fields(test.args), test.env, test.file)
		got := strings.Join(o.Warnings, "\n")
		if len(mistakes) > 0 || !strings.Contains(got, test.want) || test.want == "" && strings.Contains(got, "no effect") {
			t.Errorf("%+v: warnings %q, errors %v", test, got, mistakes)
		}
	}
}

func TestUnreadVariablesWarn(t *testing.T) {
	var out bytes.Buffer
	k := grammar.NewParser(new(serveOnly), session.New(nil, &out, &out), "", kong.DefaultEnvars("WEENSYDB"))
	var got []string
	for _, warning := range unreadVariables(k.Model, []string{
		"WEENSYDB_MEMORY=1G", "WEENSYDB_MEMROY=1G", "WEENSYDB_PASSWORD=hunter2", "MEMCACHED_PORT_FILENAME=f", "HOME=/", "WEENSYDB_EMPTY=",
		"WEENSYDB_SERVICE_HOST=h", "WEENSYDB_PORT=tcp://h:1", "MEMCACHED_PORT_11211_TCP_PORT=1", "MEMCACHED_PORT=1",
	}, false) {
		got = append(got, strings.Fields(warning)[0])
	}
	if want := "MEMCACHED_PORT MEMCACHED_PORT_FILENAME WEENSYDB_MEMROY WEENSYDB_PASSWORD"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
