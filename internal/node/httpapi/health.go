package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"

	"weensydb/internal/base/chans"
	"weensydb/internal/node/httpapi/rpc"
)

func healthz(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") }

func (s *Server) readyz(w http.ResponseWriter, _ *http.Request) {
	if reason := s.notReady(); reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
		return
	}
	io.WriteString(w, "ok\n")
}

const (
	// serviceUnknown is the status with which Health/Watch reports what Health/Check refuses.
	serviceUnknown grpchealth.Status = 3

	// healthInterval is how often Health/Watch looks for a change.
	healthInterval = 100 * time.Millisecond
)

// healthRoute returns gRPC's health service, which answers as /readyz does.
func (s *Server) healthRoute(options connect.HandlerOption) route {
	path, checks := grpchealth.NewHandler(healthChecker{s, false}, options)
	_, watches := grpchealth.NewHandler(healthChecker{s, true}, options)
	return route{path, anyone, func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/Watch") {
			checks.ServeHTTP(w, r)
			return
		}
		// At shutdown, the stream ends when it has had time to report that.
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(s.closing, func() { time.AfterFunc(2*healthInterval, cancel) })()
		out := s.newDeadlineWriter(w)
		defer out.limit()
		watches.ServeHTTP(out, r.WithContext(ctx))
	}}
}

type healthChecker struct {
	server   *Server
	watching bool
}

func (h healthChecker) Check(_ context.Context, r *grpchealth.CheckRequest) (*grpchealth.CheckResponse, error) {
	switch known := r.Service == "" || slices.Contains(rpc.Services(), r.Service); {
	case !known && h.watching:
		return &grpchealth.CheckResponse{Status: serviceUnknown}, nil
	case !known:
		return nil, connect.NewError(connect.CodeNotFound, errors.New("unknown service"))
	case h.server.notReady() != "":
		return &grpchealth.CheckResponse{Status: grpchealth.StatusNotServing}, nil
	}
	return &grpchealth.CheckResponse{Status: grpchealth.StatusServing}, nil
}

// Watch polls, because readiness has many causes. The handler sends only changes.
func (h healthChecker) Watch(_ context.Context, _ *grpchealth.CheckRequest, onChange func()) (stop func(), err error) {
	stopped := make(chan struct{})
	go func() {
		for !chans.ClosedWithin(stopped, healthInterval) {
			onChange()
		}
	}()
	return func() { close(stopped) }, nil
}

// A deadlineWriter limits each write and flush, but not the time between them.
type deadlineWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
}

func (s *Server) newDeadlineWriter(w http.ResponseWriter) *deadlineWriter {
	out := &deadlineWriter{w, http.NewResponseController(w), s.options.WriteTimeout}
	out.control.SetWriteDeadline(time.Time{})
	return out
}

func (w *deadlineWriter) limit() { w.control.SetWriteDeadline(time.Now().Add(w.timeout)) }

func (w *deadlineWriter) Write(p []byte) (int, error) {
	w.limit()
	defer w.control.SetWriteDeadline(time.Time{})
	return w.ResponseWriter.Write(p)
}

func (w *deadlineWriter) FlushError() error {
	w.limit()
	defer w.control.SetWriteDeadline(time.Time{})
	return w.control.Flush()
}

func (w *deadlineWriter) Flush() { w.FlushError() }
