//! Finds in DNS where a domain wants its reports.
//!
//! A DMARC destination outside the domain's organization must agree to get them, or else anybody
//! could direct the reports of all receivers at a victim (RFC 9990 §4). Organizations are compared
//! by the Public Suffix List.

use crate::Error;
use crate::format::{Destination, Target, destinations};
use estafette_api_types::ReportKind;
use estafette_egress::{DnsError, Resolver};
use estafette_message::registrable_domain;

/// The usable destinations of a report.
#[derive(Debug, Default)]
pub(crate) struct Discovered {
    pub(crate) destinations: Vec<Destination>,
    /// The temporary error that left the consent of another destination unknown.
    pub(crate) error: Option<Error>,
}

pub(crate) async fn discover(
    resolver: &Resolver,
    kind: ReportKind,
    domain: &str,
) -> Result<Discovered, Error> {
    let prefix = if kind == ReportKind::Dmarc { "_dmarc" } else { "_smtp._tls" };
    // Several records count as none (RFC 9989 §4.10, RFC 8460 §3).
    let Ok([published]) = <[_; 1]>::try_from(records(resolver, kind, &format!("{prefix}.{domain}")).await?)
    else {
        return Ok(Discovered::default());
    };
    if kind == ReportKind::Tls {
        return Ok(Discovered { destinations: published, error: None });
    }
    let mut found = Discovered::default();
    for destination in published {
        match verified(resolver, domain, destination).await {
            Ok(destinations) => found.destinations.extend(destinations),
            Err(error) => found.error = Some(error),
        }
    }
    Ok(found)
}

/// Returns the destination, the ones that its host names instead, or none.
async fn verified(
    resolver: &Resolver,
    domain: &str,
    destination: Destination,
) -> Result<Vec<Destination>, Error> {
    let host = host_of(&destination);
    if registrable_domain(&host) == registrable_domain(domain) {
        return Ok(vec![destination]);
    }
    let consents = records(resolver, ReportKind::Dmarc, &format!("{domain}._report._dmarc.{host}")).await?;
    if consents.is_empty() {
        tracing::debug!(domain, host, "external destination of DMARC reports is not authorized");
        return Ok(Vec::new());
    }
    Ok(match consents.into_iter().find(|overrides| !overrides.is_empty()) {
        None => vec![destination],
        Some(overrides) if overrides.iter().all(|other| host_of(other) == host) => overrides,
        Some(_) => Vec::new(),
    })
}

fn host_of(destination: &Destination) -> String {
    match &destination.target {
        Target::Mail(address) => address.domain.to_ascii(),
        Target::Https(_) => String::new(),
    }
}

/// Returns the destinations of each record of this kind at `name`.
async fn records(resolver: &Resolver, kind: ReportKind, name: &str) -> Result<Vec<Vec<Destination>>, Error> {
    match resolver.txt(name).await {
        Ok(answer) => Ok(answer.records.iter().filter_map(|text| destinations(kind, text)).collect()),
        Err(DnsError::InvalidName(_)) => Ok(Vec::new()),
        Err(error) => Err(Error::Deferred(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_egress::fake::FakeDns;

    #[tokio::test]
    async fn external_destinations_need_consent() {
        let dns = FakeDns::start().await.unwrap();
        let txt = |name: &str, text: &str| dns.add(name, &format!("TXT \"{text}\""));
        let rua = "mailto:a@dmarc.example.org,mailto:b@yes.example,mailto:c@no.example,mailto:d@moved.example,\
                   mailto:e@elsewhere.example";
        txt("_dmarc.news.example.org", &format!("v=DMARC1; p=none; rua={rua}"));
        txt("news.example.org._report._dmarc.yes.example", "v=DMARC1");
        txt("news.example.org._report._dmarc.no.example", "v=spf1 -all");
        txt("news.example.org._report._dmarc.moved.example", "v=DMARC1; rua=mailto:new@moved.example");
        txt("news.example.org._report._dmarc.elsewhere.example", "v=DMARC1; rua=mailto:x@third.example");
        txt("_dmarc.twice.example", "v=DMARC1; p=none; rua=mailto:a@twice.example");
        txt("_dmarc.twice.example", "v=DMARC1; p=none; rua=mailto:b@twice.example");
        txt("_dmarc.open.example", "v=DMARC1; p=none; rua=mailto:a@down.example,mailto:b@open.example");
        dns.fail("open.example._report._dmarc.down.example");
        let net = dns.net().unwrap();
        let find = async |domain: &str| {
            let found = discover(net.resolver(), ReportKind::Dmarc, domain).await.unwrap();
            let targets = Vec::from_iter(found.destinations.iter().map(|one| one.target.to_string()));
            (targets.join(" "), found.error.is_some())
        };
        let expected = "mailto:a@dmarc.example.org mailto:b@yes.example mailto:new@moved.example";
        assert_eq!(find("news.example.org").await, (expected.to_owned(), false));
        assert_eq!(find("twice.example").await, (String::new(), false));
        assert_eq!(find("open.example").await, ("mailto:b@open.example".to_owned(), true));
    }
}
