package live

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"weensydb/internal/lab"
	"weensydb/machine"
	"weensydb/sim"
)

func TestRequests(t *testing.T) {
	const commit = "/run?scenario=two-phase-commit/fault-free"
	h := handler(nil)
	for _, c := range []struct {
		host, site, path string
		status           int
		want             string
	}{
		{path: "/", status: 200, want: "<title>WeensyDB laboratory"},
		{path: "/", host: "LocalHost:1", site: "cross-site", status: 200},
		{path: "/", host: "[::1]:1", status: 200},
		{path: "/", host: "rebound.example:1", status: 403},
		{path: commit, site: "cross-site", status: 403},
		{path: "/", status: 200, want: `id="chapters"`},
		{path: "/?lesson=nat", site: "cross-site", status: 200, want: `id="chapters"`},
		{path: "/?scenario=raft/election", status: 200, want: `id="scenario"`},
		{path: "/?faults=", status: 200, want: `id="scenario"`},
		{path: "/chapters", status: 200, want: `"title":"Deadlock"`},
		{path: "/chapters", host: "rebound.example:1", status: 403},
		{path: "/source?lesson=nat", status: 200, want: "translate("},
		{path: "/source?lesson=nat", site: "same-site", status: 403},
		{path: "/source?lesson=internal/protocols/commit/worker.go", status: 404},
		{path: "/terms?q=2pc", status: 200, want: `[{"names":["two-phase commit"`},
		{path: "/terms?q=2pc", site: "cross-site", status: 403},
		{path: "/terms?q=" + strings.Repeat("a+", 1e5), status: 200, want: "null"},
		{path: "/page/live.js", status: 404},
		{path: "/scenarios", status: 200, want: `"name":"raft/election"`},
		{path: "/scenarios?scenario=two-generals/acks-7", status: 200, want: `"name":"two-generals/acks-7"`},
		{path: commit + "&seed=18446744073709551615", status: 200, want: `"seed":"18446744073709551615"`},
		{path: commit + "&faults=cut+c<->*+at+2ms+for+3ms", status: 200, want: `"row":7,"until":5000000,"links":[["c","1"],["c","2"],["1","c"],["2","c"]]`},
		{path: commit + "&faults=lose+c->1+NOTHING+1", status: 200, want: `"row":0`},
		{path: "/export?scenario=two-phase-commit/coordinator-dead", status: 200, want: `"kind":"blocked"`},
		{path: "/export?scenario=two-phase-commit/impatient-worker", status: 200, want: `"kind":"violation"`},
		{path: "/run?scenario=raft/elction", status: 400, want: "did you mean raft/election?"},
		{path: "/run?scenario=" + strings.Repeat("x", 1e5), status: 400, want: "unknown scenario"},
		{path: commit + "&seed=18446744073709551616", status: 400, want: "not a whole number"},
		{path: commit + "&faults=%0Acrash+c", status: 400, want: "line 2: crash c:"},
		{path: commit + "&faults=%zz", status: 400, want: "invalid URL escape"},
		{path: commit + "&faults=lose+c->1+%1B[2J+1", status: 400, want: "control character"},
		{path: commit + "&faults=" + strings.Repeat("%0A", maxScript+1), status: 400, want: "limit of 16 KiB"},
		{path: commit + "&faults=" + url.QueryEscape(strings.Repeat("crash c at 1ms\n", maxFaults+1)), status: 400, want: "201 faults; the limit is 200"},
		{path: commit + "&do=crash&target=c&row=x", status: 400, want: "not a number"},
	} {
		req, got := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:1"+c.path, nil), httptest.NewRecorder()
		if c.host != "" {
			req.Host = c.host
		}
		req.Header.Set("Sec-Fetch-Site", c.site)
		h.ServeHTTP(got, req)
		if body := got.Body.String(); got.Code != c.status || !strings.Contains(body, c.want) || c.status != 200 && len(body) > 300 {
			t.Errorf("%.100s: %d %.400q, want %d %q", c.path, got.Code, body, c.status, c.want)
		}
		if policy := got.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%.100s: policy %q", c.path, policy)
		}
	}
}

// spinner sets its timer again without letting time pass.
type spinner struct{}

func (spinner) Clone() machine.Machine { return spinner{} }
func (spinner) State() any             { return nil }
func (spinner) Step(machine.Event) machine.Effects {
	return machine.Effects{Timers: []machine.Timer{{Name: "again"}}}
}

func TestEndlessRunIsRejected(t *testing.T) {
	endless := &sim.Scenario{Nodes: []machine.NodeID{"1"}, New: func(machine.NodeID) machine.Machine { return spinner{} }}
	instantiated := &sim.Scenario{Nodes: endless.Nodes, Instance: func(*sim.World, uint64) (*sim.Scenario, func()) { return endless, func() {} }}
	for _, world := range []*sim.Scenario{endless, instantiated} {
		if _, err := replay(t.Context(), &lab.Scenario{World: world}, 1, nil); err == nil || !strings.Contains(err.Error(), "limit of 20000 events") {
			t.Errorf("got %v", err)
		}
	}
}

func TestListenAvoidsATakenPort(t *testing.T) {
	var port uint16
	for range 2 { // the second time, the preferred port is taken
		l, err := Listen(nil, port)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		port = uint16(l.Addr().(*net.TCPAddr).Port)
	}
}
