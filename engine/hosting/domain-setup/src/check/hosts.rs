//! Checks the records that point to hosts: MX, CNAME and SRV, and the server's own addresses.
//!
//! Another name for the server is accepted if it has only the server's addresses.

use super::{Checker, RECORDS_MAX, Report, joined, kind};
use crate::syntax::policy_fields;
use estafette_api_types::{DnsPurpose, DnsRecord, DnsStatus};
use estafette_egress::{Answer, DnsError, Mx};
use estafette_model::DomainState;
use futures_util::future::try_join_all;
use std::collections::BTreeSet;
use std::net::IpAddr;

const REPLACE: &str = "Replace it with the expected value.";

impl Checker<'_> {
    pub(super) async fn mx(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let mut found = self.net.resolver().mx(&record.name).await?.records;
        found.sort();
        found.truncate(RECORDS_MAX);
        report.0.found = found.iter().map(|mx| format!("{} {}.", mx.preference, mx.host)).collect();
        if found.is_empty() {
            report.absent(record);
            return Ok(());
        }
        if found.iter().any(Mx::is_null) {
            report.wrong(kind("mx-null"), "A null MX declares that the domain accepts no mail.", REPLACE);
            return Ok(());
        }
        let answers = try_join_all(found.iter().map(|mx| self.net.resolver().ips(&mx.host))).await?;
        // The records are sorted, so this is the best preference that leads to this server.
        let mut best = None;
        for (Mx { preference, host }, answer) in found.iter().zip(&answers) {
            if host.parse::<IpAddr>().is_ok() {
                report.wrong(
                    kind("mx-address").with("host", host),
                    format!("The MX host {host} is an address, but must be a name."),
                    REPLACE,
                );
            } else if answer.records.is_empty() {
                report.wrong(
                    kind("mx-unresolved").with("host", host),
                    format!("The MX host {host} has no A or AAAA record."),
                    "Correct the name, or publish its address.",
                );
            } else if answer.name != *host {
                let message = format!("The MX host {host} is a CNAME, which RFC 2181 §10.3 forbids.");
                report.wrong(
                    kind("mx-cname").with("host", host),
                    message,
                    "Name a host that has its own A or AAAA records.",
                );
            } else if self.setup.mx_hosts.contains(host) {
                best = best.or(Some(*preference));
            } else if self.are_ours(&answer.records)? {
                best = best.or(Some(*preference));
                self.outside_policy(host, report).await?;
            } else if self.setup.state == DomainState::Migrating {
                self.old_mx(host, report).await?;
            } else if best.is_some_and(|best| best < *preference) {
                let message = format!("The backup MX host {host} is not this server.");
                report.warn(
                    kind("mx-backup").with("host", host),
                    message,
                    "Remove it, unless it relays the domain's mail here.",
                );
                self.outside_policy(host, report).await?;
            } else {
                report.wrong(
                    kind("mx-foreign").with("host", host),
                    format!("Mail goes to {host}, which is not this server."),
                    REPLACE,
                );
            }
        }
        if best.is_some() {
            self.omitted_mx(&answers, report);
        }
        Ok(())
    }

    /// Reports those of the server's MX hosts that are not among the published ones.
    fn omitted_mx(&self, answers: &[Answer<IpAddr>], report: &mut Report) {
        let is_listed = |own: &&String| {
            let addresses = self.addresses(own).unwrap_or_default();
            answers
                .iter()
                .any(|answer| answer.name == **own || answer.records.iter().any(|a| addresses.contains(a)))
        };
        for host in self.setup.mx_hosts.iter().filter(|own| !is_listed(own)) {
            let fix = "Add it, so that mail arrives when a node is down.";
            let message = format!("{host} is not among the MX hosts.");
            report.warn(kind("mx-omitted").with("host", host), message, fix);
        }
    }

    /// The old server of a migrating domain may still be its MX, because mail is collected there.
    async fn old_mx(&self, host: &str, report: &mut Report) -> Result<(), DnsError> {
        let message = format!("Mail still goes to {host}, and reaches moved accounts late.");
        report.warn(
            kind("mx-old").with("host", host),
            message,
            "Replace the record before the migration ends.",
        );
        self.outside_policy(host, report).await
    }

    /// Checks a record that still belongs to the old server. Its only fault is an MX that leads here.
    pub(super) async fn later(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        if record.purpose == DnsPurpose::Mx {
            let found = self.net.resolver().mx(&record.name).await?.records;
            for Mx { preference, host } in found.iter().take(RECORDS_MAX) {
                report.0.found.push(format!("{preference} {host}."));
                if !host.is_empty() && self.are_ours(&self.net.resolver().ips(host).await?.records)? {
                    report.wrong(
                        kind("mx-early").with("host", host),
                        format!(
                            "Mail goes to {host}, which does not accept it while the domain is preparing."
                        ),
                        "Make the domain migrating or live, or name the old server again.",
                    );
                }
            }
        }
        if report.0.problems.is_empty() {
            let fix = "Publish the record once the domain is migrating or live.";
            report.add(DnsStatus::Ok, kind("later"), "The domain is still preparing.", fix);
        }
        Ok(())
    }

    /// Checks one of the domain's own host names.
    pub(super) async fn domain_host(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        self.alias(record, report).await?;
        let works =
            self.setup.own_hosts.iter().any(|host| host.name == record.name && host.working.is_some());
        if report.0.problems.is_empty() && !works {
            report.warn(
                kind("uncertified"),
                "The name is not given to users yet, because it needs a certificate.",
                "Request the domain's certificates, or ask the operator to import one.",
            );
        }
        Ok(())
    }

    /// Reports an MX host that the MTA-STS policy does not name, if that policy is announced.
    async fn outside_policy(&self, host: &str, report: &mut Report) -> Result<(), DnsError> {
        let fields = self.setup.policy.as_ref().map(|policy| policy_fields(&policy.text)).unwrap_or_default();
        let status = match fields.iter().find(|(key, _)| *key == "mode") {
            Some((_, "enforce")) => DnsStatus::Wrong,
            Some((_, "testing")) => DnsStatus::Warning,
            _ => return Ok(()),
        };
        if self.announces_policy().await? {
            let message = format!("The MTA-STS policy does not allow the MX host {host}.");
            report.add(
                status,
                kind("mx-policy").with("host", host),
                message,
                "Use the expected host names, or add this one to the setting public.mx.",
            );
        }
        Ok(())
    }

    /// Looks up a name that should be an alias of the server, and returns its addresses. Returns
    /// `None` if the name has no records.
    pub(super) async fn follow(
        &self,
        name: &str,
        report: &mut Report,
    ) -> Result<Option<Vec<IpAddr>>, DnsError> {
        let answer = self.net.resolver().ips(name).await?;
        report.0.found = if answer.name == name {
            answer.records.iter().map(IpAddr::to_string).collect()
        } else {
            vec![format!("{}.", answer.name)]
        };
        Ok((!report.0.found.is_empty()).then_some(answer.records))
    }

    pub(super) async fn alias(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        match self.follow(&record.name, report).await? {
            None => report.absent(record),
            Some(addresses) if report.0.found == record.values || self.are_ours(&addresses)? => {}
            Some(_) => report.wrong(kind("foreign"), "The name does not lead to this server.", REPLACE),
        }
        Ok(())
    }

    pub(super) async fn srv(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let found = self.net.resolver().srv(&record.name).await?.records;
        let port = record.values.first().and_then(|value| value.split(' ').nth(2)).unwrap_or_default();
        if found.is_empty() {
            report.absent(record);
        }
        for srv in found.iter().take(RECORDS_MAX) {
            let target = &srv.target;
            report.0.found.push(format!("{} {} {} {target}.", srv.priority, srv.weight, srv.port));
            // The root as target hides a service on purpose (RFC 6186 §3.4).
            if target.is_empty() {
                continue;
            }
            if *target != self.setup.client_host
                && !self.are_ours(&self.net.resolver().ips(target).await?.records)?
            {
                report.wrong(
                    kind("srv-target").with("host", target),
                    format!("Clients are sent to {target}, which is not this server."),
                    REPLACE,
                );
            } else if srv.port.to_string() != port {
                report.wrong(
                    kind("srv-port").with("port", srv.port).with("expected", port),
                    format!("Clients are sent to port {} instead of {port}.", srv.port),
                    REPLACE,
                );
            }
        }
        Ok(())
    }

    /// Returns the addresses from which receivers see the mail of the senders with this EHLO name.
    pub(super) fn sending_addresses(&self, ehlo: &str) -> Result<BTreeSet<IpAddr>, DnsError> {
        let mut addresses = BTreeSet::new();
        for sender in self.setup.senders.iter().filter(|sender| sender.ehlo == ehlo) {
            match sender.visible_address(self.net) {
                Some(address) => addresses.extend([address]),
                None => addresses.extend(self.addresses(ehlo)?),
            }
        }
        addresses.retain(|address| self.net.guard().check(*address).is_ok());
        Ok(addresses)
    }

    pub(super) async fn own_host(&self, name: &str, report: &mut Report) -> Result<(), DnsError> {
        if !name.contains('.') {
            report.wrong(
                kind("host-unqualified"),
                "The host name is not fully qualified.",
                "Set node.hostname to the server's public name.",
            );
            return Ok(());
        }
        let addresses = self.addresses(name)?;
        report.0.found = addresses.iter().map(IpAddr::to_string).collect();
        if addresses.is_empty() {
            report.add(
                DnsStatus::Missing,
                kind("host-unresolved"),
                "The host has no A or AAAA record.",
                "Publish its public addresses.",
            );
            return Ok(());
        }
        let private: Vec<IpAddr> =
            addresses.iter().copied().filter(|a| self.net.guard().check(*a).is_err()).collect();
        if !private.is_empty() {
            let message = format!("The internet cannot reach {}.", joined(&private));
            report.warn(
                kind("host-private").with("addresses", joined(&private)),
                message,
                "Publish public addresses, unless only the local resolver gives this answer.",
            );
        }
        for address in self.sending_addresses(name)? {
            self.reverse(name, address, report).await?;
        }
        Ok(())
    }

    /// Checks for forward-confirmed reverse DNS (RFC 8601 §3), which large receivers require.
    async fn reverse(&self, ehlo: &str, address: IpAddr, report: &mut Report) -> Result<(), DnsError> {
        let names = self.net.resolver().ptr(address).await?.records;
        let fix = format!("Ask the provider of the address to set its reverse DNS to {ehlo}.");
        let Some(name) = names.iter().find(|name| *name == ehlo).or(names.first()) else {
            report.add(
                DnsStatus::Missing,
                kind("ptr-absent").with("address", address).with("host", ehlo),
                format!("{address} has no reverse DNS (PTR record)."),
                fix,
            );
            return Ok(());
        };
        let is_confirmed = self.net.resolver().ips(name).await?.records.contains(&address);
        let message = format!("The reverse DNS of {address} is {name}");
        match (is_confirmed, name == ehlo) {
            (true, true) => {}
            (true, false) => report.warn(
                kind("ptr-differs").with("address", address).with("name", name).with("host", ehlo),
                format!("{message}, which differs from the name in EHLO."),
                fix,
            ),
            (false, same) => {
                let fix = if same { format!("Add {address} to the addresses of {ehlo}.") } else { fix };
                report.wrong(
                    kind("ptr-unconfirmed").with("address", address).with("name", name).with("host", ehlo),
                    format!("{message}, which does not resolve to that address."),
                    fix,
                );
            }
        }
        Ok(())
    }
}
