//! Tests of the IMAP backend over a real store and a real shard.

mod account;
mod cluster;
mod events;
mod messages;
mod names;
mod notifications;
mod searches;
mod shard_move;
mod sharing;

use super::ImapService;
use crate::{ImapPop3, ImapSettings, Pop3Settings};
use bytes::Bytes;
use estafette_auth::{Authenticator, CredentialCache, FailureMachine};
use estafette_imap::codec::command::{Mailbox, StoreAction};
use estafette_imap::session::request::{Changed, Changes, Failure, FetchItems, Message, Selected};
use estafette_imap::session::{Flags, Request, Response, SystemFlags};
use estafette_mailbox::{AccountRef, Action, NewMessage, Response as ShardResponse};
use estafette_mailstore::{AccountSession, MailStore};
use estafette_raft::{GroupId, NewBlob};
use estafette_reactor::{Peer, Protocol, Service, SessionId};
use estafette_storage::BlobHash;
use estafette_test_support::{Options, TestNode};
use estafette_types::{AccountId, ModSeq, ShardId, Uid, UidSet};
use std::sync::Arc;

const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };

/// A node with one shard and one account, which is not in the directory.
struct Fixture {
    imap_pop3: Arc<ImapPop3>,
    mail: Arc<MailStore>,
    node: TestNode,
}

impl Fixture {
    async fn new() -> Fixture {
        Fixture::with(Options::default()).await
    }

    async fn with(options: Options) -> Fixture {
        let node = TestNode::start(options).await;
        node.open_shard(AT.shard).await;
        let login =
            estafette_auth::Settings { argon2_memory: estafette_types::Size::kib(8), ..Default::default() };
        let cache = Arc::new(CredentialCache::new(&login).unwrap());
        let machine = FailureMachine::default();
        let failures = machine.view();
        let group = node.open(GroupId::SHARED_STATE, machine).await;
        let mail = Arc::clone(&node.mail);
        let net = estafette_egress::Net::new(&Default::default(), &Default::default()).unwrap();
        let imap_pop3 = Arc::new(ImapPop3 {
            imap: ImapSettings::default(),
            pop3: Pop3Settings::default(),
            managesieve: crate::ManageSieveSettings::default(),
            hostname: "mail.example.org".into(),
            jmap_url: None,
            spool_threshold: 1 << 20,
            mail: Arc::clone(&mail),
            auth: Authenticator::new(
                &login,
                cache,
                Arc::clone(&node.peers),
                group,
                failures,
                net,
                "mail.example.org".into(),
            )
            .unwrap(),
        });
        mail.shards().mailbox(AT, Action::Ensure, Vec::new()).await.unwrap();
        Fixture { imap_pop3, mail, node }
    }

    /// A session of the account.
    fn session(&self) -> Client {
        self.session_of(AT)
    }

    fn session_of(&self, at: AccountRef) -> Client {
        let protocol = self.imap_pop3.imap_protocol(false);
        let address = "127.0.0.1:1".parse().unwrap();
        let peer = Peer { session: SessionId(1), remote: address, local: address, implicit_tls: false };
        let (_, mut service) = protocol.open(peer);
        service.session = Some(AccountSession::new(Arc::clone(&self.mail), at));
        Client(service)
    }

    /// Appends `times` full batches of identical messages to INBOX.
    async fn fill(&self, times: usize) {
        let body = Bytes::from_static(b"Subject: filling\r\n\r\nsand\r\n");
        let hash = BlobHash::of(std::slice::from_ref(&body));
        let inbox = self.session().select("INBOX").await.id;
        for _ in 0..times {
            let message = NewMessage {
                flags: estafette_mailbox::Flags::default(),
                internal_date_ms: None,
                size: body.len() as u64,
                blob: hash,
                links: Default::default(),
                has_files: None,
            };
            let messages = vec![message; estafette_mailbox::COMMAND_MESSAGES_MAX];
            let blobs = vec![NewBlob::with_hash(hash, vec![body.clone()])];
            let action = Action::Append { mailbox: inbox, messages, quota: None };
            let response = self.mail.shards().mailbox(AT, action, blobs).await.unwrap();
            assert!(matches!(response, ShardResponse::Appended { .. }), "{response:?}");
        }
    }

    async fn end(self) {
        self.node.stop().await;
    }
}

/// Sends requests to the backend of one session.
struct Client(ImapService);

impl Client {
    async fn request(&mut self, request: Request) -> Response {
        self.0.handle(request).await
    }

    async fn failure(&mut self, request: Request) -> Failure {
        match self.request(request).await {
            Response::Failed(failure) => failure,
            other => panic!("{other:?}"),
        }
    }

    async fn done(&mut self, request: Request) {
        let response = self.request(request).await;
        assert!(matches!(response, Response::Done | Response::Created(_)), "{response:?}");
    }

    async fn select(&mut self, name: &str) -> Selected {
        match self
            .request(Request::Select { name: mailbox(name), read_only: false, claim_recent: false })
            .await
        {
            Response::Selected(selected) => *selected,
            other => panic!("{other:?}"),
        }
    }

    async fn append(&mut self, name: &str, flags: Flags, body: &str) -> Uid {
        let body = vec![Bytes::copy_from_slice(body.as_bytes())];
        match self
            .request(Request::Append {
                name: mailbox(name),
                flags,
                date: None,
                spool_handle: None,
                body,
                binary: false,
            })
            .await
        {
            Response::Appended { uid, .. } => uid,
            // The response for a shared mailbox, which the session treats alike.
            Response::AppendedAll { uids, .. } if uids.len() == 1 => uids.first().unwrap(),
            other => panic!("{other:?}"),
        }
    }

    fn id(&self) -> estafette_types::MailboxId {
        self.0.session.as_ref().unwrap().selected().unwrap()
    }

    async fn fetch(&mut self, uids: UidSet, items: FetchItems, budget_bytes: u64) -> (Vec<Message>, Uid) {
        let mailbox = self.id();
        match self.request(Request::Fetch { mailbox, uids, items, budget_bytes }).await {
            Response::Fetched { messages, through, .. } => (messages, through),
            other => panic!("{other:?}"),
        }
    }

    async fn store(&mut self, uids: UidSet, how: StoreAction, flags: Flags) -> (Vec<Changed>, ModSeq) {
        let mailbox = self.id();
        match self
            .request(Request::Store { mailbox, uids, how, flags, unchanged_since: None, silent: false })
            .await
        {
            Response::Stored { messages, modseq, .. } => (messages, modseq),
            other => panic!("{other:?}"),
        }
    }

    async fn expunge(&mut self, uids: UidSet) -> UidSet {
        let mailbox = self.id();
        match self.request(Request::Expunge { mailbox, uids }).await {
            Response::Expunged { uids, .. } => uids,
            other => panic!("{other:?}"),
        }
    }

    async fn changes(&mut self, since: ModSeq, known: &UidSet, limit: u32) -> Changes {
        let mailbox = self.id();
        match self
            .request(Request::Changes {
                mailbox,
                since,
                known: Arc::new(known.clone()),
                limit,
                linearizable: false,
            })
            .await
        {
            Response::Changed(changes) => changes,
            other => panic!("{other:?}"),
        }
    }
}

fn mailbox(name: &str) -> Mailbox {
    Mailbox::new(name).unwrap()
}

fn uid(value: u32) -> Uid {
    Uid::new(value).unwrap()
}

fn set(uids: &[u32]) -> UidSet {
    uids.iter().map(|value| uid(*value)).collect()
}

fn range(first: u32, last: u32) -> UidSet {
    UidSet::range(uid(first), uid(last))
}

fn seen() -> Flags {
    Flags::system(SystemFlags::SEEN)
}

fn deleted() -> Flags {
    Flags::system(SystemFlags::DELETED)
}
