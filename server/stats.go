package server

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/admission"
	"weensydb/internal/backend"
	"weensydb/internal/rusage"
	"weensydb/store"
	"weensydb/wire"
)

// A baseline holds the counters at the last "stats reset", by name.
type baseline map[string]uint64

// loadBaseline must be called before the counters are read, so that none is below it.
func (s *stats) loadBaseline() baseline {
	if b := s.baseline.Load(); b != nil {
		return *b
	}
	return nil
}

func (e *env) resetStats(q *backend.Query) {
	b := baseline{}
	e.eachStat(q, func(string, any) {}, func(name string, n uint64) { b[name] = n })
	e.stats.baseline.Store(&b)
	e.stats.Slow.Clear()
	e.stats.Hot.Clear(time.Since(epoch))
	e.stats.detail.clear()
}

// statistics answers stats and its variants, and refresh_certs.
func (s *Session) statistics() {
	if s.req.Delta == 1 {
		s.refreshCerts()
		return
	}
	switch string(s.req.Arg) {
	case "":
		s.tableStats(backend.Stats, s.generalStats)
	case "settings":
		s.tableStats(backend.Stats, s.settingsStats)
	case "items":
		s.tableStats(backend.ItemStats, s.itemsStats)
	case "slabs":
		s.tableStats(backend.Stats, s.slabsStats)
	case "reset":
		s.query(backend.Query{Kind: backend.Stats}, func(q *backend.Query) {
			s.env.resetStats(q)
			s.line("RESET")
		})
	case "sizes":
		s.stat("sizes_status", "disabled")
		s.putEnd()
	case "hotkeys":
		s.hotKeyStats()
		s.putEnd()
	case "health":
		s.healthStats()
	case "conns":
		s.list = s.listConns()
	case "slowlog":
		s.list = s.listSlow()
	case "detail":
		s.detailStats()
	case "cachedump":
		s.beginCacheDump()
	default:
		s.line(wire.ErrUnknown)
	}
}

// tableStats answers with the rows that put derives from the statistics of the backend.
func (s *Session) tableStats(kind backend.Kind, put func(q *backend.Query, b baseline)) {
	b := s.env.stats.loadBaseline()
	s.query(backend.Query{Kind: kind}, func(q *backend.Query) {
		put(q, b)
		s.putEnd()
	})
}

func (s *Session) generalStats(q *backend.Query, b baseline) {
	s.env.eachStat(q, s.stat, func(name string, n uint64) { s.stat(name, n-b[name]) })
}

// stat puts a line into the output. Statistics never wait for memory.
func (s *Session) stat(name string, value any) {
	var text string
	switch v := value.(type) {
	case string:
		text = v
	case uint64:
		text = strconv.FormatUint(v, 10)
	default:
		text = fmt.Sprint(v)
	}
	s.putStat(name, text)
}

// eachStat reports the general statistics: to counter those that "stats reset" clears, and to
// value the others.
func (e *env) eachStat(q *backend.Query, value func(name string, v any), counter func(name string, n uint64)) {
	now, t := time.Now(), &q.Stats
	value("pid", os.Getpid())
	value("uptime", int64(now.Sub(e.stats.Started).Seconds()))
	value("time", now.Unix())
	value("version", e.Version)
	value("pointer_size", strconv.IntSize)
	if user, system, ok := rusage.CPU(); ok {
		value("rusage_user", fmt.Sprintf("%.6f", user.Seconds()))
		value("rusage_system", fmt.Sprintf("%.6f", system.Seconds()))
	}
	value("max_connections", e.MaxConns)
	value("curr_connections", e.Gate.Conns())
	counter("total_connections", e.Gate.Accepted.Load())
	counter("rejected_connections", e.Gate.Rejected.Load()+e.Gate.Barred.Load())
	e.eachRequestStat(t, counter)
	if e.Guard.HasTLS() {
		value("time_since_server_cert_refresh", int64(time.Since(e.Guard.CertificatesLoaded()).Seconds()))
	}
	counter("bytes_read", e.Gate.BytesRead.Load())
	counter("bytes_written", e.Gate.BytesWritten.Load())
	value("limit_maxbytes", t.Limit)
	value("accepting_conns", 1)
	counter("listen_disabled_num", e.Gate.Pauses.Load())
	counter("time_in_listen_disabled_us", e.Gate.Paused.Load())
	value("threads", e.Threads)
	counter("conn_yields", e.stats.yields.Load())
	value("hash_bytes", t.IndexBytes)
	value("curr_items", t.Items)
	counter("total_items", t.Stored)
	value("bytes", t.Live)
	counter("evictions", t.Evictions)
	counter("evicted_unfetched", t.EvictedUnfetched)
	counter("evicted_nonzero", t.EvictedExpiring)
	counter("expired_unfetched", t.ExpiredUnfetched)
	counter("reclaimed", t.Reclaimed)
	counter("detail_dropped", e.stats.detail.dropped.Load())
	counter("idle_kicks", e.Gate.Timeouts.Load())
	counter("silent_kicks", e.Gate.Replaced.Load())
	value("buffer_bytes", e.Buffers.budget().Used())
	value("buffer_limit", e.Buffers.Limit())
	value("buffer_waiters", e.Buffers.budget().Waiters())
	counter("buffer_waits", e.Gate.BufferWaits.Load())
	for reason := admission.StallRequest; reason <= admission.StallWait; reason++ {
		counter(admission.ReclaimNames[reason], e.Gate.Reclaimed[reason].Load())
	}
	value("watchers", e.stats.Watchers.Load())
	counter("slow_watchers", e.stats.SlowWatchers.Load())
	age := int64(0)
	if t.PreparedSince != 0 {
		age = max(0, e.now()-t.PreparedSince)
	}
	value("prepared_transactions", t.Prepared)
	value("prepared_oldest_ms", age)
	if q.SSD != nil {
		eachSSDStat(q.SSD, value, counter)
	}
}

func (e *env) eachRequestStat(t *store.Stats, counter func(name string, n uint64)) {
	counter("cmd_get", t.GetHits+t.GetMisses)
	counter("cmd_set", t.Sets)
	counter("cmd_flush", e.stats.flushes.Load())
	counter("cmd_touch", t.TouchHits+t.TouchMisses)
	counter("cmd_meta", e.stats.metas.Load())
	counter("get_hits", t.GetHits)
	counter("get_misses", t.GetMisses)
	counter("get_expired", t.Expired)
	counter("get_flushed", t.Flushed)
	counter("delete_misses", t.DeleteMisses)
	counter("delete_hits", t.DeleteHits)
	counter("incr_misses", t.IncrMisses)
	counter("incr_hits", t.IncrHits)
	counter("decr_misses", t.DecrMisses)
	counter("decr_hits", t.DecrHits)
	counter("cas_misses", t.CASMisses)
	counter("cas_hits", t.CASHits)
	counter("cas_badval", t.CASBad)
	counter("touch_hits", t.TouchHits)
	counter("touch_misses", t.TouchMisses)
	counter("store_too_large", e.Gate.TooLarge.Load())
	counter("store_no_memory", t.Refused+e.Gate.NoMemory.Load())
	counter("slow_requests", e.stats.Slow.Requests.Load())
	counter("auth_cmds", e.Gate.Logins.Load())
	counter("auth_errors", e.Gate.LoginFailures.Load())
	counter("auth_timeouts", e.Gate.LoginTimeouts.Load())
	counter("denied_requests", e.Gate.Denied.Load())
	counter("ssl_handshake_errors", e.Gate.HandshakeErrors.Load())
}

// settingsStats tells the limits by the names that memcached has for them.
func (s *Session) settingsStats(q *backend.Query, _ baseline) {
	e := s.env
	evictions := "off"
	if e.Cache && !e.NoEviction {
		evictions = "on"
	}
	s.stat("maxbytes", q.Stats.Limit)
	s.stat("maxconns", e.MaxConns)
	s.listenerStats()
	s.stat("evictions", evictions)
	s.stat("shutdown_command", "no")
	s.stat("num_threads", e.Threads)
	s.stat("stat_key_prefix", prefixDelimiter)
	s.stat("detail_enabled", yesNo(e.stats.detail.on.Load()))
	s.stat("reqs_per_event", effortsPerTurn)
	s.stat("cas_enabled", "yes")
	s.stat("binding_protocol", cmp.Or(s.client, &client{}).protocol)
	s.stat("auth_enabled_sasl", yesNo(e.Guard.HasUsers()))
	s.stat("auth_enabled_ascii", yesNo(e.Guard.HasUsers()))
	s.stat("item_size_max", e.MaxItemSize)
	s.stat("maxconns_fast", "yes")
	s.stat("idle_timeout", int64(e.IdleTimeout.Seconds()))
	s.stat("flush_enabled", yesNo(!e.DisableFlush))
	s.stat("dump_enabled", yesNo(!e.DisableDump))
	s.stat("track_sizes", "no")
	s.tlsStats()
	if e.CacheFile != "" {
		s.stat("memory_file", escapeIfUnsafe(e.CacheFile))
	}
	if q.SSD != nil {
		s.stat("ext_item_size", q.SSD.MinValue)
		s.stat("ext_wbuf_size", q.SSD.WriteBuffer)
	}
	s.stat("slow_threshold_us", e.stats.SlowThreshold.Microseconds())
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// listenerStats describes the memcache listeners. NULL is memcached's word for none.
func (s *Session) listenerStats() {
	port, socket := 0, "NULL"
	var interfaces []string
	for _, l := range s.env.listeners() {
		if l.dialect != wire.Memcache {
			continue
		}
		switch a := l.addr.(type) {
		case *net.TCPAddr:
			if interfaces = append(interfaces, a.String()); port == 0 {
				port = a.Port
			}
		case *net.UnixAddr:
			socket = escapeIfUnsafe(a.Name)
		}
	}
	if interfaces == nil {
		interfaces = []string{"NULL"}
	}
	s.stat("tcpport", port)
	s.stat("udpport", 0)
	s.stat("inter", strings.Join(interfaces, ","))
	s.stat("domain_socket", socket)
}

// itemsStats tells of the one class that all items are in.
func (s *Session) itemsStats(q *backend.Query, b baseline) {
	t := &q.Stats
	s.stat("items:1:number", t.Items)
	if q.OldestAccess != 0 {
		s.efforts = 0 // it reads two pages of every stripe
		s.stat("items:1:age", max(0, s.env.now()/1000-q.OldestAccess/1000))
	}
	s.stat("items:1:mem_requested", t.Live)
	s.stat("items:1:evicted", t.Evictions-b["evictions"])
	s.stat("items:1:evicted_nonzero", t.EvictedExpiring-b["evicted_nonzero"])
	s.stat("items:1:evicted_time", t.EvictedIdle)
	s.stat("items:1:outofmemory", t.Refused+s.env.Gate.NoMemory.Load()-b["store_no_memory"])
	s.stat("items:1:reclaimed", t.Reclaimed-b["reclaimed"])
	s.stat("items:1:expired_unfetched", t.ExpiredUnfetched-b["expired_unfetched"])
	s.stat("items:1:evicted_unfetched", t.EvictedUnfetched-b["evicted_unfetched"])
}

// slabsStats describes the memory as one class, whose chunk is an item of average size.
func (s *Session) slabsStats(q *backend.Query, b baseline) {
	t := &q.Stats
	if t.Items > 0 {
		size := max(1, t.Live/t.Items)
		s.stat("1:chunk_size", size)
		s.stat("1:total_pages", (t.Bytes-t.IndexBytes)/store.PageSize)
		s.stat("1:total_chunks", t.Items+t.Free/size)
		s.stat("1:free_chunks", t.Free/size)
	}
	s.stat("1:used_chunks", t.Items)
	s.env.eachRequestStat(t, func(name string, n uint64) {
		if strings.HasSuffix(name, "_hits") || name == "cmd_set" || name == "cas_badval" {
			s.stat("1:"+name, n-b[name])
		}
	})
	s.stat("active_slabs", 1)
	s.stat("total_malloced", t.Bytes)
}
