//! The sending settings of domains and accounts.

use super::*;
use crate::SendingLimit::{MessageSize, MessagesPerDay};
use crate::{DomainSending, DomainSendingChange, Language, MtaStsMode, UNLIMITED};

#[test]
fn an_administrator_can_only_lower_a_limit() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let account = bench.account(domain, "jan");
    let set = |value| Change::ChangeAccountLimits { account, limits: vec![(MessagesPerDay, value)] };
    for (actor, value, effective) in [
        (Actor::Account(admin), Some(5_000), 1_000),
        (Actor::Account(admin), Some(10), 10),
        (Actor::Console, Some(50), 50),
        (Actor::Account(admin), Some(UNLIMITED), 50),
        (Actor::Account(admin), None, 50),
        (Actor::Console, Some(UNLIMITED), UNLIMITED),
        (Actor::Console, None, 1_000),
    ] {
        bench.run(actor, set(value)).unwrap();
        assert_eq!(
            bench.directory.account_sending(account).limits.effective(MessagesPerDay, 1_000),
            effective
        );
        assert_eq!(bench.reloaded(), bench.directory);
    }
    assert!(bench.directory.account_sending.is_empty());
    assert_eq!(bench.run(Actor::Account(account), set(None)), Err(Refusal::NotAllowed));
}

#[test]
fn domain_settings_are_checked_and_only_operators_choose_the_pool() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let change = |change| Change::ChangeDomainSending { domain, change };
    let pool =
        |name: &str| change(DomainSendingChange { pool: Some(Some(name.into())), ..Default::default() });
    let french = change(DomainSendingChange {
        language: Some(Language::FR),
        mta_sts_mode: Some(MtaStsMode::Enforce),
        ..Default::default()
    });
    assert_eq!(bench.run(Actor::Account(stranger), french.clone()), Err(Refusal::NotAllowed));
    assert_eq!(bench.run(Actor::Account(admin), pool("bulk")), Err(Refusal::NotAllowed));
    bench.run(Actor::Account(admin), french).unwrap();
    bench.done(pool("bulk"));
    for invalid in [
        pool("two words"),
        change(DomainSendingChange { mta_sts_max_age_seconds: Some(31_557_601), ..Default::default() }),
        change(DomainSendingChange { limits: vec![(MessageSize, Some(1_000))], ..Default::default() }),
    ] {
        assert!(bench.ask(invalid).is_err());
    }
    let sending = bench.directory.sending_of(&name("example.org")).unwrap();
    assert_eq!((sending.language, sending.pool.as_deref()), (Some(Language::FR), Some("bulk")));
    assert_eq!(bench.directory.sending_of(&name("example.net")), Some(&DomainSending::default()));
    bench.done(Change::HoldSending { account: admin, reason: String::new() });
    bench.done(Change::DeleteDomain { domain });
    assert!(bench.directory.domain_sending.is_empty() && bench.directory.account_sending.is_empty());
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_hold_keeps_its_first_reason_until_an_operator_releases_it() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let account = bench.account(domain, "jan");
    bench.run(Actor::System, Change::HoldSending { account, reason: "first".into() }).unwrap();
    bench.done(Change::HoldSending { account, reason: "second".into() });
    let hold = bench.directory.sending_hold(account).unwrap();
    assert_eq!((hold.by.as_str(), hold.reason.as_str()), ("system", "first"));
    for actor in [account, admin] {
        assert_eq!(
            bench.run(Actor::Account(actor), Change::ReleaseSending { account }),
            Err(Refusal::NotAllowed)
        );
    }
    bench.done(Change::ReleaseSending { account });
    assert_eq!(bench.directory.sending_holds().count(), 0);
    assert_eq!(bench.directory.account_sending(account).released_ms, bench.now_ms);
}

#[test]
fn a_confirmation_that_crosses_a_stricter_hold_is_refused() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let account = bench.account(domain, "jan");
    let end = crate::MailingEnd { slot_ms: 0, new_recipients: 0 };
    for is_crossed in [false, true] {
        bench.done(Change::HoldMailing { account, reason: String::new() });
        if is_crossed {
            bench.done(Change::HoldSending { account, reason: String::new() });
            bench.done(Change::HoldMailing { account, reason: String::new() });
        }
        let since_ms = bench.directory.sending_hold(account).unwrap().since_ms;
        let outcome = bench.run(Actor::Account(admin), Change::ConfirmMailing { account, since_ms, end });
        assert_eq!(
            (outcome.is_err(), bench.directory.sending_hold(account).is_some()),
            (is_crossed, is_crossed)
        );
    }
}
