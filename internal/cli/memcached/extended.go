package memcached

import (
	"errors"
	"slices"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// An extendedGroup is a set of -o options that are treated alike.
type extendedGroup struct {
	names string // separated by spaces
	help  string // if they are honored
	treatment
}

// extended has every -o option of memcached 1.6.18 to 1.6.45, in every build configuration.
var extended = []extendedGroup{
	{"idle_timeout", "Close a connection that is idle for this many seconds.", counts(0, maxCount, func(s *settings) *int { return &s.idleSeconds })},
	{"ssl_chain_cert", "Certificate chain in PEM format.", stores(func(s *settings) *string { return &s.files.TLSCert })},
	{"ssl_key", "Private key, unless it is in the file of ssl_chain_cert.", stores(func(s *settings) *string { return &s.files.TLSKey })},
	{"ssl_ca_cert", "CA certificates for verifying clients.", stores(func(s *settings) *string { return &s.files.TLSClientCA })},
	{"ssl_verify_mode", "0: no client certificates; 1: verify one if presented; 2 or 3: require one.", counts(0, 3, func(s *settings) *int { return &s.verifyMode })},
	{"ssl_keyformat", "Only 1 (PEM).", only("1", "convert the key to PEM")},
	{"ssl_min_version", "Oldest accepted version: 0 to 3 for TLS 1.0 to 1.3. Default: 2.", counts(0, 3, func(s *settings) *int { return &s.minTLS })},
	{"ext_path", "FILE:SIZE for large, rarely read values. Repeatable.", honored((*settings).addSSDFile)},
	{"ext_item_size", "Shorter values stay in memory. Default: 512.", sizes(1, func(s *settings) *int64 { return &s.config.SSD.MinValue })},
	{"ext_wbuf_size", "MiB that may wait to be written, at most a 32nd of -m. Default: 4.", sizes(1<<20, func(s *settings) *int64 { return &s.config.SSD.WriteBuffer })},
	{"ext_page_size", "MiB that are reclaimed at a time; at most 64 and a 16th of a file.", sizes(1<<20, func(s *settings) *int64 { return &s.config.SSD.RegionSize })},
	{"ext_timeout", "How long the disk may take for one operation; not in memcached. Default: 1s.", honored((*settings).setSSDTimeout)},
	{"maxconns_fast no_drop_privileges", "Always in effect.", always},

	{"slab_reassign no_slab_reassign slab_automove no_slab_automove slab_automove_ratio slab_automove_window " +
		"slab_automove_freeratio slab_sizes slab_chunk_max no_chunked_items", "", ignored(noSlabs)},
	{"lru_crawler no_lru_crawler lru_crawler_sleep lru_crawler_tocrawl lru_maintainer no_lru_maintainer hot_lru_pct " +
		"warm_lru_pct hot_max_factor warm_max_factor temporary_ttl tail_repair_time", "", ignored("eviction and expiry need no tuning")},
	{"hashpower no_hashexpand hash_algorithm", "", ignored("the index sizes itself")},
	{"read_buf_mem_limit resp_obj_mem_limit ssl_wbuf_size", "", ignored("connection buffers are sized from -m and -I")},
	{"watcher_logbuf_size worker_logbuf_size", "", ignored("there is no log watcher")},
	{"modern no_modern inline_ascii_resp no_inline_ascii_resp track_sizes relaxed_privileges", "", ignored("it has no counterpart")},
	{"no_maxconns_fast", "", ignored("a connection over the limit is always rejected at once")},
	{"ssl_session_cache", "", ignored("TLS sessions are resumed with tickets")},
	{"ssl_kernel_tls", "", ignored("TLS is not offloaded to the kernel")},
	{"ext_threads ext_io_depth", "", ignored("disk I/O is asynchronous")},
	{"ext_item_age ext_low_ttl ext_max_sleep ext_recache_rate", "", ignored("values move to the file when memory is full, and back when they are read often")},
	{"ext_compact_under ext_drop_under ext_max_frag ext_drop_unread", "", ignored("compaction needs no tuning")},

	{"proxy_config proxy_arg proxy_uring proxy_memprofile", "", refused("there is no proxy")},
	{"ssl_ciphers", "", refused("the cipher suites are not configurable")},
	{"drop_privileges", "", refused("use a system call filter instead, such as systemd's SystemCallFilter")},
	{"sock_cookie_id", "", refused("sockets cannot be marked for a firewall; filter by port or user")},
}

// applyExtended applies the options of one -o, each under its own label.
func (s *settings) applyExtended(list string) error {

	for option := range strings.SplitSeq(list, ",") {
		if option == "" {
			continue
		}
		name, value, _ := strings.Cut(option, "=")
		label := s.place + "-o " + textio.Excerpt(option, exit.MaxExcerpt)
		i := slices.IndexFunc(extended, func(g extendedGroup) bool { return slices.Contains(strings.Fields(g.names), name) })
		if i < 0 {
			s.wrong(label, errors.New("unknown extended option: see 'weensydb memcached --help'"))
			continue
		}
		s.treat(extended[i].treatment, label, value)
	}
	return nil
}
