//! The catalogue of all metrics: name, type, labels and help text.
//!
//! The catalogue supplies the `# HELP` lines of `/metrics` and `docs/reference/metrics.md`. A test
//! compares it with the metric names in the source code of all crates. After a change, run the
//! tests of this crate with `ESTAFETTE_UPDATE_DOCS=1` to rewrite the reference page.

/// The Prometheus type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// The name of a label and its possible values. The values are empty if the set is open.
pub(super) type Label = (&'static str, &'static [&'static str]);

pub(super) struct Metric {
    pub(super) kind: Kind,
    pub(super) name: &'static str,
    pub(super) labels: &'static [Label],
    pub(super) help: &'static str,
}

const fn counter(name: &'static str, labels: &'static [Label], help: &'static str) -> Metric {
    Metric { kind: Kind::Counter, name, labels, help }
}

const fn gauge(name: &'static str, labels: &'static [Label], help: &'static str) -> Metric {
    Metric { kind: Kind::Gauge, name, labels, help }
}

const fn histogram(name: &'static str, labels: &'static [Label], help: &'static str) -> Metric {
    Metric { kind: Kind::Histogram, name, labels, help }
}

const LISTENER: Label = ("listener", &[]);
const COMMAND: Label = ("command", &[]);
const STAGE: Label = ("stage", &[]);
const GROUP: Label = ("group", &[]);
const PEER: Label = ("peer", &[]);
const CHANNEL: Label = ("channel", &[]);
/// Prometheus reserves the label `job`.
const JOB: Label = ("name", &[]);
const POOL: Label = ("pool", &[]);
const COLUMN_FAMILY: Label = ("column_family", &[]);

/// The metrics under the headings of the reference page.
pub(super) const SECTIONS: &[(&str, &[Metric])] = &[
    ("Node", NODE),
    ("Sessions and logins", SESSIONS),
    ("Mail flow and queue", MAIL_FLOW),
    ("Sending limits and holds", LIMITS),
    ("Spam filter", FILTER),
    ("Cluster and Raft", CLUSTER),
    ("Storage", STORAGE),
    ("Backups", BACKUPS),
    ("Cold tier", COLD_TIER),
    ("Background jobs", JOBS),
    ("Fair shares", ADMISSION),
    ("Webhooks", WEBHOOKS),
];

pub(super) fn all() -> impl Iterator<Item = &'static Metric> {
    SECTIONS.iter().flat_map(|(_, metrics)| *metrics)
}

const WEBHOOKS: &[Metric] = &[
    counter(
        "estafette_webhook_attempts_total",
        &[("result", &["delivered", "rejected", "unavailable"])],
        "Requests to the receivers of webhooks, without test events.",
    ),
    counter("estafette_webhook_given_up_total", &[], "Events that a webhook will never get."),
    gauge("estafette_webhooks_failing", &[], "Webhooks whose receivers fail, or that await a new secret."),
];

const ADMISSION: &[Metric] = &[
    gauge("estafette_admission_used_ratio", &[POOL], "The part of a pool that is in use, from 0 to 1."),
    gauge("estafette_admission_waiting", &[POOL], "Claims that wait for their turn in a pool."),
    counter("estafette_admission_delayed_total", &[POOL], "Claims that had to wait for their turn."),
    counter("estafette_admission_refused_total", &[POOL], "Claims that a share or a rate limit refused."),
];

const NODE: &[Metric] = &[
    gauge("estafette_build_info", &[("version", &[])], "Always 1. The label is the version of the program."),
    gauge(
        "estafette_accepting_mail",
        &[],
        "1 if the node accepts mail: every Raft group has a leader, and the store is writable.",
    ),
    gauge(
        "estafette_starting",
        &[("waiting_for", &["directory", "quorum", "shards"])],
        "1 while the node starts. The series is absent afterwards.",
    ),
    gauge(
        "estafette_directory_longest_write_seconds",
        &[],
        "The longest time for which a change has locked the directory, since the start.",
    ),
    gauge(
        "estafette_health_check",
        &[
            ("check", &[]),
            ("severity", &["notice", "warning", "critical"]),
            ("status", &["passed", "unknown", "failed"]),
        ],
        "Always 1. The labels give the result of a check of `estafette health`, renewed every 30 seconds.",
    ),
    gauge("estafette_purging_accounts", &[], "Deleted accounts whose mail this node is still removing."),
    counter(
        "estafette_dns_lookups_total",
        &[("result", &["answered", "failed"])],
        "DNS look-ups that missed the cache, except the spam filter's. An absent name counts as answered.",
    ),
    gauge(
        "estafette_dnssec_available",
        &[],
        "1 if a trusted resolver validates DNSSEC, which DANE requires.",
    ),
    gauge(
        "estafette_directory_entries",
        &[("kind", &["domains", "accounts", "aliases"])],
        "Domains, accounts and aliases in the directory. Every node reports the whole cluster.",
    ),
    gauge(
        "estafette_tls_certificate_expiry_timestamp_seconds",
        &[("certificate", &[])],
        "Unix time at which a listener certificate expires, by the path of its chain file.",
    ),
    gauge(
        "estafette_tls_certificate_load_failed",
        &[("certificate", &[])],
        "1 if the files of a listener certificate are missing or invalid, by the path of its chain file.",
    ),
    gauge(
        "estafette_stored_certificate_expiry_timestamp_seconds",
        &[("kind", &["server", "domain", "imported"])],
        "Unix time of the earliest expiry among the certificates in the directory: by ACME for the server, by ACME for hosted domains, or imported.",
    ),
    gauge(
        "estafette_acme_failing_names",
        &[],
        "Host names whose certificate is missing or due, and whose last attempt failed. Every node reports the whole cluster.",
    ),
    counter("estafette_acme_orders_total", &[("result", &["issued", "failed"])], "Orders at the ACME CA."),
    counter(
        "estafette_http_connections_refused_total",
        &[],
        "Connections to `https` and `http_public` that were closed because of a connection limit.",
    ),
    gauge(
        "estafette_config_last_reload_successful",
        &[],
        "0 if the settings file was rejected at the last SIGHUP, otherwise 1.",
    ),
    counter("process_cpu_seconds_total", &[], "User and system CPU time of the process."),
    gauge("process_resident_memory_bytes", &[], "Resident memory of the process."),
    gauge("process_virtual_memory_bytes", &[], "Virtual memory of the process."),
    gauge("process_open_fds", &[], "Open file descriptors."),
    gauge("process_max_fds", &[], "The soft limit on open file descriptors."),
    gauge("process_threads", &[], "Threads of the process."),
    gauge("process_start_time_seconds", &[], "Unix time at which the process started."),
];

const SESSIONS: &[Metric] = &[
    counter("estafette_sessions_total", &[LISTENER], "Sessions that were started."),
    gauge("estafette_sessions_active", &[LISTENER], "Open sessions."),
    counter(
        "estafette_connections_rejected_total",
        &[LISTENER, ("reason", &["session_limit", "client_limit"])],
        "Connections rejected by the limit on all sessions or by the limit per client address.",
    ),
    counter(
        "estafette_session_received_bytes_total",
        &[LISTENER],
        "Bytes received from clients, counted when a session ends.",
    ),
    counter(
        "estafette_session_sent_bytes_total",
        &[LISTENER],
        "Bytes sent to clients, counted when a session ends.",
    ),
    counter(
        "estafette_tls_handshake_failures_total",
        &[LISTENER],
        "TLS handshakes with clients that failed.",
    ),
    counter(
        "estafette_commands_total",
        &[LISTENER, COMMAND],
        "Backend requests of sessions. One protocol command can cause several requests, or none.",
    ),
    histogram(
        "estafette_command_duration_seconds",
        &[LISTENER, COMMAND],
        "Duration of a backend request of a session.",
    ),
    counter(
        "estafette_logins_total",
        &[
            LISTENER,
            (
                "result",
                &[
                    "success",
                    "invalid_credentials",
                    "invalid_token",
                    "service_disabled",
                    "account_disabled",
                    "authorization_failed",
                    "rate_limited",
                    "unavailable",
                ],
            ),
        ],
        "Login attempts, including those of HTTP API requests.",
    ),
    counter(
        "estafette_openid_requests_total",
        &[
            ("endpoint", &["discovery", "keys", "token", "userinfo", "introspection"]),
            ("result", &["answered", "failed"]),
        ],
        "Requests to identity providers. A failed one got no response, or a server error.",
    ),
    counter(
        "estafette_sessions_revoked_total",
        &[(
            "reason",
            &[
                "account_disabled",
                "account_deleted",
                "domain_suspended",
                "mailbox_disabled",
                "service_disabled",
                "moving",
                "password_changed",
                "requested",
            ],
        )],
        "Authenticated sessions that were ended by a change of their account, or on request.",
    ),
    counter(
        "estafette_login_cache_lookups_total",
        &[("result", &["hit", "retained", "miss"])],
        "Lookups in the cache of verified credentials. A miss costs one Argon2 hash, and a retained entry 1/64 of one.",
    ),
    counter(
        "estafette_ldap_password_checks_total",
        &[("result", &["accepted", "cached", "rejected", "remembered", "unavailable"])],
        "Password checks of LDAP accounts. A cached or a remembered result needs no bind of the user.",
    ),
    counter(
        "estafette_ldap_syncs_total",
        &[("result", &["complete", "unconfirmed", "failed"])],
        "Syncs with the LDAP servers of customers, without dry runs.",
    ),
    counter("estafette_ldap_sync_changes_total", &[("action", &[])], "Changes that LDAP syncs have made."),
    counter(
        "estafette_proxy_sessions_total",
        &[LISTENER, ("result", &["success", "failure"])],
        "Attempts to proxy a session to a node that has a replica of the account's shard.",
    ),
    gauge("estafette_proxy_sessions_active", &[LISTENER], "Sessions that this node proxies to another node."),
    counter(
        "estafette_jmap_calls_total",
        &[("method", &[]), ("result", &["success", "rejected", "failure"])],
        "JMAP method calls. A failure is one of the server.",
    ),
    counter(
        "estafette_jmap_pushes_total",
        &[("result", &["accepted", "gone", "failure"])],
        "Messages to the URLs of push subscriptions. A URL that is gone has answered 404 or 410.",
    ),
    counter("estafette_jmap_rows_read_total", &[("method", &[])], "Rows that JMAP method calls have read."),
    histogram(
        "estafette_jmap_call_duration_seconds",
        &[("method", &[])],
        "The duration of JMAP method calls.",
    ),
    counter(
        "estafette_dav_requests_total",
        &[("result", &["success", "rejected", "failure"])],
        "Authenticated CardDAV and CalDAV requests. A failure has the status 500 or 503.",
    ),
    gauge("estafette_mailbox_watches", &[], "Subscriptions of sessions to mailbox changes."),
    counter("estafette_search_indexed_messages_total", &[], "Messages that were added to the search index."),
    counter("estafette_search_scanned_messages_total", &[], "Messages whose content an IMAP search read."),
    counter(
        "estafette_search_index_corruptions_total",
        &[],
        "Parts of the search index that were damaged or outdated, and were dropped for a rebuild.",
    ),
    gauge("estafette_search_pending_accounts", &[], "Accounts that wait for the indexer."),
    gauge(
        "estafette_cache_bytes",
        &[("cache", &["structures", "uid_maps", "maildrops", "sort"])],
        "Memory used by the caches of MIME structures, UID maps, POP3 maildrops and SORT lists.",
    ),
    counter(
        "estafette_zero_copy_sends_total",
        &[("result", &["zero_copy", "copied"])],
        "Zero-copy sends of the io_uring driver, by whether the kernel had to copy the data.",
    ),
];

const MAIL_FLOW: &[Metric] = &[
    counter(
        "estafette_message_log_records_dropped_total",
        &[("reason", &["rejection_limit", "failed_command", "backlog"])],
        "Records that were left out of the message log, because of `message_log.max_rejections_per_hour` \
         or because no shard accepted them for a long time.",
    ),
    counter(
        "estafette_smtp_recipients_total",
        &[LISTENER, ("result", &["accepted", "deferred", "rejected"])],
        "RCPT commands with valid syntax, by the class of the reply: 2xx, 4xx or 5xx.",
    ),
    counter(
        "estafette_smtp_messages_total",
        &[LISTENER, ("result", &["accepted", "deferred", "rejected"])],
        "Completely received messages, by the most favourable reply for any recipient.",
    ),
    counter(
        "estafette_smtp_message_bytes_total",
        &[LISTENER],
        "Bytes of the messages that reached the delivery step.",
    ),
    histogram(
        "estafette_smtp_message_duration_seconds",
        &[LISTENER],
        "Time from the end of the message data to the reply, including the scan and the commit.",
    ),
    counter(
        "estafette_local_deliveries_total",
        &[],
        "Attempts to store a message in a mailbox that the mailbox's shard answered.",
    ),
    counter("estafette_imported_messages_total", &[], "Messages added by imports, not counting duplicates."),
    gauge("estafette_queue_entries", &[], "Queue entries in the shards that this node leads."),
    gauge("estafette_queue_held_entries", &[], "Held queue entries in the shards that this node leads."),
    gauge(
        "estafette_queue_slowed_destinations",
        &[],
        "Destinations that are slowed down. Every node reports those that it knows of.",
    ),
    counter(
        "estafette_queue_slow_downs_total",
        &[],
        "Slow-downs that a reputation deferral to this node began.",
    ),
    gauge("estafette_queue_recipients", &[], "Pending recipients in the shards that this node leads."),
    gauge(
        "estafette_queue_size_bytes",
        &[],
        "Size of the queued messages in the shards that this node leads.",
    ),
    gauge(
        "estafette_queue_oldest_entry_age_seconds",
        &[],
        "Age of the oldest queue entry in the shards that this node leads, or 0 if there is none.",
    ),
    counter(
        "estafette_queue_delivery_attempts_total",
        &[("status", &["sent", "deferred", "bounced"])],
        "Outcomes per recipient of SMTP transactions with remote servers.",
    ),
    counter(
        "estafette_delivery_sessions_total",
        &[("result", &["dane", "verified", "unverified", "plaintext", "tls_failure", "failure"])],
        "Attempts to open an SMTP session with an MX host or a relay host, by the TLS that was achieved.",
    ),
    counter("estafette_queue_leases_total", &[], "Leases on queue entries that this node requested."),
    counter(
        "estafette_dsns_total",
        &[("kind", &["failure", "delay", "success"])],
        "Delivery status notifications (RFC 3464) that were generated.",
    ),
    counter(
        "estafette_dkim_signatures_total",
        &[("algorithm", &["rsa", "ed25519"])],
        "DKIM signatures that were made. Each delivery attempt signs anew.",
    ),
    counter("estafette_rewritten_forwards_total", &[], "Attempts in which a forwarded copy got a new From."),
    counter("estafette_failed_forwards_total", &[], "Forwarded copies that were returned to their owner."),
    counter("estafette_auto_replies_total", &[], "Auto-replies that were generated."),
];

const LIMITS: &[Metric] = &[
    counter(
        "estafette_sending_limit_refusals_total",
        &[("scope", &["account", "domain"])],
        "Recipients and messages that were deferred because their sender had reached a sending limit.",
    ),
    gauge(
        "estafette_held_accounts",
        &[("origin", &["detection", "operator"])],
        "Accounts whose outgoing mail is held, by who placed the hold. Every node reports the whole cluster.",
    ),
    counter(
        "estafette_feedback_reports_total",
        &[
            ("kind", &["bounce", "complaint"]),
            ("result", &["recorded", "ignored", "unmatched", "unavailable"]),
        ],
        "Complaints and late bounces that arrived. An ignored report is a repetition, or lacks proof of its origin.",
    ),
    counter(
        "estafette_outgoing_scans_total",
        &[("result", &["ham", "spam", "skipped"])],
        "Outgoing messages that were scanned, by the score of their content. An unreadable one is skipped.",
    ),
];

const FILTER: &[Metric] = &[
    counter("estafette_quarantine_digests_total", &[], "Digests that were due, including repetitions."),
    counter(
        "estafette_filter_verdicts_total",
        &[STAGE, ("verdict", &["ham", "spam", "virus"])],
        "Verdicts per recipient, by the decisive stage. The stage is score if the total decided.",
    ),
    counter(
        "estafette_filter_stage_results_total",
        &[STAGE, ("effect", &["spam", "ham", "neutral", "allow", "deny", "virus", "error"])],
        "Results of the filter's stages on scanned messages.",
    ),
    counter(
        "estafette_filter_envelope_rejections_total",
        &[STAGE],
        "Clients and recipients that were rejected or deferred before DATA.",
    ),
    counter(
        "estafette_filter_message_rejections_total",
        &[("reason", &["dmarc", "score"])],
        "Messages that filter policies rejected after DATA.",
    ),
    counter(
        "estafette_filter_blocklist_refusals_total",
        &[("list", &[])],
        "Queries that a DNS blocklist refused.",
    ),
    histogram("estafette_filter_scan_duration_seconds", &[], "Duration of all stages on one message."),
    histogram("estafette_filter_stage_duration_seconds", &[STAGE], "Time that a stage spent computing."),
    histogram(
        "estafette_filter_stage_wait_seconds",
        &[STAGE],
        "Time that a stage waited for DNS, an external program or the cluster.",
    ),
    counter(
        "estafette_milter_results_total",
        &[
            ("milter", &[]),
            ("result", &["accept", "spam", "quarantine", "discard", "tempfail", "reject", "error"]),
        ],
        "Messages that were shown to a milter, by its name in `smtp.milters`.",
    ),
    counter(
        "estafette_filter_header_rewrites_total",
        &[],
        "Spooled messages that were copied because the final scan or a milter changed them.",
    ),
    gauge(
        "estafette_filter_bayes_ready",
        &[],
        "1 if the Bayes classifier has enough training data to decide alone on any message.",
    ),
    gauge(
        "estafette_filter_bayes_tested_spam_ratio",
        &[("class", &["spam", "ham"])],
        "The share of each class that the Bayes classifier takes for spam in its cross-validation.",
    ),
    gauge(
        "estafette_filter_bayes_training_messages",
        &[("class", &["spam", "ham"])],
        "Messages that the Bayes classifier was trained on.",
    ),
    gauge(
        "estafette_filter_campaigns",
        &[],
        "Campaigns (groups of near-duplicate messages) that are tracked.",
    ),
    counter(
        "estafette_filter_campaign_lookups_total",
        &[("result", &["hit", "miss"])],
        "Messages by whether they belong to a known campaign.",
    ),
    counter(
        "estafette_filter_clawback_messages_total",
        &[],
        "Delivered messages that were moved to Junk after their campaign was classified as spam.",
    ),
    counter(
        "estafette_filter_challenges_total",
        &[("event", &["sent", "released"])],
        "Quarantine challenges that were sent, and messages that their senders released.",
    ),
    counter(
        "estafette_reports_sent_total",
        &[("kind", &["dmarc", "tls"]), ("result", &["sent", "skipped", "deferred"])],
        "Attempts to send a report. It is skipped if its domain names no usable destination.",
    ),
    counter(
        "estafette_reports_received_total",
        &[("result", &["stored", "duplicate", "unusable", "deferred"])],
        "Reports that arrived. A message with an unusable report is delivered to the postmaster.",
    ),
    counter(
        "estafette_reports_uncounted_total",
        &[],
        "Messages and TLS sessions that are missing from the reports to send, because a limit was reached.",
    ),
    counter(
        "estafette_filter_events_dropped_total",
        &[],
        "Updates of the shared filter state that were dropped before they were replicated.",
    ),
    counter(
        "estafette_filter_journal_errors_total",
        &[],
        "I/O errors on the journal of updates that await replication.",
    ),
    counter(
        "estafette_greylist_checks_total",
        &[("result", &["new", "pending", "passed", "trusted", "unchecked"])],
        "Greylist decisions. New and pending triplets are deferred.",
    ),
    gauge("estafette_greylist_entries", &[("state", &["pending", "trusted"])], "Triplets in the greylist."),
];

const CLUSTER: &[Metric] = &[
    gauge("estafette_cluster_format", &[], "The active cluster format."),
    gauge(
        "estafette_cluster_has_quorum",
        &[],
        "0 if the node is partitioned: for some seconds, none of its Raft groups has had a quorum.",
    ),
    gauge("estafette_cluster_nodes", &[], "Nodes that are members of the cluster."),
    gauge(
        "estafette_raft_has_leader",
        &[GROUP],
        "1 if the group runs on this node and has a leader and a quorum.",
    ),
    gauge("estafette_raft_is_leader", &[GROUP], "1 if this node is the leader of the group."),
    gauge("estafette_raft_term", &[GROUP], "The current term. It increases with every election."),
    gauge("estafette_raft_voters", &[GROUP], "Voters of the group."),
    gauge(
        "estafette_raft_reachable_voters",
        &[GROUP],
        "Voters that this node is connected to, including itself if it is a voter.",
    ),
    gauge("estafette_raft_last_log_index", &[GROUP], "Index of the last entry in this node's log."),
    gauge(
        "estafette_raft_applied_index",
        &[GROUP],
        "Index of the last log entry that this node has applied.",
    ),
    gauge(
        "estafette_raft_replication_lag_entries",
        &[GROUP, PEER],
        "Log entries that a member has not acknowledged. Only the leader reports it.",
    ),
    counter("estafette_raft_proposals_total", &[GROUP], "Commands that this node proposed as the leader."),
    counter(
        "estafette_raft_proposals_rejected_total",
        &[GROUP],
        "Proposals that failed, for example because the node was not the leader.",
    ),
    counter(
        "estafette_raft_proposal_retries_total",
        &[],
        "Proposals that were retried after an unknown outcome.",
    ),
    counter("estafette_raft_apply_failures_total", &[GROUP], "Commands on which this replica has failed."),
    gauge(
        "estafette_raft_failed_command",
        &[("entry", &[]), ("account", &[]), ("state", &["stalled", "diverged", "set-aside"])],
        "1 for each failed command, with its ID and the IDs of its accounts.",
    ),
    counter("estafette_raft_snapshots_sent_total", &[], "Snapshots that other nodes received from this one."),
    histogram("estafette_raft_proposal_duration_seconds", &[GROUP], "Time from a proposal to its result."),
    histogram("estafette_raft_entry_commands", &[GROUP], "Commands per log entry (group commit)."),
    counter("estafette_raft_log_entries_total", &[GROUP], "Entries appended to this node's log."),
    counter("estafette_raft_log_bytes_total", &[GROUP], "Bytes appended to this node's log."),
    histogram(
        "estafette_raft_log_append_duration_seconds",
        &[GROUP],
        "Time until appended entries are durable on this node.",
    ),
    counter("estafette_raft_commands_applied_total", &[GROUP], "Commands applied to the state machine."),
    histogram("estafette_raft_apply_duration_seconds", &[GROUP], "Time to apply one batch of commands."),
    histogram(
        "estafette_raft_read_index_duration_seconds",
        &[],
        "Time that a linearizable read waited for its read barrier (ReadIndex).",
    ),
    gauge(
        "estafette_mesh_connected",
        &[PEER, CHANNEL],
        "1 if this node's connection to the peer is established.",
    ),
    counter("estafette_mesh_requests_total", &[PEER, CHANNEL], "Requests to other nodes."),
    counter(
        "estafette_mesh_request_failures_total",
        &[PEER, CHANNEL, ("reason", &["not_sent", "no_response"])],
        "Requests to other nodes that failed.",
    ),
    counter("estafette_mesh_sent_bytes_total", &[PEER, CHANNEL], "Bytes sent to other nodes."),
    counter("estafette_mesh_received_bytes_total", &[PEER, CHANNEL], "Bytes received from other nodes."),
    counter("estafette_mesh_sent_frames_total", &[PEER, CHANNEL], "Frames sent to other nodes."),
    counter("estafette_mesh_received_frames_total", &[PEER, CHANNEL], "Frames received from other nodes."),
    gauge(
        "estafette_mesh_streams",
        &[PEER, ("direction", &["inbound", "outbound"])],
        "Open streams between nodes, such as proxied sessions.",
    ),
    counter(
        "estafette_mesh_connections_rejected_total",
        &[("reason", &["connection_limit", "handshake", "timeout", "unauthorized", "join", "stream"])],
        "Connections to the cluster listener that were rejected.",
    ),
    counter("estafette_migration_copied_bytes_total", &[], "Bytes copied by account migrations."),
    histogram(
        "estafette_migration_cutover_duration_seconds",
        &[],
        "Time during which a migrating account accepted no writes.",
    ),
];

const BACKUPS: &[Metric] = &[
    gauge(
        "estafette_backup_last_timestamp_seconds",
        &[],
        "Unix time of the newest backup in the configured repository; 0 if there is none. Only nodes with `backup.repository` report the gauges.",
    ),
    gauge(
        "estafette_backup_last_verified_timestamp_seconds",
        &[],
        "Unix time of the newest backup that passed its verification; 0 if there is none.",
    ),
    gauge(
        "estafette_backup_last_size_bytes",
        &[],
        "Size of the messages and documents in the newest backup, before compression.",
    ),
    counter(
        "estafette_backup_jobs_total",
        &[("kind", &["create", "verify", "prune", "restore", "scheduled"]), ("result", &["done", "failed"])],
        "Backup jobs that have ended.",
    ),
    counter("estafette_backup_written_bytes_total", &[], "Bytes written to backup repositories."),
    gauge(
        "estafette_backup_continuous_timestamp_seconds",
        &[],
        "Unix time up to which the continuous backup has all changes; 0 until this node completes a pass.",
    ),
    gauge("estafette_backup_continuous_duration_seconds", &[], "Duration of the last continuous backup."),
    gauge("estafette_backup_cache_bytes", &[], "Memory used by the continuous backup's index."),
    counter(
        "estafette_backup_scanned_bytes_total",
        &[],
        "Bytes of the rows that backups have read and hashed.",
    ),
];

const COLD_TIER: &[Metric] = &[
    counter(
        "estafette_cold_requests_total",
        &[("operation", &["get", "put", "list", "delete", "probe"]), ("result", &["ok", "error"])],
        "Requests to the bucket of the cold tier.",
    ),
    counter(
        "estafette_cold_transferred_bytes_total",
        &[("direction", &["up", "down"])],
        "Bytes written to the bucket, and read from it.",
    ),
    gauge(
        "estafette_cold_store_up",
        &[],
        "1 if the node reaches the bucket. Only nodes with `cold_tier.bucket` report it.",
    ),
    gauge(
        "estafette_cold_messages",
        &[],
        "Messages in the bucket, for the shards that this node leads, as of their last pass.",
    ),
    gauge("estafette_cold_bucket_bytes", &[], "Size of the packs of the shards that this node leads."),
    gauge(
        "estafette_cold_unreadable_messages",
        &[],
        "Messages in missing or damaged packs, for the shards that this node leads.",
    ),
    counter(
        "estafette_cold_repaired_messages_total",
        &[],
        "Messages of missing or damaged packs that were recovered from another copy.",
    ),
];

const STORAGE: &[Metric] = &[
    gauge("estafette_storage_failed", &[], "1 if the store has stopped accepting writes after a failure."),
    gauge(
        "estafette_storage_database_corrupt",
        &[],
        "1 if corruption was detected in the database, outside blobs.",
    ),
    gauge("estafette_storage_disk_size_bytes", &[], "Size of the file system that holds the store."),
    gauge(
        "estafette_storage_disk_free_bytes",
        &[],
        "Available space on the file system that holds the store.",
    ),
    gauge(
        "estafette_storage_disk_min_free_bytes",
        &[],
        "The configured free space below which the node defers new mail.",
    ),
    gauge(
        "estafette_storage_disk_reserve_bytes",
        &[],
        "Disk space that the store has preallocated for use when the disk is full.",
    ),
    counter("estafette_storage_syncs_total", &[], "Syncs of the write-ahead log."),
    counter("estafette_storage_sync_bytes_total", &[], "Bytes made durable by syncs of the write-ahead log."),
    histogram("estafette_storage_sync_duration_seconds", &[], "Time to write and sync one batch of commits."),
    histogram("estafette_storage_sync_batch_commits", &[], "Commits that share one sync (group commit)."),
    counter("estafette_storage_rows_read_total", &[], "Rows that were looked up or scanned in RocksDB."),
    counter("estafette_storage_rows_written_total", &[], "Rows that were written to RocksDB or deleted."),
    counter("estafette_storage_written_bytes_total", &[], "Bytes that were written to the write-ahead log."),
    gauge("estafette_storage_wal_bytes", &[], "Size of RocksDB's write-ahead log files."),
    gauge("estafette_storage_sst_bytes", &[COLUMN_FAMILY], "Size of RocksDB's SST files."),
    gauge("estafette_storage_blob_bytes", &[COLUMN_FAMILY], "Size of RocksDB's blob files."),
    gauge("estafette_storage_blob_garbage_bytes", &[COLUMN_FAMILY], "Garbage in RocksDB's live blob files."),
    gauge(
        "estafette_storage_pending_compaction_bytes",
        &[COLUMN_FAMILY],
        "RocksDB's estimate of the bytes that compaction has yet to rewrite.",
    ),
    gauge("estafette_storage_memtable_bytes", &[COLUMN_FAMILY], "Memory used by RocksDB's memtables."),
    gauge("estafette_storage_block_cache_bytes", &[], "Memory used by RocksDB's block cache."),
    gauge("estafette_storage_journal_bytes", &[], "Memory used by the journal of changes for backups."),
    gauge(
        "estafette_storage_background_errors",
        &[],
        "Errors of RocksDB's flushes and compactions since the store was opened.",
    ),
    gauge(
        "estafette_storage_write_stopped",
        &[],
        "1 if RocksDB has stopped writes until flushes or compactions catch up.",
    ),
    gauge(
        "estafette_storage_corrupt_blobs",
        &[],
        "Blobs (stored messages) that are known to be corrupt and are not repaired yet.",
    ),
    gauge(
        "estafette_storage_missing_blobs",
        &[],
        "Referenced blobs that this node does not have yet, counted up to 1,000.",
    ),
    counter("estafette_storage_blob_corruptions_total", &[], "Corrupt blobs that were detected."),
    counter(
        "estafette_storage_blobs_repaired_total",
        &[],
        "Corrupt blobs that were replaced by an intact copy.",
    ),
    counter(
        "estafette_storage_blobs_fetched_total",
        &[],
        "Missing or corrupt blobs that were fetched from other nodes or from a backup.",
    ),
    counter("estafette_storage_scrubbed_bytes_total", &[], "Bytes verified by the scrub."),
    counter(
        "estafette_storage_scrub_errors_total",
        &[],
        "Steps of the scrub that failed to read, and will be retried.",
    ),
];

const JOBS: &[Metric] = &[
    counter("estafette_job_runs_total", &[JOB], "Runs of a job that have ended."),
    counter("estafette_job_failures_total", &[JOB], "Runs that ended with an error or a panic."),
    counter("estafette_job_panics_total", &[JOB], "Runs that ended with a panic, which is a bug."),
    gauge("estafette_job_consecutive_failures", &[JOB], "Failed runs since the last successful one."),
    gauge(
        "estafette_job_last_run_timestamp_seconds",
        &[JOB],
        "The end of the last run; 0 if there was none.",
    ),
    gauge(
        "estafette_job_last_error_timestamp_seconds",
        &[JOB],
        "The end of the last failed run; 0 if there was none.",
    ),
];
