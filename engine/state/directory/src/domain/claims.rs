//! Whether the name of a domain is known to belong to its customer (decision 144).
//!
//! A domain is a claim until it has a proof or a waiver. The proposer of a command looks at the DNS, and
//! the directory records the result.
//!
//! Invariants:
//! - A claim is preparing, so it receives no mail. Nobody sends in its name.
//! - A claim changes nothing for other customers, and gives its name up to a customer that proves it.
//! - A name has one holder. Every other claim to it has a provisional name below `invalid` (RFC 6761 §6.4).
//! - A proof covers all names of its domain, and is never withdrawn.

use crate::decide::DAY_MS;
use crate::model::HostedDomain;
use crate::store::tables::Directory;
use crate::{DomainState, FORMAT_V0_2};
use estafette_model::DomainProof;
pub use estafette_model::{ProofMethod, ProofRecord};
use estafette_record::{Decode, Encode, encode};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::sync::Arc;

/// The label of the TXT record, below the name that it proves (RFC 8552).
const RECORD_LABEL: &str = "_estafette-claim";
/// The number of bytes of a digest that the TXT record has.
const TOKEN_BYTES: usize = 16;
/// The time for which the MX records of a live domain may lead elsewhere before a health check fails.
const MOVED_AWAY_MS: u64 = 3 * DAY_MS;

/// What is known of the owner of a domain's names.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Ownership {
    /// Nothing has been proven.
    #[n(0)] Claimed {
        /// The name that the domain claims, if its present one is provisional.
        #[n(0)] name: Option<Domain>,
    },
    /// The names are proven, or the proof is waived.
    #[n(1)] Proven {
        /// The kind of proof or waiver.
        #[n(0)] method: ProofMethod,
        /// The log time, in milliseconds since the Unix epoch.
        #[n(1)] time_ms: u64,
        /// The operator who has waived the proof: a username, or `console`.
        #[n(2)] waived_by: Option<String>,
    },
}

/// What the proposer of a new domain has found out about its name.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum NameBasis {
    /// The name is free, but unproven.
    #[n(0)] Claim,
    /// The name is unproven, and another customer claims it. The domain gets a provisional name.
    #[n(1)] Contest,
    /// The name is proven, or the proof is waived.
    #[n(2)] Proof(#[n(0)] ProofMethod),
}

/// The argument of [`crate::Change::Claim`]. The server makes these changes, but an operator waives a proof.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ClaimChange {
    /// Records the proof of a claim, and replaces its provisional name. Idempotent.
    #[n(0)] Prove {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The names that were examined. They must still be [`Directory::names_to_prove`].
        #[n(1)] names: Vec<Domain>,
        /// The kind of proof or waiver.
        #[n(2)] method: ProofMethod,
    },
    /// Takes a name from the claim that holds it, because another customer has proven it. Idempotent.
    #[n(1)] Displace(#[n(0)] Domain),
    /// Notes whether all MX records of a domain name other servers. The audit log leaves this out.
    #[n(2)] NoteMx {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// Whether they do.
        #[n(1)] is_elsewhere: bool,
    },
}

impl ClaimChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            ClaimChange::Prove { .. } => "domain.prove",
            ClaimChange::Displace(_) => "domain.displace",
            ClaimChange::NoteMx { .. } => "domain.mx",
        }
    }
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, bytes).as_ref().try_into().unwrap_or_default()
}

/// The key of a name in the table of disputed names. It is a digest, because it outlasts an erasure.
pub(crate) fn disputed_key(name: &Domain) -> [u8; 32] {
    sha256(name.as_str().as_bytes())
}

/// Whether a name is below `invalid`, like the provisional names. The DNS has no such name.
pub fn is_provisional_name(name: &Domain) -> bool {
    name.as_str().ends_with(".invalid")
}

impl HostedDomain {
    /// The name that the domain claims, if its present one is provisional.
    pub fn claimed_name(&self) -> Option<&Domain> {
        match &self.ownership {
            Some(Ownership::Claimed { name }) => name.as_ref(),
            _ => None,
        }
    }

    /// Whether the domain is a claim that waits under a provisional name, which no mail can reach.
    pub fn has_provisional_name(&self) -> bool {
        self.claimed_name().is_some() && is_provisional_name(&self.name)
    }

    /// Whether the customer has proven the name itself, as opposed to a waiver.
    pub(crate) fn is_proven_by_dns(&self) -> bool {
        use ProofMethod::{Mx, Parent, Txt};
        matches!(self.ownership, Some(Ownership::Proven { method: Txt | Mx | Parent, .. }))
    }

    /// Whether the domain is live, although its MX records have named only other servers for days.
    pub fn has_moved_away(&self, now_ms: u64) -> bool {
        let since_ms = self.mx_elsewhere_ms.filter(|_| self.state == DomainState::Live);
        fail::fail_point!("domain::moved-away-at-once", |_| since_ms.is_some());
        since_ms.is_some_and(|since_ms| now_ms.saturating_sub(since_ms) >= MOVED_AWAY_MS)
    }
}

impl Directory {
    /// The proof or the waiver of a domain, which may be deleted; `None` for a claim.
    fn proof_method(&self, domain: &HostedDomain) -> Option<ProofMethod> {
        let is_in_service = domain.state != DomainState::Preparing;
        match &domain.ownership {
            // Until the domain is in service, the waiver lasts only as long as the allowance has it.
            Some(Ownership::Proven { method: ProofMethod::Reseller, .. }) | None if !is_in_service => {
                self.has_resellers_waiver(domain.customer).then_some(ProofMethod::Reseller)
            }
            Some(Ownership::Proven { method, .. }) => Some(*method),
            Some(Ownership::Claimed { .. }) | None => is_in_service.then_some(ProofMethod::Earlier),
        }
    }

    /// Whether a customer belongs to a reseller whose allowance waives proofs.
    pub fn has_resellers_waiver(&self, customer: CustomerId) -> bool {
        let allowance = self.reseller_of(customer).and_then(|reseller| self.allowance(reseller));
        allowance.is_some_and(|allowance| allowance.any_domain)
    }

    /// Whether a domain has neither a proof nor a waiver, and so may be somebody else's.
    pub fn is_unproven(&self, domain: &HostedDomain) -> bool {
        self.proof_method(domain).is_none()
    }

    /// Whether the cluster format can record proofs.
    pub fn records_proofs(&self) -> bool {
        self.format() >= FORMAT_V0_2
    }

    /// [`Directory::is_unproven`] for the decision of a command. It is false until the cluster format
    /// records proofs, because replicas with version 0.1.0 must decide alike.
    pub fn is_claim(&self, domain: &HostedDomain) -> bool {
        self.records_proofs() && self.is_unproven(domain)
    }

    /// Whether the domain with this ID [is a claim](Directory::is_claim).
    pub(crate) fn is_claim_id(&self, id: DomainId) -> bool {
        self.domain(id).is_some_and(|domain| self.is_claim(domain))
    }

    /// The domain with this name or domain alias, unless it [is a claim](Directory::is_claim).
    pub fn proven_domain(&self, name: &Domain) -> Option<&Arc<HostedDomain>> {
        self.domain_named(name).filter(|domain| !self.is_claim(domain))
    }

    /// Whether a domain counts as an outside one for forwards and recovery addresses. Version 0.1.0 says
    /// so only of the unproven domains of resellers.
    pub(crate) fn counts_as_outside(&self, domain: &HostedDomain) -> bool {
        self.is_unproven(domain) && (self.records_proofs() || self.reseller_of(domain.customer).is_some())
    }

    /// Whether a name is that of an [unproven](Directory::is_unproven) domain, of another customer than
    /// the account's. For that account it is still an outside domain.
    pub(crate) fn is_claimed_by_stranger(&self, account: AccountId, name: &Domain) -> bool {
        self.domain_named(name).is_some_and(|domain| {
            self.is_unproven(domain) && self.customer_of_account(account) != Some(domain.customer)
        })
    }

    /// Whether the claim of another customer than `customer` holds a name, and would give way to a proof.
    /// `None` stands for a customer that is yet to be created.
    pub fn has_rival_claim(&self, name: &Domain, customer: Option<CustomerId>) -> bool {
        self.domain_named(name)
            .is_some_and(|holder| self.is_claim(holder) && Some(holder.customer) != customer)
    }

    /// Whether an MX record of a name may have been published for somebody other than `customer`: another
    /// customer claims the name or has done so, or a domain has given it up. It examines all deleted domains.
    pub fn is_disputed(&self, name: &Domain, customer: Option<CustomerId>) -> bool {
        self.domain_named(name).is_some_and(|holder| Some(holder.customer) != customer)
            || self.disputed_names.contains_key(&disputed_key(name))
            || self.was_name_of_deleted_domain(name)
    }

    /// Whether a name is, contains or lies within a proven name of another customer. The customers of one
    /// reseller are no strangers to each other in this. It examines all hosted names.
    pub fn overlaps_stranger(&self, name: &Domain, customer: CustomerId) -> bool {
        let reseller = self.reseller_of(customer);
        self.overlaps_domain(name, |id| {
            let is_sibling = reseller.is_some() && self.reseller_of_domain(id) == reseller;
            self.customer_of_domain(id) != Some(customer) && !is_sibling
        })
    }

    /// All claims, oldest first.
    pub fn claims(&self) -> impl Iterator<Item = &Arc<HostedDomain>> {
        self.preparing.iter().filter_map(|id| self.domain(*id)).filter(|domain| self.is_claim(domain))
    }

    /// The names that the proof of a domain must cover: the one that it claims, and its domain aliases.
    pub fn names_to_prove(&self, domain: &HostedDomain) -> Vec<Domain> {
        let own = domain.claimed_name().unwrap_or(&domain.name);
        let aliases = self.domains.get(&domain.id).into_iter().flat_map(|entry| &entry.domain_aliases);
        std::iter::once(own).chain(aliases.filter(|name| !is_provisional_name(name))).cloned().collect()
    }

    /// The TXT record by which a customer proves a name; `None` if the customer does not exist.
    ///
    /// The value is no secret. It only differs for each customer, so that a published record proves nothing
    /// for another one, here or on another server.
    pub fn proof_record(&self, customer: CustomerId, name: &Domain) -> Option<ProofRecord> {
        let customer = self.customer(customer)?;
        let name = name.to_ascii();
        let digest = sha256(&encode(&(customer.id, customer.created_ms, name.as_str())));
        let value = format!("estafette-claim={}", hex::encode(digest.first_chunk::<TOKEN_BYTES>()?));
        Some(ProofRecord { name: format!("{RECORD_LABEL}.{name}"), value })
    }

    /// Summarizes the proof of a domain.
    pub(crate) fn proof_info(&self, domain: &HostedDomain) -> DomainProof {
        let method = self.proof_method(domain);
        let mut proof =
            DomainProof { method, time_ms: None, waived_by: None, claimed_name: None, records: Vec::new() };
        if method.is_none() {
            let names = self.names_to_prove(domain);
            proof.records =
                names.iter().filter_map(|name| self.proof_record(domain.customer, name)).collect();
            proof.claimed_name = domain.claimed_name().map(ToString::to_string);
        } else if let Some(Ownership::Proven { time_ms, waived_by, .. }) = &domain.ownership {
            proof.time_ms = Some(*time_ms);
            proof.waived_by.clone_from(waived_by);
        }
        proof
    }
}
