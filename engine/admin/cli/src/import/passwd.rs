//! `estafette import passwd`: the accounts and password hashes of a passwd-file of Dovecot.
//!
//! A file can be imported again after it has changed. Nothing is ever deleted.

use super::accounts;
use super::quotas::{self, Room};
use super::session::{Report, Session, no_domain, problem};
use super::tables::{TableArguments, read_text};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_inventory::passwd::{self, Options};
use estafette_inventory::{Mailbox, Place};
use estafette_types::Domain;
use std::collections::{BTreeMap, HashMap};

const ADMINISTRATOR: &str = "the address belongs to the administrator that was created with the domain, and \
                             nothing is changed; remove the line, or import it with --replace to give this \
                             user the administrator's rights";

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

/// The mailboxes of one customer, each with its domain and the quota of its account.
type Group<'a> = Vec<(&'a Mailbox, &'a wire::DomainDetails, Option<u64>)>;

impl PasswdArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let files = [(Place::of(&self.table.file), read_text(&self.table.file)?)];
        let options = Options {
            domain: self.table.domain.as_ref(),
            scheme: &self.scheme,
            bare_logins: self.bare_logins,
        };
        let users = passwd::users(&files, options);
        let mut session = Session::open(context, self.table.dry_run)?;
        let mailboxes: Vec<&Mailbox> =
            users.iter().filter_map(|user| user.mailbox.as_ref()?.as_ref().ok()).collect();
        let mut domains = HashMap::new();
        for name in mailboxes.iter().map(|mailbox| &mailbox.address.domain) {
            if !domains.contains_key(name) {
                domains.insert(name, session.find_domain(name)?);
            }
        }
        let quotas = choose_quotas(&mut session, &mailboxes, &domains)?;
        for user in &users {
            session.entry(&user.place, user.name, |session, report| {
                let Some(mailbox) = &user.mailbox else {
                    report.kept("nothing: an earlier line has this user");
                    return Ok(());
                };
                let mailbox = mailbox.as_ref().map_err(problem)?;
                let name = &mailbox.address.domain;
                let details = domains.get(name).and_then(Option::as_ref).ok_or_else(|| no_domain(name))?;
                let quota = quotas.get(&user.place.line).copied().flatten();
                self.import(session, report, &details.domain, mailbox, quota)
            })?;
        }
        session.finish(context)
    }

    fn import(
        &self,
        session: &mut Session,
        report: &mut Report,
        domain: &wire::DomainInfo,
        mailbox: &Mailbox,
        quota: Option<u64>,
    ) -> Result<(), CliError> {
        let existing = session.find_account(&mailbox.address)?;
        match &existing {
            None => {
                accounts::create(session, report, Some(domain), mailbox, quota)?;
                accounts::add_login_name(session, report, mailbox)?;
            }
            Some(account) if accounts::is_generated(account, domain) => {
                if !self.replace && !accounts::has_hash(session, mailbox) {
                    return Err(problem(ADMINISTRATOR));
                }
                if self.replace && domain.state != wire::DomainState::Live {
                    accounts::await_move(session, report, mailbox)?;
                }
                if accounts::lacks_login_name(session, mailbox)? {
                    accounts::add_login_name(session, report, mailbox)?;
                }
            }
            Some(_) => accounts::require_same_user(session, mailbox)?,
        }
        if let Some(account) = &existing
            && quotas::old(mailbox).is_some_and(|old| old != account.quota_bytes)
        {
            report.kept(format!("keep {}", quotas::describe(account.quota_bytes)));
        }
        accounts::set_login(session, report, mailbox, existing.as_ref(), self.replace)
    }
}

/// Returns the quota for each line. One without a quota gets the default of its domain.
fn choose_quotas(
    session: &mut Session,
    mailboxes: &[&Mailbox],
    domains: &HashMap<&Domain, Option<wire::DomainDetails>>,
) -> Result<HashMap<Option<usize>, Option<u64>>, CliError> {
    let mut customers: BTreeMap<&str, Group<'_>> = BTreeMap::new();
    for mailbox in mailboxes {
        let Some(Some(details)) = domains.get(&mailbox.address.domain) else { continue };
        let wanted = quotas::old(mailbox).unwrap_or(Some(details.domain.default_quota_bytes));
        customers.entry(&details.domain.customer).or_default().push((mailbox, details, wanted));
    }
    let mut chosen = HashMap::new();
    for mut group in customers.into_values() {
        let Some(room) = group.first().map(|(_, details, _)| Room::of(details)) else { continue };
        room.allot(session, group.iter_mut().map(|(mailbox, _, quota)| (*mailbox, quota)))?;
        chosen.extend(group.into_iter().map(|(mailbox, _, quota)| (mailbox.place.line, quota)));
    }
    Ok(chosen)
}
