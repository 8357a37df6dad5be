//! The steps that make an account of a mailbox of an old server.

use super::quotas;
use super::session::{Report, Session, problem};
use crate::CliError;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::Mailbox;
use wire::PasswordImportOutcome::{Kept, Set, Unchanged};

const OTHER_LOGIN: &str = "the account exists without this login name, and nothing is changed; if it is the \
                           same user, add the name with `estafette account login-name add`";

/// Creates an account, which replaces an untouched default alias in steps between which the address keeps
/// receiving mail. `domain` is `None` in a dry run that has not created it.
pub(crate) fn create(
    session: &mut Session,
    report: &mut Report,
    domain: Option<&wire::DomainInfo>,
    mailbox: &Mailbox,
    quota: Option<u64>,
) -> Result<(), CliError> {
    session.require_unprotected(&mailbox.address.domain, "create the account")?;
    let address = mailbox.address.to_string();
    let account = wire::NewAccount {
        address: address.clone(),
        real_name: mailbox.real_name.clone(),
        quota: Some(quotas::to_wire(quota)),
        password: Some(None),
        role: None,
        onboarding: None,
        kind: None,
        members: Vec::new(),
    };
    let alias = session.find(&op::ShowAlias { alias: address.clone() })?;
    let action = match alias.filter(|alias| !alias.options.deliver_locally).zip(domain) {
        None => {
            session.change(&op::CreateAccount {}, &account)?;
            "create the account"
        }
        Some((alias, domain)) => {
            replace_alias(session, &alias, domain, &account)?;
            "create the account in place of the default alias"
        }
    };
    session.plan_account(&mailbox.address);
    quotas::report_creation(report, action, mailbox, quota);
    Ok(())
}

fn replace_alias(
    session: &mut Session,
    alias: &wire::AliasInfo,
    domain: &wire::DomainInfo,
    account: &wire::NewAccount,
) -> Result<(), CliError> {
    let is_untouched = alias.default
        && alias.options == wire::AliasOptions::default()
        && alias.destinations == [domain.administrator.as_str()]
        && domain.catch_all.as_ref() != Some(&alias.address);
    if !is_untouched {
        return Err(problem("an alias has this address; let it deliver locally, or delete it"));
    }
    let change_alias = op::ChangeAlias { alias: account.address.clone() };
    let locally = |is_on| wire::AliasUpdate { deliver_locally: Some(is_on), ..wire::AliasUpdate::default() };
    session.change(&change_alias, &locally(true))?;
    if let Err(error) = session.change(&op::CreateAccount {}, account) {
        return session.change(&change_alias, &locally(false)).and(Err(error));
    }
    session.change_without_body(&op::DeleteAlias { alias: account.address.clone() })
}

/// Whether an account is the administrator that was created together with its domain.
pub(crate) fn is_generated(account: &wire::AccountInfo, domain: &wire::DomainInfo) -> bool {
    account.username == domain.administrator && account.created_ms == domain.created_ms
}

/// Takes back the mark of the generated administrator, who now has a mailbox on the old server.
pub(crate) fn await_move(
    session: &mut Session,
    report: &mut Report,
    mailbox: &Mailbox,
) -> Result<(), CliError> {
    let account = mailbox.address.to_string();
    if !session.is_planned(&mailbox.address) {
        let row = session.client.call(&op::ShowAccountMigration { account: account.clone() })?;
        if row.copied || row.phase != wire::MigrationPhase::Moved {
            return Ok(());
        }
    }
    session.change(&op::MarkAccountMigration { account }, &wire::AccountMigrationUpdate { moved: false })?;
    report.did("leave its mail on the old server until its move");
    Ok(())
}

/// Whether an existing account lacks the name under which the old server knows the mailbox.
pub(crate) fn lacks_login_name(session: &mut Session, mailbox: &Mailbox) -> Result<bool, CliError> {
    let Some(name) = &mailbox.login_name else { return Ok(false) };
    let names = session.client.call(&op::ListLoginNames { account: mailbox.address.to_string() })?;
    Ok(!names.items.iter().any(|known| known.name.eq_ignore_ascii_case(name)))
}

/// The account may come from another file, in which its address was another user of the old server.
pub(crate) fn require_same_user(session: &mut Session, mailbox: &Mailbox) -> Result<(), CliError> {
    if lacks_login_name(session, mailbox)? { Err(problem(OTHER_LOGIN)) } else { Ok(()) }
}

pub(crate) fn add_login_name(
    session: &mut Session,
    report: &mut Report,
    mailbox: &Mailbox,
) -> Result<(), CliError> {
    let Some(name) = &mailbox.login_name else { return Ok(()) };
    let add = op::AddLoginName { account: mailbox.address.to_string(), name: name.clone() };
    let context = format!("the user must log in as {}: ", mailbox.address);
    if report.absorb(&context, session.change_without_body(&add))?.is_some() {
        report.did(format!("add the login name {name}"));
    }
    Ok(())
}

/// Disables the account if the old server has, and then imports the hash, so that it is never open.
/// `existing` is `None` for an account that this entry has created.
pub(crate) fn set_login(
    session: &mut Session,
    report: &mut Report,
    mailbox: &Mailbox,
    existing: Option<&wire::AccountInfo>,
    replace: bool,
) -> Result<(), CliError> {
    if existing.is_some_and(|account| account.kind != wire::AccountKind::Person) {
        report.kept("leave it without a login, as a team mailbox or a room");
        return Ok(());
    }
    if mailbox.is_disabled && !existing.is_some_and(|account| account.disabled) {
        let update = wire::AccountUpdate { disabled: Some(true), ..wire::AccountUpdate::default() };
        session.change(&op::ChangeAccount { account: mailbox.address.to_string() }, &update)?;
        report.did("disable it");
    }
    for text in &mailbox.problems {
        report.problem(text);
    }
    let Some(hash) = &mailbox.hash else {
        if !existing.is_some_and(|account| account.has_password) {
            report.kept("leave it without a password");
        }
        return Ok(());
    };
    let outcome = if session.is_planned(&mailbox.address) {
        let check = wire::ImportCheck { hash: Some(hash.clone()), script: None };
        session.client.send(&op::CheckImport {}, &check).map(|_| Set)
    } else {
        let request = wire::PasswordImport { hash: hash.clone(), replace, dry_run: session.dry_run };
        put_hash(session, mailbox, &request)
    };
    let context = if existing.is_none() { "the account is created without a password: " } else { "" };
    match report.absorb(context, outcome)? {
        Some(Set) => report.did("set the password"),
        Some(Unchanged) => report.kept("keep the imported hash, which awaits its first login"),
        Some(Kept) => report.kept("keep the Argon2id hash"),
        None => {}
    }
    Ok(())
}

/// Whether an existing account has got its password from this line.
pub(crate) fn has_hash(session: &mut Session, mailbox: &Mailbox) -> bool {
    let request =
        mailbox.hash.clone().map(|hash| wire::PasswordImport { hash, replace: false, dry_run: true });
    request.is_some_and(|request| matches!(put_hash(session, mailbox, &request), Ok(Unchanged)))
}

fn put_hash(
    session: &mut Session,
    mailbox: &Mailbox,
    request: &wire::PasswordImport,
) -> Result<wire::PasswordImportOutcome, CliError> {
    Ok(session.client.send(&op::ImportPassword { account: mailbox.address.to_string() }, request)?.outcome)
}
