//! The `spf_dkim` and `dmarc` stages. A DMARC failure under `p=quarantine` or `p=reject` decides
//! the verdict alone, because no history of a forger may outweigh it. A DMARC
//! pass reported by a trusted ARC sealer cancels the failure.

use super::{Needs, Stage, failed, score};
use crate::evidence::{Answer, AuthResult, Authentication, DmarcPolicy};
use crate::explain::printable;
use crate::verdict::Effect;
use estafette_model::{Phrase, phrase};

const DNS_ERROR: &str = "temporary DNS error";

pub(super) static STAGE: Stage = Stage {
    name: "spf_dkim",
    description: "authenticates the sending domain with SPF and DKIM",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.authentication {
        Answer::NotAsked => None,
        Answer::Failed(why) => failed(phrase!("verification"), why),
        Answer::Got(found) => of_sender(found),
    },
};

fn of_sender(found: &Authentication) -> Option<(Effect, Phrase)> {
    let domain = &found.spf_domain;
    let is_foreign_signature =
        found.spf == AuthResult::Fail && found.dmarc != AuthResult::Pass && !found.is_of_sender();
    if let Some(authenticated) = found.domain().filter(|_| !is_foreign_signature) {
        let method = if found.dkim == AuthResult::Pass { "DKIM" } else { "SPF" };
        // A pass says who the sender is, and nearly all spam has one. Only a history lowers the score.
        return score(0.0, phrase!("passed", method = method, domain = authenticated));
    }
    match (found.spf, found.dkim) {
        (AuthResult::Fail, _) => score(3.0, phrase!("spf-fail", domain = domain)),
        (AuthResult::SoftFail, _) => score(1.0, phrase!("spf-softfail", domain = domain)),
        (_, AuthResult::Fail) => score(0.8, phrase!("dkim-fail")),
        (AuthResult::Unknown, _) | (_, AuthResult::Unknown) => failed(phrase!("verification"), DNS_ERROR),
        _ => score(0.3, phrase!("unauthenticated")),
    }
}

pub(super) static DMARC: Stage = Stage {
    name: "dmarc",
    description: "applies the DMARC policy of the From domain",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| {
        let found = evidence.lookups.authentication.got()?;
        if found.dmarc == AuthResult::Unknown {
            return failed(phrase!("dmarc-evaluation"), DNS_ERROR);
        }
        if found.dmarc != AuthResult::Fail {
            return None;
        }
        let author = evidence.message.authors().first().and_then(|author| author.rsplit('@').next());
        let domain = printable(author.unwrap_or("the From domain"));
        if let Some(sealer) = found.trusted_sealer(evidence.sealers) {
            return score(0.0, phrase!("dmarc-sealed", domain = domain, sealer = sealer));
        }
        match found.dmarc_policy {
            DmarcPolicy::None => score(0.5, phrase!("dmarc-fail", domain = domain, policy = "none")),
            DmarcPolicy::Quarantine => {
                Some((Effect::Deny, phrase!("dmarc-fail", domain = domain, policy = "quarantine")))
            }
            DmarcPolicy::Reject => {
                Some((Effect::Deny, phrase!("dmarc-fail", domain = domain, policy = "reject")))
            }
        }
    },
};
