//! Reads folders and messages, and logs in again when a message has ended the connection.
//!
//! Invariant: messages are read only from the folder that their cursor has opened. After a new login,
//! its UIDVALIDITY and MAILBOXID must be unchanged.

use super::connection::Client;
use super::response::{Response, Value};
use super::{Cursor, Folder, Listed, Survey, WINDOW_MAX, Window, fetched, repaired, status_command};
use crate::Error;
use crate::pass::Transfer;
use bytes::Bytes;
use estafette_types::{Uid, UidSet};
use std::collections::{BTreeMap, BTreeSet};
use std::io;

/// The amount by which the messages of a batch may exceed the size limit of one.
const BATCH_MORE_BYTES: u64 = 16 << 20;
/// The most runs of UIDs in a command, which keeps its line short.
const RUNS_MAX: usize = 256;
/// The most messages of a batch that may each end the connection.
const DISCONNECTS_MAX: usize = 32;
/// The items of a listing.
const LISTED: &str = "UID FLAGS RFC822.SIZE INTERNALDATE";

/// Takes a response, and returns the UID of the message that it has delivered.
type Taker<'a> = &'a mut (dyn FnMut(&Response) -> Result<Option<Uid>, Error> + Send);

/// The contents of a batch of messages.
#[derive(Default)]
pub(crate) struct Bodies {
    pub(crate) found: BTreeMap<Uid, Bytes>,
    /// An explanation for each message that the server has not sent.
    pub(crate) unreadable: Vec<String>,
}

/// A session that logs in when necessary. After an error, [`Session::disconnect`] makes it usable again.
pub(crate) struct Session<'a> {
    transfer: Transfer<'a>,
    client: Option<Client>,
    position: Position,
}

#[derive(PartialEq)]
enum Position {
    Nowhere,
    /// The commands that open a folder and list it from a UID were sent, and their responses are unread.
    Opening(Bytes, Option<u32>),
    In(Bytes),
}

impl<'a> Session<'a> {
    pub(crate) fn new(transfer: Transfer<'a>) -> Session<'a> {
        Session { transfer, client: None, position: Position::Nowhere }
    }

    pub(crate) fn disconnect(&mut self) {
        self.client = None;
        self.position = Position::Nowhere;
    }

    pub(crate) async fn log_out(self) {
        if let Some(client) = self.client {
            client.log_out().await;
        }
    }

    async fn client(&mut self) -> Result<&mut Client, Error> {
        let Transfer { importer, source, password, .. } = self.transfer;
        let client = match self.client.take() {
            Some(client) => client,
            None => {
                Client::log_in(&importer.net, source, password, importer.message_max_bytes.value()).await?
            }
        };
        Ok(self.client.insert(client))
    }

    /// Lists the folders, with the counters of those that are copied.
    #[crate::boxed]
    pub(crate) async fn survey(&mut self) -> Result<Survey, Error> {
        let source = self.transfer.source;
        self.position = Position::Nowhere;
        self.client().await?.survey(&source.folders).await
    }

    /// Reads the counters of further folders.
    pub(crate) async fn count(&mut self, folders: &mut [Folder]) -> Result<(), Error> {
        self.position = Position::Nowhere;
        self.client().await?.count(folders.iter_mut().collect()).await
    }

    /// Returns the value of a `STATUS` item for those of the folders for which the server has one.
    #[crate::boxed]
    pub(crate) async fn status_items(
        &mut self,
        folders: &[&Folder],
        item: &str,
    ) -> Result<Vec<String>, Error> {
        self.position = Position::Nowhere;
        self.client().await?.status_items(folders, item).await
    }

    /// Returns the shown names of the folders that other users may read.
    #[crate::boxed]
    pub(crate) async fn shared(&mut self, folders: &[Folder]) -> Result<Vec<String>, Error> {
        let source = self.transfer.source;
        self.position = Position::Nowhere;
        self.client().await?.shared(folders, source).await
    }

    /// Asks for the folder that will be opened next, so that the server works while mail is stored.
    pub(crate) async fn prepare(&mut self, folder: Option<&Folder>) {
        if let Some(cursor) = folder.and_then(|folder| Cursor::new(folder, 1).ok())
            && self.request(&cursor, true).await.is_err()
        {
            self.disconnect();
        }
    }

    /// Some servers report UIDNEXT only in `STATUS`.
    async fn request(&mut self, cursor: &Cursor<'_>, lists: bool) -> Result<(), Error> {
        let position = Position::Opening(cursor.folder.raw.clone(), lists.then_some(cursor.from));
        if self.position != position {
            let mut commands = vec![status_command(&cursor.folder.raw), cursor.folder.open_command()];
            if cursor.folder.needs_select {
                commands.reverse();
            }
            commands.extend(lists.then(|| cursor.list_command(LISTED)));
            self.client().await?.send(&commands).await?;
            self.position = position;
        }
        Ok(())
    }

    #[crate::boxed]
    async fn enter(&mut self, cursor: &mut Cursor<'_>, lists: bool) -> Result<(), Error> {
        self.request(cursor, lists).await?;
        self.position = Position::Nowhere;
        let mut found = BTreeMap::new();
        let mut receive = |response| {
            // A later number of messages would include mail above UIDNEXT.
            if found.is_empty() {
                cursor.note_counters(&response);
            }
            cursor.note_message(&response, &mut found);
            Ok(())
        };
        let mut rejections = self.client().await?.finish(&mut receive).await?;
        cursor.ready = (lists && rejections.pop().flatten().is_none()).then_some(found);
        if let Some(text) = rejections.into_iter().flatten().next() {
            return Err(Error::Rejected(text));
        }
        self.position = Position::In(cursor.folder.raw.clone());
        Ok(())
    }

    /// Opens a folder, to list its messages from the UID `from` on.
    pub(crate) async fn open<'f>(&mut self, folder: &'f Folder, from: u32) -> Result<Cursor<'f>, Error> {
        let mut cursor = Cursor::new(folder, from)?;
        let outcome = self.enter(&mut cursor, true).await;
        if self.failure(outcome)?.is_some() {
            self.enter(&mut cursor, false).await?;
        }
        Ok(cursor)
    }

    /// Returns the client with the cursor's folder open.
    async fn inside(&mut self, cursor: &Cursor<'_>) -> Result<&mut Client, Error> {
        if self.position != Position::In(cursor.folder.raw.clone()) {
            let mut now = Cursor::new(cursor.folder, 1)?;
            self.enter(&mut now, false).await?;
            if now.status.uid_validity != cursor.status.uid_validity || now.mailbox_id != cursor.mailbox_id {
                return Err(io::Error::other("the folder was replaced while it was read").into());
            }
        }
        self.client().await
    }

    /// Returns the text of a failure that one unreadable message may have caused.
    fn failure(&mut self, outcome: Result<(), Error>) -> Result<Option<String>, Error> {
        match outcome {
            Err(Error::Rejected(text)) => Ok(Some(text)),
            Err(Error::Connection(error)) if error.kind() != io::ErrorKind::TimedOut => {
                self.disconnect();
                Ok(Some(error.to_string()))
            }
            other => other.map(|()| None),
        }
    }

    /// Lists the next messages below UIDNEXT. The range of the last window has no upper end.
    #[crate::boxed]
    pub(crate) async fn window(&mut self, cursor: &mut Cursor<'_>) -> Result<Option<Window>, Error> {
        if cursor.is_at_end() {
            return Ok(None);
        }
        let is_listed = cursor.ready.is_some() || cursor.status.messages == 0;
        let mut found = cursor.ready.take().unwrap_or_default();
        let mut unreadable = Vec::new();
        let mut uids = BTreeSet::new();
        if !is_listed && !self.list(cursor, &mut found).await? {
            uids = self.list_uids(cursor).await?;
            found.clear();
            let mut take = |response: &Response| Ok(cursor.note_message(response, &mut found));
            unreadable = self.fetch_each(cursor, uids.clone(), LISTED, &mut take).await?;
        }
        uids.extend(found.keys().copied());
        let from = cursor.from;
        // A full window may have been cut short, and a sparse one is widened.
        (cursor.from, cursor.width) = match uids.last() {
            Some(last) if uids.len() >= WINDOW_MAX as usize => (last.value() + 1, WINDOW_MAX),
            _ if uids.len() < WINDOW_MAX as usize / 4 => (cursor.end(), cursor.width.saturating_mul(4)),
            _ => (cursor.end(), cursor.width),
        };
        cursor.listed += found.len() as u64;
        let to = if cursor.is_at_end() { u32::MAX } else { cursor.from - 1 };
        Ok(Some(Window { uids: from..=to, messages: found.into_values().collect(), unreadable }))
    }

    /// Returns whether the listing is complete. A server may have to read a message for its size.
    async fn list(&mut self, cursor: &Cursor<'_>, found: &mut BTreeMap<Uid, Listed>) -> Result<bool, Error> {
        let mut receive = |response| {
            cursor.note_message(&response, found);
            Ok(())
        };
        let outcome = self.inside(cursor).await?.run(&cursor.list_command(LISTED), &mut receive).await;
        Ok(self.failure(outcome)?.is_none())
    }

    async fn list_uids(&mut self, cursor: &Cursor<'_>) -> Result<BTreeSet<Uid>, Error> {
        let mut uids = BTreeSet::new();
        let mut receive = |response| {
            uids.extend(cursor.in_window(&response).map(|(uid, _)| uid));
            if uids.len() > WINDOW_MAX as usize {
                uids.pop_last();
            }
            Ok(())
        };
        self.inside(cursor).await?.run(&cursor.list_command("UID"), &mut receive).await?;
        Ok(uids)
    }

    /// Fetches the contents of a batch.
    #[crate::boxed]
    pub(crate) async fn bodies(&mut self, cursor: &Cursor<'_>, batch: &[&Listed]) -> Result<Bodies, Error> {
        let uids: BTreeSet<Uid> = batch.iter().map(|one| one.uid).collect();
        let mut found = BTreeMap::new();
        let mut room = self.transfer.importer.message_max_bytes.value().saturating_add(BATCH_MORE_BYTES);
        let mut take = |response: &Response| {
            if let Some((uid, items)) = fetched(response).filter(|(uid, _)| uids.contains(uid))
                && let Some(Value::Text(body)) = items.get("BODY[]")
                && (!body.is_empty() || batch.iter().any(|one| one.uid == uid && one.size == 0))
            {
                let excess = Error::Protocol("messages that are far larger than it has announced");
                room = room.checked_sub(body.len() as u64).ok_or(excess)?;
                found.insert(uid, repaired(body));
                return Ok(Some(uid));
            }
            Ok(None)
        };
        let unreadable = self.fetch_each(cursor, uids.clone(), "UID BODY.PEEK[]", &mut take).await?;
        Ok(Bodies { found, unreadable })
    }

    /// Fetches items of messages, and explains each message that the server has not sent. One unreadable
    /// message can make a server give up the command or the connection, so the first one that is missing
    /// is requested alone, and then the rest.
    async fn fetch_each(
        &mut self,
        cursor: &Cursor<'_>,
        mut rest: BTreeSet<Uid>,
        items: &str,
        take: Taker<'_>,
    ) -> Result<Vec<String>, Error> {
        let mut unreadable = Vec::new();
        let mut is_alone = false;
        let mut disconnects = 0;
        while let Some(&first) = rest.first() {
            let set: UidSet = if is_alone { UidSet::one(first) } else { rest.iter().copied().collect() };
            let run =
                |(from, to): (Uid, Uid)| if from == to { from.to_string() } else { format!("{from}:{to}") };
            let runs: Vec<String> = set.runs().take(RUNS_MAX).map(run).collect();
            let command = format!("UID FETCH {} ({items})", runs.join(","));
            let mut receive = |response| {
                if let Some(uid) = take(&response)? {
                    rest.remove(&uid);
                }
                Ok(())
            };
            let outcome = self.inside(cursor).await?.run(command.as_bytes(), &mut receive).await;
            let reason = self.failure(outcome)?.map(|text| format!(" ({text})")).unwrap_or_default();
            if is_alone && rest.remove(&first) {
                disconnects += usize::from(self.client.is_none());
                if disconnects > DISCONNECTS_MAX {
                    return Err(Error::Rejected(format!(
                        "too many failures, the last at UID {first}{reason}"
                    )));
                }
                // The message is not to blame if the server has gone.
                self.inside(cursor).await?;
                unreadable.push(format!("the old server has not sent the message with UID {first}{reason}"));
            }
            is_alone = !is_alone;
        }
        Ok(unreadable)
    }
}
