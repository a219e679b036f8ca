package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/backend/activity"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// surveyReply is a reply to "stats activity" after n times two seconds of a steady load.
func surveyReply(n uint64) string {
	report := &activity.Report{
		Users:   []activity.User{{Name: []byte("a\x1b[2J"), Connections: 3, Requests: 200 * n, BytesRead: 4096 * n}},
		HotKeys: []activity.HotKey{{Key: []byte("\xff\tk"), Requests: 1000 * n}},
		Totals: &activity.Totals{
			Requests: 200 * n, Fsyncs: activity.Timing{Count: n, Micros: 1500 * n},
			RoundTrips: map[uint64]activity.Timing{2: {}, 3: {Count: n, Micros: 80_000 * n}},
		},
	}
	for range n {
		report.Totals.Uptime += 2e9
		report.Totals.CPU += 1e9
	}
	survey := activity.Survey{
		{Node: activity.Node{ID: 1, Address: "a:1", Role: "leader", Slow: "network"}, Report: report},
		{Node: activity.Node{ID: 2, Address: "b:1", Role: "unreachable", Error: "no answer"}},
	}
	var reply strings.Builder
	for _, row := range survey.Rows(false) {
		fmt.Fprintf(&reply, "STAT %s %s\r\n", row.Name, row.Value)
	}
	return reply.String() + "END\r\n"
}

func TestTopOutput(t *testing.T) {
	t.Parallel()
	top := func(replies ...string) string {
		replies = append([]string{"VERSION 1.6.45-weensydb-0.7.0\r\n", "OK\r\nERROR\r\n"}, replies...)
		return "top --duration 1s --server " + clitest.Script(t, replies...)
	}
	const tables = `USER        REQUESTS/S  IN/S  OUT/S  CONNECTIONS
"a\x1b[2J"  100         2KiB  0B     3

HOT KEY    REQUESTS/S
"\xff\tk"  500

SHARD  ID  ADDRESS  ROLE                   REQUESTS/S  CPU  FSYNC  ROUND TRIPS
0      1   a:1      leader (slow network)  100         50%  1.5ms  - to 2, 80.0ms to 3
0      2   b:1      unreachable            ?           ?    ?      ?
`
	const object = `{"users":[{"user":"a\u001b[2J","requests_per_second":100,"bytes_in_per_second":2048,` +
		`"bytes_out_per_second":0,"connections":3}],"hot_keys":[{"key_base64":"/wlr","requests_per_second":500}],` +
		`"nodes":[{"shard":0,"id":1,"address":"a:1","role":"leader","slow":"network","requests_per_second":100,` +
		`"cpu_percent":50,"fsync_ms":1.5,"round_trip_ms":{"2":null,"3":80}},` +
		`{"shard":0,"id":2,"address":"b:1","role":"unreachable","error":"no answer"}]}` + "\n"
	first, last := surveyReply(7), surveyReply(8)
	clitest.Play(t, []clitest.ChildStep{
		{Args: top(first, last), Stdout: regexp.QuoteMeta(tables), Code: exit.CodeRefused, Stderr: "b:1 is left out: no answer"},
		{Args: top(first, last) + " --json", Stdout: regexp.QuoteMeta(object), Code: exit.CodeRefused, Stderr: "only 1 of 2 nodes"},
		{Args: top("END\r\n"), Code: exit.CodeRefused, Stderr: "is empty"},
		{Args: top("STAT 1:node {\r\nEND\r\n"), Code: exit.CodeRefused, Stderr: "is invalid"},
		{Args: top() + " --duration 1m", Code: exit.CodeUsage, Stderr: "between 1s and 25s"},
	})
}

func TestTopOnAFullServer(t *testing.T) {
	testutil.SoakOnly(t) // see TestTopOutput
	users := authtest.File(t, "shop secret read,write", "oscar secret admin")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
	check(t, err)
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Memory: 16 << 20, Memcache: []string{"127.0.0.1:0"}, Security: security})
	for i := 0; err == nil; i++ {
		err = db.Set(t.Context(), fmt.Sprint(i), make([]byte, 200_000))
	}
	if !errors.Is(err, weensydb.ErrNoMemory) {
		t.Fatal(err)
	}
	t.Setenv("WEENSYDB_SERVER", db.MemcacheAddr())
	says(t, exit.CodeRefused, "requires a login", "top")
	t.Setenv("WEENSYDB_PASSWORD", "secret")
	says(t, exit.CodeRefused, "permission denied", "top", "--user", "shop")

	key := strings.Repeat("k", 250)
	conn := testutil.Dial(t, db.MemcacheAddr())
	testutil.Talk(t, conn, "auth shop secret\r\n", "OK\r\n")
	done := make(chan clitest.Outcome, 1)
	go func() { done <- clitest.Invoke(t, "", "top", "--user", "oscar", "--duration", "2s", "--json") }()
	for len(done) == 0 {
		testutil.Talk(t, conn, strings.Repeat("get "+key+"\r\n", 1000), strings.Repeat("END\r\n", 1000))
	}
	var got struct {
		Users   []activity.UserLoad
		HotKeys []struct{ Key string } `json:"hot_keys"`
		Nodes   []activity.NodeLoad
	}
	o := <-done
	check(t, json.Unmarshal([]byte(o.Stdout), &got))
	if o.Code != exit.CodeOK || len(got.Users) != 2 || len(got.HotKeys) != 1 || len(got.Nodes) != 1 {
		t.Fatalf("%+v", o)
	}
	if got.Users[0].Name != "shop" || got.HotKeys[0].Key != key || got.Nodes[0].Requests < got.Users[0].Requests/2 {
		t.Errorf("%+v", o)
	}
}
