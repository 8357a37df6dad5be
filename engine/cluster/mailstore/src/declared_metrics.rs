//! The metrics that this crate emits.

use estafette_metrics::Section::{MailFlow, Sessions, Storage};
use estafette_metrics::{Label, Metric, counter, gauge};

const LISTENER: Label = ("listener", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Sessions,
        "estafette_proxy_sessions_total",
        &[LISTENER, ("result", &["success", "failure"])],
        "Attempts to proxy a session to a node that has a replica of the account's shard.",
    ),
    gauge(Sessions, "estafette_mailbox_watches", &[], "Subscriptions of sessions to mailbox changes."),
    counter(
        Sessions,
        "estafette_search_scanned_messages_total",
        &[],
        "Messages whose content an IMAP search read.",
    ),
    gauge(Sessions, "estafette_search_pending_accounts", &[], "Accounts that wait for the indexer."),
    gauge(
        Sessions,
        "estafette_cache_bytes",
        &[("cache", &["structures", "uid_maps", "maildrops", "sort"])],
        "Memory used by the caches of MIME structures, UID maps, POP3 maildrops and SORT lists.",
    ),
    counter(
        MailFlow,
        "estafette_message_log_records_dropped_total",
        &[("reason", &["rejection_limit", "failed_command", "backlog"])],
        "Records that were left out of the message log, because of `message_log.max_rejections_per_hour` \
         or because no shard accepted them for a long time.",
    ),
    counter(
        MailFlow,
        "estafette_imported_messages_total",
        &[],
        "Messages added by imports, not counting duplicates.",
    ),
    gauge(MailFlow, "estafette_queue_entries", &[], "Queue entries in the shards that this node leads."),
    gauge(
        MailFlow,
        "estafette_queue_held_entries",
        &[],
        "Held queue entries in the shards that this node leads.",
    ),
    gauge(
        MailFlow,
        "estafette_queue_recipients",
        &[],
        "Pending recipients in the shards that this node leads.",
    ),
    gauge(
        MailFlow,
        "estafette_queue_size_bytes",
        &[],
        "Size of the queued messages in the shards that this node leads.",
    ),
    gauge(
        MailFlow,
        "estafette_queue_oldest_entry_age_seconds",
        &[],
        "Age of the oldest queue entry in the shards that this node leads, or 0 if there is none. Copies that wait for a full mailbox do not count.",
    ),
    counter(
        Storage,
        "estafette_storage_blobs_fetched_total",
        &[],
        "Missing or corrupt blobs that were fetched from other nodes or from a backup.",
    ),
];
