//! Judges states that are hard to bring about in a running server.
//! `tests/clients/operation/test_health.py` has the rest.

use super::nodes::Report;
use super::server::{Certificates, Cluster};
use super::*;
use estafette_api_types::{CertificateSource, CertificateState};

const HOUR_MS: u64 = 3_600_000;
const NOW_MS: u64 = 10_000 * HOUR_MS;

fn node(node: u64) -> Report {
    let disk = Some(wire::DiskSpace { free_bytes: 500, total_bytes: 1000, min_free_bytes: 10 });
    let version = "1".to_owned();
    let leaders = vec![("control".to_owned(), 1)];
    Report { node, version, accepts_mail: true, is_writable: true, disk, leaders, ..Report::default() }
}

/// The code and the names of each check with this status.
fn with_status(list: List, status: HealthStatus) -> Vec<String> {
    let checks = list.finish().into_iter().filter(|check| check.status == status);
    checks.map(|check| [vec![check.code], check.names].concat().join(" ")).collect()
}

fn service(reports: Vec<Report>, silent: &[u64], status: HealthStatus) -> Vec<String> {
    let mut list = List::default();
    Cluster { reports, silent: silent.to_vec() }.service(&mut list, &["control".to_owned()]);
    with_status(list, status)
}

#[test]
fn what_affects_mail_comes_first() {
    assert!(service(vec![node(1), node(2)], &[], HealthStatus::Failed).is_empty());
    let disk = Some(wire::DiskSpace { free_bytes: 5, total_bytes: 1000, min_free_bytes: 10 });
    let failed_commands = vec![("a".to_owned(), true), ("b".to_owned(), false)];
    let second = Report { version: "2".to_owned(), disk, failed_commands, ..node(2) };
    assert_eq!(
        service(vec![node(1), second], &[], HealthStatus::Failed),
        ["replicas b", "disk-reserve 2", "commands a", "disk-space 2", "versions 1 2"]
    );
}

#[test]
fn nothing_passes_for_a_silent_node_and_it_leads_no_group() {
    assert_eq!(service(vec![node(2)], &[1], HealthStatus::Failed), ["leaders control", "nodes 1"]);
    assert!(service(vec![node(2)], &[1], HealthStatus::Passed).is_empty());
}

#[test]
fn a_backup_must_be_recent_and_intact() {
    let failed = |age_ms: u64, is_damaged| {
        let newest_ms = Some(NOW_MS - age_ms);
        let listed = estafette_backup::Condition { is_listed: true, ..Default::default() };
        let backups = Some(estafette_backup::Condition { newest_ms, is_damaged, ..listed });
        let mut list = List::default();
        Cluster { reports: vec![node(1), Report { backups, ..node(2) }], silent: Vec::new() }
            .backups(&mut list, NOW_MS);
        with_status(list, HealthStatus::Failed)
    };
    assert!(failed(35 * HOUR_MS, false).is_empty());
    assert_eq!(failed(37 * HOUR_MS, true), ["backup-recent", "backup-intact"]);
}

#[test]
fn the_cold_tier_is_judged_by_the_reports_of_its_shards() {
    let judged = |status: &wire::ColdTierStatus, wanted| {
        let mut list = List::default();
        cold_tier::add(&mut list, cold_tier::Results::judge(status));
        with_status(list, wanted)
    };
    let mut status = wire::ColdTierStatus { shards: vec![wire::ColdShard::default()], ..Default::default() };
    assert!(judged(&status, HealthStatus::Unknown).is_empty());
    status.state = wire::ColdTierState::Active;
    assert_eq!(judged(&status, HealthStatus::Unknown), ["cold-tier", "cold-mail"]);
    status.shards = vec![wire::ColdShard { node: Some(1), finished_ms: Some(NOW_MS), ..Default::default() }];
    assert_eq!(judged(&status, HealthStatus::Passed), ["cold-tier", "cold-mail"]);
    status.problems.push("the bucket is unreachable".to_owned());
    assert_eq!(judged(&status, HealthStatus::Unknown), ["cold-mail"]);
    status.problems.clear();
    status.state = wire::ColdTierState::Starting;
    assert_eq!(judged(&status, HealthStatus::Unknown), ["cold-tier"]);
    status.unreadable_messages = 2;
    status.problems = vec!["a pack is missing".to_owned()];
    assert_eq!(judged(&status, HealthStatus::Failed), ["cold-mail", "cold-tier"]);
}

#[test]
fn certificates_are_judged_by_their_source_and_their_end() {
    let certificate = |name: &str, source, hours: u64| wire::Certificate {
        id: name.to_owned(),
        names: vec![name.to_owned()],
        source,
        state: if hours == 0 { CertificateState::Expired } else { CertificateState::Valid },
        issuer: None,
        expires_ms: Some(NOW_MS + hours * HOUR_MS),
        renews_ms: None,
        requested: false,
        error: None,
        error_ms: None,
    };
    let failed = |all: &[wire::Certificate], uncertified: Option<&str>| {
        let mut list = List::default();
        Certificates::add(Some(&Certificates::judge(all, uncertified, NOW_MS)), &mut list);
        with_status(list, HealthStatus::Failed)
    };
    let generated = certificate("mx.example.org", CertificateSource::SelfSigned, 1);
    let found = failed(std::slice::from_ref(&generated), Some("mx.example.org"));
    assert_eq!(found, ["certificate-installed mx.example.org"]);
    let all = [
        generated,
        certificate("*.example.org", CertificateSource::Imported, 1),
        certificate("a", CertificateSource::Acme, 1),
        wire::Certificate {
            error: Some("refused".to_owned()),
            ..certificate("b", CertificateSource::Acme, 1)
        },
        certificate("c", CertificateSource::File, 0),
    ];
    assert_eq!(
        failed(&all, None),
        ["certificates-valid c", "certificates-renewed b", "certificates-lasting *.example.org"]
    );
}

#[test]
fn every_check_has_both_messages() {
    let sources =
        [include_str!("server.rs"), include_str!("domain.rs"), include_str!("integrations.rs")].concat();
    let added =
        sources.split("list.add(").filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next());
    let codes: Vec<&str> = added.chain(["domain-mx", "domain-spf", "domain-dkim", "domain-dmarc"]).collect();
    assert!(codes.len() > 30);
    for code in codes {
        for is_faulty in [false, true] {
            let message = english(code, &Outcome::fails_if(is_faulty));
            assert!(!message.starts_with("health-") && !message.contains('{'), "{message}");
        }
    }
    assert_eq!(english("nodes", &Outcome::naming([3])), "Node 3 is down.");
    assert_eq!(english("nodes", &Outcome::naming(1..=6)), "Nodes 1, 2, 3, 4, 5… are down.");
}
