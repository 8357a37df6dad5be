//! `estafette domain proof`: shows, checks or waives the proof that a domain belongs to its customer.

use crate::client::Client;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, ProofMethod};

#[derive(Args, Debug)]
pub struct Proof {
    /// The name of the domain
    name: String,
    /// Look for the proof in the DNS now
    #[arg(long)]
    check: bool,
    /// Vouch for the domain without a proof; its state does not change
    #[arg(long, conflicts_with = "check")]
    waive: bool,
}

impl Proof {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let domain = self.name;
        let details = if self.check {
            client.call(&op::CheckDomainProof { domain })?
        } else if self.waive {
            let update = wire::DomainUpdate { waive_proof: true, ..Default::default() };
            client.send(&op::ChangeDomain { domain }, &update)?
        } else {
            client.call(&op::ShowDomain { domain })?
        };
        context.output.done(&details.domain.proof, &describe(&details.domain))?;
        context.output.lines(&records(&details.domain))
    }
}

/// Says how a domain is proven, or else introduces its [`records`].
pub(crate) fn describe(domain: &wire::DomainInfo) -> String {
    let name = &domain.name;
    let proof = &domain.proof;
    match proof.method {
        Some(ProofMethod::Txt) => format!("{name} is proven by its TXT record"),
        Some(ProofMethod::Mx) => format!("{name} is proven by its MX record"),
        Some(ProofMethod::Parent) => format!("{name} is proven by its parent domain"),
        Some(ProofMethod::Earlier) => format!("{name} was in service before proofs were recorded"),
        Some(ProofMethod::Reseller) => format!("the allowance of its reseller waives the proof of {name}"),
        Some(ProofMethod::Operator) => {
            format!("{} has waived the proof of {name}", proof.waived_by.as_deref().unwrap_or("an operator"))
        }
        None => {
            let claimed = proof.claimed_name.as_ref().unwrap_or(name);
            format!("the claim to {claimed} is not proven; publish:")
        }
    }
}

/// Lists the records that would prove a claim, as lines of a zone file. A proven domain has none.
pub(crate) fn records(domain: &wire::DomainInfo) -> Vec<String> {
    let missing = domain.proof.records.iter().filter(|_| domain.proof.method.is_none());
    missing.map(|one| format!("{}. IN TXT \"{}\"", one.name, one.value)).collect()
}
