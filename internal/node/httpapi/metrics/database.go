package metrics

import (
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/store"
)

func (o output) requests(db *counters.DB) {
	s, t := &db.Server, &db.Table
	for command, n := range s.Commands {
		o.counter("commands_total",
			"Requests in any protocol. A get of several keys counts once, and gets and gat count as get. Malformed and denied "+
				"requests count as invalid.",
			n, "command", command)
	}
	for kind, d := range s.Latency {
		o.histogram("request_duration_seconds",
			"Time from the last byte of a request until its reply may be sent. It includes waits for an fsync, a held key and "+
				"buffer memory, but not for a lock or a message. Each request of a pipelined batch counts with the time of the "+
				"whole batch. The kind is read, write, coordination (locks and mailboxes) or other.",
			d, "kind", kind)
	}
	o.counter("slow_requests_total", "Requests that took at least --slow-threshold.", s.SlowRequests)
	for operation, n := range map[string][2]uint64{
		"get": {t.GetHits, t.GetMisses}, "delete": {t.DeleteHits, t.DeleteMisses}, "touch": {t.TouchHits, t.TouchMisses},
		"incr": {t.IncrHits, t.IncrMisses}, "decr": {t.DecrHits, t.DecrMisses}, "cas": {t.CASHits, t.CASMisses},
	} {
		o.counter("hits_total", "Keys that were found by get, delete, touch, incr, decr or cas.", n[0], "operation", operation)
		o.counter("misses_total", "Keys that were not found by get, delete, touch, incr, decr or cas.", n[1], "operation", operation)
	}
	o.counter("cas_conflicts_total",
		"Compare-and-swap requests whose token or value did not match. They are neither hits nor misses.",
		t.CASBad)
	o.counter("dropped_writes_total",
		"Writes that were refused in an overload, and writes without a reply that an outage may have lost.",
		s.DroppedWrites)
	for reason, n := range map[string]uint64{
		"too_large": s.TooLarge, "no_memory": s.NoMemory + t.Refused - t.RefusedByQuota, "quota": t.RefusedByQuota,
		"mailbox_full": t.FullMailboxes,
	} {
		o.counter("refused_writes_total",
			"Refused writes, by reason: too_large, quota, mailbox_full or no_memory. The last includes refusals under the "+
				"health condition request_ids_full.",
			n, "reason", reason)
	}
}

func (o output) memory(db *counters.DB) {
	s, t := &db.Server, &db.Table
	o.gauge("memory_limit_bytes",
		"The limit of --memory, for items and connection buffers together, or that of 'weensydb memcached -m', for items "+
			"only.",
		t.Limit)
	o.gauge("memory_allocated_bytes", "Memory in the pages of items and their index.", t.Bytes)
	o.gauge("memory_free_bytes",
		"Memory left for new items. Near 0, the server evicts or refuses writes, unless expired or deleted items free "+
			"some.",
		t.Free)
	o.gauge("items", "Items stored now.", t.Items)
	o.gauge("item_bytes", "Memory used by items, including their headers.", t.Live)
	o.counter("stored_items_total", "Items stored.", t.Stored)
	o.counter("evictions_total", "Items evicted to free memory. In a cluster, only leaders count them.", t.Evictions)
	for _, policy := range []store.Eviction{store.EvictNone, store.EvictExpiring, store.EvictAny} {
		o.flag("eviction_policy", "1 for the policy that says which items are evicted when memory is full.", t.Eviction == policy, "policy", policy.String())
	}
	o.counter("expired_items_total", "Expired or flushed items whose memory was freed.", t.Expired+t.Flushed+t.Reclaimed)
	o.gauge("buffer_bytes", "Memory in use in the connection buffers.", s.BufferBytes)
	o.gauge("buffer_limit_bytes", "Size of the connection buffers.", s.BufferLimit)
	o.gauge("buffer_waiters", "Requests waiting for buffer memory.", s.BufferWaiters)
}

func (o output) connections(s *counters.Server) {
	o.gauge("connections", "Open client connections.", s.Connections)
	o.gauge("connections_limit", "Maximum number of client connections (--max-conns).", s.MaxConnections)
	o.counter("accepted_connections_total", "Connections accepted on any listener, including health checks.", s.Accepted)
	for reason, n := range s.Shed {
		o.counter("shed_clients_total",
			"Clients that the server refused, disconnected or interrupted, by reason: connection_limit, user_limit "+
				"(--max-conns-per-user), not_allowed, timeout, login_timeout or silent (no request). Memory taken from stalled "+
				"clients counts as reclaimed_requests, reclaimed_replies, reclaimed_transactions or reclaimed_waits.",
			n, "reason", reason)
	}
	o.counter("received_bytes_total", "Bytes received on all client listeners, after decryption.", s.BytesRead)
	o.counter("sent_bytes_total", "Bytes sent on all client listeners, before encryption.", s.BytesWritten)
	o.gauge("watchers", "Watches in progress on the text listeners and in the RPC API.", s.Watchers)
	o.counter("slow_watchers_total", "Watchers that were disconnected because they fell too far behind.", s.SlowWatchers)
	o.counter("logins_total", "Login attempts with a password. Each HTTP request with a password is one.", s.Logins)
	o.counter("login_failures_total", "Login attempts that failed.", s.LoginFailures)
	o.counter("denied_requests_total", "Requests refused by access control, including HTTP requests.", s.Denied)
	o.counter("tls_handshake_errors_total", "TLS handshakes that failed, on any listener.", s.HandshakeErrors)
}

func (o output) log(l *counters.Log) {
	o.gauge("wal_position",
		"Position (log sequence number) of the newest record in the write-ahead log. It can jump at a restart.",
		int64(l.Position))
	o.counter("wal_written_bytes_total", "Bytes written to the write-ahead log.", l.Written)
	o.gauge("wal_since_snapshot_bytes",
		"Bytes of the write-ahead log that recovery would replay after the newest snapshot.",
		l.SinceSnapshot)
	o.histogram("wal_fsync_duration_seconds", "Time to write and fsync one batch of records.", l.Syncs)
	o.flag("wal_disk_full",
		"1 while the write-ahead log is short of disk space. Writes are refused, at the latest when the current segment "+
			"is used up.",
		l.Full)
	o.flag("wal_failed", "1 after a storage failure. The server then exits, so a scrape rarely sees it.", l.Failed)
	o.counter("snapshots_total", "Snapshots written.", l.Snapshots)
	o.counter("snapshot_failures_total", "Snapshots that could not be written.", l.SnapshotFailures)
	o.flag("snapshot_failed", "1 if the last attempt to write a snapshot failed.", l.SnapshotFailed)
	o.gauge("snapshot_size_bytes", "Size of the newest snapshot.", l.SnapshotBytes)
	o.float("snapshot_duration_seconds",
		"Time that the last successful snapshot took, or 0 before this process has written one.",
		l.SnapshotTook.Seconds())
	if l.LastBackup != 0 {
		o.float("last_backup_timestamp_seconds",
			"When 'weensydb backup' last verified a backup, by the server's clock. It is absent before the first one. With "+
				"shards, only the nodes of shard 0 have it.",
			float64(l.LastBackup)/1000)
	}
}

func (o output) coordination(db *counters.DB) {
	t := &db.Table
	o.gauge("locks", "Locks held. The names of one lockall count once.", int64(t.Locks.Grants))
	o.gauge("waiters", "Requests waiting for a lock or a message.", int64(t.Locks.Waiters))
	o.gauge("mailboxes", "Mailboxes with a message or a waiter.", int64(t.Locks.Mailboxes))
	o.gauge("messages", "Messages in all mailboxes, including leased and delayed ones.", int64(t.Locks.Messages))
	o.gauge("delayed_messages", "Messages whose delay has not ended.", int64(t.Locks.Delayed))
	o.gauge("message_bytes", "Size of the messages in all mailboxes.", t.Locks.MessageBytes)
	o.gauge("message_memory_bytes", "Memory that messages count against the limit, with overhead.", t.Locks.MessageMemory)
	o.counter("deliveries_total", "Messages that workers have leased. In a cluster, only leaders count them.", t.Deliveries)
	o.counter("redeliveries_total", "Deliveries of messages of which an attempt has failed.", t.Redeliveries)
	o.gauge("prepared_transactions", "Transactions that are prepared and not yet committed or aborted.", int64(t.Prepared))
	age := int64(0)
	if t.PreparedSince != 0 {
		age = max(0, db.Now-t.PreparedSince)
	}
	o.float("prepared_oldest_age_seconds", "Age of the oldest prepared transaction, or 0.", float64(age)/1000)
}
