package live

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/sys/listen"
	"weensydb/internal/lab"
	"weensydb/internal/protocols/viewer"
	"weensydb/trace"
)

const (
	readTimeout  = 10 * time.Second
	runTimeout   = 30 * time.Second // for a request's replays, including the wait for a slot
	writeTimeout = time.Minute
	idleTimeout  = 2 * time.Minute
	maxRuns      = 4 // in memory at a time
)

//go:embed page course
var files embed.FS

// Serve serves the laboratory on l until ctx is done, and closes l. program runs the lessons' commands.
func Serve(ctx context.Context, l net.Listener, program Program) error {
	server := &http.Server{Handler: handler(program), ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func handler(program Program) http.Handler {
	page := viewer.Page{
		Title:   "WeensyDB laboratory",
		Heading: viewer.Concat(files, "page/heading.html"),
		Panel:   viewer.Concat(files, "page/panel.html"),
		Style:   viewer.Concat(files, "page/live.css"),
		Code: viewer.Concat(files, "page/get.js", "page/doubleclick.js", "page/menu.js", "page/network.js",
			"page/guide.js", "page/live.js"),
	}
	steering, lessons := servePage(page), servePage(coursePage(false))
	slots := make(chan struct{}, maxRuns)

	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, req *http.Request) {
		query := req.URL.Query()
		if query.Has("scenario") || query.Has("seed") || query.Has("faults") && !query.Has("lesson") {
			steering(w, req)
		} else {
			lessons(w, req)
		}
	})
	mux.HandleFunc("GET /chapters", writeChapters)
	mux.Handle("GET /lesson", withSlot(slots, program.writeLesson))
	mux.HandleFunc("GET /source", writeSource)
	mux.HandleFunc("GET /terms", writeTerms)
	mux.HandleFunc("GET /scenarios", func(w http.ResponseWriter, req *http.Request) {
		writeJSON(w, protocols(req.URL.Query().Get("scenario")))
	})
	mux.Handle("GET /run", withRun(slots, writeRun))
	mux.Handle("GET /view", withRun(slots, writeView))
	mux.Handle("GET /export", withRun(slots, writeFile))

	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'none'"+noFrames)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-cache")
		// A site that uses DNS rebinding reaches this address under its own name.
		if !listen.IsLoopback(strings.ToLower((&url.URL{Host: req.Host}).Hostname())) {
			http.Error(w, "the laboratory answers only as localhost or a loopback address", http.StatusForbidden)
			return
		}
		if site := req.Header.Get("Sec-Fetch-Site"); req.URL.Path != "/" && (site == "cross-site" || site == "same-site") {
			http.Error(w, "other sites may link to the page, but not request its data", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, req)
	})
}

const noFrames = "; frame-ancestors 'none'"

func servePage(page viewer.Page) http.HandlerFunc {
	policy := page.Policy() + noFrames
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		page.Write(w)
	}
}

// withSlot limits how many requests run at a time, and for how long.
func withSlot(slots chan struct{}, serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithTimeout(req.Context(), runTimeout)
		defer cancel()
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			serve(w, req.WithContext(ctx))
		case <-ctx.Done():
			http.Error(w, "the laboratory is busy; try again", http.StatusServiceUnavailable)
		}
	}
}

// withRun replays the run that a request names, applies its click if it has one, and passes
// the result to write. An error is a line of plain text, which the page shows.
func withRun(slots chan struct{}, write func(w http.ResponseWriter, r *run, row int)) http.HandlerFunc {
	return withSlot(slots, func(w http.ResponseWriter, req *http.Request) {
		r, row, err := answer(req.Context(), req.URL.RawQuery)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		write(w, r, row)
	})
}

func answer(ctx context.Context, rawQuery string) (*run, int, error) {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, 0, err
	}
	r, err := load(ctx, query)
	if err != nil || !query.Has("do") {
		return r, 0, err
	}
	row, err := strconv.Atoi(query.Get("row"))
	if err != nil {
		return nil, 0, fmt.Errorf("the row %.20q is not a number", query.Get("row"))
	}
	return r.apply(ctx, click{query.Get("do"), query.Get("target"), query.Get("by"), row, query.Has("keep")})
}

func writeRun(w http.ResponseWriter, r *run, row int) {
	writeTrace(w, r.summarize(row, r.script.String()), r.Trace)
}

// writeView is writeRun for the pages: with readable labels, and idle events marked.
func writeView(w http.ResponseWriter, r *run, row int) {
	writeTrace(w, r.summary(row), r.page())
}

func writeTrace(w http.ResponseWriter, s summary, t trace.Trace) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	json.NewEncoder(w).Encode(s)
	trace.Write(w, t)
}

func writeFile(w http.ResponseWriter, r *run, _ int) {
	format := lab.FormatOf("html", "")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", strings.ReplaceAll(r.scenario.Name, "/", "-")+format.Extension))
	format.Write(w, r.page())
}

// Listen listens on loopback, on port if that is not nil, and otherwise on preferred or a free port.
func Listen(port *uint16, preferred uint16) (net.Listener, error) {
	on := func(port uint16) (net.Listener, error) { return net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)) }
	if port != nil {
		return on(*port)
	}
	if l, err := on(preferred); err == nil {
		return l, nil
	}
	return on(0)
}
