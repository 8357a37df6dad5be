//! The layout of URLs. Each one below a home names an account, which must be the user's own. A
//! principal may also be that of a person in the user's directory.

use crate::context::{Context, not_found};
use crate::principals::Listed;
use crate::{Dav, ROOT};
use estafette_dav::xml::{CALDAV, CARDDAV};
use estafette_dav::{Condition, Error, path};
use estafette_types::AccountId;

/// The two kinds of collections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Home {
    Books,
    Calendars,
}

impl Home {
    pub(crate) fn segment(self) -> &'static str {
        self.pick("addressbooks", "calendars")
    }

    pub(crate) fn namespace(self) -> &'static str {
        self.pick(CARDDAV, CALDAV)
    }

    pub(crate) fn media_type(self) -> &'static str {
        self.pick("text/vcard; charset=utf-8", "text/calendar; charset=utf-8")
    }

    pub(crate) fn pick<T>(self, for_books: T, for_calendars: T) -> T {
        if self == Home::Books { for_books } else { for_calendars }
    }
}

/// The URL of a home of the account with this username or address.
pub(crate) fn home_url(home: Home, name: &str) -> String {
    format!("{ROOT}{}/{}/", home.segment(), path::encode(name))
}

/// What a URL names, whether or not it exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// The root, or a collection between it and the account's own.
    Root(String),
    /// The user's principal.
    Principal,
    /// The principal of another account.
    Person(Listed),
    Home(Home),
    Collection(Home, String),
    Object(Home, String, String),
}

impl Target {
    /// Returns the name of the account in a URL, and its target.
    pub(crate) fn parse(url: &str) -> Result<(Option<String>, Target), Error> {
        let segments = path::segments(url)?;
        let (area, name, rest) = match segments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
            ["dav"] => return Ok((None, Target::Root(String::new()))),
            ["dav", area @ ("principals" | "addressbooks" | "calendars")] => {
                return Ok((None, Target::Root(format!("{area}/"))));
            }
            ["dav", area, name, rest @ ..] => (*area, *name, rest.to_vec()),
            _ => return Err(not_found()),
        };
        let home = [Home::Books, Home::Calendars].into_iter().find(|home| home.segment() == area);
        let target = match (home, rest.as_slice()) {
            (None, []) if area == "principals" => Target::Principal,
            (Some(home), []) => Target::Home(home),
            (Some(home), [collection]) => Target::Collection(home, (*collection).to_owned()),
            (Some(home), [collection, object]) => {
                Target::Object(home, (*collection).to_owned(), (*object).to_owned())
            }
            _ => return Err(not_found()),
        };
        Ok((Some(name.to_owned()), target))
    }
}

impl Dav {
    /// As [`Target::parse`], for a URL that must be the user's.
    pub(crate) fn resolve(&self, user: AccountId, url: &str) -> Result<(Option<String>, Target), Error> {
        let (name, target) = Target::parse(url)?;
        // An unknown name gets the same answer as that of another account.
        let is_foreign = |name: &str| {
            self.mail.directory().read().login(name).is_none_or(|login| login.account.id != user)
        };
        if let Some(name) = name.as_deref().filter(|name| is_foreign(name)) {
            let person = self.listed_at(user, name).filter(|_| target == Target::Principal);
            let denied = || Condition::PRIVILEGES.failed("the URL is not that of this account");
            return person.map(|person| (None, Target::Person(person))).ok_or_else(denied);
        }
        Ok((name, target))
    }
}

impl Context {
    pub(crate) fn resolve(&self, url: &str) -> Result<(Option<String>, Target), Error> {
        self.dav.resolve(self.user.account, url)
    }

    pub(crate) fn href(&self, target: &Target) -> String {
        let home = |home: &Home| home_url(*home, &self.name);
        match target {
            Target::Root(rest) => format!("{ROOT}{rest}"),
            Target::Principal => format!("{ROOT}principals/{}/", path::encode(&self.name)),
            Target::Person(person) => format!("{ROOT}principals/{}/", path::encode(&person.address)),
            Target::Home(kind) => home(kind),
            Target::Collection(kind, name) => format!("{}{}/", home(kind), path::encode(name)),
            Target::Object(kind, collection, name) => {
                format!("{}{}/{}", home(kind), path::encode(collection), path::encode(name))
            }
        }
    }
}
