//! Checks that an SPF record is valid as a whole, and that it authorizes the server (RFC 7208).
//!
//! A verifier stops at the first match. This check expands every term instead, so that it also
//! finds the faults that would hit only the domain's other senders.

use super::{Checker, Kind, Report, joined, kind};
use crate::records::spf_term;
use crate::syntax::{Mechanism, Term, is_spf, spf_terms};
use estafette_api_types::DnsRecord;
use estafette_egress::{DnsError, Resolver};
use futures_util::future::{BoxFuture, try_join_all};
use ipnet::IpNet;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// The limits of RFC 7208 §4.6.4: terms that need DNS, those that find nothing, and hosts of `mx`.
const LOOKUPS_MAX: usize = 10;
const VOID_LOOKUPS_MAX: usize = 2;
const MX_HOSTS_MAX: usize = 10;

/// A term with its look-ups done, and whether a match is a pass.
struct Rule(Matcher, bool);

enum Matcher {
    All,
    Networks(Vec<IpNet>),
    Include(Vec<Rule>),
}

fn authorizes(rules: &[Rule], address: IpAddr) -> bool {
    let matches = |rule: &&Rule| match &rule.0 {
        Matcher::All => true,
        Matcher::Networks(networks) => networks.iter().any(|network| network.contains(&address)),
        Matcher::Include(rules) => authorizes(rules, address),
    };
    rules.iter().find(matches).is_some_and(|rule| rule.1)
}

/// The reason why a record cannot be expanded.
enum Fault {
    Dns(DnsError),
    /// Verifiers return `permerror`. The strings are the message and the fix.
    Invalid(Box<Kind>, String, &'static str),
}

impl From<DnsError> for Fault {
    fn from(error: DnsError) -> Fault {
        Fault::Dns(error)
    }
}

struct Expansion<'a> {
    resolver: &'a Resolver,
    lookups: usize,
    /// The terms that found no records.
    void: Vec<String>,
    /// The terms that depend on the message, and are assumed not to match.
    dynamic: Vec<String>,
    included: BTreeSet<String>,
}

impl Expansion<'_> {
    /// The limit on look-ups also bounds the recursion.
    fn record<'a>(&'a mut self, domain: &'a str, text: &'a str) -> BoxFuture<'a, Result<Vec<Rule>, Fault>> {
        Box::pin(async move {
            let malformed = |term: &str| {
                Fault::Invalid(
                    Box::new(kind("spf-malformed").with("term", term).with("name", domain)),
                    format!("The term '{term}' in the SPF record of {domain} is malformed."),
                    "Correct or remove it.",
                )
            };
            let mut rules = Vec::new();
            for term in spf_terms(text).map_err(malformed)? {
                rules.push(Rule(self.term(domain, &term).await?, term.passes));
            }
            Ok(rules)
        })
    }

    async fn term(&mut self, domain: &str, term: &Term<'_>) -> Result<Matcher, Fault> {
        self.lookups += usize::from(!matches!(term.mechanism, Mechanism::All | Mechanism::Network(_)));
        if self.lookups > LOOKUPS_MAX {
            let message = format!(
                "The record needs more than {LOOKUPS_MAX} DNS look-ups; the first one too many is '{}' in {domain}.",
                term.text
            );
            return Err(Fault::Invalid(
                Box::new(kind("spf-lookups").with("term", term.text)),
                message,
                "Remove unused includes, or replace a and mx terms with ip4 and ip6.",
            ));
        }
        Ok(match term.mechanism {
            Mechanism::All => Matcher::All,
            Mechanism::Network(network) => Matcher::Networks(vec![network]),
            Mechanism::Dynamic => {
                self.dynamic.push(term.text.to_owned());
                Matcher::Networks(Vec::new())
            }
            Mechanism::Hosts { name, is_mx, prefix_bits: (four, six) } => {
                let addresses = self.addresses(name.unwrap_or(domain), is_mx).await?;
                if addresses.is_empty() {
                    self.void.push(term.text.to_owned());
                }
                let network =
                    |address: IpAddr| IpNet::new(address, if address.is_ipv4() { four } else { six }).ok();
                Matcher::Networks(addresses.into_iter().filter_map(network).collect())
            }
            // A redirect comes last, so it authorizes the same addresses as an include.
            Mechanism::Include(name) | Mechanism::Redirect(name) => {
                self.included.insert(name.trim_end_matches('.').to_ascii_lowercase());
                let mut texts = self.resolver.txt(name).await?.records;
                texts.retain(|text| is_spf(text));
                let [text] = texts.as_slice() else {
                    let message = format!(
                        "'{}' needs one SPF record at {name}, but there are {}.",
                        term.text,
                        texts.len()
                    );
                    return Err(Fault::Invalid(
                        Box::new(kind("spf-target").with("term", term.text).with("name", name)),
                        message,
                        "Correct or remove the term.",
                    ));
                };
                Matcher::Include(self.record(name, text).await?)
            }
        })
    }

    async fn addresses(&self, name: &str, is_mx: bool) -> Result<Vec<IpAddr>, Fault> {
        if !is_mx {
            return Ok(self.resolver.ips(name).await?.records);
        }
        let hosts = self.resolver.mx(name).await?.records;
        if hosts.len() > MX_HOSTS_MAX {
            let message =
                format!("{name} has more than {MX_HOSTS_MAX} MX hosts, which the term mx does not allow.");
            return Err(Fault::Invalid(
                Box::new(kind("spf-mx").with("name", name)),
                message,
                "Replace the term with ip4 and ip6 terms.",
            ));
        }
        let lookups = hosts.iter().filter(|mx| !mx.is_null()).map(|mx| self.resolver.ips(&mx.host));
        Ok(try_join_all(lookups).await?.into_iter().flat_map(|answer| answer.records).collect())
    }
}

impl Checker<'_> {
    pub(super) async fn spf(&self, record: &DnsRecord, report: &mut Report) -> Result<(), DnsError> {
        let Some(text) = self.single(record, "v=spf1", is_spf, report).await? else { return Ok(()) };
        let resolver = self.net.resolver();
        let included = BTreeSet::new();
        let mut expansion =
            Expansion { resolver, lookups: 0, void: Vec::new(), dynamic: Vec::new(), included };
        let rules = match expansion.record(&record.name, &text).await {
            Ok(rules) => rules,
            Err(Fault::Dns(error)) => return Err(error),
            Err(Fault::Invalid(kind, message, fix)) => {
                report.wrong(*kind, message, fix);
                return Ok(());
            }
        };
        if expansion.void.len() > VOID_LOOKUPS_MAX {
            let message =
                format!("More than two terms name hosts that do not exist: {}.", expansion.void.join(" "));
            report.wrong(
                kind("spf-void").with("terms", expansion.void.join(" ")),
                message,
                "Remove them, or publish the addresses of these hosts.",
            );
        }
        if rules.iter().any(|rule| matches!(rule, Rule(Matcher::All, true))) {
            report.wrong(
                kind("spf-all"),
                "The record lets every host on the internet send.",
                "End it with ~all or -all.",
            );
        }
        if expansion.dynamic.is_empty() {
            self.old_server(&rules, report);
        }
        self.coverage(&rules, &expansion, report)
    }

    /// This is only a warning, because the old server may send from another address.
    fn old_server(&self, rules: &[Rule], report: &mut Report) {
        let mut addresses = self.setup.old_server.clone();
        addresses.retain(|address| self.net.guard().check(*address).is_ok() && !authorizes(rules, *address));
        if !addresses.is_empty() {
            let terms = addresses.iter().copied().map(spf_term).collect::<Vec<_>>().join(" ");
            report.warn(
                kind("spf-old-server").with("addresses", joined(&addresses)).with("terms", &terms),
                format!("The record does not authorize the old server at {}.", joined(&addresses)),
                format!("If it sends from there, keep {terms} until the domain is live."),
            );
        }
    }

    fn coverage(
        &self,
        rules: &[Rule],
        expansion: &Expansion<'_>,
        report: &mut Report,
    ) -> Result<(), DnsError> {
        let mut own = BTreeSet::new();
        for sender in &self.setup.senders {
            own.extend(self.sending_addresses(&sender.ehlo)?);
        }
        let left_out: Vec<IpAddr> =
            own.iter().copied().filter(|address| !authorizes(rules, *address)).collect();
        let not_included = self.setup.spf_include.as_ref().filter(|name| !expansion.included.contains(*name));
        let terms = match not_included {
            Some(name) => format!("include:{name}"),
            None => left_out.iter().copied().map(spf_term).collect::<Vec<_>>().join(" "),
        };
        let fix = match &self.setup.spf_include {
            Some(name) if not_included.is_none() => format!("Add {terms} to the SPF record of {name}."),
            _ => format!("Add {terms} after v=spf1."),
        };
        let message =
            format!("The record does not authorize {}, from which this server sends", joined(&left_out));
        if !left_out.is_empty() && expansion.dynamic.is_empty() {
            report.wrong(
                kind("spf-omitted").with("addresses", joined(&left_out)).with("terms", &terms),
                format!("{message}."),
                fix,
            );
        } else if !left_out.is_empty() {
            report.warn(
                kind("spf-uncertain").with("addresses", joined(&left_out)).with("terms", &terms),
                format!("{message}, unless {} matches.", expansion.dynamic.join(" or ")),
                fix,
            );
        } else if own.is_empty()
            && let Some(name) = not_included
        {
            report.wrong(
                kind("spf-include").with("name", name),
                format!("The record does not include {name}."),
                fix,
            );
        } else if own.is_empty() && self.setup.spf_include.is_none() {
            let message =
                "The addresses from which mail is sent are not known, so only the syntax was checked.";
            report.warn(
                kind("spf-unchecked"),
                message,
                "Publish the server's addresses. With a relay host, set public.spf_include.",
            );
        }
        Ok(())
    }
}
