//! Tests over a real store. The reference is always a scan of all emails.

mod examples;
mod folding;
mod late;
mod outlines;
mod parcels;
mod property;

use crate::manifest::Manifest;
use crate::*;
use bytes::Bytes;
use estafette_mailbox::{
    AccountRef, AccountView, Action, Command, Context, Edit, Flags, MailboxName, NewMessage, Outcome,
    Response, Structures, apply, read,
};
use estafette_mime::Folded;
use estafette_storage::{Batch, BlobHash, Direction, Family, NewBlob, Read, Row, Settings, Store};
use estafette_types::{AccountId, EmailId, ShardId};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
const NOW_MS: u64 = 1_790_000_000_000;
const SMALL: Limits =
    Limits { batch_emails: 2, step_emails: 3, segment_emails: 16, merge_ratio: 3, threads: 1 };
const ALL_KEYS: SortFields = SortFields { date: true, subject: true, addresses: true, references: true };

/// A search, as IMAP evaluates it.
#[derive(Clone, Debug)]
enum Search {
    Header(&'static str, String),
    Address(&'static str, String),
    Body(String),
    Text(String),
    And(Vec<Search>),
    Or(Vec<Search>),
    Not(Box<Search>),
}

impl Search {
    fn filter(&self) -> Filter {
        match self {
            Search::Header(name, text) | Search::Address(name, text) => {
                Filter::header(name, &Folded::new(text))
            }
            Search::Body(text) => Filter::body(&Folded::new(text)),
            Search::Text(text) => Filter::text(&Folded::new(text)),
            Search::And(all) => Filter::all_of(all.iter().map(Search::filter)),
            Search::Or(some) => Filter::any_of(some.iter().map(Search::filter)),
            Search::Not(one) => one.filter().negated(),
        }
    }

    /// A similar search in JMAP.
    fn for_jmap(&self) -> EmailFilter<()> {
        match self {
            Search::Header(name, text) | Search::Address(name, text) => {
                EmailFilter::Header((*name).to_owned(), Some(text.clone()))
            }
            Search::Body(text) => EmailFilter::Text(TextField::Body, text.clone()),
            Search::Text(text) => EmailFilter::Text(TextField::Text, text.clone()),
            Search::And(all) => EmailFilter::And(all.iter().map(Search::for_jmap).collect()),
            Search::Or(some) => EmailFilter::Or(some.iter().map(Search::for_jmap).collect()),
            Search::Not(one) => EmailFilter::Not(Box::new(one.for_jmap())),
        }
    }

    fn matches(&self, content: &mut Content<'_>) -> bool {
        match self {
            Search::Header(name, text) => {
                content.header(name, &mut |value| Folded::new(text).is_in_header(value)).unwrap()
            }
            Search::Address(name, text) => {
                let structure = content.structure().unwrap();
                let envelope = structure.envelope().unwrap();
                let list = if *name == "From" { &envelope.from } else { &envelope.to };
                let folded = Folded::new(text);
                Search::Header(name, text.clone()).matches(content)
                    || (folded.as_str().contains(['<', '>', '@', '"'])
                        && list.iter().any(|address| folded.is_in_address(address)))
            }
            Search::Body(text) => content.body(&mut |part| Folded::new(text).is_in(part)).unwrap(),
            Search::Text(text) => {
                content.headers(&mut |field| Folded::new(text).is_in_header(field)).unwrap()
                    || Search::Body(text.clone()).matches(content)
            }
            Search::And(all) => all.iter().all(|one| one.matches(content)),
            Search::Or(some) => some.iter().any(|one| one.matches(content)),
            Search::Not(one) => !one.matches(content),
        }
    }
}

fn body(text: &str) -> Search {
    Search::Body(text.to_owned())
}

/// The files below a folder, with their lengths.
fn files(folder: &Path) -> std::io::Result<BTreeMap<PathBuf, u64>> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else {
            let length = path.metadata()?.len();
            found.insert(path, length);
        }
    }
    Ok(found)
}

/// Copies the folder of an open store. RocksDB compacts in the background, so a copy during which a
/// file has changed is repeated.
fn copy_at_rest(folder: &Path) -> TempDir {
    const ATTEMPTS_MAX: usize = 1000;
    let attempt = || {
        let copy = tempfile::tempdir()?;
        let before = files(folder)?;
        for path in before.keys() {
            let target = copy.path().join(path.strip_prefix(folder).unwrap());
            std::fs::create_dir_all(target.parent().unwrap())?;
            std::fs::copy(path, target)?;
        }
        std::io::Result::Ok((files(folder)? == before).then_some(copy))
    };
    (0..ATTEMPTS_MAX).find_map(|_| attempt().ok().flatten()).expect("the store never comes to rest")
}

/// A store with one account.
struct Fixture {
    store: Store,
    structures: Structures,
    folder: TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let fixture = Fixture::open(tempfile::tempdir().unwrap());
        fixture.apply(Action::Ensure, NOW_MS);
        fixture
    }

    fn open(folder: TempDir) -> Fixture {
        let store =
            Store::open(folder.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        Fixture { store, structures: Structures::default(), folder }
    }

    /// The length of the write-ahead log in bytes.
    fn wal_bytes(&self) -> u64 {
        newest_wal(self.folder.path()).metadata().unwrap().len()
    }

    /// Opens a copy of the files after a power loss that has kept `wal_bytes` of the write-ahead log.
    fn crashed(&self, wal_bytes: u64) -> Fixture {
        let folder = copy_at_rest(self.folder.path());
        let wal = std::fs::File::options().write(true).open(newest_wal(folder.path())).unwrap();
        wal.set_len(wal_bytes).unwrap();
        Fixture::open(folder)
    }

    fn source(&self) -> Source<'_> {
        Source { store: &self.store, structures: &self.structures, at: AT }
    }

    fn view(&self) -> AccountView {
        AccountView::new(self.store.view(), AT).unwrap().unwrap()
    }

    fn apply(&self, action: Action, time_ms: u64) -> Response {
        let context = Context { shard: AT.shard, time_ms, time_in_doubt: false };
        let mut tx = self.store.transaction();
        let response = apply(&context, &Command::new(AT.account, action), &mut tx, &mut Vec::new()).unwrap();
        self.store.apply(tx).unwrap();
        response
    }

    fn edit(&self, edits: Vec<Edit>, time_ms: u64) {
        let response = self.apply(Action::Edit { if_state: None, edits, quota: None }, time_ms);
        let Response::Edited(edited) = response else { panic!("{response:?}") };
        assert!(!edited.outcomes.iter().any(|outcome| matches!(outcome, Outcome::Refused(_))));
    }

    fn store_blobs(&self, messages: &[String]) {
        let mut batch = Batch::new();
        messages.iter().for_each(|message| batch.add_blob(NewBlob::of(vec![Bytes::from(message.clone())])));
        let (done, wait) = std::sync::mpsc::channel();
        self.store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
        wait.recv().unwrap().unwrap();
    }

    fn add_rows(&self, messages: &[String], time_ms: u64) {
        let inbox = read::mailbox_by_name(&self.store, AT, &MailboxName::inbox()).unwrap().unwrap().0.mailbox;
        let create = |message: &String| {
            let blob = NewBlob::of(vec![Bytes::from(message.clone())]);
            let message = NewMessage::of(&blob, Flags::default(), None).unwrap();
            Edit::CreateEmail { message, mailboxes: vec![inbox] }
        };
        self.edit(messages.iter().map(create).collect(), time_ms);
    }

    fn add(&self, messages: &[String]) {
        self.store_blobs(messages);
        self.add_rows(messages, NOW_MS);
    }

    fn destroy(&self, id: u64) {
        self.edit(vec![Edit::DestroyEmail { id: EmailId(id) }], NOW_MS);
    }

    fn step(&self, limits: Limits, now_ms: u64) -> bool {
        Writer::open(self.source(), &self.view()).unwrap().step(limits, now_ms).unwrap()
    }

    fn settle(&self, limits: Limits, now_ms: u64) {
        assert!((0..1000).any(|_| !self.step(limits, now_ms)), "the writer does not come to an end");
    }

    fn review(&self, review: Review) {
        Writer::open(self.source(), &self.view()).unwrap().review(review).unwrap();
    }

    fn index_rows(&self) -> Vec<Row> {
        let rows = self.store.scan(Family::Search, Vec::new()..Vec::new(), Direction::Forward).unwrap();
        rows.map(Result::unwrap).collect()
    }

    /// Replaces or deletes a row of the index.
    fn put(&self, key: &[u8], value: Option<&[u8]>) {
        let mut batch = Batch::new();
        match value {
            Some(value) => batch.put(Family::Search, key, value),
            None => batch.delete(Family::Search, key),
        }
        self.store.apply_batch(batch).unwrap();
    }

    /// The number of emails in each segment.
    fn segments(&self) -> Vec<u16> {
        Manifest::read(&self.view()).unwrap().segments.iter().map(|segment| segment.emails).collect()
    }

    fn candidates(&self, search: &Search) -> Vec<u64> {
        let candidates = Reader::open(&self.view()).candidates(&search.filter());
        candidates.list(usize::MAX).unwrap().into_iter().map(|id| id.0).collect()
    }

    fn proven(&self, search: &Search) -> Vec<u64> {
        let found = Reader::open(&self.view()).candidates(&search.filter());
        self.candidates(search)
            .into_iter()
            .filter(|id| found.verdict(EmailId(*id)) == Verdict::Proven)
            .collect()
    }

    /// The results of JMAP searches.
    fn query(&self, searches: &[Search]) -> Vec<Vec<EmailId>> {
        let view = self.view();
        let all: Vec<_> = emails(&view).iter().map(|(id, _)| view.email(*id).unwrap().unwrap()).collect();
        let query = |search: &Search| {
            let search =
                EmailSearch::new(self.source(), &mut Reader::open(&view), &search.for_jmap()).unwrap();
            let matches =
                |email| search.matches(email, &mut |(), _| Ok::<_, Error>(true), &|| Ok(())).unwrap();
            all.iter().filter(|email| matches(email)).map(|email| email.id).collect()
        };
        searches.iter().map(query).collect()
    }

    /// Compares searches and sort keys with a scan of the same snapshot, and returns the number of
    /// emails that the index ruled out.
    fn compare(&self, searches: &[Search]) -> usize {
        let view = self.view();
        let mut ruled_out = 0;
        let emails = emails(&view);
        let mut index = Reader::open(&view);
        for search in searches {
            let candidates = index.candidates(&search.filter());
            let listed = candidates.list(usize::MAX).unwrap();
            for (id, blob) in &emails {
                assert_eq!(listed.contains(id), candidates.contains(*id));
                let verdict = candidates.verdict(*id);
                if verdict != Verdict::Possible {
                    let is_match = search.matches(&mut Content::of_email(self.source(), *id, *blob));
                    assert_eq!(is_match, verdict == Verdict::Proven, "{id}: {search:?}");
                    ruled_out += usize::from(!is_match);
                }
            }
        }
        let mut keys = |email: fn(&(EmailId, BlobHash)) -> (EmailId, BlobHash)| {
            index
                .sort_keys(self.source(), &emails, email, ALL_KEYS, drop, |_, keys| format!("{keys:?}"))
                .unwrap()
        };
        // No segment covers the ID 0, so these keys come from the messages.
        assert_eq!(keys(|email| *email), keys(|email| (EmailId(0), email.1)));
        ruled_out
    }
}

fn newest_wal(folder: &Path) -> PathBuf {
    let files = std::fs::read_dir(folder.join("db")).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| path.extension().is_some_and(|ending| ending == "log")).max().unwrap()
}

fn emails(view: &AccountView) -> Vec<(EmailId, BlobHash)> {
    view.emails_after(EmailId(0)).unwrap().map(Result::unwrap).map(|(id, row)| (id, row.blob)).collect()
}
