//! Tests of claims: their proof, their displacement, and the formats in which they count.

use super::*;
use crate::{ClaimChange, DomainChange, DomainState, FORMAT_V0_2, NameBasis, ProofMethod, RoleRefusal};
use crate::{OpenIdChange, OpenIdSettings};

fn with_proofs() -> Bench {
    let mut bench = Bench::new();
    bench.done(Change::ActivateFormat { format: FORMAT_V0_2 });
    bench
}

fn entry(domain: &str, basis: Option<NameBasis>) -> Change {
    let new = new_domain(domain, PlanSource::Plan(PlanId(1)));
    Change::CreateDomain(NewDomain { basis, state: DomainState::Preparing, ..new })
}

fn enter(bench: &mut Bench, domain: &str, basis: Option<NameBasis>) -> DomainId {
    let Ok(Reply::Domain { id, .. }) = bench.run(Actor::Console, entry(domain, basis)) else { panic!() };
    id
}

fn prove(domain: DomainId, names: &[&str]) -> Change {
    let names = names.iter().map(|text| name(text)).collect();
    Change::Claim(ClaimChange::Prove { domain, names, method: ProofMethod::Txt })
}

fn set_state(domain: DomainId, state: DomainState) -> Change {
    Change::ChangeDomain { domain, change: DomainChange { state: Some(state), ..Default::default() } }
}

#[test]
fn a_proof_covers_all_names_and_precedes_the_service() {
    let mut bench = with_proofs();
    let id = enter(&mut bench, "own.test", Some(NameBasis::Claim));
    bench.done(Change::AddDomainAlias { domain: id, name: name("bank.test") });
    let unproven = Err(RoleRefusal::Unproven { name: "own.test".into() }.into());
    assert_eq!(bench.run(Actor::Console, set_state(id, DomainState::Live)), unproven);
    assert_eq!(bench.run(Actor::System, prove(id, &["own.test"])), unproven);
    bench.done(prove(id, &["own.test", "bank.test"]));
    assert_eq!(bench.directory.domain_state(id), DomainState::Preparing);
    bench.done(set_state(id, DomainState::Live));
}

#[test]
fn a_displaced_claim_keeps_its_accounts_under_a_provisional_name() {
    let mut bench = with_proofs();
    let first = enter(&mut bench, "shop.test", Some(NameBasis::Claim));
    let second = enter(&mut bench, "shop.test", Some(NameBasis::Contest));
    let displace = || Change::Claim(ClaimChange::Displace(name("shop.test")));
    bench.done(displace());
    bench.done(prove(second, &["shop.test"]));
    let holder = |address_text: &str| bench.directory.account_at(&address(address_text))?.domain;
    assert_eq!(holder("admin@shop.test"), Some(second));
    assert_eq!(holder(&format!("admin@shop.test.claim-{}.invalid", first.0)), Some(first));
    let taken = Err(Refusal::NameTaken { name: "shop.test".into() });
    assert_eq!(bench.run(Actor::System, displace()), taken);
    assert_eq!(bench.run(Actor::System, prove(first, &["shop.test"])), taken);
    assert_eq!(bench.run(Actor::Console, entry("shop.test", Some(NameBasis::Contest))), taken);
}

#[test]
fn a_forward_into_a_displaced_claim_keeps_the_mail() {
    let mut bench = with_proofs();
    let (own, _) = bench.domain("own.test");
    let customer = PlanSource::Customer(bench.directory.customer_of_domain(own).unwrap());
    let claim = NewDomain { basis: Some(NameBasis::Claim), ..new_domain("shop.test", customer) };
    let Ok(Reply::Domain { administrator, .. }) = bench.ask(Change::CreateDomain(claim)) else { panic!() };
    let ann = bench.account(own, "ann");
    bench.redirect(ann, &[to("admin@shop.test")], false).unwrap();
    bench.alias(own, "info", &[Destination::Account(administrator)]).unwrap();
    assert_eq!(bench.targets("ann@own.test"), ["admin@shop.test"]);
    bench.done(Change::Claim(ClaimChange::Displace(name("shop.test"))));
    assert_eq!(bench.targets("ann@own.test"), [bench.directory.account(ann).unwrap().username.to_string()]);
    assert_eq!(bench.resolve("info@own.test"), Resolution::Unknown);
}

#[test]
fn a_claim_gets_no_certificate_and_lends_no_settings_to_its_name() {
    let mut bench = with_proofs();
    let id = enter(&mut bench, "bank.test", Some(NameBasis::Claim));
    let customer = bench.directory.customer_of_domain(id).unwrap();
    bench.done(Change::SetCustomerPool(customer, Some("risky".into())));
    let counts = |bench: &Bench| {
        let directory = &bench.directory;
        [
            directory.hosted_names().any(|(_, other)| other == id),
            directory.controls_host(id, &name("imap.bank.test")),
            directory.sending_of(&name("bank.test")).is_some(),
            directory.closest_hosted("mx.bank.test").is_some(),
            directory.customer_pool(Some(&name("bank.test")), None).is_some(),
        ]
    };
    assert_eq!(counts(&bench), [false; 5]);
    bench.done(prove(id, &["bank.test"]));
    assert_eq!(counts(&bench), [true; 5]);
}

#[test]
fn no_identity_provider_is_chosen_or_trusted_for_an_address_in_a_claim() {
    let mut bench = with_proofs();
    let id = enter(&mut bench, "bank.test", Some(NameBasis::Claim));
    let settings = OpenIdSettings {
        issuer: "https://id.test".into(),
        client_id: "mail".into(),
        covers_customers: true,
        ..OpenIdSettings::default()
    };
    bench.done(
        OpenIdChange::SetProvider { customer: None, settings, secret: None, keeps_secret: true }.into(),
    );
    let counts = |bench: &Bench| {
        let directory = &bench.directory;
        let provider = directory.openid_provider(None).unwrap();
        [
            directory.openid_provider_by_domain("ann@bank.test").is_some(),
            directory.openid_candidate(provider, "admin@bank.test").is_some(),
        ]
    };
    assert_eq!(counts(&bench), [false; 2]);
    bench.done(prove(id, &["bank.test"]));
    assert_eq!(counts(&bench), [true; 2]);
}

#[test]
fn commands_ignore_claims_until_the_format_is_active() {
    let mut bench = Bench::new();
    let prepared = enter(&mut bench, "early.test", None);
    let (live, _) = bench.domain("live.test");
    let refused = bench.run(Actor::Console, entry("new.test", Some(NameBasis::Claim)));
    assert_eq!(refused, Err(Refusal::FormatNotActive { format: FORMAT_V0_2 }));
    let counts = |bench: &Bench| {
        let is_held = !bench.directory.recovery_holders(&address("admin@early.test")).is_empty();
        [is_held, bench.directory.overlaps_domain(&name("shop.early.test"), |_| true)]
    };
    assert_eq!(counts(&bench), [true; 2]);
    bench.done(Change::ActivateFormat { format: FORMAT_V0_2 });
    assert_eq!(counts(&bench), [false; 2]);
    bench.done(set_state(live, DomainState::Preparing));
    assert_eq!(Vec::from_iter(bench.directory.claims().map(|domain| domain.id)), [prepared]);
}

#[test]
fn a_domain_has_moved_away_after_three_days() {
    const DAY_MS: u64 = crate::decide::DAY_MS;
    let mut bench = with_proofs();
    let (domain, _) = bench.domain("gone.test");
    let note = |is_elsewhere| Change::Claim(ClaimChange::NoteMx { domain, is_elsewhere });
    let has_moved = |bench: &Bench, days: u64| {
        bench.directory.domain(domain).unwrap().has_moved_away(bench.now_ms + days * DAY_MS)
    };
    bench.done(note(true));
    bench.now_ms += DAY_MS;
    bench.done(note(true));
    assert!(!has_moved(&bench, 1) && has_moved(&bench, 2));
    bench.done(note(false));
    assert!(!has_moved(&bench, 9));
}
