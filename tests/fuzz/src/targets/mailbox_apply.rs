//! Applies arbitrary commands to the mailboxes of a shard. No command stops the Raft group, and the
//! rows are consistent after each one.

use crate::head;
use estafette_mailbox::{
    Action, Command, Context, DeliveryId, Flags, MailboxName, NewMessage, Response, SystemFlags, Target,
    apply, check,
};
use estafette_storage::{BlobHash, Settings, Store};
use estafette_types::{AccountId, ShardId};
use std::sync::OnceLock;

const COMMANDS_MAX: usize = 30;

/// An empty store; nothing is ever written to it.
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

/// The initial state: three messages in the INBOX of account 1, and a folder.
fn initial_state() -> Vec<Command> {
    let message = |number: u8| NewMessage {
        flags: Flags { system: SystemFlags::from_bits(number), keywords: Vec::new() },
        internal_date_ms: None,
        size: 100,
        blob: BlobHash([number; 32]),
        links: vec![u64::from(number / 3)].into(),
        has_files: None,
    };
    let deliver = |number: u8| Action::Deliver {
        id: DeliveryId { message: [number; 16], recipient: 0 },
        target: Target::Inbox,
        message: message(number),
        quota: None,
    };
    let folder = MailboxName::parse("a/b").expect("a name");
    let actions = [deliver(1), deliver(2), deliver(9), Action::Create { name: folder, special_use: None }];
    actions.into_iter().map(|action| Command::new(AccountId(1), action)).collect()
}

pub(super) fn run(data: &[u8]) {
    let (_, mut rng, mut rest) = head(data);
    let mut tx = store().transaction();
    let mut context = Context { shard: ShardId(1), time_ms: 1_790_000_000_000, time_in_doubt: false };
    let mut topics = Vec::new();
    for command in initial_state() {
        apply(&context, &command, &mut tx, &mut topics).expect("rows contradict each other");
    }
    for _ in 0..COMMANDS_MAX {
        let Ok((mut command, after)) = estafette_record::decode_prefix::<Command>(rest) else { break };
        rest = after;
        // Two accounts, so that most commands see the effects of earlier ones.
        command.account.0 &= 1;
        context.time_ms += [0, 1, 1000, 86_400_000][rng.below(4)];
        let response = apply(&context, &command, &mut tx, &mut topics).expect("rows contradict each other");
        assert_eq!(Response::decode(&response.encode()).ok(), Some(response));
        let report = check(&tx, context.shard, &mut |_, _| {}).expect("rows that can be read");
        assert!(report.problems.is_empty(), "after {command:?}: {:?}", report.problems);
    }
}
