//! The steps of an import that run in the account.
//!
//! A transient collection, the *journal*, has one empty document for each object that an import has stored.
//! It tells a change in the source from a change by the user.
//!
//! Invariants:
//! - An object is replaced or deleted only while it is as an import has left it.
//! - An object and its entry in the journal change in one commit.
//! - Without its entry, as after a restore, an object is never replaced or deleted.

use super::COMPONENT_SET;
use crate::collection::{Collection, DEFAULT, Role, is_reserved, storage_key};
use crate::context::{Context, OrFail};
use crate::http::Answer;
use crate::outside::{Object, essence};
use crate::target::Home;
use crate::{digest, subscription};
use estafette_dav::xml::{DAV, Element};
use estafette_dav::{Error, path};
use estafette_mailbox::{DOCUMENTS_MAX, Document, DocumentEdit};
use estafette_model::DavKind;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::Rights;

const JOURNAL: &str = "x/imported";
/// The number of entries at which the next import empties the journal. Deleted objects keep theirs.
const JOURNAL_MAX: u64 = 2 * DOCUMENTS_MAX;
/// The longest name in a URL that an import gives to a collection or an object.
const NAME_MAX_BYTES: usize = 200;

/// A step, and whether it writes.
#[rustfmt::skip]
#[derive(Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Step {
    /// Answers with [`Opened`].
    #[n(0)] Open(#[n(0)] Wanted, #[n(1)] bool),
    /// Answers with an [`Outcome`] for each object, and then for each key that is gone.
    #[n(1)] Store(#[n(0)] Batch, #[n(1)] bool),
}

/// A collection of the source.
#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(crate) struct Wanted {
    #[n(0)] pub(super) kind: DavKind,
    /// The last segment of its URL, or a name that the user has given.
    #[n(1)] pub(super) name: String,
    /// A `DAV:prop`.
    #[n(2)] pub(super) properties: String,
    /// If it seems to be the default one of its server, a hash of the login and the URL of its home.
    #[n(3)] pub(super) default_of: Option<[u8; 16]>,
    /// A hash of its URL; zero for files.
    #[cbor(n(4), with = "as_bytes")] pub(super) source: [u8; 16],
    /// Whether the objects that it has lost are deleted here.
    #[n(5)] pub(super) deletes: bool,
}

/// The collection that takes a [`Wanted`] one.
#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(super) struct Opened {
    #[n(0)] pub(super) name: String,
    #[n(1)] pub(super) title: String,
    /// The keys of the objects that have come from this source, if deletions are wanted.
    #[n(2)] pub(super) earlier: Vec<[u8; 16]>,
}

/// The changes of one commit. No key occurs twice.
#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(crate) struct Batch {
    #[n(0)] pub(super) kind: DavKind,
    #[n(1)] pub(super) name: String,
    #[cbor(n(2), with = "as_bytes")] pub(super) source: [u8; 16],
    #[n(3)] pub(super) objects: Vec<Object>,
    #[n(4)] pub(super) gone: Vec<[u8; 16]>,
}

#[rustfmt::skip]
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub(super) enum Outcome {
    #[n(0)] Added,
    #[n(1)] Updated,
    #[n(2)] Deleted,
    #[n(3)] Unchanged,
    /// The user's change stays, and nothing of the source is lost.
    #[n(4)] Kept,
    /// Neither side has the object any more.
    #[n(5)] Forgotten,
    /// The user's change stays, and that of the source is left out.
    #[n(6)] Conflict,
    #[n(7)] WrongType,
}

/// The `state` of a document of the journal, whose tag is the one that the object had after its import.
#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Entry {
    /// The result of [`within`] for the source.
    #[cbor(n(0), with = "as_bytes")] source: [u8; 16],
    #[cbor(n(1), with = "as_bytes")] key: [u8; 16],
    #[cbor(n(2), with = "as_bytes")] essence: [u8; 16],
}

impl Entry {
    fn of(document: &Document) -> Option<Entry> {
        estafette_record::decode(&document.state).ok()
    }
}

/// Binds a hash to a collection, so that one which is deleted and made again is filled anew.
fn within(collection: &Collection, hash: &[u8; 16]) -> [u8; 16] {
    digest(&[hash.as_slice(), &collection.state().0.to_be_bytes(), collection.key.as_bytes()].concat())
}

fn journal_put(key: [u8; 16], expected: Option<[u8; 16]>, tag: [u8; 16], state: Vec<u8>) -> DocumentEdit {
    let collection = JOURNAL.to_owned();
    let document = Document { tag, key, state, ..Document::default() };
    DocumentEdit::Put { collection, name: hex::encode(key), expected, document, content: Vec::new() }
}

impl Wanted {
    /// The key of the entry which says that this collection has become the default one. It stays so, even
    /// if the source later suggests another. An entry with the key `default_of` keeps that other one apart.
    fn default_mark(&self) -> [u8; 16] {
        digest(format!("{}/{}", self.kind, self.name).as_bytes())
    }
}

impl Context {
    pub(crate) fn import(&mut self, step: &Step) -> Result<Answer, Error> {
        match step {
            Step::Open(wanted, writes) => Ok(Answer::record(&self.open_import(wanted, *writes)?)),
            Step::Store(batch, writes) => Ok(Answer::record(&self.store_batch(batch, *writes)?)),
        }
    }

    fn journal(&self, key: &[u8; 16]) -> Result<Option<Document>, Error> {
        self.view.document(JOURNAL, &hex::encode(key)).or_fail()
    }

    /// Chooses the name here of a collection of the source.
    fn choose_name(&self, wanted: &Wanted, given: &Element) -> Result<String, Error> {
        let home = Home::from(wanted.kind);
        let name = wanted.name.as_str();
        let all = self.collections(home)?;
        let is_feed = subscription::url_of(given).is_some();
        let substitute = format!("imported-{}", hex::encode(digest(name.as_bytes())));
        let fitting: Vec<&Collection> = all
            .iter()
            .filter(|one| if is_feed { one.role == Role::Subscription } else { one.is_writable() })
            .collect();
        let is_titled = |one: &Collection| {
            given.child(DAV, "displayname").is_none()
                && one.properties.child(DAV, "displayname").is_some_and(|title| title.text == name)
        };
        let named = fitting.iter().find(|one| one.name == name || one.name == substitute);
        let is_free = (1..=NAME_MAX_BYTES).contains(&name.len())
            && path::segments(&path::encode(name)).is_ok()
            && !is_reserved(home, name)
            && all.iter().all(|one| one.name != name);
        let is_default = match &wanted.default_of {
            Some(home) => !is_feed && self.journal(home)?.is_none(),
            None => false,
        };
        Ok(match named.or_else(|| fitting.iter().find(|one| is_titled(one))) {
            _ if !is_feed && self.journal(&wanted.default_mark())?.is_some() => DEFAULT.to_owned(),
            Some(found) => found.name.clone(),
            None if is_default => DEFAULT.to_owned(),
            None if is_free => name.to_owned(),
            None => substitute,
        })
    }

    /// The edits that prepare the journal for a collection that goes to `name`.
    fn open_journal(&self, wanted: &Wanted, name: &str) -> Result<Vec<DocumentEdit>, Error> {
        let entries = self.view.collection(JOURNAL).or_fail()?.map(|row| row.documents);
        let is_full = entries >= Some(JOURNAL_MAX);
        let mark = wanted.default_mark();
        let mut edits = Vec::new();
        edits.extend(is_full.then(|| DocumentEdit::DeleteCollection { collection: JOURNAL.to_owned() }));
        if is_full || entries.is_none() {
            let collection = JOURNAL.to_owned();
            edits.push(DocumentEdit::PutCollection { collection, expected: None, properties: Vec::new() });
        }
        for key in wanted.default_of.filter(|_| name == DEFAULT).into_iter().flat_map(|home| [home, mark]) {
            if is_full || self.journal(&key)?.is_none() {
                edits.push(journal_put(key, None, key, Vec::new()));
            }
        }
        Ok(edits)
    }

    /// Creates the collection, or gives it the properties that it lacks.
    fn open_import(&mut self, wanted: &Wanted, writes: bool) -> Result<Opened, Error> {
        let home = Home::from(wanted.kind);
        let given = Element::parse(wanted.properties.as_bytes())?;
        let name = self.choose_name(wanted, &given)?;
        let key = storage_key(home, &name);
        let is_new = self.find_collection(home, &name)?.is_none();
        let expected = self.view.collection(&key).or_fail()?.map(|row| row.properties);
        let stored =
            expected.as_ref().filter(|stored| !stored.is_empty()).map(|stored| Element::parse(stored));
        let mut properties = stored.transpose()?.unwrap_or_else(|| Element::dav("prop"));
        let before = properties.children.len();
        let title = Element::dav("displayname").with_text(&wanted.name);
        for one in given.children.into_iter().chain(is_new.then_some(title)) {
            let is_fixed = !is_new && [COMPONENT_SET, "source"].contains(&one.name.as_str());
            if !is_fixed && properties.child(&one.namespace, &one.name).is_none() {
                properties.children.push(one);
            }
        }
        if is_new {
            self.prepare_subscription(&mut properties)?;
        }
        let mut edits = self.open_journal(wanted, &name)?;
        if expected.is_none() || properties.children.len() > before {
            let properties = properties.to_document().into_bytes();
            edits.push(DocumentEdit::PutCollection { collection: key.clone(), expected, properties });
        }
        if writes && is_new {
            self.forget_grants(&key)?;
        }
        if writes && !edits.is_empty() {
            self.commit(edits, true)?;
        }
        let found = self.find_collection(home, &name)?;
        let mut earlier = Vec::new();
        if let Some(collection) = found.as_ref().filter(|_| wanted.deletes) {
            let source = within(collection, &wanted.source);
            let all = self.view.documents(JOURNAL).or_fail()?;
            let entries = all.iter().filter_map(|(_, document)| Entry::of(document));
            earlier.extend(entries.filter(|entry| entry.source == source).map(|entry| entry.key));
        }
        let shown = [Some(&properties), found.as_ref().map(|one| &one.properties)].into_iter().flatten();
        let title = shown.filter_map(|all| all.child(DAV, "displayname")).next().map(|one| one.text.clone());
        Ok(Opened { title: title.unwrap_or_else(|| name.clone()), name, earlier })
    }

    fn store_batch(&mut self, batch: &Batch, writes: bool) -> Result<Vec<Outcome>, Error> {
        let collection = match self.find_collection(batch.kind.into(), &batch.name)? {
            Some(collection) => collection,
            None if writes => return Err(Error::http(422, "the collection was deleted during the import")),
            None => return Ok(vec![Outcome::Added; batch.objects.len()]),
        };
        collection.require(Rights::WRITE)?;
        let mut edits = Vec::new();
        let mut outcomes = Vec::new();
        for object in &batch.objects {
            outcomes.push(self.take_object(&collection, &batch.source, object, &mut edits)?);
        }
        for key in &batch.gone {
            outcomes.push(self.drop_object(&collection, key, &mut edits)?);
        }
        if writes && !edits.is_empty() {
            self.commit(edits, true)?;
        }
        Ok(outcomes)
    }

    fn with_key(&self, collection: &Collection, key: &[u8; 16]) -> Result<Option<(String, Document)>, Error> {
        let Some(name) = self.view.document_with_key(&collection.key, key).or_fail()? else {
            return Ok(None);
        };
        Ok(collection.document(self, &name)?.map(|document| (name, document)))
    }

    /// Chooses the name of a new object. Many clients expect the UID there.
    pub(crate) fn name_for(
        &self,
        collection: &Collection,
        uid: &str,
        document: &Document,
    ) -> Result<String, Error> {
        let is_plain = |one: char| one.is_ascii_alphanumeric() || "-_.@".contains(one);
        let ending = collection.home.pick("vcf", "ics");
        let name = format!("{uid}.{ending}");
        let is_usable = name.len() <= NAME_MAX_BYTES
            && name.chars().all(is_plain)
            && collection.document(self, &name)?.is_none();
        Ok(if is_usable { name } else { format!("{}.{ending}", hex::encode(document.tag)) })
    }

    fn take_object(
        &self,
        collection: &Collection,
        source: &[u8; 16],
        object: &Object,
        edits: &mut Vec<DocumentEdit>,
    ) -> Result<Outcome, Error> {
        if object.kind.as_ref().is_some_and(|kind| !collection.takes(kind)) {
            return Ok(Outcome::WrongType);
        }
        let key = object.document.key;
        let id = within(collection, &object.document.key);
        let present = self.with_key(collection, &key)?;
        let noted = self.journal(&id)?;
        let imported = noted.as_ref().map(|noted| noted.tag);
        let is_untouched = present.as_ref().map(|(_, document)| document.tag) == imported;
        let is_known =
            noted.as_ref().and_then(Entry::of).is_some_and(|entry| entry.essence == object.essence);
        let (outcome, tag) = match &present {
            Some((_, document)) if is_known && is_untouched => (Outcome::Unchanged, document.tag),
            _ if is_known => return Ok(Outcome::Kept),
            Some((name, document))
                if essence(&collection.stored_text(self, name, document)?) == object.essence =>
            {
                (Outcome::Unchanged, document.tag)
            }
            _ if !is_untouched => return Ok(Outcome::Conflict),
            Some(_) => (Outcome::Updated, object.document.tag),
            None => (Outcome::Added, object.document.tag),
        };
        if outcome != Outcome::Unchanged {
            let (name, old) = present.unzip();
            let name = name.map_or_else(|| self.name_for(collection, &object.uid, &object.document), Ok)?;
            edits.extend(collection.put(&name, old.as_ref(), object.document.clone(), object.text.clone()));
        }
        let entry = Entry { source: within(collection, source), key, essence: object.essence };
        let state = estafette_record::encode(&entry);
        if noted.is_none_or(|noted| noted.tag != tag || noted.state != state) {
            edits.push(journal_put(id, imported, tag, state));
        }
        Ok(outcome)
    }

    fn drop_object(
        &self,
        collection: &Collection,
        key: &[u8; 16],
        edits: &mut Vec<DocumentEdit>,
    ) -> Result<Outcome, Error> {
        let id = within(collection, key);
        let Some(noted) = self.journal(&id)? else { return Ok(Outcome::Forgotten) };
        edits.push(DocumentEdit::Delete {
            collection: JOURNAL.to_owned(),
            name: hex::encode(id),
            expected: noted.tag,
        });
        Ok(match self.with_key(collection, key)? {
            Some((name, document)) if document.tag == noted.tag => {
                edits.push(collection.delete(&name, &document));
                Outcome::Deleted
            }
            Some(_) => Outcome::Kept,
            None => Outcome::Forgotten,
        })
    }
}
