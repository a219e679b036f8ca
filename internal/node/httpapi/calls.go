package httpapi

import (
	"net/http"
	"sync"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/node/httpapi/h2"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/node/reflection"
)

// callRoutes returns the routes of the RPC API, with gRPC's health and reflection services.
func (s *Server) callRoutes() []route {
	var routes []route
	for _, service := range rpc.Services() {
		routes = append(routes, route{"/" + service + "/", callers, s.serveCall})
	}
	small := connect.WithHandlerOptions(connect.WithReadMaxBytes(maxHeaderBytes), connect.WithCompression("gzip", nil, nil))
	routes = append(routes, s.healthRoute(small))

	for path, handler := range reflection.Handlers(small) {
		routes = append(routes, route{path, callers, func(w http.ResponseWriter, r *http.Request) {
			if _, ok := s.identify(w, r); ok {
				handler.ServeHTTP(w, r)
			}
		}})
	}
	return routes
}

// identify returns the user of a call, which is nil if the server has none. If the caller has not
// logged in, it answers the call. There is no challenge, so browsers keep no password for it.
func (s *Server) identify(w http.ResponseWriter, r *http.Request) (user *auth.User, ok bool) {
	if !s.guard.HasUsers() {
		return nil, true
	}
	if user = s.login(r); user.Grant() == nil {
		if r.URL.Path != api.StatusServiceGetSessionProcedure { // by which the console learns that it must log in
			s.audit.Denied(actionOf(r, rpc.MethodName(r.URL.Path), nil))
		}
		rpc.Refuse(w, r, api.Reason_REASON_UNAUTHENTICATED, "a valid user name and password, or a client certificate, is required")
		return nil, false
	}
	return user, true
}

// ballast is never written, so it takes address space rather than memory. The items are outside the
// Go heap, which is so small without it that garbage would be collected every few hundred calls.
var ballast = sync.OnceValue(func() []byte { return make([]byte, 8<<20) })

// serveCall admits a call from a client, and answers it.
func (s *Server) serveCall(w http.ResponseWriter, r *http.Request) {
	ballast()
	user, ok := s.identify(w, r)
	if !ok {
		return
	}
	db := s.db.Load()
	if db == nil {
		rpc.Refuse(w, r, api.Reason_REASON_UNAVAILABLE, "the server is recovering")
		return
	}
	if s.draining.Load() { // in HTTP/2, this sends GOAWAY
		w.Header().Set("Connection", "close")
	}
	c := connOf(r.Context())
	first := c.calls.Add(1) == 1
	defer c.calls.Add(-1)
	if user != nil {
		load := s.beginUserCall(w, r, user, first)
		if load == nil {
			return
		}
		defer load.EndCall()
		c.claimInput(load)
		defer c.claimInput(load)
	}
	if !c.place.Promote() {
		w.Header().Set("Connection", "close")
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many open connections")
		return
	}
	if !s.gate().BeginCall(c.ip, first) {
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many calls are in progress")
		return
	}
	defer s.gate().EndCall(c.ip)
	who := rpc.Caller{User: user, Remote: c.remote, Disconnect: c.cut}
	if stream, ok := w.(*h2.Stream); ok {
		stream.Cover()
		who.Meter = c.meter
	}
	var database backend.Host
	if !rpc.Local(r.URL.Path) {
		database = db.Direct()
	}
	db.handler.Serve(w, r, database, who)
}

// beginUserCall counts a call and its connection for user. If the user has too many of either, it answers the
// call and returns nil. first says that the connection has no other call.
func (s *Server) beginUserCall(w http.ResponseWriter, r *http.Request, user *auth.User, first bool) *admission.User {
	admin := user.Grant().Has(auth.Admin)
	load := s.gate().LogIn(&connOf(r.Context()).login, user.Name, admin)
	if load == nil {
		w.Header().Set("Connection", "close")
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many connections for this user")
		return nil
	}
	if !s.gate().BeginUserCall(load, admin || first) {
		rpc.Refuse(w, r, api.Reason_REASON_OVERLOADED, "too many calls of this user are in progress")
		return nil
	}
	return load
}
