//! `estafette domain dns`: prints the DNS records of a domain, and checks the published ones.

use crate::client::Client;
use crate::output::{Column, Output, print_json};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, DnsCheck, DnsPublicationState, DnsPurpose, DnsStatus, DomainDns};

#[derive(Args, Debug)]
pub struct Dns {
    /// The name of the domain or domain alias
    name: String,
    /// Look up the published records, and say what is wrong with them
    #[arg(long)]
    check: bool,
    /// Print the records in the syntax of a zone file
    #[arg(long, conflicts_with = "check")]
    zone: bool,
    /// Publish the records at dns_update.server now
    #[arg(long, conflicts_with_all = ["check", "zone"])]
    publish: bool,
    /// Also replace the records of somebody else for this purpose, such as mx, spf or dmarc
    #[arg(long, requires = "publish", value_name = "PURPOSE", value_delimiter = ',', value_parser = purpose)]
    replace: Vec<DnsPurpose>,
    /// Show what --publish would do, but write nothing
    #[arg(long, requires = "publish")]
    dry_run: bool,
}

impl Dns {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let output = context.output;
        let domain = self.name.clone();
        if self.publish {
            let request = wire::DnsPublicationRequest { replace: self.replace, dry_run: self.dry_run };
            return print_publication(output, &client.send(&op::PublishDomainDns { domain }, &request)?);
        }
        let dns = if self.check {
            client.call(&op::CheckDomainDns { domain })?
        } else {
            client.call(&op::ShowDomainDns { domain })?
        };
        if output.is_json() {
            print_json(&dns)?;
        } else if self.zone {
            dns.zone.lines().try_for_each(|line| output.line(line))?;
        } else if self.check {
            print_checks(output, &dns)?;
        } else {
            print_records(output, &dns)?;
        }
        match dns.status {
            None => Ok(()),
            Some(DnsStatus::Ok) if dns.records.iter().any(|record| record.later) => {
                output.line(&format!("{} has the DNS records that it needs while it prepares.", dns.domain))
            }
            Some(DnsStatus::Ok) => output.line(&format!("All DNS records of {} are correct.", dns.domain)),
            Some(DnsStatus::Warning) => {
                output.line(&format!("The DNS records of {} work, with warnings.", dns.domain))
            }
            Some(DnsStatus::Unknown) => Err(CliError::DnsFailed),
            Some(DnsStatus::Missing | DnsStatus::Wrong) => Err(CliError::DnsRecords { domain: dns.domain }),
        }
    }
}

fn purpose(text: &str) -> Result<DnsPurpose, String> {
    serde_json::from_value(text.to_ascii_lowercase().into()).map_err(|error| error.to_string())
}

const PUBLISHED: [Column<wire::PublishedRecord>; 5] = [
    ("RESULT", |v| v.state.as_str().to_owned()),
    ("PURPOSE", |v| serde_json::json!(v.purpose).as_str().unwrap_or_default().to_owned()),
    ("NAME", |v| v.name.clone()),
    ("TYPE", |v| v.kind.clone()),
    ("REMARK", |v| v.message.clone().unwrap_or_else(|| v.found.join("; "))),
];

fn print_publication(output: Output, publication: &wire::DnsPublication) -> Result<(), CliError> {
    if output.is_json() {
        print_json(publication)?;
    } else if !publication.records.is_empty() {
        output.list(&publication.records, &PUBLISHED)?;
    }
    if publication.zone.is_none() {
        let message = "the name server has no zone for this domain; publish its records where its zone is";
        return Err(CliError::Refused { code: "incomplete".to_owned(), message: message.to_owned() });
    }
    let is_open = |record: &&wire::PublishedRecord| {
        matches!(record.state, DnsPublicationState::Conflict | DnsPublicationState::Failed)
    };
    let has_conflict = publication.records.iter().any(|record| record.state == DnsPublicationState::Conflict);
    match publication.records.iter().filter(is_open).count() {
        0 => Ok(()),
        count => Err(CliError::NotPublished { count, has_conflict }),
    }
}

fn print_records(output: Output, dns: &DomainDns) -> Result<(), CliError> {
    for record in &dns.records {
        let optional = if record.required { "" } else { " (optional)" };
        output.line(&format!("{}{optional}: {}", record.purpose.title(), record.description))?;
        for value in &record.values {
            output.line(&format!("  {}.  {}  {value}", record.name, record.kind))?;
        }
        output.line("")?;
    }
    dns.hosts.iter().try_for_each(|host| output.line(&format!("Host {}: {}", host.name, host.description)))
}

fn print_checks(output: Output, dns: &DomainDns) -> Result<(), CliError> {
    let records = dns
        .records
        .iter()
        .map(|record| (record.purpose.title(), &record.name, &*record.values, &record.check));
    let hosts = dns.hosts.iter().map(|host| ("Host", &host.name, &[][..], &host.check));
    for (title, name, expected, check) in records.chain(hosts) {
        let Some(DnsCheck { status, found, problems }) = check else { continue };
        if problems.iter().any(|problem| problem.code == "later") {
            output.line(&format!("{:<8} {title:<13} {name}", "later"))?;
            continue;
        }
        output.line(&format!("{:<8} {title:<13} {name}", status.as_str()))?;
        let detail = |label: &str, text: &str| output.line(&format!("{:<8} {label:<13} {text}", ""));
        for problem in problems {
            detail("  problem:", &problem.message)?;
            detail("  fix:", &problem.fix)?;
        }
        if !matches!(status, DnsStatus::Ok | DnsStatus::Unknown) {
            found.iter().try_for_each(|value| detail("  found:", value))?;
            expected.iter().try_for_each(|value| detail("  expected:", value))?;
        }
    }
    Ok(())
}
