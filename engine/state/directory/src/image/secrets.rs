//! The `secrets` of the tables. Each function removes the keys, hashes and digests from a record, and
//! returns whether anything is left.

use crate::account::imap_import::ImapImport;
use crate::login::credentials::{AccountCredentials, Digest};
use crate::login::sign_in::SignInRecord;
use crate::model::Account;

pub(crate) fn only_secrets<V>(_: &mut V) -> bool {
    false
}

pub(crate) fn account(account: &mut Account) -> bool {
    account.password_hash = None;
    true
}

pub(crate) fn credentials(all: &mut AccountCredentials) -> bool {
    all.second_factor = None;
    all.links = Vec::new();
    all.passkeys.iter_mut().for_each(|one| {
        one.handle = [0; 16];
        one.credential = String::new();
    });
    all.app_passwords.iter_mut().for_each(|one| one.digest = Digest([0; 32]));
    true
}

pub(crate) fn sign_in(record: &mut SignInRecord) -> bool {
    record.shared_password = None;
    record.tokens.iter_mut().for_each(|token| token.hash = [0; 32]);
    true
}

pub(crate) fn imap_import(job: &mut ImapImport) -> bool {
    job.password = None;
    true
}
