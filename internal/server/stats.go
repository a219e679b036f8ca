package server

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/sys/rusage"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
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
	e.Gate.ResetUsers()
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
	e, w := s.env, s.rows()
	switch string(s.req.Arg) {
	case "":
		s.tableStats(backend.Stats, e.generalStats)
	case "settings":
		listener := cmp.Or(s.client, &client{}).protocol
		s.tableStats(backend.Stats, func(w rows, q *backend.Query, _ baseline) { e.settingsStats(w, q, listener) })
	case "setup":
		s.tableStats(backend.Stats, e.setupStats)
	case "items":
		s.tableStats(backend.ItemStats, e.itemsStats)
	case "slabs":
		s.tableStats(backend.Stats, e.slabsStats)
	case "reset":
		s.query(backend.Query{Kind: backend.Stats}, func(q *backend.Query) {
			e.resetStats(q)
			s.line("RESET")
		})
	case "sizes":
		w.stat("sizes_status", "disabled")
		w.end()
	case "hotkeys":
		s.workLeft = 0 // it looks at every slot
		e.hotKeyStats(w)
	case "health":
		if e.Health == nil {
			s.line(wire.ErrUnknown)
		} else {
			e.healthStats(w, grantOf(s))
		}
	case "activity":
		s.beginSurvey()
	case "conns":
		e.listenerConns(w)
		s.start(new(connList))
	case "node":
		e.nodeStats(w)
	case "users":
		s.start(new(userList))
	case "quotas":
		s.start(new(quotaList))
	case "slowlog":
		s.start(&slowList{below: math.MaxInt})
	case "detail":
		s.detailStats()
	case "cachedump":
		s.beginCacheDump()
	default:
		s.line(wire.ErrUnknown)
	}
}

// tableStats answers with the rows that put derives from the statistics of the backend.
func (s *Session) tableStats(kind backend.Kind, put func(w rows, q *backend.Query, b baseline)) {
	b := s.env.stats.loadBaseline()
	s.query(backend.Query{Kind: kind}, func(q *backend.Query) {
		if q.OldestAccess != 0 {
			s.workLeft = 0 // finding it reads two pages of every stripe
		}
		w := s.rows()
		put(w, q, b)
		w.end()
	})
}

// setupStats reports what a new server needs for the data. An archiver asks for it, and may lack the read right.
func (e *env) setupStats(w rows, q *backend.Query, _ baseline) {
	w.stat("used_bytes", q.Stats.Live+q.Stats.IndexBytes+q.Stats.Locks.MessageMemory)
	w.stat("maxbytes", q.Stats.Limit)
	w.stat("item_size_max", e.MaxItemSize)
	w.stat("eviction_policy", q.Stats.Eviction.String())
	w.stat("short_touches", yesNo(e.ShortTouches))
}

func (e *env) generalStats(w rows, q *backend.Query, b baseline) {
	e.eachStat(q, w.stat, func(name string, n uint64) { w.stat(name, n-b[name]) })
}

// eachStat reports the general statistics: to counter those that "stats reset" clears, and to
// value the others.
func (e *env) eachStat(q *backend.Query, value func(name string, v any), counter func(name string, n uint64)) {
	now, t := time.Now(), &q.Stats
	value("pid", os.Getpid())
	value("uptime", int64(now.Sub(e.stats.Started).Seconds()))
	value("time", now.Unix())
	value("version", protocolVersion)
	value("pointer_size", strconv.IntSize)
	if user, system, ok := rusage.CPU(); ok {
		value("rusage_user", fmt.Sprintf("%.6f", user.Seconds()))
		value("rusage_system", fmt.Sprintf("%.6f", system.Seconds()))
	}
	value("max_connections", e.Gate.MaxConns())
	value("curr_connections", e.Gate.Conns())
	counter("total_connections", e.Gate.Accepted.Load())
	counter("rejected_connections", e.Gate.Rejected.Load()+e.Gate.UserRejected.Load()+e.Gate.Barred.Load())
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
	value("ordered_bytes", t.OrderBytes)
	value("stamp_bytes", t.NoteBytes)
	value("buffer_bytes", e.Buffers.Used())
	value("buffer_limit", e.Buffers.Limit())
	value("buffer_waiters", e.Buffers.Waiters())
	counter("buffer_waits", e.Gate.BufferWaits.Load())
	for reason := admission.StallRequest; reason <= admission.StallWait; reason++ {
		counter(admission.ReclaimNames[reason], e.Gate.Reclaimed[reason].Load())
	}
	value("watchers", e.stats.Watchers.Load())
	counter("slow_watchers", e.stats.SlowWatchers.Load())
	value("curr_messages", t.Locks.Messages)
	value("delayed_messages", t.Locks.Delayed)
	value("message_memory", t.Locks.MessageMemory)
	value("result_bytes", t.Locks.ResultBytes)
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
	counter("mailbox_refusals", t.FullMailboxes)
	counter("deliveries", t.Deliveries)
	counter("redeliveries", t.Redeliveries)
	counter("dropped_writes", e.Gate.Dropped.Load())
	counter("stamp_refusals", t.RefusedStamps)
	counter("slow_requests", e.stats.Slow.Requests.Load())
	counter("auth_cmds", e.Gate.Logins.Load())
	counter("auth_errors", e.Gate.LoginFailures.Load())
	counter("auth_timeouts", e.Gate.LoginTimeouts.Load())
	counter("denied_requests", e.Gate.Denied.Load())
	counter("ssl_handshake_errors", e.Gate.HandshakeErrors.Load())
}

// settingsStats tells the limits by the names that memcached has for them.
func (e *env) settingsStats(w rows, q *backend.Query, listener endpoint.Protocol) {
	evictions := "off"
	if e.Cache && !e.NoEviction || q.Stats.Eviction != store.EvictNone {
		evictions = "on"
	}
	w.stat("maxbytes", q.Stats.Limit)
	w.stat("maxconns", e.Gate.MaxConns())
	e.listenerStats(w)
	w.stat("verbosity", verbosity(e.Logger))
	w.stat("evictions", evictions)
	w.stat("eviction_policy", q.Stats.Eviction.String())
	w.stat("shutdown_command", "no")
	w.stat("num_threads", e.Threads)
	w.stat("stat_key_prefix", prefixDelimiter)
	w.stat("detail_enabled", yesNo(e.stats.detail.on.Load()))
	w.stat("reqs_per_event", workPerTurn)
	w.stat("cas_enabled", "yes")
	if backlog, err := listenBacklog(); err == nil {
		w.stat("tcp_backlog", backlog)
	}
	w.stat("binding_protocol", listener)
	w.stat("auth_enabled_sasl", yesNo(e.Guard.HasUsers()))
	w.stat("auth_enabled_ascii", yesNo(e.Guard.HasUsers()))
	w.stat("item_size_max", e.MaxItemSize)
	w.stat("maxconns_fast", "yes")
	w.stat("idle_timeout", int64(e.IdleTimeout.Seconds()))
	w.stat("flush_enabled", yesNo(!e.DisableFlush && !e.DisableFlushAll))
	w.stat("dump_enabled", yesNo(!e.DisableDump))
	w.stat("short_touches", yesNo(e.ShortTouches))
	w.stat("max_backup_age", int64(e.backupRecord().Limit().Seconds()))
	w.stat("hash_algorithm", "maphash")
	w.stat("read_buf_mem_limit", e.Buffers.Limit())
	w.stat("track_sizes", "no")
	w.stat("inline_ascii_response", "no")
	w.stat("drop_privileges", "no")
	w.stat("proxy_enabled", "no")
	w.stat("client_flags_size", 4)
	e.tlsStats(w)
	w.stat("memory_file", cmp.Or(escapeIfUnsafe(e.CacheFile), "NULL"))
	if q.SSD != nil {
		w.stat("ext_item_size", q.SSD.MinValue)
		w.stat("ext_wbuf_size", q.SSD.WriteBuffer)
	}
	w.stat("slow_threshold_us", e.stats.SlowThreshold.Microseconds())
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// listenerStats describes the memcache listeners. NULL is memcached's word for none.
func (e *env) listenerStats(w rows) {
	port, socket := 0, "NULL"
	var mode os.FileMode
	var interfaces []string
	for _, l := range e.listeners() {
		if l.dialect != wire.Memcache {
			continue
		}
		switch a := l.addr.(type) {
		case *net.TCPAddr:
			interfaces = append(interfaces, a.String())
			if port == 0 {
				port = a.Port
			}
		case *net.UnixAddr:
			socket, mode = escapeIfUnsafe(a.Name), l.mode
		}
	}
	if interfaces == nil {
		interfaces = []string{"NULL"}
	}
	w.stat("tcpport", port)
	w.stat("udpport", 0)
	w.stat("inter", strings.Join(interfaces, ","))
	w.stat("domain_socket", socket)
	w.stat("umask", fmt.Sprintf("%o", mode))
}

// itemsStats tells of the one class that all items are in.
func (e *env) itemsStats(w rows, q *backend.Query, b baseline) {
	t := &q.Stats
	w.stat("items:1:number", t.Items)
	if q.OldestAccess != 0 {
		w.stat("items:1:age", max(0, e.now()/1000-q.OldestAccess/1000))
	}
	w.stat("items:1:mem_requested", t.Live)
	w.stat("items:1:evicted", t.Evictions-b["evictions"])
	w.stat("items:1:evicted_nonzero", t.EvictedExpiring-b["evicted_nonzero"])
	w.stat("items:1:evicted_time", t.EvictedIdle)
	w.stat("items:1:outofmemory", t.Refused+e.Gate.NoMemory.Load()-b["store_no_memory"])
	w.stat("items:1:reclaimed", t.Reclaimed-b["reclaimed"])
	w.stat("items:1:expired_unfetched", t.ExpiredUnfetched-b["expired_unfetched"])
	w.stat("items:1:evicted_unfetched", t.EvictedUnfetched-b["evicted_unfetched"])
}

// slabsStats describes the memory as one class, whose chunk is an item of average size.
func (e *env) slabsStats(w rows, q *backend.Query, b baseline) {
	t := &q.Stats
	if t.Items > 0 {
		size := max(1, t.Live/t.Items)
		w.stat("1:chunk_size", size)
		w.stat("1:total_pages", (t.Bytes-t.IndexBytes)/store.PageSize)
		w.stat("1:total_chunks", t.Items+t.Free/size)
		w.stat("1:free_chunks", t.Free/size)
	}
	w.stat("1:used_chunks", t.Items)
	e.eachRequestStat(t, func(name string, n uint64) {
		if strings.HasSuffix(name, "_hits") || name == "cmd_set" || name == "cas_badval" {
			w.stat("1:"+name, n-b[name])
		}
	})
	w.stat("active_slabs", 1)
	w.stat("total_malloced", t.Bytes)
}
