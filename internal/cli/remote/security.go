package remote

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
)

// Security is TLS and the login for one server. The zero value is neither.
type Security struct {
	handshake.Options
	Prefix string // of the flags that errors recommend: "from-" for --from-tls
}

// IsSet reports whether s has TLS or a login.
func (s Security) IsSet() bool { return s.TLS != nil || s.User != "" }

// CheckAddr returns a usage error if s cannot be used with an address of the list.
func (s Security) CheckAddr(list string) error {
	for _, addr := range handshake.Split(list) {
		if s.Check(addr) != nil { // the credentials were checked when they were loaded
			return exit.Misused("%s: WeensyDB does not use TLS on Unix sockets: omit the TLS flags or add --no-%stls; for a TLS proxy, give --%[2]stls-server-name", addr, s.Prefix)
		}
	}
	return nil
}

// whyClosed lists the reasons, other than TLS, for which a server closes a new connection without a reply.
const whyClosed = "the server may be stopping or out of connections, its --allow may exclude this machine, or a proxy may have no ready node"

// Explain adds advice and an exit code to an error at the start of a connection. It returns
// nil if the error is not about TLS or the login.
func (s Security) Explain(addr string, err error) error {
	err = handshake.Classify(err)
	flag := "--" + s.Prefix
	if failure, ok := errors.AsType[*handshake.TLSError](err); ok {
		return exit.Unreachable("%s: %w", addr, tlsAdvice(s.explainTLS(failure)))
	}
	switch {
	case errors.Is(err, handshake.ErrNotOneCluster):
		return exit.Misused("%w; a list is for the nodes of one cluster, and does not spread keys over servers", err)
	case errors.Is(err, handshake.ErrRequired):
		return exit.Refused("%s requires a login: add %suser NAME", addr, flag)
	case errors.Is(err, handshake.ErrRejected) && strings.TrimSpace(s.Password) != s.Password:
		return exit.Refused("%s rejected the login of %q: wrong user name or password; the password begins or ends with a space", addr, s.User)
	case errors.Is(err, handshake.ErrRejected):
		return exit.Refused("%s rejected the login of %q: wrong user name or password", addr, s.User)
	case errors.Is(err, handshake.ErrNoUsers):
		return exit.Refused("%s does not have authentication enabled: omit %suser", addr, flag)
	case !handshake.Closed(err) || strings.HasPrefix(addr, "unix:"):
		return nil
	case s.TLS == nil:
		return exit.Unreachable("%s: no reply: it closed the connection; %s; if the server uses TLS, add %stls or %[3]stls-ca FILE", addr, whyClosed, flag)
	}
	return exit.Unreachable("%s: no reply: it closed the connection; %s; otherwise check that the server uses TLS, and whether it needs %stls-cert", addr, whyClosed, flag)
}

// A tlsAdvice describes a TLS failure that another attempt cannot repair.
type tlsAdvice string

func (a tlsAdvice) Error() string { return string(a) }

func (s Security) explainTLS(e *handshake.TLSError) string {
	flag := "--" + s.Prefix
	if e.NotTLS() {
		return fmt.Sprintf("the server does not use TLS: omit the TLS flags or add --no-%stls", s.Prefix)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](e.Err); ok {
		return fmt.Sprintf("the server's certificate is signed by an unknown authority: give that CA's certificate with %stls-ca", flag)
	}
	if wrong, ok := errors.AsType[x509.HostnameError](e.Err); ok {
		return fmt.Sprintf("%v; connect by a name in the certificate, or give it with %stls-server-name", wrong, flag)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](e.Err); ok && invalid.Reason == x509.Expired {
		return fmt.Sprintf("the server's certificate has expired or is not yet valid (%s): renew it, or correct this machine's clock", invalid.Detail)
	}
	hasCert := s.TLS != nil && s.TLS.GetClientCertificate != nil
	switch alert := strings.TrimPrefix(e.Alert, "tls: "); {
	case alert == "":
		return fmt.Sprintf("%v; check %stls-ca", e.Err, flag)
	case alert == "expired certificate":
		return "the server rejected the client certificate because it has expired: renew it"
	case strings.Contains(alert, "certificate") && hasCert:
		return fmt.Sprintf("the server rejected the client certificate (%s): %stls-cert must be signed by a CA that the server trusts", alert, flag)
	case strings.Contains(alert, "certificate"), alert == "handshake failure" && !hasCert: // the latter in TLS 1.2
		return fmt.Sprintf("the server requires a client certificate (%s): add %stls-cert and %[2]stls-key", alert, flag)
	default:
		return fmt.Sprintf("the server rejected the TLS handshake (%s)", alert)
	}
}

// DeniedAdvice follows the message of a request that the user may not make.
const DeniedAdvice = "the user's rights or key prefixes do not allow this; 'weensydb user list' on the server shows them"
