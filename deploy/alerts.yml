# Alerting rules for Prometheus. Each description says what to do; docs/ is WeensyDB's manual.
groups:
  - name: weensydb
    rules:
      - alert: WeensyDBDown
        expr: up{job="weensydb"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape the server.
          description: Read the server log.

      - alert: WeensyDBNotReady
        expr: weensydb_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The server is not ready for requests.
          description: Read the server log.

      - alert: WeensyDBStorageFailed
        expr: weensydb_wal_failed == 1
        labels: {severity: critical}
        annotations:
          summary: The write-ahead log has failed, and the server is stopping.
          description: Check the disk. See docs/troubleshooting.md#a-disk-died

      - alert: WeensyDBDiskFull
        expr: weensydb_wal_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The write-ahead log is out of disk space.
          description: Free disk space. See docs/troubleshooting.md#a-disk-is-full

      - alert: WeensyDBSnapshotsFailing
        expr: weensydb_snapshot_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Snapshots fail, so the write-ahead log is not truncated.
          description: The server log gives the cause, such as a full disk. See docs/troubleshooting.md#a-disk-is-full

      - alert: WeensyDBBackupOverdue
        # The limit suits a daily backup. A database that has never had one lacks the metric.
        expr: time() - weensydb_last_backup_timestamp_seconds > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The last verified backup is more than 26 hours old.
          description: Find out why the scheduled backup fails. See docs/troubleshooting.md#backups-fail

      - alert: WeensyDBSlowFsync
        expr: histogram_quantile(0.99, rate(weensydb_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The 99th percentile of fsync exceeds 100 ms.
          description: Check the disk. See docs/troubleshooting.md#requests-are-slow

      - alert: WeensyDBSlowRequests
        expr: histogram_quantile(0.95, sum without (kind) (rate(weensydb_request_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of requests take over 100 ms.
          description: Run 'weensydb top'. See docs/troubleshooting.md#requests-are-slow

      - alert: WeensyDBMemoryNearlyFull
        # A cache, which is normally full, has no write-ahead log. A database that evicts is also
        # normally full, and has a health condition if too little of its data can be evicted.
        expr: >-
          weensydb_memory_free_bytes / weensydb_memory_limit_bytes < 0.1 and weensydb_wal_position
          unless ignoring(policy) (
            weensydb_eviction_policy{policy="none"} == 0
            unless ignoring(policy, condition) weensydb_health_condition{condition=~"memory_low|memory_full"} == 1
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Less than 10% of the memory is free. A full database refuses writes.
          description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full

      - alert: WeensyDBWritesRefused
        expr: increase(weensydb_refused_writes_total{reason="no_memory"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Writes are refused for lack of memory.
          description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full

      - alert: WeensyDBQuotaNearlyFull
        expr: weensydb_quota_fullest_ratio > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Data that cannot be evicted takes more than 90% of a quota.
          description: To find the prefix, run 'weensydb stats quotas --each'. See docs/troubleshooting.md#memory-is-full

      - alert: WeensyDBQuotaFull
        expr: increase(weensydb_refused_writes_total{reason="quota"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Writes to a prefix are refused because its quota is full.
          description: To find the prefix, run 'weensydb stats quotas --each'. See docs/troubleshooting.md#memory-is-full

      - alert: WeensyDBBacklogOld
        # Mailboxes whose names end in :dead do not count.
        expr: weensydb_mailbox_oldest_age_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A message has been ready for over 15 minutes, and no worker has taken it.
          description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up

      - alert: WeensyDBJobsFailing
        # The time begins with the third attempt of a job. It ends when a first attempt succeeds, or no retry is left.
        expr: weensydb_mailbox_failing_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: A mailbox has retried jobs for over 15 minutes, and no first attempt has succeeded.
          description: Run 'weensydb mailboxes --retrying', and read the logs of the workers. See docs/troubleshooting.md#jobs-keep-failing

      - alert: WeensyDBMailboxNearlyFull
        expr: weensydb_mailbox_fullest_ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A mailbox has reached more than 80% of its limit.
          description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up

      - alert: WeensyDBMailboxFull
        expr: increase(weensydb_refused_writes_total{reason="mailbox_full"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Sends are refused because a mailbox is full.
          description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up

      - alert: WeensyDBNewDeadLetters
        # It ends an hour after the last one, even if the dead letters are kept.
        expr: weensydb_dead_letters > min_over_time(weensydb_dead_letters[1h])
        labels: {severity: warning}
        annotations:
          summary: Jobs have been moved to a dead-letter mailbox in the last hour.
          description: Read them with 'weensydb peek'. See docs/troubleshooting.md#jobs-pile-up

      - alert: WeensyDBConnectionsNearLimit
        expr: weensydb_connections / weensydb_connections_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 90% of the connections are in use.
          description: Look for leaked connections and slow clients. See docs/operations.md#slow-clients

      - alert: WeensyDBSheddingClients
        expr: sum without (reason) (rate(weensydb_shed_clients_total{reason=~"connection_limit|reclaimed_.*"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Clients are shed for lack of connections or buffer memory.
          description: Look for leaked connections and slow clients. See docs/operations.md#slow-clients

      - alert: WeensyDBPreparedTransactionStuck
        expr: weensydb_prepared_oldest_age_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: A prepared transaction has held its keys for over 5 minutes.
          description: List the transactions with 'weensydb prepared'. See docs/operations.md#stuck-prepared-transactions

      - alert: WeensyDBLoginFailures
        expr: rate(weensydb_login_failures_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 6 logins a minute fail.
          description: Read the server log.

      - alert: WeensyDBCPUSaturated
        expr: weensydb_health_condition{condition="cpu_saturated"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: New connections wait, because the CPU is saturated.
          description: Reduce the load, make clients keep their connections, or add CPU cores.

      - alert: WeensyDBCertificateExpiring
        expr: weensydb_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate expires within 14 days.
          description: Renew the certificate. See docs/maintenance.md#renew-the-certificates

      - alert: WeensyDBReloadFailed
        expr: weensydb_reload_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A reload failed. The previous certificates, users or quotas are still in use.
          description: The server log gives the cause. Correct the file, which the server then reloads.

      - alert: WeensyDBNoLeader
        expr: weensydb_cluster_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node has no leader, so it cannot serve the data of its cluster or shard.
          description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

      - alert: WeensyDBFrequentLeaderChanges
        expr: increase(weensydb_cluster_leader_changes_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: The leader has changed more than 5 times in 15 minutes.
          description: Check the disks and the network, or raise --election-timeout.

      - alert: WeensyDBNodeLagging
        expr: weensydb_cluster_lag_entries > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The node is more than 1,000 entries behind the leader.
          description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

      - alert: WeensyDBNodeSlow
        expr: weensydb_cluster_slow == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node is slow because of its {{ $labels.cause }}.
          description: Run 'weensydb health', and repair or replace the node. See docs/troubleshooting.md#requests-are-slow

      - alert: WeensyDBClockSkew
        expr: abs(weensydb_cluster_clock_skew_seconds) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clocks of the nodes differ by more than 1 second.
          description: Synchronize the clocks.

      - alert: WeensyDBNodeUnprotected
        expr: weensydb_health_condition{condition="node_unprotected"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A node runs without the users or the client CA that other nodes require.
          description: Find the node with 'weensydb health', and restart it with its --auth-file or --tls-client-ca.

      - alert: WeensyDBSettingsDiffer
        expr: weensydb_health_condition{condition=~"users_differ|quotas_differ|policies_differ"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The nodes or shards have different users, quotas or policies.
          description: Find them with 'weensydb cluster status'. See docs/troubleshooting.md#settings-differ

      - alert: WeensyDBShardUnavailable
        # A shard without slots is still joining, and no request needs it.
        expr: weensydb_shard_available == 0 and weensydb_shard_slots > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node cannot reach the leader of a shard, so requests for its keys fail.
          description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

      - alert: WeensyDBMovesStalled
        expr: (weensydb_shard_moving == 1 or weensydb_shard_moves_blocked == 1) unless increase(weensydb_shard_moves_total[15m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Slots should move between shards, but no move completes.
          description: Run 'weensydb cluster status' for the cause, such as a full shard or an open prepared transaction.

  - name: weensydb-proxy
    rules:
      - alert: WeensyDBProxyUnavailable
        expr: up{job="weensydb-proxy"} == 0 or weensydb_proxy_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A proxy is down, or reaches no server.
          description: Read the proxy's log. See docs/proxy.md

      - alert: WeensyDBProxyLosesRequests
        expr: >-
          increase(weensydb_proxy_dropped_writes_total[10m]) > 0
          or increase(weensydb_proxy_closed_clients_total[10m]) > 0
          or increase(weensydb_proxy_rejected_connections_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A proxy has dropped writes, or has closed or refused clients.
          description: Read the proxy's log. See docs/proxy.md

  - name: weensydb-archiver
    rules:
      - alert: WeensyDBArchiveMissing
        # The second part notices a target that has vanished, such as a pod.
        expr: >-
          up{job="weensydb-archiver"} == 0
          or count by (job, namespace) (last_over_time(weensydb_archive_standby[1d])) unless on (job, namespace) up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no metrics of the archiver.
          description: Read the archiver's log. See docs/troubleshooting.md#backups-fail

      - alert: WeensyDBArchiveStalled
        expr: time() - weensydb_archive_restorable_timestamp_seconds > 300
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The last 5 minutes cannot be restored from the archive.
          description: Read the archiver's log. See docs/troubleshooting.md#backups-fail

      - alert: WeensyDBArchiveConflict
        expr: weensydb_archive_conflict == 1
        labels: {severity: critical}
        annotations:
          summary: A copy of the database uses the same archive, so this server is not being archived.
          description: Find the copy's archiver. See docs/backup.md#copies-of-a-server

      - alert: WeensyDBArchiveRetentionFailing
        expr: weensydb_archive_retention_failures > 1
        labels: {severity: warning}
        annotations:
          summary: The archiver cannot delete objects that are older than --keep, so the archive is too large.
          description: Read the archiver's log. It needs the right to delete, and --keep should exceed a bucket's lock.

      - alert: WeensyDBArchiveBaseOverdue
        expr: time() - (weensydb_archive_base_timestamp_seconds > 0) > 3 * weensydb_archive_base_interval_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The archive has missed two bases.
          description: Read the archiver's log. With shards, an open prepared transaction prevents bases.

      - alert: WeensyDBArchiveGap
        expr: time() - weensydb_archive_gap_timestamp_seconds < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: The archive has had a gap in the last 6 hours.
          description: Run 'weensydb archive log' for the cause. The usual remedy is a larger --retain-log.

      - alert: WeensyDBArchiveNewDatabase
        expr: time() - weensydb_archive_new_database_timestamp_seconds < 6 * 3600
        labels: {severity: critical}
        annotations:
          summary: The server has a new database in place of the archived one.
          description: Unless you have restored the server or made it a cluster, it has lost its directory. The archive still has the old database.

      - alert: WeensyDBArchiveClockSkew
        expr: abs(weensydb_archive_clock_difference_seconds) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clocks of the server and the archiver differ by more than 2 seconds.
          description: Synchronize the clocks.

      - alert: WeensyDBArchiveUnverified
        expr: >-
          time() - (weensydb_archive_verified_timestamp_seconds > 0 or weensydb_archive_run_timestamp_seconds > 0)
          > 7 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The archive has not been verified for a week.
          description: Run 'weensydb archive verify', with the key if the archive is encrypted.
