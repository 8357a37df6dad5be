//! The calendar of birthdays, which is derived from the account's own address books (decision 170).
//!
//! No event is stored. The row of each card has its birthday as its summary, so a listing reads no content.
//! An event is named after its book and its card, and a sync token has the latest change of each book.

use crate::collection::{TOKEN_PREFIX, storage_key};
use crate::context::{Context, OrFail};
use crate::digest;
use crate::target::Home;
use estafette_dav::{Birthday, Error};
use estafette_mailbox::{self as mailbox, DOCUMENT_NAME_MAX_BYTES, Document};
use estafette_node::admission::yield_turn;
use std::collections::BTreeMap;

/// The key of the row with the properties that clients have set, such as the colour.
pub(crate) const PROPERTIES_KEY: &str = "h/birthdays";
/// The summary of a card without a birthday. Version 0.1 has left all summaries of cards empty.
const NO_BIRTHDAY: u8 = 0;
/// The bytes of a hash that identify an address book.
const ID_BYTES: usize = 6;

/// The changed events by name; `None` for one that is gone.
pub(crate) type Changes = BTreeMap<String, Option<Document>>;

/// The [`Document::summary`] of a card.
pub(crate) fn summary_of(card: &str) -> Vec<u8> {
    Birthday::of_card(card).map_or_else(|| vec![NO_BIRTHDAY], |birthday| birthday.to_bytes())
}

struct Book {
    /// Tells it from the books of other accounts, and from earlier ones of its name.
    id: String,
    key: String,
    row: mailbox::Collection,
}

impl Book {
    /// The name of the event for a card. A card whose name would make it too long is named by a hash.
    fn event_name(&self, card: &str) -> String {
        let name = format!("{}-{card}.ics", self.id);
        match name.len() <= DOCUMENT_NAME_MAX_BYTES {
            true => name,
            false => format!("{}_{}.ics", self.id, hex::encode(digest(card.as_bytes()))),
        }
    }

    /// The card that an event is named after.
    fn card(&self, context: &Context, event: &str) -> Result<Option<Document>, Error> {
        let Some(rest) = event.strip_prefix(&self.id).and_then(|rest| rest.strip_suffix(".ics")) else {
            return Ok(None);
        };
        if let Some(name) = rest.strip_prefix('-') {
            return context.view.document(&self.key, name).or_fail();
        }
        context.check_time()?;
        let mut cards = context.view.documents(&self.key).or_fail()?.into_iter();
        Ok(cards.find(|(name, _)| self.event_name(name) == event).map(|(_, card)| card))
    }

    /// The event `name` with its text, if `card` has a birthday.
    fn event(
        &self,
        context: &Context,
        name: &str,
        card: &Document,
    ) -> Result<Option<(Document, String)>, Error> {
        let birthday = if card.summary.is_empty() {
            context.check_time()?;
            let content = context.view.document_content(&self.key, card).or_fail()?;
            Birthday::of_card(&String::from_utf8_lossy(&content))
        } else {
            Birthday::from_bytes(&card.summary)
        };
        let Some(birthday) = birthday else { return Ok(None) };
        let uid = format!("birthday-{}", hex::encode(digest(name.as_bytes())));
        let text = birthday.to_event(&uid);
        let document = Document {
            tag: digest(text.as_bytes()),
            key: digest(uid.as_bytes()),
            summary: birthday.extent().to_bytes(),
            size: text.len() as u64,
            modified_ms: card.modified_ms,
            ..Document::default()
        };
        Ok(Some((document, text)))
    }

    /// Adds the event of each card to `changes`.
    fn add(
        &self,
        context: &Context,
        cards: Vec<(String, Document)>,
        changes: &mut Changes,
    ) -> Result<(), Error> {
        for (name, card) in cards {
            yield_turn();
            let name = self.event_name(&name);
            let event = self.event(context, &name, &card)?;
            changes.insert(name, event.map(|(document, _)| document));
        }
        Ok(())
    }
}

/// The address books of an account.
#[derive(Default)]
pub(crate) struct Books {
    all: Vec<Book>,
    /// The epoch of the account. The tokens of other epochs are invalid.
    epoch_ms: u64,
}

impl Books {
    pub(crate) fn of(context: &Context) -> Result<Books, Error> {
        let prefix = storage_key(Home::Books, "");
        let book = |(key, row): (String, mailbox::Collection)| {
            let hash = digest(format!("{} {} {key}", context.account.id.0, row.created_ms).as_bytes());
            Book { id: hex::encode(hash.split_at(ID_BYTES).0), key, row }
        };
        let rows = context.view.collections().or_fail()?.into_iter();
        let all = rows.filter(|(key, _)| key.starts_with(&prefix)).map(book).collect();
        Ok(Books { all, epoch_ms: context.view.row().epoch_ms })
    }

    /// Whether the account has no contacts.
    pub(crate) fn is_empty(&self) -> bool {
        self.all.iter().all(|book| book.row.documents == 0)
    }

    fn token_prefix(&self) -> String {
        format!("{TOKEN_PREFIX}birthdays.{}:", self.epoch_ms)
    }

    /// The sync token of the present state.
    pub(crate) fn token(&self) -> String {
        let states: Vec<_> = self.all.iter().map(|book| format!("{}-{}", book.id, book.row.change)).collect();
        self.token_prefix() + &states.join(".")
    }

    /// The number of each book's change in a token, if all changes since then are known.
    fn parse_token<'a>(&self, token: &'a str) -> Option<BTreeMap<&'a str, u64>> {
        let state = |text: &'a str| {
            let (id, change) = text.split_once('-')?;
            let row = &self.all.iter().find(|book| book.id == id)?.row;
            Some((id, change.parse().ok().filter(|change| (row.floor..=row.change).contains(change))?))
        };
        token.strip_prefix(&self.token_prefix())?.split('.').map(state).collect()
    }

    pub(crate) fn documents(&self, context: &Context) -> Result<Vec<(String, Document)>, Error> {
        let mut all = Changes::new();
        for book in &self.all {
            let mut cards = context.view.documents(&book.key).or_fail()?;
            cards.retain(|(_, card)| card.summary != [NO_BIRTHDAY]);
            book.add(context, cards, &mut all)?;
        }
        Ok(all.into_iter().filter_map(|(name, event)| Some((name, event?))).collect())
    }

    /// An event with its text.
    pub(crate) fn event(&self, context: &Context, name: &str) -> Result<Option<(Document, String)>, Error> {
        for book in &self.all {
            if let Some(card) = book.card(context, name)? {
                return book.event(context, name, &card);
            }
        }
        Ok(None)
    }

    /// The changes since a token; `None` if they are unknown. A changed card without a birthday may have had
    /// one, so its event counts as deleted.
    pub(crate) fn changes(&self, context: &Context, token: &str) -> Result<Option<Changes>, Error> {
        let Some(known) = self.parse_token(token) else { return Ok(None) };
        let mut changes = Changes::new();
        for book in &self.all {
            let since = known.get(book.id.as_str()).copied().unwrap_or(0);
            let deleted = context.view.deleted_documents(&book.key, since).or_fail()?;
            changes.extend(deleted.into_iter().map(|(_, name)| (book.event_name(&name), None)));
            book.add(context, context.view.changed_documents(&book.key, since).or_fail()?, &mut changes)?;
        }
        Ok(Some(changes))
    }
}
