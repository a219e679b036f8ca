package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"weensydb"
	"weensydb/client"
)

func connect(t *testing.T, hook client.Hook) *client.Client {
	server := must(weensydb.Open(weensydb.Config{Cache: true, Memory: 64 << 20, Memcache: []string{"127.0.0.1:0"}}))
	db := must(client.Open(client.Config{Addr: server.MemcacheAddr(), Hook: hook}))
	t.Cleanup(func() { db.Close(); server.Close() })
	return db
}

func TestSessions(t *testing.T) {
	db := connect(t, nil)
	visit := func(method, path, token, want string) (newToken string) {
		t.Helper()
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.AddCookie(&http.Cookie{Name: "session", Value: token})
		newHandler(db).ServeHTTP(w, r) // a new one, so that only the database has the session
		if w.Code != http.StatusOK || w.Body.String() != want {
			t.Fatalf("%s %s: status %d, %q; want %q", method, path, w.Code, w.Body, want)
		}
		return w.Result().Cookies()[0].Value
	}
	token := visit("GET", "/", strings.Repeat("invalid key ", 30), "visit 1\n")
	visit("GET", "/", token, "visit 2\n")
	for item, err := range db.All(t.Context(), "") {
		if err != nil || item.Expiry.IsZero() || strings.Contains(item.Key, token) {
			t.Errorf("stored %+v, %v; want an expiry and a hashed token", item, err)
		}
	}
	visit("POST", "/logout", token, "")
	visit("POST", "/logout", token, "")
	visit("GET", "/", token, "visit 1\n")
}

func TestTelemetry(t *testing.T) {
	spans, reader := tracetest.NewSpanRecorder(), metric.NewManualReader()
	traces := trace.NewTracerProvider(trace.WithSpanProcessor(spans))
	db := connect(t, must(newTelemetry(traces, metric.NewMeterProvider(metric.WithReader(reader)))))
	ctx, parent := traces.Tracer("test").Start(t.Context(), "request")
	db.Get(ctx, "private")
	db.Set(ctx, "private", []byte("text"))
	db.Increment(ctx, "private", 1)

	var got string
	for _, span := range spans.Ended() {
		got += fmt.Sprintf("%s:%v ", span.Name(), span.Status().Code)
		if !span.Parent().Equal(parent.SpanContext()) || strings.Contains(span.Status().Description, "private") {
			t.Errorf("%s has the parent %v and the status %v", span.Name(), span.Parent(), span.Status())
		}
	}
	if want := "Get:Unset Set:Unset Increment:Error "; got != want {
		t.Errorf("spans %q, want %q", got, want)
	}
	var metrics metricdata.ResourceMetrics
	if err := reader.Collect(ctx, &metrics); err != nil {
		t.Fatal(err)
	}
	if points := metrics.ScopeMetrics[0].Metrics[0].Data.(metricdata.Histogram[float64]).DataPoints; len(points) != 3 {
		t.Errorf("durations of %d operations, want 3", len(points))
	}
}
