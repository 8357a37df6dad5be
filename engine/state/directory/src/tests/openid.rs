//! Which identity provider vouches for which account.

use super::*;
use crate::{AccountChange, DataKey, OpenIdChange, OpenIdProvider, OpenIdRefusal, OpenIdSettings};
use estafette_types::CustomerId;

fn settings(issuer: &str) -> OpenIdSettings {
    OpenIdSettings { issuer: issuer.into(), client_id: "mail".into(), ..OpenIdSettings::default() }
}

fn set(customer: Option<CustomerId>, settings: OpenIdSettings) -> Change {
    OpenIdChange::SetProvider { customer, settings, secret: None, keeps_secret: true }.into()
}

fn provider(bench: &Bench, customer: Option<CustomerId>) -> OpenIdProvider {
    OpenIdProvider::clone(bench.directory.openid_provider(customer).unwrap())
}

fn bind(bench: &Bench, account: AccountId, subject: &str, by_address: bool) -> Change {
    let epoch = bench.directory.openid_provider_of(bench.directory.account(account).unwrap()).unwrap().epoch;
    OpenIdChange::Bind { account, epoch, subject: subject.into(), by_address }.into()
}

fn promote(bench: &mut Bench, account: AccountId, role: Role) {
    let change = AccountChange { role: Some(role), ..AccountChange::default() };
    bench.done(Change::ChangeAccount { account, change });
}

fn is_required(bench: &Bench, account: AccountId) -> bool {
    bench.directory.requires_openid(bench.directory.account(account).unwrap())
}

#[test]
fn a_customers_provider_reaches_neither_strangers_nor_staff() {
    let mut bench = Bench::new();
    let (ours, admin) = bench.domain("example.org");
    let (theirs, _) = bench.domain("example.net");
    let customer = bench.directory.customer_of_domain(ours);
    let ann = bench.account(ours, "ann");
    bench.account(theirs, "bob");
    for owner in [None, bench.directory.customer_of_domain(theirs)] {
        let refused = bench.run(Actor::Account(admin), set(owner, settings("https://id.test")));
        assert_eq!(refused, Err(Refusal::NotAllowed));
    }
    bench.run(Actor::Account(admin), set(customer, settings("https://id.test"))).unwrap();
    let own = provider(&bench, customer);
    assert!(bench.directory.openid_candidate(&own, "Ann@example.org").is_some());
    assert!(bench.directory.openid_candidate(&own, "bob@example.net").is_none());
    bench.run(Actor::Account(admin), bind(&bench, ann, "7", false)).unwrap();
    assert!(bench.directory.openid_candidate(&own, "ann@example.org").is_none());
    assert_eq!(bench.ask(bind(&bench, admin, "7", true)), Err(OpenIdRefusal::Bound.into()));
    assert_eq!(bench.reloaded().openid_account(&own, "7").unwrap().id, ann);

    // The server's provider has the same issuer, and still does not take the customer's binding.
    bench.done(set(None, OpenIdSettings { covers_customers: true, ..settings("https://id.test") }));
    promote(&mut bench, ann, Role::Operator);
    assert_eq!(bench.directory.openid_stamp(ann), None);
    assert!(bench.directory.openid_candidate(&provider(&bench, None), "ann@example.org").is_none());
}

#[test]
fn a_requirement_locks_out_neither_its_author_nor_an_operator() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let customer = bench.directory.customer_of_domain(domain);
    let root = bench.account(domain, "root");
    promote(&mut bench, root, Role::Operator);
    let required = OpenIdSettings { required: true, ..settings("https://id.test") };
    bench.done(set(customer, settings("https://id.test")));
    let by_admin = |bench: &mut Bench| bench.run(Actor::Account(admin), set(customer, required.clone()));
    assert_eq!(by_admin(&mut bench), Err(OpenIdRefusal::NotBound.into()));
    bench.done(bind(&bench, admin, "1", true));
    by_admin(&mut bench).unwrap();
    bench.done(set(None, required));
    bench.done(bind(&bench, root, "2", false));
    assert!(is_required(&bench, admin) && !is_required(&bench, root));
}

#[test]
fn the_secret_and_the_sessions_end_with_the_issuer() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let customer = bench.directory.customer_of_domain(domain);
    let with_secret = |issuer: &str| -> Change {
        let secret = Some(DataKey::default().seal(b"secret"));
        OpenIdChange::SetProvider { customer, settings: settings(issuer), secret, keeps_secret: false }.into()
    };
    bench.done(with_secret("https://id.test"));
    bench.done(bind(&bench, admin, "1", true));
    let stamp = bench.directory.openid_stamp(admin).unwrap();
    bench.done(set(customer, OpenIdSettings { name: "Id".into(), ..settings("https://id.test") }));
    assert_eq!(bench.directory.openid_stamp(admin), Some(stamp));
    assert!(provider(&bench, customer).secret.is_some());
    let refused = bench.ask(set(customer, settings("https://other.test")));
    assert_eq!(refused, Err(OpenIdRefusal::SecretNeeded.into()));
    bench.done(with_secret("https://other.test"));
    assert_eq!(bench.directory.openid_stamp(admin), None);
    bench.done(with_secret("https://id.test"));
    assert!(bench.directory.openid_stamp(admin).is_some_and(|new| new != stamp));
}

#[test]
fn a_promotion_removes_a_binding_that_an_address_has_made() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    bench.done(set(bench.directory.customer_of_domain(domain), settings("https://id.test")));
    for (account, subject, by_address) in [(ann, "1", true), (bob, "2", false)] {
        bench.done(bind(&bench, account, subject, by_address));
        promote(&mut bench, account, Role::DomainAdministrator);
        assert_eq!(bench.directory.openid_binding(account).is_none(), by_address);
    }
}
