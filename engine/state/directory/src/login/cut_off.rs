//! The cut-off of an account, and the issuers of links and passwords (decision 145).
//!
//! Whatever gives access to an account is issued under the account's generation, and is refused once
//! the generation has changed. Three kinds of things follow that rule:
//! - The credentials in the account's own records are deleted by the command that cuts it off.
//! - A login that is held elsewhere, such as a session, keeps the [`Account`] against which it was
//!   checked, or a digest of its generation.
//! - What the account has issued for others names an [`Issuer`].
//!
//! Invariants:
//! - No undo and no restore of an account lowers its cut-off.
//! - A revocation costs the same however much the account or the token has issued.
//! - Times are compared only with those of another server, which knows no generation.
//! - Nothing of this is written before the cluster format of version 0.2 is active.

use crate::login::credentials::{LinkPurpose, SingleUseLink};
use crate::model::Account;
use crate::store::table::Indexing;
use crate::store::tables::Directory;
use estafette_record::format::FORMAT_V0_2;
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;

/// How far the clock of an identity provider may be ahead, in milliseconds, without a token from before
/// a cut-off passing as a later one. New tokens are refused for as long, so it is kept small.
const PROVIDER_LEAD_MS: u64 = 5_000;

/// The point before which nothing that was issued for an account, or by it, is valid. Times are log
/// times, in milliseconds since the Unix epoch, and 0 stands for never.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct CutOff {
    /// The number of cut-offs so far.
    #[n(0)] pub generation: u64,
    /// When the generation began.
    #[n(1)] pub time_ms: u64,
    /// When the account was last taken back.
    #[n(2)] pub taken_back_ms: u64,
    /// When its binding to an identity provider was last removed. That ends only the provider's logins.
    #[n(3)] pub unbound_ms: u64,
}

impl CutOff {
    /// The cut-off that follows this one at `time_ms`.
    pub(crate) fn next(self, time_ms: u64) -> CutOff {
        // An image file can hold any number, and a generation must change even then.
        CutOff { generation: self.generation.wrapping_add(1), time_ms, ..self }
    }
}

impl Account {
    /// The number of the account's cut-offs. A login is valid only while it stays the same.
    pub fn generation(&self) -> u64 {
        self.cut_off.map_or(0, |cut_off| cut_off.generation)
    }
}

/// The credential with which somebody has made a link or set a password for another account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Issuer {
    /// The account that has acted.
    #[n(0)] pub account: AccountId,
    /// Its [`Account::generation`] at that time.
    #[n(1)] pub generation: u64,
    /// The [`crate::ApiToken::id`] of the token that it has presented; `None` if it acted in person.
    #[n(2)] pub token: Option<u32>,
}

/// The last password that an account was given, if another account or a token may know it.
///
/// [`Directory::passwords_issued_by`] lists these records by issuer.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IssuedPassword {
    /// Who has set the password, or has made the invitation.
    #[n(0)] pub issuer: Issuer,
    /// Whether the password was chosen through an invitation, which its issuer could have used.
    #[n(1)] pub by_invitation: bool,
    /// When it was set, in log time.
    #[n(2)] pub time_ms: u64,
    /// Whether the account has replaced it since. The record stays, because whoever knew the password may
    /// have done that. It ends when somebody else sets or removes the password.
    #[n(3)] pub is_replaced: bool,
}

/// When an identity provider has vouched for a user. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vouching {
    /// A sign-in on the web began at this time, by the clock of a node.
    Flow(u64),
    /// An access token was issued at this time, by the provider's clock; `None` if it does not say.
    Token(Option<u64>),
}

/// An entry of an index by issuer: the issuer's account, its token, and the account that is opened.
pub(crate) type IssuerKey = (AccountId, Option<u32>, AccountId);

pub(crate) fn index_password(all: &mut Directory, &id: &AccountId, one: &IssuedPassword, step: Indexing) {
    step.apply(&mut all.passwords_by_issuer, [(one.issuer.account, one.issuer.token, id)]);
}

impl Directory {
    /// Whether accounts have cut-offs, which needs the cluster format of version 0.2.
    pub fn has_cut_offs(&self) -> bool {
        self.format() >= FORMAT_V0_2
    }

    /// Whether the links of an issuer, and the sessions that they have opened, are still valid. The expiry
    /// of a token does not end them, because it says nothing against what the token has done.
    pub fn is_current_issuer(&self, issuer: &Issuer) -> bool {
        let account = self.peek_account(issuer.account);
        account.is_some_and(|account| account.generation() == issuer.generation)
            && issuer.token.is_none_or(|id| self.has_api_token(issuer.account, id))
    }

    pub(crate) fn has_api_token(&self, holder: AccountId, id: u32) -> bool {
        self.sign_in(holder).is_some_and(|record| record.tokens.iter().any(|token| token.id == id))
    }

    /// Whether a link has neither expired at `now_ms` nor lost its issuer.
    pub fn is_valid_link(&self, link: &SingleUseLink, now_ms: u64) -> bool {
        now_ms < link.expires_ms() && link.issuer.is_none_or(|issuer| self.is_current_issuer(&issuer))
    }

    /// The links of an account that have this purpose, and are valid at `now_ms`.
    pub fn valid_links(
        &self,
        account: AccountId,
        purpose: LinkPurpose,
        now_ms: u64,
    ) -> impl Iterator<Item = &SingleUseLink> {
        let links = self.credentials(account).into_iter().flat_map(|all| &all.links);
        links.filter(move |link| link.purpose == purpose && self.is_valid_link(link, now_ms))
    }

    /// The accounts whose password an account has set, in person or with any token. They may be
    /// deleted. The record outlasts the token and the issuer's rights.
    ///
    /// The order is by [`Issuer::token`], with `None` first, and then by account. The list begins at
    /// `from`, so `(None, AccountId(0))` yields all, and `(Some(id), AccountId(0))` begins with the
    /// passwords of one token. It walks an index, so a page costs the same at a million accounts. An
    /// issuer can have set that many, so take a bounded number under one hold of the directory's lock.
    pub fn passwords_issued_by(
        &self,
        issuer: AccountId,
        from: (Option<u32>, AccountId),
    ) -> impl Iterator<Item = (AccountId, &IssuedPassword)> {
        let all = self.passwords_by_issuer.range((issuer, from.0, from.1)..);
        let own = all.take_while(move |(account, ..)| *account == issuer);
        own.filter_map(move |(.., id)| Some((*id, self.issued_passwords.get(id)?)))
    }

    /// Whether the word of an identity provider is younger than an account and its cut-off.
    /// `authenticated_ms` is the time at which the user last signed in at the provider, if it says so.
    pub fn is_vouched_after_cut_off(
        &self,
        account: &Account,
        vouching: Vouching,
        authenticated_ms: Option<u64>,
    ) -> bool {
        // An older token may be that of an earlier account with this address, whose cut-off is gone. Its
        // time is rounded down to a second.
        if matches!(vouching, Vouching::Token(Some(ms)) if ms / 1_000 < account.created_ms / 1_000) {
            return false;
        }
        let Some(cut_off) = account.cut_off else { return true };
        let latest_ms = cut_off.time_ms.max(cut_off.unbound_ms);
        let distrusted_ms = cut_off.taken_back_ms.max(cut_off.unbound_ms);
        // An administrator who binds the account anew states that the provider can be trusted again.
        let binding = self.openid_binding(account.id);
        let is_trusted = distrusted_ms == 0
            || binding.is_some_and(|one| !one.by_address && one.created_ms >= distrusted_ms);
        // The intruder's session at the provider yields new tokens, but they show its beginning. That
        // time is rounded down to a second.
        let is_old_session = authenticated_ms.is_some_and(|ms| ms / 1_000 < cut_off.taken_back_ms / 1_000);
        if is_old_session && !is_trusted {
            return false;
        }
        match vouching {
            Vouching::Flow(began_ms) => began_ms >= latest_ms,
            Vouching::Token(Some(issued_ms)) => issued_ms > latest_ms.saturating_add(PROVIDER_LEAD_MS),
            Vouching::Token(None) => is_trusted,
        }
    }
}
