//! Treats the input as a message, and as the payload of rows of the search index.
//!
//! The index of the message proposes it for excerpts of all its texts. A changed row is bypassed.
//! A forged row, whose checksum is right, causes no panic, and the writer still comes to an end.

use bytes::Bytes;
use estafette_mailbox::{
    AccountRef, AccountView, Action, Command, Context, Flags, MailboxName, NewMessage, Structures, apply,
    read,
};
use estafette_mime::Folded;
use estafette_search_index::{
    Content, EmailFilter, EmailSearch, Filter, Limits, Outlines, Reader, Review, SortFields, Source,
    TextField, Writer, seal,
};
use estafette_storage::{Batch, Direction, Family, NewBlob, Read, Row, Settings, Store};
use estafette_types::{AccountId, EmailId, ShardId};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

const NOW_MS: u64 = 1_790_000_000_000;
const LIMITS: Limits =
    Limits { batch_emails: 1, step_emails: 1, segment_emails: 8, merge_ratio: 3, threads: 1 };
const ALL_KEYS: SortFields = SortFields { date: true, subject: true, addresses: true, references: true };
const STEPS_MAX: usize = 10_000;

fn store() -> &'static Store {
    static STORE: OnceLock<(tempfile::TempDir, Store)> = OnceLock::new();
    let (_, store) = STORE.get_or_init(|| {
        let dir = tempfile::tempdir().expect("a folder");
        let settings = Settings { min_free_bytes: 0, cache_bytes: 1 << 20, ..Settings::default() };
        let store = Store::open(dir.path(), settings).expect("a store");
        (dir, store)
    });
    store
}

/// A new account with one message.
struct Account<'a> {
    source: Source<'a>,
    at: AccountRef,
    blob: NewBlob,
}

impl Account<'_> {
    fn apply(&self, action: Action) {
        let context = Context { shard: self.at.shard, time_ms: NOW_MS, time_in_doubt: false };
        let mut tx = store().transaction();
        apply(&context, &Command::new(self.at.account, action), &mut tx, &mut Vec::new()).expect("rows");
        store().apply(tx).expect("a store that works");
    }

    fn append(&self, copies: usize) {
        let inbox = read::mailbox_by_name(store(), self.at, &MailboxName::inbox()).expect("rows");
        let message = NewMessage::of(&self.blob, Flags::default(), None).expect("a blob in memory");
        let mailbox = inbox.expect("an inbox").0.mailbox;
        self.apply(Action::Append { mailbox, messages: vec![message; copies], quota: None });
    }

    fn view(&self) -> AccountView {
        AccountView::new(store().view(), self.at).expect("rows").expect("an account")
    }

    fn settle(&self) {
        let step = || Writer::open(self.source, &self.view())?.step(LIMITS, NOW_MS);
        assert!((0..STEPS_MAX).any(|_| !step().expect("a store that works")));
    }

    /// Whether the first email is a candidate for all filters. It also reads its keys and snippets.
    fn is_proposed(&self, filters: &[Filter], text: &str) -> bool {
        let view = self.view();
        let mut index = Reader::open(&view);
        let email = view.email(EmailId(1)).expect("rows").expect("an email");
        let keys =
            index.sort_keys(self.source, &[email.blob], |blob| (email.id, *blob), ALL_KEYS, drop, |_, _| ());
        assert_eq!(keys.expect("a message that can be read").len(), 1);
        if let Some(outline) = Outlines::new(store(), self.at).get(email.id, &email.blob) {
            self.source.structures.decode_outline(&email.blob, outline, false);
        }
        let filter = EmailFilter::<()>::Text(TextField::Text, text.to_owned());
        if let Ok(search) = EmailSearch::new(self.source, &mut index, &filter) {
            let snippet = search.snippet(&email).expect("a message that can be read");
            assert!(snippet.preview.is_none_or(|preview| preview.len() <= 255));
        }
        filters.iter().all(|filter| index.candidates(filter).contains(email.id))
    }
}

pub(super) fn run(data: &[u8]) {
    static ACCOUNTS: AtomicU64 = AtomicU64::new(1);
    let (choice, mut rng, rest) = crate::head(data);
    let structures = Structures::new(1 << 20);
    let at = AccountRef { shard: ShardId(1), account: AccountId(ACCOUNTS.fetch_add(1, Ordering::Relaxed)) };
    let blob = NewBlob::of(vec![Bytes::copy_from_slice(rest)]);
    let account = Account { source: Source { store: store(), structures: &structures, at }, at, blob };
    let mut batch = Batch::new();
    let (done, wait) = std::sync::mpsc::channel();
    batch.add_blob(account.blob.clone());
    store().commit(batch, Vec::new(), move |result| drop(done.send(result)));
    wait.recv().expect("a result").expect("a store that works");
    account.apply(Action::Ensure);
    account.append(1);
    account.settle();

    let mut filters = Vec::new();
    let mut last = String::new();
    let mut excerpt = |text: &str| {
        last = text.chars().skip(rng.below(text.len() + 1)).take(1 + rng.below(12)).collect();
        let folded = Folded::new(&last);
        // An excerpt that cuts a sequence of combining marks may fold differently.
        filters.extend(folded.is_in(text).then(|| Filter::text(&folded)));
        filters.len() > 64
    };
    let mut content = Content::new(account.source, account.blob.hash());
    content
        .headers(&mut excerpt)
        .and_then(|_| content.body(&mut excerpt))
        .expect("a message that can be read");
    assert!(account.is_proposed(&filters, &last));

    let start = [&at.shard.0.to_be_bytes()[..], &at.account.0.to_be_bytes()].concat();
    let rows = store().scan(Family::Search, start..Vec::new(), Direction::Forward).expect("rows");
    let rows: Vec<Row> = rows.collect::<Result<_, _>>().expect("rows");
    let Row { key, value } = &rows[usize::from(choice) % rows.len()];
    let put = |value: &[u8]| {
        let mut batch = Batch::new();
        batch.put(Family::Search, key, value);
        store().apply_batch(batch).expect("a store that works");
    };
    let mut changed = value.to_vec();
    changed[rng.below(value.len())] ^= 1 << rng.below(8);
    put(&changed);
    assert!(account.is_proposed(&filters, &last));
    for payload in [&changed[1..changed.len() - 4], rest] {
        put(&seal(key, payload));
        account.is_proposed(&filters, &last);
    }
    // These are merged with the forged segment.
    account.append(3);
    account.settle();
    Writer::open(account.source, &account.view()).and_then(|one| one.review(Review::Rebuild)).expect("rows");
    account.settle();
    assert!(account.is_proposed(&filters, &last));
    estafette_search_index::remove(store(), at).expect("a store that works");
}
