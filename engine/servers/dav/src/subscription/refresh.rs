//! Fetches the feed of a subscription when it is created, and when it is read and stale.
//!
//! Invariants:
//! - A node claims a refresh by a commit before it fetches, so many readers cause one request. The claim
//!   expires by itself if that node fails.
//! - No worker of the requests is held while the feed is fetched or parsed.
//! - A failed fetch changes no event. An event that differs only in its UID or stamps is not written again.

use super::{EVENTS_PREFIX, Feed, Status, Subscription};
use crate::collection::{is_reserved, storage_key};
use crate::context::{Context, OrFail, busy, not_found};
use crate::http::Call;
use crate::outside::{BATCH_BYTES, BATCH_OBJECTS, Object, basic, charset, ends_calendar};
use crate::proxy::Access;
use crate::sharing::Mount;
use crate::target::{Home, Target};
use crate::{Dav, User, now};
use axum::http::{HeaderName, HeaderValue, Request, header};
use bytes::Bytes;
use estafette_dav::xml::Element;
use estafette_dav::{Calendar, Condition, Error, repair, request, split};
use estafette_egress::{HttpError, HttpLimits};
use estafette_mailbox::DocumentEdit;
use estafette_mailstore::Location;
use estafette_node::admission::{Worker, yield_turn};
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::timeout;

const LIMITS: HttpLimits = HttpLimits { max_bytes: 16 << 20, timeout: Duration::from_secs(20) };
/// The most objects of all subscriptions of an account, and their maximum size with their time zones.
const OBJECTS_MAX: usize = 50_000;
const OBJECTS_MAX_BYTES: usize = 64 << 20;
/// The longest work on the text of one feed.
const PARSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest wait of a new subscription for a place.
const PLACE_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest wait of a reader for a refresh, which then goes on without it.
const READER_WAIT: Duration = Duration::from_secs(2);
/// The seconds until the next refresh: after a success, after a failure, and after a claim.
const REFRESH_SECONDS: i64 = 3600;
const RETRY_SECONDS: i64 = 900;
const CLAIM_SECONDS: i64 = 180;
/// The longest validator that is stored.
const VALIDATOR_MAX_BYTES: usize = 256;
const AGENT: &str = "Mozilla/5.0 (compatible; Estafette)";

/// The code of `refresh-error`, and an explanation that is only for the author of the URL.
struct Failure(&'static str, String);

/// A response of a feed.
struct Fetched {
    /// `None` if it has not changed.
    objects: Option<Vec<Object>>,
    etag: Option<String>,
    modified: Option<String>,
}

/// The feed of a subscription that a request is about to create.
pub(crate) struct FirstFetch {
    key: String,
    fetched: Fetched,
    /// Bounds the memory of the feeds.
    _place: Worker,
}

fn due_after(seconds: i64) -> i64 {
    fail::fail_point!("dav::short-refresh", |_| now() + 1);
    now() + seconds
}

fn too_large() -> Failure {
    Failure("too-large", "the calendar is too large".to_owned())
}

fn not_a_calendar() -> Failure {
    Failure("not-a-calendar", "the URL does not lead to a calendar file".to_owned())
}

/// The valid objects of a feed, without alarms. The tag of each is its essence.
fn parse(bytes: &[u8], charset: Option<&str>, max_bytes: usize) -> Result<Vec<Object>, Failure> {
    if !ends_calendar(bytes) {
        return Err(not_a_calendar());
    }
    let text = repair::calendar(bytes, charset);
    let deadline = Instant::now() + PARSE_TIMEOUT;
    let pieces = split::calendar(&text).map_err(|_| too_large())?;
    if pieces.len() > OBJECTS_MAX || pieces.iter().map(split::Piece::size).sum::<usize>() > OBJECTS_MAX_BYTES
    {
        return Err(too_large());
    }
    let mut objects = Vec::new();
    let mut keys = BTreeSet::new();
    for piece in &pieces {
        yield_turn();
        if Instant::now() > deadline {
            return Err(too_large());
        }
        let Ok(mut calendar) = Calendar::parse(&piece.text()) else { continue };
        calendar.remove_alarms();
        let Ok(text) = calendar.to_text() else { continue };
        let mut object = Object::of_calendar(&calendar, text);
        if keys.contains(&object.document.key) {
            // Some feeds give all their events the same UID.
            calendar.replace_uid(&format!("{}-{}", object.uid, hex::encode(object.essence)));
            object = Object::of_calendar(&calendar, calendar.root().to_string());
        }
        // Without a state, the object is no meeting and has no schedule tag.
        object.document.tag = object.essence;
        object.document.state = Vec::new();
        if object.text.len() <= max_bytes && keys.insert(object.document.key) {
            objects.push(object);
        }
    }
    if objects.is_empty() && !pieces.is_empty() { Err(not_a_calendar()) } else { Ok(objects) }
}

impl Dav {
    async fn fetch(&self, place: &Worker, feed: &Feed, known: &Status) -> Result<Fetched, Failure> {
        let unreachable = |reason: String| Failure("unreachable", reason);
        let validator = |text: Option<&str>| HeaderValue::from_str(text?).ok();
        let optional = [
            (header::AUTHORIZATION, feed.login.as_ref().and_then(|login| basic(login))),
            (header::IF_NONE_MATCH, validator(known.etag.as_deref())),
            (header::IF_MODIFIED_SINCE, validator(known.modified.as_deref())),
        ];
        let mut request = Request::get(feed.url.as_str())
            .header(header::ACCEPT, "text/calendar, */*;q=0.1")
            .header(header::ACCEPT_ENCODING, "identity")
            .header(header::USER_AGENT, AGENT)
            .body(Bytes::new())
            .map_err(|_| unreachable("the URL is invalid".to_owned()))?;
        request.headers_mut().extend(optional.into_iter().filter_map(|(name, value)| Some((name, value?))));
        let http = self.net.http().with_plaintext();
        let (head, body) = match http.follow(request, LIMITS).await {
            Ok((_, response)) => response.into_parts(),
            Err(HttpError::TooLarge(_)) => return Err(too_large()),
            Err(error) => return Err(unreachable(error.to_string())),
        };
        let etag = known.etag.clone();
        let modified = known.modified.clone();
        match head.status.as_u16() {
            200 => {}
            304 if etag.is_some() || modified.is_some() => {
                return Ok(Fetched { objects: None, etag, modified });
            }
            status => {
                return Err(unreachable(format!("the publisher has answered with the status {status}")));
            }
        }
        let charset = charset(&head.headers);
        let max_bytes = self.object_max_bytes();
        let parsed = place.run(move || parse(&body, charset.as_deref(), max_bytes)).await;
        let objects = Some(parsed.map_err(|_| not_a_calendar())??);
        let given = |name: HeaderName| {
            let value = head.headers.get(name).filter(|value| value.len() <= VALIDATOR_MAX_BYTES)?;
            value.to_str().ok().map(str::to_owned)
        };
        Ok(Fetched { objects, etag: given(header::ETAG), modified: given(header::LAST_MODIFIED) })
    }

    /// Does the fetching that a request needs, on the node that runs it and before it takes a worker.
    pub(crate) async fn fetch_for(
        self: &Arc<Self>,
        access: &Access,
        location: Location,
        call: &Call,
    ) -> Result<Option<FirstFetch>, Error> {
        let name = match (Target::parse(&call.path)?.1, call.method.as_str()) {
            (Target::Collection(Home::Calendars, name), "MKCALENDAR") => {
                return self.first_fetch(access.user, &name, call).await;
            }
            (Target::Collection(Home::Calendars, name), "GET" | "PROPFIND" | "REPORT") => {
                Some(Mount::parse(&name).map_or(name, |mount| mount.name))
            }
            // Many clients only compare the tags in the listing of the home.
            (Target::Home(Home::Calendars), "PROPFIND") if call.header("depth") != Some("0") => None,
            _ => return Ok(None),
        };
        if name.as_deref().is_some_and(|name| is_reserved(Home::Calendars, name)) {
            return Ok(None);
        }
        let find = move |context: &mut Context| context.stale_subscriptions(name.as_deref());
        let stale = self.on_worker(access.clone(), location, find).await?;
        let claimant = self.mail.peers().claimant(access.owner);
        if !stale.is_empty()
            && let Ok(place) = self.feeds.try_admit(claimant)
        {
            let executor = self.executor.clone();
            let refresh = Box::pin(Arc::clone(self).refresh_all(access.owner, stale, place));
            let refreshing = tokio::spawn(async move { executor.run(claimant, refresh).await });
            let _ = timeout(READER_WAIT, refreshing).await;
        }
        Ok(None)
    }

    async fn first_fetch(&self, user: User, name: &str, call: &Call) -> Result<Option<FirstFetch>, Error> {
        if user.is_read_only || is_reserved(Home::Calendars, name) {
            return Ok(None);
        }
        // The request itself reports an invalid body. The last update of a property counts.
        let updates = request::updates(call.body()?, "mkcalendar").unwrap_or_default().into_iter().rev();
        let given = updates.filter_map(|(property, is_set)| is_set.then_some(property));
        let Some(feed) = Feed::of(&Element::dav("prop").with_all(given))? else { return Ok(None) };
        if !self.fetches.admit(user.account) {
            return Err(Error::http(
                429,
                "too many calendars were fetched in a short time; try again in a minute",
            ));
        }
        let waiting = self.feeds.admit(self.mail.peers().claimant(user.account));
        let place = timeout(PLACE_TIMEOUT, waiting).await.map_err(|_| busy())?;
        let fetched = Box::pin(self.fetch(&place, &feed, &Status::default())).await;
        let fetched = fetched.map_err(|Failure(_, reason)| Error::http(502, reason))?;
        Ok(Some(FirstFetch { key: storage_key(Home::Calendars, name), fetched, _place: place }))
    }

    async fn refresh_all(self: Arc<Self>, account: AccountId, keys: Vec<String>, place: Worker) {
        for key in keys {
            if !self.fetches.admit(account) {
                break;
            }
            if let Err(error) = self.refresh(account, key, &place).await {
                tracing::debug!(%account, %error, "cannot store the refresh of a subscription");
            }
        }
    }

    async fn refresh(self: &Arc<Self>, account: AccountId, key: String, place: &Worker) -> Result<(), Error> {
        let access = || Access::from(User::server(account));
        let claim = move |context: &mut Context| context.retrying(|context| context.claim(&key));
        let Some((subscription, feed, status)) = Box::pin(self.in_account(access(), claim)).await? else {
            return Ok(());
        };
        let fetched = Box::pin(self.fetch(place, &feed, &status)).await;
        let store = move |context: &mut Context| context.store_fetch(&subscription, &fetched);
        Box::pin(self.in_account(access(), store)).await
    }
}

impl Context {
    /// Takes over the refresh of a subscription, unless it is not due any more.
    fn claim(&mut self, key: &str) -> Result<Option<(Subscription, Feed, Status)>, Error> {
        let Some(subscription) = self.subscription(key)? else { return Ok(None) };
        let status = self.status(&subscription)?;
        if status.due > now() {
            return Ok(None);
        }
        self.set_status(&subscription, &Status { due: now() + CLAIM_SECONDS, ..status.clone() })?;
        let feed = self.feed(&subscription);
        Ok(Some((subscription, feed, status)))
    }

    /// Fills the subscription that the job has created. If that fails, a later reader does it.
    pub(crate) fn store_first_fetch(&mut self, FirstFetch { key, fetched, _place }: FirstFetch) {
        if let Ok(Some((subscription, ..))) = self.retrying(|context| context.claim(&key))
            && let Err(error) = self.store_fetch(&subscription, &Ok(fetched))
        {
            tracing::debug!(account = %self.account.id, %error, "cannot fill a new subscription");
        }
    }

    fn store_fetch(
        &mut self,
        subscription: &Subscription,
        fetched: &Result<Fetched, Failure>,
    ) -> Result<(), Error> {
        let outcome = match fetched {
            Ok(fetched) => {
                let objects = fetched.objects.as_deref();
                match objects.map(|objects| self.retrying(|context| context.mirror(subscription, objects))) {
                    Some(Err(error)) if error.status() == 507 => Err("over-quota"),
                    Some(Err(error)) => return Err(error),
                    _ => Ok(fetched),
                }
            }
            Err(Failure(code, _)) => Err(*code),
        };
        self.retrying(|context| {
            let status = match outcome {
                Ok(Fetched { etag, modified, .. }) => Status {
                    due: due_after(REFRESH_SECONDS),
                    refreshed: Some(now()),
                    error: None,
                    etag: etag.clone(),
                    modified: modified.clone(),
                },
                Err(code) => {
                    let earlier = context.status(subscription)?;
                    Status { due: due_after(RETRY_SECONDS), error: Some(code.to_owned()), ..earlier }
                }
            };
            context.set_status(subscription, &status)
        })
    }

    /// Checks the limits that all subscriptions of the account share.
    fn check_room(&self, subscription: &Subscription, objects: &[Object]) -> Result<(), Error> {
        let mut count = objects.len() as u64;
        let mut bytes = objects.iter().map(|one| one.text.len() as u64).sum::<u64>();
        for (key, row) in self.view.collections().or_fail()? {
            if key.starts_with(EVENTS_PREFIX) && key != subscription.events {
                count += row.documents;
                bytes += row.bytes;
            }
        }
        let has_room = count <= OBJECTS_MAX as u64 && bytes <= OBJECTS_MAX_BYTES as u64;
        has_room.then_some(()).ok_or_else(|| Condition::QUOTA.failed("the subscriptions are too large"))
    }

    /// Makes the stored events equal to `objects`. Deletions come last, so that a failure loses no event.
    fn mirror(&mut self, subscription: &Subscription, objects: &[Object]) -> Result<(), Error> {
        self.view.collection(&subscription.events).or_fail()?.ok_or_else(not_found)?;
        self.check_room(subscription, objects)?;
        let stored = self.view.documents(&subscription.events).or_fail()?;
        let mut stored: BTreeMap<_, _> =
            stored.into_iter().map(|(name, one)| (one.key, (name, one.tag))).collect();
        let wanted: BTreeSet<_> = objects.iter().map(|object| object.document.key).collect();
        // The keys of the events whose UID has left the feed, by essence.
        let mut departed = BTreeMap::<[u8; 16], Vec<[u8; 16]>>::new();
        for (key, (_, tag)) in stored.iter().filter(|(key, _)| !wanted.contains(*key)) {
            departed.entry(*tag).or_default().push(*key);
        }
        let collection = || subscription.events.clone();
        let mut edits = Vec::new();
        let mut bytes = 0;
        for Object { document, text, .. } in objects {
            let is_same = stored.get(&document.key).is_some_and(|(_, tag)| *tag == document.tag);
            let same =
                if is_same { Some(document.key) } else { departed.get_mut(&document.tag).and_then(Vec::pop) };
            let expected = stored.remove(&same.unwrap_or(document.key)).map(|(_, tag)| tag);
            if same.is_none() {
                let name = format!("{}.ics", hex::encode(document.key));
                let content = text.clone().into_bytes();
                edits.push(DocumentEdit::Put {
                    collection: collection(),
                    name,
                    expected,
                    document: document.clone(),
                    content,
                });
                bytes += text.len();
            }
            if edits.len() == BATCH_OBJECTS || bytes >= BATCH_BYTES {
                self.commit_events(std::mem::take(&mut edits))?;
                bytes = 0;
            }
        }
        for (name, expected) in stored.into_values() {
            edits.push(DocumentEdit::Delete { collection: collection(), name, expected });
            if edits.len() == BATCH_OBJECTS {
                self.commit_events(std::mem::take(&mut edits))?;
            }
        }
        if edits.is_empty() { Ok(()) } else { self.commit_events(edits) }
    }

    fn commit_events(&mut self, edits: Vec<DocumentEdit>) -> Result<(), Error> {
        self.check_time()?;
        // A commit does not check this for transient collections.
        if !self.dav.mail.accepts_mail() {
            return Err(Error::http(503, "the disk is full"));
        }
        self.commit(edits, true)
    }
}
