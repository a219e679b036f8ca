package setup

import (
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/packaged"
	"weensydb/internal/cli/serve"
)

// The ports of the generated configuration.
const (
	weensyPort   = 6162
	httpPort     = 6163
	clusterPort  = 6164
	archiverPort = 6165
	scrapePort   = 6166 // of a proxy
	memcachePort = 11211
)

var nodePorts = []int{weensyPort, httpPort, clusterPort, memcachePort}

const stateDir = packaged.StateDir

// A setting is a line of weensydb.toml.
type setting struct {
	name  string
	value any // as the TOML library encodes it
}

// defaultSettings apply unless the description has others of the same names.
var defaultSettings = []setting{
	{"dir", stateDir + "/data"},
	{"retain-log", "1G"},
	{"max-backup-age", "1h"},
	{"disable-flush", true},
	{"metrics-names", true},
	{"max-conns-per-user", 5000}, // a constant, so that a new application needs no restarts
}

// reservedSettings follow from the description, or contradict it.
var reservedSettings = strings.Fields(`weensy memcache http socket-mode insecure config
	tls-cert tls-key tls-client-ca tls-cert-optional auth-file quota-file
	cluster cluster-key advertise join bootstrap allow-move shard enable-shards
	cache cache-file ssd ssd-min-value ssd-timeout`)

func (r *reader) readSettings(memory *entry, entries []*entry) {
	entries = slices.DeleteFunc(entries, func(e *entry) bool { return !r.isAllowed(e) })
	if r.memory > 0 {
		entries = slices.Insert(entries, 0, memory)
	} else if memory != nil && !r.hasMistakeOn(memory.line) {
		r.wrong(memory.line, "memory must be greater than 0")
	}
	for _, e := range entries {
		r.settings = append(r.settings, setting{e.name, e.value})
	}

	// An error may involve several settings. It belongs to the first line with which it appears.
	pending := r.check(r.settings)
	for i, limit := 0, len(r.mistakes)+exit.MaxTold; i < len(entries); i++ {
		if len(pending) == 0 || len(r.mistakes) >= limit {
			break
		}
		for _, text := range r.check(r.settings[:i+1]) {
			if at := slices.Index(pending, text); at >= 0 {
				r.wrong(entries[i].line, "%s", text)
				pending = slices.Delete(pending, at, at+1)
			}
		}
	}
	slices.SortFunc(r.settings, func(a, b setting) int { return strings.Compare(a.name, b.name) })
}

func (r *reader) hasMistakeOn(line int) bool {
	return slices.ContainsFunc(r.mistakes, func(m mistake) bool { return m.line == line })
}

func (r *reader) isAllowed(e *entry) bool {
	dir, isText := e.value.(string)
	inStateDir := strings.HasPrefix(path.Clean(dir)+"/", stateDir+"/") && textio.Line(dir) == dir
	switch {
	case slices.Contains(reservedSettings, e.name):
		r.wrong(e.line, "%s cannot be set in a description: see \"Set up by hand\" in docs/setup.md", e.name)
	case e.isTable():
		r.wrong(e.line, "%.60q must be a single value or a list, not a table", e.name)
	case e.name == "dir" && !(isText && inStateDir):
		r.wrong(e.line, "dir must be within %s; to use another disk, mount it at /var/lib/private/weensydb", stateDir)
	default:
		return true
	}
	return false
}

// check returns what 'weensydb serve' would say about a node with these settings.
func (r *reader) check(settings []setting) (mistakes []string) {
	base := []setting{{"insecure", true}, {"http", listenAddress(httpPort)}}
	if len(r.nodes) != 1 {
		base = append(base, setting{"cluster", listenAddress(clusterPort)})
	}
	text, err := encodeSettings(slices.Concat(base, settings))
	if err != nil {
		return []string{err.Error()}
	}
	for _, err := range serve.CheckConfig(text) {
		mistakes = append(mistakes, err.Error())
	}
	return mistakes
}

// settingsOf returns the configuration of a node. It never has bootstrap, and join lists every node, so that
// nodes with empty disks wait for the rest of the cluster.
func (d *description) settingsOf(n node) []setting {
	all := []setting{
		{"memcache", []string{listenAddress(memcachePort)}},
		{"weensy", []string{listenAddress(weensyPort)}},
		{"http", listenAddress(httpPort)},
		{"tls-cert", serverCertPath},
		{"tls-key", serverCertPath},
		{"tls-client-ca", caPath},
		{"auth-file", usersPath},
		{"quota-file", quotasPath},
	}
	if slices.ContainsFunc(d.apps, func(a app) bool { return a.hasPassword }) {
		all = append(all, setting{"tls-cert-optional", true})
	}
	for _, s := range defaultSettings {
		if !slices.ContainsFunc(d.settings, func(own setting) bool { return own.name == s.name }) {
			all = append(all, s)
		}
	}
	all = append(all, d.settings...)
	if !d.isCluster() {
		return all
	}
	all = append(all,
		setting{"cluster", listenAddress(clusterPort)},
		setting{"cluster-key", clusterKeyPath},
		setting{"advertise", address(n.host, clusterPort)},
		setting{"join", d.addresses(clusterPort)},
		setting{"shard", n.shard},
	)
	if n.shard != 0 {
		all = append(all, setting{"enable-shards", true})
	}
	return all
}

func encodeSettings(settings []setting) (string, error) {
	var text strings.Builder
	for _, s := range settings {
		line, err := toml.Marshal(map[string]any{s.name: s.value})
		if err != nil {
			return "", err
		}
		text.Write(line)
	}
	return text.String(), nil
}

func listenAddress(port int) string { return address("", port) }

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// addresses returns a port of every node.
func (d *description) addresses(port int) (all []string) {
	for _, n := range d.nodes {
		all = append(all, address(n.host, port))
	}
	return all
}
