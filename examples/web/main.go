// Web counts the visits of each browser. sessions.go keeps the sessions of alexedwards/scs in
// WeensyDB, and telemetry.go reports every database operation to OpenTelemetry. Either file can be
// copied by itself. With "weensydb serve" running:
//
//	go run -C examples/web .
//	curl -b cookies -c cookies http://127.0.0.1:8080/
//
// Spans are printed at once, and metrics every minute.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/exporters/stdout/stdoutmetric"
	"go.opentelemetry.io/otel/exporters/stdout/stdouttrace"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/trace"

	"weensydb/client"
)

func main() {
	server := flag.String("server", "127.0.0.1:11211", "`address` of WeensyDB")
	listen := flag.String("listen", "127.0.0.1:8080", "`address` to serve HTTP on")
	flag.Parse()

	traces := trace.NewTracerProvider(trace.WithSyncer(must(stdouttrace.New())))
	meters := metric.NewMeterProvider(metric.WithReader(metric.NewPeriodicReader(must(stdoutmetric.New()))))
	db := must(client.Open(client.Config{Addr: *server, Hook: must(newTelemetry(traces, meters))}))
	web := http.Server{Addr: *listen, Handler: newHandler(db), ReadTimeout: 10 * time.Second}
	log.Fatal(web.ListenAndServe())
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func newHandler(db client.Database) http.Handler {
	sessions, mux := newSessions(db), http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		visits := sessions.GetInt(r.Context(), "visits") + 1
		sessions.Put(r.Context(), "visits", visits)
		fmt.Fprintln(w, "visit", visits)
	})
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		if err := sessions.Destroy(r.Context()); err != nil {
			sessions.ErrorFunc(w, r, err)
		}
	})
	return sessions.LoadAndSave(mux)
}
