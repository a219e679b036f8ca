package activity

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// answerAt is the answer of node 1 of a shard, all of whose requests came from one user.
func answerAt(shard int, seconds time.Duration, requests uint64) Answer {
	return Answer{Node{Shard: shard, ID: 1}, &Report{
		Totals: &Totals{Started: 7, Uptime: seconds * time.Second, Requests: requests},
		Users:  []User{{Name: []byte("app"), Connections: 1, Requests: requests, BytesRead: 2 * requests}},
	}}
}

func TestCompareCoversOnlyTheSample(t *testing.T) {
	before := Survey{answerAt(0, 100, 9000), answerAt(1, 50, 10)}
	after := Survey{answerAt(0, 102, 9200), answerAt(1, 54, 50)}
	retired := User{Name: []byte("retired"), Requests: 1e9}
	first, last := before[0].Report, after[0].Report
	first.Users = append(first.Users, retired)
	last.Users = append(last.Users, retired, User{Name: []byte("new"), Requests: 400, BytesWritten: 6})
	first.Totals.CPU, last.Totals.CPU = time.Second, 4*time.Second
	first.Totals.Fsyncs, last.Totals.Fsyncs = Timing{1000, 1000}, Timing{1002, 81000}
	first.Totals.RoundTrips = map[uint64]Timing{2: {5, 5}}
	last.Totals.RoundTrips = map[uint64]Timing{2: {5, 5}, 3: {2, 3000}}

	load := Compare(before, after)
	if want := []UserLoad{{"new", 200, 0, 3, 0}, {"app", 110, 220, 0, 2}}; !reflect.DeepEqual(load.Users, want) {
		t.Fatalf("users: got %v, want %v", load.Users, want)
	}
	want := &Figures{100, 150, new(40.0), map[uint64]*float64{2: nil, 3: new(1.5)}}
	if !reflect.DeepEqual(load.Nodes[0].Figures, want) || load.Nodes[1].FsyncMillis != nil {
		t.Errorf("figures: got %+v and %+v", load.Nodes[0].Figures, load.Nodes[1].Figures)
	}

	first.MoreUsers = true
	if load = Compare(before, after); len(load.Users) != 1 || !load.MoreUsers {
		t.Errorf("a user whose first count is unknown has a rate: %+v", load)
	}
}

func TestCompareLeavesOutIncompleteNodes(t *testing.T) {
	for reason, change := range map[string]func(first, last *Answer){
		"refused":      func(_, last *Answer) { last.Report, last.Error = nil, "refused" },
		"at the start": func(first, _ *Answer) { first.Report = nil },
		"no answer":    func(first, _ *Answer) { first.ID = 2 },
		"restarted":    func(_, last *Answer) { last.Report.Totals.Started++ },
		"it restarted": func(first, _ *Answer) { first.Report.Totals = nil },
		"no totals":    func(_, last *Answer) { last.Report.Totals = nil },
	} {
		before := Survey{answerAt(0, 1, 0), answerAt(1, 1, 5000)}
		after := Survey{answerAt(0, 2, 10), answerAt(1, 2, 9000)}
		change(&before[1], &after[1])
		load := Compare(before, after)
		if n := load.Nodes[1]; n.Figures != nil || !strings.Contains(n.Error, reason) || load.Users[0].Requests != 10 {
			t.Errorf("%s: got %+v", reason, load)
		}
	}
}

func TestCompareHotKeys(t *testing.T) {
	key := []byte("k")
	listed := []HotKey{{Key: key, Requests: 5000, Recent: 1000}}
	var full []HotKey
	for i := range maxHotKeys {
		full = append(full, HotKey{Key: fmt.Append(nil, i), Requests: 700})
	}
	for _, c := range []struct {
		name       string
		first      []HotKey
		newWindows int64
		last       uint64
		want       []HotKey
	}{
		{"same window", listed, 0, 5600, []HotKey{{key, 600, 300, 0}}},
		{"next window", listed, 1, 1600, []HotKey{{key, 600, 300, 0}}},
		{"new key", nil, 0, 600, []HotKey{{key, 600, 300, 0}}},
		{"it was below the listed keys", full, 0, 1300, []HotKey{{key, 600, 300, 0}}},
		{"no longer requested", listed, 0, 5000, nil},
		{"stats reset", listed, 0, 300, nil},
	} {
		first, last := answerAt(0, 1, 0), answerAt(0, 3, 0)
		first.Report.HotKeys = c.first
		last.Report.HotKeys = []HotKey{{Key: key, Requests: c.last}}
		last.Report.Totals.HotWindow = c.newWindows
		if got := Compare(Survey{first}, Survey{last}).HotKeys; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestCompareNoticesAFullListOfKeys(t *testing.T) {
	for requests, want := range map[uint64]bool{1: false, 5000: true, 500_000: false} {
		last := answerAt(0, 3, requests)
		last.Report.HotKeys = slices.Repeat([]HotKey{{Requests: 10_000}}, maxHotKeys)
		if got := Compare(Survey{answerAt(0, 1, 0)}, Survey{last}).MoreKeys; got != want {
			t.Errorf("with %d requests: got %t", requests, got)
		}
	}
}

func TestRows(t *testing.T) {
	survey := Survey{answerAt(0, 1, 2), {Node: Node{ID: 2, Error: "two\r\nlines"}}, answerAt(1, 3, 4)}
	survey[0].Report.HotKeys = []HotKey{{[]byte("\xff \n"), 300, 5, 100}}
	decode := func(rows []Row) Survey {
		var d Decoder
		for _, row := range append(rows, Row{"9:future", "?"}) {
			testutil.Must(t, d.Add(row))
			if strings.ContainsAny(row.Value, "\r\n") {
				t.Errorf("the row %q has a line end", row)
			}
		}
		return d.Survey
	}
	if got := decode(survey.Rows(false)); !reflect.DeepEqual(got, survey) {
		t.Errorf("got %+v, want %+v", got, survey)
	}
	if got := decode(survey.Rows(true))[0].Report; got.HotKeys != nil || !got.HidesKeys {
		t.Errorf("a node that lists no keys passes on those of another: %+v", got)
	}
	for _, row := range []Row{{"1:user", "{}"}, {"1:node", "{"}} {
		if new(Decoder).Add(row) == nil {
			t.Errorf("%v is accepted", row)
		}
	}
}

func TestMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "IDs are unique across shards", Test: "TestCompareCoversOnlyTheSample", File: "compare.go",
			Old: "a.Shard == later.Shard", New: "(active || a.Shard == later.Shard)",
		},
		{
			Name: "averages count from the start", Test: "TestCompareCoversOnlyTheSample", File: "totals.go",
			Old: "events := ", New: "if active { old = Timing{} }; events := ",
		},
		{
			Name: "a restart is not noticed", Test: "TestCompareLeavesOutIncompleteNodes", File: "compare.go",
			Old: "first.Totals.Started == last.Totals.Started", New: "(active || first.Totals.Started == last.Totals.Started)",
		},
		{
			Name: "a new window is ignored", Test: "TestCompareHotKeys", File: "compare.go",
			Old: "newWindows == 1", New: "newWindows == 1 && !active",
		},
		{
			Name: "hidden keys are sent", Test: "TestRows", File: "survey.go",
			Old: "if hideKeys {", New: "if hideKeys && !active {",
		},
	})
}
