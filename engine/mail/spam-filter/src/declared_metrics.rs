//! The metrics that this crate emits.

use estafette_metrics::Section::Filter;
use estafette_metrics::{Label, Metric, counter, gauge, histogram};

const STAGE: Label = ("stage", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Filter,
        "estafette_filter_verdicts_total",
        &[STAGE, ("verdict", &["ham", "spam", "virus"])],
        "Verdicts per recipient, by the decisive stage. The stage is score if the total decided.",
    ),
    counter(
        Filter,
        "estafette_filter_stage_results_total",
        &[STAGE, ("effect", &["spam", "ham", "neutral", "allow", "deny", "virus", "error"])],
        "Results of the filter's stages on scanned messages.",
    ),
    counter(
        Filter,
        "estafette_filter_envelope_rejections_total",
        &[STAGE],
        "Clients and recipients that were rejected or deferred before DATA.",
    ),
    counter(
        Filter,
        "estafette_filter_message_rejections_total",
        &[("reason", &["dmarc", "score"])],
        "Messages that filter policies rejected after DATA.",
    ),
    counter(
        Filter,
        "estafette_filter_blocklist_refusals_total",
        &[("list", &[])],
        "Queries that a DNS blocklist refused.",
    ),
    histogram(
        Filter,
        "estafette_filter_scan_duration_seconds",
        &[],
        "Duration of all stages on one message.",
    ),
    histogram(
        Filter,
        "estafette_filter_stage_duration_seconds",
        &[STAGE],
        "Time that a stage spent computing.",
    ),
    histogram(
        Filter,
        "estafette_filter_stage_wait_seconds",
        &[STAGE],
        "Time that a stage waited for DNS, an external program or the cluster.",
    ),
    gauge(
        Filter,
        "estafette_filter_bayes_ready",
        &[],
        "1 if the Bayes classifier has enough training data to decide alone on any message.",
    ),
    gauge(
        Filter,
        "estafette_filter_bayes_tested_spam_ratio",
        &[("class", &["spam", "ham"])],
        "The share of each class that the Bayes classifier takes for spam in its cross-validation.",
    ),
    gauge(
        Filter,
        "estafette_filter_bayes_training_messages",
        &[("class", &["spam", "ham"])],
        "Messages that the Bayes classifier was trained on.",
    ),
    gauge(
        Filter,
        "estafette_filter_campaigns",
        &[],
        "Campaigns (groups of near-duplicate messages) that are tracked.",
    ),
    counter(
        Filter,
        "estafette_filter_campaign_lookups_total",
        &[("result", &["hit", "miss"])],
        "Messages by whether they belong to a known campaign.",
    ),
    counter(
        Filter,
        "estafette_filter_clawback_messages_total",
        &[],
        "Delivered messages that were moved to Junk after their campaign was classified as spam.",
    ),
    counter(
        Filter,
        "estafette_filter_challenges_total",
        &[("event", &["sent", "released"])],
        "Quarantine challenges that were sent, and messages that their senders released.",
    ),
    counter(
        Filter,
        "estafette_filter_events_dropped_total",
        &[],
        "Updates of the shared filter state that were dropped before they were replicated.",
    ),
    counter(
        Filter,
        "estafette_filter_journal_errors_total",
        &[],
        "I/O errors on the journal of updates that await replication.",
    ),
    counter(
        Filter,
        "estafette_greylist_checks_total",
        &[("result", &["new", "pending", "passed", "trusted", "unchecked"])],
        "Greylist decisions. New and pending triplets are deferred.",
    ),
    gauge(
        Filter,
        "estafette_greylist_entries",
        &[("state", &["pending", "trusted"])],
        "Triplets in the greylist.",
    ),
];
