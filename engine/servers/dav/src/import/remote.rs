//! Reads an account on another CalDAV and CardDAV server: discovery (RFC 6764 §6), the collections of its
//! homes, and their objects.
//!
//! Invariants:
//! - The other server is only read, and only through the guard unless an operator has named it.
//! - The password goes to one origin: that of the given URL, or of an SRV record within the given domain.
//! - No error quotes the body of a response.

use super::store::Wanted;
use super::{Filling, Mode, PROPERTIES, Run, taken_over};
use crate::outside::{BATCH_OBJECTS, basic, charset};
use crate::target::Home;
use crate::{digest, subscription};
use axum::http::{self, HeaderValue, Request, header};
use bytes::Bytes;
use estafette_dav::response::{self, Response};
use estafette_dav::xml::{CALDAV, CALENDAR_SERVER, CARDDAV, DAV, ESTAFETTE, Element};
use estafette_dav::{Error, path};
use estafette_egress::{ConnectError, Http, HttpError, HttpLimits};
use estafette_model::{DavKind, DavOmission};
use std::collections::BTreeMap;
use std::time::Duration;
use url::Url;
use zeroize::Zeroizing;

/// Stands for the login name in the path of a URL, which is then that of the account's principal.
pub const LOGIN_PLACEHOLDER: &str = "{login}";
/// The limits of a request for the properties of a few resources, and of one for many objects.
const SMALL: HttpLimits = HttpLimits { max_bytes: 2 << 20, timeout: Duration::from_secs(30) };
const LARGE: HttpLimits = HttpLimits { max_bytes: 32 << 20, timeout: Duration::from_secs(180) };
const URL_MAX_BYTES: usize = 250;
/// The most homes of one kind that are read.
const HOMES_MAX: usize = 8;
/// The names that common servers give to the first calendar or address book of an account.
const DEFAULT_NAMES: [&str; 6] = ["default", "personal", "calendar", "contacts", "home", "addressbook"];
/// The properties that tell the role of a collection.
const ROLES: [(&str, &str); 6] = [
    (DAV, "resourcetype"),
    (DAV, "owner"),
    (DAV, "current-user-privilege-set"),
    (ESTAFETTE, "owner-address"),
    (CALDAV, "schedule-default-calendar-URL"),
    (CARDDAV, "default-addressbook-URL"),
];

/// An account on another server.
pub struct OldAccount {
    /// A URL or a domain that [`check_url`] accepts.
    pub url: String,
    /// The login name of the account.
    pub login: String,
    /// A user who logs in instead and may read the account. The URL then needs [`LOGIN_PLACEHOLDER`].
    pub master: Option<String>,
    /// The password of the account, or of the master user.
    pub password: Zeroizing<String>,
    /// Whether an operator has named the server, which may therefore be in a private network.
    pub by_operator: bool,
    /// Whether the objects stay that the server has lost since an earlier import.
    pub keeps_deleted: bool,
}

fn parse_url(text: &str, login: &str) -> Option<Url> {
    let scheme = if text.contains("://") { "" } else { "https://" };
    let url =
        Url::parse(&format!("{scheme}{}", text.replace(LOGIN_PLACEHOLDER, &path::encode(login)))).ok()?;
    let is_plain = url.username().is_empty() && url.password().is_none();
    (matches!(url.scheme(), "http" | "https") && is_plain).then_some(url)
}

/// Checks the URL or the domain of another server.
///
/// # Errors
/// An explanation if it is malformed, or is an `http` URL although that is not allowed.
pub fn check_url(text: &str, allows_plaintext: bool) -> Result<(), &'static str> {
    let is_short = text.len() <= URL_MAX_BYTES && !text.contains(char::is_control);
    match (parse_url(text, "a"), parse_url(text, "b")) {
        (Some(one), Some(other)) if is_short && one.origin() == other.origin() => match one.scheme() {
            "http" if !allows_plaintext => Err("must begin with https://; only operators can use http://"),
            _ => Ok(()),
        },
        _ => Err("must be a URL such as https://dav.example.org/, without a user name or a password"),
    }
}

fn unusable(reason: impl Into<String>) -> Error {
    Error::http(422, reason)
}

fn last_segment(href: &str) -> Option<String> {
    path::segments(href).ok()?.pop()
}

fn prop<'a>(names: impl IntoIterator<Item = (&'a str, &'a str)>) -> Element {
    Element::dav("prop").with_all(names.into_iter().map(|(namespace, name)| Element::new(namespace, name)))
}

/// Whether the user may change a collection; `None` if the server does not say.
fn is_writable(collection: &Response) -> Option<bool> {
    let held = collection.properties.child(DAV, "current-user-privilege-set")?;
    let mut names = held.children.iter().flat_map(|privilege| &privilege.children);
    Some(names.any(|one| ["all", "write", "write-content", "bind"].contains(&one.name.as_str())))
}

/// The position of the default collection among the account's own; `None` if nothing suggests one.
fn find_default(home: Home, listing: &[Response], own: &[&Response]) -> Option<usize> {
    let property = home.pick("default-addressbook-URL", "schedule-default-calendar-URL");
    let announced =
        listing.iter().flat_map(|one| one.hrefs(home.namespace(), property)).find_map(last_segment);
    let takes_events = |one: &Response| {
        let set = one.properties.child(CALDAV, super::COMPONENT_SET).filter(|_| home == Home::Calendars);
        subscription::url_of(&one.properties).is_none()
            && set.is_none_or(|set| set.children.iter().any(|one| one.attribute("name") == Some("VEVENT")))
    };
    let fitting = own.iter().enumerate().filter(|(_, one)| takes_events(one));
    let fitting: Vec<(usize, String)> =
        fitting.filter_map(|(at, one)| Some((at, last_segment(&one.href)?))).collect();
    let mut names = announced.as_deref().into_iter().chain(DEFAULT_NAMES);
    let named = names.find_map(|name| fitting.iter().find(|(_, own)| own.eq_ignore_ascii_case(name)));
    named.or(fitting.first().filter(|_| fitting.len() == 1)).map(|(at, _)| *at)
}

/// The reading of the calendars or of the address books.
struct Remote<'a> {
    run: &'a mut Run,
    old: &'a OldAccount,
    kind: DavKind,
    http: Http,
    /// The URL at which discovery begins. The password goes only to its origin.
    start: Url,
    authorization: HeaderValue,
}

pub(super) fn import(run: &mut Run, old: &OldAccount) -> Result<(), Error> {
    if old.master.is_some() && !old.url.contains(LOGIN_PLACEHOLDER) {
        return Err(unusable(format!("with a master user, the URL must contain {LOGIN_PLACEHOLDER}")));
    }
    let mut missing = Vec::new();
    for kind in DavKind::ALL {
        let mut remote = Remote::new(run, old, kind)?;
        match remote.discover() {
            Ok(homes) if homes.is_empty() => missing.push((kind, None)),
            Ok(_) if remote.run.mode == Mode::Test => {}
            Ok(homes) => homes.iter().try_for_each(|home| remote.copy_home(home))?,
            // Each further attempt would count as a failed login.
            Err(error) if error.status() == 401 && kind == DavKind::Calendars => return Err(error),
            Err(error) => missing.push((kind, Some(error))),
        }
    }
    if missing.len() == DavKind::ALL.len() {
        let absent = || unusable("no CalDAV or CardDAV account was found there; check the URL");
        return Err(missing.into_iter().find_map(|(_, error)| error).unwrap_or_else(absent));
    }
    for (kind, error) in missing {
        match error {
            Some(error) => run.skip(kind.as_str(), DavOmission::Unreadable, &error.to_string()),
            None => run.note(kind.as_str(), DavOmission::NoService, "the old server offers none at this URL"),
        }
    }
    Ok(())
}

/// The server that the SRV record of a domain names (RFC 6764 §3). A forged record must not get the
/// password, so the server has to be within that domain (§8).
fn announced(run: &Run, domain: &str, home: Home) -> Result<Option<Url>, Error> {
    let net = run.dav.net.clone();
    let name = format!("{}._tcp.{domain}", home.pick("_carddavs", "_caldavs"));
    let found = run.wait(async move { net.resolver().srv(&name).await.map(|answer| answer.records) })?;
    let mut records = found.unwrap_or_default();
    records.retain(|one| one.target == domain || one.target.ends_with(&format!(".{domain}")));
    let best = records.iter().min_by_key(|one| one.priority);
    Ok(best.and_then(|one| Url::parse(&format!("https://{}:{}/", one.target, one.port)).ok()))
}

impl<'a> Remote<'a> {
    fn new(run: &'a mut Run, old: &'a OldAccount, kind: DavKind) -> Result<Remote<'a>, Error> {
        let mut start = parse_url(&old.url, &old.login).ok_or_else(|| unusable("the URL is invalid"))?;
        if !old.url.contains(['/', ':']) {
            start = announced(run, start.host_str().unwrap_or_default(), kind.into())?.unwrap_or(start);
        }
        let mut http = run.dav.net.http();
        if old.by_operator {
            http = http.unguarded();
        }
        if start.scheme() == "http" {
            http = http.with_plaintext();
        }
        let login =
            Zeroizing::new(format!("{}:{}", old.master.as_ref().unwrap_or(&old.login), *old.password));
        let authorization = basic(login.as_bytes()).ok_or_else(|| unusable("the login is invalid"))?;
        Ok(Remote { run, old, kind, http, start, authorization })
    }

    fn home(&self) -> Home {
        self.kind.into()
    }

    fn require_origin(&self, url: &Url) -> Result<(), Error> {
        if url.origin() == self.start.origin() {
            return Ok(());
        }
        let other = url.origin().ascii_serialization();
        Err(unusable(format!(
            "the server refers to {other}, which gets no password; if you trust it, give that URL"
        )))
    }

    /// Sends a request, and returns the response with its URL. One that is too large has the status 413.
    fn send(
        &self,
        (method, depth): (&str, &str),
        url: &Url,
        body: Option<Element>,
        limits: HttpLimits,
    ) -> Result<(Url, http::Response<Bytes>), Error> {
        self.require_origin(url)?;
        let request = Request::builder()
            .method(method)
            .uri(url.as_str())
            .header(header::AUTHORIZATION, self.authorization.clone())
            .header(header::CONTENT_TYPE, "application/xml; charset=utf-8")
            .header("depth", depth)
            .body(Bytes::from(body.map(|body| body.to_document()).unwrap_or_default()))
            .map_err(|_| unusable("the server has named an invalid URL"))?;
        let http = self.http.clone();
        let sent = self.run.wait(async move { http.follow(request, limits).await })?;
        let (reached, response) = sent.map_err(|error| {
            let status = match &error {
                HttpError::TooLarge(_) => 413,
                HttpError::Url(_)
                | HttpError::NoAddress(_)
                | HttpError::Certificate(_)
                | HttpError::Connect(ConnectError::Refused(_)) => 422,
                _ => 502,
            };
            Error::http(status, format!("cannot read from the old server: {error}"))
        })?;
        self.require_origin(&reached)?;
        Ok((reached, response))
    }

    /// Reads the properties of a resource, and those of its members at depth 1. Returns none if the URL is
    /// not one of WebDAV.
    fn describe(&self, url: &Url, depth: &str, wanted: Element) -> Result<(Url, Vec<Response>), Error> {
        let body = Some(Element::dav("propfind").with(wanted));
        let (reached, answer) = self.send(("PROPFIND", depth), url, body, SMALL)?;
        let mut all = Vec::new();
        match answer.status().as_u16() {
            207 => response::read(answer.body(), &mut |one| all.push(one))
                .map_err(|_| unusable("the old server has sent invalid XML"))?,
            401 => return Err(Error::http(401, "the old server has rejected the login")),
            status @ (429 | 500 | 502..) => {
                return Err(Error::http(
                    502,
                    format!("the old server has answered with the status {status}"),
                ));
            }
            _ => {}
        }
        Ok((reached, all))
    }

    /// Finds the homes of the account.
    fn discover(&self) -> Result<Vec<Url>, Error> {
        let home = self.home();
        let is_principal = self.old.url.contains(LOGIN_PLACEHOLDER);
        let set = (home.namespace(), home.pick("addressbook-home-set", "calendar-home-set"));
        let describe = |url: &Url| self.describe(url, "0", prop([(DAV, "current-user-principal"), set]));
        let links = |(base, all): &(Url, Vec<Response>), (namespace, name): (&str, &str)| -> Vec<Url> {
            let hrefs = all.iter().flat_map(|one| one.hrefs(namespace, name));
            hrefs.filter_map(|href| base.join(href).ok()).take(HOMES_MAX).collect()
        };
        let well_known = self.start.join(home.pick("/.well-known/carddav", "/.well-known/caldav")).ok();
        let mut candidates = [Some(self.start.clone()), well_known.filter(|_| !is_principal)];
        if self.start.path() == "/" {
            candidates.reverse();
        }
        for url in candidates.into_iter().flatten() {
            let mut found = describe(&url)?;
            let principals = links(&found, (DAV, "current-user-principal"));
            if let Some(principal) = principals.first().filter(|_| !is_principal) {
                found = describe(principal)?;
            }
            let homes = links(&found, set);
            if !homes.is_empty() {
                return homes.into_iter().map(|home| self.require_own(home)).collect();
            }
        }
        Ok(Vec::new())
    }

    /// Some servers name the home of whoever has logged in, whichever principal is asked.
    fn require_own(&self, home: Url) -> Result<Url, Error> {
        self.require_origin(&home)?;
        let login = self.old.login.to_lowercase();
        let names = [login.as_str(), login.split('@').next().unwrap_or_default()];
        let segments = path::segments(home.path()).unwrap_or_default();
        if self.old.master.is_none()
            || segments.iter().any(|one| names.contains(&one.to_lowercase().as_str()))
        {
            return Ok(home);
        }
        Err(unusable(format!("the master user is shown {}, which is not the home of {login}", home.path())))
    }

    fn copy_home(&mut self, url: &Url) -> Result<(), Error> {
        let home = self.home();
        let (base, listing) = self.describe(url, "1", prop(PROPERTIES.into_iter().chain(ROLES)))?;
        if listing.is_empty() {
            self.run.skip(
                url.path(),
                DavOmission::Unreadable,
                "the old server does not list its collections",
            );
        }
        let is_feed = |one: &Response| subscription::url_of(&one.properties).is_some();
        let is_collection = |one: &&Response| {
            (one.is(home.namespace(), home.pick("addressbook", "calendar"))
                || (home == Home::Calendars && is_feed(one)))
                && !one.is(CALDAV, "schedule-inbox")
                && !one.is(CALDAV, "schedule-outbox")
        };
        let owner = |one: &Response| one.hrefs(DAV, "owner").into_iter().find_map(last_segment);
        let segments = |href: &str| path::segments(href).ok();
        let user = listing.iter().find(|one| segments(&one.href) == segments(base.path())).and_then(owner);
        // A login that may only read cannot tell the generated collections from the others.
        let may_write = listing.iter().filter(is_collection).any(|one| is_writable(one) == Some(true));
        let is_own = |one: &&Response| {
            owner(one).zip(user.as_ref()).is_none_or(|(owner, user)| owner == *user)
                && one.properties.child(ESTAFETTE, "owner-address").is_none()
                && !one.is(CALENDAR_SERVER, "shared")
                && (is_feed(one) || !may_write || is_writable(one) != Some(false))
        };
        let (own, others): (Vec<&Response>, Vec<&Response>) =
            listing.iter().filter(is_collection).partition(is_own);
        for one in others {
            self.run.note(&one.href, DavOmission::NotOwned, "it is somebody else's, or read-only");
        }
        let default = find_default(home, &listing, &own);
        let source = digest(format!("{} {} {url}", self.kind, self.old.login).as_bytes());
        for (at, one) in own.into_iter().enumerate() {
            match base.join(&one.href).ok().filter(|url| self.require_origin(url).is_ok()) {
                Some(url) => {
                    self.copy_collection(&url, &one.properties, (default == Some(at)).then_some(source))?
                }
                None => self.run.skip(&one.href, DavOmission::Unreadable, "it is on another server"),
            }
        }
        Ok(())
    }

    fn copy_collection(
        &mut self,
        url: &Url,
        found: &Element,
        default_of: Option<[u8; 16]>,
    ) -> Result<(), Error> {
        let properties = taken_over(self.kind, found);
        let wanted = Wanted {
            kind: self.kind,
            name: last_segment(url.path()).unwrap_or_else(|| url.path().to_owned()),
            properties: properties.to_document(),
            default_of,
            source: digest(format!("{} {url}", self.old.login).as_bytes()),
            deletes: !self.old.keeps_deleted,
        };
        let Some(mut filling) = self.run.open(wanted)? else { return Ok(()) };
        if subscription::url_of(&properties).is_none() {
            let (members, is_whole) = self.members(url)?;
            if !is_whole {
                self.run.lose(&mut filling, url.path(), DavOmission::Unreadable, "its listing is incomplete");
            }
            for hrefs in members.chunks(BATCH_OBJECTS) {
                self.copy_objects(&mut filling, url, hrefs)?;
            }
        }
        self.run.close(filling)
    }

    /// The URLs of the objects of a collection as the server writes them, and whether these are all.
    fn members(&self, url: &Url) -> Result<(Vec<String>, bool), Error> {
        let body = Element::dav("propfind").with(prop([(DAV, "resourcetype"), (DAV, "getetag")]));
        let answer = self.send(("PROPFIND", "1"), url, Some(body), LARGE)?.1;
        let mut members = Vec::new();
        let mut responses = 0;
        let mut is_cut = false;
        let read = response::read(answer.body(), &mut |one| {
            responses += 1;
            is_cut |= one.status.is_some_and(|status| status >= 300 && status != 404);
            if one.status != Some(404) && !one.is(DAV, "collection") && !one.href.ends_with('/') {
                members.push(one.href);
            }
        });
        Ok((members, answer.status().as_u16() == 207 && read.is_ok() && responses > 0 && !is_cut))
    }

    /// Fetches objects in one report (RFC 4791 §7.9, RFC 6352 §8.7), and returns them by name. The result is
    /// empty if the report fails, as it does if one object is no valid XML text.
    fn multiget(&self, url: &Url, hrefs: &[String]) -> Result<BTreeMap<String, String>, Error> {
        let home = self.home();
        let mut texts = BTreeMap::new();
        let data = (home.namespace(), home.pick("address-data", "calendar-data"));
        let report = Element::new(data.0, home.pick("addressbook-multiget", "calendar-multiget"))
            .with(prop([(DAV, "getetag"), data]))
            .with_all(hrefs.iter().map(|href| Element::href(href)));
        let answer = match self.send(("REPORT", "1"), url, Some(report), LARGE) {
            Err(error) if error.status() == 413 => return Ok(texts),
            sent => sent?.1,
        };
        // What precedes a fault is complete.
        let _ = response::read(answer.body(), &mut |one| {
            let text = one.properties.child(data.0, data.1).map(|data| data.text.trim());
            // XML has turned each CRLF into LF.
            let text =
                text.filter(|text| !text.is_empty()).map(|text| text.lines().flat_map(|line| [line, "\r\n"]));
            texts.extend(last_segment(&one.href).zip(text.map(String::from_iter)));
        });
        Ok(texts)
    }

    fn copy_objects(&mut self, filling: &mut Filling, url: &Url, hrefs: &[String]) -> Result<(), Error> {
        let texts = self.multiget(url, hrefs)?;
        for href in hrefs {
            let name = last_segment(href).unwrap_or_else(|| href.clone());
            if let Some(text) = texts.get(&name) {
                self.run.add(filling, &name, text.as_bytes(), Some("utf-8"))?;
                continue;
            }
            let object = url.join(href).map_err(|_| unusable("the server has named an invalid URL"));
            let reason = match object.and_then(|object| self.send(("GET", "0"), &object, None, LARGE)) {
                Ok((_, answer)) if answer.status().as_u16() == 200 => {
                    self.run.add(filling, &name, answer.body(), charset(answer.headers()).as_deref())?;
                    continue;
                }
                Ok((_, answer)) => format!("the old server has answered with the status {}", answer.status()),
                Err(error) if error.status() >= 500 => return Err(error),
                Err(error) => error.to_string(),
            };
            self.run.check_time()?;
            self.run.lose(filling, &name, DavOmission::Unreadable, &reason);
        }
        Ok(())
    }
}
