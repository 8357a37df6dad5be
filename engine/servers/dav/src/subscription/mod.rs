//! Subscriptions: read-only calendars that the server fills from a URL (decision 126).
//!
//! The row of the calendar has only its properties, with the URL in `CS:source`. Two transient collections
//! hold its events and the [`Status`] of its refreshes, so the history, restores and exports leave them out.
//! `refresh` fetches the events.
//!
//! Invariants:
//! - Both transient collections exist or neither does, and only while the calendar exists.
//! - A user name and password in the URL are sealed, and are shown to nobody. No URL is logged.
//! - A refresh that finds no change leaves the sync token of the calendar alone.

pub(crate) mod refresh;

use crate::collection::{Collection, Role, storage_key};
use crate::context::{Context, OrFail};
use crate::target::Home;
use crate::{digest, now};
use estafette_dav::Error;
use estafette_dav::xml::{CALENDAR_SERVER, DAV, ESTAFETTE, Element};
use estafette_directory::Sealed;
use estafette_mailbox::{self as mailbox, DocumentEdit};
use estafette_record::{Decode, Encode};
use estafette_types::Rights;
use url::Url;
use zeroize::Zeroizing;

/// The most subscriptions of an account.
const SUBSCRIPTIONS_MAX: usize = 20;
const URL_MAX_BYTES: usize = 2000;
/// The stored property with the sealed URL, user name and password.
const LOGIN: &str = "source-login";
/// The beginning of the key of a collection with the events of a subscription.
const EVENTS_PREFIX: &str = "x/events-";

/// The URL in the `CS:source` of a `DAV:prop`.
pub(crate) fn url_of(properties: &Element) -> Option<&str> {
    let source = properties.child(CALENDAR_SERVER, "source")?;
    Some(source.child(DAV, "href").unwrap_or(source).text.trim()).filter(|url| !url.is_empty())
}

/// Where a feed is fetched.
struct Feed {
    url: String,
    /// `name:password`.
    login: Option<Zeroizing<Vec<u8>>>,
}

impl Feed {
    /// Reads the URL in the properties of a new calendar; `None` if it is no subscription.
    fn of(properties: &Element) -> Result<Option<Feed>, Error> {
        if properties.child(CALENDAR_SERVER, "source").is_none() {
            return Ok(None);
        }
        let invalid =
            || Error::http(403, "the source must be an https, http or webcal URL of up to 2,000 characters");
        let (scheme, rest) = url_of(properties).and_then(|url| url.split_once("://")).ok_or_else(invalid)?;
        let scheme = match scheme.to_ascii_lowercase().as_str() {
            "https" | "webcal" | "webcals" => "https",
            "http" => "http",
            _ => return Err(invalid()),
        };
        let mut url = Url::parse(&format!("{scheme}://{rest}")).map_err(|_| invalid())?;
        let login = Zeroizing::new(format!("{}:{}", url.username(), url.password().unwrap_or_default()));
        let login =
            (login.len() > 1).then(|| percent_encoding::percent_decode_str(&login).collect::<Vec<u8>>());
        if login.is_some() && scheme == "http" {
            return Err(Error::http(403, "a password is sent only to an https URL"));
        }
        if url.as_str().len() > URL_MAX_BYTES {
            return Err(invalid());
        }
        url.set_username("").and_then(|()| url.set_password(None)).map_err(|()| invalid())?;
        url.set_fragment(None);
        Ok(Some(Feed { url: url.into(), login: login.map(Zeroizing::new) }))
    }
}

/// The outcome of the refreshes of a subscription. Times are in seconds since 1970.
#[rustfmt::skip]
#[derive(Clone, Default, Encode, Decode)]
struct Status {
    /// The time from which a reader starts a refresh.
    #[n(0)] due: i64,
    /// The latest success.
    #[n(1)] refreshed: Option<i64>,
    /// The code of the failure of the latest refresh.
    #[n(2)] error: Option<String>,
    /// The validators of the stored events (RFC 9110 §8.8).
    #[n(3)] etag: Option<String>,
    #[n(4)] modified: Option<String>,
}

/// A stored subscription.
struct Subscription {
    /// The key of the calendar, and its stored properties.
    key: String,
    stored: Vec<u8>,
    properties: Element,
    /// The keys of the transient collections, which differ from those of an earlier calendar of this name.
    events: String,
    status: String,
}

impl Subscription {
    fn of(key: &str, row: &mailbox::Collection) -> Option<Subscription> {
        if !key.starts_with(&storage_key(Home::Calendars, "")) {
            return None;
        }
        memchr::memmem::find(&row.properties, b"source")?;
        let properties = Element::parse(&row.properties).ok().filter(|all| url_of(all).is_some())?;
        let id = hex::encode(digest(format!("{} {key}", row.created_ms).as_bytes()));
        let events = format!("{EVENTS_PREFIX}{id}");
        let status = format!("x/status-{id}");
        Some(Subscription { key: key.to_owned(), stored: row.properties.clone(), properties, events, status })
    }

    /// The edits that create the transient collections.
    fn create(&self, status: Vec<u8>) -> [DocumentEdit; 2] {
        [(&self.events, Vec::new()), (&self.status, status)].map(|(key, properties)| {
            DocumentEdit::PutCollection { collection: key.clone(), expected: None, properties }
        })
    }
}

impl Context {
    fn subscription(&self, key: &str) -> Result<Option<Subscription>, Error> {
        Ok(self.view.collection(key).or_fail()?.and_then(|row| Subscription::of(key, &row)))
    }

    fn subscriptions(&self) -> Result<Vec<Subscription>, Error> {
        let all = self.view.collections().or_fail()?;
        Ok(all.iter().filter_map(|(key, row)| Subscription::of(key, row)).collect())
    }

    fn status(&self, subscription: &Subscription) -> Result<Status, Error> {
        let row = self.view.collection(&subscription.status).or_fail()?;
        Ok(row.and_then(|row| estafette_record::decode(&row.properties).ok()).unwrap_or_default())
    }

    /// Replaces the status that the view has. This conflicts if another node has changed it.
    fn set_status(&mut self, subscription: &Subscription, status: &Status) -> Result<(), Error> {
        let key = subscription.status.clone();
        let properties = estafette_record::encode(status);
        let edits = match self.view.collection(&key).or_fail()? {
            Some(row) => {
                vec![DocumentEdit::PutCollection {
                    collection: key,
                    expected: Some(row.properties),
                    properties,
                }]
            }
            None => {
                let current = self.subscription(&subscription.key)?.filter(|one| one.status == key);
                let Subscription { key, stored, .. } = current.ok_or_else(crate::context::not_found)?;
                // This edit conflicts if the calendar has been deleted.
                let same = DocumentEdit::PutCollection {
                    collection: key,
                    expected: Some(stored.clone()),
                    properties: stored,
                };
                [same].into_iter().chain(subscription.create(properties)).collect()
            }
        };
        self.commit(edits, false)
    }

    /// The feed of a subscription. A login that another cluster has sealed is missing.
    fn feed(&self, subscription: &Subscription) -> Feed {
        let url = url_of(&subscription.properties).unwrap_or_default().to_owned();
        let open = |property: &Element| {
            let sealed = Sealed::from_bytes(hex::decode(&property.text).ok()?);
            let secret = self.dav.mail.directory().data_key().open(&sealed).ok()?;
            Some(Zeroizing::new(secret.strip_prefix(format!("{url} ").as_bytes())?.to_vec()))
        };
        let login = subscription.properties.child(ESTAFETTE, LOGIN).and_then(open);
        Feed { url, login }
    }

    /// Checks the `CS:source` of a new calendar, if it has one, and brings it into its stored form.
    pub(crate) fn prepare_subscription(&self, properties: &mut Element) -> Result<(), Error> {
        let Some(Feed { url, login }) = Feed::of(properties)? else { return Ok(()) };
        if self.subscriptions()?.len() >= SUBSCRIPTIONS_MAX {
            return Err(Error::http(
                403,
                format!("an account has at most {SUBSCRIPTIONS_MAX} subscriptions"),
            ));
        }
        properties.children.retain(|one| !one.is(CALENDAR_SERVER, "source"));
        properties.children.push(Element::new(CALENDAR_SERVER, "source").with(Element::href(&url)));
        if let Some(login) = login {
            // With the URL inside, the sealed text cannot be moved to another subscription.
            let secret = Zeroizing::new([url.as_bytes(), b" ", login.as_slice()].concat());
            let sealed = self.dav.mail.directory().data_key().seal(&secret).into_bytes();
            properties.children.push(Element::new(ESTAFETTE, LOGIN).with_text(hex::encode(sealed)));
        }
        Ok(())
    }

    /// Turns a stored calendar into a view of its events, if it is a subscription.
    pub(crate) fn with_subscription(&self, mut calendar: Collection) -> Result<Collection, Error> {
        let row = calendar.row.as_ref().filter(|_| calendar.role == Role::Own);
        let Some(subscription) = row.and_then(|row| Subscription::of(&calendar.key, row)) else {
            return Ok(calendar);
        };
        let Status { refreshed, error, .. } = self.status(&subscription)?;
        let shown = [("refreshed", refreshed.map(|time| time.to_string())), ("refresh-error", error)];
        calendar.properties.children.retain(|one| !one.is(ESTAFETTE, LOGIN));
        let shown =
            shown.into_iter().filter_map(|(name, text)| Some(Element::new(ESTAFETTE, name).with_text(text?)));
        calendar.properties.children.extend(shown);
        calendar.row = self.view.collection(&subscription.events).or_fail()?;
        calendar.role = Role::Subscription;
        calendar.rights = Rights::READ;
        calendar.key = subscription.events;
        Ok(calendar)
    }

    /// The edits that remove the events of the collection `key`, if it is a subscription.
    pub(crate) fn unsubscribing_edits(&self, key: &str) -> Result<Vec<DocumentEdit>, Error> {
        let Some(subscription) = self.subscription(key)? else { return Ok(Vec::new()) };
        let mut edits = Vec::new();
        if self.view.collection(&subscription.status).or_fail()?.is_none() {
            // These edits conflict with a first refresh, whose collections would otherwise stay for ever.
            edits.extend(subscription.create(Vec::new()));
        }
        let keys = [subscription.events, subscription.status];
        edits.extend(keys.map(|collection| DocumentEdit::DeleteCollection { collection }));
        Ok(edits)
    }

    /// The keys of the subscriptions whose refresh is due: of all, or of the calendar `name`.
    fn stale_subscriptions(&self, name: Option<&str>) -> Result<Vec<String>, Error> {
        let all = match name {
            Some(name) => Vec::from_iter(self.subscription(&storage_key(Home::Calendars, name))?),
            None => self.subscriptions()?,
        };
        let mut stale = Vec::new();
        for subscription in all {
            if self.status(&subscription)?.due <= now() {
                stale.push(subscription.key);
            }
        }
        Ok(stale)
    }
}
