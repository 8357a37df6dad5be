//! Sends import batches and summarizes the results.

use super::batch::{Batch, Part, encode};
use crate::client::{Client, escape, with_query};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_types::MailboxName;
use hyper::Method;
use serde::Serialize;
use std::collections::BTreeMap;

/// The maximum number of skipped items that are listed individually.
const PROBLEMS_MAX: usize = 100;
/// The error codes that concern only one message, after which the import continues.
const PER_MESSAGE_ERRORS: [&str; 3] = ["too-large", "invalid-value", "mailbox-full"];

/// The result of an import, which is also its JSON output.
#[derive(Debug, Default, Serialize)]
pub(super) struct Summary {
    pub(super) imported: u64,
    pub(super) duplicates: u64,
    pub(super) skipped: u64,
    problems: Vec<Problem>,
    mailboxes: BTreeMap<String, u64>,
}

/// A message or folder that was skipped.
#[derive(Debug, Serialize)]
struct Problem {
    what: String,
    reason: String,
}

impl Summary {
    pub(super) fn skip(&mut self, what: String, reason: String) {
        self.skipped += 1;
        if self.problems.len() < PROBLEMS_MAX {
            self.problems.push(Problem { what, reason });
        }
    }

    pub(super) fn print(&self, context: &Context) -> Result<(), CliError> {
        let sentence = format!(
            "{} messages imported into {} mailboxes; {} were duplicates",
            self.imported,
            self.mailboxes.len(),
            self.duplicates
        );
        context.output.done(self, &sentence)?;
        for Problem { what, reason } in &self.problems {
            context.output.line(&format!("skipped: {what}: {reason}"))?;
        }
        Ok(())
    }
}

/// Sends batches to one account.
pub(super) struct Sender<'a> {
    client: &'a mut Client,
    path: String,
    pub(super) summary: Summary,
}

impl<'a> Sender<'a> {
    pub(super) fn new(client: &'a mut Client, account: &str) -> Sender<'a> {
        let path = format!("/accounts/{}/messages/batch", escape(account));
        Sender { client, path, summary: Summary::default() }
    }

    /// Sends a batch. If the server rejects it, its messages are retried one by one to isolate the
    /// cause. Fails only with an error that would also affect the following messages.
    pub(super) async fn send(&mut self, batch: Batch) -> Result<(), CliError> {
        let refused = match self.post(&batch.mailbox, &batch.parts).await {
            Err(error @ CliError::Refused { .. }) => error,
            other => return other,
        };
        if let [part] = batch.parts.as_slice() {
            return self.skip_or_fail(refused, part);
        }
        for part in &batch.parts {
            if let Err(error) = self.post(&batch.mailbox, std::slice::from_ref(part)).await {
                self.skip_or_fail(error, part)?;
            }
        }
        Ok(())
    }

    /// Records an error that concerns only this message, and returns any other error.
    fn skip_or_fail(&mut self, error: CliError, part: &Part) -> Result<(), CliError> {
        match error {
            CliError::Refused { code, message } if PER_MESSAGE_ERRORS.contains(&code.as_str()) => {
                self.summary.skip(part.place.clone(), message);
                Ok(())
            }
            error => Err(error),
        }
    }

    async fn post(&mut self, mailbox: &MailboxName, parts: &[Part]) -> Result<(), CliError> {
        let path = with_query(&self.path, &wire::BatchQuery { mailbox: mailbox.to_string() })?;
        let response: wire::ImportedBatch =
            self.client.send(Method::POST, &path, wire::batch::MEDIA_TYPE, encode(parts)).await?;
        let of_mailbox = self.summary.mailboxes.entry(mailbox.to_string()).or_insert(0);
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
