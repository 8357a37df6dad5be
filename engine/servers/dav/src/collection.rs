//! Address books and calendars: the stored ones, those that exist without set-up, the domain's
//! directory, and the birthdays.
//!
//! A default collection has no row until its first change, so reading never writes.

use crate::birthdays::{self, Books};
use crate::context::{Context, OrFail, not_found};
use crate::digest;
use crate::principals::{Listed, UserType};
use crate::scheduling::State;
use crate::sharing::{MOUNT_PREFIX, Mount};
use crate::target::{Home, Target};
use estafette_dav::xml::{CALDAV, DAV, ESTAFETTE, Element};
use estafette_dav::{Calendar, Condition, Error, Extent, Zone, card, itip};
use estafette_mailbox::{self as mailbox, Document, DocumentEdit};
use estafette_types::Rights;
use std::collections::BTreeMap;

pub(crate) const DEFAULT: &str = "default";
pub(crate) const INBOX: &str = "inbox";
pub(crate) const OUTBOX: &str = "outbox";
const DIRECTORY: &str = "directory";
/// The collections that every account has, with their display names.
const BUILT_IN: [(Home, &str, &str, Role); 7] = [
    (Home::Books, DEFAULT, "Contacts", Role::Default),
    (Home::Books, "collected", "Collected recipients", Role::Default),
    (Home::Books, DIRECTORY, "Directory", Role::Directory),
    (Home::Calendars, DEFAULT, "Calendar", Role::Default),
    (Home::Calendars, "contact-birthdays", "Birthdays", Role::Birthdays),
    (Home::Calendars, INBOX, "Inbox", Role::Inbox),
    (Home::Calendars, OUTBOX, "Outbox", Role::Outbox),
];
pub(crate) const TOKEN_PREFIX: &str = "urn:estafette:sync:";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// Made by the user.
    Own,
    /// Writable, but cannot be deleted.
    Default,
    /// Made by the user, and filled from a URL; read-only.
    Subscription,
    /// The accounts of the domain; read-only.
    Directory,
    /// The birthdays of the user's contacts; read-only.
    Birthdays,
    /// The latest scheduling messages (RFC 6638 §2.2), which clients read and delete.
    Inbox,
    /// The target of POST (RFC 6638 §2.1). It has no members.
    Outbox,
}

pub(crate) struct Collection {
    pub(crate) home: Home,
    /// The name in the user's home.
    pub(crate) name: String,
    pub(crate) role: Role,
    /// The user's rights. Those that its role allows nobody are missing.
    pub(crate) rights: Rights,
    /// The name in the store.
    pub(crate) key: String,
    pub(crate) row: Option<mailbox::Collection>,
    /// A `DAV:prop` with the properties that clients have set.
    pub(crate) properties: Element,
    /// The ID of the account.
    owner: u64,
    /// The epoch of the account. The tokens of other epochs are invalid.
    epoch_ms: u64,
    /// The vCards of the directory, by name.
    cards: BTreeMap<String, String>,
    /// The address books from which the birthdays come.
    pub(crate) books: Books,
}

pub(crate) fn is_reserved(home: Home, name: &str) -> bool {
    name.starts_with(MOUNT_PREFIX) || BUILT_IN.iter().any(|known| (known.0, known.1) == (home, name))
}

pub(crate) fn storage_key(home: Home, name: &str) -> String {
    let is_transient = (home, name) == (Home::Calendars, INBOX);
    format!("{}/{name}", if is_transient { 'x' } else { home.pick('a', 'c') })
}

/// The key of the row with the properties of a home, such as its default alarms.
pub(crate) fn home_key(home: Home) -> String {
    format!("h/{}", home.segment())
}

pub(crate) fn etag(document: &Document) -> String {
    format!("\"{}\"", hex::encode(document.tag))
}

/// Describes a valid object for the store. The summary of a calendar object is its extent, and that of a
/// card its birthday.
pub(crate) fn describe(text: &str, uid: &str, calendar: Option<&Calendar>) -> Document {
    let summary = calendar.map(|calendar| Extent::of(calendar).to_bytes());
    let tag = digest(text.as_bytes());
    let key = digest(uid.as_bytes());
    let meeting = calendar.filter(|calendar| itip::has_organizer(calendar));
    Document {
        tag,
        key,
        summary: summary.unwrap_or_else(|| birthdays::summary_of(text)),
        size: text.len() as u64,
        state: meeting
            .map(|_| estafette_record::encode(&State { tag, ..State::default() }))
            .unwrap_or_default(),
        ..Document::default()
    }
}

pub(crate) fn extent(document: &Document) -> Extent {
    Extent::from_bytes(&document.summary)
}

impl Context {
    /// The vCards of the domain's accounts; `None` if its administrator has switched the directory off.
    fn directory_cards(&self) -> Option<BTreeMap<String, String>> {
        let card = |Listed { name, address, user_type, .. }| {
            let uid = hex::encode(digest(address.as_bytes()));
            (format!("{uid}.vcf"), card::of_address(&uid, &name, &address, user_type == UserType::Room))
        };
        Some(self.dav.listed(self.account.id)?.into_iter().map(card).collect())
    }

    /// Finds a collection of the job's account by its name in the user's home.
    pub(crate) fn find_collection(&self, home: Home, name: &str) -> Result<Option<Collection>, Error> {
        if !self.is_guest() {
            return self.owned_collection(home, name);
        }
        let Some(mount) = Mount::parse(name).filter(|mount| mount.owner == self.account.id) else {
            return Ok(None);
        };
        let granted = mount.rights(&self.dav.mail, home, self.user.account);
        let found = self.owned_collection(home, &mount.name)?.filter(|_| granted != Rights::NONE);
        let Some(mut collection) = found else { return Ok(None) };
        let owner = self.dav.person(mount.owner).primary_address();
        let own = collection.properties.children;
        let overlay = self.overlay.as_ref().map(|text| Element::parse(text.as_bytes())).transpose()?;
        collection.properties = overlay.unwrap_or_else(|| Element::dav("prop"));
        for mut property in own {
            if property.is(DAV, "displayname") {
                property.text = format!("{} ({owner})", property.text);
            }
            let is_private = property.name.starts_with("default-alarm-") || property.name == "source";
            if !is_private && collection.properties.child(&property.namespace, &property.name).is_none() {
                collection.properties.children.push(property);
            }
        }
        collection.properties.children.push(Element::new(ESTAFETTE, "owner-address").with_text(owner));
        let rights = collection.rights.without(Rights::ALL.without(granted));
        Ok(Some(Collection { name: name.to_owned(), rights, ..collection }))
    }

    fn owned_collection(&self, home: Home, name: &str) -> Result<Option<Collection>, Error> {
        let mut key = storage_key(home, name);
        let mut row = self.view.collection(&key).or_fail()?;
        // A user may have made a calendar with the name of the birthdays before that was reserved.
        let built_in = BUILT_IN
            .iter()
            .find(|one| (one.0, one.1) == (home, name) && (one.3 != Role::Birthdays || row.is_none()));
        let role = built_in.map_or(Role::Own, |one| one.3);
        let mut books = Books::default();
        if role == Role::Birthdays {
            books = Books::of(self)?;
            if books.is_empty() || self.is_guest() {
                return Ok(None);
            }
            key = birthdays::PROPERTIES_KEY.to_owned();
            row = self.view.collection(&key).or_fail()?;
        }
        let cards = match role {
            Role::Own if row.is_none() => None,
            Role::Directory => self.directory_cards(),
            _ => Some(BTreeMap::new()),
        };
        let Some(cards) = cards else { return Ok(None) };
        let mut properties = match row.as_ref().filter(|row| !row.properties.is_empty()) {
            Some(row) => Element::parse(&row.properties)?,
            None => Element::dav("prop"),
        };
        if properties.child(DAV, "displayname").is_none() {
            properties
                .children
                .push(Element::dav("displayname").with_text(built_in.map_or(name, |one| one.2)));
        }
        let owner = self.account.id.0;
        let epoch_ms = self.view.row().epoch_ms;
        let rights = match role {
            Role::Own | Role::Default => Rights::ALL,
            Role::Inbox => Rights::READ | Rights::DELETE_MESSAGES,
            Role::Directory | Role::Birthdays | Role::Outbox | Role::Subscription => Rights::READ,
        };
        let name = name.to_owned();
        let stored =
            Collection { home, name, role, rights, key, row, properties, owner, epoch_ms, cards, books };
        self.with_subscription(stored).map(Some)
    }

    pub(crate) fn collection(&self, home: Home, name: &str) -> Result<Collection, Error> {
        self.find_collection(home, name)?.ok_or_else(not_found)
    }

    /// The collections of the job's account that the user sees in a home, the built-in ones first.
    pub(crate) fn collections(&self, home: Home) -> Result<Vec<Collection>, Error> {
        let stored = self.view.collections().or_fail()?;
        let prefix = storage_key(home, "");
        let own = stored
            .iter()
            .filter_map(|(key, _)| key.strip_prefix(&prefix))
            .filter(|name| !is_reserved(home, name));
        let names = BUILT_IN.iter().filter(|one| one.0 == home).map(|one| one.1).chain(own);
        let shown = |name: &str| match self.is_guest() {
            true => Mount { owner: self.account.id, name: name.to_owned() }.segment(),
            false => name.to_owned(),
        };
        names.filter_map(|name| self.find_collection(home, &shown(name)).transpose()).collect()
    }
}

impl Collection {
    pub(crate) fn target(&self) -> Target {
        Target::Collection(self.home, self.name.clone())
    }

    pub(crate) fn member(&self, name: &str) -> Target {
        Target::Object(self.home, self.name.clone(), name.to_owned())
    }

    /// Whether the user may change its objects.
    pub(crate) fn is_writable(&self) -> bool {
        self.rights.has(Rights::WRITE)
    }

    pub(crate) fn require(&self, rights: Rights) -> Result<(), Error> {
        match self.rights.has(rights) {
            true => Ok(()),
            false => Err(Condition::PRIVILEGES.failed("you may not make this change in the collection")),
        }
    }

    /// Whether a calendar takes this type of component.
    pub(crate) fn takes(&self, kind: &str) -> bool {
        let set = self.properties.child(CALDAV, "supported-calendar-component-set");
        set.is_none_or(|set| set.children.iter().any(|one| one.attribute("name") == Some(kind)))
    }

    /// The zone of floating times, if a client has set one.
    pub(crate) fn zone(&self) -> Option<Zone> {
        Zone::parse(&self.properties.child(CALDAV, "calendar-timezone")?.text).ok()
    }

    /// A number that tells the collection from others of its name, and the number of its latest change.
    /// The directory has no history, so each of its states counts as another collection.
    pub(crate) fn state(&self) -> (u64, u64) {
        if self.role == Role::Directory {
            let hash = digest(self.cards.values().map(String::as_str).collect::<String>().as_bytes());
            return (u64::from_be_bytes(hash.first_chunk().copied().unwrap_or_default()), 0);
        }
        // A default collection lives as long as its account, whose name a later one can have.
        let is_made = matches!(self.role, Role::Own | Role::Subscription);
        let identity = |row: &mailbox::Collection| if is_made { row.created_ms } else { self.owner };
        self.row.as_ref().map_or((self.owner, 0), |row| (identity(row), row.change))
    }

    pub(crate) fn token(&self, change: u64) -> String {
        format!("{TOKEN_PREFIX}{}.{}-{change}", self.state().0, self.epoch_ms)
    }

    /// The token of the present state.
    pub(crate) fn latest_token(&self) -> String {
        match self.role {
            Role::Birthdays => self.books.token(),
            _ => self.token(self.state().1),
        }
    }

    /// The number of the change in a token, if all changes since then are known.
    pub(crate) fn parse_token(&self, token: &str) -> Option<u64> {
        let change = token.rsplit_once('-')?.1.parse().ok()?;
        let floor = self.row.as_ref().map_or(0, |row| row.floor);
        (self.token(change) == token && (floor..=self.state().1).contains(&change)).then_some(change)
    }

    pub(crate) fn documents(&self, context: &Context) -> Result<Vec<(String, Document)>, Error> {
        match self.role {
            Role::Directory => {
                Ok(self.cards.iter().map(|(name, text)| (name.clone(), describe(text, name, None))).collect())
            }
            Role::Birthdays => self.books.documents(context),
            _ => context.view.documents(&self.key).or_fail(),
        }
    }

    pub(crate) fn document(&self, context: &Context, name: &str) -> Result<Option<Document>, Error> {
        match self.role {
            Role::Directory => Ok(self.cards.get(name).map(|text| describe(text, name, None))),
            Role::Birthdays => Ok(self.books.event(context, name)?.map(|(document, _)| document)),
            _ => context.view.document(&self.key, name).or_fail(),
        }
    }

    /// The text of an object as the user may see it.
    pub(crate) fn text(&self, context: &Context, name: &str, document: &Document) -> Result<String, Error> {
        let text = self.stored_text(context, name, document)?;
        match context.is_guest() && self.home == Home::Calendars {
            true => Ok(Calendar::parse(&text)?.for_others().unwrap_or(text)),
            false => Ok(text),
        }
    }

    /// The text of an object as its owner sees it.
    pub(crate) fn stored_text(
        &self,
        context: &Context,
        name: &str,
        document: &Document,
    ) -> Result<String, Error> {
        if let Some(text) = self.cards.get(name) {
            return Ok(text.clone());
        }
        if self.role == Role::Birthdays {
            return Ok(self.books.event(context, name)?.ok_or_else(not_found)?.1);
        }
        let content = context.view.document_content(&self.key, document).or_fail()?;
        String::from_utf8(content).map_err(|_| estafette_mailstore::Error::Unexpected).or_fail()
    }

    /// The edits that store an object in place of `old`.
    pub(crate) fn put(
        &self,
        name: &str,
        old: Option<&Document>,
        document: Document,
        text: String,
    ) -> Vec<DocumentEdit> {
        let collection = || self.key.clone();
        let create = || DocumentEdit::PutCollection {
            collection: collection(),
            expected: None,
            properties: Vec::new(),
        };
        let name = name.to_owned();
        let expected = old.map(|old| old.tag);
        let content = text.into_bytes();
        let put = DocumentEdit::Put { collection: collection(), name, expected, document, content };
        self.row.is_none().then(create).into_iter().chain([put]).collect()
    }

    pub(crate) fn delete(&self, name: &str, old: &Document) -> DocumentEdit {
        DocumentEdit::Delete { collection: self.key.clone(), name: name.to_owned(), expected: old.tag }
    }
}
