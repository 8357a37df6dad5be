//! Architecture rules: the allowed dependencies between crates, and the layout of files.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The main crate holds only wiring and local commands, so that an edit recompiles little.
const MAIN_LINES_MAX: usize = 5_000;

/// Every crate of the product, with the crates that it may use. A crate may use only crates that
/// are listed before it. Adding an edge is a design decision: see `docs/design/architecture.md`.
const EDGES: &[(&str, &str)] = &[
    // protocols
    ("boxed", ""),
    ("fold", ""),
    ("dav", "fold"),
    ("file-text", ""),
    ("machine", ""),
    ("metrics", ""),
    ("mime", "fold"),
    ("dkim", "mime"),
    ("message", "mime"),
    ("proxy", ""),
    ("record", ""),
    ("sasl", ""),
    ("managesieve", "machine sasl"),
    ("sieve", "mime"),
    ("srs", ""),
    ("types", "record"),
    ("imap", "fold machine mime record sasl types"),
    ("mailfile", "imap mime types"),
    ("pop3", "machine mime sasl types"),
    ("smtp", "machine sasl types"),
    ("milter", "mime smtp types"),
    ("jmap", "message mime smtp types"),
    // storage
    ("storage", "metrics record"),
    // raft
    ("raft", "metrics record storage"),
    // engine/web
    ("web", ""),
    // engine/types
    ("model", ""),
    ("api-types", "model"),
    // engine/io
    ("watchdog", "metrics types"),
    ("egress", "metrics types"),
    ("mesh", "metrics watchdog"),
    ("reactor", "machine metrics proxy types watchdog"),
    ("dns-update", "egress types"),
    ("s3", "egress types"),
    // engine/state
    ("directory", "fold model raft record sieve storage types"),
    ("directory-index", "directory fold model types"),
    ("mailbox", "mime model record storage types"),
    ("message-log", "fold model record storage types"),
    ("queue", "fold mailbox model raft record smtp storage types"),
    ("search-index", "fold mailbox message metrics mime record storage types"),
    ("tickets", "model record storage types"),
    // engine/cluster
    ("node", "directory mesh metrics model raft record storage types watchdog"),
    (
        "mailstore",
        "directory mailbox mesh message-log metrics mime model node queue raft record search-index storage \
        tickets types watchdog",
    ),
    (
        "controller",
        "api-types directory mailbox mailstore mesh metrics node raft reactor record storage types",
    ),
    ("settings", "api-types directory node types"),
    // engine/hosting
    ("acme", "api-types directory dns-update egress metrics node reactor types"),
    (
        "auth",
        "directory egress fold mailbox mailstore metrics model node raft reactor record sasl storage types",
    ),
    (
        "backup",
        "api-types directory egress mailbox mailstore message metrics node queue raft record s3 storage \
        types",
    ),
    (
        "cold-tier",
        "api-types directory egress mailbox mailstore message metrics mime node raft s3 search-index \
        storage types watchdog",
    ),
    ("domain-setup", "api-types directory egress model types"),
    ("extraction", "file-text mailbox mailstore message metrics mime node record storage types watchdog"),
    ("import-export", "directory egress imap mailbox mailfile mailstore model node storage types"),
    ("listings", "directory directory-index mailbox mailstore node types"),
    ("webhooks", "directory egress metrics node storage"),
    // engine/mail
    ("spam-checks", "message mime model record types"),
    (
        "delivery",
        "directory machine mailbox mailstore message message-log metrics mime model node queue raft sieve \
        smtp spam-checks srs storage types",
    ),
    (
        "outbound",
        "delivery directory dkim egress mailbox mailstore message metrics mime node queue raft record smtp \
        srs storage types watchdog",
    ),
    (
        "spam-filter",
        "delivery directory egress mailbox mailfile mailstore message message-log metrics mime model node \
        queue raft record sieve smtp spam-checks storage types",
    ),
    (
        "dmarc-tlsrpt",
        "api-types delivery egress mailstore message metrics mime node outbound queue raft record \
        spam-checks spam-filter storage types",
    ),
    (
        "sending-limits",
        "delivery directory egress mailstore message message-log metrics mime model node queue raft record \
        smtp spam-checks spam-filter storage types",
    ),
    // engine/servers
    ("http-proxy", "mailbox mailstore node record types"),
    (
        "imap-pop3",
        "auth directory imap machine mailbox mailstore managesieve mesh message metrics mime node pop3 \
        raft reactor record sieve storage types",
    ),
    (
        "smtp-server",
        "auth delivery directory dmarc-tlsrpt machine mailstore message message-log metrics milter model \
        node queue raft reactor record sending-limits smtp spam-checks spam-filter storage types",
    ),
    (
        "dav-server",
        "dav delivery directory egress http-proxy import-export mailbox mailstore message metrics mime \
        model node record smtp-server storage types",
    ),
    (
        "jmap-server",
        "auth delivery directory egress fold http-proxy jmap mailbox mailstore message message-log metrics \
        mime model node raft record smtp-server storage types",
    ),
    // engine/admin
    ("erasure", "auth backup cold-tier directory dmarc-tlsrpt mailstore node raft spam-filter types"),
    (
        "health",
        "acme api-types auth backup cold-tier controller delivery directory domain-setup egress listings \
        mailstore metrics model node outbound queue raft settings spam-filter storage tickets types \
        watchdog",
    ),
    ("retention", "api-types directory mailbox mailstore node raft spam-filter storage types"),
    ("dns-publisher", "api-types directory dns-update domain-setup health node outbound record types"),
    ("monitoring", "api-types health metrics node queue raft record spam-filter storage"),
    (
        "api",
        "acme api-types auth backup cold-tier controller dav-server delivery directory directory-index \
        dmarc-tlsrpt dns-publisher dns-update domain-setup egress erasure fold health http-proxy \
        import-export jmap-server listings mailbox mailfile mailstore message-log metrics mime model \
        monitoring node outbound proxy queue raft reactor record retention sending-limits settings sieve smtp \
        spam-checks spam-filter storage tickets types watchdog web webhooks",
    ),
    ("inventory", "mailfile types"),
    ("cli", "api-types inventory mailfile sieve types"),
    // engine/main
    (
        "main",
        "acme api api-types auth backup cli cold-tier controller dav-server delivery directory dmarc-tlsrpt \
        dns-publisher dns-update domain-setup egress erasure extraction health imap-pop3 import-export \
        jmap-server listings mailbox mailstore mesh message-log metrics monitoring node outbound queue raft \
        reactor retention search-index sending-limits settings smtp-server spam-checks spam-filter storage \
        types watchdog webhooks",
    ),
];

/// The folders of the product, lowest first.
const FOLDERS: &[&str] = &[
    "protocols",
    "storage",
    "raft",
    "engine/web",
    "engine/types",
    "engine/io",
    "engine/state",
    "engine/cluster",
    "engine/hosting",
    "engine/mail",
    "engine/servers",
    "engine/admin",
    "engine/main",
];

/// Crates that may use any other, and that the product never uses.
const TOOLS: &[&str] = &["bench", "chaos", "fixture", "fuzz", "test-support", "tests"];

/// Read at run time, because checkouts that share a target folder share this program.
fn root() -> PathBuf {
    Path::new(&std::env::var("CARGO_MANIFEST_DIR").unwrap()).parent().unwrap().to_owned()
}

fn metadata() -> Value {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(root())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Each of our crates, with those of our crates that it uses outside its tests.
fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let metadata = metadata();
    let ours = |package: &Value| Some(package["name"].as_str()?.strip_prefix("estafette-")?.to_owned());
    let used = |package: &Value| {
        let all = package["dependencies"].as_array().unwrap().iter();
        all.filter(|dependency| dependency["kind"] != "dev").filter_map(ours).collect()
    };
    metadata["packages"]
        .as_array()
        .unwrap()
        .iter()
        .map(|package| (ours(package).unwrap(), used(package)))
        .collect()
}

#[test]
fn crates_use_exactly_the_listed_edges() {
    let mut actual = dependencies();
    actual.retain(|name, _| !TOOLS.contains(&name.as_str()));
    // Any crate may use this attribute, which leaves no code of its own in the program.
    for used in actual.values_mut() {
        used.remove("boxed");
    }
    let mut lower = BTreeSet::new();
    for (name, edges) in EDGES {
        let listed: BTreeSet<String> = edges.split_whitespace().map(str::to_owned).collect();
        assert_eq!(actual.remove(*name).as_ref(), Some(&listed), "the dependencies of {name}");
        assert!(listed.is_subset(&lower), "{name} uses a crate of a higher layer");
        lower.insert((*name).to_owned());
    }
    assert!(actual.is_empty(), "these crates are not in EDGES: {:?}", actual.keys());
}

#[test]
fn no_folder_uses_a_higher_one() {
    let metadata = metadata();
    let level = |name: &str| {
        let mut packages = metadata["packages"].as_array().unwrap().iter();
        let package = packages.find(|package| package["name"] == format!("estafette-{name}")).unwrap();
        let manifest = Path::new(package["manifest_path"].as_str().unwrap());
        FOLDERS.iter().position(|folder| manifest.starts_with(root().join(folder))).unwrap()
    };
    for (name, edges) in EDGES {
        for used in edges.split_whitespace() {
            assert!(level(used) <= level(name), "{name} uses {used}, which is in a higher folder");
        }
    }
}

#[test]
fn the_main_crate_stays_small() {
    let mut files = Vec::new();
    sources(&root().join("engine/main"), &mut files);
    let lines: usize = files.iter().map(|path| std::fs::read_to_string(path).unwrap().lines().count()).sum();
    assert!((1..=MAIN_LINES_MAX).contains(&lines), "engine/main has {lines} lines");
}

fn sources(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        if path.is_dir() {
            if !["target", ".git", "node_modules"].contains(&name.as_str()) {
                sources(&path, found);
            }
        } else if name.ends_with(".rs") {
            found.push(path);
        }
    }
}

#[test]
fn files_have_a_module_head() {
    let mut files = Vec::new();
    sources(&root(), &mut files);
    assert!(files.len() > 50);
    for path in files {
        let text = std::fs::read_to_string(&path).unwrap();
        let is_test = path.components().any(|c| c.as_os_str() == "tests") || path.ends_with("tests.rs");
        let head = text.trim_start();
        assert!(
            is_test || head.starts_with("//!") || head.starts_with("#!["),
            "{} has no module head",
            path.display()
        );
    }
}

#[test]
fn only_the_reactor_has_unsafe_code() {
    let mut files = Vec::new();
    sources(&root(), &mut files);
    // The fuzz targets are no part of the product; one of them counts what is allocated.
    let elsewhere = |path: &Path| {
        !path.starts_with(root().join("engine/io/reactor")) && !path.starts_with(root().join("tests/fuzz"))
    };
    for path in files.iter().filter(|path| elsewhere(path) && !path.ends_with("architecture.rs")) {
        let text = std::fs::read_to_string(path).unwrap();
        let found = text.lines().any(|line| {
            let code = line.split("//").next().unwrap_or_default();
            code.contains("unsafe {") || code.contains("unsafe impl") || code.contains("unsafe fn")
        });
        assert!(!found, "{} has unsafe code", path.display());
    }
}

#[test]
fn no_module_has_a_generic_name() {
    let mut files = Vec::new();
    sources(&root(), &mut files);
    for path in files {
        let name = path.file_stem().unwrap().to_str().unwrap();
        assert!(
            !["util", "utils", "common", "manager", "helpers", "misc"].contains(&name),
            "{}",
            path.display()
        );
    }
}

#[test]
fn the_rfc_index_names_existing_files() {
    let text = std::fs::read_to_string(root().join("docs/reference/rfcs.md")).unwrap();
    let mut rows = 0;
    for line in text.lines().filter(|line| line.starts_with("| RFC ") && !line.ends_with("source file |")) {
        let columns: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
        assert_eq!(columns.len(), 4, "section, title, status, file: {line}");
        assert!(["yes", "partial", "no"].contains(&columns[2]), "{line}");
        assert!(root().join(columns[3].trim_matches('`')).exists(), "no such file: {line}");
        rows += 1;
    }
    assert!(rows > 30);
}

/// Collects the path and the content of every UTF-8 file below `directory`.
fn text_files(directory: &Path, found: &mut Vec<(PathBuf, String)>) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if ["target", ".git", "node_modules"].iter().any(|name| path.ends_with(name)) {
            continue;
        }
        if path.is_dir() {
            text_files(&path, found);
        } else if let Ok(text) = std::fs::read_to_string(&path) {
            found.push((path, text));
        }
    }
}

#[test]
fn links_and_cited_documents_exist() {
    let mut files = Vec::new();
    text_files(&root(), &mut files);
    assert!(files.len() > 50);
    let mut broken = Vec::new();
    for (path, text) in &files {
        for word in text.split(|c: char| !c.is_ascii_alphanumeric() && !"/._-".contains(c)) {
            let cited = word.trim_end_matches('.');
            if cited.starts_with("docs/") && cited.ends_with(".md") && !root().join(cited).exists() {
                broken.push(format!("{}: {cited}", path.display()));
            }
        }
        if path.extension().is_some_and(|extension| extension == "md") {
            for link in text.split("](").skip(1) {
                let target = link.split([')', '#']).next().unwrap();
                if !target.contains(':') && !path.parent().unwrap().join(target).exists() {
                    broken.push(format!("{}: {target}", path.display()));
                }
            }
        }
    }
    assert!(broken.is_empty(), "these references name missing files: {broken:#?}");
}

/// Words that the project once used in place of the field's own terms; see `docs/glossary.md`.
const RETIRED_WORDS: &str = "condemned courtesy disbelief doorman doorway errand farewell hindrance \
    honeypot honeypots keeper lessons mender mishap pardoned sheaf sheaves unheard unpushed unreached wishes";

/// Splits text into lower-case words, also inside `snake_case` and `CamelCase` names.
fn words(text: &str) -> BTreeSet<String> {
    let mut spaced = String::new();
    let mut previous = ' ';
    for c in text.chars() {
        if c.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_ascii_alphabetic() { c.to_ascii_lowercase() } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

#[test]
fn retired_words_stay_retired() {
    assert!(words("fn start_mender(_: ShardKeeper)").is_superset(&words("mender keeper")));
    let mut files = Vec::new();
    text_files(&root(), &mut files);
    let mut found = Vec::new();
    for (path, text) in &files {
        let path = path.strip_prefix(root()).unwrap();
        let is_written = path.extension().is_none_or(|e| ["rs", "py", "md", "toml"].iter().any(|x| e == *x));
        if is_written && !path.starts_with("tests/fuzz/seeds") && !path.ends_with("architecture.rs") {
            let used = words(&format!("{} {text}", path.display()));
            let retired = RETIRED_WORDS.split_whitespace().filter(|word| used.contains(*word));
            found.extend(retired.map(|word| format!("{}: {word}", path.display())));
        }
    }
    assert!(found.is_empty(), "use the terms of the glossary instead: {found:#?}");
}
