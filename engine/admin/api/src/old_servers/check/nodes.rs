//! The part of the check that every node does itself: the services of the old server, and its own
//! certificate and disk.
//!
//! A firewall or a list of trusted networks may lack a single node, so no node speaks for another.

use super::findings::{Kind, subject};
use super::probe::{Observed, PROBE_TIMEOUT, Probe, Probed, Service};
use super::run::Check;
use crate::Server;
use estafette_api_types as wire;
use estafette_directory::OldServer;
use estafette_model::{Phrase, phrase};
use estafette_node::{AsJson, Channel, PeerCall};
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

/// Asks a node to test an old server. The calling node has authorized the caller.
const PROBE: PeerCall<Request, AsJson<NodeReport>> =
    PeerCall::new("old-server-probe", Channel::Bulk, PROBE_TIMEOUT.saturating_add(Duration::from_secs(5)));

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Request {
    /// The server, without its master user.
    #[n(0)] server: OldServer,
    /// One of its domains, in ASCII.
    #[n(1)] domain: Option<String>,
}

/// What one node has found.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct NodeReport {
    pub(super) node: u64,
    pub(super) hostname: String,
    pub(super) services: Vec<Probed>,
    /// The server's host name for clients, if this node has no certificate for it.
    uncertified: Option<String>,
    pub(super) disk: Option<wire::DiskSpace>,
}

/// Answers the other nodes for as long as `server` lives.
pub(super) fn serve(server: &Arc<Server>) {
    server.peers.serve(
        PROBE,
        server,
        |server, _, request| async move { AsJson(report(server, request).await) },
    );
}

async fn report(server: Arc<Server>, request: Request) -> NodeReport {
    let probe = Probe {
        net: &server.for_domains.net,
        hostname: &server.hostname,
        server: &request.server,
        domain: request.domain.as_deref(),
    };
    let services = Box::pin(probe.all()).await;
    let own = Arc::clone(&server);
    let local = tokio::task::spawn_blocking(move || {
        let name = own.public.hostname();
        ((!own.for_domains.certificates.is_certified(&name)).then_some(name), own.health.disk())
    });
    let (uncertified, disk) = local.await.unwrap_or_default();
    NodeReport {
        node: server.peers.id().0,
        hostname: server.hostname.to_string(),
        services,
        uncertified,
        disk,
    }
}

impl NodeReport {
    /// The name of the node in a finding.
    pub(super) fn name(&self) -> String {
        format!("{} (#{})", self.hostname, self.node)
    }

    pub(super) fn observed(&self, service: Service) -> Option<&Observed> {
        self.services.iter().find(|one| one.service == service)?.outcome.as_ref().ok()
    }

    /// Whether the logins of this node are trusted. One setting of Dovecot applies to IMAP and POP3, and
    /// before version 2.4 only POP3 shows it.
    pub(super) fn has_trusted_logins(&self) -> Option<bool> {
        let imap = self.observed(Service::Imap)?;
        let pop3 = self.observed(Service::Pop3);
        let is_refused = pop3.is_some_and(|pop3| imap.is_dovecot || pop3.is_dovecot);
        imap.trusts.or(pop3.and_then(|pop3| pop3.trusts)).or(is_refused.then_some(false))
    }
}

impl Check {
    /// Has every node test the old server, and returns the reports of those that answered.
    pub(super) async fn nodes(&self) -> Vec<NodeReport> {
        let request = Request {
            server: OldServer { master: None, ..OldServer::clone(&self.scope.server) },
            domain: self.scope.domains.first().map(|domain| domain.name.to_ascii()),
        };
        let peers = &self.api.peers;
        let (reports, silent) = peers.call_all(PROBE, peers.members(), &request).await;
        for node in silent {
            self.findings.add(Kind::SilentNode, subject(format!("#{}", node.0), None));
        }
        let reports: Vec<NodeReport> = reports.into_iter().map(|report| report.0).collect();
        for report in &reports {
            report.services.iter().for_each(|probed| self.judge_service(report, probed));
            if let Some(name) = &report.uncertified {
                self.findings.add(Kind::Certificate, subject(name, Some(report.name().into())));
            }
        }
        reports
    }

    fn judge_service(&self, report: &NodeReport, probed: &Probed) {
        let service = format!("{} {}", probed.service.name(), probed.target);
        let observed = match &probed.outcome {
            Ok(observed) => observed,
            Err(failure) => {
                let kind = if failure.is_tls { Kind::OldCertificate } else { Kind::Unreachable };
                let detail = phrase!("move-from-node", part = &failure.text, name = report.name());
                return self.findings.add(kind, subject(service, Some(detail)));
            }
        };
        if let Some(address) = &observed.accepted_unknown {
            self.findings.add(Kind::UnknownRecipients, subject(address, None));
        }
        let (trusts, distrust) = match probed.service {
            Service::Imap => (report.has_trusted_logins(), Kind::ImapTrust),
            Service::Pop3 => return,
            Service::Submission => (observed.trusts, Kind::SubmissionTrust),
            Service::Smtp => (observed.trusts, Kind::SmtpTrust),
        };
        let kind = match trusts {
            Some(true) => return,
            // A customer usually moves from another provider, whose settings it cannot change.
            Some(false) if self.scope.server.by_operator => distrust,
            _ => Kind::TrustUnknown,
        };
        let node = match observed.source.filter(|_| self.scope.is_for_operator) {
            Some(address) => format!("{} [{address}]", report.name()),
            None => report.name(),
        };
        let detail = match &observed.reply {
            Some(reply) => phrase!("named", part = service, name = reply),
            None => Phrase::from(service),
        };
        self.findings.add(kind, subject(node, Some(detail)));
    }
}
