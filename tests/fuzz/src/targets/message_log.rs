//! Decodes arbitrary bytes as a command of the message log, and as the filter's part of a record. A
//! command that decodes can be applied, and its rows can then be searched and removed.

use estafette_message_log::{
    Command, CountersQuery, Filter, Grouping, Party, Position, Query, QueueId, Record, Scope, Search, Viewer,
    Writer, accounts,
};
use estafette_spam_filter::{decode_results, decode_verdict};
use estafette_types::ShardId;

const SHARD: ShardId = ShardId(1);

pub(super) fn run(data: &[u8]) {
    let mut decoded = None;
    crate::bounded(4 * 1024 * 1024 + 200 * data.len(), || {
        let _ = (decode_results(data), decode_verdict(data));
        let text = String::from_utf8_lossy(data);
        assert!(QueueId::parse(&text).is_none_or(|id| id.to_string().eq_ignore_ascii_case(&text)));
        assert!(Position::parse(&text).is_none_or(|at| Position::parse(&at.to_string()) == Some(at)));
        if let Ok(record) = Record::decode(data) {
            assert_eq!(Record::decode(&record.encode()).ok(), Some(record));
        }
        decoded = Command::decode(data).ok();
    });
    let Some(command) = decoded else { return };
    let mut tx = super::shard_apply::store().transaction();
    Writer::new(SHARD, &mut tx).apply(&command).expect("rows that can be read");
    let viewer = Viewer::Operator;
    let filter = Filter::default();
    let before = Position::at(u64::MAX);
    let search =
        Search { scopes: vec![Scope::All], viewer, filter, before, after: None, since_ms: 0, limit: 10 };
    let parties = vec![Party::default()];
    let days = 0..=u32::MAX;
    let counters = CountersQuery {
        parties,
        except: Default::default(),
        address: None,
        days,
        grouping: Grouping::Address,
    };
    for query in [Query::Search(Box::new(search)), Query::Counters(counters)] {
        query.run(&tx, SHARD).expect("rows that can be read");
    }
    for account in accounts(&tx, SHARD).expect("rows that can be read") {
        let mut forget = || Writer::new(SHARD, &mut tx).apply(&Command::Forget(account));
        assert!((0..=data.len()).any(|_| !forget().expect("rows that can be read")));
    }
    assert_eq!(accounts(&tx, SHARD).expect("rows that can be read"), []);
}
