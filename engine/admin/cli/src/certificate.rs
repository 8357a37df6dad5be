//! `estafette certificate`: lists, requests, imports and deletes TLS certificates.

use crate::client::Client;
use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long `--wait` waits for the orders, and how often it asks.
const WAIT_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub enum CertificateCommand {
    /// List the certificates, and the host names that are to get one by ACME
    List {
        /// Only the host names of this domain
        #[arg(long)]
        domain: Option<String>,
    },
    /// Order missing and overdue certificates by ACME now
    ///
    /// A domain stands for all its host names, such as those of MTA-STS, and for the server's own
    /// host names. A name is skipped while another order would exceed the CA's rate limits.
    Request(Order),
    /// Replace certificates by ACME now, even if they are not due
    ///
    /// The server's own host names keep their keys.
    Renew(Order),
    /// Replace the certificate of a host name by one with its next key
    ///
    /// The command is refused while the host has TLSA records that lack that key.
    #[command(mut_arg("name", |name| name.help("The host name")))]
    Rollover(Order),
    /// Store a certificate, so that every node serves it for its DNS names
    ///
    /// ACME leaves these names alone until the certificate is deleted.
    Import {
        /// The PEM file with the chain, starting with the server's certificate
        chain: PathBuf,
        /// The PEM file with the private key
        key: PathBuf,
    },
    /// Delete the stored certificate of a host name, without revoking it
    Delete {
        /// The host name, as `certificate list` shows it
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct Order {
    /// A hosted domain, or a host name
    name: String,
    /// Wait for the result. The exit status is 1 if a certificate was not obtained
    #[arg(long)]
    wait: bool,
}

const COLUMNS: [Column<wire::Certificate>; 6] = [
    ("NAMES", |v| if v.names.is_empty() { v.id.clone() } else { joined(&v.names) }),
    ("SOURCE", |v| source(v.source).to_owned()),
    ("STATE", |v| state(v).to_owned()),
    ("EXPIRES", |v| timestamp(v.expires_ms.unwrap_or(0))),
    ("NEXT ORDER", |v| timestamp(v.renews_ms.unwrap_or(0))),
    ("LAST ERROR", |v| optional(v.error.as_ref())),
];

fn source(source: wire::CertificateSource) -> &'static str {
    match source {
        wire::CertificateSource::File => "file",
        wire::CertificateSource::SelfSigned => "self-signed",
        wire::CertificateSource::Imported => "imported",
        wire::CertificateSource::Acme => "acme",
    }
}

fn state(certificate: &wire::Certificate) -> &'static str {
    match certificate.state {
        wire::CertificateState::Valid if certificate.requested => "renewing",
        wire::CertificateState::Valid => "valid",
        wire::CertificateState::Expired => "expired",
        wire::CertificateState::Pending => "pending",
        wire::CertificateState::WaitingForDns => "waiting for DNS",
        wire::CertificateState::Failed => "failed",
    }
}

impl CertificateCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        match self {
            CertificateCommand::List { domain } => context.output.list(&list(&mut api, domain)?, &COLUMNS),
            CertificateCommand::Request(order) => order.run(context, &mut api, false, None),
            CertificateCommand::Renew(order) => order.run(context, &mut api, true, None),
            CertificateCommand::Rollover(order) => order.run(context, &mut api, true, Some(true)),
            CertificateCommand::Import { chain, key } => {
                let new = wire::NewCertificate { chain: read(&chain)?, key: read(&key)? };
                let page = api.send(&op::ImportCertificate {}, &new)?;
                context.output.list(&page.items, &COLUMNS)
            }
            CertificateCommand::Delete { name } => {
                let result = api.call(&op::DeleteCertificate { name: name.clone() })?;
                context.output.done(&result, &format!("the certificate of {name} was deleted"))
            }
        }
    }
}

impl Order {
    fn run(
        self,
        context: &Context,
        api: &mut Client,
        renew: bool,
        rollover: Option<bool>,
    ) -> Result<(), CliError> {
        let request = wire::CertificateRequest { name: self.name, renew, rollover };
        let page = api.send(&op::RequestCertificate {}, &request)?;
        let mut items = page.items;
        let started = Instant::now();
        while self.wait && items.iter().any(|item| item.requested) && started.elapsed() < WAIT_TIMEOUT {
            std::thread::sleep(POLL_INTERVAL);
            let mut current = list(api, None)?;
            current.retain(|entry| items.iter().any(|item| item.id == entry.id));
            items = current;
        }
        context.output.list(&items, &COLUMNS)?;
        let is_missing = |item: &&wire::Certificate| {
            item.requested || item.state != wire::CertificateState::Valid || (renew && item.error.is_some())
        };
        let missing = joined(items.iter().filter(is_missing).map(|item| &item.id));
        if self.wait && !missing.is_empty() {
            let code = "not-issued".to_owned();
            let message = format!("no certificate was obtained for {missing}");
            return Err(CliError::Refused { code, message });
        }
        Ok(())
    }
}

fn list(api: &mut Client, domain: Option<String>) -> Result<Vec<wire::Certificate>, CliError> {
    api.list(&op::ListCertificates {}, wire::ListQuery { domain, ..Default::default() })
}

fn read(path: &Path) -> Result<String, CliError> {
    std::fs::read_to_string(path).map_err(|source| CliError::File { path: path.to_owned(), source })
}
