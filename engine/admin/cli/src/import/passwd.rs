//! `estafette import passwd`: the accounts and password hashes of a passwd-file of Dovecot.
//!
//! The rules of [`super::tables`] apply. No line opens an account further than Dovecot did.
//!
//! An account's first login name is its name on the old server, under which a master user copies its
//! mail. A name without a domain may be a stranger's there, so it becomes a login name only on request.

use super::tables::{Session, TableArguments, problem, read_text};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailfile::dovecot::PasswdEntry;
use estafette_types::Address;
use std::collections::HashSet;
use wire::PasswordImportOutcome::{Kept, Set, Unchanged};

const ADMINISTRATOR: &str = "the address belongs to the administrator that was created with the domain, and \
                             nothing is changed; remove the line, or import it with --replace to give this \
                             user the administrator's rights";
const AMBIGUOUS: &str = "another line has the address that this user would get; write another address here";
const OTHER_LOGIN: &str = "the account exists without this login name, and nothing is changed; if it is the \
                           same user, add the name with `estafette account login-name add`";

#[derive(Args, Debug)]
pub struct PasswdArguments {
    #[command(flatten)]
    table: TableArguments,
    /// The scheme of the hashes that name none
    #[arg(long, default_value = "CRYPT")]
    scheme: String,
    /// Also replace passwords that were set or used here
    #[arg(long)]
    replace: bool,
    /// Keep the names without a domain as login names, because users log in to the old server with them
    #[arg(long, requires = "domain")]
    bare_logins: bool,
}

/// Creates an account, and returns the action. The account replaces an untouched default alias, in steps
/// between which the address keeps receiving mail.
fn create(
    session: &mut Session,
    domain: &wire::DomainInfo,
    address: &str,
    entry: &PasswdEntry<'_>,
) -> Result<&'static str, CliError> {
    let unlimited = wire::Quota::Named(wire::NamedQuota::Unlimited);
    let account = wire::NewAccount {
        address: address.to_owned(),
        real_name: entry.real_name.to_owned(),
        quota: entry.quota_bytes.map(|bytes| if bytes == 0 { unlimited } else { wire::Quota::Bytes(bytes) }),
        password: Some(None),
        role: None,
        onboarding: None,
    };
    let alias = session.find(&op::ShowAlias { alias: address.to_owned() })?;
    let Some(alias) = alias.filter(|alias| !alias.options.deliver_locally) else {
        return session.change(&op::CreateAccount {}, &account).map(|()| "create the account");
    };
    let is_untouched = alias.default
        && alias.options == wire::AliasOptions::default()
        && alias.destinations == [domain.administrator.as_str()]
        && domain.catch_all.as_ref() != Some(&alias.address);
    if !is_untouched {
        return Err(problem("an alias has this address; let it deliver locally, or delete it"));
    }
    let change_alias = op::ChangeAlias { alias: address.to_owned() };
    let locally = |is_on| wire::AliasUpdate { deliver_locally: Some(is_on), ..wire::AliasUpdate::default() };
    session.change(&change_alias, &locally(true))?;
    if let Err(error) = session.change(&op::CreateAccount {}, &account) {
        return session.change(&change_alias, &locally(false)).and(Err(error));
    }
    session.change_without_body(&op::DeleteAlias { alias: address.to_owned() })?;
    Ok("create the account in place of the default alias")
}

/// Takes back the mark of the generated administrator, who now has a mailbox on the old server.
fn await_move(session: &mut Session, address: &str) -> Result<Option<&'static str>, CliError> {
    let row = session.client.call(&op::ShowAccountMigration { account: address.to_owned() })?;
    if row.copied || row.phase != wire::MigrationPhase::Moved {
        return Ok(None);
    }
    let update = wire::AccountMigrationUpdate { moved: false };
    session.change(&op::MarkAccountMigration { account: address.to_owned() }, &update)?;
    Ok(Some("leave its mail on the old server until its move"))
}

fn has_login_name(session: &mut Session, address: &str, name: &str) -> Result<bool, CliError> {
    let names = session.client.call(&op::ListLoginNames { account: address.to_owned() })?;
    Ok(names.items.iter().any(|known| known.name.eq_ignore_ascii_case(name)))
}

impl PasswdArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let text = read_text(&self.table.file)?;
        let mut session = Session::open(context, self.table.dry_run)?;
        let mut seen = HashSet::new();
        let entries = || text.lines().filter_map(PasswdEntry::parse);
        let users: HashSet<String> = entries().map(|entry| entry.user.to_lowercase()).collect();
        // Two users of the old server must not share an account: one would get the other's mail.
        let is_ambiguous = |user: &str| {
            let is_listed = |address: Address| users.contains(&address.to_string().to_lowercase());
            !user.contains('@') && self.table.address(user).is_ok_and(is_listed)
        };
        for entry in entries() {
            let result = match seen.insert(entry.user.to_lowercase()) {
                true if is_ambiguous(entry.user) => Err(problem(AMBIGUOUS)),
                true => self.import(&mut session, &entry),
                false => Ok("nothing: an earlier line has this user".to_owned()),
            };
            session.record(entry.user, result)?;
        }
        session.finish(context)
    }

    fn import(&self, session: &mut Session, entry: &PasswdEntry<'_>) -> Result<String, CliError> {
        let address = self.table.address(entry.user)?;
        let domain = session.require_domain(address.domain.as_str())?;
        let address = address.to_string();
        let mut actions = Vec::new();
        let mut problems = Vec::new();
        let account = session.find(&op::ShowAccount { account: address.clone() })?.map(|found| found.account);
        let is_new = account.is_none();
        let is_generated = account.is_some_and(|account| {
            account.username == domain.administrator && account.created_ms == domain.created_ms
        });
        if is_generated
            && !self.replace
            && !matches!(self.put_hash(session, &address, entry, true), Ok(Unchanged))
        {
            return Err(problem(ADMINISTRATOR));
        }
        let is_bare = self.bare_logins && !entry.user.contains('@');
        // The account may come from another file, in which its address was another user of the old server.
        if is_bare && !is_new && !is_generated && !has_login_name(session, &address, entry.user)? {
            return Err(problem(OTHER_LOGIN));
        }
        if is_new {
            actions.push(create(session, &domain, &address, entry)?);
        }
        if is_generated && self.replace && domain.state != wire::DomainState::Live {
            actions.extend(await_move(session, &address)?);
        }
        // This comes before the password, so that the account is never open.
        if entry.is_disabled {
            let update = wire::AccountUpdate { disabled: Some(true), ..wire::AccountUpdate::default() };
            session.change(&op::ChangeAccount { account: address.clone() }, &update)?;
            actions.push("disable it");
        }
        if is_bare {
            let add = op::AddLoginName { account: address.clone(), name: entry.user.to_owned() };
            match session.change_without_body(&add) {
                Err(CliError::Refused { message, .. }) => {
                    problems.push(format!("the user must log in as {address}: {message}"));
                }
                other => other?,
            }
        }
        match self.password(session, &address, entry, is_new) {
            Err(CliError::Refused { message, .. }) if is_new => {
                problems.push(format!("the account is created without a password: {message}"));
            }
            Err(CliError::Refused { message, .. }) => problems.push(message),
            other => actions.push(other?),
        }
        if entry.limits_messages {
            problems.push("the limit on the number of messages is not kept".to_owned());
        }
        if problems.is_empty() { Ok(actions.join(", ")) } else { Err(problem(problems.join("; "))) }
    }

    /// Imports the hash into the account at `address`, and returns the action.
    fn password(
        &self,
        session: &mut Session,
        address: &str,
        entry: &PasswdEntry<'_>,
        is_new: bool,
    ) -> Result<&'static str, CliError> {
        if let Some(field) = entry.login_condition {
            return Err(problem(format!(
                "the restriction {field} cannot be kept; remove it to import the hash"
            )));
        }
        if entry.password.is_empty() {
            return Ok("leave it without a password");
        }
        let outcome = if is_new && self.table.dry_run {
            let check = wire::ImportCheck { hash: Some(self.hash(entry)), script: None };
            session.client.send(&op::CheckImport {}, &check).map(|_| Set)
        } else {
            self.put_hash(session, address, entry, self.table.dry_run)
        };
        Ok(match outcome? {
            Set => "set the password",
            Unchanged => "keep the imported hash, which awaits its first login",
            Kept => "keep the Argon2id hash",
        })
    }

    fn hash(&self, entry: &PasswdEntry<'_>) -> String {
        match entry.password {
            hash if hash.starts_with('{') => hash.to_owned(),
            hash => format!("{{{}}}{hash}", self.scheme),
        }
    }

    fn put_hash(
        &self,
        session: &mut Session,
        address: &str,
        entry: &PasswdEntry<'_>,
        dry_run: bool,
    ) -> Result<wire::PasswordImportOutcome, CliError> {
        let request = wire::PasswordImport { hash: self.hash(entry), replace: self.replace, dry_run };
        Ok(session.client.send(&op::ImportPassword { account: address.to_owned() }, &request)?.outcome)
    }
}
