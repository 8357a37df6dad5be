//! Shared mailboxes of two accounts in different shards: faults, encoded links, and the spam filter.

use super::*;
use estafette_directory::password::PasswordHash;
use estafette_directory::{Change, NewAccount, Plan, PlanFields, PlanId, QuotaChoice, Reply, Role};
use estafette_directory::{CredentialEdit, FORMAT_V0_2};
use estafette_imap::codec::acl::AclAction;
use estafette_imap::codec::flag::Keyword;
use estafette_imap::session::request::ModSeqScope;
use estafette_imap::session::{Criterion, Folded, SHARED_MAILBOX};
use estafette_mailbox::{FlagChange, MailboxRef};
use estafette_mailstore::FeedbackObserver;
use estafette_test_support::{Faults, faulty_client, lost, refused};
use estafette_types::{LocalPart, MailboxId, RightsEdit};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

const SHARDS: [ShardId; 2] = [ShardId(1), ShardId(2)];
const SHARED_INBOX: &str = "Other Users/admin@example.org/INBOX";
const SOON: Duration = Duration::from_secs(20);

/// A node, and sessions of an owner in the first shard and of a member of its INBOX in the second.
async fn team() -> (Fixture, Client, Client) {
    team_on(Options::default()).await
}

async fn team_on(options: Options) -> (Fixture, Client, Client) {
    let fixture = Fixture::with(options).await;
    fixture.node.open_shard(SHARDS[1]).await;
    let (domain, owner) = fixture.node.create_example_domain(&SHARDS).await;
    let [plan, ..] = Plan::shipped();
    let fields = PlanFields { storage_bytes: None, mailboxes: None, ..plan };
    fixture.node.change(Change::ChangePlan { plan: PlanId(1), fields }).await;
    let account = NewAccount {
        local: LocalPart::parse("bob").unwrap(),
        real_name: String::new(),
        quota: QuotaChoice::Default,
        password_hash: None,
        role: Role::Owner,
        shard: SHARDS[1],
    };
    let Reply::Account { id, .. } = fixture.node.change(Change::CreateAccount { domain, account }).await
    else {
        panic!()
    };
    let [owner, guest] = [owner, id].map(|account| fixture.mail.account_ref(account).unwrap());
    for at in [owner, guest] {
        fixture.mail.execute(at, Action::Ensure, Vec::new()).await.unwrap();
    }
    let mut owner = fixture.session_of(owner);
    let guest = fixture.session_of(guest);
    owner.done(grant("INBOX", "lrswite")).await;
    (fixture, owner, guest)
}

fn grant(name: &str, rights: &str) -> Request {
    let action = AclAction::Set("bob@example.org".into(), RightsEdit::parse(rights).unwrap());
    Request::Acl { name: mailbox(name), action }
}

fn move_to(from: MailboxId, to: &str) -> Request {
    Request::Copy { mailbox: from, uids: set(&[1]), to: mailbox(to), remove: true, require_all: true }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grant_in_progress_is_refused_after_a_take_back() {
    let (fixture, mut owner, _) = team().await;
    fixture.node.change(Change::ActivateFormat { format: FORMAT_V0_2 }).await;
    owner.done(grant("INBOX", "lr")).await;
    let account = owner.0.session.as_ref().unwrap().account().account;
    let hash = PasswordHash::new("$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA");
    fixture.node.change(CredentialEdit::TakeBack(hash).of(account)).await;
    // Nothing ends this session, so it stands for a command that began before the take-back.
    assert_eq!(owner.failure(grant("INBOX", "lrs")).await, Failure::NoPermission);
    owner.0.generation = fixture.mail.directory().read().account(account).unwrap().generation();
    owner.done(grant("INBOX", "lrs")).await;
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_move_leaves_the_message_in_at_least_one_account() {
    let (fixture, mut owner, mut guest) = team().await;
    guest.append("INBOX", seen(), "x").await;
    let inbox = guest.select("INBOX").await.id;
    let faults = SHARDS.map(|shard| {
        let faults = Arc::new(Faults::default());
        let group = fixture.mail.shards().group(shard).unwrap();
        fixture.mail.shards().put(shard, faulty_client(group, &faults));
        faults
    });
    // The copy is refused; its outcome is unknown; it succeeds, and the removal is refused.
    for (shard, fault, copies) in [(0, refused(), 0), (0, lost(), 1), (1, refused(), 2)] {
        *faults[shard].always.lock() = fault;
        assert_eq!(guest.failure(move_to(inbox, SHARED_INBOX)).await, Failure::Unavailable);
        *faults[shard].always.lock() = None;
        assert_eq!(owner.select("INBOX").await.uids.len(), copies);
        assert_eq!(guest.select("INBOX").await.uids.len(), 1);
    }
    assert!(matches!(guest.request(move_to(inbox, SHARED_INBOX)).await, Response::Copied { .. }));
    assert_eq!((owner.select("INBOX").await.uids.len(), guest.select("INBOX").await.uids.len()), (3, 0));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_encoded_link_carries_messages_notifications_and_its_own_loss() {
    let (fixture, mut owner, mut guest) = team().await;
    let text = format!("Subject: Straße\r\n\r\n{}", "0123456789\r\n".repeat(1000));
    owner.append("INBOX", seen(), &text).await;
    let selected = guest.select(SHARED_INBOX).await;
    let (link, far_end) = guest.0.shared.take().unwrap().through_pipe();
    guest.0.shared = Some(Box::new(link));
    let items = FetchItems { structure: true, body: true, ..FetchItems::default() };
    let fetch = || Request::Fetch { mailbox: SHARED_MAILBOX, uids: set(&[1]), items, budget_bytes: 1 << 20 };
    let Response::Fetched { messages, .. } = guest.request(fetch()).await else { panic!() };
    assert_eq!(messages[0].body.as_ref().unwrap().concat(), text.as_bytes());
    assert_eq!(messages[0].structure.as_ref().unwrap().octets(), text.len() as u64);
    let criterion = Box::new(Criterion::Text(Folded::new("STRASSE")));
    let among = Arc::clone(&selected.uids);
    let search =
        Request::Search { mailbox: SHARED_MAILBOX, among, criterion, modseq_scope: ModSeqScope::None };
    assert!(matches!(guest.request(search).await, Response::Found { uids, .. } if uids == set(&[1])));
    owner.append("INBOX", seen(), "new").await;
    guest.request(fetch()).await;
    tokio::time::timeout(SOON, guest.0.changed()).await.unwrap();
    owner.done(grant("INBOX", "l")).await;
    assert_eq!(guest.failure(fetch()).await, Failure::MailboxGone);
    let read = Request::Read { ranges: vec![(messages[0].blob_key, 0..5)] };
    assert_eq!(guest.failure(read).await, Failure::MailboxGone);
    far_end.abort();
    assert!(far_end.await.is_err());
    tokio::time::timeout(SOON, guest.0.changed()).await.unwrap();
    assert_eq!(guest.failure(fetch()).await, Failure::Remote);
    fixture.end().await;
}

#[derive(Default)]
struct Reports(AtomicUsize);

impl FeedbackObserver for Reports {
    fn moved(self: Arc<Self>, _: MailboxRef, _: MailboxRef, _: &UidSet) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn keywords_changed(
        self: Arc<Self>,
        _: MailboxRef,
        _: &UidSet,
        _: FlagChange,
        _: &[estafette_mailbox::Keyword],
    ) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn answered(self: Arc<Self>, _: MailboxRef, _: &UidSet) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_owner_trains_the_filter() {
    let reports = Arc::new(Reports::default());
    let options = Options { feedback: Some(reports.clone()), ..Options::default() };
    let (fixture, mut owner, mut guest) = team_on(options).await;
    owner.done(grant("Junk", "lrswite")).await;
    owner.append("INBOX", seen(), "x").await;
    guest.select(SHARED_INBOX).await;
    let flags = Flags { system: SystemFlags::ANSWERED, keywords: vec![Keyword::new("$Junk").unwrap()] };
    let store = Request::Store {
        mailbox: SHARED_MAILBOX,
        uids: set(&[1]),
        how: StoreAction::Add,
        flags,
        unchanged_since: None,
        silent: false,
    };
    assert!(matches!(guest.request(store).await, Response::Stored { .. }));
    let moved = guest.request(move_to(SHARED_MAILBOX, "Other Users/admin@example.org/Junk")).await;
    assert!(matches!(moved, Response::Copied { .. }), "{moved:?}");
    assert_eq!(reports.0.load(Ordering::Relaxed), 0);
    let junk = owner.select("Junk").await.id;
    owner.request(move_to(junk, "INBOX")).await;
    assert_eq!(reports.0.load(Ordering::Relaxed), 1);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_kept_of_a_deleted_mailbox_or_after_a_personal_select() {
    let (fixture, mut owner, mut guest) = team().await;
    let account = owner.0.session.as_ref().unwrap().account().account;
    let grants = || fixture.mail.directory().read().grants_of(account).count();
    owner.done(Request::Create { name: mailbox("INBOX/a"), special_use: Vec::new() }).await;
    assert_eq!(grants(), 2);
    owner.done(Request::Delete { name: mailbox("INBOX/a") }).await;
    assert_eq!(grants(), 1);
    guest.append(SHARED_INBOX, seen(), "x").await;
    assert!(guest.0.shared.is_none());
    for name in [SHARED_INBOX, "INBOX"] {
        guest.select(name).await;
        assert_eq!((guest.0.shared.is_some(), fixture.mail.watch_count()), (name == SHARED_INBOX, 1));
    }
    fixture.end().await;
}
