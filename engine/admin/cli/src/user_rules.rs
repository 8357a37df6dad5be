//! `estafette account bcc`, `auto-reply`, `sieve` and `file`: the delivery rules of an account.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, bytes, optional, print_json, timestamp, yes_no};
use crate::{CliError, Context, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::{Path, PathBuf};
use time::format_description::well_known::Rfc3339;
use time::{Date, OffsetDateTime, macros::format_description};

#[derive(Args, Debug)]
pub struct Bcc {
    /// One of the account's addresses
    address: String,
    /// The recipients of the copies: usernames and addresses
    #[arg(required_unless_present = "none")]
    to: Vec<String>,
    /// Stop sending copies
    #[arg(long, conflicts_with = "to")]
    none: bool,
}

#[derive(Debug, Subcommand)]
pub enum AutoReplyCommand {
    /// List the auto-replies of an account
    List(AccountArgument),
    /// Create or replace an auto-reply
    Set(Box<AutoReply>),
    /// Remove an auto-reply
    Remove {
        #[command(flatten)]
        account: AccountArgument,
        /// The name of the auto-reply
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct AutoReply {
    #[command(flatten)]
    account: AccountArgument,
    /// The name of the auto-reply
    name: String,
    /// The text of the reply
    #[arg(long, required_unless_present = "text_file")]
    text: Option<String>,
    /// Read the text of the reply from a file
    #[arg(long, value_name = "FILE", conflicts_with = "text")]
    text_file: Option<PathBuf>,
    /// The text is HTML
    #[arg(long)]
    html: bool,
    /// The subject of the reply [default: 'Auto:' and the original subject]
    #[arg(long)]
    subject: Option<String>,
    /// The Reply-To address of the reply
    #[arg(long, value_name = "ADDRESS")]
    reply_to: Option<String>,
    /// The start of the active period: 2027-01-31 or 2027-01-31T08:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    from: Option<u64>,
    /// The end of the active period
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    until: Option<u64>,
    /// Reply only to mail whose subject or text contains one of these words
    #[arg(long, value_delimiter = ',', value_name = "WORD")]
    words: Vec<String>,
    /// Attach this file of the account; can be repeated
    #[arg(long = "attach", value_name = "NAME")]
    files: Vec<String>,
    /// The maximum number of replies to one address per day [default: 10]
    #[arg(long, value_name = "COUNT")]
    per_day: Option<u32>,
    /// The interval between replies to one address: minutes, or a duration such as 2h [default: 10]
    #[arg(long, value_name = "MINUTES", value_parser = units::minutes)]
    interval: Option<u64>,
    /// The number of addresses to track for these limits [default: 1000]
    #[arg(long, value_name = "COUNT")]
    max_tracked: Option<u32>,
    /// Also forward mail to this address while the auto-reply is active
    #[arg(long, value_name = "ADDRESS")]
    forward_to: Option<String>,
    /// Store the auto-reply as disabled
    #[arg(long)]
    off: bool,
    /// Show the reply as a correspondent would receive it, and store nothing
    #[arg(long)]
    preview: bool,
}

#[derive(Args, Debug)]
pub struct Sieve {
    #[command(flatten)]
    account: AccountArgument,
    /// The Sieve script to set (RFC 5228); if omitted, the current one is shown
    script: Option<PathBuf>,
    /// Remove the script
    #[arg(long, conflicts_with = "script")]
    none: bool,
}

#[derive(Debug, Subcommand)]
pub enum FileCommand {
    /// List the files that auto-replies can attach
    List(AccountArgument),
    /// Add a file, replacing any file of the same name
    Add {
        #[command(flatten)]
        account: AccountArgument,
        /// The file
        file: PathBuf,
        /// The media type
        #[arg(long = "type", value_name = "TYPE", default_value = "application/octet-stream")]
        media_type: String,
    },
    /// Remove a file
    Remove {
        #[command(flatten)]
        account: AccountArgument,
        /// The name of the file
        name: String,
    },
}

const AUTO_REPLIES: [Column<wire::AutoReply>; 5] = [
    ("NAME", |v| v.name.clone()),
    ("ENABLED", |v| yes_no(v.enabled)),
    ("FROM", |v| optional(v.from_ms.map(timestamp))),
    ("UNTIL", |v| optional(v.until_ms.map(timestamp))),
    ("TEXT", |v| v.text.lines().next().unwrap_or_default().chars().take(50).collect()),
];

const PREVIEW: [Column<wire::AutoReplyPreview>; 5] = [
    ("from", |v| v.from.clone()),
    ("reply to", |v| optional(v.reply_to.as_ref())),
    ("subject", |v| v.subject.clone()),
    ("attachments", |v| v.files.join(", ")),
    ("text", |v| v.text.clone()),
];

const FILES: [Column<wire::Attachment>; 3] =
    [("NAME", |v| v.name.clone()), ("TYPE", |v| v.media_type.clone()), ("SIZE", |v| bytes(v.size))];

/// Parses an RFC 3339 timestamp, or a date as its midnight in UTC, into milliseconds since the
/// epoch.
pub(crate) fn time_ms(text: &str) -> Result<u64, &'static str> {
    let day =
        Date::parse(text, format_description!("[year]-[month]-[day]")).map(|day| day.midnight().assume_utc());
    let time = day.or_else(|_| OffsetDateTime::parse(text, &Rfc3339));
    let time = time.map_err(|_| "write it as 2027-01-31 or 2027-01-31T08:00:00Z")?;
    u64::try_from(time.unix_timestamp_nanos() / 1_000_000).map_err(|_| "the time is before 1970")
}

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, CliError> {
    std::fs::read(path)
        .map_err(|error| CliError::argument("the file", format!("{}: {error}", path.display())))
}

impl Bcc {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let set = op::SetBcc { account: self.address.clone(), address: self.address.clone() };
        let who = if self.none { "nobody".to_owned() } else { self.to.join(", ") };
        let account = client.send(&set, &wire::Bcc { to: self.to })?;
        context.output.done(&account, &format!("mail for {} is copied to {who}", self.address))
    }
}

impl AutoReplyCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            AutoReplyCommand::List(one) => client.call(&op::ListAutoReplies { account: one.account })?,
            AutoReplyCommand::Set(auto_reply) if auto_reply.preview => {
                let account = auto_reply.account.account.clone();
                let preview = client.send(&op::PreviewAutoReply { account }, &auto_reply.body()?)?;
                return context.output.fields(&preview, &PREVIEW);
            }
            AutoReplyCommand::Set(auto_reply) => {
                let account = auto_reply.account.account.clone();
                let name = auto_reply.name.clone();
                client.send(&op::SetAutoReply { account, name }, &auto_reply.body()?)?
            }
            AutoReplyCommand::Remove { account, name } => {
                client.call(&op::RemoveAutoReply { account: account.account, name })?
            }
        };
        context.output.list(&all.items, &AUTO_REPLIES)
    }
}

impl AutoReply {
    fn body(self) -> Result<wire::NewAutoReply, CliError> {
        let text = match (&self.text, &self.text_file) {
            (Some(text), _) => text.clone(),
            (None, Some(file)) => String::from_utf8_lossy(&read(file)?).into_owned(),
            (None, None) => String::new(),
        };
        Ok(wire::NewAutoReply {
            enabled: Some(!self.off),
            from_ms: self.from,
            until_ms: self.until,
            words: self.words,
            subject: self.subject,
            reply_to: self.reply_to,
            text,
            html: self.html,
            files: self.files,
            per_day: self.per_day,
            interval_ms: self.interval,
            max_tracked: self.max_tracked,
            forward_to: self.forward_to,
        })
    }
}

impl Sieve {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let account = self.account.account.clone();
        let name = &self.account.account;
        if self.none {
            let script = client.call(&op::RemoveSieve { account })?;
            return context.output.done(&script, &format!("Sieve script of {name} removed"));
        }
        if let Some(file) = &self.script {
            let script = client.upload(&op::SetSieve { account }, read(file)?.into())?;
            return context.output.done(&script, &format!("Sieve script of {name} installed"));
        }
        let script = client.call(&op::ShowSieve { account })?;
        if context.output.is_json() {
            return print_json(&script);
        }
        script.script.unwrap_or_default().lines().try_for_each(|line| context.output.line(line))
    }
}

impl FileCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            FileCommand::List(one) => client.call(&op::ListFiles { account: one.account })?,
            FileCommand::Add { account, file, media_type } => {
                let name =
                    file.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
                let put = op::PutFile { account: account.account, name };
                client.upload_as(&put, &media_type, read(&file)?.into())?
            }
            FileCommand::Remove { account, name } => {
                client.call(&op::DeleteFile { account: account.account, name })?
            }
        };
        context.output.list(&all.items, &FILES)
    }
}
