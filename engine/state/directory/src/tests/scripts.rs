//! Named Sieve scripts.

use super::Bench;
use crate::{
    Actor, Change, OwnerChange, OwnerRefusal, Refusal, Reply, SCRIPTS_MAX, SCRIPTS_MAX_BYTES, ScriptChange,
};
use estafette_types::AccountId;

fn bench() -> (Bench, AccountId) {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.example");
    let account = bench.account(domain, "ann");
    (bench, account)
}

fn ask(bench: &mut Bench, account: AccountId, change: ScriptChange) -> Result<Reply, Refusal> {
    bench.run(Actor::Account(account), Change::Owner { account, change: OwnerChange::Script(change) })
}

fn put(name: &str, script: &str) -> ScriptChange {
    ScriptChange::Put { name: name.to_owned(), script: script.to_owned() }
}

fn activate(name: &str) -> ScriptChange {
    ScriptChange::Activate(Some(name.to_owned()))
}

fn rename(from: &str, to: &str) -> ScriptChange {
    ScriptChange::Rename { from: from.to_owned(), to: to.to_owned() }
}

fn save_rules(bench: &mut Bench, account: AccountId, script: Option<&str>) {
    let revision = bench.directory.sieve_history(account).map_or(0, |history| history.revision);
    let change =
        OwnerChange::ReplaceSieve { revision, script: script.map(str::to_owned), keep_previous: false };
    bench.done(Change::Owner { account, change });
}

/// The scripts after a restart, as `name=source`, with a star before the one that delivery runs.
fn shown(bench: &Bench, account: AccountId) -> String {
    let directory = bench.reloaded();
    let scripts = directory.sieve_scripts(account);
    let running = directory.user_rules(account).and_then(|user_rules| user_rules.rules.as_ref());
    assert_eq!(running, scripts.active_name().and_then(|name| scripts.get(name)));
    let star = |name: &str| if scripts.active_name() == Some(name) { "*" } else { "" };
    let all =
        scripts.all().into_iter().map(|(name, script)| format!("{}{name}={}", star(name), script.text()));
    all.collect::<Vec<_>>().join(" ")
}

fn previous(bench: &Bench, account: AccountId) -> Option<&str> {
    bench.directory.sieve_history(account)?.previous.as_deref()
}

#[test]
fn one_of_several_scripts_is_active() {
    let (mut bench, account) = bench();
    for change in [put("a", "keep;"), put("b", "stop;"), activate("a"), activate("b"), rename("b", "c")] {
        ask(&mut bench, account, change).unwrap();
    }
    assert_eq!(shown(&bench, account), "a=keep; *c=stop;");
    for (change, refusal) in [
        (ScriptChange::Delete("c".into()), OwnerRefusal::ScriptActive { name: "c".into() }),
        (ScriptChange::Delete("A".into()), OwnerRefusal::UnknownScript { name: "A".into() }),
        (activate("b"), OwnerRefusal::UnknownScript { name: "b".into() }),
        (rename("a", "c"), OwnerRefusal::ScriptExists { name: "c".into() }),
        (rename("a", "a"), OwnerRefusal::ScriptExists { name: "a".into() }),
        (rename("a", ""), OwnerRefusal::InvalidScriptName),
        (put("a\nb", "keep;"), OwnerRefusal::InvalidScriptName),
        (put(&"é".repeat(129), "keep;"), OwnerRefusal::InvalidScriptName),
    ] {
        assert_eq!(ask(&mut bench, account, change), Err(refusal.into()));
    }
    ask(&mut bench, account, put("c", "discard;")).unwrap();
    assert_eq!((&*shown(&bench, account), previous(&bench, account)), ("a=keep; *c=discard;", Some("stop;")));
    ask(&mut bench, account, ScriptChange::Activate(None)).unwrap();
    ask(&mut bench, account, ScriptChange::Delete("a".into())).unwrap();
    assert_eq!((&*shown(&bench, account), previous(&bench, account)), ("c=discard;", Some("keep;")));
    bench.done(Change::DeleteAccount { account });
    assert!(bench.has_no_owner_records());
}

#[test]
fn the_rules_and_an_uploaded_script_never_replace_each_other() {
    let (mut bench, account) = bench();
    save_rules(&mut bench, account, Some("keep;"));
    assert_eq!(shown(&bench, account), "*rules=keep;");
    ask(&mut bench, account, put("mine", "stop;")).unwrap();
    ask(&mut bench, account, activate("mine")).unwrap();
    save_rules(&mut bench, account, Some("discard;"));
    assert_eq!(shown(&bench, account), "*mine=stop; rules=discard;");
    bench.done(Change::SetSieve { account, rules: Some("keep;".to_owned()) });
    save_rules(&mut bench, account, None);
    assert_eq!(shown(&bench, account), "*mine=keep; rules=");
    bench.done(Change::SetSieve { account, rules: None });
    save_rules(&mut bench, account, Some("stop;"));
    assert_eq!(shown(&bench, account), "rules=stop;");
}

#[test]
fn the_number_and_the_total_size_are_limited() {
    let (mut bench, account) = bench();
    let size = (SCRIPTS_MAX_BYTES / SCRIPTS_MAX) as usize;
    for number in 0..SCRIPTS_MAX {
        ask(&mut bench, account, put(&number.to_string(), &"#".repeat(size))).unwrap();
    }
    let full = OwnerRefusal::ScriptLimit { max: SCRIPTS_MAX };
    assert_eq!(ask(&mut bench, account, put("more", "#")), Err(full.into()));
    let over = OwnerRefusal::ScriptQuota { max_kib: 256 };
    assert_eq!(ask(&mut bench, account, put("0", &"#".repeat(size + 1))), Err(over.into()));
    ask(&mut bench, account, put("0", &" ".repeat(size))).unwrap();
}
