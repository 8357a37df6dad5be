//! Tells an owner and the administrators of the domain that the account's outgoing mail is held.
//!
//! Invariants:
//! - The owner's copy is stored in the inbox without routing, so no forward, rule or quota hides it.
//! - The IDs are derived from the hold, so a repetition delivers nothing twice.
//! - A notice does not give the reason for the hold, from which a hijacker could learn.

use crate::Author;
use crate::generated::language;
use crate::notices::{Error, Notice, Notifier};
use estafette_directory::SendingHold;
use estafette_message_log::QueueId;
use estafette_queue::EntryId;
use estafette_types::AccountId;

/// The most administrators that are told of one hold, oldest first.
const ADMINISTRATORS_MAX: usize = 20;

impl Notifier {
    /// Announces a hold in the account's inbox, at its recovery address, and to its administrators.
    /// `expires_ms` is the time at which the first held mail is returned to its sender.
    ///
    /// # Errors
    /// [`Error::Deferred`] if a copy is missing, and the call should be repeated.
    #[crate::boxed]
    pub async fn announce_hold(
        &self,
        id: AccountId,
        hold: &SendingHold,
        expires_ms: Option<u64>,
    ) -> Result<(), Error> {
        let (account, own, language, routed) = {
            let directory = self.mail.directory().read();
            let address = |id| directory.primary_address(directory.account(id)?);
            let Some((account, own)) = directory.account(id).cloned().zip(address(id)) else { return Ok(()) };
            let administrators = account.domain.into_iter().flat_map(|of| directory.administrators_of(of));
            let others = administrators.filter(|other| *other != id).take(ADMINISTRATORS_MAX);
            let mut routed: Vec<_> = others.filter_map(|other| Some((other, address(other)?))).collect();
            routed.extend(directory.recovery_address(id).map(|to| (id, to)));
            let language = language(&directory, Some(id), account.domain);
            (account, own, language, routed)
        };
        let values = vec![
            ("login", own.to_string()),
            ("remedy", if hold.confirmable { "confirm" } else { "release" }.to_owned()),
            ("expiry", expires_ms.map_or_else(|| "never".to_owned(), |ms| language.date(ms))),
            // An intruder with an administrator's account could have changed the domain's own host name.
            ("url", self.url(None, &format!("/accounts/{}/log?status=held", account.username))),
        ];
        let notice = Notice { to: own, about: Some(id), domain: account.domain, template: "held", values };
        let seed = format!("hold notice {id} {}", hold.since_ms);
        let mut result = Ok(());
        if account.services.mailbox {
            result = self.store_in_inbox(id, &notice, &language, &seed).await.map_err(|_| Error::Deferred);
        }
        for (reader, to) in routed {
            let mut rest = [0; 10];
            blake3::Hasher::new().update(format!("{seed} {to}").as_bytes()).finalize_xof().fill(&mut rest);
            let name = EntryId(QueueId::new(hold.since_ms, rest).0);
            let copy = Notice { to, about: Some(reader), ..notice.clone() };
            if let Err(Error::Deferred) = self.send_as(name, Author::Nobody, copy).await {
                result = Err(Error::Deferred);
            }
        }
        result
    }
}
