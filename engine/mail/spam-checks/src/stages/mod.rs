//! The filter's stages, in order of precedence.
//!
//! A stage is a pure function of the [`Evidence`]. It never waits, keeps state or fails: a failed
//! lookup is part of the evidence, and the stage reports it. To add a stage, write its module and
//! list it in [`STAGES`].
//!
//! A description is a [`Phrase`] in lower case that states only what was observed. It names the link,
//! attachment or domain concerned. Independent observations are separate clauses, the strongest first.

mod antivirus;
mod authentication;
mod bayes;
mod blocklists;
mod bulk;
mod envelope_sender;
mod feeds;
mod forged;
mod helo;
mod malformed;
mod null_sender;
mod ocr;
mod phishing;
mod rdns;
mod reported_hash;
mod reputation;
mod rules;
mod scripts;
mod sender_mx;
mod spamtrap;
mod truncated;

pub use bulk::{Prospect, copy_sender, is_bulk_result, is_unauthenticated_source, prospects};
pub use feeds::FEED_WEIGHT_MAX;
pub use forged::{FORGED, is_forgery};
pub use phishing::{PHISHING, phishing_findings, phishing_result};
pub use reported_hash::{REPORTED_HASH, apply_own_reports};
pub use reputation::is_in_good_standing;

use crate::bayes::Prediction;
use crate::evidence::Evidence;
use crate::verdict::{
    AUTO_ALLOWLIST, DENYLIST, Effect, FLOOD, SENDER_DECISION, StageResult, cancel_site_credit,
};
use estafette_model::{Phrase, phrase};
use serde::Serialize;
use std::sync::LazyLock;

/// The main source of a stage's evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Needs {
    /// The SMTP session and the envelope.
    Session,
    /// The message itself.
    Message,
    /// The cluster's shared state.
    State,
    /// DNS lookups.
    Dns,
    /// An external program: clamd or the OCR program.
    Program,
}

/// A stage that runs after DATA.
#[derive(Debug)]
pub struct Stage {
    /// The name in policies, explanations and `X-Spam-Status`.
    pub name: &'static str,
    /// A one-line summary for operators.
    pub description: &'static str,
    /// The main source of its evidence.
    pub needs: Needs,
    /// Whether the stage is enabled unless a policy says otherwise.
    pub is_default_on: bool,
    run: fn(&Evidence<'_>) -> Option<(Effect, Phrase)>,
}

impl Stage {
    /// Runs the stage. Returns `None` if it has nothing to report.
    pub fn result(&self, evidence: &Evidence<'_>) -> Option<StageResult> {
        let (effect, description) = (self.run)(evidence)?;
        Some(StageResult { stage: self.name.to_owned(), effect, description })
    }
}

/// All stages that run after DATA. If several decide the verdict alone, the first one wins.
pub static STAGES: [&Stage; 25] = [
    &antivirus::STAGE,
    &antivirus::ATTACHMENT_HASH,
    &spamtrap::STAGE,
    &authentication::STAGE,
    &authentication::DMARC,
    &forged::STAGE,
    &reputation::STAGE,
    &reported_hash::STAGE,
    &feeds::STAGE,
    &bulk::STAGE,
    &bulk::STRICT,
    &bayes::STAGE,
    &blocklists::DNSBL,
    &blocklists::URIBL,
    &rdns::STAGE,
    &helo::STAGE,
    &sender_mx::STAGE,
    &rules::STAGE,
    &phishing::STAGE,
    &ocr::STAGE,
    &scripts::CYRILLIC,
    &scripts::EAST_ASIAN,
    &envelope_sender::STAGE,
    &malformed::STAGE,
    &truncated::STAGE,
];

/// The name under which milters report their results. No policy can disable them.
pub const MILTER: &str = "milter";
/// The name of the bulk mail stage.
pub const BULK: &str = "bulk";
/// The name of the stage by which a policy makes the count alone decisive. It depends on [`BULK`].
pub const BULK_STRICT: &str = "bulk_strict";

/// The names and summaries of the stages that run at RCPT or per recipient. Policies enable and
/// disable them like the others, except for the denylist.
pub const POLICY_STAGES: [(&str, &str); 8] = [
    ("greylist", "defers the first delivery attempt of an unknown sender"),
    ("allowlist", "accepts mail from allowlisted senders regardless of its score"),
    (DENYLIST, "rejects mail from denylisted senders, or classifies it as spam"),
    (SENDER_DECISION, "treats an authenticated sender as the recipient did with its last message"),
    (AUTO_ALLOWLIST, "lowers the score of authenticated senders that the recipient answers or keeps"),
    (FLOOD, "puts the mail of first-time senders into Junk while a mailbox is flooded"),
    (BACKSCATTER, "classifies bounces and auto-replies as spam if their message was not sent from here"),
    (CHALLENGE, "invites authenticated senders to release their quarantined message"),
];

/// The name of the stage for responses to forged mail. A domain that also sends elsewhere disables it.
pub const BACKSCATTER: &str = "backscatter";

/// The name by which policies disable quarantine challenges.
pub const CHALLENGE: &str = "challenge";

/// Returns the names of the stages that are disabled by default.
pub fn off_by_default() -> Vec<String> {
    STAGES.iter().filter(|stage| !stage.is_default_on).map(|stage| stage.name.to_owned()).collect()
}

/// Yields the names of [`STAGES`], then those of [`POLICY_STAGES`].
pub fn names() -> impl Iterator<Item = &'static str> {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        STAGES.iter().map(|stage| stage.name).chain(POLICY_STAGES.map(|(name, _)| name)).collect()
    });
    NAMES.iter().copied()
}

/// Returns whether a stage with this name exists.
pub fn is_stage(name: &str) -> bool {
    names().any(|stage| stage == name)
}

/// Runs all [`STAGES`] and returns their results.
pub fn evaluate(evidence: &Evidence<'_>) -> Vec<StageResult> {
    evaluate_timed(evidence, || ())
}

/// Like [`evaluate`], but calls `done` after each stage, so that the caller can time it.
pub fn evaluate_timed(evidence: &Evidence<'_>, mut done: impl FnMut()) -> Vec<StageResult> {
    let mut results = Vec::with_capacity(STAGES.len() / 2);
    results.extend(STAGES.iter().map(|stage| stage.result(evidence)).inspect(|_| done()).flatten());
    add_composites(&mut results);
    cancel_site_credit(&mut results);
    results
}

/// Appends the results that combine the `bulk` stage with another one.
fn add_composites(results: &mut Vec<StageResult>) {
    let bulk = results.iter().find(|result| result.stage == BULK);
    let composites = bulk.map(|bulk| bulk::composites(&bulk.effect, results)).unwrap_or_default();
    results.extend(composites);
}

/// The stages that depend on the whole message or on its signatures. They are repeated after a
/// prefix scan.
const WHOLE_MESSAGE_STAGES: [&Stage; 14] = [
    &antivirus::STAGE,
    &antivirus::ATTACHMENT_HASH,
    &authentication::STAGE,
    &authentication::DMARC,
    &forged::STAGE,
    &reputation::STAGE,
    &reported_hash::STAGE,
    &feeds::STAGE,
    &bulk::STAGE,
    &bulk::STRICT,
    &bayes::STAGE,
    &rules::STAGE,
    &phishing::STAGE,
    &envelope_sender::STAGE,
];

/// Replaces the results of a prefix scan that depend on the whole message.
pub fn reevaluate(evidence: &Evidence<'_>, results: &mut Vec<StageResult>) {
    results.retain(|result| !is_bulk_result(result));
    results.retain(|result| WHOLE_MESSAGE_STAGES.iter().all(|stage| stage.name != result.stage));
    results.extend(WHOLE_MESSAGE_STAGES.iter().filter_map(|stage| stage.result(evidence)));
    results.sort_by_key(|result| STAGES.iter().position(|stage| stage.name == result.stage));
    add_composites(results);
    cancel_site_credit(results);
}

/// Returns the `envelope_sender` result for the recipient whose own address was spoofed as the
/// sender, if it decides the verdict. It replaces the shared result for that recipient.
pub fn self_spoof_result(evidence: &Evidence<'_>) -> Option<StageResult> {
    let own = evidence.recipients.iter().find(|recipient| recipient.eq_ignore_ascii_case(evidence.sender))?;
    let found =
        envelope_sender::STAGE.result(&Evidence { recipients: std::slice::from_ref(own), ..*evidence });
    found.filter(|result| result.effect == Effect::Deny)
}

/// Returns the raw score and the description of the `bayes` stage for a prediction.
pub fn bayes_result(prediction: &Prediction, is_in_good_standing: bool) -> (Effect, Phrase) {
    bayes::describe(prediction, is_in_good_standing)
}

fn score(score: f64, description: Phrase) -> Option<(Effect, Phrase)> {
    Some((Effect::Score(score), description))
}

fn failed(what: Phrase, why: &str) -> Option<(Effect, Phrase)> {
    Some((Effect::Failed, phrase!("failed", part = what, detail = why)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message;
    use crate::evidence::{Answer, AuthResult, Authentication, Bulk, DmarcPolicy, History, Lookups};
    use crate::identity::Identity;
    use crate::state::Reputation;

    fn evaluate_with(dkim: AuthResult, results: &mut Vec<StageResult>) {
        let authentication = Authentication {
            spf: AuthResult::None,
            spf_domain: "a.example".to_owned(),
            dkim,
            signers: vec!["a.example".to_owned()],
            dmarc: AuthResult::None,
            dmarc_policy: DmarcPolicy::None,
            is_dkim_aligned: false,
            dmarc_evaluation: None,
            arc: AuthResult::None,
            sealer: None,
            auth_results: String::new(),
        };
        let bulk = Some(Bulk { recipients: 30, threshold: 30, ..Bulk::default() });
        let reputation = (dkim == AuthResult::Pass).then_some(Reputation {
            ham: 1000,
            is_established: true,
            ..Reputation::default()
        });
        let identity = reputation.map(|_| Identity::new("a@a.example", "a.example", |_| false));
        reevaluate(
            &Evidence {
                client: std::net::IpAddr::from([192, 0, 2, 1]),
                hello: "a.example",
                sender: "a@a.example",
                recipients: &[],
                message: &Message::read(b"DKIM-Signature: v=1\r\nSubject: news\r\n\r\n", false),
                hits: &[],
                phishing: &[],
                lookups: &Lookups { authentication: Answer::Got(authentication), ..Lookups::default() },
                history: &History { bulk, identity, reputation, ..History::default() },
                sealers: &[],
            },
            results,
        );
    }

    #[test]
    fn a_signature_verified_on_rescan_authenticates_bulk_mail() {
        let mut results = Vec::new();
        let score = |results: &[StageResult], name: &str| {
            results.iter().find(|result| result.stage == name).map(|result| result.effect.clone())
        };
        evaluate_with(AuthResult::Unknown, &mut results);
        assert_eq!(score(&results, BULK), Some(Effect::Failed));
        evaluate_with(AuthResult::Pass, &mut results);
        assert_eq!(score(&results, BULK), Some(Effect::Score(0.5)));
        assert_eq!(score(&results, "reputation"), Some(Effect::Score(-2.0)));
        let places = results.iter().map(|result| STAGES.iter().position(|s| s.name == result.stage));
        assert!(places.is_sorted());
        let before = results.clone();
        evaluate_with(AuthResult::Pass, &mut results);
        assert_eq!(results, before, "nothing is new");
    }
}
