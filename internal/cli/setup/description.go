package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"weensydb/internal/archive/s3"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/storage/quota"
)

// A description is the validated content of cluster.toml.
type description struct {
	nodes    []node
	memory   int64 // of each node, in bytes
	admin    string
	archive  string
	apps     []app         // by name
	quotas   []quota.Quota // by prefix
	settings []setting     // memory, and the table of that name

	scrapesProxies bool // they serve their metrics on the network
}

// A node is a machine that runs a server.
type node struct {
	host  string
	shard int
}

// isCluster is false for a single server.
func (d *description) isCluster() bool { return len(d.nodes) > 1 }

func (d *description) hosts() (hosts []string) {
	for _, n := range d.nodes {
		hosts = append(hosts, n.host)
	}
	return hosts
}

// machines returns every machine that has a role, by name.
func (d *description) machines() []string {
	all := append(d.hosts(), d.admin)
	for _, a := range d.apps {
		all = append(all, a.machines...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// users returns the entries of the auth file.
func (d *description) users() []auth.Entry {
	users := slices.Clone(builtInUsers)
	for _, a := range d.apps {
		users = append(users, a.Entry)
	}
	return users
}

// A reader turns entries into a description, and collects the errors.
type reader struct {
	description
	path       string
	text       string          // without the comments
	quotaLines []int           // of description.quotas
	named      map[string]bool // the machines in all lists
	mistakes   []mistake
}

type mistake struct {
	line int
	err  error
}

// readDescription reports all errors in the file together, each with its line.
func readDescription(path string) (*description, error) {
	text, err := auth.ReadFile(path)
	if err == nil && len(text) > maxDescription {
		err = textio.LimitError(maxDescription)
	}
	var top *entry
	if err == nil {
		top, err = parseEntries(text)
	}
	if err != nil {
		return nil, exit.Misused("%w", exit.Naming(path, err))
	}
	r := &reader{path: path, text: withoutComments(text), named: map[string]bool{}}
	r.read(top)
	if len(r.mistakes) > 0 {
		return nil, r.failure()
	}
	return &r.description, nil
}

func (r *reader) wrong(line int, format string, args ...any) {
	r.mistakes = append(r.mistakes, mistake{line, fmt.Errorf(format, args...)})
}

func (r *reader) failure() error {
	slices.SortStableFunc(r.mistakes, func(a, b mistake) int { return cmp.Compare(a.line, b.line) })
	var all []error
	for _, m := range r.mistakes[:min(len(r.mistakes), exit.MaxTold)] {
		if m.line == 0 {
			all = append(all, fmt.Errorf("%s: %w", r.path, m.err))
		} else {
			all = append(all, fmt.Errorf("%s: line %d: %w", r.path, m.line, m.err))
		}
	}
	return &exit.Failure{Code: exit.CodeUsage, Err: errors.Join(all...)}
}

var (
	topKeys   = []string{"shards", "memory", "admin", "archive", "scrape-proxies"}
	topTables = []string{"apps", "quotas", "settings"}
)

func (r *reader) read(top *entry) {
	r.checkKeys(top, slices.Concat(topKeys, topTables))
	if e := r.require(top, "shards", `shards = [["db1", "db2", "db3"]]`); e != nil {
		r.readShards(e)
	}
	memory := r.require(top, "memory", `memory = "4G"`)
	if memory != nil {
		r.memory = r.size(memory)
	}
	if e := r.require(top, "admin", `admin = "ops"`); e != nil {
		r.readAdmin(e)
	}
	r.archive = localArchive
	if e := top.child("archive"); e != nil {
		r.readArchive(e)
	}
	if e := top.child("scrape-proxies"); e != nil {
		var ok bool
		if r.scrapesProxies, ok = e.value.(bool); !ok {
			r.wrong(e.line, "scrape-proxies must be true or false, without quotes")
		}
	}
	r.readApps(r.table(top, "apps"))
	r.readQuotas(r.table(top, "quotas"))
	r.readSettings(memory, r.table(top, "settings"))
}

func (r *reader) checkKeys(table *entry, known []string) {
	for _, e := range table.children {
		if !slices.Contains(known, e.name) {
			r.wrong(e.line, "unknown key %.60q: expected one of %s", e.name, strings.Join(known, ", "))
		}
	}
}

func (r *reader) require(top *entry, name, example string) *entry {
	e := top.child(name)
	if e == nil {
		r.wrong(0, "%s is missing: add a line such as %s above the first table", name, example)
	}
	return e
}

// table returns the entries of an optional table, without those that belong at the top of the file.
func (r *reader) table(top *entry, name string) (entries []*entry) {
	table := top.child(name)
	if table == nil {
		return nil
	}
	if !table.isTable() {
		r.wrong(table.line, "%s must be a table, which begins with the line [%[1]s]", name)
	}
	for _, e := range table.children {
		isTopKey := slices.Contains(topKeys, e.name) && !e.isTable()
		if isTopKey && name != "quotas" {
			r.wrong(e.line, "%s is part of the table [%s] here: move it above the first table", e.name, name)
		} else {
			entries = append(entries, e)
		}
	}
	return entries
}

func (r *reader) string(e *entry) (text string, ok bool) {
	if text, ok = e.value.(string); !ok {
		r.wrong(e.line, "%.60s must be a string in quotes", e.name)
	}
	return text, ok
}

var sizeWithUnit = lazyregexp.New(`^(?i)\s*\d+(\.\d+)? ?([kmgtp]i?b?|b)\s*$`)

// size returns 0 after an error.
func (r *reader) size(e *entry) int64 {
	text, _ := e.value.(string)
	size, err := quantity.Size(text)
	if err != nil || !sizeWithUnit().MatchString(text) {
		r.wrong(e.line, `%.60s must be a size with a unit, in quotes, such as "512MiB" or "4G"`, e.name)
		return 0
	}
	return size
}

var hostName = lazyregexp.New(`^[a-z0-9][a-z0-9_-]*(\.[a-z0-9][a-z0-9_-]*)*$`)

// Limits of a host name, in bytes. It is also part of the names of files.
const maxHostName, maxHostLabel = 200, 63

// host returns the canonical form of a machine's name. That form needs no quoting in a shell or in TOML.
func (r *reader) host(line int, text string) string {
	host := canonicalHost(text)
	if addr, err := netip.ParseAddr(host); err == nil && addr.Zone() == "" && !addr.IsUnspecified() {
		return host
	}
	isNumeric := strings.Trim(host, "0123456789.") == ""
	hasLongLabel := slices.ContainsFunc(strings.Split(host, "."), func(s string) bool { return len(s) > maxHostLabel })
	if isNumeric || !hostName().MatchString(host) || len(host) > maxHostName || hasLongLabel {
		r.wrong(line, "%.60q is not a host name or an IP address: name one machine, without a user or a port", text)
	}
	return host
}

func canonicalHost(text string) string {
	host := strings.TrimSuffix(strings.ToLower(strings.TrimSpace(text)), ".")
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().String()
	}
	return host
}

// maxMachines limits a description, each machine of which costs a bundle.
const maxMachines = 10000

// admits counts the machines of a list, before the slower work on each.
func (r *reader) admits(values []any, line int) bool {
	if len(r.named) > maxMachines {
		return false
	}
	for _, value := range values {
		if text, ok := value.(string); ok {
			r.named[text] = true
		}
	}
	if len(r.named) > maxMachines || len(values) > maxMachines {
		r.wrong(line, "a description can have at most %d machines", maxMachines)
		return false
	}
	return true
}

// hostList reads an array of machines. seen has the lines of those that may not appear again.
func (r *reader) hostList(values []any, at *cursor, seen map[string]int) (hosts []string) {
	if !r.admits(values, at.line) {
		return nil
	}
	for _, value := range values {
		text, ok := value.(string)
		if !ok {
			r.wrong(at.line, "%.60s is not a machine's name in quotes", fmt.Sprint(value))
			continue
		}
		line := at.find(text)
		host := r.host(line, text)
		if seen[host] != 0 {
			r.wrong(line, "%.60s is already listed on line %d", host, seen[host])
		}
		seen[host] = line
		hosts = append(hosts, host)
	}
	return hosts
}

// minShard is the smallest number of nodes in a shard of a cluster.
const minShard = 3

func (r *reader) readShards(e *entry) {
	const form = `shards must be a list of lists of machines, such as [["db1", "db2", "db3"]]`
	shards, _ := e.value.([]any)
	if len(shards) == 0 {
		r.wrong(e.line, form)
		return
	}
	at, seen := newCursor(r.text, e.line), map[string]int{}
	for id, value := range shards {
		list, ok := value.([]any)
		if !ok {
			r.wrong(at.line, form)
			return
		}
		for _, host := range r.hostList(list, at, seen) {
			r.nodes = append(r.nodes, node{host, id})
		}
		isSingleServer := len(shards) == 1 && len(list) == 1
		wasRemoved := id > 0 && len(list) == 0
		if !isSingleServer && !wasRemoved && (len(list) < minShard || len(list) > founding.MaxNodes) {
			r.wrong(at.line, "shard %d has %s: a shard needs %d to %d, and a single server is [[\"NAME\"]]",
				id, textio.Plural(int64(len(list)), "machine", "machines"), minShard, founding.MaxNodes)
		}
	}
	if err := cluster.CheckShard(len(shards) - 1); err != nil {
		r.wrong(e.line, "the number of a shard %w", err)
	}
	if len(r.nodes) > admin.MaxSeeds {
		r.wrong(e.line, "a description can have at most %d nodes", admin.MaxSeeds)
	}
}

func (r *reader) readAdmin(e *entry) {
	if text, ok := r.string(e); ok {
		r.admin = r.host(e.line, text)
	}
}

// localArchive is the only directory in which the archiver's service can write.
const localArchive = "/var/lib/weensydb-archive"

func (r *reader) readArchive(e *entry) {
	text, ok := r.string(e)
	text = strings.TrimSpace(text)
	switch {
	case !ok, strings.TrimRight(text, "/") == localArchive:
	case textio.Line(text) != text:
		r.wrong(e.line, "archive must be printable text")
	case strings.HasPrefix(text, s3.Scheme):
		if _, _, err := s3.ParseURL(text); err != nil {
			r.wrong(e.line, "archive: %w", err)
		}
		r.archive = text
	default:
		r.wrong(e.line, "archive must be s3://BUCKET/PATH or %s; to use another disk, mount it at "+
			"/var/lib/private/weensydb-archive", localArchive)
	}
}
