package serve

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/sys/listen"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/server/host"
)

// LoadSecurity reads the files, if there are any, into the configuration. Run reloads them.
func (o *Options) LoadSecurity(files weensydb.SecurityFiles) error {
	if files == (weensydb.SecurityFiles{}) {
		return nil
	}
	o.files = append(o.files, o.followSecurity(auth.Files(files))...)
	g, err := auth.LoadWith(auth.Files(files), o.TLS)
	o.Config.Security = (*weensydb.Security)(g)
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
	case g.HasUsers() && g.RequiresCertificate():
		text += "TCP clients need a certificate; every client must log in"
	case g.HasUsers() && g.HasClientCA():
		text += "every client must log in, with a certificate or a password"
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

// exceptions continues protection with the listeners that have their own TLS mode.
func exceptions(own []endpoint.Listener) (text string) {
	modes := map[auth.TLSMode]string{auth.NoTLS: "has no TLS", auth.NoCert: "needs no certificate", auth.RequiredCert: "needs a certificate"}
	for _, l := range own {
		if mode, ok := modes[l.TLS]; ok {
			text += fmt.Sprintf("; exception: %s %s", l.Addr(), mode)
		}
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
func (o *Options) passwordWarnings(own []endpoint.Listener) (warnings []string) {
	var addrs []string
	if !o.guard().HasTLS() {
		addrs = slices.Concat(o.Config.Weensy, o.Config.Memcache, []string{o.HTTP})
	}
	for _, l := range own {
		if !o.guard().HasTLS() || l.TLS == auth.NoTLS {
			addrs = append(addrs, host.FormatAddr(l.Addr()))
		}
	}
	for _, addr := range addrs {
		if o.guard().HasUsers() && IsExposed(addr) {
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
