//! Certificates, ACME accounts and the host names of nodes.

use super::*;
use crate::domain::certificates::CertifiedHost;
use crate::{AuditQuery, CertificateChange, IssuanceCause, IssuanceFailure, NodeNames, StoredCertificate};
use estafette_raft::NodeId;

const HOST: &str = "mta-sts.example.org";

fn certificate(imported: bool) -> StoredCertificate {
    let chain = "c".to_owned();
    let key = crate::tests::signing::secret("secret");
    let issuer = "i".to_owned();
    StoredCertificate { chain, key, issuer, not_before_ms: 1, not_after_ms: 300, imported, next_key: None }
}

fn store(name: &str, imported: bool) -> CertificateChange {
    CertificateChange::Store { names: vec![name.to_owned()], certificate: Box::new(certificate(imported)) }
}

fn failure() -> IssuanceFailure {
    let cause = IssuanceCause::RateLimit;
    IssuanceFailure { cause, message: "m".to_owned(), failed_orders: 2, at_ms: 3, retry_ms: 4 }
}

fn names() -> NodeNames {
    NodeNames { hostname: "a".to_owned(), certificate_names: vec!["b".to_owned()] }
}

/// One change of each kind, all about the name `a`.
fn changes() -> [CertificateChange; 7] {
    let a = || "a".to_owned();
    [
        store("a", false),
        CertificateChange::Remove { name: a() },
        CertificateChange::Request { names: vec![a()], domain: None },
        CertificateChange::Challenge { name: a(), key_authorization: "t.k".to_owned() },
        CertificateChange::Fail { name: a(), failure: failure() },
        CertificateChange::SetAccount {
            authority: a(),
            credentials: crate::tests::signing::secret("secret"),
        },
        CertificateChange::SetNodeNames { node: NodeId(2), names: names() },
    ]
}

#[test]
fn records_survive_a_reload_and_secrets_stay_out_of_the_audit_log() {
    let mut bench = Bench::new();
    for change in changes() {
        assert!(!format!("{change:?}").contains("secret"));
        bench.done(Change::Certificate(change));
        assert_eq!(bench.reloaded(), bench.directory);
    }
    let expected = CertifiedHost { name: "a".to_owned(), failure: Some(failure()), ..Default::default() };
    assert_eq!(**bench.directory.certified_host("a").unwrap(), expected);
    let entries =
        crate::audit(&bench.rows, &AuditQuery { limit: 4, ..AuditQuery::default() }).unwrap().entries;
    let actions: Vec<_> = entries.iter().map(|entry| entry.action.as_str()).collect();
    assert_eq!(
        actions,
        ["certificate.account", "certificate.request", "certificate.delete", "certificate.store"]
    );
    assert!(!format!("{entries:?}").contains("secret"));
}

#[test]
fn an_order_does_not_replace_an_imported_certificate() {
    let mut bench = Bench::new();
    for (imported, expected) in [(false, false), (true, true), (false, true)] {
        bench.done(Change::Certificate(store(HOST, imported)));
        assert_eq!(bench.directory.certified_host(HOST).unwrap().certificate, Some(certificate(expected)));
    }
    for name in ["", "Upper.example", "a..b", "a.*.b"] {
        assert!(bench.ask(Change::Certificate(store(name, true))).is_err(), "{name}");
    }
}

#[test]
fn a_domain_administrator_may_only_request_names_of_its_domain() {
    let mut bench = Bench::new();
    let (own, administrator) = bench.domain("example.org");
    let (other, _) = bench.domain("example.net");
    let mut run = |change| bench.run(Actor::Account(administrator), Change::Certificate(change));
    let request = |name: &str, domain| CertificateChange::Request { names: vec![name.to_owned()], domain };
    assert_eq!(run(request(HOST, Some(own))), Ok(Reply::Done));
    let foreign = "mta-sts.example.net";
    let requests = [request(foreign, Some(own)), request(foreign, Some(other)), request(HOST, None)];
    for change in requests.into_iter().chain(changes()) {
        assert_eq!(run(change), Err(Refusal::NotAllowed));
    }
}
