//! No command fails, whichever counters, quotas and dates are at the ends of their ranges.

use super::*;
use crate::model::Counters;
use crate::store::tables::Record;
use estafette_fixture::boundaries::{Case, cases};
use estafette_fixture::records;

fn edit_counters(bench: &mut Bench, edit: impl FnOnce(&mut Counters)) {
    let mut counters = bench.directory.counters;
    edit(&mut counters);
    bench.directory.put(Record::Counters(counters), &mut bench.rows).unwrap();
}

/// A directory with the IDs that the commands of the fixtures name.
fn prepare(case: &mut Case) -> Bench {
    let mut bench = Bench::new();
    edit_counters(&mut bench, |next| {
        next.plan = 300;
        next.domain = 3;
        next.account = 257;
        next.alias = 300;
    });
    edit_counters(&mut bench, |next| next.customer = 300);
    bench.plan("largest", Some(u64::MAX), Some(u32::MAX), Some(u32::MAX), Some(u32::MAX));
    let (domain, _) = bench.domain("example.org");
    bench.account(domain, "jan");
    bench.domain("example.net");
    edit_counters(&mut bench, |next| next.account = 300);
    for name in ["ann", "bob"] {
        let quota = QuotaChoice::Bytes(case.pick(&[1, u64::MAX >> 1, u64::MAX]));
        let _ =
            bench.ask(Change::CreateAccount { domain, account: NewAccount { quota, ..new_account(name) } });
    }
    bench.alias(domain, "team", &[to("far@elsewhere.test")]).unwrap();
    edit_counters(&mut bench, |next| {
        for counter in [&mut next.domain, &mut next.account, &mut next.alias, &mut next.audit] {
            case.raise(counter);
        }
        case.raise(&mut next.customer);
        case.raise_u32(&mut next.plan);
        case.raise_u32(&mut next.last_shard.0);
    });
    bench
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let mut script: Vec<Command> = records("src/tests/fixtures/commands.hex");
    script.extend(records::<Command>("src/tests/fixtures/administration_commands.hex"));
    for (start, mut case) in cases(400).enumerate() {
        let mut bench = prepare(&mut case);
        for sample in script.iter().cycle().skip(start % script.len()).take(12) {
            let actor = case.pick(&[Actor::Console, Actor::System, Actor::Account(AccountId(257))]);
            let command = Command { actor, origin: Origin::LocalSocket, change: case.vary(&sample.change) };
            let at = At { time_ms: case.time_ms(), ..At::default() };
            let applied = bench.directory.apply(&at, &command, &mut bench.rows);
            assert!(applied.is_ok(), "{command:?}: {applied:?}");
        }
        bench.reloaded();
    }
}
