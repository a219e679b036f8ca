package cli

import (
	"encoding/json"
	"regexp"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestSeveralKeysAndJSON(t *testing.T) {
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	t.Setenv("WEENSYDB_JSON", "true") // must not change what scripts read
	clitest.Play(t, []clitest.ChildStep{
		{Args: "keys --json", Stdout: `\[\]\n`},
		{Args: "locks --json", Stdout: `\[\]\n`},
		{Args: "prepared --json", Stdout: `\[\]\n`},
		{Args: "stats bogus --json", Code: 1, Stderr: "stats bogus: ERROR"},
		{Args: "stats reset --json", Code: 2, Stderr: "omit --json"},
	})
	for key, value := range map[string]string{"empty": "", "word": "NOT_FOUND", "lines": "a\n\"é\"", "b\xff": "\x00\xfe"} {
		clitest.Invoke(t, value, "set", key)
	}
	clitest.Invoke(t, "set p 1\nset q\xff 2", "txn", "--prepare", "t\xff")
	clitest.Invoke(t, "", "txn", "--prepare", "u")
	testutil.Talk(t, testutil.Dial(t, memcache), "lock l\xff 600000\r\n", "LOCKED")
	exactly := regexp.QuoteMeta
	clitest.Play(t, []clitest.ChildStep{
		{Args: "get empty word missing lines b\xff empty", Code: 1, Stdout: exactly(`empty ""
word "NOT_FOUND"
missing NOT_FOUND
lines "a\n\"é\""
"b\xff" "\x00\xfe"
empty ""
`)},
		{Args: "get --json empty missing b\xff", Code: 1, Stdout: exactly(`[
{"key":"empty","found":true,"value":""},
{"key":"missing","found":false},
{"key_base64":"Yv8=","found":true,"value_base64":"AP4="}
]
`)},
		{Args: "keys b --json", Stdout: `\[\n{"key_base64":"Yv8="}\n\]\n`},
		{Args: "keys w --json", Stdout: `\[\n{"key":"word"}\n\]\n`},
		{Args: "locks --json", Stdout: `\[\n{"name_base64":"bP8=","fence":\d+,"ttl_ms":\d+,"waiters":0}\n\]\n`},
		{Args: "prepared --json", Stdout: `\[\n{"name_base64":"dP8=","age_ms":\d+,"keys":\[{"key":"p"},{"key_base64":"cf8="}\]},\n{"name":"u","age_ms":\d+,"keys":\[\]}\n\]\n`},
		{Args: "prepared", Stdout: `"t\\xff" \S+ p\n"t\\xff" \S+ "q\\xff"\nu \S+\n`},
	})

	var stats struct {
		Items   uint64 `json:"curr_items"`
		Version string `json:"version"`
	}
	if err := json.Unmarshal([]byte(clitest.Invoke(t, "", "stats", "--json").Stdout), &stats); err != nil || stats.Items != 4 || stats.Version == "" {
		t.Errorf("%+v, %v", stats, err)
	}
	for _, group := range []string{"settings", "items", "slabs", "sizes", "conns"} {
		if o := clitest.Invoke(t, "", "stats", group, "--json"); !json.Valid([]byte(o.Stdout)) {
			t.Errorf("stats %s: %+v", group, o)
		}
	}
	if o := clitest.Invoke(t, "begin\nkeys --json\nabort", "cli"); o.Stdout != "OK\nOK\n" || o.Stderr != "CLIENT_ERROR not allowed in a transaction\n" {
		t.Errorf("a listing in a transaction: %+v", o)
	}
}
