//! Tests recipient checks against a directory replica that lags behind the cluster.

use crate::session::SmtpService;
use crate::{Inbound, Kind, Settings};
use estafette_auth::{Authenticator, CredentialCache, FailureView};
use estafette_delivery::Acceptor;
use estafette_directory::{AliasOptions, Change, Destination, NewAlias};
use estafette_raft::GroupId;
use estafette_reactor::{Peer, Protocol, Service, SessionId};
use estafette_smtp::server::{Peer as Client, Request, Response};
use estafette_spam_filter::{SpamFilter, StateMachine};
use estafette_test_support::{Faults, Options, TestNode};
use estafette_types::{Address, Envelope, ForwardPath, LocalPart, Recipient, ReversePath, ShardId};
use std::sync::Arc;

/// Knows of no old server.
struct NoOldServers;

impl estafette_delivery::Verifier for NoOldServers {
    fn has_route(&self, _: &estafette_types::Domain) -> bool {
        false
    }

    fn exists<'a>(
        &'a self,
        _: &'a estafette_types::Address,
    ) -> futures_util::future::BoxFuture<'a, Option<bool>> {
        Box::pin(async { None })
    }
}

struct NoObserver;

impl crate::DeliveryObserver for NoObserver {
    fn delivered(&self, _: &estafette_raft::NewBlob, _: Option<&str>, _: &[estafette_types::AccountId]) {}
}

async fn service(node: &TestNode) -> SmtpService {
    let machine = StateMachine::default();
    let mail = Arc::clone(&node.mail);
    let state = machine.view();
    let group = node.open(GroupId::SHARED_STATE, machine).await;
    let login =
        estafette_auth::Settings { argon2_memory: estafette_types::Size::kib(8), ..Default::default() };
    let cache = Arc::new(CredentialCache::new(&login).unwrap());
    let filter = estafette_spam_filter::Settings::default();
    let net = estafette_egress::Net::new(&Default::default(), &Default::default()).unwrap();
    let spam_filter =
        SpamFilter::new(&filter, "mail.example.org", 1, Arc::clone(&mail), group.clone(), state).unwrap();
    let usage = (group.clone(), estafette_sending_limits::UsageView::default());
    let limiter = estafette_sending_limits::Limiter::new(
        &Default::default(),
        "",
        &mail,
        &spam_filter,
        net.resolver(),
        usage,
    );
    let acceptor = Acceptor::new(mail.locator().clone(), limiter.clone(), Arc::new(NoOldServers));
    let inbound = Arc::new(Inbound {
        settings: Settings::default(),
        hostname: "mail.example.org".into(),
        spool_threshold: 1 << 20,
        retries: crate::Retries::new(&mail),
        quota_checks: Arc::default(),
        auth: Authenticator::new(
            &login,
            cache,
            Arc::clone(&node.peers),
            group.clone(),
            FailureView::default(),
            net.clone(),
            "mail.example.org".into(),
        )
        .unwrap(),
        reports: estafette_dmarc_tlsrpt::Reports::new(
            &Default::default(),
            "mail.example.org",
            Arc::clone(&mail),
            acceptor.clone(),
            net.clone(),
            group.clone(),
        ),
        limiter,
        spam_filter,
        acceptor,
        observer: Arc::new(NoObserver),
        mail,
    });
    let address = "127.0.0.1:1".parse().unwrap();
    let peer = Peer { session: SessionId(1), remote: address, local: address, implicit_tls: false };
    inbound.protocol(Kind::Mx, false).open(peer).1
}

fn rcpt(to: &str) -> Request {
    let path = ForwardPath::Address(Address::parse(to).unwrap());
    let envelope = Envelope::new(ReversePath::Null, Vec::new());
    let recipient = Recipient::new(path);
    Request::Rcpt { recipient, envelope: Arc::new(envelope), peer: Arc::new(Client::default()) }
}

async fn said(service: &mut SmtpService, to: &str) -> String {
    match service.handle(rcpt(to)).await {
        Response::Accepted => "accepted".to_owned(),
        Response::Refused(reply) => reply.to_string(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recipient_missing_from_a_lagging_replica_is_accepted() {
    let faults = Arc::new(Faults::default());
    let node =
        TestNode::start(Options { control_faults: Some(Arc::clone(&faults)), ..Options::default() }).await;
    let (domain, _) = node.create_example_domain(&[ShardId(1)]).await;
    let mut service = service(&node).await;
    assert_eq!(said(&mut service, "admin@example.org").await, "accepted");
    assert_eq!(*faults.barriers.lock(), 0, "who is known is not asked for");
    let new = NewAlias {
        domain,
        local: LocalPart::parse("new").unwrap(),
        destinations: vec![Destination::Address(Address::parse("admin@example.org").unwrap())],
        options: AliasOptions::default(),
    };
    let peers = Arc::clone(&node.peers);
    let elsewhere = async move {
        peers.system_change(Change::CreateAlias(new)).await.unwrap();
        Ok(())
    };
    *faults.on_barrier.lock() = Some(Box::pin(elsewhere));
    assert_eq!(said(&mut service, "new@example.org").await, "accepted");
    assert!(said(&mut service, "newer@example.org").await.starts_with("550 5.1.1"));
    *faults.partitioned.lock() = true;
    assert!(said(&mut service, "newer@example.org").await.starts_with("451 4.4.3"));
    assert_eq!(said(&mut service, "new@example.org").await, "accepted");
    node.stop().await;
}
