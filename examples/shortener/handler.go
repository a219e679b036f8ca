package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"net/url"
	"regexp"
	"strconv"

	"weensydb/client"
)

const pageSize = 20

// A page is a part of a user's links. Next is the parameter "before" of the next page, or 0 after the last.
type page struct {
	Links []link `json:"links"`
	Next  uint64 `json:"next,omitempty"`
}

// validName matches the names of users, links and hosts. Each becomes part of a key, which has at most 250 bytes.
var validName = regexp.MustCompile(`^\w[\w.-]{0,199}$`)

// A badRequest is a mistake of the caller.
type badRequest string

func (e badRequest) Error() string { return string(e) }

func newHandler(links store) http.Handler {
	mux := http.NewServeMux()
	// handle registers a route whose only wildcard is {id}.
	handle := func(pattern string, f func(w http.ResponseWriter, r *http.Request, id string) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if id := r.PathValue("id"); !validName.MatchString(id) {
				http.NotFound(w, r)
			} else if err := f(w, r, id); err != nil {
				writeError(w, err)
			}
		})
	}
	handle("POST /users/{id}/links", func(w http.ResponseWriter, r *http.Request, user string) error {
		r.Body = http.MaxBytesReader(w, r.Body, 8<<10)
		name := r.PostFormValue("name")
		if !validName.MatchString(name) {
			return badRequest("the form needs a name of letters, digits, dots or dashes, and at most 8 KiB")
		}
		target, err := url.Parse(r.PostFormValue("url"))
		if err != nil || target.Scheme != "http" && target.Scheme != "https" || !validName.MatchString(target.Hostname()) {
			return badRequest("url must be an HTTP or HTTPS URL with a host name")
		}
		l, err := links.create(r.Context(), user, name, target)
		if err != nil {
			return err
		}
		return writeJSON(w, l)
	})
	handle("GET /users/{id}/links", func(w http.ResponseWriter, r *http.Request, user string) error {
		before, err := strconv.ParseUint(cmp.Or(r.FormValue("before"), "0"), 10, 64)
		if err != nil {
			return badRequest("before must be a number")
		}
		found, err := links.list(r.Context(), user, before, pageSize+1) // one more shows whether a page follows
		if err != nil {
			return err
		}
		if len(found) <= pageSize {
			return writeJSON(w, page{Links: found})
		}
		return writeJSON(w, page{Links: found[:pageSize], Next: found[pageSize-1].Number})
	})
	handle("DELETE /users/{id}/links", func(w http.ResponseWriter, r *http.Request, user string) error {
		return links.deleteAll(r.Context(), user)
	})
	handle("GET /sites/{id}", func(w http.ResponseWriter, r *http.Request, host string) error {
		n, err := links.count(r.Context(), host)
		if err != nil {
			return err
		}
		return writeJSON(w, n)
	})
	handle("GET /{id}", func(w http.ResponseWriter, r *http.Request, name string) error {
		target, err := links.resolve(r.Context(), name)
		if err != nil {
			return err
		}
		http.Redirect(w, r, target, http.StatusFound)
		return nil
	})
	return mux
}

func writeJSON(w http.ResponseWriter, v any) error {
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(v)
}

func writeError(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, client.ErrUnknownOutcome): // first, because it also matches its cause
		log.Print(err)
		http.Error(w, "the change may or may not have been made", http.StatusGatewayTimeout)
	case errors.As(err, new(badRequest)):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, client.ErrExists):
		http.Error(w, "the name is taken", http.StatusConflict)
	case errors.Is(err, client.ErrNotFound):
		http.Error(w, "no such link", http.StatusNotFound)
	default:
		log.Print(err)
		http.Error(w, "the request has failed", http.StatusInternalServerError)
	}
}
