//! The messages of an account that wait to be sent: one entry for each change, in the order of the changes.
//!
//! Invariants:
//! - An entry is removed, or reduced to its deferred recipients, in the write that records their statuses.
//! - Sending an entry again has no further effect on this server, so a new leader starts from the top.
//! - An entry from a backup is never sent.

use super::imip::{Author, Letter};
use super::inbox::{Delivery, Direct};
use crate::context::{Context, OrFail, fit};
use crate::{Dav, User, digest};
use estafette_dav::itip::{self, Message, Purpose};
use estafette_dav::{Condition, Error};
use estafette_mailbox::{AccountView, DOCUMENT_MAX_BYTES, Document, DocumentEdit, REQUEST_DEDUP_WINDOW_MS};
use estafette_node::admission::yield_turn;
use estafette_record::{Decode, Encode};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use futures_util::StreamExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const OUTBOX: &str = "x/outbox";
/// The most entries of an account, and the size in bytes from which it takes no more.
const ENTRIES_MAX: u64 = 1000;
const ENTRIES_MAX_BYTES: u64 = 32 << 20;
/// How long an entry is tried, in ms. Colleagues recognise a repeated message for twice as long.
const LIFETIME_MS: u64 = REQUEST_DEDUP_WINDOW_MS / 2;
/// The bounds of the pause between attempts, in ms. Between them it is as long as the entry is old.
const RETRY_MS: (u64, u64) = (2000, 15 * 60 * 1000);
/// How long a request waits for the first attempt, so that its client reads the statuses.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
/// The most calendars into which one message is put at once.
const DELIVERIES_MAX: usize = 4;

type Statuses = BTreeMap<String, &'static str>;

/// One message with the recipients that still need it.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
struct Outgoing {
    #[n(0)] letter: Letter,
    #[n(1)] unmailed: Vec<String>,
    /// The recipients whose mail is sent, and whose calendars wait.
    #[n(2)] undelivered: Vec<String>,
    #[n(3)] still_invited: Vec<String>,
    /// Whether it only shows the answers of others.
    #[n(4)] is_refresh: bool,
    /// Whether it goes into the calendars of colleagues, and its outcome into the sender's.
    #[n(5)] has_status: bool,
    /// The position of its iCalendar text in [`Entry::texts`].
    #[n(6)] text: usize,
}

#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
struct Entry {
    #[n(0)] author: Author,
    /// The epoch of the account, which a restore changes.
    #[n(1)] epoch_ms: u64,
    #[n(2)] messages: Vec<Outgoing>,
    #[n(3)] texts: Vec<String>,
}

/// The summary of an entry is the key of its meeting, and the time of its next attempt in ms since 1970.
fn meeting_of(document: &Document) -> [u8; 16] {
    document.summary.first_chunk().copied().unwrap_or_default()
}

fn due_ms(document: &Document) -> u64 {
    u64::from_be_bytes(document.summary.last_chunk().copied().unwrap_or_default())
}

impl Entry {
    fn stored(&self, meeting: [u8; 16], due_ms: u64) -> (Document, Vec<u8>) {
        let content = estafette_record::encode(self);
        let summary = [&meeting[..], &due_ms.to_be_bytes()].concat();
        let tag = digest(&[&digest(&content)[..], &summary].concat());
        (Document { tag, key: self.author.id, summary, ..Document::default() }, content)
    }
}

pub(super) fn has_entries(view: &AccountView) -> bool {
    view.collection(OUTBOX).is_ok_and(|row| row.is_some_and(|row| row.documents > 0))
}

impl Context {
    /// The edits that queue the messages of `sender` about the meeting with this key.
    pub(super) fn enqueue(
        &mut self,
        sender: AccountId,
        meeting: [u8; 16],
        messages: Vec<Message>,
    ) -> Result<Vec<DocumentEdit>, Error> {
        if messages.is_empty() {
            return Ok(Vec::new());
        }
        let row = self.view.collection(OUTBOX).or_fail()?.unwrap_or_default();
        if row.documents >= ENTRIES_MAX || row.bytes >= ENTRIES_MAX_BYTES {
            return Err(Error::http(503, "too many invitations are waiting to be sent; try again later"));
        }
        let mut texts = Vec::new();
        let mut positions = BTreeMap::new();
        let outgoing = |mut message: Message| {
            let text = *positions.entry(Arc::clone(&message.text)).or_insert_with(|| {
                texts.push(message.text.to_string());
                texts.len() - 1
            });
            let to = std::mem::take(&mut message.to);
            let still_invited = std::mem::take(&mut message.still_invited);
            let is_refresh = message.purpose == Purpose::Refresh;
            let has_status = message.purpose.has_status();
            let (unmailed, undelivered) = if is_refresh { (Vec::new(), to) } else { (to, Vec::new()) };
            Outgoing {
                letter: Letter::of(&message),
                unmailed,
                undelivered,
                still_invited,
                is_refresh,
                has_status,
                text,
            }
        };
        let name = format!("{:020}", row.change);
        // The leader gives up on an entry by this time, so a wrong clock of this node must not set it.
        let time_ms = self.dav.mail.peers().estimated_time_ms();
        let id = digest(format!("{} {name} {time_ms} {meeting:?}", self.account.id).as_bytes());
        let author = Author { account: sender, client: self.user.client, time_ms, id };
        let messages = messages.into_iter().map(outgoing).collect();
        let (document, content) =
            Entry { author, epoch_ms: self.view.row().epoch_ms, messages, texts }.stored(meeting, 0);
        if content.len() > DOCUMENT_MAX_BYTES {
            return Err(Condition::ATTENDEES.failed("the invitations are too large; remove the attachments"));
        }
        self.queued = Some(name.clone());
        self.append((OUTBOX, u64::MAX), name, document, content)
    }

    /// Reads an entry, unless it is gone. Its content is `None` if it is unreadable.
    fn entry(&self, name: &str) -> Result<Option<(Document, Option<Entry>)>, Error> {
        let Some(document) = self.view.document(OUTBOX, name).or_fail()? else { return Ok(None) };
        let content = self.view.document_content(OUTBOX, &document).or_fail()?;
        Ok(Some((document, estafette_record::decode(&content).ok())))
    }

    /// Records the outcome of an attempt, unless another leader has done so. `rest` is tried again.
    fn conclude(
        &mut self,
        (name, old): (&str, &Document),
        rest: Option<&Entry>,
        statuses: &Statuses,
    ) -> Result<(), Error> {
        if self.view.document(OUTBOX, name).or_fail()?.is_none_or(|present| present.tag != old.tag) {
            return Ok(());
        }
        let mut edits = match rest {
            None => vec![DocumentEdit::Delete {
                collection: OUTBOX.to_owned(),
                name: name.to_owned(),
                expected: old.tag,
            }],
            Some(rest) => {
                let pause = now_ms().saturating_sub(rest.author.time_ms).clamp(RETRY_MS.0, RETRY_MS.1);
                let (document, content) = rest.stored(meeting_of(old), now_ms() + pause);
                self.append((OUTBOX, u64::MAX), name.to_owned(), document, content)?
            }
        };
        // A meeting is in two calendars while a client moves it.
        for mut stored in self.find_uid(&meeting_of(old))?.into_iter().take(2) {
            if itip::record(&mut stored.calendar, statuses) {
                let more = stored.replace(stored.calendar.root().to_string(), true)?;
                // The entry must be concluded even if a large meeting then keeps its pending statuses.
                if fit(edits.iter().chain(&more)) {
                    edits.extend(more);
                }
            }
        }
        self.commit(edits, false)
    }
}

impl Dav {
    /// Waits until the first attempt of an entry has ended, but no longer than [`WAIT_TIMEOUT`].
    pub(crate) async fn await_attempt(&self, account: AccountId, name: &str) {
        let watch = self.mail.watch_documents(account);
        let is_waiting = || {
            let view = self.mail.account_view(self.mail.account_ref(account)?).ok()?;
            view.document(OUTBOX, name).ok()?.filter(|entry| due_ms(entry) == 0)
        };
        let wait = async { while is_waiting().is_some() && watch.changed().await {} };
        let _ = tokio::time::timeout(WAIT_TIMEOUT, wait).await;
    }

    /// Makes one attempt for each entry that is due, and for the other entries of its meeting. Returns when
    /// the next one is due, in ms since 1970, as far as that is known without reading the outbox again.
    pub(super) async fn send_due(self: &Arc<Self>, account: AccountId) -> Result<Option<u64>, Error> {
        let user = User::server(account);
        let entries =
            self.in_account(user.into(), |context| context.view.documents(OUTBOX).or_fail()).await?;
        let due = entries.iter().filter(|(_, entry)| due_ms(entry) <= now_ms());
        // Each meeting has the recipients that must wait, because an earlier message to them is deferred.
        let mut meetings: BTreeMap<_, BTreeSet<String>> =
            due.map(|(_, entry)| (meeting_of(entry), BTreeSet::new())).collect();
        let later = entries.iter().filter(|(_, entry)| !meetings.contains_key(&meeting_of(entry)));
        let next = later.map(|(_, entry)| due_ms(entry)).min();
        for (name, head) in entries {
            let Some(blocked) = meetings.get_mut(&meeting_of(&head)) else { continue };
            let claimant = self.mail.peers().claimant(account);
            let size = head.size.try_into().unwrap_or(usize::MAX);
            let _memory = self.invitations.acquire_many(claimant, size).await;
            let read = move |context: &mut Context| {
                fail::fail_point!("scheduling::before_sending");
                Ok((context.entry(&name)?, context.view.row().epoch_ms, name))
            };
            let (Some((document, entry)), epoch_ms, name) = self.in_account(user.into(), read).await? else {
                continue;
            };
            let (rest, statuses) = match entry {
                Some(entry) => self.attempt(entry, epoch_ms, blocked).await,
                None => Default::default(),
            };
            let conclude = move |context: &mut Context| {
                fail::fail_point!("scheduling::after_sending");
                context.retrying(|context| context.conclude((&name, &document), rest.as_ref(), &statuses))
            };
            self.in_account(user.into(), conclude).await?;
        }
        Ok(next)
    }

    /// Returns what is left of an entry, and the statuses of the recipients that are done.
    async fn attempt(
        self: &Arc<Self>,
        mut entry: Entry,
        epoch_ms: u64,
        blocked: &mut BTreeSet<String>,
    ) -> (Option<Entry>, Statuses) {
        let end_ms = entry.author.time_ms.saturating_add(LIFETIME_MS);
        let is_old = self.mail.peers().confirmed_time_ms().is_some_and(|now_ms| now_ms > end_ms);
        let is_over = entry.epoch_ms != epoch_ms || is_old;
        let mut statuses = Statuses::new();
        for message in &mut entry.messages {
            let mut outcomes = Statuses::new();
            if is_over {
                outcomes.extend(message.undelivered.drain(..).map(|to| (to, itip::SENT)));
                outcomes.extend(message.unmailed.drain(..).map(|to| (to, itip::DEFERRED)));
            } else {
                let text = entry.texts.get(message.text).map_or("", String::as_str);
                self.mail_message(&entry.author, (message, text), blocked, &mut outcomes).await;
                self.deliver_message(&entry.author, (message, text), blocked, &mut outcomes).await;
                blocked.extend(message.unmailed.iter().chain(&message.undelivered).cloned());
            }
            statuses.extend(outcomes.into_iter().filter(|_| message.has_status));
        }
        entry.messages.retain(|message| !(message.unmailed.is_empty() && message.undelivered.is_empty()));
        statuses.retain(|to, _| !blocked.contains(to));
        (Some(entry).filter(|entry| !entry.messages.is_empty()), statuses)
    }

    async fn mail_message(
        &self,
        author: &Author,
        (message, text): (&mut Outgoing, &str),
        blocked: &BTreeSet<String>,
        outcomes: &mut Statuses,
    ) {
        let person = self.person(author.account);
        let open: Vec<_> = message.unmailed.extract_if(.., |to| !blocked.contains(to)).collect();
        // Colleagues do not wait for the limits on mail to the outside.
        let (inside, outside): (Vec<_>, Vec<_>) = open.into_iter().partition(|to| {
            yield_turn();
            !person.colleagues_at(to).is_empty()
        });
        // Nobody reads the mail of a room, which would fill its quota.
        let (rooms, inside): (Vec<_>, Vec<_>) = inside.into_iter().partition(|to| {
            yield_turn();
            message.has_status && person.reaches_only_a_room(to)
        });
        let mut inside = message.letter.send(self, author, text, &inside).await;
        for room in rooms {
            let status = message.letter.try_out(self, author, &room).await;
            inside.push((room, status));
        }
        let outside = message.letter.send(self, author, text, &outside).await;
        for (statuses, is_inside) in [(inside, true), (outside, false)] {
            for (to, status) in statuses {
                match status {
                    itip::DEFERRED => message.unmailed.push(to),
                    itip::SENT if is_inside && message.has_status => message.undelivered.push(to),
                    _ => drop(outcomes.insert(to, status)),
                }
            }
        }
    }

    /// Puts a message into the calendars of the colleagues that its recipients reach.
    async fn deliver_message(
        self: &Arc<Self>,
        author: &Author,
        (message, text): (&mut Outgoing, &str),
        blocked: &BTreeSet<String>,
        outcomes: &mut Statuses,
    ) {
        let person = self.person(author.account);
        let open: Vec<_> = message.undelivered.extract_if(.., |to| !blocked.contains(to)).collect();
        if open.is_empty() {
            return;
        }
        let mut spared = BTreeSet::new();
        for to in &message.still_invited {
            yield_turn();
            spared.extend(person.colleagues_at(to));
        }
        // An account gets one copy, under the first address that reaches it.
        let mut recipients = BTreeMap::<AccountId, &String>::new();
        let mut accounts_of_each = Vec::new();
        for to in &open {
            yield_turn();
            let accounts = person.recipients_at(to);
            for account in accounts.iter().filter(|account| !spared.contains(*account)) {
                recipients.entry(*account).or_insert(to);
            }
            accounts_of_each.push(accounts);
        }
        let letter = &message.letter;
        let id = author.id_for(&[text]);
        let mut deliveries = Vec::new();
        for (account, to) in recipients {
            let to = to.clone();
            let direct = Some(Direct { id, sender: author.account, to, is_refresh: message.is_refresh });
            let dav = Arc::clone(self);
            deliveries.push(async move {
                let delivery = Delivery { author: letter.from.clone(), text: text.to_owned(), direct };
                (account, dav.deliver(account, delivery).await)
            });
        }
        let results: BTreeMap<_, _> =
            futures_util::stream::iter(deliveries).buffer_unordered(DELIVERIES_MAX).collect().await;
        let mut deferred = Vec::new();
        for (to, accounts) in open.iter().zip(accounts_of_each) {
            yield_turn();
            let reached: Vec<_> =
                accounts.iter().filter_map(|account| results.get(account).copied()).collect();
            if reached.contains(&itip::DEFERRED) {
                deferred.push(to.clone());
            } else {
                outcomes.insert(
                    to.clone(),
                    if reached.contains(&itip::DELIVERED) { itip::DELIVERED } else { itip::SENT },
                );
            }
        }
        message.undelivered.extend(deferred);
    }
}
