"""Generates the Grafana dashboards in `dashboards/`. Run it through `deploy/monitoring/update`.

In a query, `@name` stands for the metric `estafette_name`, and `@process_name` for `process_name`,
restricted to the job and the nodes that are selected on the dashboard.
"""

import json
import pathlib
import re

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, timeseries
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import common as common_model
from grafana_foundation_sdk.models import dashboard as model

FOLDER = pathlib.Path(__file__).with_name("dashboards")
DATASOURCE = model.DataSourceRef(type_val="prometheus", uid="${datasource}")
SELECTOR = 'job="$job", instance=~"$instance"'
# Grafana's grid has 24 columns.
COLUMNS = 24

# --- queries: each is a pair of an expression and a legend ---


def expand(expression):
    """Replaces each `@name` or `@name{matchers}` by a complete series selector."""
    def selector(match):
        name = match[1] if match[1].startswith("process_") else f"estafette_{match[1]}"
        return f"{name}{{{', '.join(filter(None, [SELECTOR, match[2]]))}}}"

    return re.sub(r"@(\w+)(?:\{([^}]*)\})?", selector, expression)


def legend_of(labels):
    return " ".join("{{%s}}" % label for label in labels.split(", "))


def aggregate(operator, expression, by, legend):
    grouping = f" by ({by}) " if by else ""
    return f"{operator}{grouping}({expression})", legend or (legend_of(by) if by else "total")


def total(expression, by="", legend=""):
    return aggregate("sum", expression, by, legend)


def highest(expression, by="", legend=""):
    return aggregate("max", expression, by, legend)


def lowest(expression, by="", legend=""):
    return aggregate("min", expression, by, legend)


def rate(counter, by="", legend=""):
    return total(f"rate({counter}[$__rate_interval])", by, legend)


def quantile(fraction, histogram, by=""):
    buckets, _ = rate(f"{histogram}_bucket", f"le, {by}" if by else "le")
    return f"histogram_quantile({fraction}, {buckets})", legend_of(by) if by else f"p{fraction * 100:g}"


def quantiles(histogram):
    return [quantile(fraction, histogram) for fraction in (0.5, 0.9, 0.99)]


def mean(histogram, by):
    (values, legend), (counts, _) = rate(f"{histogram}_sum", by), rate(f"{histogram}_count", by)
    return f"{values} / {counts}", legend


def nonzero(query):
    """Leaves out the idle series, of which jobs and pools have dozens."""
    expression, legend = query
    return f"{expression} > 0", legend


def age(timestamp):
    """Returns the time since the latest timestamp of any node. A timestamp of 0 means never."""
    return f"time() - max({timestamp} > 0)", "age"


# --- panels ---


def with_queries(panel, title, description, unit, queries):
    panel.title(title).description(description).unit(unit).datasource(DATASOURCE)
    for number, (expression, legend) in enumerate(queries):
        query = prometheus.Dataquery().expr(expand(expression)).legend_format(legend)
        panel.with_target(query.ref_id(chr(ord("A") + number)))
    return panel


def graph(title, description, unit, *queries):
    legend = common.VizLegendOptions().show_legend(True).display_mode(common_model.LegendDisplayMode.LIST)
    panel = timeseries.Panel().height(8).min(0).fill_opacity(10)
    panel.legend(legend.placement(common_model.LegendPlacement.BOTTOM))
    panel.tooltip(common.VizTooltipOptions().mode(common_model.TooltipDisplayMode.MULTI)
                  .sort(common_model.SortOrder.DESCENDING))
    return with_queries(panel, title, description, unit, queries)


def number(title, description, unit, query, red_from=None, red_below=None):
    """Returns a panel for one current value, which turns red beyond the given threshold."""
    steps = [(None, "text")]
    if red_from is not None:
        steps = [(None, "green"), (red_from, "red")]
    if red_below is not None:
        steps = [(None, "red"), (red_below, "green")]
    thresholds = dashboard.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE)
    thresholds.steps([model.Threshold(value=value, color=color) for value, color in steps])
    panel = stat.Panel().height(4).thresholds(thresholds)
    panel.reduce_options(common.ReduceDataOptions().calcs(["lastNotNull"]))
    return with_queries(panel, title, description, unit, [query])


# --- panels that appear on more than one dashboard ---


def nodes_down():
    return number("Nodes down", "Nodes that Prometheus cannot scrape.", "short",
                  total('1 - up{job="$job"}'), red_from=1)


def quorum():
    return number("Quorum", "Whether every running node has a quorum.", "bool_yes_no",
                  lowest("@cluster_has_quorum"), red_below=1)


def queue_entries():
    return number("Queued messages", "Queue entries in the shards that the selected nodes lead.", "short",
                  total("@queue_entries"))


def oldest_entry():
    return number("Oldest queued message", "The age of the oldest queue entry.", "s",
                  highest("@queue_oldest_entry_age_seconds"), red_from=4 * 3600)


def free_disk():
    return number("Free disk", "The smallest share of free disk space among the nodes.", "percentunit",
                  lowest("@storage_disk_free_bytes / @storage_disk_size_bytes"), red_below=0.1)


def messages():
    return graph("Messages received", "Messages received over SMTP, submission and LMTP, by reply.", "cps",
                 rate("@smtp_messages_total", "result"))


def open_sessions():
    return graph("Open sessions", "Open sessions by listener.", "short", total("@sessions_active", "listener"))


def verdicts():
    return graph("Spam filter verdicts", "Verdicts per recipient.", "cps", rate("@filter_verdicts_total", "verdict"))


# --- dashboards: each returns its rows of panels ---


def overview():
    return [
        [nodes_down(), quorum(),
         number("Accepting mail", "Whether every running node accepts mail.", "bool_yes_no",
                lowest("@accepting_mail"), red_below=1),
         oldest_entry(), free_disk(),
         number("Certificate expires in", "The time until the first listener certificate expires.", "s",
                lowest("@tls_certificate_expiry_timestamp_seconds - time()"), red_below=14 * 86400)],
        [messages(), verdicts(), open_sessions()],
        [graph("CPU", "Processor cores in use.", "short", rate("@process_cpu_seconds_total", "instance")),
         graph("Memory", "Resident memory.", "bytes", total("@process_resident_memory_bytes", "instance")),
         graph("File descriptors", "Open file descriptors as a share of the limit.", "percentunit",
               highest("@process_open_fds / @process_max_fds", "instance"))],
        [graph("Uptime", "The time since the process started.", "s",
               lowest("time() - @process_start_time_seconds", "instance")),
         graph("Versions", "Nodes by version of the program.", "short", total("@build_info", "version")),
         graph("Directory", "Domains, accounts and aliases.", "short", highest("@directory_entries", "kind"))],
    ]


def mail_flow():
    return [
        [queue_entries(),
         number("Pending recipients", "Recipients of queued messages that await delivery.", "short",
                total("@queue_recipients")),
         number("Queue size", "The size of all queued messages.", "bytes", total("@queue_size_bytes")),
         oldest_entry()],
        [messages(),
         graph("Recipients", "RCPT commands by reply.", "cps", rate("@smtp_recipients_total", "result")),
         graph("Message volume", "Bytes of received messages.", "Bps", rate("@smtp_message_bytes_total", "listener"))],
        [graph("Time to accept", "From the end of the message data to the reply.", "s",
               *quantiles("@smtp_message_duration_seconds")),
         graph("Local deliveries", "Deliveries to mailboxes.", "cps", rate("@local_deliveries_total", "instance")),
         graph("Relay deliveries", "Outcomes per recipient at the relay host.", "cps",
               rate("@queue_delivery_attempts_total", "status"))],
        [graph("Queue length", "Queue entries, by the node that leads their shard.", "short",
               total("@queue_entries", "instance")),
         graph("Queue age", "The age of the oldest queue entry, by the node that leads its shard.", "s",
               highest("@queue_oldest_entry_age_seconds", "instance")),
         graph("Generated mail", "Delivery status notifications and auto-replies.", "cps",
               rate("@dsns_total", "kind", "{{kind}} DSN"), rate("@auto_replies_total", legend="auto-reply"))],
    ]


def sessions():
    return [
        [open_sessions(),
         graph("New sessions", "Sessions started.", "cps", rate("@sessions_total", "listener")),
         graph("Rejected connections", "Connections over a limit or displaced by new ones, and failed TLS handshakes.", "cps",
               rate("@connections_rejected_total", "reason"),
               rate("@connections_displaced_total", legend="displaced"),
               rate("@tls_handshake_failures_total", legend="TLS handshake"))],
        [graph("Logins", "Login attempts by result.", "cps", rate("@logins_total", "result")),
         graph("Credential cache", "Each miss costs one Argon2 hash.", "cps",
               rate("@login_cache_lookups_total", "result")),
         graph("Traffic", "Bytes are counted when a session ends.", "Bps",
               rate("@session_received_bytes_total", legend="received"),
               rate("@session_sent_bytes_total", legend="sent"))],
        [graph("Commands", "Backend requests of sessions.", "cps", rate("@commands_total", "command")),
         graph("Command latency (p99)", "The latency of logins includes the delay after a failure.", "s",
               quantile(0.99, "@command_duration_seconds", "command")),
         graph("Cache memory", "Memory of the mailbox caches.", "bytes", total("@cache_bytes", "cache"))],
    ]


def spam():
    return [
        [verdicts(),
         graph("Decisive stages", "Spam and virus verdicts by the stage that decided.", "cps",
               rate('@filter_verdicts_total{verdict!="ham"}', "stage")),
         graph("Rejections before DATA", "Clients and recipients that were rejected or deferred.", "cps",
               rate("@filter_envelope_rejections_total", "stage"))],
        [graph("Stage results", "A rising rate of errors means that DNS or a scanner is failing.", "cps",
               rate('@filter_stage_results_total{effect!="neutral"}', "stage, effect")),
         graph("Greylist decisions", "New and pending triplets are deferred.", "cps",
               rate("@greylist_checks_total", "result")),
         graph("Greylist size", "Triplets by state.", "short", highest("@greylist_entries", "state"))],
        [graph("Scan time", "All stages on one message.", "s", *quantiles("@filter_scan_duration_seconds")),
         graph("Computing time by stage", "Processor cores in use.", "short",
               rate("@filter_stage_duration_seconds_sum", "stage")),
         graph("Waiting time by stage (p99)", "Waits for DNS, external programs and the cluster.", "s",
               quantile(0.99, "@filter_stage_wait_seconds", "stage"))],
        [graph("Bayes training data", "Messages that the classifier was trained on.", "short",
               highest("@filter_bayes_training_messages", "class")),
         graph("Campaigns", "Tracked groups of near-duplicate messages.", "short",
               highest("@filter_campaigns", legend="campaigns")),
         graph("After delivery", "Messages moved to Junk retroactively, and quarantine challenges.", "cps",
               rate("@filter_clawback_messages_total", legend="clawback"),
               rate("@filter_challenges_total", "event", "challenge {{event}}"))],
    ]


def cluster():
    return [
        [number("Nodes", "Members of the cluster.", "short", highest("@cluster_nodes")), nodes_down(), quorum(),
         number("Groups without a leader", "Raft groups for which some node knows no leader.", "short",
                total("1 - min by (group) (@raft_has_leader)"), red_from=1)],
        [graph("Leaders", "Raft groups that each node leads.", "short", total("@raft_is_leader", "instance")),
         graph("Term", "The term increases with every election.", "short", highest("@raft_term", "group")),
         graph("Unreachable voters", "The most voters that any node cannot reach.", "short",
               highest("@raft_voters - @raft_reachable_voters", "group"))],
        [graph("Standing", "0 is well, 1 recovering, 2 impaired and 3 unfit to lead.", "short",
               highest("@cluster_standing", "instance")),
         graph("Disk latency", "The time that a commit takes at present.", "s",
               highest("@storage_disk_latency_seconds", "instance")),
         graph("Broken links", "1 while the probes between two nodes fail.", "short",
               highest("@cluster_link_broken", "instance, peer", "{{instance}} and node {{peer}}"))],
        [graph("Replication lag", "Log entries that a member has not acknowledged to the leader.", "short",
               highest("@raft_replication_lag_entries", "group, peer", "{{group}} on node {{peer}}")),
         graph("Proposals", "Commands proposed by leaders, and failures.", "cps",
               rate("@raft_proposals_total", "group"), rate("@raft_proposals_rejected_total", legend="rejected"),
               rate("@raft_proposal_retries_total", legend="retried")),
         graph("Commands per log entry", "The effect of group commit.", "short", mean("@raft_entry_commands", "group"))],
        [graph("Proposal latency (p99)", "From a proposal to its result.", "s",
               quantile(0.99, "@raft_proposal_duration_seconds", "group")),
         graph("Log append latency (p99)", "Until entries are durable on a node.", "s",
               quantile(0.99, "@raft_log_append_duration_seconds", "instance")),
         graph("Read barrier latency", "ReadIndex before a linearizable read.", "s",
               *quantiles("@raft_read_index_duration_seconds"))],
        [graph("Traffic between nodes", "Bytes sent, by channel.", "Bps", rate("@mesh_sent_bytes_total", "channel")),
         graph("Failed requests between nodes", "Failed requests by destination.", "cps",
               rate("@mesh_request_failures_total", "peer", "node {{peer}}")),
         graph("Account migration", "Bytes copied between shards.", "Bps",
               rate("@migration_copied_bytes_total", "instance"))],
    ]


def storage():
    return [
        [free_disk(),
         number("Failed stores", "Stores that accept no more writes.", "short", total("@storage_failed"), red_from=1),
         number("Corrupt blobs", "Stored messages that await repair.", "short",
                total("@storage_corrupt_blobs"), red_from=1),
         number("Missing blobs", "Stored messages that a node has yet to fetch.", "short",
                total("@storage_missing_blobs"))],
        [graph("Free disk space", "A node defers new mail below the minimum.", "bytes",
               lowest("@storage_disk_free_bytes", "instance"),
               highest("@storage_disk_min_free_bytes", legend="minimum")),
         graph("Database size", "RocksDB's files on the selected nodes.", "bytes",
               total("@storage_blob_bytes", legend="blob files"), total("@storage_sst_bytes", legend="SST files"),
               total("@storage_wal_bytes", legend="write-ahead log"),
               total("@storage_blob_garbage_bytes", legend="garbage in blob files")),
         graph("Database memory", "RocksDB's memory on the selected nodes.", "bytes",
               total("@storage_memtable_bytes", legend="memtables"),
               total("@storage_block_cache_bytes", legend="block cache"))],
        [graph("Sync latency (p99)", "The time to write and sync one batch of commits.", "s",
               quantile(0.99, "@storage_sync_duration_seconds", "instance")),
         graph("Syncs", "Syncs of the write-ahead log.", "cps", rate("@storage_syncs_total", "instance")),
         graph("Commits per sync", "The effect of group commit.", "short",
               mean("@storage_sync_batch_commits", "instance"))],
        [graph("Throughput", "Bytes committed, and bytes verified by the scrub.", "Bps",
               rate("@storage_sync_bytes_total", legend="committed"),
               rate("@storage_scrubbed_bytes_total", legend="scrubbed")),
         graph("Compaction backlog", "RocksDB slows writes down when this grows too large.", "bytes",
               total("@storage_pending_compaction_bytes", "instance")),
         graph("Repair", "Blobs found corrupt, repaired, and fetched from other nodes.", "cps",
               rate("@storage_blob_corruptions_total", legend="corrupt"),
               rate("@storage_blobs_repaired_total", legend="repaired"),
               rate("@storage_blobs_fetched_total", legend="fetched"))],
    ]


def jmap_and_dav():
    return [
        [graph("JMAP calls", "Method calls by result. A failure is one of the server.", "cps",
               rate("@jmap_calls_total", "result")),
         graph("JMAP methods", "Method calls by name.", "cps", nonzero(rate("@jmap_calls_total", "method"))),
         graph("JMAP latency (p99)", "The duration of a call, without its wait for a worker.", "s",
               quantile(0.99, "@jmap_call_duration_seconds", "method"))],
        [graph("JMAP rows read", "The load that each method puts on the store.", "cps",
               nonzero(rate("@jmap_rows_read_total", "method"))),
         graph("JMAP push", "Messages to the URLs of push subscriptions.", "cps", rate("@jmap_pushes_total", "result")),
         graph("JMAP pools", "The part of each pool that is in use, on the busiest node.", "percentunit",
               highest('@admission_used_ratio{pool=~"jmap|jmap-requests|jmap-events|jmap-responses"}', "pool"))],
        [graph("DAV requests", "CardDAV and CalDAV requests by result. A failure has the status 500 or 503.", "cps",
               rate("@dav_requests_total", "result")),
         graph("DAV pools", "The part of each pool that is in use, on the busiest node.", "percentunit",
               highest('@admission_used_ratio{pool=~"dav|dav-requests|dav-senders|dav-responses"}', "pool"))],
    ]


def jobs_and_imports():
    pools = '{pool=~"imap-imports|late-arrivals|file-imports|dav-imports"}'
    return [
        [number("Failing jobs", "Background jobs that have failed three times in a row, on all nodes.", "short",
                total("@job_consecutive_failures >= bool 3"), red_from=1),
         number("Panics", "Runs that ended with a panic since the nodes started. Each is a bug.", "short",
                total("@job_panics_total"), red_from=1)],
        [graph("Job runs", "Runs that have ended.", "cps", nonzero(rate("@job_runs_total", "name"))),
         graph("Failed runs", "The panel is empty while no job fails.", "cps",
               nonzero(rate("@job_failures_total", "name"))),
         graph("Failures in a row", "Failed runs since the last successful one.", "short",
               nonzero(highest("@job_consecutive_failures", "name, instance")))],
        [graph("Imported messages", "Messages added by imports and migrations, without duplicates.", "cps",
               rate("@imported_messages_total", "instance")),
         graph("Running imports", "The part of the places for imports that is taken, on the busiest node.",
               "percentunit", highest(f"@admission_used_ratio{pools}", "pool")),
         graph("Waiting imports", "Imports that wait for a place.", "short",
               total(f"@admission_waiting{pools}", "pool"))],
    ]


def backups():
    return [
        [number("Newest verified backup", "Its age. There is no value until a backup has been verified.", "s",
                age("@backup_last_verified_timestamp_seconds"), red_from=36 * 3600),
         number("Continuous backup lag", "A disaster would lose the changes of this period.", "s",
                age("@backup_continuous_timestamp_seconds"), red_from=300),
         number("Cold tier reachable", "Whether every running node reaches the bucket.", "bool_yes_no",
                lowest("@cold_store_up"), red_below=1),
         number("Unreadable cold messages", "Messages in missing or damaged packs.", "short",
                total("@cold_unreadable_messages"), red_from=1)],
        [graph("Backup size", "The messages and documents in the newest backup, before compression.", "bytes",
               highest("@backup_last_size_bytes", legend="size")),
         graph("Backup throughput", "Bytes of rows that were read, and bytes written to repositories.", "Bps",
               rate("@backup_scanned_bytes_total", legend="read"), rate("@backup_written_bytes_total", legend="written")),
         graph("Continuous backup passes", "The duration of the last pass.", "s",
               highest("@backup_continuous_duration_seconds", "instance")),
         graph("Backup jobs", "Backups, verifications, prunes and restores since the nodes started.", "short",
               total("@backup_jobs_total", "kind, result"))],
        [graph("Cold messages", "Messages in the bucket, as of the last pass.", "short",
               total("@cold_messages", legend="messages")),
         graph("Cold tier size", "The size of the packs in the bucket.", "bytes",
               total("@cold_bucket_bytes", legend="size")),
         graph("Bucket requests", "Requests to the bucket of the cold tier.", "cps",
               rate("@cold_requests_total", "operation, result")),
         graph("Bucket traffic", "Bytes written to the bucket (up), and read from it (down).", "Bps",
               rate("@cold_transferred_bytes_total", "direction"))],
    ]


def fair_shares():
    return [
        [graph("Pool use", "The part of each pool that is in use, on the busiest node. Idle pools are left out.",
               "percentunit", nonzero(highest("@admission_used_ratio", "pool"))),
         graph("Waiting claims", "If the pool is not full, a customer or an account has reached its share.", "short",
               nonzero(total("@admission_waiting", "pool")))],
        [graph("Delayed claims", "Claims that had to wait for their turn.", "cps",
               nonzero(rate("@admission_delayed_total", "pool"))),
         graph("Refused claims", "Claims that a share or a rate limit refused.", "cps",
               nonzero(rate("@admission_refused_total", "pool")))],
    ]


DASHBOARDS = {
    "overview": ("Overview", overview),
    "mail-flow": ("Mail flow and queue", mail_flow),
    "sessions": ("Sessions", sessions),
    "spam": ("Spam", spam),
    "cluster": ("Cluster and Raft", cluster),
    "storage": ("Storage", storage),
    "jmap-dav": ("JMAP and DAV", jmap_and_dav),
    "jobs": ("Jobs and imports", jobs_and_imports),
    "backups": ("Backups and cold tier", backups),
    "fair-shares": ("Fair shares", fair_shares),
}


def variable(name, label, query):
    return (dashboard.QueryVariable(name).label(label).datasource(DATASOURCE).query(query)
            .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED).sort(model.VariableSort.ALPHABETICAL_ASC))


def render(name):
    """Returns the JSON text of one dashboard."""
    title, rows = DASHBOARDS[name]
    board = (
        dashboard.Dashboard(f"Estafette: {title}").uid(f"estafette-{name}").tags(["estafette"])
        .time("now-6h", "now").refresh("1m").tooltip(model.DashboardCursorSync.CROSSHAIR)
        .link(dashboard.DashboardLink("Estafette").type(model.DashboardLinkType.DASHBOARDS).tags(["estafette"])
              .include_vars(True).keep_time(True))
        .with_variable(dashboard.DatasourceVariable("datasource").label("Data source").type("prometheus"))
        .with_variable(variable("job", "Cluster", "label_values(estafette_build_info, job)"))
        .with_variable(variable("instance", "Node", 'label_values(up{job="$job"}, instance)')
                       .multi(True).include_all(True).all_value(".*")
                       .current(model.VariableOption(selected=True, text="All", value="$__all")))
    )
    panels = [panel.span(COLUMNS // len(row)) for row in rows() for panel in row]
    for panel_id, panel in enumerate(panels, start=1):
        board.with_panel(panel.id(panel_id))
    return json.dumps(board.build(), cls=JSONEncoder, indent=1, sort_keys=True) + "\n"


if __name__ == "__main__":
    for name in DASHBOARDS:
        (FOLDER / f"{name}.json").write_text(render(name))
