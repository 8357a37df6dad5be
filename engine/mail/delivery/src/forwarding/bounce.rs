//! Handles the mail that another server sends to the SRS address of a forwarded copy.
//!
//! Invariant: such mail reveals the destination, so it never reaches the original sender. That sender
//! gets at most a notice of ours, which quotes only a Message-ID.

use super::failure::Failure;
use super::owning_account;
use super::token::{TOKEN_HEADER, Token};
use crate::accept::fault;
use crate::compose::header_address;
use crate::generated::{Composer, Mail, Part, language_at, quotable_id, translate};
use crate::plan::Plan;
use crate::{Acceptor, Author, Incoming, Place, Problem, srs};
use estafette_directory::{MailboxTarget, Targets, View};
use estafette_mime::{Kind, Structure, decode_text, field_values, fields, unfolded};
use estafette_queue::{EntryId, Fallback};
use estafette_types::{Address, ForwardPath, Recipient};

/// The number of bytes of a bounce that are read.
const READ_MAX_BYTES: u64 = 256 * 1024;
/// The most instances of one field that are read.
const FIELDS_MAX: usize = 30;
/// The most characters that are kept of a field.
const VALUE_MAX_CHARS: usize = 900;
/// The beginnings of the subjects of delay warnings, in lower case. These return the header too.
const DELAY_SUBJECTS: [&str; 4] =
    ["warning", "delayed", "delivery delayed", "delivery status notification (delay)"];

/// The facts in a message to an SRS address. Many bounces are prose, so fields may be in any part.
#[derive(Debug)]
pub struct Bounce {
    /// False for a delay warning, a delivery report or an auto-reply.
    is_failure: bool,
    tokens: Vec<String>,
    envelope_id: String,
    /// The Message-ID of the returned message.
    message_id: String,
    recipient: String,
    reply: String,
}

impl Bounce {
    /// Reads the beginning of a message.
    pub fn parse(message: &[u8]) -> Bounce {
        // The original sender chose the text after the token.
        let start = starts(message, TOKEN_HEADER).next().unwrap_or(message.len());
        let (report, returned) = message.split_at_checked(start).unwrap_or_default();
        let first =
            |header: &[u8], name: &str| field_values(header, name).next().map(line).unwrap_or_default();
        let from = first(message, "From").to_lowercase();
        let actions = values(report, "Action");
        let subject = first(message, "Subject").to_lowercase();
        let decoded = decoded_parts(message);
        let mut tokens = values(returned, TOKEN_HEADER);
        tokens.extend(values(decoded.as_bytes(), TOKEN_HEADER));
        let is_failure = match actions.is_empty() {
            true if DELAY_SUBJECTS.iter().any(|start| subject.starts_with(start)) => false,
            true => !tokens.is_empty() || srs::BOUNCE_SENDERS.iter().any(|name| from.contains(name)),
            false => actions.iter().any(|action| action.to_lowercase().starts_with("fail")),
        };
        let typed = |name: &str| Some(values(report, name).first()?.split_once(';')?.1.trim().to_owned());
        Bounce {
            is_failure,
            tokens,
            envelope_id: values(report, "Original-Envelope-Id").into_iter().next().unwrap_or_default(),
            message_id: first(returned, "Message-ID"),
            recipient: typed("Final-Recipient").unwrap_or_else(|| from.replace(['<', '>'], "")),
            reply: typed("Diagnostic-Code").unwrap_or_default(),
        }
    }

    /// Returns the token in the returned header, or else the token in the envelope ID. A sender can
    /// copy the token of its own forward into a message, so all valid ones must agree.
    fn token(&self, directory: &View, sender: &Address) -> Option<Token> {
        let short = Token::of_envelope_id(directory, sender, &self.envelope_id);
        let mut valid = self.tokens.iter().filter_map(|token| Token::of_header(directory, sender, token));
        let header = valid.next().filter(|first| {
            self.tokens.len() < FIELDS_MAX
                && valid.all(|other| other.owners == first.owners)
                && short.as_ref().is_none_or(|short| first.owners.starts_with(&short.owners))
        });
        header.or(short)
    }
}

/// Joins the texts of all parts, because a transfer encoding breaks or hides the line of a token.
fn decoded_parts(message: &[u8]) -> String {
    let structure = Structure::without_envelopes([message]);
    let mut text = String::new();
    let at = |offset| usize::try_from(offset).unwrap_or(usize::MAX);
    for part in
        structure.parts().iter().filter(|part| part.kind != Kind::Multipart && part.kind != Kind::Message)
    {
        let body = message.get(at(part.body_start)..at(part.body_end));
        text.push_str(&decode_text(part, body, message.len()).text);
        text.push_str("\r\n");
    }
    text
}

/// Returns the offsets of the lines that begin a field called `name`.
fn starts(text: &[u8], name: &str) -> impl Iterator<Item = usize> {
    let prefix = format!("{name}:");
    let lines = std::iter::once(0).chain(memchr::memchr_iter(b'\n', text).map(|at| at + 1));
    lines.filter(move |at| {
        text.get(*at..*at + prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix.as_bytes()))
    })
}

fn values(text: &[u8], name: &str) -> Vec<String> {
    starts(text, name)
        .take(FIELDS_MAX)
        .filter_map(|at| Some(line(fields(text.get(at..)?).next()?.value())))
        .collect()
}

fn line(value: &[u8]) -> String {
    let text: String =
        String::from_utf8_lossy(&unfolded(value)).trim().chars().take(VALUE_MAX_CHARS).collect();
    text.replace(char::is_control, " ")
}

impl Acceptor {
    /// Plans the delivery to the recipient at `index`, an SRS address that stands for `sender`.
    pub(crate) async fn take_bounce(
        &self,
        incoming: &Incoming,
        (index, recipient): (usize, &Recipient),
        sender: &Address,
        plan: &mut Plan,
    ) -> Result<(), Problem> {
        if !srs::is_bounce_sender(&incoming.envelope.reverse_path) {
            return Err(Problem::Rejected("SRS addresses accept only bounces".to_owned()));
        }
        let start = incoming.body.read(0..incoming.body.len().min(READ_MAX_BYTES));
        let bounce = Bounce::parse(&start.map_err(|error| fault(error.into()))?.concat());
        if !bounce.is_failure {
            return Ok(());
        }
        let token = bounce.token(self.directory(), sender);
        let id = incoming.id.derived("bounce", &[incoming.part, u32::try_from(index).unwrap_or(u32::MAX)]);
        for (owner, fallback) in token.as_ref().map(|token| token.owners.clone()).unwrap_or_default() {
            let account = owning_account(&self.directory().read(), owner);
            let Some(at) = account.and_then(|account| self.locator().of(account)) else { continue };
            if fallback == Fallback::Keep {
                let mailbox =
                    MailboxTarget { account: at.account, shard: at.shard, detail: None, is_bcc: false };
                let targets = Targets { mailboxes: vec![mailbox], ..Targets::default() };
                let scripts = plan.sieve_pending.len();
                plan.place(index, recipient, &targets, &self.directory().read(), false);
                // The owner's script would redirect the bounce to the address that has failed.
                plan.sieve_pending.truncate(scripts);
            } else {
                let replies = vec![(bounce.recipient.clone(), bounce.reply.clone())];
                let failure = Failure {
                    id: id.derived("forward", &[]),
                    sender: sender.to_string(),
                    kept: None,
                    replies,
                };
                self.report_failed_forward(at.account, failure).await.map_err(fault)?;
            }
            metrics::counter!("estafette_failed_forwards_total").increment(1);
        }
        let forwarder = token.as_ref().and_then(|token| Some(token.owners.first()?.0));
        let charged_to = {
            let directory = self.directory().read();
            let of_forwarder =
                forwarder.and_then(|one| one.domain.or_else(|| directory.account(one.account?)?.domain));
            // Without a token, the SRS address names the domain that has forwarded the message.
            of_forwarder.or_else(|| match &recipient.path {
                ForwardPath::Address(to) => directory.domain_named(&to.domain).map(|domain| domain.id),
                ForwardPath::Postmaster => None,
            })
        };
        let (tells_sender, written_to) =
            token.map_or((true, None), |token| (token.tells_sender, token.written_to));
        let shard = self.directory().read().shards().first().copied();
        let Some(shard) = shard.filter(|_| incoming.place == Place::Inbox && tells_sender) else {
            return Ok(());
        };
        let mail = self.late_dsn(id, sender, written_to, &bounce.message_id);
        let dsn = Incoming::generated(id, shard, Author::Nobody, mail).caused_by(incoming.id.0);
        self.accept(Incoming { charged_to, ..dsn })
            .await
            .problem()
            .filter(Problem::is_transient)
            .map_or(Ok(()), Err)
    }

    /// Composes a DSN (RFC 3464), or a plain notice if the address that was written to is unknown.
    fn late_dsn(&self, id: EntryId, sender: &Address, written_to: Option<Address>, message_id: &str) -> Mail {
        let host = self.hostname().map_or_else(|| "localhost".to_owned(), |name| name.to_ascii());
        let language = language_at(&self.directory().read(), sender);
        let words = |id: &str| translate(&language, id, &[("host", host.as_str())]);
        let composer = Composer::new(
            &format!("{id}@{host}"),
            estafette_storage::now_ms(),
            &words("dsn-subject-failure"),
        )
        .address("From", "Mail Delivery System", &format!("postmaster@{host}"))
        .address("To", "", &header_address(sender));
        let to = ForwardPath::Address(sender.clone());
        let Some(address) = written_to.as_ref().map(header_address) else {
            let text = ["dsn-greeting", "dsn-forward-unknown"].map(words).join("\n\n");
            return composer.auto_replied("").with_envelope(to, Part::unencoded_text(&text));
        };
        let [greeting, intro, cause] = ["dsn-greeting", "dsn-intro-failure", "dsn-forward-failed"].map(words);
        let status = format!(
            "Reporting-MTA: dns; {host}\r\n\r\nFinal-Recipient: rfc822; {address}\r\nAction: failed\r\nStatus: 5.4.0\r\n"
        );
        let mut parts = vec![
            Part::unencoded_text(&format!("{greeting}\n\n{intro}\n\n<{address}>:\n{cause}")),
            Part::unencoded("message/delivery-status", vec![status.into()]),
        ];
        let header = quotable_id(message_id).map(|id| format!("Message-ID: {id}\r\n"));
        parts.extend(header.map(|header| Part::unencoded("text/rfc822-headers", vec![header.into()])));
        let report = Part::multipart("multipart/report; report-type=delivery-status", parts);
        composer.auto_replied(message_id).with_envelope(to, report)
    }
}
