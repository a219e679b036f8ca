package serve

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"weensydb"
	"weensydb/internal/auth"
	"weensydb/listen"
)

// LoadSecurity reads the files, if there are any, into the configuration.
func (o *Options) LoadSecurity(files weensydb.SecurityFiles) (err error) {
	if files != (weensydb.SecurityFiles{}) {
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

// reload reads the certificates, the users and the cluster key again.
func (p *process) reload() {
	p.systemd.reloading()
	if p.Config.Security == nil && p.member == nil {
		p.log.Info("nothing to reload: no certificates or users are configured")
	}
	p.systemd.reloaded(errors.Join(p.reloadSecurity(), p.reloadKey()))
}

func (p *process) reloadSecurity() error {
	if p.Config.Security == nil {
		return nil
	}
	if err := p.Config.Security.Reload(); err != nil {
		p.log.Error("reload failed; the previous certificates and users stay in effect", "err", err)
		return err
	}
	p.log.Info("reloaded certificates and users")
	for _, warning := range p.securityWarnings() {
		p.log.Warn(warning)
	}
	return nil
}

func (p *process) reloadKey() error {
	if p.member == nil {
		return nil
	}
	err := p.member.key.Reload()
	if p.member.reloadFailed.Store(err != nil); err != nil {
		p.log.Error("reload failed; the previous cluster key stays in effect", "err", err)
		return err
	}
	p.log.Info("reloaded the cluster key", "fingerprints", strings.Join(p.member.key.Fingerprints(), " "))
	return nil
}
