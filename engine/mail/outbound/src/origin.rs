//! The origin of a queued message, and the domain that vouches for it by the envelope sender, which SPF
//! checks. The module `signers` decides the same for DKIM.
//!
//! Invariant: the envelope sender of mail that merely passes through never aligns with an unauthenticated
//! From, unless the forwarding customer owns that domain.

use crate::alignment::{Unverified, site};
use crate::signing::{Error, Keyring};
use estafette_delivery::lists::ListFields;
use estafette_directory::{Directory, HostedDomain};
use estafette_queue::{Entry, Forwarders};
use estafette_smtp::client::Outgoing;
use estafette_types::{Address, Domain, ReversePath};

/// The greatest age of the date in an SRS address when it is sent, in seconds. Until then, all
/// attempts use the same address, as greylisting requires.
const SRS_BACKDATE_MAX_SECONDS: u64 = 7 * 24 * 60 * 60;

/// The queue entry that a transaction sends.
#[derive(Clone, Copy)]
pub(crate) struct Origin<'a> {
    pub(crate) entry: &'a Entry,
    /// The index of a recipient of the transaction. All of them have the same forwarding address.
    pub(crate) recipient_index: u32,
    pub(crate) keyring: Option<&'a Keyring>,
    /// The fields of the copy, if its only recipient is a member of a mailing list.
    pub(crate) list_fields: Option<&'a ListFields>,
    /// Whether the mail goes to an old server, where neither the sender nor From is rewritten.
    pub(crate) keeps_sender: bool,
    /// The name that this node gives in EHLO. SPF checks it in place of a null sender (RFC 7208 §2.4).
    pub(crate) client_name: &'a str,
}

impl Origin<'_> {
    /// Returns whether this server wrote the message, or an account submitted it.
    pub(crate) fn is_written_here(&self) -> bool {
        self.entry.control.generated || self.entry.submitter.is_some()
    }

    /// Returns whether the message is a forwarded copy that is not spam.
    pub(crate) fn forwards_ham(&self) -> bool {
        !self.keeps_sender && self.forwarders().is_some_and(|hops| hops.is_ham == Some(true))
    }

    /// Returns whether the message may get a signature, depending on its From.
    pub(crate) fn may_sign(&self) -> bool {
        self.keyring.is_some_and(Keyring::signs) && (self.is_written_here() || self.forwards_ham())
    }

    /// Returns the hops of a forwarded copy.
    pub(crate) fn forwarders(&self) -> Option<&Forwarders> {
        self.entry.control.forwarders.get(&self.recipient_index)
    }

    /// Returns the domain of the account or alias that names the remote address.
    fn owner_domain<'d>(&self, directory: &'d Directory) -> Option<&'d HostedDomain> {
        let owner = self.forwarders()?.last;
        let id = owner.domain.or_else(|| directory.account(owner.account?)?.domain)?;
        directory.domain(id).map(AsRef::as_ref)
    }

    /// Returns the domain of the group that has the remote address as a member. A group signs in its own
    /// name, because it answers for the fields of its list (RFC 8058 §4).
    pub(crate) fn group_domain(&self, directory: &Directory) -> Option<Domain> {
        let owner = directory.account(self.forwarders()?.last.account?)?;
        let name = &self.owner_domain(directory)?.name;
        let is_group = owner.services.group && owner.group.is_some();
        (is_group && directory.receiving_domain(name).is_some()).then(|| name.clone())
    }

    /// Returns the hosted domain in whose name the copy is forwarded. The domain that was written to
    /// must belong to the owner's customer, because its DNS records direct bounces and DMARC reports.
    pub(crate) fn forwarding_domain(&self, directory: &Directory) -> Option<Domain> {
        self.forwarding_domains(directory).into_iter().next()
    }

    /// Returns the candidates for [`Origin::forwarding_domain`], the best first.
    pub(crate) fn forwarding_domains(&self, directory: &Directory) -> Vec<Domain> {
        let own = self.owner_domain(directory);
        let written = self.entry.written_to(self.recipient_index).map(|address| &address.domain);
        let written = written.filter(|name| {
            directory.domain_named(name).zip(own).is_some_and(|(named, own)| named.customer == own.customer)
        });
        let names = directory.srs().domain.iter().chain(written).chain(own.map(|own| &own.name));
        let mut found: Vec<Domain> =
            names.filter(|name| directory.receiving_domain(name).is_some()).cloned().collect();
        if found.is_empty() {
            found.extend(directory.postmaster_domain().map(|domain| domain.name.clone()));
        }
        found
    }

    /// Returns the authors of `message` for which the envelope must not vouch. Only a forwarded copy has
    /// any, and none that this server wrote or that passed DMARC under an enforcing policy.
    pub(crate) fn unverified_authors(&self, message: &Outgoing) -> Unverified {
        let is_unverified = self.forwarders().is_some_and(|hops| hops.rewrite.is_none())
            && !self.entry.control.generated
            && !self.keeps_sender;
        let Some(keyring) = self.keyring.filter(|_| is_unverified) else {
            return Unverified::Sites(Vec::new());
        };
        let directory = keyring.directory().read();
        let customer = self.owner_domain(&directory).map(|domain| domain.customer);
        Unverified::of(&directory, (message.body.clone(), message.rest > 0), customer, self.entry.submitter)
    }

    /// Returns whether a null sender would make an `unverified` author pass DMARC.
    pub(crate) fn client_name_aligns(&self, unverified: &Unverified) -> bool {
        self.keyring
            .is_some_and(|keyring| unverified.aligns_with(&keyring.directory().read(), self.client_name))
    }

    /// Returns the SRS address that replaces the envelope sender, if the message needs one. A sender
    /// that is too long for SRS becomes null, because a bounce would reveal the destination. So does one
    /// for which every domain aligns with an `unverified` author.
    pub(crate) async fn rewritten_sender(
        &self,
        unverified: &Unverified,
    ) -> Result<Option<ReversePath>, Error> {
        let (Some(keyring), ReversePath::Address(sender)) = (self.keyring, &self.entry.reverse_path) else {
            return Ok(None);
        };
        let domain = {
            let directory = keyring.directory().read();
            let is_safe = |name: &Domain| !unverified.aligns_with(&directory, &name.to_ascii());
            match self.srs_domain(&directory, sender) {
                Some(domain) if is_safe(&domain) => Some(domain),
                Some(_) => self.forwarding_domains(&directory).into_iter().find(is_safe),
                None if !is_safe(&sender.domain) && self.may_pass_spf(&directory, &sender.domain) => None,
                None => return Ok(None),
            }
        };
        let Some(domain) = domain else { return Ok(Some(ReversePath::Null)) };
        let earliest = (estafette_storage::now_ms() / 1000).saturating_sub(SRS_BACKDATE_MAX_SECONDS);
        let seconds = earliest.max(self.entry.created_ms / 1000);
        let address = Box::pin(keyring.srs_address(sender, domain, seconds)).await?;
        Ok(Some(address.map_or(ReversePath::Null, ReversePath::Address)))
    }

    /// Returns whether the SPF record of `name` is likely to list this server.
    fn may_pass_spf(&self, directory: &Directory, name: &Domain) -> bool {
        directory.closest_hosted(name.as_str()).is_some() || site(&name.to_ascii()) == site(self.client_name)
    }

    fn srs_domain(&self, directory: &Directory, sender: &Address) -> Option<Domain> {
        let hops = self.forwarders().filter(|_| !directory.srs().disabled && !self.keeps_sender)?;
        // Only a login entitles to the SPF record of the sender's domain.
        let own = directory.proven_domain(&sender.domain).filter(|_| self.entry.submitter.is_some());
        let Some(own) = own else { return self.forwarding_domain(directory) };
        // Another customer could point the MX of its domain at a server of its own, and read the bounce.
        match self.owner_domain(directory).is_some_and(|owner| owner.customer == own.customer) {
            _ if hops.last.account == self.entry.submitter && hops.others.is_none() => None,
            true => Some(sender.domain.clone()),
            false => self.forwarding_domain(directory),
        }
    }
}
