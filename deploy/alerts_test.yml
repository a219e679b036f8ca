# Run with: promtool test rules alerts_test.yml
# In each test, the instance "bad" must raise the alert and the instance "good" must not.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="bad",job="weensydb"}', values: 0x30}
      - {series: 'up{instance="good",job="weensydb"}', values: 1 0 1x28}
    alert_rule_test:
      - alertname: WeensyDBDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical, job: weensydb}
            exp_annotations:
              summary: Prometheus cannot scrape the server.
              description: Read the server log.

  - interval: 1m
    input_series:
      - {series: 'weensydb_ready{instance="bad"}', values: 0x30}
      - {series: 'weensydb_ready{instance="good"}', values: 0x10 1x20}
    alert_rule_test:
      - alertname: WeensyDBNotReady
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The server is not ready for requests.
              description: Read the server log.

  - interval: 1m
    input_series:
      - {series: 'weensydb_wal_failed{instance="bad"}', values: 0x19 1}
      - {series: 'weensydb_wal_failed{instance="good"}', values: 0x30}
    alert_rule_test:
      - alertname: WeensyDBStorageFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: The write-ahead log has failed, and the server is stopping.
              description: Check the disk. See docs/troubleshooting.md#a-disk-died

  - interval: 1m
    input_series:
      - {series: 'weensydb_wal_disk_full{instance="bad"}', values: 1x30}
      - {series: 'weensydb_wal_disk_full{instance="good"}', values: 0x30}
    alert_rule_test:
      - alertname: WeensyDBDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: The write-ahead log is out of disk space.
              description: Free disk space. See docs/troubleshooting.md#a-disk-is-full

  - interval: 1m
    input_series:
      - {series: 'weensydb_snapshot_failed{instance="bad"}', values: 1x30}
      - {series: 'weensydb_snapshot_failed{instance="good"}', values: 0x10 1x20}
    alert_rule_test:
      - alertname: WeensyDBSnapshotsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: Snapshots fail, so the write-ahead log is not truncated.
              description: The server log gives the cause, such as a full disk. See docs/troubleshooting.md#a-disk-is-full

  - interval: 1m
    input_series:
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="bad",le="0.1"}', values: 0+900x30}
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="bad",le="0.25"}', values: 0+1000x30}
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="bad",le="+Inf"}', values: 0+1000x30}
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="good",le="0.1"}', values: 0+995x30}
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="good",le="0.25"}', values: 0+1000x30}
      - {series: 'weensydb_wal_fsync_duration_seconds_bucket{instance="good",le="+Inf"}', values: 0+1000x30}
    alert_rule_test:
      - alertname: WeensyDBSlowFsync
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The 99th percentile of fsync exceeds 100 ms.
              description: Check the disk. See docs/troubleshooting.md#requests-are-slow

  - interval: 1m
    input_series:
      - {series: 'weensydb_request_duration_seconds_bucket{instance="bad",kind="read",le="0.1"}', values: 0+900x30}
      - {series: 'weensydb_request_duration_seconds_bucket{instance="bad",kind="read",le="0.25"}', values: 0+1000x30}
      - {series: 'weensydb_request_duration_seconds_bucket{instance="bad",kind="read",le="+Inf"}', values: 0+1000x30}
      - {series: 'weensydb_request_duration_seconds_bucket{instance="good",kind="read",le="0.1"}', values: 0+990x30}
      - {series: 'weensydb_request_duration_seconds_bucket{instance="good",kind="read",le="0.25"}', values: 0+1000x30}
      - {series: 'weensydb_request_duration_seconds_bucket{instance="good",kind="read",le="+Inf"}', values: 0+1000x30}
    alert_rule_test:
      - alertname: WeensyDBSlowRequests
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: More than 5% of requests take over 100 ms.
              description: Run 'weensydb top'. See docs/troubleshooting.md#requests-are-slow

  - interval: 1m
    input_series:
      - {series: 'weensydb_memory_free_bytes{instance="bad"}', values: 5x30}
      - {series: 'weensydb_memory_limit_bytes{instance="bad"}', values: 100x30}
      - {series: 'weensydb_wal_position{instance="bad"}', values: 0x30}
      - {series: 'weensydb_memory_free_bytes{instance="good"}', values: 0x30}
      - {series: 'weensydb_memory_limit_bytes{instance="good"}', values: 100x30}
      - {series: 'weensydb_memory_free_bytes{instance="evicts"}', values: 5x30}
      - {series: 'weensydb_memory_limit_bytes{instance="evicts"}', values: 100x30}
      - {series: 'weensydb_wal_position{instance="evicts"}', values: 0x30}
      - {series: 'weensydb_eviction_policy{instance="evicts",policy="none"}', values: 0x30}
      - {series: 'weensydb_health_condition{instance="evicts",condition="memory_low"}', values: 0x30}
      - {series: 'weensydb_memory_free_bytes{instance="pinned"}', values: 5x30}
      - {series: 'weensydb_memory_limit_bytes{instance="pinned"}', values: 100x30}
      - {series: 'weensydb_wal_position{instance="pinned"}', values: 0x30}
      - {series: 'weensydb_eviction_policy{instance="pinned",policy="none"}', values: 0x30}
      - {series: 'weensydb_health_condition{instance="pinned",condition="memory_low"}', values: 1x30}
      - {series: 'weensydb_memory_free_bytes{instance="refuses"}', values: 5x30}
      - {series: 'weensydb_memory_limit_bytes{instance="refuses"}', values: 100x30}
      - {series: 'weensydb_wal_position{instance="refuses"}', values: 0x30}
      - {series: 'weensydb_eviction_policy{instance="refuses",policy="none"}', values: 1x30}
      - {series: 'weensydb_health_condition{instance="refuses",condition="memory_low"}', values: 0x30}
    alert_rule_test:
      - alertname: WeensyDBMemoryNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: Less than 10% of the memory is free. A full database refuses writes.
              description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full
          - exp_labels: {instance: pinned, severity: warning}
            exp_annotations:
              summary: Less than 10% of the memory is free. A full database refuses writes.
              description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full
          - exp_labels: {instance: refuses, severity: warning}
            exp_annotations:
              summary: Less than 10% of the memory is free. A full database refuses writes.
              description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full

  - interval: 1m
    input_series:
      - {series: 'weensydb_refused_writes_total{instance="bad",reason="no_memory"}', values: 0+1x30}
      - {series: 'weensydb_refused_writes_total{instance="good",reason="too_large"}', values: 0+1x30}
      - {series: 'weensydb_refused_writes_total{instance="shared",reason="quota"}', values: 0+1x30}
      - {series: 'weensydb_quota_fullest_ratio{instance="shared"}', values: 0.95x30}
      - {series: 'weensydb_quota_fullest_ratio{instance="good"}', values: 0.85x30}
    alert_rule_test:
      - alertname: WeensyDBQuotaNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: shared, severity: warning}
            exp_annotations:
              summary: Data that cannot be evicted takes more than 90% of a quota.
              description: To find the prefix, run 'weensydb stats quotas --each'. See docs/troubleshooting.md#memory-is-full
      - alertname: WeensyDBQuotaFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: shared, severity: critical, reason: quota}
            exp_annotations:
              summary: Writes to a prefix are refused because its quota is full.
              description: To find the prefix, run 'weensydb stats quotas --each'. See docs/troubleshooting.md#memory-is-full
      - alertname: WeensyDBWritesRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical, reason: no_memory}
            exp_annotations:
              summary: Writes are refused for lack of memory.
              description: Run 'weensydb health', and find the largest prefix with 'weensydb keys --summary'. See docs/troubleshooting.md#memory-is-full

  - interval: 1m
    input_series:
      - {series: 'weensydb_mailbox_oldest_age_seconds{instance="bad"}', values: 600+60x30}
      - {series: 'weensydb_mailbox_oldest_age_seconds{instance="good"}', values: 0+60x18 0x12}
      - {series: 'weensydb_mailbox_failing_seconds{instance="bad"}', values: 0+60x30}
      - {series: 'weensydb_mailbox_failing_seconds{instance="good"}', values: 0+60x10 0+60x19}
      - {series: 'weensydb_mailbox_fullest_ratio{instance="bad"}', values: 0.85x30}
      - {series: 'weensydb_mailbox_fullest_ratio{instance="good"}', values: 0.75x18 0.99x12}
      - {series: 'weensydb_refused_writes_total{instance="bad",reason="mailbox_full"}', values: 0+1x30}
      - {series: 'weensydb_refused_writes_total{instance="good",reason="mailbox_full"}', values: 7x30}
      - {series: 'weensydb_dead_letters{instance="bad"}', values: 5x10 6x80}
      - {series: 'weensydb_dead_letters{instance="good"}', values: 5x10 3x80}
      - {series: 'weensydb_dead_letters{instance="new leader"}', values: _x10 5x80}
    alert_rule_test:
      - alertname: WeensyDBBacklogOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: A message has been ready for over 15 minutes, and no worker has taken it.
              description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up
      - alertname: WeensyDBJobsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: A mailbox has retried jobs for over 15 minutes, and no first attempt has succeeded.
              description: Run 'weensydb mailboxes --retrying', and read the logs of the workers. See docs/troubleshooting.md#jobs-keep-failing
      - alertname: WeensyDBMailboxNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: A mailbox has reached more than 80% of its limit.
              description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up
      - alertname: WeensyDBMailboxFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical, reason: mailbox_full}
            exp_annotations:
              summary: Sends are refused because a mailbox is full.
              description: Run 'weensydb mailboxes --long', and check the workers. See docs/troubleshooting.md#jobs-pile-up
      - alertname: WeensyDBNewDeadLetters
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: Jobs have been moved to a dead-letter mailbox in the last hour.
              description: Read them with 'weensydb peek'. See docs/troubleshooting.md#jobs-pile-up
      - {alertname: WeensyDBNewDeadLetters, eval_time: 75m, exp_alerts: []}
      - {alertname: WeensyDBWritesRefused, eval_time: 20m, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'weensydb_connections{instance="bad"}', values: 95x30}
      - {series: 'weensydb_connections_limit{instance="bad"}', values: 100x30}
      - {series: 'weensydb_connections{instance="good"}', values: 85x30}
      - {series: 'weensydb_connections_limit{instance="good"}', values: 100x30}
    alert_rule_test:
      - alertname: WeensyDBConnectionsNearLimit
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: More than 90% of the connections are in use.
              description: Look for leaked connections and slow clients. See docs/operations.md#slow-clients

  - interval: 1m
    input_series:
      - {series: 'weensydb_shed_clients_total{instance="bad",reason="reclaimed_replies"}', values: 0+1x30}
      - {series: 'weensydb_shed_clients_total{instance="good",reason="timeout"}', values: 0+1x30}
    alert_rule_test:
      - alertname: WeensyDBSheddingClients
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: Clients are shed for lack of connections or buffer memory.
              description: Look for leaked connections and slow clients. See docs/operations.md#slow-clients

  - interval: 1m
    input_series:
      - {series: 'weensydb_proxy_ready{instance="bad"}', values: 0x30}
      - {series: 'weensydb_proxy_ready{instance="good"}', values: 1x18 0 1x10}
      - {series: 'weensydb_proxy_rejected_connections_total{instance="bad"}', values: 0x15 1x15}
      - {series: 'weensydb_proxy_dropped_writes_total{instance="good"}', values: 0 7x30}
    alert_rule_test:
      - alertname: WeensyDBProxyUnavailable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: A proxy is down, or reaches no server.
              description: Read the proxy's log. See docs/proxy.md
      - alertname: WeensyDBProxyLosesRequests
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: A proxy has dropped writes, or has closed or refused clients.
              description: Read the proxy's log. See docs/proxy.md

  - interval: 1m
    input_series:
      - {series: 'weensydb_prepared_oldest_age_seconds{instance="bad"}', values: 0+60x30}
      - {series: 'weensydb_prepared_oldest_age_seconds{instance="good"}', values: 2x30}
    alert_rule_test:
      - alertname: WeensyDBPreparedTransactionStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: A prepared transaction has held its keys for over 5 minutes.
              description: List the transactions with 'weensydb prepared'. See docs/operations.md#stuck-prepared-transactions

  - interval: 1m
    input_series:
      - {series: 'weensydb_login_failures_total{instance="bad"}', values: 0+10x30}
      - {series: 'weensydb_login_failures_total{instance="good"}', values: 0+1x30}
    alert_rule_test:
      - alertname: WeensyDBLoginFailures
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: More than 6 logins a minute fail.
              description: Read the server log.

  - interval: 1m
    input_series:
      - {series: 'weensydb_tls_certificate_expiry_timestamp_seconds{instance="bad"}', values: 1000000x30}
      - {series: 'weensydb_tls_certificate_expiry_timestamp_seconds{instance="good"}', values: 2000000x30}
    alert_rule_test:
      - alertname: WeensyDBCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The TLS certificate expires within 14 days.
              description: Renew the certificate. See docs/maintenance.md#renew-the-certificates

  - interval: 1m
    input_series:
      - {series: 'weensydb_reload_failed{instance="bad"}', values: 1x30}
      - {series: 'weensydb_reload_failed{instance="good"}', values: 1x3 0x27}
    alert_rule_test:
      - alertname: WeensyDBReloadFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: A reload failed. The previous certificates, users or quotas are still in use.
              description: The server log gives the cause. Correct the file, which the server then reloads.

  - interval: 1m
    input_series:
      - {series: 'weensydb_cluster_has_leader{instance="bad"}', values: 1x10 0x20}
      - {series: 'weensydb_cluster_has_leader{instance="good"}', values: 1x19 0 1x10}
    alert_rule_test:
      - alertname: WeensyDBNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: The node has no leader, so it cannot serve the data of its cluster or shard.
              description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

  - interval: 1m
    input_series:
      - {series: 'weensydb_cluster_leader_changes_total{instance="bad"}', values: 0+1x30}
      - {series: 'weensydb_cluster_leader_changes_total{instance="good"}', values: 1x10 2 3 4x18}
    alert_rule_test:
      - alertname: WeensyDBFrequentLeaderChanges
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The leader has changed more than 5 times in 15 minutes.
              description: Check the disks and the network, or raise --election-timeout.

  - interval: 1m
    input_series:
      - {series: 'weensydb_cluster_lag_entries{instance="bad"}', values: 5000x30}
      - {series: 'weensydb_cluster_lag_entries{instance="good"}', values: 3x15 5000x15}
    alert_rule_test:
      - alertname: WeensyDBNodeLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The node is more than 1,000 entries behind the leader.
              description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

  - interval: 1m
    input_series:
      - {series: 'weensydb_cluster_clock_skew_seconds{instance="bad"}', values: -2x30}
      - {series: 'weensydb_cluster_clock_skew_seconds{instance="good"}', values: 0.2x30}
    alert_rule_test:
      - alertname: WeensyDBClockSkew
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The clocks of the nodes differ by more than 1 second.
              description: Synchronize the clocks.

  - interval: 1m
    input_series:
      - {series: 'weensydb_cluster_slow{instance="bad",cause="disk"}', values: 1x10}
      - {series: 'weensydb_cluster_slow{instance="bad",cause="cpu"}', values: 0x10}
      - {series: 'weensydb_cluster_slow{instance="brief",cause="network"}', values: 0x4 1 0x5}
    alert_rule_test:
      - alertname: WeensyDBNodeSlow
        eval_time: 5m
        exp_alerts:
          - exp_labels: {instance: bad, cause: disk, severity: warning}
            exp_annotations:
              summary: The node is slow because of its disk.
              description: Run 'weensydb health', and repair or replace the node. See docs/troubleshooting.md#requests-are-slow

  - interval: 1m
    input_series:
      - {series: 'weensydb_health_condition{instance="bad",condition="node_unprotected"}', values: 1x10}
      - {series: 'weensydb_health_condition{instance="good",condition="node_unprotected"}', values: 0x10}
    alert_rule_test:
      - alertname: WeensyDBNodeUnprotected
        eval_time: 5m
        exp_alerts:
          - exp_labels: {instance: bad, condition: node_unprotected, severity: critical}
            exp_annotations:
              summary: A node runs without the users or the client CA that other nodes require.
              description: Find the node with 'weensydb health', and restart it with its --auth-file or --tls-client-ca.

  - interval: 1m
    input_series:
      - {series: 'weensydb_health_condition{instance="bad",condition="users_differ"}', values: 1x10}
      - {series: 'weensydb_health_condition{instance="bad",condition="quotas_differ"}', values: 1x10}
      - {series: 'weensydb_health_condition{instance="bad",condition="policies_differ"}', values: 1x10}
      - {series: 'weensydb_health_condition{instance="rollout",condition="users_differ"}', values: 0x7 1x2}
      - {series: 'weensydb_health_condition{instance="good",condition="users_differ"}', values: 0x10}
    alert_rule_test:
      - alertname: WeensyDBSettingsDiffer
        eval_time: 10m
        exp_alerts:
          - exp_labels: {instance: bad, condition: users_differ, severity: warning}
            exp_annotations:
              summary: The nodes or shards have different users, quotas or policies.
              description: Find them with 'weensydb cluster status'. See docs/troubleshooting.md#settings-differ
          - exp_labels: {instance: bad, condition: quotas_differ, severity: warning}
            exp_annotations:
              summary: The nodes or shards have different users, quotas or policies.
              description: Find them with 'weensydb cluster status'. See docs/troubleshooting.md#settings-differ
          - exp_labels: {instance: bad, condition: policies_differ, severity: warning}
            exp_annotations:
              summary: The nodes or shards have different users, quotas or policies.
              description: Find them with 'weensydb cluster status'. See docs/troubleshooting.md#settings-differ

  - interval: 1m
    input_series:
      - {series: 'weensydb_shard_available{instance="a",shard="0"}', values: 1x19 0 1x10}
      - {series: 'weensydb_shard_available{instance="a",shard="1"}', values: 1x10 0x20}
      - {series: 'weensydb_shard_available{instance="a",shard="2"}', values: 0x30}
      - {series: 'weensydb_shard_slots{instance="a",shard="0"}', values: 8192x30}
      - {series: 'weensydb_shard_slots{instance="a",shard="1"}', values: 8192x30}
      - {series: 'weensydb_shard_slots{instance="a",shard="2"}', values: 0x30}
    alert_rule_test:
      - alertname: WeensyDBShardUnavailable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: a, shard: "1", severity: critical}
            exp_annotations:
              summary: The node cannot reach the leader of a shard, so requests for its keys fail.
              description: Run 'weensydb cluster status'. Restart missing nodes, or repair the network.

  - interval: 1m
    input_series:
      - {series: 'weensydb_shard_moving{instance="bad"}', values: 1x30}
      - {series: 'weensydb_shard_moves_total{instance="bad"}', values: 3x30}
      - {series: 'weensydb_shard_moving{instance="good"}', values: 1x30}
      - {series: 'weensydb_shard_moves_total{instance="good"}', values: 0+1x30}
      - {series: 'weensydb_shard_moving{instance="idle"}', values: 0x30}
      - {series: 'weensydb_shard_moves_total{instance="idle"}', values: 3x30}
    alert_rule_test:
      - alertname: WeensyDBMovesStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: Slots should move between shards, but no move completes.
              description: Run 'weensydb cluster status' for the cause, such as a full shard or an open prepared transaction.

  - interval: 1m
    input_series:
      - {series: 'up{instance="bad",job="weensydb-archiver"}', values: 0x30}
      - {series: 'weensydb_archive_standby{job="weensydb-archiver",namespace="bad"}', values: 0x5 stale}
      - {series: 'weensydb_archive_standby{job="weensydb-archiver",namespace="good",pod="old"}', values: 0x5 stale}
      - {series: 'up{job="weensydb-archiver",namespace="good",pod="new"}', values: _x6 1x24}
    alert_rule_test:
      - alertname: WeensyDBArchiveMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, job: weensydb-archiver, severity: critical}
            exp_annotations:
              summary: Prometheus has no metrics of the archiver.
              description: Read the archiver's log. See docs/troubleshooting.md#backups-fail
          - exp_labels: {namespace: bad, job: weensydb-archiver, severity: critical}
            exp_annotations:
              summary: Prometheus has no metrics of the archiver.
              description: Read the archiver's log. See docs/troubleshooting.md#backups-fail

  - interval: 1m
    input_series:
      - {series: 'weensydb_archive_restorable_timestamp_seconds{instance="bad"}', values: 0+60x10 600x20}
      - {series: 'weensydb_archive_restorable_timestamp_seconds{instance="good"}', values: 0+60x30}
    alert_rule_test:
      - alertname: WeensyDBArchiveStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: The last 5 minutes cannot be restored from the archive.
              description: Read the archiver's log. See docs/troubleshooting.md#backups-fail

  - interval: 1m
    input_series:
      - {series: 'weensydb_archive_base_timestamp_seconds{instance="bad"}', values: 60x60}
      - {series: 'weensydb_archive_base_timestamp_seconds{instance="good"}', values: 60x20 1260x40}
      - {series: 'weensydb_archive_base_interval_seconds{instance="bad"}', values: 600x60}
      - {series: 'weensydb_archive_base_interval_seconds{instance="good"}', values: 600x60}
    alert_rule_test:
      - alertname: WeensyDBArchiveBaseOverdue
        eval_time: 40m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The archive has missed two bases.
              description: Read the archiver's log. With shards, an open prepared transaction prevents bases.

  - interval: 1m
    input_series:
      - {series: 'weensydb_archive_clock_difference_seconds{instance="bad"}', values: -3x30}
      - {series: 'weensydb_archive_clock_difference_seconds{instance="good"}', values: 1x30}
    alert_rule_test:
      - alertname: WeensyDBArchiveClockSkew
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The clocks of the server and the archiver differ by more than 2 seconds.
              description: Synchronize the clocks.

  - interval: 1m
    input_series:
      - {series: 'weensydb_archive_conflict{instance="bad"}', values: 1x30}
      - {series: 'weensydb_archive_conflict{instance="good"}', values: 0x30}
      - {series: 'weensydb_archive_retention_failures{instance="bad"}', values: 2x30}
      - {series: 'weensydb_archive_retention_failures{instance="good"}', values: 1x30}
    alert_rule_test:
      - alertname: WeensyDBArchiveConflict
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: A copy of the database uses the same archive, so this server is not being archived.
              description: Find the copy's archiver. See docs/backup.md#copies-of-a-server
      - alertname: WeensyDBArchiveRetentionFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The archiver cannot delete objects that are older than --keep, so the archive is too large.
              description: Read the archiver's log. It needs the right to delete, and --keep should exceed a bucket's lock.

  - interval: 1m
    input_series:
      - {series: 'weensydb_health_condition{instance="bad",condition="cpu_saturated"}', values: 1x10}
      - {series: 'weensydb_health_condition{instance="good",condition="cpu_saturated"}', values: 0x4 1 0x4}
    alert_rule_test:
      - alertname: WeensyDBCPUSaturated
        eval_time: 5m
        exp_alerts:
          - exp_labels: {instance: bad, condition: cpu_saturated, severity: warning}
            exp_annotations:
              summary: New connections wait, because the CPU is saturated.
              description: Reduce the load, make clients keep their connections, or add CPU cores.
