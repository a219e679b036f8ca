package serve

import (
	"fmt"
	"net"
	"strings"

	"weensydb"
	"weensydb/internal/auth"
	"weensydb/listen"
)

// LoadSecurity reads the files, if there are any, into the configuration. Run reloads them.
func (o *Options) LoadSecurity(files weensydb.SecurityFiles) (err error) {
	if files != (weensydb.SecurityFiles{}) {
		o.files = append(o.files, o.followSecurity(auth.Files(files)))
		o.Config.Security, err = weensydb.LoadSecurity(files)
	}
	return err
}

func (o *Options) guard() *auth.Guard { return (*auth.Guard)(o.Config.Security) }

// protection describes encryption and authentication for the banner.
func (o *Options) protection() string {
	g := o.guard()
	text := "no TLS; "
	if g.HasTLS() {
		text = "TLS on TCP listeners; "
	}
	switch {
	case g.HasUsers() && g.HasClientCA():
		text += "TCP clients need a certificate; every client must log in"
	case g.HasUsers():
		text += "every client must log in"
	case g.HasClientCA():
		text += "TCP clients need a certificate, and have all rights"
	default:
		text += "no authentication: every client has all rights"
	}
	if len(o.Config.Allow) > 0 {
		text += "; TCP only from the --allow networks"
	}
	return text
}

func (o *Options) securityWarnings() []string {
	if o.Config.Security == nil {
		return nil
	}
	return o.Config.Security.Warnings()
}

// passwordWarnings names the listeners on which passwords cross a network unencrypted.
func (o *Options) passwordWarnings(addrs []string) (warnings []string) {
	for _, addr := range addrs {
		if o.guard().HasUsers() && !o.guard().HasTLS() && IsExposed(addr) {
			warnings = append(warnings, fmt.Sprintf("%s is reachable from other machines without TLS: passwords and data cross the network unencrypted", addr))
		}
	}
	return warnings
}

// IsExposed reports whether addr is a TCP listen address that other machines can reach.
func IsExposed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && !strings.HasPrefix(addr, "unix:") && !listen.IsLoopback(host)
}
