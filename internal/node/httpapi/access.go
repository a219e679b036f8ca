package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"weensydb/api"
	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
	"weensydb/internal/node/httpapi/rpc"
)

// A rule says who may use a route when the server has users.
type rule int

const (
	nobody rule = iota // the zero value, so that a route without a rule is never served
	anyone
	readers
	admins
	visitors // anyone, but no other web page: for pages without data
	callers  // the same, and the handler checks the login
)

// guarded returns the handler of r behind its rule. It is the only way to a route.
func (s *Server) guarded(r route) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("Content-Type") != "application/grpc" || r.rule != callers { // browsers cannot speak gRPC
			w.Header().Set("Cache-Control", "no-store")
			w.Header().Set("X-Content-Type-Options", "nosniff")
		}
		switch user, status, message := s.check(r.rule, req); {
		case status == http.StatusOK && r.rule == admins: // a profile takes long
			ctx, cancel := s.untilRevoked(req.Context(), user)
			defer cancel()
			if s.db.Load() != nil {
				connOf(ctx).place.Promote()
			}
			s.audit.Requested(actionOf(req, r.pattern, user))
			r.handle(w, req.WithContext(ctx))
		case status == http.StatusOK:
			r.handle(w, req)
		case r.rule == callers:
			s.gate().Denied.Add(1)
			s.audit.Denied(actionOf(req, rpc.MethodName(req.URL.Path), nil))
			rpc.Refuse(w, req, api.Reason_REASON_DENIED, message)
		case status == http.StatusUnauthorized:
			s.audit.Denied(actionOf(req, r.pattern, nil))
			w.Header().Set("WWW-Authenticate", `Basic realm="WeensyDB", charset="UTF-8"`)
			http.Error(w, message, status)
		default:
			s.gate().Denied.Add(1)
			s.audit.Denied(actionOf(req, r.pattern, user))
			http.Error(w, message, status)
		}
	}
}

// actionOf describes a request for the log. user may be nil.
func actionOf(req *http.Request, name string, user *auth.User) audit.Action {
	a := audit.Action{Name: name, Remote: "tcp:" + req.RemoteAddr}
	if user != nil {
		a.User = user.Name
	}
	return a
}

// check returns http.StatusOK if req satisfies the rule, or else the error to send. It also returns
// the user who has logged in, if the rule needs one.
func (s *Server) check(rule rule, req *http.Request) (user *auth.User, status int, message string) {
	const denied = "permission denied"
	switch {
	case rule == anyone:
		return nil, http.StatusOK, ""
	case (rule == visitors || rule == callers) && s.options.NoRPC:
		return nil, http.StatusForbidden, "the RPC API and the console are off: start the server with --rpc, or set Console in httpserver.Config"
	case rule == visitors || rule == callers:
		status, message = s.checkOrigin(req)
		return nil, status, message
	case rule != readers && rule != admins:
		return nil, http.StatusForbidden, denied
	case s.guard.HasUsers():
	case rule == admins && foreignHost(req):
		return nil, http.StatusForbidden, wrongHost
	default:
		return nil, http.StatusOK, ""
	}
	user = s.login(req)
	switch grant := user.Grant(); {
	case grant == nil:
		return nil, http.StatusUnauthorized, "authentication required"
	case rule == readers && grant.Has(auth.Read), rule == admins && grant.Has(auth.Admin):
		return user, http.StatusOK, ""
	}
	return user, http.StatusForbidden, denied
}

// untilRevoked returns a context that also ends when user, which may be nil, loses rights.
func (s *Server) untilRevoked(ctx context.Context, user *auth.User) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if user == nil {
		return ctx, cancel
	}
	reloaded, grant := s.guard.Reloaded(), user.Grant()
	go func() {
		defer cancel()
		for ctx.Err() == nil && grant != nil && user.Grant().Covers(grant) {
			select {
			case <-reloaded:
				reloaded = s.guard.Reloaded()
			case <-ctx.Done():
			}
		}
	}()
	return ctx, cancel
}

const wrongHost = "use localhost or an IP address in the URL; a DNS name, such as that of a reverse proxy, needs --auth-file"

var crossOrigin = http.NewCrossOriginProtection()

// checkOrigin keeps other web pages out. Such a page sends its own origin, or, after DNS rebinding,
// its own host name. A login or a TLS certificate defeats the latter. Without either, only programs
// may use a DNS name, and on loopback only one without a dot, such as that of a service.
func (s *Server) checkOrigin(req *http.Request) (status int, message string) {
	switch fromPage := req.Header.Get("Origin") != ""; {
	case crossOrigin.Check(req) != nil:
		return http.StatusForbidden, "requests from other web pages are not allowed"
	case s.guard.HasUsers():
	case foreignHost(req) && (req.Method != http.MethodPost || strings.Contains(req.Host, ".")), fromPage && req.TLS == nil && isDNSName(req.Host):
		return http.StatusForbidden, wrongHost
	}
	return http.StatusOK, ""
}

// maxLogins limits the requests that wait for a password check. One connection can have many.
const maxLogins = 1024

// login returns the user that req identifies, or nil. A password takes precedence over the name in
// a client certificate.
func (s *Server) login(req *http.Request) *auth.User {
	name, password, ok := req.BasicAuth()
	if !ok {
		return s.guard.CertificateUser(req.TLS)
	}
	ctx := req.Context()
	defer s.loggingIn.Add(-1)
	if s.loggingIn.Add(1) > maxLogins {
		ctx = ended // a password that is known already is still accepted
	}
	ip, _, _ := net.SplitHostPort(req.RemoteAddr)
	s.gate().Logins.Add(1)
	user := s.guard.Authenticate(ctx, ip, name, password)
	if user == nil {
		known, reason := s.guard.Failure([]byte(name), []byte(password))
		if ctx.Err() != nil {
			reason = "the password was not checked in time"
		}
		s.noteLoginFailure(req.RemoteAddr, known, reason)
	}
	return user
}

var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// noteLoginFailure logs at most one line a second.
func (s *Server) noteLoginFailure(remote, user, reason string) {
	s.gate().LoginFailures.Add(1)
	if now := time.Now().Unix(); s.failureLogged.Swap(now) != now {
		s.options.Logger.Warn("HTTP login failed", "remote", remote, "user", user, "reason", reason)
	}
}

// foreignHost reports whether req reached a loopback address under a DNS name other than
// localhost, as it does when a web page uses DNS rebinding. With TLS, the browser would
// have rejected the certificate.
func foreignHost(req *http.Request) bool {
	local, ok := req.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && local.IP.IsLoopback() && req.TLS == nil && isDNSName(req.Host)
}

// isDNSName reports whether a Host header is neither an IP address nor localhost.
func isDNSName(header string) bool {
	host := (&url.URL{Host: header}).Hostname()
	_, err := netip.ParseAddr(host)
	return err != nil && !strings.EqualFold(host, "localhost")
}
