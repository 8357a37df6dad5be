//! Applies arbitrary bytes as the log of a shard. An undecodable command is reported as such; every
//! other command leaves the mailbox and queue rows consistent.

use crate::head;
use estafette_mailbox::Watchers;
use estafette_mailstore::ShardMachine;
use estafette_queue as queue;
use estafette_raft::{Context, Machine, MachineError};
use estafette_record::AsBytes;
use estafette_storage::{BlobHash, Settings, Store};
use estafette_types::ShardId;
use std::sync::{Arc, OnceLock};

const COMMANDS_MAX: usize = 20;
const SHARD: ShardId = ShardId(1);

/// An empty store; nothing is ever written to it.
pub(super) fn store() -> &'static Store {
    static STORE: OnceLock<(tempfile::TempDir, Store)> = OnceLock::new();
    let (_, store) = STORE.get_or_init(|| {
        let dir = tempfile::tempdir().expect("a folder");
        let settings = Settings { min_free_bytes: 0, cache_bytes: 1 << 20, ..Settings::default() };
        let store = Store::open(dir.path(), settings).expect("a store");
        (dir, store)
    });
    store
}

pub(super) fn run(data: &[u8]) {
    let (_, mut rng, rest) = head(data);
    let Ok(AsBytes::<Vec<Vec<u8>>>(commands)) = estafette_record::decode(rest) else { return };
    let mut machine =
        ShardMachine::new(SHARD, Arc::new(Watchers::default()), Arc::new(queue::Wakeup::default()));
    let mut tx = store().transaction();
    let mut context =
        Context { time_ms: 1_790_000_000_000, index: 1, ordinal: 0, seed: [7; 16], time_in_doubt: false };
    let bodies = [BlobHash([0; 32]), BlobHash([1; 32])];
    for command in commands.iter().take(COMMANDS_MAX) {
        context.time_ms += [0, 1, 1000, 604_800_000][rng.below(4)];
        context.index += 1;
        match machine.apply(&context, command, &bodies, &mut tx) {
            // The Raft group would stop here and discard the transaction.
            Err(MachineError::BadCommand { .. }) => return,
            other => assert!(!other.expect("rows that can be read").is_empty()),
        }
        machine.written();
        let report = queue::check(&tx, SHARD, &mut |_, _| {}).expect("rows that can be read");
        assert!(report.problems.is_empty(), "after {command:?}: {:?}", report.problems);
        let report = estafette_mailbox::check(&tx, SHARD, &mut |_, _| {}).expect("rows that can be read");
        assert!(report.problems.is_empty(), "after {command:?}: {:?}", report.problems);
    }
}
