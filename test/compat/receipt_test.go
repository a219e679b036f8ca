//go:build integration

package compat

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestReceipts repeats the recorded calls, and expects the recorded replies. This pins the hashes
// of request IDs and arguments, and the encoding of results.
func TestReceipts(t *testing.T) {
	for _, name := range []string{"log", "snapshot"} {
		t.Run(name, func(t *testing.T) {
			sinceVersion2(t, func(t *testing.T, release string) { checkReceipts(t, release, name) })
		})
	}
}

func checkReceipts(t *testing.T, release, name string) {
	root, addr := extract(t, release, "receipts"), testutil.ReserveAddr(t)
	dir := filepath.Join(root, name)
	run(t, "", current, "verify", dir)
	run(t, "", current, "inspect", "--records", dir)
	server, err := testutil.StartChild(command(current, "serve", "--dir", dir, "--auth-file", filepath.Join(root, "users"),
		"--memory=32M", "--weensy=", "--memcache=127.0.0.1:0", "--http", addr))
	must(t, err)
	defer server.Kill()
	web, url := http.Client{Timeout: testutil.Timeout}, "http://alice:secret@"+addr
	testutil.Eventually(t, "the server is ready", func() bool {
		response, err := web.Get(url + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	post := func(method, request string) (reply map[string]any) {
		response, err := web.Post(url+"/weensydb.v1."+method, "application/json", strings.NewReader(request))
		must(t, err)
		defer response.Body.Close()
		must(t, json.NewDecoder(response.Body).Decode(&reply))
		return reply
	}
	for line := range strings.Lines(fixtureFile(t, release, "receipts/"+name+".calls")) {
		call := strings.Split(line, "\t") // method, request, reply
		var want map[string]any
		must(t, json.Unmarshal([]byte(call[2]), &want))
		for _, variable := range []string{"ttl", "waited", "age", "message", "details"} {
			delete(want, variable)
		}
		if got := post(call[0], call[1]); !includes(got, want) || got["code"] != want["code"] {
			t.Errorf("%s %.200s: got %.200v, want %.200v", call[0], call[1], got, want)
		}
	}
	if got := post("KVService/Increment", `{"requestId":"increment","key":"aw==","delta":1}`); got["code"] != "invalid_argument" {
		t.Errorf("a request ID with other arguments: %v", got)
	}
}

// includes compares decoded JSON. A later release may add fields.
func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		got, ok := got.(map[string]any)
		for field := range want {
			ok = ok && includes(got[field], want[field])
		}
		return ok
	case []any:
		got, ok := got.([]any)
		ok = ok && len(got) == len(want)
		for i := range want {
			ok = ok && includes(got[i], want[i])
		}
		return ok
	}
	return got == want
}
