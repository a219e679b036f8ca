package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/client"
)

// TestEmbedded needs no disk, and its minutes of waiting pass in virtual time.
func TestEmbedded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		testService(t, openInMemory(t), func(work func(halfway func())) { work(func() {}) })
	})
}

func TestBadRequests(t *testing.T) {
	s := service{t, newHandler(store{openInMemory(t)})}
	for _, form := range []string{
		"url=https://go.dev",
		"name=a/b&url=https://go.dev",
		"name=go&url=ftp://go.dev",
		"name=go&url=https://" + strings.Repeat("a", 250),
		"name=go&url=https://go.dev/" + strings.Repeat("a", 8<<10),
	} {
		s.want(http.StatusBadRequest, "POST", "/users/ann/links", form)
	}
	s.want(http.StatusBadRequest, "GET", "/users/ann/links?before=x", "")
	s.want(http.StatusNotFound, "POST", "/users/ann%2F1/links", "name=go&url=https://go.dev")
	s.want(http.StatusNotFound, "GET", "/go", "")
}

func openInMemory(t *testing.T) *weensydb.DB {
	db, err := weensydb.Open(weensydb.Config{InMemory: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// testService uses every route, inside a synctest bubble. disturb runs work, and may cause a fault when work calls
// halfway, which it does once.
func testService(t *testing.T, db client.Database, disturb func(work func(halfway func()))) {
	const names = 250
	links := store{db}
	s := service{t, newHandler(links)}
	users := []string{"ann", "anna"} // one is a prefix of the other

	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()

	// A worker dies with the first job, and two others do the rest.
	s.want(http.StatusOK, "POST", "/users/bob/links", "name=first&url=https://go.dev/first")
	if _, err := db.Mailbox(newLinks).Take(ctx); err != nil {
		t.Fatal(err)
	}
	workers.Go(func() { links.work(ctx) })
	workers.Go(func() { links.work(ctx) })

	// Both users want every name, and one of them gets it.
	created := make([][]link, len(users))
	disturb(func(halfway func()) {
		var writers sync.WaitGroup
		for u, user := range users {
			writers.Go(func() {
				for i := range names {
					if u == 0 && i == names/4 {
						halfway()
					}
					if u == 1 {
						i = names - 1 - i
					}
					form := fmt.Sprintf("name=n%d&url=https://go.dev/%s", i, user)
					if w := s.do("POST", "/users/"+user+"/links", form); w.Code != http.StatusConflict {
						created[u] = append(created[u], decode[link](t, w))
					}
				}
			})
		}
		writers.Wait()
	})
	if n := len(created[0]) + len(created[1]); n != names {
		t.Fatalf("created %d links, want %d", n, names)
	}
	if len(created[0]) < len(created[1]) { // continue with the user who has several pages, and two batches to delete
		slices.Reverse(users)
		slices.Reverse(created)
	}
	path := "/users/" + users[0] + "/links"

	// The pages have each link once, newest first, although new links arrive between them.
	var listed []link
	added := 0
	disturb(func(halfway func()) {
		for query := ""; query != "?before=0"; added++ {
			if added == 2 {
				halfway()
			}
			p := decode[page](t, s.do("GET", path+query, ""))
			listed = append(listed, p.Links...)
			query = fmt.Sprint("?before=", p.Next)
			s.want(http.StatusOK, "POST", path, fmt.Sprintf("name=late%d&url=https://go.dev", added))
		}
	})
	slices.Reverse(listed)
	if !slices.Equal(listed, created[0]) {
		t.Errorf("listed %v, want %v", listed, created[0])
	}

	// Each link is counted once, even after every lease has ended.
	time.Sleep(2 * time.Minute)
	if n := decode[int](t, s.do("GET", "/sites/go.dev", "")); n != 1+names+added {
		t.Errorf("counted %d links, want %d", n, 1+names+added)
	}

	// A deletion frees the user's names, and leaves the other user's links.
	s.want(http.StatusOK, "DELETE", path, "")
	if p := decode[page](t, s.do("GET", path, "")); len(p.Links) != 0 {
		t.Errorf("listed %v after the deletion", p.Links)
	}
	for _, l := range created[0] {
		s.want(http.StatusNotFound, "GET", "/"+l.Name, "")
	}
	for _, l := range created[1] {
		if got := s.do("GET", "/"+l.Name, "").Header().Get("Location"); got != l.URL {
			t.Errorf("%s leads to %q, want %q", l.Name, got, l.URL)
		}
	}
	s.want(http.StatusOK, "POST", "/users/bob/links", "url=https://go.dev&name="+created[0][0].Name)
}

// A service calls a handler without a socket, which a synctest bubble could not wait for.
type service struct {
	t       *testing.T
	handler http.Handler
}

func (s service) do(method, path, form string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return w
}

func (s service) want(status int, method, path, form string) {
	s.t.Helper()
	if w := s.do(method, path, form); w.Code != status {
		s.t.Errorf("%s %s %.50s: status %d, want %d: %s", method, path, form, w.Code, status, w.Body)
	}
}

func decode[T any](t *testing.T, w *httptest.ResponseRecorder) (v T) {
	t.Helper()
	if w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &v) != nil {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	return v
}
