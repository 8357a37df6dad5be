//! Describes the overwritten and deleted contacts and events of an account, and plans their restore.
//!
//! A restore is an ordinary edit, so clients synchronize it, and the version that it replaces enters
//! the history. It sends no mail to attendees, but marks those whom the deletion was sent to as not told.

use crate::collection::storage_key;
use crate::scheduling::deletion::reopened;
use crate::target::Home;
use estafette_dav::xml::Element;
use estafette_dav::{Calendar, card};
use estafette_mailbox::{AccountView, DocumentEdit, Error, PastDocument};

/// The name and the display name of the collections that take restores beside the present versions.
const RESTORED: (&str, &str) = ("restored", "Restored");
/// The most characters of a title.
const TITLE_MAX_CHARS: usize = 200;

/// Whether a version is a vCard, as opposed to a calendar object.
pub fn is_contact(past: &PastDocument) -> bool {
    past.collection.starts_with(&storage_key(Home::Books, ""))
}

/// The formatted name of a contact, or the summary of a calendar object.
pub fn title(past: &PastDocument, content: &[u8]) -> Option<String> {
    let text = std::str::from_utf8(content).ok()?;
    let title = match is_contact(past) {
        true => card::parse(text).ok()?.get("FN")?.unescaped(),
        false => {
            Calendar::parse(text).ok()?.root().children.iter().find_map(|one| one.get("SUMMARY"))?.unescaped()
        }
    };
    Some(title.chars().take(TITLE_MAX_CHARS).collect())
}

/// The edits that bring a version back, in its own collection or `beside` it in another. They replace
/// the object with the same UID, and there are none if that object is this version.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn restoring_edits(
    view: &AccountView,
    past: &PastDocument,
    content: Vec<u8>,
    beside: bool,
) -> Result<Vec<DocumentEdit>, Error> {
    let home = if is_contact(past) { Home::Books } else { Home::Calendars };
    let collection = if beside { storage_key(home, RESTORED.0) } else { past.collection.clone() };
    let (document, content) = match reopened(view, &past.document, &content)? {
        Some((document, text)) => (document, text.into_bytes()),
        None => (past.document.clone(), content),
    };
    let mut edits = Vec::new();
    if view.collection(&collection)?.is_none() {
        let named = Element::dav("prop").with_all([Element::dav("displayname").with_text(RESTORED.1)]);
        let properties =
            if beside { named.to_document().into_bytes() } else { last_properties(view, &collection)? };
        edits.push(DocumentEdit::PutCollection {
            collection: collection.clone(),
            expected: None,
            properties,
        });
    }
    let (expected, name) = match view.document_with_key(&collection, &document.key)? {
        Some(name) => (view.document(&collection, &name)?.map(|present| present.tag), name),
        None if view.document(&collection, &past.name)?.is_none() => (None, past.name.clone()),
        // Another object has taken the name.
        None => (None, format!("{}.{}", hex::encode(document.key), home.pick("vcf", "ics"))),
    };
    if expected != Some(document.tag) {
        edits.push(DocumentEdit::Put { collection, name, expected, document, content });
    }
    Ok(edits)
}

/// The properties that a collection had when it was deleted.
fn last_properties(view: &AccountView, collection: &str) -> Result<Vec<u8>, Error> {
    let all = view.past_documents(u64::MAX, usize::MAX)?;
    match all.iter().find(|(_, _, past)| past.collection == collection && past.name.is_empty()) {
        Some((id, _, past)) => Ok(view.past_document_content(*id, past)?.unwrap_or_default()),
        None => Ok(Vec::new()),
    }
}
