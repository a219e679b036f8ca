//go:build integration && linux

package applications

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/testutil"
)

// The kinds of harm that a user notices.
var (
	errLoggedOut  = errors.New("logged out")
	errFailedPage = errors.New("failed page")
	errLostUpdate = errors.New("lost update")
)

// A user has a browser, and remembers what the shop has confirmed.
type user struct {
	shop     *shop
	browser  http.Client
	loggedIn bool
	items    int
}

// newUser returns a user who is logged in.
func newUser(t *testing.T, s *shop) *user {
	t.Helper()
	await(t, s.name+" listens", s.listens)
	jar, err := cookiejar.New(nil)
	testutil.Must(t, err)
	u := &user{shop: s}
	u.browser = http.Client{Jar: jar, Timeout: testutil.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	if err := u.logIn(t.Context()); err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	return u
}

// load requests the page, and returns what it shows.
func (u *user) load(ctx context.Context, action string) (loggedIn bool, items int, err error) {
	u.shop.loading.Add(1)
	defer u.shop.loading.Add(-1)
	defer u.shop.loaded.Add(1)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+u.shop.addr+"/?do="+action, nil)
	if err != nil {
		return false, 0, err
	}
	response, err := u.browser.Do(request)
	if err != nil {
		return false, 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return false, 0, err
	}
	var name string
	if _, err := fmt.Sscan(string(body), &name, &items); err != nil || response.StatusCode != http.StatusOK {
		return false, 0, fmt.Errorf("%s: %.100q", response.Status, body)
	}
	return name == "Ann", items, nil
}

// logIn succeeds only if the next page knows the user, because a framework may ignore a failed write.
func (u *user) logIn(ctx context.Context) error {
	_, _, err := u.load(ctx, "login")
	if err == nil {
		u.loggedIn, u.items, err = u.load(ctx, "view")
	}
	if err != nil {
		return fmt.Errorf("%w: login: %w", errFailedPage, err)
	}
	if !u.loggedIn {
		return fmt.Errorf("%w: the login has no effect", errFailedPage)
	}
	return nil
}

// visit loads a page, and returns the harm that it shows. A user who was logged out logs in instead.
func (u *user) visit(ctx context.Context, action string) error {
	if !u.loggedIn {
		return u.logIn(ctx)
	}
	loggedIn, items, err := u.load(ctx, action)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errFailedPage, action, err)
	}
	least := u.items // a failed page may have added more
	if action == "add" {
		least++
	}
	u.loggedIn, u.items = loggedIn, items
	if !loggedIn {
		return errLoggedOut
	}
	if items < least {
		return fmt.Errorf("%w: %d items instead of %d", errLostUpdate, items, least)
	}
	return nil
}

// A tally counts pages and their harm.
type tally struct{ pages, logouts, failedPages, lostUpdates int }

func (t tally) harm() int { return t.logouts + t.failedPages + t.lostUpdates }

func (t tally) String() string {
	return fmt.Sprintf("%d logouts, %d failed pages and %d lost updates in %d pages",
		t.logouts, t.failedPages, t.lostUpdates, t.pages)
}

// A crowd is the users of several shops, who keep browsing.
type crowd struct {
	t        *testing.T
	shops    []*shop
	users    []*user
	cancel   context.CancelFunc
	browsing sync.WaitGroup

	mu      sync.Mutex // protects the rest
	tally   tally
	journal []string // the first events and harms
}

func startCrowd(t *testing.T, shops []*shop, usersPerShop int) *crowd {
	c := &crowd{t: t, shops: shops}
	for _, s := range shops {
		for range usersPerShop {
			c.users = append(c.users, newUser(t, s))
		}
	}
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(t.Context())
	for i, u := range c.users {
		random := rand.New(rand.NewPCG(1, uint64(i)))
		c.browsing.Go(func() { c.browse(ctx, u, random) })
	}
	t.Cleanup(c.stop)
	return c
}

func (c *crowd) browse(ctx context.Context, u *user, random *rand.Rand) {
	const longestPause = 300 * time.Millisecond
	actions := []string{"view", "add"}
	for ctx.Err() == nil {
		c.record(u, u.visit(c.t.Context(), actions[random.IntN(len(actions))]))
		chans.Sleep(ctx, time.Duration(random.Int64N(int64(longestPause))))
	}
}

func (c *crowd) record(u *user, harm error) {
	if harm != nil {
		c.note("%s: %v", u.shop.name, harm)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tally.pages++
	switch {
	case errors.Is(harm, errLoggedOut):
		c.tally.logouts++
	case errors.Is(harm, errFailedPage):
		c.tally.failedPages++
	case errors.Is(harm, errLostUpdate):
		c.tally.lostUpdates++
	}
}

// note adds a line to the journal.
func (c *crowd) note(format string, args ...any) {
	const maxLines = 500
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.journal) < maxLines {
		c.journal = append(c.journal, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
	}
}

// awaitTraffic waits until each shop has served about two more pages for each user, and one is in progress.
func (c *crowd) awaitTraffic() {
	c.t.Helper()
	var goals []int64
	for _, s := range c.shops {
		goals = append(goals, s.loaded.Load()+int64(2*len(c.users)/len(c.shops)))
	}
	for i, s := range c.shops {
		await(c.t, "pages of "+s.name, func() bool { return s.loaded.Load() >= goals[i] })
	}
	testutil.Eventually(c.t, "a page is in progress in every shop", func() bool {
		return !slices.ContainsFunc(c.shops, func(s *shop) bool { return s.loading.Load() == 0 })
	})
}

// stop lets the pages in progress end.
func (c *crowd) stop() {
	c.cancel()
	c.browsing.Wait()
}

// finish stops the crowd, and shows each user a last page, which reveals any harm that is left.
func (c *crowd) finish() {
	c.t.Helper()
	c.stop()
	// By default, a lock of PHP lasts for 30 seconds, and Dalli avoids a failed server for as long.
	deadline := time.Now().Add(30*time.Second + testutil.Timeout)
	testutil.Must(c.t, testutil.Concurrently(len(c.users), func(i int) error {
		u := c.users[i]
		for {
			harm := u.visit(c.t.Context(), "view")
			c.record(u, harm)
			if !errors.Is(harm, errFailedPage) {
				return nil
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("%s does not recover: %w", u.shop.name, harm)
			}
			time.Sleep(time.Second)
		}
	}))
}
