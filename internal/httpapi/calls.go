package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"connectrpc.com/grpcreflect"

	"weensydb/api"
	"weensydb/internal/auth"
	"weensydb/internal/rpc"
)

// callRoutes returns the routes of the RPC API, with gRPC's health and reflection services.
func (s *Server) callRoutes() []route {
	var routes []route
	for _, service := range rpc.Services() {
		routes = append(routes, route{"/" + service + "/", callers, s.serveCall})
	}
	small := connect.WithHandlerOptions(connect.WithReadMaxBytes(maxHeaderBytes), connect.WithCompression("gzip", nil, nil))
	path, health := grpchealth.NewHandler(healthChecker{s}, small)
	routes = append(routes, route{path, probes, rationed(health)})

	reflector := grpcreflect.NewStaticReflector(append(rpc.Services(), grpchealth.HealthV1ServiceName)...)
	for _, version := range []func(*grpcreflect.Reflector, ...connect.HandlerOption) (string, http.Handler){grpcreflect.NewHandlerV1, grpcreflect.NewHandlerV1Alpha} {
		path, reflection := version(reflector, small)
		routes = append(routes, route{path, callers, func(w http.ResponseWriter, r *http.Request) {
			if _, ok := s.identify(w, r, s.options.Guard.CertificateName(r.TLS)); ok {
				defer s.gate.protect(r.Context())()
				rationed(reflection)(w, r)
			}
		}})
	}
	return routes
}

// maxUncounted limits the health and reflection calls of one connection, since they do not count
// as calls of the API.
const maxUncounted = 8

// rationed applies maxUncounted to a handler.
func rationed(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if o := connOf(r.Context()); o != nil {
			defer o.uncounted.Add(-1)
			if o.uncounted.Add(1) > maxUncounted {
				rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many health or reflection calls on this connection")
				return
			}
		}
		h.ServeHTTP(w, r)
	}
}

// A healthChecker answers as /readyz does.
type healthChecker struct{ server *Server }

func (h healthChecker) Check(_ context.Context, r *grpchealth.CheckRequest) (*grpchealth.CheckResponse, error) {
	switch {
	case r.Service != "" && !slices.Contains(rpc.Services(), r.Service):
		return nil, connect.NewError(connect.CodeNotFound, errors.New("unknown service"))
	case h.server.notReady() != "":
		return &grpchealth.CheckResponse{Status: grpchealth.StatusNotServing}, nil
	}
	return &grpchealth.CheckResponse{Status: grpchealth.StatusServing}, nil
}

// identify returns the user of a call, which is nil if the server has none. If the caller has not
// logged in, it answers the call. There is no challenge, so browsers keep no password for it.
func (s *Server) identify(w http.ResponseWriter, r *http.Request, certificateName string) (user *auth.User, ok bool) {
	if !s.options.Guard.HasUsers() {
		return nil, true
	}
	if user = s.login(r, certificateName); user.Grant() == nil {
		rpc.Refuse(w, r, api.Reason_REASON_UNAUTHENTICATED, "a valid user name and password, or a client certificate, is required")
		return nil, false
	}
	return user, true
}

// serveCall admits a call from a client, and answers it here or forwards it to the leader.
func (s *Server) serveCall(w http.ResponseWriter, r *http.Request) {
	certificateName := s.options.Guard.CertificateName(r.TLS)
	user, ok := s.identify(w, r, certificateName)
	if !ok {
		return
	}
	db := s.db.Load()
	if db == nil {
		rpc.Refuse(w, r, api.Reason_REASON_UNAVAILABLE, "the server is recovering")
		return
	}
	if !s.gate.admitCall(r) {
		w.Header().Set("Connection", "close")
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many open connections")
		return
	}
	defer s.calls.Add(-1)
	if !s.countCall(w, r, db) {
		return
	}
	who := rpc.Caller{User: user, Remote: "tcp:" + r.RemoteAddr, Disconnect: func() { cut(connOf(r.Context()).Conn) }}
	switch {
	case rpc.Local(r.URL.Path):
		db.handler.Serve(w, r, nil, who)
	case db.node == nil:
		db.handler.Serve(w, r, db.host, who)
	default:
		s.routeCall(w, r, db, who, certificateName)
	}
}

// countCall adds a call to s.calls. If that makes too many, it answers the call.
func (s *Server) countCall(w http.ResponseWriter, r *http.Request, db *source) bool {
	if s.calls.Add(1) > int64(db.limits.MaxConns) {
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many calls are in progress")
		return false
	}
	return true
}
