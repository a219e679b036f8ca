package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"weensydb/internal/auth"
)

// A rule says who may use a route when the server has users.
type rule int

const (
	nobody rule = iota // the zero value, so that a route without a rule is never served
	anyone
	readers
	admins
)

// guarded returns the handler of r behind its rule. It is the only way to a route.
func (s *Server) guarded(r route) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		switch status, message := s.check(r.rule, req); status {
		case http.StatusOK:
			defer s.gate.protect(req.Context())()
			r.handle(w, req)
		case http.StatusUnauthorized:
			w.Header().Set("WWW-Authenticate", `Basic realm="WeensyDB", charset="UTF-8"`)
			http.Error(w, message, status)
		default:
			s.denied.Add(1)
			http.Error(w, message, status)
		}
	}
}

// check returns http.StatusOK if req satisfies the rule, or else the error to send.
func (s *Server) check(rule rule, req *http.Request) (status int, message string) {
	const denied = "permission denied"
	switch {
	case rule == anyone:
		return http.StatusOK, ""
	case rule != readers && rule != admins:
		return http.StatusForbidden, denied
	case s.options.Guard.HasUsers():
	case rule == admins && foreignHost(req):
		return http.StatusForbidden, "use localhost or an IP address in the URL"
	default:
		return http.StatusOK, ""
	}
	switch grant := s.login(req); {
	case grant == nil:
		return http.StatusUnauthorized, "authentication required"
	case rule == readers && grant.Has(auth.Read), rule == admins && grant.Has(auth.Admin):
		return http.StatusOK, ""
	}
	return http.StatusForbidden, denied
}

// login returns the rights of the user that req identifies, or nil. A password takes
// precedence over a client certificate.
func (s *Server) login(req *http.Request) *auth.Grant {
	var user *auth.User
	if name, password, ok := req.BasicAuth(); ok {
		ip, _, _ := net.SplitHostPort(req.RemoteAddr)
		s.logins.Add(1)
		if user = s.options.Guard.Authenticate(req.Context(), ip, name, password); user == nil {
			s.noteLoginFailure(req.RemoteAddr)
		}
	} else if req.TLS != nil {
		user = s.options.Guard.CertificateUser(req.TLS)
	}
	return user.Grant()
}

// noteLoginFailure logs at most one line a second. It omits the user name, which may be a
// misplaced password.
func (s *Server) noteLoginFailure(remote string) {
	s.loginFailures.Add(1)
	if now := time.Now().Unix(); s.failureLogged.Swap(now) != now {
		s.options.Logger.Warn("HTTP login failed", "remote", remote)
	}
}

// foreignHost reports whether req reached a loopback address under a DNS name other than
// localhost, as it does when a web page uses DNS rebinding. With TLS, the browser would
// have rejected the certificate.
func foreignHost(req *http.Request) bool {
	local, ok := req.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok || !local.IP.IsLoopback() || req.TLS != nil {
		return false
	}
	host := (&url.URL{Host: req.Host}).Hostname()
	_, err := netip.ParseAddr(host)
	return err != nil && !strings.EqualFold(host, "localhost")
}
