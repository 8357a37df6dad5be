# Prometheus alert rules for Estafette. docs/guides/monitoring.md has a runbook section for each.
# Test them with: promtool test rules alerts.test.yml
groups:
  - name: estafette
    rules:
      - alert: EstafetteNodeDown
        expr: up{job=~"estafette.*"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettenodedown'

      - alert: EstafetteQuorumLost
        expr: estafette_cluster_has_quorum == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot reach a quorum, and defers all mail.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettequorumlost'

      - alert: EstafetteGroupWithoutLeader
        expr: estafette_raft_has_leader == 0 and on (job, instance) estafette_cluster_has_quorum == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} knows no leader of the Raft group {{ $labels.group }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettegroupwithoutleader'

      - alert: EstafetteReplicaStalled
        expr: estafette_raft_failed_command{state!="set-aside"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is stalled at the command {{ $labels.entry }} (account {{ $labels.account }}).'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettereplicastalled'

      - alert: EstafetteCommandSetAside
        expr: max by (job, entry, account) (estafette_raft_failed_command{state="set-aside"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The command {{ $labels.entry }} (account {{ $labels.account }}) failed and was set aside.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecommandsetaside'

      - alert: EstafetteApplyFailed
        expr: increase(estafette_raft_apply_failures_total[1h]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has failed on a command of {{ $labels.group }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteapplyfailed'

      - alert: EstafetteVoterUnreachable
        expr: max by (job, instance) (estafette_raft_voters - estafette_raft_reachable_voters) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot reach all voters of its Raft groups.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettevoterunreachable'

      - alert: EstafetteLinkBroken
        expr: estafette_cluster_link_broken{direction="out"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot call node {{ $labels.peer }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettelinkbroken'

      - alert: EstafetteDiskStalled
        expr: quantile_over_time(0.5, estafette_storage_disk_latency_seconds[2m]) >= 0.5
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow or stalled.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettediskstalled'

      - alert: EstafetteNodeIll
        expr: estafette_cluster_standing > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has not been fit to lead for 15 minutes.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettenodeill'

      - alert: EstafetteFrequentElections
        expr: max by (job, group) (changes(estafette_raft_term[15m])) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The Raft group {{ $labels.group }} has had more than 5 elections in 15 minutes.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettefrequentelections'

      - alert: EstafetteReplicationLag
        expr: max by (job, group, peer) (estafette_raft_replication_lag_entries) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.peer }} is more than 1,000 log entries behind in the Raft group {{ $labels.group }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettereplicationlag'

      - alert: EstafetteNotAcceptingMail
        expr: estafette_accepting_mail == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} defers all incoming mail.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettenotacceptingmail'

      - alert: EstafetteQueueDelayed
        expr: max by (job) (estafette_queue_oldest_entry_age_seconds) > 4 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A message has been queued for more than 4 hours.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettequeuedelayed'

      - alert: EstafetteDestinationSlowedDown
        expr: max by (job) (estafette_queue_slowed_destinations) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A destination has deferred mail for reputation, and is slowed down.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettedestinationsloweddown'

      - alert: EstafetteQueueLarge
        expr: sum by (job) (estafette_queue_entries) > 1000
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1,000 messages are queued.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettequeuelarge'

      - alert: EstafetteJournalDelayed
        expr: max by (job) (estafette_health_check{check="journals", status="failed"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Journal reports wait for their archive.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettejournaldelayed'

      - alert: EstafetteAccountHeld
        expr: max by (job) (estafette_held_accounts{origin="detection"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The outgoing mail of an account is held, because the account may be hijacked.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteaccountheld'

      - alert: EstafetteComplaintRateHigh
        expr: |
          sum by (job) (increase(estafette_feedback_reports_total{kind="complaint", result="recorded"}[1d])) > 10
            > 0.003 * sum by (job) (increase(estafette_queue_delivery_attempts_total{status="sent"}[1d]))
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 0.3% of sent mail is reported as spam.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecomplaintratehigh'

      - alert: EstafetteCertificateExpiring
        expr: estafette_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The certificate {{ $labels.certificate }} on {{ $labels.instance }} expires within 14 days, or has expired.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecertificateexpiring'

      - alert: EstafetteCertificateLoadFailed
        expr: estafette_tls_certificate_load_failed == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The certificate {{ $labels.certificate }} on {{ $labels.instance }} cannot be loaded.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecertificateloadfailed'

      - alert: EstafetteBackupTooOld
        expr: time() - max by (job) (estafette_backup_last_verified_timestamp_seconds) > 36 * 3600
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The newest verified backup is older than 36 hours, or there is none.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettebackuptooold'

      - alert: EstafetteContinuousBackupBehind
        expr: time() - max by (job) (estafette_backup_continuous_timestamp_seconds) > 300
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The continuous backup is more than five minutes behind.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecontinuousbackupbehind'

      - alert: EstafetteColdStoreUnreachable
        expr: estafette_cold_store_up == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot reach the bucket of the cold tier.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecoldstoreunreachable'

      - alert: EstafetteColdMailUnreadable
        expr: sum by (job) (estafette_cold_unreadable_messages) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Old messages are missing or damaged in the bucket of the cold tier.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecoldmailunreadable'

      - alert: EstafetteStoredCertificateExpiring
        expr: min by (job, kind) (estafette_stored_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A stored certificate ({{ $labels.kind }}) expires within 7 days, or has expired.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettestoredcertificateexpiring'

      - alert: EstafetteAcmeFailing
        expr: max by (job) (estafette_acme_failing_names) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: 'Certificates cannot be obtained by ACME.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteacmefailing'

      - alert: EstafetteReloadFailed
        expr: estafette_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} rejected its settings file.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettereloadfailed'

      - alert: EstafetteJobFailing
        expr: estafette_job_consecutive_failures >= 3 or increase(estafette_job_panics_total[1h]) >= 3
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The background job {{ $labels.name }} on {{ $labels.instance }} keeps failing.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettejobfailing'

      - alert: EstafetteThreadStalled
        expr: increase(estafette_thread_stalls_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'A {{ $labels.thread }} thread on {{ $labels.instance }} has stalled.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettethreadstalled'

      - alert: EstafetteClockInDoubt
        expr: estafette_clock_in_doubt == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The clock of {{ $labels.instance }} is wrong or has jumped.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteclockindoubt'

      - alert: EstafetteLogTimeAhead
        expr: estafette_log_time_ahead_seconds > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The time of a Raft group on {{ $labels.instance }} has run ahead.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettelogtimeahead'

      - alert: EstafetteDiskSpaceLow
        expr: |
          estafette_storage_disk_free_bytes
          < estafette_storage_disk_min_free_bytes + 0.1 * estafette_storage_disk_size_bytes
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Less than 10% of the disk of {{ $labels.instance }} is left for mail.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettediskspacelow'

      - alert: EstafetteStoreFailed
        expr: estafette_storage_failed == 1 or estafette_storage_database_corrupt == 1
        labels:
          severity: critical
        annotations:
          summary: 'The store of {{ $labels.instance }} has failed or is corrupt.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettestorefailed'

      - alert: EstafetteCorruptBlobs
        expr: estafette_storage_corrupt_blobs > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has corrupt messages that it cannot repair.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecorruptblobs'

      - alert: EstafetteSlowDisk
        expr: histogram_quantile(0.99, rate(estafette_storage_sync_duration_seconds_bucket[5m])) > 0.5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1% of the disk syncs of {{ $labels.instance }} take over 500 ms.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteslowdisk'

      - alert: EstafetteFileDescriptorsLow
        expr: process_open_fds{job=~"estafette.*"} / process_max_fds > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses more than 90% of its file descriptors.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettefiledescriptorslow'

      - alert: EstafetteSessionLimitReached
        expr: |
          sum by (job, instance) (rate(estafette_connections_rejected_total{reason="session_limit"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} rejects connections because it has reached its session limit.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettesessionlimitreached'

      - alert: EstafetteLoginFailures
        expr: sum by (job) (rate(estafette_logins_total{result=~"invalid_credentials|rate_limited"}[5m])) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 5 logins fail per second.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteloginfailures'

      - alert: EstafetteMilterFailing
        expr: sum by (job, instance, milter) (rate(estafette_milter_results_total{result="error"}[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The milter {{ $labels.milter }} keeps failing on {{ $labels.instance }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettemilterfailing'

      - alert: EstafetteBlocklistRefusing
        expr: sum by (job, list) (increase(estafette_filter_blocklist_refusals_total[1h])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The DNS blocklist {{ $labels.list }} refuses queries.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteblocklistrefusing'

      - alert: EstafetteHealthCheckFailing
        expr: max by (job, check) (estafette_health_check{status="failed", severity!="notice"}) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The health check {{ $labels.check }} has been failing for an hour.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettehealthcheckfailing'

      - alert: EstafetteFilterStageFailing
        expr: |
          sum by (job, stage) (rate(estafette_filter_stage_results_total{effect="error"}[10m]))
          / on (job) group_left sum by (job) (rate(estafette_filter_scan_duration_seconds_count[10m])) > 0.25
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.stage }} stage of the spam filter fails for more than 25% of the scanned messages.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettefilterstagefailing'

      - alert: EstafetteJmapFailing
        expr: |
          sum by (job, instance) (increase(estafette_jmap_calls_total{result="failure"}[10m])) > 20
            > 0.05 * sum by (job, instance) (increase(estafette_jmap_calls_total[10m]))
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 5% of the JMAP calls fail on {{ $labels.instance }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettejmapfailing'

      - alert: EstafetteDavFailing
        expr: |
          sum by (job, instance) (increase(estafette_dav_requests_total{result="failure"}[10m])) > 20
            > 0.05 * sum by (job, instance) (increase(estafette_dav_requests_total[10m]))
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 5% of the CardDAV and CalDAV requests fail on {{ $labels.instance }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettedavfailing'

      - alert: EstafettePoolFull
        expr: |
          avg_over_time(estafette_admission_used_ratio{
            pool=~"hashes|ldap-logins|openid-requests|old-server-logins|search|cold-reads|jmap|jmap-requests|jmap-events|jmap-bodies|jmap-responses|dav|dav-requests|dav-bodies|dav-responses"
          }[10m]) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The pool {{ $labels.pool }} on {{ $labels.instance }} is more than 90% full.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettepoolfull'

      - alert: EstafetteImportStalled
        expr: |
          max by (job, instance) (estafette_admission_used_ratio{pool="imap-imports"}) > 0
          and on (job, instance) increase(estafette_imported_messages_total[10m]) == 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: 'The IMAP imports on {{ $labels.instance }} have added no message for two hours.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafetteimportstalled'

      - alert: EstafetteBackupShrunk
        expr: |
          max by (job) (estafette_backup_last_size_bytes) > 0
            < 0.5 * (max by (job) (max_over_time(estafette_backup_last_size_bytes[2d])) > 1e9)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The newest backup is less than half as large as one of the last two days.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettebackupshrunk'

      - alert: EstafetteColdReadsFailing
        expr: |
          sum by (job, instance) (increase(estafette_cold_requests_total{operation="get", result="error"}[10m])) > 5
            > 0.05 * sum by (job, instance) (increase(estafette_cold_requests_total{operation="get"}[10m]))
          and on (job, instance) estafette_cold_store_up == 1
          unless on (job) estafette_cold_unreadable_messages > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'More than 5% of the reads from the cold tier fail on {{ $labels.instance }}.'
          runbook_url: '{{ or $externalLabels.estafette_docs "docs" }}/guides/monitoring.md#estafettecoldreadsfailing'
