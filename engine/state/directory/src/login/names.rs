//! The login names that an account has besides its username and addresses, such as `web12p3`.
//!
//! Invariants:
//! - A name leads to at most one account, whatever its case. A username or an address comes first.
//! - Only an operator assigns a name outside the account's domain, because all customers share those.

use crate::command::Reply;
use crate::decide::Draft;
use crate::login::credentials::CredentialRefusal;
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::table::Indexing;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, Address};
use std::sync::Arc;

/// The most login names of an account.
const NAMES_MAX: usize = 8;
/// The longest login name (RFC 4616 §2).
const NAME_MAX_BYTES: usize = 255;

/// The names of one account as they were typed, oldest first.
pub(crate) type LoginNames = Vec<String>;

pub(crate) fn index(directory: &mut Directory, &id: &AccountId, names: &LoginNames, step: Indexing) {
    step.apply(&mut directory.login_name_holders, names.iter().map(|name| (name.to_lowercase(), id)));
}

impl Directory {
    /// The further login names of an account, oldest first.
    pub fn login_names(&self, id: AccountId) -> &[String] {
        self.login_names.get(&id).map(Vec::as_slice).unwrap_or_default()
    }

    /// The first login name, or else the primary address.
    pub fn old_login_name(&self, account: &Account) -> Option<String> {
        let first = self.login_names(account.id).first().cloned();
        first.or_else(|| Some(self.primary_address(account)?.to_string()))
    }

    /// The accounts that list a name, including deleted ones.
    pub(crate) fn holders_of_login_name(&self, name: &str) -> impl Iterator<Item = AccountId> {
        let folded = name.to_lowercase();
        let range = (folded.clone(), AccountId(0))..=(folded, AccountId(u64::MAX));
        self.login_name_holders.range(range).map(|(_, id)| *id)
    }

    pub(crate) fn account_with_login_name(&self, name: &str) -> Option<&Arc<Account>> {
        self.holders_of_login_name(name).find_map(|id| self.account(id))
    }

    /// Whether a name has the form of an address in the account's domain.
    pub(crate) fn is_in_domain_of(&self, account: &Account, name: &str) -> bool {
        let domain = Address::parse(name).ok().and_then(|address| self.names.get(&address.domain).copied());
        domain.is_some() && domain == account.domain
    }
}

impl Draft<'_> {
    pub(crate) fn add_login_name(&mut self, account: &Account, name: &str) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let id = account.id;
        directory.need_mailbox(id)?;
        let has_bad_character = name.chars().any(|c| c.is_control() || c.is_whitespace());
        if !(1..=NAME_MAX_BYTES).contains(&name.len()) || has_bad_character {
            return Err(CredentialRefusal::InvalidLoginName.into());
        }
        if !self.by_operator && !directory.is_in_domain_of(account, name) {
            return Err(Refusal::NotAllowed);
        }
        if directory.login(name).is_some_and(|login| login.account.id != id) {
            return Err(Refusal::NameTaken { name: name.to_owned() });
        }
        for holder in directory.holders_of_login_name(name) {
            if holder == id {
                return Ok(Reply::Done);
            }
            // The holder is deleted, or an address has taken the place of its name.
            self.drop_login_name(holder, name);
        }
        let mut names = directory.login_names(id).to_vec();
        if names.len() >= NAMES_MAX {
            return Err(Refusal::TooMany { field: "login names".to_owned(), max: NAMES_MAX as u64 });
        }
        names.push(name.to_owned());
        self.audit.set("name", name);
        self.put(Record::LoginNames(id, names));
        Ok(Reply::Done)
    }

    pub(crate) fn remove_login_name(&mut self, id: AccountId, name: &str) -> Result<Reply, Refusal> {
        if self.directory.holders_of_login_name(name).all(|holder| holder != id) {
            return Err(CredentialRefusal::UnknownLoginName.into());
        }
        self.audit.changed("name", Some(name), None);
        self.drop_login_name(id, name);
        Ok(Reply::Done)
    }

    fn drop_login_name(&mut self, id: AccountId, name: &str) {
        let mut names = self.directory.login_names(id).to_vec();
        names.retain(|other| other.to_lowercase() != name.to_lowercase());
        match names.is_empty() {
            true => self.remove(RecordName::LoginNames(id)),
            false => self.put(Record::LoginNames(id, names)),
        }
    }
}
