//go:build integration && linux

package applications

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

const migrationPage = "../../docs/migration.md"

// example matches a block of code whose first line ends with the name of its file.
var example = regexp.MustCompile("(?s)```\\w+\n([^\n]* (\\S+\\.\\w+)\n.*?)```")

// recipe returns the files that the migration page shows under a heading.
func recipe(t *testing.T, heading string) map[string]string {
	_, section, _ := strings.Cut(readFile(t, migrationPage), "\n### "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	files := map[string]string{}
	for _, match := range example.FindAllStringSubmatch(section, -1) {
		files[match[2]] = match[1]
	}
	if len(files) == 0 {
		t.Fatalf("%s has no recipe for %s", migrationPage, heading)
	}
	return files
}

// TestRecipes stops the server for longer than the proxy holds a request, and then kills the proxy. Pages fail
// meanwhile, but the first page afterwards has the user's cart. As a control, default settings lose it.
func TestRecipes(t *testing.T) {
	frameworks := []framework{php, django, rails, express, mediaWiki}
	need(t, frameworks...)
	if !isolate(t) {
		return
	}
	db := startDatabase(t, 0)
	proxy := db.startProxy(nil)
	var advised, controls []*user
	for _, f := range frameworks {
		advised = append(advised, newUser(t, f.startWithRecipe(t)))
	}
	for _, f := range []framework{django, rails, mediaWiki} {
		controls = append(controls, newUser(t, f.start(t)))
	}
	addItems(t, advised)

	db.nodes[0].stop()
	harms := browseInOutage(t, slices.Concat(advised, controls), holdTime+time.Second)
	wantHarm(t, advised, harms, errFailedPage)
	for i, u := range controls {
		if !errors.Is(harms[len(advised)+i], errLoggedOut) {
			t.Errorf("%s has %v, so it needs no recipe", u.shop.name, harms[len(advised)+i])
		}
	}
	db.nodes[0].start()
	db.awaitProxy()
	addItems(t, advised)

	proxy.kill()
	wantHarm(t, advised, browseInOutage(t, advised, time.Second), errFailedPage)
	proxy.start()
	db.awaitProxy()
	addItems(t, advised)
}

// addItems requires a page without harm for each user.
func addItems(t *testing.T, users []*user) {
	t.Helper()
	for _, u := range users {
		if harm := u.visit(t.Context(), "add"); harm != nil {
			t.Fatalf("%s: %v", u.shop.name, harm)
		}
	}
}

// browseInOutage lets users load pages for at least some time, and returns each one's first result that is
// not a failed page, or else the last one.
func browseInOutage(t *testing.T, users []*user, d time.Duration) []error {
	harms := make([]error, len(users))
	end := time.Now().Add(d)
	testutil.Concurrently(len(users), func(i int) error {
		ctx := t.Context()
		if strings.HasPrefix(users[i].shop.name, express.name) { // its page never ends if the connection closes
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, end)
			defer cancel()
		}
		for {
			harms[i] = users[i].visit(ctx, "add")
			if !errors.Is(harms[i], errFailedPage) || time.Now().After(end) {
				return nil
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	return harms
}

func wantHarm(t *testing.T, users []*user, harms []error, want error) {
	t.Helper()
	for i, u := range users {
		if !errors.Is(harms[i], want) {
			t.Fatalf("%s has %v in the outage, want a %v", u.shop.name, harms[i], want)
		}
	}
}

// TestSharedServer fills a server with eight times its memory in cache entries. As the page advises, it evicts any item,
// and has a quota for the sessions. Without the quota, the user is logged out.
func TestSharedServer(t *testing.T) {
	t.Parallel()
	need(t, rails)
	const prefix = "_session_id:"
	if !strings.Contains(readFile(t, migrationPage), "`"+prefix+"`") {
		t.Fatalf("%s does not name the prefix %s", migrationPage, prefix)
	}
	for name, c := range map[string]struct {
		quotas string
		want   error
	}{"quota": {prefix + " 4MiB\n", nil}, "control": {"# none\n", errLoggedOut}} {
		t.Run(name, func(t *testing.T) {
			if !isolate(t) {
				return
			}
			db := startDatabase(t, 0, "--evict", "any", "--quota-file", testutil.TempFile(t, c.quotas))
			db.startProxy(nil)
			u := newUser(t, rails.startWithRecipe(t))
			fillCache(t)
			if harm := u.visit(t.Context(), "add"); !errors.Is(harm, c.want) {
				t.Errorf("the user has %v, want %v", harm, c.want)
			}
		})
	}
}

// fillCache reads each entry twice, because eviction would otherwise prefer a session that has been read.
func fillCache(t *testing.T) {
	conn := testutil.Dial(t, proxyAddr)
	value := strings.Repeat("v", 64<<10)
	for i := range 4000 {
		conn.SetDeadline(time.Now().Add(testutil.Timeout))
		request := fmt.Sprintf("ms views/%d %d\r\n%s\r\nmg views/%[1]d\r\nmg views/%[1]d\r\n", i, len(value), value)
		testutil.Talk(t, conn, request, "HD\r\nHD\r\nHD\r\n")
	}
}
