//! Checks the catalogue against the source code, the naming conventions and the reference page.
//!
//! `tests/clients/operation/test_monitoring.py` checks the types and labels against a running
//! cluster.

use crate::catalogue;
use estafette_metrics::{Kind, Label};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

const INTRODUCTION: &str = "\
# Metrics

<!-- Generated from the files declared_metrics.rs of the crates by `deploy/monitoring/update`. -->

Every node serves these metrics in the Prometheus text format at `/metrics`, on the `http` listener
and on the control socket. The [monitoring guide](../guides/monitoring.md) describes the dashboards
and alerts that use them.

Counters start at zero when the process starts. A labelled series may be absent until its first
event. The gauges of the queue, the filter, the caches and the store are sampled every 5 seconds.

| label | value |
| --- | --- |
| `listener` | The listener's name in the `[listen]` settings, such as `smtp` or `imaps`. |
| `command` | The kind of backend request, such as `rcpt` or `fetch`. |
| `stage` | A stage of the spam filter, as listed by `estafette filter stages`. |
| `group` | The name of a Raft group, such as `control` or `shard-0`. |
| `peer` | The ID of another node. |
| `channel` | The priority class of a connection between nodes. |
| `pool` | A pool or a rate limit; see [fair shares](../guides/fair-shares.md). |
| `column_family` | A RocksDB column family. |
| `name` | A background job, as listed by `estafette job list`. |
";

fn root() -> PathBuf {
    // Read at run time, because checkouts that share a target folder share this program.
    Path::new(&std::env::var("CARGO_MANIFEST_DIR").unwrap()).join("../..")
}

fn type_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Counter => "counter",
        Kind::Gauge => "gauge",
        Kind::Histogram => "histogram",
    }
}

/// Appends the Rust files below `path` to `text`, except for tests and declarations.
fn read_sources(path: &Path, text: &mut String) {
    if ["tests", "tests.rs", "declared_metrics.rs"].iter().any(|name| path.ends_with(name)) {
        return;
    }
    if path.is_dir() {
        fs::read_dir(path).unwrap().for_each(|entry| read_sources(&entry.unwrap().path(), text));
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        text.push_str(&fs::read_to_string(path).unwrap());
    }
}

/// Returns the string literals that name a metric, each with the macro of which it is the first
/// argument. The macro is absent if the name reaches it through a variable.
fn emitted(source: &str) -> Vec<(&str, Option<&str>)> {
    let mut found = Vec::new();
    for (quote, _) in source.match_indices('"') {
        let before = &source[..quote];
        let literal = source[quote + 1..].split('"').next().unwrap();
        let call = before.trim_end().strip_suffix("!(").unwrap_or_default();
        let kind = ["counter", "gauge", "histogram"].into_iter().find(|kind| call.ends_with(kind));
        let is_name = ["estafette_", "process_"].iter().any(|prefix| literal.starts_with(prefix))
            && literal.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if is_name || kind.is_some() {
            found.push((literal, kind));
        }
    }
    found
}

#[test]
fn the_catalogue_lists_exactly_the_metrics_of_the_source_code() {
    let mut source = String::new();
    for folder in ["engine", "protocols", "raft", "storage"] {
        read_sources(&root().join(folder), &mut source);
    }
    let emitted = emitted(&source);
    for (name, kind) in &emitted {
        let metric = catalogue::all().into_iter().find(|metric| metric.name == *name);
        let metric = metric.unwrap_or_else(|| panic!("{name} is missing from the catalogue"));
        assert!(kind.is_none_or(|kind| kind == type_name(metric.kind)), "{name} is emitted as {kind:?}");
    }
    for metric in catalogue::all() {
        assert!(emitted.iter().any(|(name, _)| *name == metric.name), "{} is never emitted", metric.name);
    }
}

/// Checks the files `declared_metrics.rs` below `folder`, and returns the number of their metrics.
fn check_declarations(folder: &Path) -> usize {
    if let Ok(declarations) = fs::read_to_string(folder.join("src/declared_metrics.rs")) {
        let mut source = String::new();
        read_sources(&folder.join("src"), &mut source);
        let declared = emitted(&declarations);
        for (name, _) in &declared {
            assert!(source.contains(&format!("\"{name}\"")), "{} does not emit {name}", folder.display());
        }
        return declared.len();
    }
    if folder.is_file() || folder.join("Cargo.toml").exists() {
        return 0;
    }
    fs::read_dir(folder).unwrap().map(|entry| check_declarations(&entry.unwrap().path())).sum()
}

#[test]
fn each_metric_is_declared_by_a_crate_that_emits_it() {
    let folders = ["engine", "protocols", "raft", "storage"];
    let declared: usize = folders.iter().map(|folder| check_declarations(&root().join(folder))).sum();
    assert_eq!(declared, catalogue::all().len());
}

#[test]
fn names_follow_the_prometheus_conventions() {
    let mut families = BTreeSet::new();
    for metric in catalogue::all() {
        let name = metric.name;
        assert_eq!(name.ends_with("_total"), metric.kind == Kind::Counter, "{name}");
        // OpenMetrics does not count the suffix as part of a counter's name.
        assert!(families.insert(name.trim_end_matches("_total")), "{name} is not unique");
        assert!(metric.help.ends_with('.') && !metric.help.contains(['\n', '\\', '|']), "{name}");
    }
}

fn label_cell((name, values): &Label) -> String {
    match values.is_empty() {
        true => format!("`{name}`"),
        false => format!("`{name}` ({})", values.join(", ")),
    }
}

fn reference_page() -> String {
    let mut page = INTRODUCTION.to_owned();
    let mut sections = BTreeMap::<_, Vec<_>>::new();
    for metric in catalogue::all() {
        sections.entry(metric.section).or_default().push(metric);
    }
    for (section, metrics) in sections {
        let title = section.title();
        page +=
            &format!("\n## {title}\n\n| name | type | labels | description |\n| --- | --- | --- | --- |\n");
        for metric in metrics {
            let labels = metric.labels.iter().map(label_cell).collect::<Vec<_>>().join(", ");
            let kind = type_name(metric.kind);
            writeln!(page, "| `{}` | {kind} | {labels} | {} |", metric.name, metric.help).unwrap();
        }
    }
    page
}

#[test]
fn the_metrics_reference_is_current() {
    let path = root().join("docs/reference/metrics.md");
    if std::env::var_os("ESTAFETTE_UPDATE_DOCS").is_some_and(|value| value == "1") {
        fs::write(&path, reference_page()).unwrap();
    }
    let is_current = fs::read_to_string(path).unwrap() == reference_page();
    assert!(is_current, "docs/reference/metrics.md is outdated; run this test with ESTAFETTE_UPDATE_DOCS=1");
}
