//! Imports one mailbox of an inventory: its account, its Sieve scripts and its autoresponder.

use crate::CliError;
use crate::import::session::{Report, Session, problem};
use crate::import::{accounts, quotas, scripts};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_inventory::{AutoReply, Mailbox, Script};

/// The auto-reply that the out-of-office form edits.
const AUTO_REPLY_NAME: &str = "vacation";

const ADMINISTRATOR: &str = "the address belongs to the domain's administrator here, who is another user; \
                             appoint another administrator, and delete this account";

/// A mailbox, and what its account is to be.
pub(super) struct Target<'a> {
    pub(super) mailbox: &'a Mailbox,
    /// `None` in a dry run that has not created it.
    pub(super) domain: Option<&'a wire::DomainInfo>,
    /// The quota of a new account.
    pub(super) quota: Option<u64>,
    /// Whether it is the system user of a cPanel account.
    pub(super) is_administrator: bool,
    pub(super) is_sending_held: bool,
}

pub(super) fn import(session: &mut Session, target: &Target<'_>) -> Result<(), CliError> {
    let mailbox = target.mailbox;
    let address = mailbox.address.to_string();
    let is_unmoved =
        session.entry(&mailbox.place, &address, |session, report| account(session, report, target))?;
    if is_unmoved != Some(true) {
        return Ok(());
    }
    for one in &mailbox.scripts {
        session.entry(&one.place, &address, |session, report| script(session, report, &address, one))?;
    }
    if let Some(one) = &mailbox.auto_reply {
        session.entry(&one.place, &address, |session, report| auto_reply(session, report, &address, one))?;
    }
    Ok(())
}

/// Creates or updates the account, and returns whether the old server still decides on its settings.
fn account(session: &mut Session, report: &mut Report, target: &Target<'_>) -> Result<bool, CliError> {
    let mailbox = target.mailbox;
    let existing = session.find_account(&mailbox.address)?;
    let is_generated =
        existing.as_ref().zip(target.domain).is_some_and(|(one, at)| accounts::is_generated(one, at));
    if is_generated && !target.is_administrator {
        return Err(problem(ADMINISTRATOR));
    }
    // The login name is added after the mark is taken back, so an interrupted run is continued here.
    // Once the domain migrates, the administrator may be working here, and keeps the mark.
    let is_preparing = target.domain.is_none_or(|domain| domain.state == wire::DomainState::Preparing);
    let is_unfinished = target.is_administrator
        && is_preparing
        && (session.is_planned(&mailbox.address)
            || (is_generated && accounts::lacks_login_name(session, mailbox)?));
    match &existing {
        _ if is_unfinished => {
            accounts::await_move(session, report, mailbox)?;
            if let Some(account) = &existing {
                report.kept(format!("keep {}", quotas::describe(account.quota_bytes)));
            }
        }
        None => accounts::create(session, report, target.domain, mailbox, target.quota)?,
        Some(account) if account.migration == Some(wire::MigrationPhase::Moved) => {
            report.kept("nothing: the account has moved");
            return Ok(false);
        }
        Some(account) => {
            accounts::require_same_user(session, mailbox)?;
            raise_quota(session, report, mailbox, account)?;
            if account.disabled && !mailbox.is_disabled {
                report.note("the account is disabled only here");
            }
        }
    }
    if is_unfinished || existing.is_none() {
        accounts::add_login_name(session, report, mailbox)?;
    }
    if target.is_sending_held {
        hold(session, report, mailbox)?;
    }
    accounts::set_login(session, report, mailbox, existing.as_ref(), false)?;
    if existing.is_some() {
        note_leftovers(session, report, mailbox)?;
    }
    Ok(true)
}

/// What the user has turned off on the old server since an earlier run would return with the switch.
fn note_leftovers(session: &mut Session, report: &mut Report, mailbox: &Mailbox) -> Result<(), CliError> {
    let account = mailbox.address.to_string();
    if mailbox.auto_reply.is_none() {
        let replies = session.find(&op::ListAutoReplies { account: account.clone() })?;
        if replies.is_some_and(|list| !list.items.is_empty()) {
            report.note(format!("the auto-reply of {account} exists only here, and is not deleted"));
        }
    }
    if !mailbox.scripts.iter().any(|script| script.is_active) {
        let scripts = session.find(&op::ListSieveScripts { account: account.clone() })?;
        if scripts.is_some_and(|list| list.items.iter().any(|script| script.active)) {
            report.note(format!("a Sieve script of {account} is active only here"));
        }
    }
    Ok(())
}

/// A larger quota stays, because the operator may have raised it to make room for the mail.
fn raise_quota(
    session: &mut Session,
    report: &mut Report,
    mailbox: &Mailbox,
    account: &wire::AccountInfo,
) -> Result<(), CliError> {
    let Some(old) = quotas::old(mailbox).filter(|old| *old != account.quota_bytes) else { return Ok(()) };
    let here = quotas::describe(account.quota_bytes);
    let there = quotas::describe(old);
    if old.unwrap_or(u64::MAX) < account.quota_bytes.unwrap_or(u64::MAX) {
        report.note(format!("it keeps {here}, and has {there} on the old server"));
        return Ok(());
    }
    let update = wire::AccountUpdate { quota: Some(quotas::to_wire(old)), ..wire::AccountUpdate::default() };
    let result = session.change(&op::ChangeAccount { account: account.username.clone() }, &update);
    if report.absorb(&format!("it has {here} instead of {there}: "), result)?.is_some() {
        report.did(format!("give it {there}"));
    }
    Ok(())
}

fn hold(session: &mut Session, report: &mut Report, mailbox: &Mailbox) -> Result<(), CliError> {
    let account = mailbox.address.to_string();
    if session.find(&op::ShowSender { account: account.clone() })?.is_none_or(|sender| sender.hold.is_none())
    {
        let hold = wire::NewHold { reason: "The old server has stopped the outgoing mail.".to_owned() };
        session.change(&op::HoldSender { account }, &hold)?;
        report.did("hold its outgoing mail");
    }
    Ok(())
}

fn script(
    session: &mut Session,
    report: &mut Report,
    account: &str,
    script: &Script,
) -> Result<(), CliError> {
    let listed = session.find(&op::ListSieveScripts { account: account.to_owned() })?;
    let is_listed =
        |one: &wire::SieveScriptInfo| one.name == script.name && (one.active || !script.is_active);
    if listed.is_some_and(|list| list.items.iter().any(is_listed)) {
        let show = op::ShowSieveScript { account: account.to_owned(), name: script.name.clone() };
        if session.client.call(&show)?.script.as_ref() == Some(&script.text) {
            report.kept("nothing: the account has this script");
            return Ok(());
        }
    }
    let action = scripts::store(session, account, script)?;
    report.did(format!("{action} the script {}", script.name));
    Ok(())
}

fn auto_reply(
    session: &mut Session,
    report: &mut Report,
    account: &str,
    reply: &AutoReply,
) -> Result<(), CliError> {
    let is_same = |one: &wire::AutoReply| {
        one.name == AUTO_REPLY_NAME
            && (&one.subject, &one.text, one.html) == (&reply.subject, &reply.text, reply.is_html)
            && (one.from_ms, one.until_ms) == (reply.from_ms, reply.until_ms)
            && reply.interval_ms.is_none_or(|interval_ms| interval_ms == one.interval_ms)
    };
    let listed = session.find(&op::ListAutoReplies { account: account.to_owned() })?;
    if listed.is_some_and(|list| list.items.iter().any(is_same)) {
        report.kept("nothing: the account has this auto-reply");
        return Ok(());
    }
    let new = wire::NewAutoReply {
        subject: reply.subject.clone(),
        text: reply.text.clone(),
        html: reply.is_html,
        from_ms: reply.from_ms,
        until_ms: reply.until_ms,
        interval_ms: reply.interval_ms,
        ..wire::NewAutoReply::default()
    };
    session
        .change(&op::SetAutoReply { account: account.to_owned(), name: AUTO_REPLY_NAME.to_owned() }, &new)?;
    report.did("set the auto-reply");
    Ok(())
}
