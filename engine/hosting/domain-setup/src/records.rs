//! Derives the records to publish from the server's set-up.

use crate::autoconfig::user_agent;
use crate::{DkimState, Key, MxKeys, Sender, Setup};
use estafette_api_types::{DnsHost, DnsPurpose, DnsRecord};
use estafette_egress::{Net, Tlsa};
use estafette_model::{DomainState, HostService};
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::net::IpAddr;

const MX_PREFERENCE: u16 = 10;
const HTTPS_PORT: u16 = 443;
/// The most `a:` terms in the SPF record. Each costs one of the ten look-ups of RFC 7208 §4.6.4,
/// and the domain may need some for its other senders.
const SPF_NAMES_MAX: usize = 5;

impl Sender {
    /// Returns the source address, if it is the one that receivers see.
    pub(crate) fn visible_address(&self, net: &Net) -> Option<IpAddr> {
        self.address.filter(|address| net.guard().check(*address).is_ok())
    }
}

/// Returns the SPF term that matches one address.
pub(crate) fn spf_term(address: IpAddr) -> String {
    format!("ip{}:{address}", if address.is_ipv4() { 4 } else { 6 })
}

/// Returns the SPF record. It does not use `mx`, so that it already holds before the MX records are
/// changed. It ends in `~all`, so that a forwarded message is judged by its DKIM signature.
pub(crate) async fn spf(setup: &Setup, net: &Net) -> String {
    let public = setup.old_server.iter().filter(|address| net.guard().check(**address).is_ok());
    let old: String = public.map(|address| spf_term(*address) + " ").collect();
    if let Some(name) = &setup.spf_include {
        return format!("v=spf1 include:{name} {old}~all");
    }
    let mut addresses: BTreeSet<IpAddr> =
        setup.senders.iter().filter_map(|s| s.visible_address(net)).collect();
    let by_name = setup.senders.iter().filter(|sender| sender.visible_address(net).is_none());
    let mut names: BTreeSet<&str> = by_name.map(|sender| sender.ehlo.as_str()).collect();
    if names.len() > SPF_NAMES_MAX {
        let answers = join_all(names.iter().map(|name| net.resolver().ips(name))).await;
        for (name, answer) in names.clone().into_iter().zip(answers) {
            if let Some(answer) = answer.ok().filter(|answer| !answer.records.is_empty()) {
                addresses.extend(answer.records);
                names.remove(name);
            }
        }
    }
    let terms = addresses.into_iter().map(spf_term).chain(names.iter().map(|name| format!("a:{name}")));
    format!("v=spf1 {}{old}~all", terms.map(|term| term + " ").collect::<String>())
}

fn record(purpose: DnsPurpose, name: String, kind: &str, value: String, description: &str) -> DnsRecord {
    DnsRecord {
        purpose,
        description: description.to_owned(),
        required: matches!(purpose, DnsPurpose::Mx | DnsPurpose::Spf | DnsPurpose::Dmarc),
        later: false,
        name,
        kind: kind.to_owned(),
        values: vec![value],
        check: None,
    }
}

/// Returns all records of the domain, the required ones first.
pub(crate) fn of(setup: &Setup, spf: String) -> Vec<DnsRecord> {
    let domain = &setup.domain;
    let mx = DnsRecord {
        values: setup.mx_hosts.iter().map(|host| format!("{MX_PREFERENCE} {host}.")).collect(),
        ..record(
            DnsPurpose::Mx,
            domain.clone(),
            "MX",
            String::new(),
            "Directs the domain's mail to this server.",
        )
    };
    let description = if setup.senders.is_empty() && setup.spf_include.is_none() {
        "Lists the hosts that may send the domain's mail. Add the terms that your relay host requires."
    } else if setup.state != DomainState::Live {
        "Lists the hosts that may send the domain's mail. Keep the old server's terms before ~all."
    } else {
        "Lists the hosts that may send the domain's mail. Add your other senders before ~all."
    };
    let mut records = vec![mx, record(DnsPurpose::Spf, domain.clone(), "TXT", spf, description)];
    let is_delegated = |key: &Key| setup.delegations.iter().any(|(name, _)| *name == key.name);
    records.extend(setup.keys.iter().filter(|key| !is_delegated(key)).map(dkim));
    records.extend(setup.delegations.iter().map(|(name, target)| delegation(setup, name, target)));
    records.push(record(
        DnsPurpose::Dmarc,
        format!("_dmarc.{domain}"),
        "TXT",
        format!("v=DMARC1; p=none; rua=mailto:{}", setup.dmarc_reports),
        "Asks for reports on mail in the domain's name. Change p=none to p=reject once all your mail passes.",
    ));
    records.extend(transport_security(setup));
    records.extend(setup.mx_keys.iter().map(tlsa));
    records.extend(own_hosts(setup));
    records.extend(user_agent_configuration(setup));
    records.extend(client_configuration(setup));
    for record in records.iter_mut().filter(|_| setup.state == DomainState::Preparing) {
        use DnsPurpose::{Dkim, Dmarc, Spf, TlsRpt, Tlsa};
        if !matches!(record.purpose, Spf | Dkim | Dmarc | TlsRpt | Tlsa) {
            record.later = true;
            record.description += " Publish it only once the domain is migrating or live.";
        }
    }
    records
}

/// Returns one record for each own host name. The names of the server need addresses instead.
fn own_hosts(setup: &Setup) -> Vec<DnsRecord> {
    let mut listed: BTreeSet<String> = hosts(setup).into_iter().map(|host| host.name).collect();
    let unlisted = setup.own_hosts.iter().filter(|host| listed.insert(host.name.clone()));
    let records = unlisted.map(|host| {
        let (purpose, description) = match host.service {
            HostService::Webmail => {
                (DnsPurpose::Manager, "Leads to the manager under the domain's own name.")
            }
            _ => (DnsPurpose::MailHost, "Leads mail clients to this server under the domain's own name."),
        };
        record(purpose, host.name.clone(), "CNAME", format!("{}.", setup.client_host), description)
    });
    records.collect()
}

/// Returns the domain's own name if it works and is no CNAME (RFC 2782), and else the server's.
fn srv_target(setup: &Setup, service: HostService) -> &str {
    let own = setup.own_hosts.iter().find(|host| host.service == service);
    let own = own.filter(|host| host.working.as_ref().is_some_and(|found| !found.is_alias));
    own.map_or(setup.client_host.as_str(), |host| host.name.as_str())
}

fn dkim(key: &Key) -> DnsRecord {
    let description = match key.state {
        DkimState::Active => "Holds the public key for the signatures on the domain's mail.",
        DkimState::Pending => "Holds the next public key, which is used once this record is published.",
        DkimState::Retired => {
            "Holds a retired public key. Keep it while mail that it signed may be in transit."
        }
    };
    let record = record(DnsPurpose::Dkim, key.name.clone(), "TXT", key.value.clone(), description);
    DnsRecord { required: key.state == DkimState::Active, ..record }
}

fn delegation(setup: &Setup, name: &str, target: &str) -> DnsRecord {
    let description = "Leads to a public key that the server publishes, and replaces from time to time.";
    let is_active = |key: &Key| key.name == name && key.state == DkimState::Active;
    let record = record(DnsPurpose::Dkim, name.to_owned(), "CNAME", format!("{target}."), description);
    DnsRecord { required: setup.keys.iter().any(is_active), ..record }
}

pub(crate) fn tlsa_name(keys: &MxKeys) -> String {
    format!("_25._tcp.{}", keys.host)
}

/// Returns the presentation format (RFC 6698 §2.2).
pub(crate) fn tlsa_value(Tlsa { usage, selector, matching, data }: &Tlsa) -> String {
    format!("{usage} {selector} {matching} {}", hex::encode(data))
}

fn tlsa(keys: &MxKeys) -> DnsRecord {
    let description =
        "Pins the keys of the MX host (DANE). The operator publishes it, in a zone with DNSSEC.";
    let record = record(DnsPurpose::Tlsa, tlsa_name(keys), "TLSA", String::new(), description);
    DnsRecord { values: keys.records.iter().map(tlsa_value).collect(), ..record }
}

fn alias(setup: &Setup, purpose: DnsPurpose, label: &str, description: &str) -> Option<DnsRecord> {
    let name = format!("{label}.{}", setup.domain);
    // These services have no way to name another port.
    (setup.ports.https == Some(HTTPS_PORT) && name != setup.client_host)
        .then(|| record(purpose, name, "CNAME", format!("{}.", setup.client_host), description))
}

fn transport_security(setup: &Setup) -> Vec<DnsRecord> {
    let mut records = Vec::new();
    if let Some(policy) = setup.policy.as_ref().filter(|_| setup.ports.https == Some(HTTPS_PORT)) {
        records.push(record(
            DnsPurpose::MtaSts,
            format!("_mta-sts.{}", setup.domain),
            "TXT",
            format!("v=STSv1; id={}", policy.id),
            "Announces the policy that asks senders for verified TLS. The id changes with the policy.",
        ));
        let description = "Lets senders fetch the MTA-STS policy from this server.";
        records.extend(alias(setup, DnsPurpose::MtaStsHost, "mta-sts", description));
    }
    records.push(record(
        DnsPurpose::TlsRpt,
        format!("_smtp._tls.{}", setup.domain),
        "TXT",
        format!("v=TLSRPTv1; rua=mailto:{}", setup.tls_reports),
        "Asks senders to report TLS failures.",
    ));
    records
}

fn user_agent_configuration(setup: &Setup) -> Vec<DnsRecord> {
    let Some(text) = setup.user_agent_record.clone().filter(|_| setup.ports.https == Some(HTTPS_PORT)) else {
        return Vec::new();
    };
    let purpose = DnsPurpose::UaAutoConfig;
    let host = alias(setup, purpose, user_agent::LABEL, "Lets mail clients find the identity provider.");
    let name = format!("_{}.{}", user_agent::LABEL, setup.domain);
    let description = "Vouches for the configuration of mail clients. The digest changes with it.";
    host.into_iter().chain([record(purpose, name, "TXT", text, description)]).collect()
}

fn client_configuration(setup: &Setup) -> Vec<DnsRecord> {
    use HostService::{Imap, Pop, Smtp, Webmail};
    let aliases = [
        alias(setup, DnsPurpose::Autoconfig, "autoconfig", "Lets Thunderbird configure itself."),
        alias(setup, DnsPurpose::Autodiscover, "autodiscover", "Lets Outlook configure itself."),
    ];
    // Lower priorities are preferred, also across services (RFC 6186 §3.4, RFC 8314 §5.1).
    let services = [
        ("imaps", Imap, 0, setup.ports.imaps, "IMAP"),
        ("pop3s", Pop, 10, setup.ports.pop3s, "POP3"),
        ("submissions", Smtp, 0, setup.ports.submissions, "submission with implicit TLS"),
        ("submission", Smtp, 10, setup.ports.submission, "submission with STARTTLS"),
        ("sieve", Imap, 0, setup.ports.managesieve, "ManageSieve"),
        ("carddavs", Webmail, 0, setup.ports.https, "CardDAV"),
        ("caldavs", Webmail, 0, setup.ports.https, "CalDAV"),
        ("autodiscover", Webmail, 0, setup.ports.https.filter(|port| *port != HTTPS_PORT), "Autodiscover"),
    ];
    let services = services.map(|(service, host, priority, port, title)| {
        let name = format!("_{service}._tcp.{}", setup.domain);
        let value = format!("{priority} 1 {} {}.", port?, srv_target(setup, host));
        Some(record(
            DnsPurpose::Srv,
            name,
            "SRV",
            value,
            &format!("Tells mail clients where to find {title}."),
        ))
    });
    aliases.into_iter().chain(services).flatten().collect()
}

/// Returns the server's host names, in alphabetical order.
pub(crate) fn hosts(setup: &Setup) -> Vec<DnsHost> {
    let sending: BTreeSet<&String> = setup.senders.iter().map(|sender| &sender.ehlo).collect();
    let names: BTreeSet<&String> =
        setup.mx_hosts.iter().chain([&setup.client_host]).chain(sending.iter().copied()).collect();
    let host = |name: &String| {
        let description = if sending.contains(name) {
            "Needs A or AAAA records, and each address needs reverse DNS (PTR) with this name."
        } else {
            "Needs A or AAAA records."
        };
        DnsHost { name: name.clone(), description: description.to_owned(), check: None }
    };
    names.into_iter().map(host).collect()
}
