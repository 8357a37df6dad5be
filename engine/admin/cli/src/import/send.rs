//! Sends import batches and summarizes the results.

use crate::client::Client;
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailfile::import::{Batch, Part};
use estafette_mailfile::names::SpecialMailboxes;
use estafette_types::MailboxName;
use serde::Serialize;
use std::collections::BTreeMap;

/// The error codes that concern only one message, after which the import continues.
const PER_MESSAGE_ERRORS: [&str; 5] =
    ["too-large", "invalid-batch", "invalid-flag", "invalid-import-id", "mailbox-full"];

/// The result of an import, which is also its JSON output.
#[derive(Debug, Default, Serialize)]
pub(super) struct Summary {
    pub(super) imported: u64,
    pub(super) duplicates: u64,
    pub(super) skipped: u64,
    /// Every message or folder that was skipped or is damaged; `skipped` is their number.
    problems: Vec<Remark>,
    /// Omissions and changes that are no failure.
    notes: Vec<Remark>,
    /// The number of imported messages for each mailbox that was sent any.
    mailboxes: BTreeMap<String, u64>,
}

/// A place in the source, and what happened to it.
#[derive(Debug, Serialize)]
struct Remark {
    what: String,
    reason: String,
}

impl Summary {
    pub(super) fn skip(&mut self, what: String, reason: String) {
        self.skipped += 1;
        self.problems.push(Remark { what, reason });
    }

    pub(super) fn note(&mut self, what: String, reason: String) {
        self.notes.push(Remark { what, reason });
    }

    pub(super) fn print(&self, context: &Context) -> Result<(), CliError> {
        for (label, remarks) in [("note", &self.notes), ("skipped", &self.problems)] {
            for Remark { what, reason } in remarks {
                context.output.line(&format!("{label}: {what}: {reason}"))?;
            }
        }
        let sentence = format!(
            "{} messages imported into {} mailboxes; {} were duplicates",
            self.imported,
            self.mailboxes.len(),
            self.duplicates
        );
        context.output.done(self, &sentence)
    }
}

/// Encodes the body of a batch request.
fn encode(parts: &[Part]) -> Vec<u8> {
    let mut body = Vec::new();
    for Part { id, message } in parts {
        body.extend(wire::batch::header_line(&wire::BatchHeader {
            id: hex::encode(id),
            flags: message.flags.clone(),
            date_ms: message.date_ms,
            size: message.body.len() as u64,
            uid: None,
            unique_id: None,
        }));
        body.extend_from_slice(&message.body);
    }
    body
}

/// Sends batches to one account.
pub(super) struct Sender<'a> {
    client: &'a mut Client,
    account: &'a str,
    special: SpecialMailboxes,
    pub(super) summary: Summary,
}

impl<'a> Sender<'a> {
    /// With `follow_special_use`, mail for `Sent` goes to the mailbox with the attribute `\Sent`,
    /// whatever the user has called it, and likewise for the other attributes.
    pub(super) fn new(
        client: &'a mut Client,
        account: &'a str,
        follow_special_use: bool,
    ) -> Result<Sender<'a>, CliError> {
        let list = client.call(&op::ListMailboxes { account: account.to_owned() })?;
        let mailboxes = list.items.into_iter().filter(|_| follow_special_use);
        let special = SpecialMailboxes::new(mailboxes.map(|mailbox| (mailbox.name, mailbox.special_use)));
        Ok(Sender { client, account, special, summary: Summary::default() })
    }

    /// Creates a mailbox, unless it exists.
    pub(super) fn create(&mut self, mailbox: &MailboxName, subscribe: bool) -> Result<(), CliError> {
        let request = wire::NewMailbox { name: self.special.target(mailbox).to_string(), subscribe };
        match self.client.send(&op::CreateMailbox { account: self.account.to_owned() }, &request) {
            Ok(_) => Ok(()),
            Err(error) => Err(self.stop(format!("the mailbox {}", request.name), error)),
        }
    }

    /// Records the place at which an error ends the import.
    fn stop(&mut self, what: String, error: CliError) -> CliError {
        self.summary.skip(what, format!("{error}; the import stopped here, so run it again for the rest"));
        error
    }

    /// Sends a batch. If the server rejects it, its messages are retried one by one to isolate the
    /// cause. Fails only with an error that would also affect the following messages.
    pub(super) fn send(&mut self, batch: Batch) -> Result<(), CliError> {
        let refused = match self.post(&batch.mailbox, &batch.parts) {
            Err(error @ CliError::Refused { .. }) => error,
            Err(error) => {
                let first = batch.parts.first().map(|part| part.message.place.clone());
                return Err(self.stop(first.unwrap_or_default(), error));
            }
            Ok(()) => return Ok(()),
        };
        if let [part] = batch.parts.as_slice() {
            return self.skip_or_fail(refused, part);
        }
        for part in &batch.parts {
            if let Err(error) = self.post(&batch.mailbox, std::slice::from_ref(part)) {
                self.skip_or_fail(error, part)?;
            }
        }
        Ok(())
    }

    /// Records an error that concerns only this message, and returns any other error.
    fn skip_or_fail(&mut self, error: CliError, part: &Part) -> Result<(), CliError> {
        match error {
            CliError::Refused { code, message } if PER_MESSAGE_ERRORS.contains(&code.as_str()) => {
                self.summary.skip(part.message.place.clone(), message);
                Ok(())
            }
            error => Err(self.stop(part.message.place.clone(), error)),
        }
    }

    fn post(&mut self, mailbox: &MailboxName, parts: &[Part]) -> Result<(), CliError> {
        let query = wire::BatchQuery { mailbox: self.special.target(mailbox).to_string() };
        let operation = op::ImportBatch { account: self.account.to_owned() };
        let response = self.client.upload_with_query(&operation, &query, encode(parts).into())?;
        let of_mailbox = self.summary.mailboxes.entry(query.mailbox).or_insert(0);
        for item in response.items {
            if item.duplicate {
                self.summary.duplicates += 1;
            } else {
                self.summary.imported += 1;
                *of_mailbox += 1;
            }
        }
        Ok(())
    }
}
