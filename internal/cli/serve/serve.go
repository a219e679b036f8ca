// Package serve implements the serve command: settings, startup messages, signals and
// shutdown. The memcached command runs its server through Run too.
package serve

import (
	"os"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Command declares the flags of serve. All are text: settings.go merges them with the
// environment and the file and records the source of each, and config.go parses them and
// reports every error.
type Command struct {
	Weensy     []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${listener}" help:"Listen address for WeensyDB's own text protocol (the dialect). Repeatable; an empty value disables it."`
	Memcache   []string `group:"Listeners:" placeholder:"ADDR" sep:"none" default:"${memcache}" help:"Listen address for memcached's text, meta and binary protocols. Repeatable; an empty value disables it."`
	HTTP       string   `name:"http" group:"Listeners:" placeholder:"ADDR" default:"${http}" help:"Listen address for the RPC API, the web console, metrics and health checks; an empty value disables it. The default address is used only if neither --weensy nor --memcache is set."`
	RPC        onOff    `name:"rpc" group:"Listeners:" help:"Serve the RPC API and the console on the HTTP listener. It is on unless you give --rpc=false. Without users or client certificates, it must be given explicitly if the HTTP listener is the only one beyond loopback, or if all others are Unix sockets."`
	SocketMode string   `group:"Listeners:" placeholder:"MODE" help:"Permissions of Unix sockets in octal, such as 0660. Without it, they follow the umask."`

	Dir         string   `group:"Storage:" placeholder:"DIR" default:"${dir}" help:"Data directory, created if missing. Only one server can use it at a time."`
	Durability  string   `group:"Storage:" placeholder:"MODE" default:"always" help:"When the write-ahead log is fsynced: always (before each reply), interval (a crash can lose the last second) or none (only after about 1 MiB of writes, so a crash can lose writes of any age)."`
	RetainLog   string   `group:"Storage:" placeholder:"SIZE" help:"How much of the write-ahead log stays on disk after a snapshot, so that an archiver or a watcher can resume. A full disk releases it. Without it, 16MiB stay, or an eighth of the memory limit if that is less."`
	Touches     onOff    `name:"short-touches" group:"Storage:" help:"Log only the key and the new expiry time of a touch that extends an item's life. It is on unless you set it to false."`
	BackupAge   string   `name:"max-backup-age" group:"Storage:" placeholder:"D" default:"0" help:"Report a health warning when the newest moment that a backup or an archive can restore is older than this. An idle archive advances once a minute, so give at least 5m. In a cluster, give it to every node. 0 disables the check."`
	Evict       string   `group:"Storage:" placeholder:"POLICY" help:"Which items a full durable server evicts: none, expiring (those with a TTL) or any. In a cluster it applies only when the cluster is created; afterwards use 'weensydb cluster evict'. Default: none."`
	Cache       onOff    `group:"Storage:" help:"Run as a cache: keep no write-ahead log, and evict items when memory is full. Without it or --evict, a full server rejects writes that need memory."`
	CacheFile   string   `group:"Storage:" placeholder:"FILE" help:"With --cache: save the items to this file at a clean stop, and restore them at the next start."`
	SSD         []string `name:"ssd" group:"Storage:" placeholder:"FILE:SIZE" sep:"none" help:"With --cache: move large, rarely read values to this file instead of evicting them. Repeatable."`
	SSDMinValue string   `name:"ssd-min-value" group:"Storage:" placeholder:"SIZE" default:"512" help:"With --ssd: values shorter than this stay in memory."`
	SSDTimeout  string   `name:"ssd-timeout" group:"Storage:" placeholder:"D" default:"1s" help:"With --ssd: how long one read or write of the file may take. A slower read counts as a miss, and a slower write makes the cache evict items instead."`
	Memory      string   `group:"Storage:" placeholder:"SIZE" help:"Memory limit for items and connection buffers, such as 512MiB or 4G. Default: half of RAM or of the cgroup limit."`
	QuotaFile   string   `group:"Storage:" placeholder:"FILE" help:"File of lines 'PREFIX SIZE', where the prefix * stands for all other names. Data that cannot be evicted may not exceed its size; other items are protected from eviction up to it."`
	MaxItemSize string   `group:"Storage:" placeholder:"SIZE" default:"1MiB" help:"Maximum combined size of a key and its value."`
	Threads     string   `group:"Limits:" placeholder:"N" help:"Maximum number of threads that run at once. Default: the number of CPUs."`
	MaxConns    string   `group:"Limits:" placeholder:"N" default:"10000" help:"Maximum open connections on all listeners; lowered to fit the file descriptor limit."`
	PerAddr     string   `name:"max-conns-per-addr" group:"Limits:" placeholder:"N" default:"0" help:"Maximum open TCP connections from one IP address; 0 means no limit."`
	PerUser     string   `name:"max-conns-per-user" group:"Limits:" placeholder:"N" default:"0" help:"Maximum open connections of one user on this node, unless it has the admin right; 0 means no limit."`
	IdleTimeout string   `group:"Limits:" placeholder:"D" default:"0" help:"Close a connection that sends nothing for this long; 0 means never."`
	Request     string   `name:"request-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection that takes longer than this to send one request, or one transaction over 2 KiB."`
	Write       string   `name:"write-timeout" group:"Limits:" placeholder:"D" default:"30s" help:"Close a connection that does not read a reply within this time."`
	Drain       string   `name:"drain-timeout" group:"Limits:" placeholder:"D" default:"10s" help:"How long shutdown waits for pending requests."`
	Delay       string   `name:"shutdown-delay" group:"Limits:" placeholder:"D" default:"0" help:"After SIGTERM, report not ready but keep serving for this long, so that load balancers can stop sending clients."`
	TLSCert     string   `name:"tls-cert" group:"Security:" placeholder:"F" help:"Certificate chain in PEM format. Enables TLS on every TCP listener."`
	TLSKey      string   `name:"tls-key" group:"Security:" placeholder:"F" help:"Private key of --tls-cert in PEM format."`
	TLSClientCA string   `name:"tls-client-ca" group:"Security:" placeholder:"F" help:"CA certificates in PEM format for verifying client certificates."`
	Optional    onOff    `name:"tls-cert-optional" group:"Security:" help:"With --tls-client-ca and --auth-file: let a client without a certificate connect, and log in with a password. A certificate that is presented must still be valid."`
	AuthFile    string   `group:"Security:" placeholder:"F" help:"File of users, written by 'weensydb user'. Clients must log in."`
	Allow       []string `group:"Security:" placeholder:"CIDR" sep:"none" help:"Accept TCP connections only from these networks or addresses; add 127.0.0.0/8 for local clients. Repeatable."`
	Insecure    onOff    `group:"Security:" help:"Allow non-loopback listen addresses without --auth-file or --tls-client-ca."`
	NoFlush     onOff    `name:"disable-flush" group:"Security:" help:"Reject flush_all from every client of this node, including administrators. Deleting by prefix still works."`
	Cluster     string   `group:"Cluster:" placeholder:"ADDR" help:"Run as a node of a cluster, and listen at this address for the other nodes and for 'weensydb cluster'."`
	ClusterKey  string   `group:"Cluster:" placeholder:"FILE" help:"Key file of the cluster, written by 'weensydb cluster key new'."`
	Join        []string `group:"Cluster:" placeholder:"ADDR" sep:"none" help:"Cluster addresses of the nodes, separated by commas; a host name stands for all its IP addresses. A node with an empty data directory joins the cluster through them. Repeatable."`
	Bootstrap   string   `group:"Cluster:" placeholder:"N" help:"Create a new cluster of N voting nodes, 3 or 5, if every node in --join is reachable and has no data. Prefer 'weensydb cluster create'. Remove this flag once the cluster exists: nodes that start without their disks would create a second, empty cluster. A member needs it only for a start at a new address."`
	AllowMove   onOff    `name:"allow-move" group:"Cluster:" help:"Let a member start at a new address, as --bootstrap does, but never create a cluster. No copy of its directory may be left."`
	Shard       string   `group:"Cluster:" placeholder:"N" help:"The shard that a node with an empty data directory joins or creates, from 0 to 63. Later starts may omit it. Default: 0."`
	Sharding    onOff    `name:"enable-shards" group:"Cluster:" help:"When this node creates a shard other than 0, enable shards if the cluster has none yet, as 'weensydb cluster shard enable' does. That cannot be undone."`
	Advertise   string   `group:"Cluster:" placeholder:"ADDR" help:"Address at which the other nodes reach this one. It is stored for later starts. Default: the address of the cluster port."`
	Election    string   `name:"election-timeout" group:"Cluster:" placeholder:"D" default:"1s" help:"How long followers wait for a silent leader before an election. Use the same value on every node."`
	LeaseReads  onOff    `group:"Cluster:" help:"As the leader, answer gets under a lease, without a round trip to the other nodes. Safe only if every node's clock runs within 5% of the true rate, and keeps running while its machine is paused. QEMU/KVM with kvm-clock hides pauses, and so is not safe."`
	LogFormat   string   `group:"Monitoring:" placeholder:"FORMAT" default:"text" help:"Format of standard error: text or json."`
	Slow        string   `name:"slow-threshold" group:"Monitoring:" placeholder:"D" default:"10ms" help:"Record requests that take longer than this in the slow log."`
	MetricNames onOff    `name:"metrics-names" group:"Monitoring:" help:"Export metrics by user and by quota, for up to 256 of each, and for the 100 largest mailboxes. Everyone who can read the metrics then sees their names."`
	Pprof       onOff    `group:"Monitoring:" help:"Serve Go's profiler under /debug/pprof/ on the HTTP listener."`
	Config      string   `placeholder:"FILE" help:"TOML configuration file, with flag names as keys; at most 256 KiB."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Flags override environment variables, which override the configuration file. In a variable, commas separate the items of a list. A SIZE is 512MiB, 512Mi or 4G, in powers of two; a duration D is 30s, 5m, 1h30m or 1d. All configuration errors are reported together, with exit code 2.

On SIGINT (Ctrl-C), SIGTERM or SIGQUIT the server finishes pending requests and exits with code 0. A second signal exits immediately; during --shutdown-delay, it only ends the delay. The certificates, the users, the quotas and the cluster key are reloaded when their files change, and on SIGHUP.

The leader of a cluster transfers leadership before it stops. A node that is removed from its cluster exits with code 2. See 'weensydb cluster --help'.`
}

// Serve runs a server until it is stopped. mistakes are the errors found while parsing.
// program builds the parser of all commands. That takes megabytes, so Serve calls it only to look
// up an environment variable that is not its own.
func (*Command) Serve(s *session.Session, ctx *kong.Context, mistakes []error, program func() *kong.Kong) error {
	flags := ctx.Selected().Flags
	settings, file, wrong := gather(flags, givenFlags(ctx), os.LookupEnv)
	opts, more := settings.options()
	opts.started = file
	if mistakes = exit.JoinMistakes(mistakes, append(wrong, more...)...); len(mistakes) > 0 {
		return opts.Reject(s, mistakes)
	}
	unread := unreadVariables(ctx.Model, os.Environ(), opts.guard().HasUsers())
	if len(unread) > 0 {
		unread = unreadVariables(program().Model, os.Environ(), opts.guard().HasUsers())
	}
	opts.Warnings = append(opts.Warnings, unread...)
	followTether(s.Stdin)
	return opts.Run(s)
}
