//! Imports calendars and contacts from files and from another server (decision 126).
//!
//! An import runs on a thread of its own, on any node. `files` and `remote` read the source, this module
//! forms batches of its objects, and `store` commits them in the account.
//!
//! Invariants:
//! - No mail is sent, and no scheduling status is added.
//! - Whatever is left out is counted in the result, with its reason.
//! - An import stops when its caller has gone. Repeating it adds only the rest.

mod files;
mod migration;
mod remote;
pub(crate) mod store;

pub use remote::{LOGIN_PLACEHOLDER, OldAccount, check_url};

use crate::outside::{BATCH_BYTES, BATCH_OBJECTS, Object, ends_calendar};
use crate::proxy::{Job, Task};
use crate::target::Home;
use crate::{Dav, User};
use bytes::Bytes;
pub use estafette_dav::Error;
use estafette_dav::xml::{CALDAV, CALENDAR_SERVER, CARDDAV, DAV, Element};
use estafette_dav::{Zone, repair, split};
use estafette_model::{DavImport, DavImportedCollection, DavKind, DavOmission, DavRemark};
use estafette_node::admission::{block_on, is_abandoned, yield_turn};
use estafette_record::Record;
use estafette_types::{AccountId, Size};
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use std::time::{Duration, Instant};
use store::{Batch, Opened, Outcome, Step, Wanted};

/// The longest import.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(1800);
/// The most problems and notes that a result lists, and the most characters of the place of one.
const REMARKS_MAX: usize = 1000;
const PLACE_MAX_CHARS: usize = 300;
/// The most objects that are read for one collection.
const OBJECTS_MAX: usize = split::COMPONENTS_MAX;
/// The maximum size of a property that is taken over, and of the time zone of a calendar.
const PROPERTY_MAX_BYTES: usize = 2048;
const ZONE_MAX_BYTES: usize = 12 * 1024;
const APPLE: &str = "http://apple.com/ns/ical/";
const COMPONENT_SET: &str = "supported-calendar-component-set";
/// The properties of a collection that are taken over.
const PROPERTIES: [(&str, &str); 9] = [
    (DAV, "displayname"),
    (APPLE, "calendar-color"),
    (APPLE, "calendar-order"),
    (CALDAV, "calendar-description"),
    (CALDAV, "calendar-timezone"),
    (CALDAV, "schedule-calendar-transp"),
    (CALDAV, COMPONENT_SET),
    (CALENDAR_SERVER, "source"),
    (CARDDAV, "addressbook-description"),
];

/// The origin of an import.
pub enum Source {
    /// Files for one collection.
    Files {
        /// Their content.
        kind: DavKind,
        /// The collection, by its display name or the last segment of its URL. It is created if necessary.
        /// `None` is the default one.
        into: Option<String>,
        /// One file, or a tar archive of files. Those in its folder `.properties` describe the collection.
        body: Bytes,
        /// Whether the body is an archive.
        is_archive: bool,
    },
    /// All calendars and address books of an account on another server.
    Server(OldAccount),
}

/// How far an import goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Only logs in to the other server and finds the account.
    Test,
    /// Reads everything, and changes nothing.
    DryRun,
    /// Stores the objects.
    Store,
}

impl From<DavKind> for Home {
    fn from(kind: DavKind) -> Home {
        if kind == DavKind::Calendars { Home::Calendars } else { Home::Books }
    }
}

/// One import. It lives on a blocking thread.
struct Run {
    dav: Arc<Dav>,
    account: AccountId,
    mode: Mode,
    deadline: Instant,
    result: DavImport,
}

/// The import of one collection.
struct Filling {
    counts: DavImportedCollection,
    source: [u8; 16],
    /// The keys of the objects that the source had at earlier imports.
    earlier: Vec<[u8; 16]>,
    /// The essence of each object that it has now, by key.
    seen: BTreeMap<[u8; 16], [u8; 16]>,
    /// The objects of the next commit, and their places in the source.
    objects: Vec<Object>,
    places: Vec<String>,
    /// Whether all objects of the source were read.
    is_whole: bool,
}

impl Dav {
    /// Imports into an account, after waiting for a place in its customer's share. The import stops when the
    /// future is dropped.
    ///
    /// # Errors
    /// Status 401 if the other server rejects the login, 422 if the source cannot be used, 507 if the account
    /// is full, and 502 or 503 if a later attempt may succeed. A part may have been stored.
    pub fn import(
        self: &Arc<Self>,
        account: AccountId,
        source: Source,
        mode: Mode,
    ) -> BoxFuture<'static, Result<DavImport, Error>> {
        let dav = Arc::clone(self);
        Box::pin(async move {
            let worker = dav.imports.admit(dav.mail.peers().claimant(account)).await;
            let deadline = Instant::now() + IMPORT_TIMEOUT;
            let mut run = Run { dav, account, mode, deadline, result: DavImport::default() };
            let work = move || -> Result<DavImport, Error> {
                match source {
                    Source::Files { kind, into, body, is_archive } => {
                        files::import(&mut run, kind, into, &body, is_archive)?;
                    }
                    Source::Server(old) => remote::import(&mut run, &old)?,
                }
                Ok(run.result)
            };
            worker.run(work).await.map_err(|_| Error::http(500, "internal error"))?
        })
    }
}

/// A `DAV:prop` with those of the `found` properties that are taken over.
fn taken_over(kind: DavKind, found: &Element) -> Element {
    let is_usable = |one: &&Element| match one.name.as_str() {
        "calendar-timezone" => one.to_document().len() <= ZONE_MAX_BYTES && Zone::parse(&one.text).is_ok(),
        "source" if kind == DavKind::Contacts || crate::subscription::url_of(found).is_none() => false,
        COMPONENT_SET if one.children.is_empty() => false,
        _ => {
            (!one.text.trim().is_empty() || !one.children.is_empty())
                && one.to_document().len() <= PROPERTY_MAX_BYTES
        }
    };
    let known = PROPERTIES.iter().filter_map(|(namespace, name)| found.child(namespace, name));
    Element::dav("prop").with_all(known.filter(is_usable).cloned())
}

/// The source chooses these texts, and a terminal shows them.
fn remark(what: &str, code: DavOmission, reason: &str) -> DavRemark {
    let plain = |text: &str| text.chars().filter(|one| !one.is_control()).take(PLACE_MAX_CHARS).collect();
    DavRemark { what: plain(what), code, reason: plain(reason) }
}

impl Run {
    fn check_time(&self) -> Result<(), Error> {
        yield_turn();
        if !is_abandoned() && Instant::now() < self.deadline {
            Ok(())
        } else {
            Err(Error::http(422, "the import has taken more than 30 minutes"))
        }
    }

    /// Runs a future on this thread. Other work may use the processor while it waits.
    fn wait<T>(&self, future: impl Future<Output = T>) -> Result<T, Error> {
        self.check_time()?;
        block_on(&self.dav.runtime, future).map_err(|_| Error::http(503, "the server is stopping"))
    }

    /// Runs a step on a node that has the account.
    fn ask<T: Record>(&self, step: Step) -> Result<T, Error> {
        let dav = Arc::clone(&self.dav);
        let user = User::server(self.account);
        let job = Job::Task(Task::Import(step));
        let answer = self.wait(async move { Box::pin(dav.run(user.into(), job, None)).await })?;
        let error = if answer.status == 200 { None } else { Element::parse(&answer.body).ok() };
        match error.as_ref().and_then(|error| error.child(DAV, "responsedescription")) {
            Some(description) => Err(Error::http(answer.status, description.text.as_str())),
            None => answer.into_record(),
        }
    }

    fn skip(&mut self, what: &str, code: DavOmission, reason: &str) {
        self.result.skipped += 1;
        if self.result.problems.len() < REMARKS_MAX {
            self.result.problems.push(remark(what, code, reason));
        }
    }

    fn note(&mut self, what: &str, code: DavOmission, reason: &str) {
        if self.result.notes.len() < REMARKS_MAX {
            self.result.notes.push(remark(what, code, reason));
        }
    }

    /// Finds or creates the collection for one of the source. Returns `None` if it is refused.
    fn open(&mut self, wanted: Wanted) -> Result<Option<Filling>, Error> {
        let kind = wanted.kind;
        let source = wanted.source;
        let what = wanted.name.clone();
        let Opened { name, title, earlier } = match self.ask(Step::Open(wanted, self.mode == Mode::Store)) {
            Err(error) if error.status() == 403 => {
                self.skip(&what, DavOmission::Refused, &error.to_string());
                return Ok(None);
            }
            opened => opened?,
        };
        let title = title.replace(char::is_control, " ");
        let counts = DavImportedCollection {
            kind,
            name,
            title,
            added: 0,
            updated: 0,
            deleted: 0,
            unchanged: 0,
            kept: 0,
        };
        let seen = BTreeMap::new();
        let objects = Vec::new();
        let places = Vec::new();
        Ok(Some(Filling { counts, source, earlier, seen, objects, places, is_whole: true }))
    }

    /// Records that a part of the source's collection was not read.
    fn lose(&mut self, filling: &mut Filling, place: &str, code: DavOmission, reason: &str) {
        filling.is_whole = false;
        self.skip(&format!("{}: {place}", filling.counts.title), code, reason);
    }

    /// Imports the objects of one file.
    fn add(
        &mut self,
        filling: &mut Filling,
        file: &str,
        bytes: &[u8],
        charset: Option<&str>,
    ) -> Result<(), Error> {
        self.check_time()?;
        let home = Home::from(filling.counts.kind);
        let max_bytes = self.dav.object_max_bytes();
        let text = match home {
            Home::Books => repair::cards(bytes, charset),
            Home::Calendars => repair::calendar(bytes, charset),
        };
        let pieces = match home {
            Home::Books => split::cards(&text),
            Home::Calendars => split::calendar(&text),
        };
        let pieces = match pieces {
            Ok(pieces) => pieces,
            Err(error) => {
                self.lose(filling, file, DavOmission::TooLarge, &error.to_string());
                return Ok(());
            }
        };
        if home.pick(pieces.is_empty(), !ends_calendar(text.as_bytes())) {
            let reason = home.pick("it has no vCard", "it is no iCalendar file, or its end is missing");
            self.lose(filling, file, DavOmission::Invalid, reason);
        }
        for piece in &pieces {
            self.check_time()?;
            let place = format!("{file}: {}", piece.label());
            if piece.size() > max_bytes {
                let reason = format!("it exceeds the size limit of {}", Size::from_bytes(max_bytes as u64));
                self.lose(filling, &place, DavOmission::TooLarge, &reason);
                continue;
            }
            // A file that is one valid object stays as it is.
            let whole =
                (pieces.len() == 1 && text.len() <= max_bytes).then(|| Object::parse(home, text.clone()));
            match whole.filter(Result::is_ok).unwrap_or_else(|| Object::parse(home, piece.text())) {
                Ok(object) => self.push(filling, place, object)?,
                Err(error) => self.lose(filling, &place, DavOmission::Invalid, &error.to_string()),
            }
        }
        Ok(())
    }

    fn push(&mut self, filling: &mut Filling, place: String, object: Object) -> Result<(), Error> {
        match filling.seen.get(&object.document.key).copied() {
            Some(essence) if essence == object.essence => filling.counts.unchanged += 1,
            Some(_) => {
                self.lose(filling, &place, DavOmission::Duplicate, "an earlier entry has the same UID")
            }
            None if filling.seen.len() == OBJECTS_MAX => {
                return Err(Error::http(422, format!("a collection has more than {OBJECTS_MAX} entries")));
            }
            None => {
                let bytes: usize = filling.objects.iter().map(|one| one.text.len()).sum();
                if filling.objects.len() == BATCH_OBJECTS || bytes + object.text.len() > BATCH_BYTES {
                    self.commit(filling, Vec::new())?;
                }
                filling.seen.insert(object.document.key, object.essence);
                filling.objects.push(object);
                filling.places.push(place);
            }
        }
        Ok(())
    }

    /// Stores the waiting objects, and removes those with the keys `gone`.
    fn commit(&mut self, filling: &mut Filling, gone: Vec<[u8; 16]>) -> Result<(), Error> {
        let objects = take(&mut filling.objects);
        let mut places = take(&mut filling.places).into_iter();
        if objects.is_empty() && gone.is_empty() {
            return Ok(());
        }
        let source = filling.source;
        let counts = &mut filling.counts;
        let batch = Batch { kind: counts.kind, name: counts.name.clone(), source, objects, gone };
        for outcome in self.ask::<Vec<Outcome>>(Step::Store(batch, self.mode == Mode::Store))? {
            let what = format!("{}: {}", counts.title, places.next().unwrap_or_default());
            match outcome {
                Outcome::Added => counts.added += 1,
                Outcome::Updated => counts.updated += 1,
                Outcome::Deleted => counts.deleted += 1,
                Outcome::Unchanged => counts.unchanged += 1,
                Outcome::Kept => counts.kept += 1,
                Outcome::Forgotten => {}
                Outcome::Conflict => {
                    self.skip(
                        &what,
                        DavOmission::Conflict,
                        "it was also changed or deleted here, and stays so",
                    );
                }
                Outcome::WrongType => {
                    self.skip(&what, DavOmission::Refused, "the calendar does not take this type of entry");
                }
            }
        }
        Ok(())
    }

    /// Ends a collection. Nothing is deleted on the evidence of an incomplete reading.
    fn close(&mut self, mut filling: Filling) -> Result<(), Error> {
        self.commit(&mut filling, Vec::new())?;
        let mut gone = take(&mut filling.earlier);
        gone.retain(|key| filling.is_whole && !filling.seen.contains_key(key));
        for keys in gone.chunks(BATCH_OBJECTS) {
            self.commit(&mut filling, keys.to_vec())?;
        }
        self.result.collections.push(filling.counts);
        Ok(())
    }
}
