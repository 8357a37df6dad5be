# Unit tests of alerts.yml. Each case shows an alert silent at one time and firing at a later one.
# Series have one sample per minute.
rule_files:
  - alerts.yml
evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      - series: 'up{job="estafette", instance="a"}'
        values: 1x10 0x50
    alert_rule_test:
      - {alertname: EstafetteNodeDown, eval_time: 12m, exp_alerts: []}
      - alertname: EstafetteNodeDown
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: Prometheus cannot scrape a.
              runbook_url: docs/guides/monitoring.md#estafettenodedown

  - interval: 1m
    input_series:
      - series: 'estafette_cluster_has_quorum{job="estafette", instance="a"}'
        values: 1x10 0x50
    alert_rule_test:
      - {alertname: EstafetteQuorumLost, eval_time: 11m, exp_alerts: []}
      - alertname: EstafetteQuorumLost
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: a cannot reach a quorum, and defers all mail.
              runbook_url: docs/guides/monitoring.md#estafettequorumlost

  - interval: 1m
    input_series:
      - series: 'estafette_raft_has_leader{job="estafette", instance="a", group="shard-0"}'
        values: 1x5 0x50
      - series: 'estafette_cluster_has_quorum{job="estafette", instance="a"}'
        values: 1x5 0x9 1x40
    alert_rule_test:
      - {alertname: EstafetteGroupWithoutLeader, eval_time: 15m, exp_alerts: []}
      - alertname: EstafetteGroupWithoutLeader
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a, group: shard-0}
            exp_annotations:
              summary: a knows no leader of the Raft group shard-0.
              runbook_url: docs/guides/monitoring.md#estafettegroupwithoutleader

  - interval: 1m
    input_series:
      - series: 'estafette_raft_failed_command{job="estafette", instance="a", entry="shard-1:9.0", account="7", state="stalled"}'
        values: _x10 1x50
    alert_rule_test:
      - {alertname: EstafetteReplicaStalled, eval_time: 9m, exp_alerts: []}
      - alertname: EstafetteReplicaStalled
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a, entry: "shard-1:9.0", account: "7", state: stalled}
            exp_annotations:
              summary: a is stalled at the command shard-1:9.0 (account 7).
              runbook_url: docs/guides/monitoring.md#estafettereplicastalled

  - interval: 1m
    input_series:
      - series: 'estafette_raft_failed_command{job="estafette", instance="a", entry="shard-1:9.0", account="7", state="set-aside"}'
        values: _x10 1x50
    alert_rule_test:
      - {alertname: EstafetteCommandSetAside, eval_time: 9m, exp_alerts: []}
      - alertname: EstafetteCommandSetAside
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, entry: "shard-1:9.0", account: "7"}
            exp_annotations:
              summary: The command shard-1:9.0 (account 7) failed and was set aside.
              runbook_url: docs/guides/monitoring.md#estafettecommandsetaside

  - interval: 1m
    input_series:
      - series: 'estafette_raft_apply_failures_total{job="estafette", instance="a", group="shard-1"}'
        values: 0x10 1x50
    alert_rule_test:
      - {alertname: EstafetteApplyFailed, eval_time: 9m, exp_alerts: []}
      - alertname: EstafetteApplyFailed
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, group: shard-1}
            exp_annotations:
              summary: a has failed on a command of shard-1.
              runbook_url: docs/guides/monitoring.md#estafetteapplyfailed

  - interval: 1m
    input_series:
      - series: 'estafette_raft_voters{job="estafette", instance="a", group="shard-0"}'
        values: 3x60
      - series: 'estafette_raft_reachable_voters{job="estafette", instance="a", group="shard-0"}'
        values: 3x10 2x50
    alert_rule_test:
      - {alertname: EstafetteVoterUnreachable, eval_time: 20m, exp_alerts: []}
      - alertname: EstafetteVoterUnreachable
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: a cannot reach all voters of its Raft groups.
              runbook_url: docs/guides/monitoring.md#estafettevoterunreachable

  - interval: 1m
    input_series:
      - series: 'estafette_cluster_link_broken{job="estafette", instance="a", peer="2", direction="out"}'
        values: 0 0 1x30
      - series: 'estafette_cluster_link_broken{job="estafette", instance="b", peer="1", direction="in"}'
        values: 0 0 1x30
      - series: 'estafette_storage_disk_latency_seconds{job="estafette", instance="a"}'
        values: 0x9 2x20
      - series: 'estafette_cluster_standing{job="estafette", instance="a"}'
        values: 0 0 3 1 3 1 2x30
    alert_rule_test:
      - {alertname: EstafetteLinkBroken, eval_time: 6m, exp_alerts: []}
      - alertname: EstafetteLinkBroken
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, peer: "2", direction: out}
            exp_annotations:
              summary: a cannot call node 2.
              runbook_url: docs/guides/monitoring.md#estafettelinkbroken
      - {alertname: EstafetteDiskStalled, eval_time: 11m, exp_alerts: []}
      - alertname: EstafetteDiskStalled
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: The disk of a is slow or stalled.
              runbook_url: docs/guides/monitoring.md#estafettediskstalled
      - {alertname: EstafetteNodeIll, eval_time: 16m, exp_alerts: []}
      - alertname: EstafetteNodeIll
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: a has not been fit to lead for 15 minutes.
              runbook_url: docs/guides/monitoring.md#estafettenodeill

  - interval: 1m
    input_series:
      - series: 'estafette_raft_term{job="estafette", instance="a", group="shard-0"}'
        values: 1x10 2x10 3+1x40
    alert_rule_test:
      - {alertname: EstafetteFrequentElections, eval_time: 25m, exp_alerts: []}
      - alertname: EstafetteFrequentElections
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, group: shard-0}
            exp_annotations:
              summary: The Raft group shard-0 has had more than 5 elections in 15 minutes.
              runbook_url: docs/guides/monitoring.md#estafettefrequentelections

  - interval: 1m
    input_series:
      - series: 'estafette_raft_replication_lag_entries{job="estafette", instance="a", group="shard-0", peer="2"}'
        values: 900x15 5000x40
    alert_rule_test:
      - {alertname: EstafetteReplicationLag, eval_time: 25m, exp_alerts: []}
      - alertname: EstafetteReplicationLag
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, group: shard-0, peer: '2'}
            exp_annotations:
              summary: Node 2 is more than 1,000 log entries behind in the Raft group shard-0.
              runbook_url: docs/guides/monitoring.md#estafettereplicationlag

  - interval: 1m
    input_series:
      - series: 'estafette_accepting_mail{job="estafette", instance="a"}'
        values: 1x10 0x50
    alert_rule_test:
      - {alertname: EstafetteNotAcceptingMail, eval_time: 15m, exp_alerts: []}
      - alertname: EstafetteNotAcceptingMail
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: a defers all incoming mail.
              runbook_url: docs/guides/monitoring.md#estafettenotacceptingmail

  - interval: 1m
    input_series:
      - series: 'estafette_queue_oldest_entry_age_seconds{job="estafette", instance="a"}'
        values: 13200+60x60
    alert_rule_test:
      - {alertname: EstafetteQueueDelayed, eval_time: 35m, exp_alerts: []}
      - alertname: EstafetteQueueDelayed
        eval_time: 37m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: A message has been queued for more than 4 hours.
              runbook_url: docs/guides/monitoring.md#estafettequeuedelayed

  - interval: 1m
    input_series:
      - series: 'estafette_queue_slowed_destinations{job="estafette", instance="a"}'
        values: 0x10 1x20
    alert_rule_test:
      - {alertname: EstafetteDestinationSlowedDown, eval_time: 14m, exp_alerts: []}
      - alertname: EstafetteDestinationSlowedDown
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: A destination has deferred mail for reputation, and is slowed down.
              runbook_url: docs/guides/monitoring.md#estafettedestinationsloweddown

  - interval: 1m
    input_series:
      - series: 'estafette_queue_entries{job="estafette", instance="a"}'
        values: 600x90
      - series: 'estafette_queue_entries{job="estafette", instance="b"}'
        values: 0x40 600x50
    alert_rule_test:
      - {alertname: EstafetteQueueLarge, eval_time: 70m, exp_alerts: []}
      - alertname: EstafetteQueueLarge
        eval_time: 72m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: More than 1,000 messages are queued.
              runbook_url: docs/guides/monitoring.md#estafettequeuelarge

  - interval: 1m
    input_series:
      - series: 'estafette_health_check{job="estafette", instance="a", check="journals", severity="warning", status="failed"}'
        values: 1x20
    alert_rule_test:
      - {alertname: EstafetteJournalDelayed, eval_time: 14m, exp_alerts: []}
      - alertname: EstafetteJournalDelayed
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: Journal reports wait for their archive.
              runbook_url: docs/guides/monitoring.md#estafettejournaldelayed

  - interval: 1m
    input_series:
      - series: 'estafette_held_accounts{job="estafette", instance="a", origin="operator"}'
        values: 1x20
      - series: 'estafette_held_accounts{job="estafette", instance="a", origin="detection"}'
        values: 0x10 1x10
    alert_rule_test:
      - {alertname: EstafetteAccountHeld, eval_time: 10m, exp_alerts: []}
      - alertname: EstafetteAccountHeld
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: The outgoing mail of an account is held, because the account may be hijacked.
              runbook_url: docs/guides/monitoring.md#estafetteaccountheld

  - interval: 1m
    input_series:
      - series: 'estafette_queue_delivery_attempts_total{job="estafette", instance="a", status="sent"}'
        values: 0+1000x80
      - series: 'estafette_feedback_reports_total{job="estafette", instance="a", kind="complaint", result="recorded"}'
        values: 0+1x40 60+20x40
    alert_rule_test:
      - {alertname: EstafetteComplaintRateHigh, eval_time: 40m, exp_alerts: []}
      - alertname: EstafetteComplaintRateHigh
        eval_time: 75m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: More than 0.3% of sent mail is reported as spam.
              runbook_url: docs/guides/monitoring.md#estafettecomplaintratehigh

  - interval: 1m
    input_series:
      - series: 'estafette_tls_certificate_expiry_timestamp_seconds{job="estafette", instance="a", certificate="/etc/ssl/mail.pem"}'
        values: 1210800x60
    alert_rule_test:
      - {alertname: EstafetteCertificateExpiring, eval_time: 35m, exp_alerts: []}
      - alertname: EstafetteCertificateExpiring
        eval_time: 37m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, certificate: '/etc/ssl/mail.pem'}
            exp_annotations:
              summary: The certificate /etc/ssl/mail.pem on a expires within 14 days, or has expired.
              runbook_url: docs/guides/monitoring.md#estafettecertificateexpiring

  - interval: 1m
    input_series:
      - series: 'estafette_tls_certificate_load_failed{job="estafette", instance="a", certificate="/etc/ssl/mail.pem"}'
        values: 0x5 1x30
    alert_rule_test:
      - {alertname: EstafetteCertificateLoadFailed, eval_time: 10m, exp_alerts: []}
      - alertname: EstafetteCertificateLoadFailed
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, certificate: '/etc/ssl/mail.pem'}
            exp_annotations:
              summary: The certificate /etc/ssl/mail.pem on a cannot be loaded.
              runbook_url: docs/guides/monitoring.md#estafettecertificateloadfailed

  - interval: 1m
    input_series:
      - series: 'estafette_backup_last_verified_timestamp_seconds{job="estafette", instance="a"}'
        values: 600x2300
      - series: 'estafette_backup_last_verified_timestamp_seconds{job="estafette", instance="b"}'
        values: 0x2300
    alert_rule_test:
      - {alertname: EstafetteBackupTooOld, eval_time: 37h8m, exp_alerts: []}
      - alertname: EstafetteBackupTooOld
        eval_time: 37h12m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: The newest verified backup is older than 36 hours, or there is none.
              runbook_url: docs/guides/monitoring.md#estafettebackuptooold

  - interval: 1m
    input_series:
      - series: 'estafette_backup_continuous_timestamp_seconds{job="estafette", instance="a"}'
        values: 0+60x20 1200x20
      - series: 'estafette_backup_continuous_timestamp_seconds{job="estafette", instance="b"}'
        values: 0x40
    alert_rule_test:
      - {alertname: EstafetteContinuousBackupBehind, eval_time: 27m, exp_alerts: []}
      - alertname: EstafetteContinuousBackupBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: The continuous backup is more than five minutes behind.
              runbook_url: docs/guides/monitoring.md#estafettecontinuousbackupbehind

  - interval: 1m
    input_series:
      - series: 'estafette_cold_store_up{job="estafette", instance="a"}'
        values: 1x9 0x20
      - series: 'estafette_cold_store_up{job="estafette", instance="b"}'
        values: 1x30
    alert_rule_test:
      - {alertname: EstafetteColdStoreUnreachable, eval_time: 14m, exp_alerts: []}
      - alertname: EstafetteColdStoreUnreachable
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: a cannot reach the bucket of the cold tier.
              runbook_url: docs/guides/monitoring.md#estafettecoldstoreunreachable

  - interval: 1m
    input_series:
      - series: 'estafette_cold_unreadable_messages{job="estafette", instance="a"}'
        values: 0x9 3x20
      - series: 'estafette_cold_unreadable_messages{job="estafette", instance="b"}'
        values: 0x30
    alert_rule_test:
      - {alertname: EstafetteColdMailUnreadable, eval_time: 14m, exp_alerts: []}
      - alertname: EstafetteColdMailUnreadable
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette}
            exp_annotations:
              summary: Old messages are missing or damaged in the bucket of the cold tier.
              runbook_url: docs/guides/monitoring.md#estafettecoldmailunreadable

  - interval: 1m
    input_series:
      - series: 'estafette_stored_certificate_expiry_timestamp_seconds{job="estafette", instance="a", kind="server"}'
        values: 606000x60
    alert_rule_test:
      - {alertname: EstafetteStoredCertificateExpiring, eval_time: 35m, exp_alerts: []}
      - alertname: EstafetteStoredCertificateExpiring
        eval_time: 37m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, kind: server}
            exp_annotations:
              summary: A stored certificate (server) expires within 7 days, or has expired.
              runbook_url: docs/guides/monitoring.md#estafettestoredcertificateexpiring

  - interval: 1m
    input_series:
      - series: 'estafette_acme_failing_names{job="estafette", instance="a"}'
        values: 0x5 2x130
    alert_rule_test:
      - {alertname: EstafetteAcmeFailing, eval_time: 120m, exp_alerts: []}
      - alertname: EstafetteAcmeFailing
        eval_time: 127m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: Certificates cannot be obtained by ACME.
              runbook_url: docs/guides/monitoring.md#estafetteacmefailing

  - interval: 1m
    input_series:
      - series: 'estafette_config_last_reload_successful{job="estafette", instance="a"}'
        values: 1x5 0x30
    alert_rule_test:
      - {alertname: EstafetteReloadFailed, eval_time: 10m, exp_alerts: []}
      - alertname: EstafetteReloadFailed
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: a rejected its settings file.
              runbook_url: docs/guides/monitoring.md#estafettereloadfailed

  - interval: 1m
    input_series:
      - series: 'estafette_job_consecutive_failures{job="estafette", instance="a", name="blob-scrub"}'
        values: 0+1x30
      - series: 'estafette_job_consecutive_failures{job="estafette", instance="a", name="placement"}'
        values: 0+9x10 0x20
      - series: 'estafette_job_panics_total{job="estafette", instance="a", name="queue-sender"}'
        values: 0 0 1 2 3x30
    alert_rule_test:
      - {alertname: EstafetteJobFailing, eval_time: 17m, exp_alerts: []}
      - alertname: EstafetteJobFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, name: blob-scrub}
            exp_annotations:
              summary: The background job blob-scrub on a keeps failing.
              runbook_url: docs/guides/monitoring.md#estafettejobfailing
          - exp_labels: {severity: warning, job: estafette, instance: a, name: queue-sender}
            exp_annotations:
              summary: The background job queue-sender on a keeps failing.
              runbook_url: docs/guides/monitoring.md#estafettejobfailing

  - interval: 1m
    input_series:
      - series: 'estafette_thread_stalls_total{job="estafette", instance="a", thread="session"}'
        values: 0 0 1x30
    alert_rule_test:
      - alertname: EstafetteThreadStalled
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, thread: session}
            exp_annotations:
              summary: A session thread on a has stalled.
              runbook_url: docs/guides/monitoring.md#estafettethreadstalled
      - eval_time: 25m
        alertname: EstafetteThreadStalled
        exp_alerts: []

  - interval: 1m
    input_series:
      - series: 'estafette_clock_in_doubt{job="estafette", instance="a"}'
        values: 0 0 1x5 0x20
      - series: 'estafette_log_time_ahead_seconds{job="estafette", instance="a"}'
        values: 0x7 864000x20
    alert_rule_test:
      - alertname: EstafetteClockInDoubt
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: The clock of a is wrong or has jumped.
              runbook_url: docs/guides/monitoring.md#estafetteclockindoubt
      - {alertname: EstafetteClockInDoubt, eval_time: 15m, exp_alerts: []}
      - {alertname: EstafetteLogTimeAhead, eval_time: 10m, exp_alerts: []}
      - alertname: EstafetteLogTimeAhead
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: The time of a Raft group on a has run ahead.
              runbook_url: docs/guides/monitoring.md#estafettelogtimeahead

  - interval: 1m
    input_series:
      - series: 'estafette_storage_disk_free_bytes{job="estafette", instance="a"}'
        values: 200x15 120x40
      - series: 'estafette_storage_disk_min_free_bytes{job="estafette", instance="a"}'
        values: 50x60
      - series: 'estafette_storage_disk_size_bytes{job="estafette", instance="a"}'
        values: 1000x60
    alert_rule_test:
      - {alertname: EstafetteDiskSpaceLow, eval_time: 25m, exp_alerts: []}
      - alertname: EstafetteDiskSpaceLow
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: Less than 10% of the disk of a is left for mail.
              runbook_url: docs/guides/monitoring.md#estafettediskspacelow

  - interval: 1m
    input_series:
      - series: 'estafette_storage_failed{job="estafette", instance="a"}'
        values: 0x10 1x50
      - series: 'estafette_storage_database_corrupt{job="estafette", instance="a"}'
        values: 0x60
    alert_rule_test:
      - {alertname: EstafetteStoreFailed, eval_time: 10m, exp_alerts: []}
      - alertname: EstafetteStoreFailed
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: The store of a has failed or is corrupt.
              runbook_url: docs/guides/monitoring.md#estafettestorefailed

  - interval: 1m
    input_series:
      - series: 'estafette_storage_corrupt_blobs{job="estafette", instance="a"}'
        values: 0x10 2x50
    alert_rule_test:
      - {alertname: EstafetteCorruptBlobs, eval_time: 25m, exp_alerts: []}
      - alertname: EstafetteCorruptBlobs
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: critical, job: estafette, instance: a}
            exp_annotations:
              summary: a has corrupt messages that it cannot repair.
              runbook_url: docs/guides/monitoring.md#estafettecorruptblobs

  - interval: 1m
    input_series:
      - series: 'estafette_storage_sync_duration_seconds_bucket{job="estafette", instance="a", le="0.5"}'
        values: 0+100x20 2090+90x40
      - series: 'estafette_storage_sync_duration_seconds_bucket{job="estafette", instance="a", le="1"}'
        values: 0+100x61
      - series: 'estafette_storage_sync_duration_seconds_bucket{job="estafette", instance="a", le="+Inf"}'
        values: 0+100x61
    alert_rule_test:
      - {alertname: EstafetteSlowDisk, eval_time: 30m, exp_alerts: []}
      - alertname: EstafetteSlowDisk
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: More than 1% of the disk syncs of a take over 500 ms.
              runbook_url: docs/guides/monitoring.md#estafetteslowdisk

  - interval: 1m
    input_series:
      - series: 'process_open_fds{job="estafette", instance="a"}'
        values: 800x15 950x40
      - series: 'process_max_fds{job="estafette", instance="a"}'
        values: 1000x60
    alert_rule_test:
      - {alertname: EstafetteFileDescriptorsLow, eval_time: 25m, exp_alerts: []}
      - alertname: EstafetteFileDescriptorsLow
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: a uses more than 90% of its file descriptors.
              runbook_url: docs/guides/monitoring.md#estafettefiledescriptorslow

  - interval: 1m
    input_series:
      - series: 'estafette_connections_rejected_total{job="estafette", instance="a", listener="imap", reason="session_limit"}'
        values: 0x20 5+5x40
      - series: 'estafette_connections_rejected_total{job="estafette", instance="a", listener="imap", reason="client_limit"}'
        values: 0+5x60
    alert_rule_test:
      - {alertname: EstafetteSessionLimitReached, eval_time: 30m, exp_alerts: []}
      - alertname: EstafetteSessionLimitReached
        eval_time: 32m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: a rejects connections because it has reached its session limit.
              runbook_url: docs/guides/monitoring.md#estafettesessionlimitreached

  - interval: 1m
    input_series:
      - series: 'estafette_logins_total{job="estafette", instance="a", listener="imap", result="invalid_credentials"}'
        values: 0+60x20 1800+600x40
      - series: 'estafette_logins_total{job="estafette", instance="a", listener="imap", result="success"}'
        values: 0+6000x60
    alert_rule_test:
      - {alertname: EstafetteLoginFailures, eval_time: 35m, exp_alerts: []}
      - alertname: EstafetteLoginFailures
        eval_time: 42m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: More than 5 logins fail per second.
              runbook_url: docs/guides/monitoring.md#estafetteloginfailures

  - interval: 1m
    input_series:
      - series: 'estafette_milter_results_total{job="estafette", instance="a", milter="m", result="error"}'
        values: 0 1x20 2+1x30
    alert_rule_test:
      - {alertname: EstafetteMilterFailing, eval_time: 20m, exp_alerts: []}
      - alertname: EstafetteMilterFailing
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, milter: m}
            exp_annotations:
              summary: The milter m keeps failing on a.
              runbook_url: docs/guides/monitoring.md#estafettemilterfailing

  - interval: 1m
    input_series:
      - series: 'estafette_filter_blocklist_refusals_total{job="estafette", instance="a", list="bl.example"}'
        values: 1+0x20 2+1x40
    alert_rule_test:
      - {alertname: EstafetteBlocklistRefusing, eval_time: 30m, exp_alerts: []}
      - alertname: EstafetteBlocklistRefusing
        eval_time: 42m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, list: bl.example}
            exp_annotations:
              summary: The DNS blocklist bl.example refuses queries.
              runbook_url: docs/guides/monitoring.md#estafetteblocklistrefusing

  - interval: 1m
    input_series:
      - series: 'estafette_health_check{job="estafette", instance="a", check="jobs", severity="warning", status="failed"}'
        values: 1x90
      - series: 'estafette_health_check{job="estafette", instance="a", check="tickets", severity="notice", status="failed"}'
        values: 1x90
      - series: 'estafette_health_check{job="estafette", instance="a", check="nodes", severity="warning", status="passed"}'
        values: 1x90
    alert_rule_test:
      - {alertname: EstafetteHealthCheckFailing, eval_time: 59m, exp_alerts: []}
      - alertname: EstafetteHealthCheckFailing
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, check: jobs}
            exp_annotations:
              summary: The health check jobs has been failing for an hour.
              runbook_url: docs/guides/monitoring.md#estafettehealthcheckfailing

  - interval: 1m
    input_series:
      - series: 'estafette_filter_stage_results_total{job="estafette", instance="a", stage="antivirus", effect="error"}'
        values: 0+5x20 200+100x40
      - series: 'estafette_filter_scan_duration_seconds_count{job="estafette", instance="a"}'
        values: 0+100x60
    alert_rule_test:
      - {alertname: EstafetteFilterStageFailing, eval_time: 35m, exp_alerts: []}
      - alertname: EstafetteFilterStageFailing
        eval_time: 42m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, stage: antivirus}
            exp_annotations:
              summary: The antivirus stage of the spam filter fails for more than 25% of the scanned messages.
              runbook_url: docs/guides/monitoring.md#estafettefilterstagefailing

  - interval: 1m
    input_series:
      - series: 'estafette_jmap_calls_total{job="estafette", instance="a", method="Email/get", result="success"}'
        values: 0+100x60
      - series: 'estafette_jmap_calls_total{job="estafette", instance="a", method="Email/get", result="rejected"}'
        values: 0+50x60
      - series: 'estafette_jmap_calls_total{job="estafette", instance="a", method="Email/get", result="failure"}'
        values: 0+3x30 140+50x29
      # A few failures on an idle node do not count.
      - series: 'estafette_jmap_calls_total{job="estafette", instance="b", method="Email/get", result="failure"}'
        values: 0+1x60
    alert_rule_test:
      - {alertname: EstafetteJmapFailing, eval_time: 30m, exp_alerts: []}
      - {alertname: EstafetteJmapFailing, eval_time: 44m, exp_alerts: []}
      - alertname: EstafetteJmapFailing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: More than 5% of the JMAP calls fail on a.
              runbook_url: docs/guides/monitoring.md#estafettejmapfailing

  - interval: 1m
    input_series:
      - series: 'estafette_dav_requests_total{job="estafette", instance="a", result="success"}'
        values: 0+100x60
      - series: 'estafette_dav_requests_total{job="estafette", instance="a", result="rejected"}'
        values: 0+50x60
      - series: 'estafette_dav_requests_total{job="estafette", instance="a", result="failure"}'
        values: 0+3x30 140+50x29
      # A few failures on an idle node do not count.
      - series: 'estafette_dav_requests_total{job="estafette", instance="b", result="failure"}'
        values: 0+1x60
    alert_rule_test:
      - {alertname: EstafetteDavFailing, eval_time: 30m, exp_alerts: []}
      - {alertname: EstafetteDavFailing, eval_time: 44m, exp_alerts: []}
      - alertname: EstafetteDavFailing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: More than 5% of the CardDAV and CalDAV requests fail on a.
              runbook_url: docs/guides/monitoring.md#estafettedavfailing

  - interval: 1m
    input_series:
      - series: 'estafette_admission_used_ratio{job="estafette", instance="a", pool="jmap"}'
        values: 0.25x20 1x40
      # A short peak does not count, nor does a pool of background work.
      - series: 'estafette_admission_used_ratio{job="estafette", instance="a", pool="dav"}'
        values: 0x20 1x12 0x30
      - series: 'estafette_admission_used_ratio{job="estafette", instance="a", pool="imap-imports"}'
        values: 1x60
    alert_rule_test:
      - {alertname: EstafettePoolFull, eval_time: 20m, exp_alerts: []}
      - {alertname: EstafettePoolFull, eval_time: 40m, exp_alerts: []}
      - alertname: EstafettePoolFull
        eval_time: 47m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a, pool: jmap}
            exp_annotations:
              summary: The pool jmap on a is more than 90% full.
              runbook_url: docs/guides/monitoring.md#estafettepoolfull

  - interval: 1m
    input_series:
      - series: 'estafette_admission_used_ratio{job="estafette", instance="a", pool="imap-imports"}'
        values: 0.125x300
      - series: 'estafette_imported_messages_total{job="estafette", instance="a"}'
        values: 0+10x140 1400x160
      # This node runs no import.
      - series: 'estafette_admission_used_ratio{job="estafette", instance="b", pool="imap-imports"}'
        values: 0x300
      - series: 'estafette_imported_messages_total{job="estafette", instance="b"}'
        values: 0x300
    alert_rule_test:
      - {alertname: EstafetteImportStalled, eval_time: 140m, exp_alerts: []}
      - {alertname: EstafetteImportStalled, eval_time: 265m, exp_alerts: []}
      - alertname: EstafetteImportStalled
        eval_time: 275m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: The IMAP imports on a have added no message for two hours.
              runbook_url: docs/guides/monitoring.md#estafetteimportstalled

  - interval: 1m
    input_series:
      # The size is 0 until a restarted node has listed the repository.
      - series: 'estafette_backup_last_size_bytes{job="estafette", instance="a"}'
        values: 10e9x10 0x40 6e9x40 4e9x60
      # A server with little mail does not count.
      - series: 'estafette_backup_last_size_bytes{job="estafette-small", instance="b"}'
        values: 1e6x10 1e3x150
    alert_rule_test:
      - {alertname: EstafetteBackupShrunk, eval_time: 50m, exp_alerts: []}
      - {alertname: EstafetteBackupShrunk, eval_time: 90m, exp_alerts: []}
      - {alertname: EstafetteBackupShrunk, eval_time: 120m, exp_alerts: []}
      - alertname: EstafetteBackupShrunk
        eval_time: 125m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette}
            exp_annotations:
              summary: The newest backup is less than half as large as one of the last two days.
              runbook_url: docs/guides/monitoring.md#estafettebackupshrunk

  - interval: 1m
    input_series:
      - series: 'estafette_cold_requests_total{job="estafette", instance="a", operation="get", result="ok"}'
        values: 0+100x60
      - series: 'estafette_cold_requests_total{job="estafette", instance="a", operation="get", result="error"}'
        values: 0+1x30 80+50x29
      - series: 'estafette_cold_store_up{job="estafette", instance="a"}'
        values: 1x60
      # EstafetteColdMailUnreadable reports this cluster.
      - series: 'estafette_cold_requests_total{job="estafette-2", instance="c", operation="get", result="error"}'
        values: 0+50x60
      - series: 'estafette_cold_store_up{job="estafette-2", instance="c"}'
        values: 1x60
      - series: 'estafette_cold_unreadable_messages{job="estafette-2", instance="d"}'
        values: 7x60
      # EstafetteColdStoreUnreachable reports this node.
      - series: 'estafette_cold_requests_total{job="estafette", instance="b", operation="get", result="error"}'
        values: 0+50x60
      - series: 'estafette_cold_store_up{job="estafette", instance="b"}'
        values: 0x60
    alert_rule_test:
      - {alertname: EstafetteColdReadsFailing, eval_time: 30m, exp_alerts: []}
      - {alertname: EstafetteColdReadsFailing, eval_time: 44m, exp_alerts: []}
      - alertname: EstafetteColdReadsFailing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: estafette, instance: a}
            exp_annotations:
              summary: More than 5% of the reads from the cold tier fail on a.
              runbook_url: docs/guides/monitoring.md#estafettecoldreadsfailing
