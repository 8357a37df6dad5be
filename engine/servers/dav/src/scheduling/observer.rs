//! Finds the scheduling messages that arrive by mail.
//!
//! A message counts only if its From address is authenticated, and if the filter has found nothing against
//! it. It is applied after the delivery and is not retried; the mail itself stays in the mailbox in any case.

use super::imip::ID_PREFIX;
use super::inbox::Delivery;
use crate::Dav;
use estafette_dav::itip::{self, Incoming};
use estafette_dav::repair;
use estafette_mime::{Structure, decode_body, field_values};
use estafette_node::Peers;
use estafette_node::admission::{Claimant, Permit, Pool};
use estafette_node::job::{Done, Job, Jobs};
use estafette_smtp_server::DeliveryObserver;
use estafette_storage::NewBlob;
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Notify;

/// The maximum size of a mail that is searched.
const MAIL_MAX_BYTES: usize = 1 << 20;

/// The usual spellings of the media type, by which nearly all mail is passed over without parsing.
const MARKS: [&[u8]; 3] = [b"ext/calendar", b"EXT/CALENDAR", b"ext/Calendar"];
const MARK_BYTES: usize = 12;
/// The most accounts in which one message is applied.
const ACCOUNTS_MAX: usize = 100;

fn may_have_calendar(pieces: &[bytes::Bytes]) -> bool {
    let has_mark = |text: &[u8]| MARKS.iter().any(|mark| memchr::memmem::find(text, mark).is_some());
    let mut seam = Vec::new();
    pieces.iter().any(|piece| {
        seam.extend(piece.iter().take(MARK_BYTES));
        let is_found = has_mark(&seam) || has_mark(piece);
        if let Some(tail) = piece.last_chunk::<MARK_BYTES>() {
            seam = tail.to_vec();
        }
        is_found
    })
}

/// A scheduling message in a mail.
struct Found {
    /// The only From address.
    author: String,
    text: String,
    /// Whether its Message-ID is like those that this server gives to scheduling messages.
    is_generated: bool,
}

/// Finds a reply, or a message of an organizer. Attached messages are not searched.
fn find(message: &[u8]) -> Option<Found> {
    let structure = Structure::of([message]);
    let slice = |range: std::ops::Range<u64>| {
        message.get(usize::try_from(range.start).ok()?..usize::try_from(range.end).ok()?)
    };
    let header = slice(structure.root()?.part().header_range())?;
    let mut authors = BTreeSet::new();
    for value in field_values(header, "From") {
        authors.extend(estafette_message::originators(value)?.iter().map(|address| address.to_lowercase()));
    }
    let author = authors.pop_first().filter(|_| authors.is_empty())?;
    let is_generated = field_values(header, "Message-ID")
        .any(|id| id.trim_ascii().strip_prefix(b"<").is_some_and(|id| id.starts_with(ID_PREFIX.as_bytes())));
    let mut open = vec![structure.root()?];
    while let Some(next) = open.pop() {
        let part = next.part();
        if part.media_type.eq_ignore_ascii_case(b"multipart") {
            open.extend(next.children());
        } else if part.media_type.eq_ignore_ascii_case(b"text")
            && part.subtype.eq_ignore_ascii_case(b"calendar")
        {
            let bytes = decode_body(part.encoding.as_deref(), [slice(part.body_range())?], MAIL_MAX_BYTES);
            let charset = part.parameter("charset").map(|label| String::from_utf8_lossy(label).into_owned());
            let text = repair::calendar(&bytes, charset.as_deref());
            if let Some(message) = Incoming::parse(&text) {
                let is_authorized =
                    message.is_reply() || itip::organizer(message.calendar()).as_ref() == Some(&author);
                return is_authorized.then_some(Found { author, text, is_generated });
            }
        }
    }
    None
}

impl Dav {
    /// Whether the author's outbox delivers its messages to this account, in their order.
    fn has_direct_route(&self, author: &str, account: AccountId) -> bool {
        let person = self.person(account);
        person.colleague_at(author).is_some() || !person.colleagues_at(author).is_empty()
    }
}

/// A delivered mail that may hold a scheduling message.
struct Arrival {
    /// Its place in the pool, which bounds the number of waiting mails.
    permit: Permit,
    /// The share of the first recipient.
    claimant: Claimant,
    pieces: Vec<bytes::Bytes>,
    /// The authenticated From address; `None` for a submission.
    authenticated: Option<String>,
    accounts: BTreeSet<AccountId>,
}

/// Carries mail with calendar data from the SMTP server to the DAV server, which is built on the former.
pub struct CalendarMail {
    peers: Arc<Peers>,
    places: Pool,
    waiting: Mutex<Vec<Arrival>>,
    wakeup: Arc<Notify>,
}

impl CalendarMail {
    /// Creates an empty queue.
    pub fn new(peers: Arc<Peers>) -> Arc<CalendarMail> {
        Arc::new(CalendarMail {
            peers,
            places: Pool::new("dav-replies", crate::REPLIES),
            waiting: Mutex::default(),
            wakeup: Arc::default(),
        })
    }
}

impl DeliveryObserver for CalendarMail {
    fn delivered(&self, message: &NewBlob, author: Option<&str>, accounts: &[AccountId]) {
        let Some(first) = accounts.first() else { return };
        if message.len() > MAIL_MAX_BYTES as u64 {
            return;
        }
        let Some(pieces) = message.read(0..message.len()).ok().filter(|pieces| may_have_calendar(pieces))
        else {
            return;
        };
        let claimant = self.peers.claimant(*first);
        let Ok(permit) = self.places.try_acquire(claimant, 1) else {
            return tracing::warn!("too many calendar messages at once; one is not applied");
        };
        let accounts = accounts.iter().copied().take(ACCOUNTS_MAX).collect();
        let authenticated = author.map(str::to_owned);
        self.waiting.lock().push(Arrival { permit, claimant, pieces, authenticated, accounts });
        self.wakeup.notify_one();
    }
}

pub(crate) fn start(dav: &Arc<Dav>, queue: Arc<CalendarMail>, jobs: &mut Jobs) {
    let job = Job::on_wakeup("calendar-mail", &queue.wakeup);
    jobs.add(job, &(Arc::clone(dav), queue), |(dav, queue)| async move {
        let arrivals = std::mem::take(&mut *queue.waiting.lock());
        for arrival in arrivals {
            // Each mail has a task of its own, so that no account waits for the shard of another.
            let dav = Arc::clone(&dav);
            tokio::spawn(async move {
                let executor = dav.executor.clone();
                executor.run(arrival.claimant, Box::pin(apply(dav, arrival))).await
            });
        }
        Ok(Done)
    });
}

async fn apply(dav: Arc<Dav>, arrival: Arrival) {
    let Arrival { permit: _permit, pieces, authenticated, accounts, .. } = arrival;
    let found = find(&pieces.concat());
    let is_authentic = |found: &Found| authenticated.as_ref().is_none_or(|known| *known == found.author);
    let Some(Found { author, text, is_generated }) = found.filter(is_authentic) else { return };
    for account in accounts {
        if is_generated && authenticated.is_none() && dav.has_direct_route(&author, account) {
            continue;
        }
        // Only a login shows that the author is a colleague, who may book a room.
        if authenticated.is_some() && dav.person(account).is_room() {
            continue;
        }
        let delivery = Delivery { author: author.clone(), text: text.clone(), direct: None };
        if dav.deliver(account, delivery).await == itip::DEFERRED {
            tracing::warn!(%account, "cannot apply a mailed scheduling message");
        }
    }
}
