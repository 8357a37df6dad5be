//! The principals of other people, the reports that find them (RFC 3744 §9.4, §9.5), and `expand-property`
//! (RFC 3253 §3.8).
//!
//! Invariant: of other accounts, a user learns only what the domain's directory shows, which is a name,
//! the primary address, and whether it is a group or a room.

use crate::Dav;
use crate::context::{Context, not_found};
use crate::http::Answer;
use crate::properties::Resource;
use crate::target::{Home, Target, home_url};
use estafette_dav::multistatus::{Multistatus, propstats, status};
use estafette_dav::request::Wanted;
use estafette_dav::xml::{CALDAV, CALENDAR_SERVER, DAV, Element};
use estafette_dav::{Condition, Error, PrincipalSearch};
use estafette_directory::{Account, AccountKind, Directory};
use estafette_node::admission::yield_turn;
use estafette_types::{AccountId, DomainId};

/// The most principals that one search returns.
const PRINCIPALS_MAX: usize = 500;
/// The most resources that one `expand-property` describes.
const EXPANSIONS_MAX: usize = 100;

/// An account as the directory of its domain shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Listed {
    account: AccountId,
    /// It may be empty.
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) user_type: UserType,
}

/// The value of `calendar-user-type` (RFC 6638 §2.4.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UserType {
    Individual,
    Group,
    Room,
}

impl UserType {
    pub(crate) fn of(account: &Account) -> UserType {
        match (account.kind(), &account.group) {
            (AccountKind::Room, _) => UserType::Room,
            (_, Some(_)) => UserType::Group,
            (_, None) => UserType::Individual,
        }
    }

    /// The CUTYPE, and Apple's `record-type`.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            UserType::Individual => ("INDIVIDUAL", "users"),
            UserType::Group => ("GROUP", "groups"),
            UserType::Room => ("ROOM", "locations"),
        }
    }
}

/// The domain whose directory a user sees; `None` if its administrator has switched that off.
fn listed_domain(directory: &Directory, user: AccountId) -> Option<DomainId> {
    directory.account(user)?.domain.filter(|domain| directory.has_address_book(*domain))
}

impl Listed {
    fn of(directory: &Directory, account: &Account) -> Option<Listed> {
        account.addresses.first().filter(|primary| primary.enabled && !account.disabled)?;
        Some(Listed {
            account: account.id,
            name: account.real_name.to_string(),
            address: directory.primary_address(account)?.to_string(),
            user_type: UserType::of(account),
        })
    }

    pub(crate) fn property(&self, context: &Context, wanted: &Element) -> Option<Element> {
        let out = wanted.emptied();
        Some(match (wanted.namespace.as_str(), wanted.name.as_str()) {
            (DAV, "resourcetype") => out.with(Element::dav("collection")).with(Element::dav("principal")),
            (DAV, "displayname") => {
                out.with_text(if self.name.is_empty() { &self.address } else { &self.name })
            }
            (DAV, "principal-URL") => out.with(Element::href(&context.href(&Target::Person(self.clone())))),
            (DAV, "current-user-principal") => out.with(Element::href(&context.href(&Target::Principal))),
            (CALDAV, "calendar-user-address-set") => {
                out.with(Element::href(&format!("mailto:{}", self.address)))
            }
            (CALDAV, "calendar-user-type") => out.with_text(self.user_type.names().0),
            // It follows from the address, and is closed to the user. Python's caldav fails without it.
            (CALDAV, "calendar-home-set") => {
                out.with(Element::href(&home_url(Home::Calendars, &self.address)))
            }
            (CALENDAR_SERVER, "email-address-set") => out.with(email_address(&self.address)),
            (CALENDAR_SERVER, "record-type") => out.with_text(self.user_type.names().1),
            _ => return None,
        })
    }
}

pub(crate) fn email_address(address: &str) -> Element {
    Element::new(CALENDAR_SERVER, "email-address").with_text(address)
}

impl Dav {
    /// The accounts in the directory that a user sees; `None` if there is no such directory.
    pub(crate) fn listed(&self, user: AccountId) -> Option<Vec<Listed>> {
        let ids: Vec<AccountId> = {
            let directory = self.mail.directory().read();
            directory.account_ids_in(listed_domain(&directory, user)?).collect()
        };
        // The lock is taken for one account at a time, because a domain can have many.
        let listed = |id| {
            yield_turn();
            let directory = self.mail.directory().read();
            Listed::of(&directory, directory.account(id)?)
        };
        Some(ids.into_iter().filter_map(listed).collect())
    }

    /// The account in that directory which has this primary address.
    pub(crate) fn listed_at(&self, user: AccountId, address: &str) -> Option<Listed> {
        let directory = self.mail.directory().read();
        let domain = listed_domain(&directory, user)?;
        let account =
            directory.login(address).map(|login| login.account).filter(|one| one.domain == Some(domain))?;
        Listed::of(&directory, &account).filter(|one| one.address.to_lowercase() == address.to_lowercase())
    }
}

impl Context {
    /// Finds the user and the people in its directory. `target` is the URL of the request.
    pub(crate) fn search_principals(
        &self,
        target: &Target,
        (search, limit): (&PrincipalSearch, Option<usize>),
        wanted: &Wanted,
    ) -> Result<Answer, Error> {
        let mut out = Multistatus::default();
        let mut left = limit.unwrap_or(usize::MAX).clamp(1, PRINCIPALS_MAX);
        if search.matches(
            &self.display_name(),
            &self.addresses_of(self.user.account),
            UserType::Individual.names().0,
        ) {
            self.describe(&mut out, None, Resource::Fixed(&Target::Principal), wanted)?;
            left -= 1;
        }
        let others = self.dav.listed(self.user.account).unwrap_or_default();
        for person in others.into_iter().filter(|one| one.account != self.user.account) {
            self.check_time()?;
            let name = if person.name.is_empty() { &person.address } else { &person.name };
            if !search.matches(name, std::slice::from_ref(&person.address), person.user_type.names().0) {
                continue;
            } else if left == 0 {
                out.add_error(&self.href(target), &Condition::LIMITS.failed(""))?;
                break;
            }
            self.describe(&mut out, None, Resource::Fixed(&Target::Person(person)), wanted)?;
            left -= 1;
        }
        Ok(Answer::xml(207, out.finish(None)))
    }

    /// Answers `expand-property`.
    pub(crate) fn expand_properties(&self, target: &Target, wanted: &[Element]) -> Result<Answer, Error> {
        let mut out = Multistatus::default();
        let mut left = EXPANSIONS_MAX;
        out.add(&self.href(target), self.expanded(target, wanted, &mut left)?)?;
        Ok(Answer::xml(207, out.finish(None)))
    }

    /// The `propstat`s of a resource, in which each URL is replaced with a response about it.
    fn expanded(&self, target: &Target, wanted: &[Element], left: &mut usize) -> Result<Vec<Element>, Error> {
        *left = left
            .checked_sub(1)
            .ok_or_else(|| Condition::LIMITS.failed("the report names too many resources"))?;
        let collection = match target {
            Target::Collection(home, name) => Some(self.collection(*home, name)?),
            // The job of a shared collection runs in its owner's account, which has none of the user's data.
            _ if self.is_guest() => return Err(not_found()),
            Target::Object(..) => return Err(Condition::REPORT.failed("an object has no property to expand")),
            _ => None,
        };
        let resource = collection.as_ref().map_or(Resource::Fixed(target), Resource::Collection);
        let mut found = Vec::new();
        let mut missing = Vec::new();
        for name in wanted {
            let Some(mut property) = self.property(resource, name)? else {
                missing.push(name.emptied());
                continue;
            };
            for href in
                property.children.iter_mut().filter(|one| one.is(DAV, "href") && !name.children.is_empty())
            {
                let named = self
                    .resolve(href.text.trim())
                    .and_then(|(_, to)| self.expanded(&to, &name.children, left));
                let content = match named {
                    Err(error) if error.status() < 500 => vec![status(404)],
                    result => result?,
                };
                *href = Element::dav("response").with(href.clone()).with_all(content);
            }
            found.push(property);
        }
        Ok(propstats(found, missing))
    }
}
