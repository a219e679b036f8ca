package serve

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/sys/uptime"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
)

// Limits of --election-timeout. The leader sends a heartbeat every tenth of it.
const (
	minElectionTimeout = 50 * time.Millisecond
	maxElectionTimeout = time.Minute
)

// member holds the settings of a member of a cluster.
type member struct {
	listen, advertise string
	join              []string
	bootstrap         int
	shard             *int
	enableShards      bool
	allowMove         bool
	keyFile           string
	key               *transport.Key
	electionTimeout   time.Duration
	leaseReads        bool
	joining           bool // the directory is empty
	waiting           atomic.Pointer[string]
}

// waitingFor returns what a node with an empty directory waits for, or "".
func (m *member) waitingFor() string {
	if reason := m.waiting.Load(); reason != nil {
		return *reason
	}
	return ""
}

// member reads the cluster settings into o.
func (r *reader) member(o *Options) {
	text := func(name string) string { return strings.TrimSpace(r.text(name)) }
	if text("cluster") == "" {
		for _, name := range []string{"join", "bootstrap", "shard", "advertise", "cluster-key", "election-timeout"} {
			// The last two are harmless in the environment or a file that other commands share.
			counts := name != "cluster-key" && name != "election-timeout" || strings.HasPrefix(r.settings[name].label, "--")
			if counts && r.settings[name].given && len(r.list(name)) > 0 {
				r.wrong(name, "needs --cluster")
			}
		}
		for _, name := range []string{"enable-shards", "lease-reads", "allow-move"} {
			if r.onOff(name) {
				r.wrong(name, "needs --cluster")
			}
		}
		return
	}
	m := &member{
		listen: text("cluster"), advertise: text("advertise"), join: r.seeds(), keyFile: r.text("cluster-key"),
		electionTimeout: r.duration("election-timeout", false), leaseReads: r.onOff("lease-reads"),
		enableShards: r.onOff("enable-shards"),
	}
	o.member, o.files = m, append(o.files, m.followKey())
	id, err := storage.ReadIdentity(o.Config.Dir) // the start reports its other errors
	m.joining = len(m.join) > 0 && errors.Is(err, storage.ErrEmpty)
	if size := o.Config.MaxItemSize; err == nil && size != 0 && size != id.MaxItemSize {
		r.wrong("max-item-size", "must be %s, the value with which the cluster was created", sizeText(id.MaxItemSize))
	}
	if o.Config.Cache {
		r.wrong("cache", "a member of a cluster keeps its data on disk: remove this setting or --cluster")
	}
	if o.Config.Durability != weensydb.DurabilityAlways {
		r.wrong("durability", "must be always with --cluster")
	}
	r.checkElectionTimeout(m)
	r.bootstrap(m)
	m.allowMove = r.onOff("allow-move")
	r.shard(m, errors.Is(err, storage.ErrEmpty))
	r.peerAddresses(m, slices.Concat(o.Config.Weensy, o.Config.Memcache, []string{o.HTTP}))
	if m.keyFile == "" {
		r.wrong("cluster", "%w", errNoKey)
	} else if m.key, err = LoadKey(m.keyFile); err != nil {
		r.wrong("cluster-key", "%w", err)
	}
}

func (r *reader) checkElectionTimeout(m *member) {
	switch d := m.electionTimeout; {
	case d == 0: // invalid, and already reported
	case m.leaseReads:
		if err := cluster.CheckLeaseTimeout(d); err != nil {
			r.wrong("election-timeout", "%w: change it, or remove --lease-reads", err)
		}
	case d < minElectionTimeout || d > maxElectionTimeout:
		r.wrong("election-timeout", "must be between %v and %v", minElectionTimeout, maxElectionTimeout)
	}
}

// leaseClock returns the value for cluster.Config.LeaseClock.
func (m *member) leaseClock() func() time.Duration {
	if !m.leaseReads {
		return nil
	}
	return uptime.Now
}

// peerAddresses checks the addresses of m. others are those of the other listeners.
func (r *reader) peerAddresses(m *member, others []string) {
	switch err := CheckPeerListener(m.listen); {
	case err != nil:
		r.wrong("cluster", "%w", err)
	case slices.Contains(others, m.listen):
		r.wrong("cluster", "another listener has this address")
	case m.joining && m.advertise == "" && CheckPeerAddress(m.listen) != nil:
		r.wrong("cluster", "%w", ErrWildcard)
	}
	if err := CheckPeerAddress(m.advertise); m.advertise != "" && err != nil {
		r.wrong("advertise", "%w", err)
	}
	for _, seed := range m.join {
		if err := CheckPeerAddress(seed); err != nil {
			r.wrong("join", "%s: %w", textio.Excerpt(seed, exit.MaxExcerpt), err)
			return
		}
	}
	switch {
	case len(m.join) > admin.MaxSeeds:
		r.wrong("join", "must have at most %d addresses", admin.MaxSeeds)
	case m.joining && len(m.join) == 1 && m.join[0] == cmp.Or(m.advertise, m.listen):
		r.wrong("join", "this is only the node's own address: name the other nodes too")
	}
}

// seeds returns the distinct addresses of --join. Commas separate them in every source.
func (r *reader) seeds() []string {
	var seeds []string
	for seed := range strings.SplitSeq(strings.Join(r.list("join"), ","), ",") {
		if seed = strings.TrimSpace(seed); seed != "" {
			seeds = append(seeds, seed)
		}
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

func (r *reader) bootstrap(m *member) {
	switch text := strings.TrimSpace(r.text("bootstrap")); {
	case text == "" || text == "0":
	case text != "3" && text != "5":
		r.wrong("bootstrap", "must be 3 or 5; 'weensydb cluster init' creates a cluster of one node")
	case len(m.join) == 0:
		r.wrong("bootstrap", "needs --join with the addresses of the nodes")
	default:
		m.bootstrap, _ = strconv.Atoi(text)
	}
}

func (r *reader) shard(m *member, empty bool) {
	text := strings.TrimSpace(r.text("shard"))
	id, err := strconv.Atoi(text)
	if err != nil {
		id = -1
	}
	switch err := cluster.CheckShard(id); {
	case text == "":
	case err != nil:
		r.wrong("shard", "%w", err)
	case id != 0 && empty && len(m.join) == 0:
		r.wrong("shard", "needs --join with the address of a node of the cluster")
	default:
		m.shard = &id
	}
}

// ErrWildcard is the error for a new member whose listen address says nothing about its host.
var ErrWildcard = errors.New("other nodes cannot connect to a wildcard address: add --advertise HOST:PORT")

// errList is the error for several addresses, as an administrator has them in WEENSYDB_CLUSTER.
var errList = errors.New("must be one host:port, not a list; " +
	"if WEENSYDB_CLUSTER lists the nodes, unset it or give this node's address with --cluster")

// CheckPeerListener validates the listen address of a cluster port.
func CheckPeerListener(addr string) error {
	if strings.Contains(addr, ",") {
		return errList
	}
	return checkHostPort(addr)
}

func checkHostPort(addr string) error {
	_, port, err := net.SplitHostPort(addr)
	n, bad := strconv.ParseUint(port, 10, 16)
	if err != nil || bad != nil || n == 0 || strings.HasPrefix(addr, "unix:") || strings.ContainsAny(addr, " ,/") || textio.Line(addr) != addr {
		return errors.New("must be one host:port, with a port from 1 to 65535")
	}
	return nil
}

// CheckPeerAddress validates an address at which other machines connect to a cluster port.
func CheckPeerAddress(addr string) error {
	if err := checkHostPort(addr); err != nil {
		return err
	}
	return admin.CheckAddress(addr)
}

// LoadKey reads the file of --cluster-key.
func LoadKey(path string) (*transport.Key, error) {
	key, err := transport.LoadKey(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = errors.New("no such file: copy it from a member, or make the key of a new cluster with 'weensydb cluster key new'")
	}
	return key, err
}

// sizeText returns a size exactly, in a form that the flags accept.
func sizeText(n int64) string {
	text := units.BytesSize(float64(n))
	if parsed, err := quantity.Size(text); err != nil || parsed != n {
		return strconv.FormatInt(n, 10)
	}
	return text
}
