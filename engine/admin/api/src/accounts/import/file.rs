//! The handler for `/accounts/{account}/messages/file`, through which an owner imports an mbox file or
//! a message.
//!
//! The file is read as it arrives, by the reader of `estafette import mbox`. Memory does not depend on
//! its size, apart from the import IDs. A message that a broken connection has cut short is not stored.

use crate::accounts::messages;
use crate::http::authentication::VerifiedLogin;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::body::Body;
use axum::extract::{Request, State};
use bytes::{Buf, Bytes};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Account;
use estafette_mailbox::{AccountRef, Action, DeliveryId, MailboxName};
use estafette_mailfile::import::{self, Batch, Event, Limits, Loss, Part, SourceError, Stopped};
use estafette_mailfile::names::{Naming, SpecialMailboxes};
use estafette_mailstore::ImportedMessage;
use estafette_node::admission::{ShuttingDown, block_on};
use http_body_util::BodyExt;
use std::collections::HashSet;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;

/// How long the sender of a file may be silent.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// The most messages and remarks of one file. The reader remembers a few dozen bytes for each.
const ITEMS_MAX: usize = 500_000;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ImportFile => import_file]
}

/// Handles [`op::ImportFile`].
async fn import_file(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::BatchQuery>,
    request: Request,
) -> Result<Json<wire::ImportedFile>, ApiError> {
    let at = messages::target(&api, &account)?;
    crate::router::jmap::require_moved(&api.directory(), at.account)?;
    messages::check_headers(request.headers(), "application/octet-stream", u64::MAX)?;
    let base = Some(MailboxName::parse(&query.mailbox)?).filter(|name| !name.is_inbox());
    let naming = Naming { base, keep_names: false };
    let worker = api.file_imports.try_admit(api.peers.claimant(at.account))?;
    let body = match request.extensions().get::<VerifiedLogin>().cloned() {
        Some(login) => login.until_revoked(request.into_body()),
        None => request.into_body(),
    };
    let (mailboxes, _) = api.mail.mailboxes(at).await?;
    let known = mailboxes.iter().map(|mailbox| mailbox.name.clone()).collect();
    let mailboxes = mailboxes.into_iter().filter(|_| naming.maps_special_names());
    let special = SpecialMailboxes::new(mailboxes.map(|mailbox| (mailbox.name, mailbox.special_use)));
    let import =
        FileImport { api, caller, at, special, known, items: 0, done: wire::ImportedFile::default() };
    Ok(Json(worker.run(move || import.run(body, &naming)).await??))
}

/// Waits for `future` on this thread. Other work may use the processor meanwhile.
fn wait<T>(future: impl Future<Output = T>) -> Result<T, ShuttingDown> {
    block_on(&Handle::current(), future)
}

/// A request body for a blocking reader.
struct Upload {
    body: Body,
    piece: Bytes,
}

impl Read for Upload {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            let Some(frame) = wait(tokio::time::timeout(SILENCE_TIMEOUT, self.body.frame()))?? else {
                return Ok(0);
            };
            self.piece = frame.map_err(io::Error::other)?.into_data().unwrap_or_default();
        }
        (&mut self.piece).reader().read(buffer)
    }
}

struct FileImport {
    api: Api,
    caller: Caller,
    at: AccountRef,
    special: SpecialMailboxes,
    /// The names of the mailboxes that exist. Any other is subscribed when it gets mail.
    known: HashSet<String>,
    /// The count that [`ITEMS_MAX`] limits.
    items: usize,
    done: wire::ImportedFile,
}

impl FileImport {
    fn run(mut self, body: Body, naming: &Naming) -> Result<wire::ImportedFile, ApiError> {
        let limits = Limits {
            message_bytes: usize::try_from(self.api.message_max_bytes.value()).unwrap_or(usize::MAX),
            batch_messages: wire::batch::MESSAGES_MAX,
            batch_bytes: import::BATCH_BYTES,
        };
        let mut upload = Upload { body, piece: Bytes::new() };
        let mut failure = None;
        let read = import::read_stream(&mut upload, naming, limits, &mut |event| {
            failure = self.handle(event).err();
            if failure.is_some() { Err(Stopped) } else { Ok(()) }
        });
        let error = match (read, failure) {
            (Ok(()), None) => return Ok(self.done),
            (Err(SourceError::Format(reason)), _) => ApiError::invalid("file", "not-a-mail-file", reason),
            (_, failure) => failure.unwrap_or(ApiError::IncompleteBody),
        };
        if !matches!(error, ApiError::IncompleteBody) {
            // A browser reads the response only after it has sent the whole file.
            let _ = io::copy(&mut upload, &mut io::sink());
        }
        Err(error.with("imported", self.done.imported))
    }

    fn handle(&mut self, event: Event) -> Result<(), ApiError> {
        self.items += if let Event::Batch { batch, .. } = &event { batch.parts.len() } else { 1 };
        if self.items > ITEMS_MAX {
            let reason = format!("more than {ITEMS_MAX} messages; split the file");
            return Err(ApiError::invalid("file", "mail-file-too-long", reason));
        }
        match event {
            Event::Batch { batch, .. } => self.store(batch)?,
            Event::Skipped { loss: Loss::TooLarge, .. } => self.done.too_large += 1,
            Event::Skipped { loss: Loss::Truncated, .. } => self.done.truncated += 1,
            Event::Skipped { loss: Loss::Label, .. } => self.done.lost_labels += 1,
            Event::Skipped { loss: Loss::Unread, .. } => return Err(ApiError::IncompleteBody),
            Event::Total { .. } | Event::Note { .. } | Event::Mailbox { .. } => {}
        }
        Ok(())
    }

    fn store(&mut self, batch: Batch) -> Result<(), ApiError> {
        let mail = &self.api.mail;
        let name = self.special.target(&batch.mailbox);
        let mut all = Vec::new();
        if !mail.accepts_mail() {
            return Err(ApiError::DiskFull);
        }
        for Part { id, message } in batch.parts {
            all.push(ImportedMessage {
                id: DeliveryId { message: id, recipient: 0 },
                flags: messages::flags(message.flags.iter().map(String::as_str))?,
                date_ms: message.date_ms,
                body: message.body.into(),
            });
        }
        for one in wait(mail.import(self.at, name.clone(), all))?? {
            self.done.duplicates += u64::from(one.duplicate);
            self.done.imported += u64::from(!one.duplicate);
        }
        messages::note_import(&self.api, self.caller, self.at);
        if self.known.insert(name.to_string()) {
            wait(mail.execute(self.at, Action::Subscribe { name, subscribed: true }, Vec::new()))??;
        }
        Ok(())
    }
}
