//! The events of webhooks, and the rules for quota levels and restores.

use super::*;
use crate::{
    AccountChange, EventPosition, HostingChange, LoggedEvent, WebhookChange, WebhookFields, WebhookState,
};

const HOUR_MS: u64 = 3_600_000;

fn create(id: &str, reseller: Option<AccountId>) -> Change {
    let fields = WebhookFields { url: Some("https://a.example/key".into()), ..WebhookFields::default() };
    WebhookChange::Create { id: id.into(), reseller, fields, secret: signing::secret("k") }.into()
}

fn with_webhook() -> (Bench, EventPosition) {
    let mut bench = Bench::new();
    bench.done(create("w", None));
    let cursor = bench.directory.webhook("w").unwrap().progress.cursor;
    (bench, cursor)
}

/// Takes the new events, two at a time, so that pages end within entries.
fn take(bench: &Bench, cursor: &mut EventPosition) -> Vec<LoggedEvent> {
    let mut found = Vec::new();
    for _ in 0..100 {
        let page = crate::events(&bench.rows, *cursor, 2, &|_| true).unwrap();
        found.extend(page.events);
        *cursor = page.next;
    }
    found
}

fn kinds(bench: &Bench, cursor: &mut EventPosition) -> Vec<&'static str> {
    let all = take(bench, cursor).into_iter().map(|one| one.event.kind.as_str());
    all.filter(|kind| !kind.starts_with("alias.")).collect()
}

#[test]
fn events_follow_from_the_writes() {
    let (mut bench, mut cursor) = with_webhook();
    let (domain, _) = bench.domain("example.org");
    assert_eq!(kinds(&bench, &mut cursor), ["customer.created", "domain.created", "account.created"]);
    let account = bench.account(domain, "ann");
    let change = AccountChange { real_name: Some("A".into()), disabled: Some(true), ..Default::default() };
    bench.done(Change::ChangeAccount { account, change: change.clone() });
    bench.done(Change::ChangeAccount { account, change });
    bench.done(Change::HoldSending { account, reason: "spam".into() });
    bench.done(Change::HoldSending { account, reason: "again".into() });
    let all = take(&bench, &mut cursor);
    let found: Vec<&str> = all.iter().map(|one| one.event.kind.as_str()).collect();
    assert_eq!(found, ["account.created", "account.updated", "account.disabled", "account.sending_held"]);
    assert_eq!(all[1].event.changed, ["real_name"]);
    assert_eq!(all[1].event.address.as_deref(), Some("ann@example.org"));
    bench.done(Change::Hosting(HostingChange::DeleteDomain(domain)));
    bench.done(Change::Hosting(HostingChange::RestoreDomain { domain, plan: None }));
    bench.done(Change::DeleteAccount { account });
    assert_eq!(kinds(&bench, &mut cursor), ["domain.deleted", "domain.restored", "account.deleted"]);
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_move_between_customers_names_only_one_in_each_event() {
    let (mut bench, mut cursor) = with_webhook();
    let (from, _) = bench.domain("example.org");
    let (domain, _) = bench.domain("example.net");
    let account = bench.account(from, "ann");
    take(&bench, &mut cursor);
    bench.done(Change::MoveAccount { account, domain, local: local("ann") });
    let all = take(&bench, &mut cursor);
    let names = |one: &LoggedEvent| (one.event.kind.as_str(), one.event.customer.clone().unwrap().name);
    assert_eq!(names(&all[0]), ("account.deleted", "example.org".to_owned()));
    assert_eq!(names(&all[1]), ("account.created", "example.net".to_owned()));
}

#[test]
fn an_administrator_has_no_webhooks() {
    let (mut bench, _) = with_webhook();
    let (_, admin) = bench.domain("example.org");
    let delete = WebhookChange::Delete("w".into()).into();
    let report = WebhookChange::QuotaLevel(admin, u64::MAX).into();
    for change in [create("x", None), create("x", Some(admin)), delete, report] {
        assert_eq!(bench.run(Actor::Account(admin), change), Err(Refusal::NotAllowed));
    }
    assert!(bench.ask(create("x", Some(admin))).is_err());
}

#[test]
fn a_mailbox_that_is_filled_and_emptied_causes_few_commands() {
    let (mut bench, mut cursor) = with_webhook();
    let (domain, _) = bench.domain("example.org");
    let account = bench.account(domain, "ann");
    let change = AccountChange { quota: Some(QuotaChoice::Bytes(100_000)), ..Default::default() };
    bench.done(Change::ChangeAccount { account, change });
    take(&bench, &mut cursor);
    let fill = |bench: &mut Bench, sizes: &[u64]| {
        for used in sizes {
            if let Some(change) = bench.directory.quota_report(account, *used, bench.now_ms) {
                bench.done(change.clone());
                assert!(bench.ask(change).is_err(), "a second node repeats the report");
            }
        }
    };
    fill(&mut bench, &[10, 89_999, 90_000, 0, 95_000, 99_500, 0, 100_000, 0]);
    assert_eq!(kinds(&bench, &mut cursor), ["account.quota_warning", "account.quota_full"]);
    bench.now_ms += HOUR_MS;
    fill(&mut bench, &[0, 0]);
    assert_eq!(kinds(&bench, &mut cursor), ["account.quota_ok"]);
    bench.done(WebhookChange::Delete("w".into()).into());
    assert_eq!(bench.directory.quota_report(account, 100_000, bench.now_ms), None);
}

#[test]
fn a_restore_forgets_the_secret_and_the_waiting_events_even_if_the_clock_is_behind() {
    let (mut bench, _) = with_webhook();
    bench.domain("example.org");
    assert_eq!(bench.directory.reset_webhooks(0, &mut bench.rows).unwrap(), ["w"]);
    let webhook = bench.directory.webhook("w").unwrap().clone();
    assert_eq!(bench.directory.webhook_state(&webhook), WebhookState::NeedsSecret);
    bench.plan("later", None, None, None, None);
    let mut cursor = webhook.progress.cursor;
    assert_eq!(kinds(&bench, &mut cursor), ["plan.created"]);
}
