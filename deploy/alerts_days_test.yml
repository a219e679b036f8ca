# As alerts_test.yml, for the rules that span hours or days. Evaluating those every minute would be slow.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  # "bad" has one backup, and restarts after 20 hours. "good" has a second one, and "new" has none.
  - interval: 1h
    input_series:
      - {series: 'weensydb_last_backup_timestamp_seconds{instance="bad"}', values: 60x20 stale 60x7}
      - {series: 'weensydb_last_backup_timestamp_seconds{instance="good"}', values: 60x24 86460x4}
      - {series: 'weensydb_wal_position{instance="new"}', values: 1x29}
    alert_rule_test:
      - alertname: WeensyDBBackupOverdue
        eval_time: 25h
      - alertname: WeensyDBBackupOverdue
        eval_time: 28h
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The last verified backup is more than 26 hours old.
              description: Find out why the scheduled backup fails. See docs/troubleshooting.md#backups-fail

  - interval: 1h
    input_series:
      - {series: 'weensydb_archive_gap_timestamp_seconds{instance="bad"}', values: 0x7 28800x3}
      - {series: 'weensydb_archive_gap_timestamp_seconds{instance="good"}', values: 0x11}
    alert_rule_test:
      - alertname: WeensyDBArchiveGap
        eval_time: 9h
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The archive has had a gap in the last 6 hours.
              description: Run 'weensydb archive log' for the cause. The usual remedy is a larger --retain-log.

  - interval: 1h
    input_series:
      - {series: 'weensydb_archive_new_database_timestamp_seconds{instance="bad"}', values: 0x7 28800x3}
      - {series: 'weensydb_archive_new_database_timestamp_seconds{instance="good"}', values: 0x11}
    alert_rule_test:
      - alertname: WeensyDBArchiveNewDatabase
        eval_time: 9h
        exp_alerts:
          - exp_labels: {instance: bad, severity: critical}
            exp_annotations:
              summary: The server has a new database in place of the archived one.
              description: Unless you have restored the server or made it a cluster, it has lost its directory. The archive still has the old database.

  - interval: 1h
    input_series:
      - {series: 'weensydb_archive_verified_timestamp_seconds{instance="bad"}', values: 0x172}
      - {series: 'weensydb_archive_run_timestamp_seconds{instance="bad"}', values: 1x172}
      - {series: 'weensydb_archive_verified_timestamp_seconds{instance="good"}', values: 0x24 86400x147}
      - {series: 'weensydb_archive_run_timestamp_seconds{instance="good"}', values: 1x172}
      - {series: 'weensydb_archive_verified_timestamp_seconds{instance="gap"}', values: 1x172}
      - {series: 'weensydb_archive_run_timestamp_seconds{instance="gap"}', values: 1x24 86400x147}
    alert_rule_test:
      - alertname: WeensyDBArchiveUnverified
        eval_time: 171h
        exp_alerts:
          - exp_labels: {instance: bad, severity: warning}
            exp_annotations:
              summary: The archive has not been verified for a week.
              description: Run 'weensydb archive verify', with the key if the archive is encrypted.
          - exp_labels: {instance: gap, severity: warning}
            exp_annotations:
              summary: The archive has not been verified for a week.
              description: Run 'weensydb archive verify', with the key if the archive is encrypted.
