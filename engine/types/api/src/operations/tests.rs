//! The rules that hold for all declarations. `tests/clients` checks each one against the real program.

use super::*;
use crate::TokenArea;
use std::collections::BTreeSet;

/// Fails with the names of the declarations that break a rule.
#[track_caller]
fn assert_none(breaks: impl Fn(&Declaration) -> bool) {
    let names: Vec<&str> = all().filter(|one| breaks(one)).map(|one| one.name).collect();
    assert_eq!(names, [""; 0]);
}

fn has_query_parameter(declaration: &Declaration, name: &str) -> bool {
    (declaration.query)().iter().any(|parameter| parameter.name == name)
}

#[test]
fn no_two_operations_share_a_route() {
    let routes: BTreeSet<_> = all().map(|one| (one.method, one.prefix(), one.path)).collect();
    assert_eq!(routes.len(), all().count());
}

#[test]
fn the_parameters_are_those_of_the_path() {
    assert_none(|one| {
        let in_path = one.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
        !in_path.eq(one.parameters.iter().map(|parameter| parameter.name))
    });
    assert_none(|one| {
        let described_by_subject = usize::from(one.subject != Subject::None);
        one.parameters.iter().skip(described_by_subject).any(|parameter| parameter.text.is_empty())
    });
}

#[test]
fn an_object_in_the_path_is_the_subject() {
    assert_none(|one| {
        let expected = match one.parameters.first().map(|parameter| parameter.name) {
            Some("account") => Subject::Account,
            Some("alias") => Subject::Alias,
            Some("domain") => Subject::Domain,
            Some("customer") => Subject::Customer,
            _ => Subject::None,
        };
        one.subject != expected
    });
}

#[test]
fn an_argument_stays_in_its_segment() {
    let operation = PutFile { account: "{name}".to_owned(), name: "a/b?c".to_owned() };
    assert_eq!(operation.path(), "/api/v1/accounts/%7Bname%7D/files/a%2Fb%3Fc");
    assert_eq!(CheckLiveness {}.path(), "/health/live");
    assert_eq!(PutFile::declaration().id(), "put_file");
}

#[test]
fn mail_is_closed_to_billing_and_sign_in_links() {
    assert_none(|one| {
        one.token == Token::Area(TokenArea::Mail)
            && (one.is_open_to(Restricted::BillingToken) || one.is_open_to(Restricted::SignInLink))
    });
}

#[test]
fn an_app_password_changes_nothing_but_its_own_mail() {
    assert_none(|one| {
        let is_own = one.subject == Subject::Account || one.token == Token::Any;
        let is_harmless = one.is_read() || one.token == Token::Area(TokenArea::Mail);
        one.is_open_to(Restricted::AppPassword) && !(is_own && is_harmless)
    });
}

#[test]
fn a_member_of_a_team_gets_only_what_an_owner_does_without_a_recent_sign_in() {
    assert_none(|one| {
        let is_of_owner = matches!(one.who, Who::OwnerOr(_) | Who::OwnerOrWebmail | Who::OwnerOfHistory);
        let is_daily = one.recent_sign_in != super::RecentSignIn::Always && one.token != Token::Never;
        one.is_open_to(Restricted::TeamMember)
            && !(one.subject == Subject::Account && is_of_owner && is_daily)
    });
}

#[test]
fn a_token_for_one_domain_reaches_no_customer() {
    assert_none(|one| one.is_open_to(Restricted::DomainToken) && one.subject == Subject::Customer);
}

#[test]
fn staff_reach_no_stored_mail_without_an_audit_entry() {
    assert_none(|one| one.token == Token::Area(TokenArea::Mail) && one.audit == Audit::Nothing);
}

/// A parameter that the handler ignores could otherwise name the caller, whose own account is not audited.
#[test]
fn an_audited_account_is_the_subject_or_a_parameter_of_the_handler() {
    assert_none(|one| {
        let has_account = one.subject == Subject::Account || has_query_parameter(one, "account");
        matches!(one.audit, Audit::Opens(_) | Audit::Changes(_)) && !has_account
    });
}

#[test]
fn only_an_account_leads_to_a_shard() {
    assert_none(|one| one.served == Served::OnShard && one.subject != Subject::Account);
}
