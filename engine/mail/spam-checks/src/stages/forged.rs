//! The `forged` stage: the From domain is known to authenticate its mail, and this message does not.
//!
//! Many large domains publish `p=none`, so their DMARC policy does not protect them. Mailing lists and web
//! forms send in the name of others too. They authenticate as themselves, and get a lower score.

use super::{Needs, Stage, score};
use crate::evidence::{AuthResult, DmarcPolicy, Evidence};
use crate::explain::printable;
use crate::identity::domain_of;
use crate::verdict::{Effect, StageResult};
use estafette_model::{Phrase, phrase};

/// The name of the stage.
pub const FORGED: &str = "forged";
/// The scores if nothing has authenticated, if a third party has, and if that is a mailing list. The
/// list's fields prove nothing, so its score is not 0.
const UNAUTHENTICATED_SCORE: f64 = 6.0;
const THIRD_PARTY_SCORE: f64 = 4.0;
const LIST_SCORE: f64 = 1.5;

pub(super) static STAGE: Stage = Stage {
    name: FORGED,
    description: "detects unauthenticated mail in the name of a domain that always authenticates",
    needs: Needs::Dns,
    is_default_on: true,
    run,
};

fn run(evidence: &Evidence<'_>) -> Option<(Effect, Phrase)> {
    let history = evidence.history;
    if !history.expects_authentication || history.is_allowed_client {
        return None;
    }
    let found = evidence.lookups.authentication.got()?;
    let author = evidence.message.authors().first()?;
    let may_be_signed = found.dkim == AuthResult::Unknown && evidence.message.has("dkim-signature");
    let has_dns_error = may_be_signed || [found.spf, found.dmarc].contains(&AuthResult::Unknown);
    // DMARC fails only if no such error concerns the author's domain. A forger can cause any other.
    let is_in_doubt = has_dns_error && found.dmarc != AuthResult::Fail;
    let is_proven = found.is_of_author(author) || found.trusted_sealer(evidence.sealers).is_some();
    // An enforced policy is left to the `dmarc` stage.
    let is_enforced = found.dmarc == AuthResult::Fail && found.dmarc_policy != DmarcPolicy::None;
    if is_in_doubt || is_proven || is_enforced {
        return None;
    }
    let description = phrase!("forged-author", domain = printable(domain_of(author)));
    let is_list = evidence.message.has("list-id") || evidence.message.has("list-post");
    match (&history.identity, is_list) {
        (None, _) => score(UNAUTHENTICATED_SCORE, description),
        (Some(_), false) => score(THIRD_PARTY_SCORE, description),
        (Some(_), true) => score(LIST_SCORE, description),
    }
}

/// Returns whether a result warrants a warning to the reader.
pub fn is_forgery(result: &StageResult) -> bool {
    result.stage == FORGED && matches!(result.effect, Effect::Score(score) if score >= THIRD_PARTY_SCORE)
}
