package serve

import (
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// warnUnused adds a warning for each setting that was given, but that the others make ineffective.
func (r *reader) warnUnused(o *Options) {
	listeners := slices.Concat(o.Config.Weensy, o.Config.Memcache)
	isUnix := func(addr string) bool { return strings.HasPrefix(addr, "unix:") }
	hasTCP := o.HTTP != "" || slices.ContainsFunc(listeners, func(addr string) bool { return !isUnix(addr) })
	for _, rule := range []struct {
		applies    bool
		names, why string
	}{
		{o.Config.Cache, "dir durability retain-log short-touches", "a cache (--cache) has no write-ahead log"},
		{o.Config.Cache, "max-backup-age", "a cache (--cache) has no backups"},
		{len(o.Config.SSD.Files) == 0, "ssd-min-value ssd-timeout", "it needs --ssd"},
		{!slices.ContainsFunc(listeners, isUnix), "socket-mode", "no listener is a Unix socket"},
		{!hasTCP, "allow max-conns-per-addr tls-cert tls-key tls-client-ca tls-cert-optional", "no client listener uses TCP"},
		{o.member == nil, "cluster-key election-timeout", "it needs --cluster"},
	} {
		for name := range strings.FieldsSeq(rule.names) {
			if s := r.settings[name]; rule.applies && s.given && len(r.list(name)) > 0 {
				o.Warnings = append(o.Warnings, textio.Excerpt(s.label, exit.MaxExcerpt)+" has no effect: "+rule.why)
			}
		}
	}
}

// Variables returns the names of the environment variables that look like settings: those of
// WeensyDB and memcached that are set. It omits what Kubernetes sets for a service of either name.
func Variables(environ []string) (names []string) {
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		ours := strings.HasPrefix(name, "WEENSYDB_") || strings.HasPrefix(name, "MEMCACHED_")
		injected := strings.Contains(name, "_SERVICE_") || strings.Contains(name, "_PORT_") && !strings.HasSuffix(name, "_FILENAME") ||
			strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
		if ours && value != "" && !injected {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// unreadVariables returns a warning for each variable that no command reads. Those of the client
// commands are often set for a health check, but a login among them may be meant for the server.
func unreadVariables(app *kong.Application, environ []string, hasUsers bool) (warnings []string) {
	known := []string{TetherVariable, "WEENSYDB_FENCE", "WEENSYDB_PASSWORD", "WEENSYDB_FROM_PASSWORD", "WEENSYDB_VS_PASSWORD"}
	kong.Visit(app, func(v kong.Visitable, next kong.Next) error {
		if flag, ok := v.(*kong.Flag); ok {
			known = append(known, flag.Envs...)
		}
		return next(nil)
	})
	for _, name := range Variables(environ) {
		switch {
		case !slices.Contains(known, name):
			warnings = append(warnings, textio.Excerpt(name, exit.MaxExcerpt)+" has no effect: 'weensydb serve --help' lists the variables")
		case !hasUsers && (name == "WEENSYDB_PASSWORD" || name == "WEENSYDB_PASSWORD_FILE"):
			warnings = append(warnings, name+" is only for client commands: to require a login, set --auth-file")
		}
	}
	return warnings
}
