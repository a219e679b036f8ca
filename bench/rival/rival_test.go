//go:build linux

package rival

import (
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/clients/load"
	"weensydb/internal/testutil"
)

func TestCommand(t *testing.T) {
	if got := Command("-only", "Sets with", "-sync", "0", "it's"); got != `-only 'Sets with' -sync 0 'it'\''s'` {
		t.Error(got)
	}
}

// TestServers: each program starts, has what is put into it, and ends. The load
// checks the replies, and with them its own idea of Redis's protocol.
func TestServers(t *testing.T) {
	p := Programs{Source: "../..", Memory: "64M", Redis: "redis-server", Memcached: "memcached"}
	if err := p.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	for _, r := range []Rival{p.Weensy("weensydb", "--cache"), p.MemcachedServer("memcached"), p.RedisServer("redis")} {
		t.Run(r.Name, func(t *testing.T) {
			if program := r.Program(); r.Name != "weensydb" {
				testutil.NeedTools(t, program)
			}
			var s *Server
			err := On(0, func() (err error) {
				s, err = r.Start(t.TempDir(), StartTimeout)
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			defer s.End(syscall.SIGTERM)
			c := load.DefaultConfig()
			c.Connections, c.Keys, c.Page = 2, 500, 10
			if err := s.Fill(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			c.Transaction = 0
			for _, set := range []func(*load.Config){func(*load.Config) {}, func(c *load.Config) { c.Page, c.Transaction = 1, 2 }} {
				set(&c)
				if c.Transaction > 0 && r.Name == "memcached" {
					break
				}
				results, err := load.Measure(t.Context(), []load.Target{s.Target()}, c, load.Plan{Length: 20 * time.Millisecond, Rounds: 1})
				if err != nil || results[0][0].Failed > 0 || results[0][0].Misses > 0 {
					t.Errorf("%+v (error: %v)", results, err)
				}
			}
			if bytes, _, err := s.Resident(); err != nil || bytes < 1<<20 {
				t.Errorf("%d bytes resident (error: %v)", bytes, err)
			}
		})
	}
}

func TestMachine(t *testing.T) {
	if text := Machine(); strings.Contains(text, "unknown") || !strings.Contains(text, "Linux") || runtime.NumCPU() < 1 {
		t.Error(text)
	}
}

func TestParse(t *testing.T) {
	r, err := Parse("mine,redis,/opt/server --listen=127.0.0.1:{port} --tags a,b {dir}/data")
	if want := "server --listen=127.0.0.1:PORT --tags a,b DIR/data"; err != nil || r.Name != "mine" || r.Protocol != load.Redis || r.CommandLine() != want {
		t.Errorf("%+v (error: %v)", r, err)
	}
	for _, bad := range []string{"", "mine,redis", ",redis,server {port}", "mine,redis,server", "mine,http,server {port}"} {
		if _, err := Parse(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
