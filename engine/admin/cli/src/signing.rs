//! `estafette domain dkim` and `estafette srs`: the keys that authenticate outgoing mail.

use crate::client::Client;
use crate::output::{Column, optional, timestamp, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The most bytes that are read from a file with a key or with secrets.
const FILE_MAX_BYTES: u64 = 64 * 1024;
/// The longest string in a TXT record (RFC 1035 §3.3).
const TXT_STRING_MAX: usize = 255;

#[derive(Debug, Subcommand)]
pub enum DkimCommand {
    /// List the keys and their DNS records
    List(Name),
    /// Look up the records, and activate the pending keys that the DNS shows
    ///
    /// The server also does this by itself, at each dkim.check_interval.
    Check(Name),
    /// Generate a key, which replaces the active one once the DNS shows its record
    Rotate {
        #[command(flatten)]
        name: Name,
        /// The type of the key: rsa, or ed25519 for a second signature
        #[arg(long, default_value = "rsa", value_enum, ignore_case = true)]
        algorithm: wire::DkimAlgorithm,
        /// The selector [default: derived from the date]
        #[arg(long)]
        selector: Option<String>,
    },
    /// Import the key of another server
    ///
    /// The key becomes active when the DNS shows its record. The first RSA key is active at once.
    Import {
        #[command(flatten)]
        name: Name,
        /// The private key in PEM (PKCS#1 or PKCS#8), or - for standard input
        file: PathBuf,
        /// The selector under which the key is published
        #[arg(long)]
        selector: String,
        /// Sign with the key at once, even if the DNS does not show it
        #[arg(long)]
        activate: bool,
    },
    /// Sign with a pending or retired key at once, even if the DNS does not show it
    Activate(Key),
    /// Delete a key other than the active RSA key
    Remove(Key),
}

#[derive(Args, Debug)]
pub struct Name {
    /// The domain or domain alias
    domain: String,
}

#[derive(Args, Debug)]
pub struct Key {
    #[command(flatten)]
    name: Name,
    /// The selector of the key
    selector: String,
}

#[derive(Debug, Subcommand)]
pub enum SrsCommand {
    /// Show the settings
    Show,
    /// Change the settings; omitted options are unchanged
    Change {
        /// Rewrite the senders of forwarded mail
        #[arg(long, conflicts_with = "disable")]
        enable: bool,
        /// Leave them unchanged
        #[arg(long)]
        disable: bool,
        /// The hosted domain of all rewritten senders; an empty value means the forwarding domain
        #[arg(long)]
        domain: Option<String>,
    },
    /// Import the secrets of postsrsd; the first one makes new addresses
    Import {
        /// A file with one secret on each line, or - for standard input
        file: PathBuf,
    },
    /// Generate a new secret; addresses of the old ones stay valid
    Rotate,
    /// Delete all secrets but the current one, which makes their addresses invalid
    Prune,
}

const KEYS: [Column<wire::DkimKey>; 6] = [
    ("SELECTOR", |v| v.selector.clone()),
    ("ALGORITHM", |v| v.algorithm.as_str().to_owned()),
    ("STATE", |v| v.state.as_str().to_owned()),
    ("CREATED", |v| timestamp(v.created_ms)),
    ("REMOVABLE FROM", |v| optional(v.removable_ms.map(timestamp))),
    ("DNS", |v| match (&v.problem, v.published) {
        (Some(problem), _) => problem.clone(),
        (None, Some(_)) => "published".to_owned(),
        (None, None) => "not checked".to_owned(),
    }),
];

const SRS: [Column<wire::Srs>; 3] = [
    ("enabled", |v| yes_no(v.enabled)),
    ("domain", |v| v.domain.clone().unwrap_or_else(|| "that of the forwarding address".to_owned())),
    ("secrets", |v| v.secrets.to_string()),
];

impl DkimCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let keys = match self {
            DkimCommand::List(Name { domain }) => client.call(&op::ListDkimKeys { domain })?,
            DkimCommand::Check(Name { domain }) => client.call(&op::CheckDkimKeys { domain })?,
            DkimCommand::Rotate { name: Name { domain }, algorithm, selector } => {
                client.send(&op::RotateDkimKey { domain }, &wire::DkimRotation { algorithm, selector })?
            }
            DkimCommand::Import { name: Name { domain }, file, selector, activate } => {
                let body = wire::DkimImport { selector, private_key: read(&file)?, activate };
                client.send(&op::ImportDkimKey { domain }, &body)?
            }
            DkimCommand::Activate(Key { name, selector }) => {
                client.call(&op::ActivateDkimKey { domain: name.domain, selector })?
            }
            DkimCommand::Remove(Key { name, selector }) => {
                client.call(&op::RemoveDkimKey { domain: name.domain, selector })?
            }
        };
        context.output.list(&keys.items, &KEYS)?;
        if context.output.is_json() {
            return Ok(());
        }
        for key in &keys.items {
            context.output.line("")?;
            context.output.line(advice(key.state))?;
            let strings = key.record_value.as_bytes().chunks(TXT_STRING_MAX).map(String::from_utf8_lossy);
            let strings: Vec<String> = strings.map(|string| format!("\"{string}\"")).collect();
            context.output.line(&format!("{}. IN TXT {}", key.record_name, strings.join(" ")))?;
        }
        Ok(())
    }
}

fn advice(state: wire::DkimState) -> &'static str {
    match state {
        wire::DkimState::Pending => "Publish this record. The key signs once the DNS shows it:",
        wire::DkimState::Active => "The key signs mail, so the DNS must have this record:",
        wire::DkimState::Retired => "Keep this record for mail that is still in transit:",
        wire::DkimState::Removable => "Delete this record, and then remove the key:",
    }
}

impl SrsCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let srs = match self {
            SrsCommand::Show => client.call(&op::ShowSrs {})?,
            SrsCommand::Change { enable, disable, domain } => {
                let domain = domain.map(|name| (!name.is_empty()).then_some(name));
                let enabled = (enable || disable).then_some(enable);
                client.send(&op::ChangeSrs {}, &wire::SrsUpdate { enabled, domain })?
            }
            SrsCommand::Import { file } => {
                let text = read(&file)?;
                let secrets = text.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect();
                client.send(&op::AddSrsSecrets {}, &wire::NewSrsSecrets { secrets: Some(secrets) })?
            }
            SrsCommand::Rotate => client.send(&op::AddSrsSecrets {}, &wire::NewSrsSecrets::default())?,
            SrsCommand::Prune => client.call(&op::RemoveOldSrsSecrets {})?,
        };
        context.output.fields(&srs, &SRS)
    }
}

/// Reads a small text file, or standard input for `-`.
fn read(path: &Path) -> Result<String, CliError> {
    let failed = |source| CliError::File { path: path.to_owned(), source };
    let source: Box<dyn Read> = match path.as_os_str() == "-" {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(path).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    source.take(FILE_MAX_BYTES + 1).read_to_end(&mut bytes).map_err(failed)?;
    let text = String::from_utf8(bytes).ok().filter(|text| text.len() as u64 <= FILE_MAX_BYTES);
    text.ok_or_else(|| {
        CliError::argument("the file", format!("{} is not text of at most 64 KiB", path.display()))
    })
}
