//! The stages of the pipeline, in their order: each a file with a name, what it does, what it needs, and its judgement.
//!
//! A stage is a function of the [`Evidence`]. It never waits, remembers or fails: what did not come from the network in time
//! is in the evidence as such, and the stage says so. To add one, write its file and add it to [`STAGES`].

mod address_lists;
mod antivirus;
mod authentication;
mod bayes;
mod bulk;
mod client_name;
mod hello;
mod honeypot;
mod link_lists;
mod malformed;
mod marked;
mod no_mail;
mod own_sender;
mod partial;
mod pictures;
mod rules;
mod scripts;
mod standing;

use crate::bayes::Judgement;
use crate::evidence::Evidence;
use crate::verdict::{DENY_LIST, Effect, Finding};
use serde::Serialize;
use std::sync::LazyLock;

/// What a stage needs before it can judge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Needs {
    /// The session: addresses, names, the envelope.
    Session,
    /// The message.
    Message,
    /// What the cluster remembers.
    Memory,
    /// Answers from DNS.
    Dns,
    /// An answer of a program beside: the scanner, or who reads pictures.
    Program,
}

/// A stage.
#[derive(Debug)]
pub struct Stage {
    /// The name by which it is switched and explained.
    pub name: &'static str,
    /// What it does, for people.
    pub does: &'static str,
    /// What it needs.
    pub needs: Needs,
    /// Whether it counts where nobody has said otherwise.
    pub is_on: bool,
    judge: fn(&Evidence<'_>) -> Option<(Effect, String)>,
}

impl Stage {
    /// What it has to say of a message, if anything.
    pub fn finding(&self, evidence: &Evidence<'_>) -> Option<Finding> {
        let (effect, says) = (self.judge)(evidence)?;
        Some(Finding { stage: self.name.to_owned(), effect, says })
    }
}

/// All of them, in the order in which they decide.
pub static STAGES: [&Stage; 21] = [
    &antivirus::STAGE,
    &antivirus::FINGERPRINTS,
    &honeypot::STAGE,
    &authentication::STAGE,
    &authentication::DMARC,
    &standing::STAGE,
    &marked::STAGE,
    &bulk::STAGE,
    &bayes::STAGE,
    &address_lists::STAGE,
    &link_lists::STAGE,
    &client_name::STAGE,
    &hello::STAGE,
    &no_mail::STAGE,
    &rules::STAGE,
    &pictures::STAGE,
    &scripts::CYRILLIC,
    &scripts::EAST_ASIAN,
    &own_sender::STAGE,
    &malformed::STAGE,
    &partial::STAGE,
];

/// The name of the stage that moves copies when a mail turns out to be sent to many.
pub const BULK: &str = "bulk";

/// Stages that act elsewhere, at RCPT or for a recipient, and can be switched like the others.
pub const ELSEWHERE: [(&str, &str); 5] = [
    ("greylist", "puts off the first message of unknown senders"),
    ("allow_list", "lets mail from senders pass that the recipient wants"),
    (DENY_LIST, "stops mail from senders that the recipient does not want"),
    ("correspondents", "lets mail pass from those whom the recipient has written to"),
    (NOTICES, "tells proved senders that a message of theirs is kept back, and where they can release it"),
];

/// The name by which notices to senders are switched.
pub const NOTICES: &str = "notices";

/// Stages that are off where nobody has said otherwise.
pub fn off_by_default() -> Vec<String> {
    STAGES.iter().filter(|stage| !stage.is_on).map(|stage| stage.name.to_owned()).collect()
}

/// The names of [`STAGES`], then those of [`ELSEWHERE`].
pub fn names() -> impl Iterator<Item = &'static str> {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        STAGES.iter().map(|stage| stage.name).chain(ELSEWHERE.map(|(name, _)| name)).collect()
    });
    NAMES.iter().copied()
}

/// There is a stage of this name.
pub fn is_stage(name: &str) -> bool {
    names().any(|stage| stage == name)
}

/// What all stages have to say of a message.
pub fn judge(evidence: &Evidence<'_>) -> Vec<Finding> {
    judge_in_turn(evidence, || ())
}

/// The same for who wants to know when each of [`STAGES`] is done.
pub fn judge_in_turn(evidence: &Evidence<'_>, mut done: impl FnMut()) -> Vec<Finding> {
    let mut findings = Vec::with_capacity(STAGES.len() / 2);
    findings.extend(STAGES.iter().map(|stage| stage.finding(evidence)).inspect(|_| done()).flatten());
    findings
}

/// Stages that need all of a message, or who signed it: a large one, whose other stages judge by its beginning, they judge when
/// it has come.
const OF_THE_WHOLE: [&Stage; 7] = [
    &antivirus::STAGE,
    &antivirus::FINGERPRINTS,
    &authentication::STAGE,
    &authentication::DMARC,
    &standing::STAGE,
    &bulk::STAGE,
    &own_sender::STAGE,
];

/// Judges the whole of a message whose beginning was judged before.
pub fn judge_whole(evidence: &Evidence<'_>, findings: &mut Vec<Finding>) {
    findings.retain(|finding| OF_THE_WHOLE.iter().all(|stage| stage.name != finding.stage));
    findings.extend(OF_THE_WHOLE.iter().filter_map(|stage| stage.finding(evidence)));
    findings.sort_by_key(|finding| STAGES.iter().position(|stage| stage.name == finding.stage));
}

/// What is said of a message by how many people got it: all that changes when it comes to more.
pub fn of_bulk(evidence: &Evidence<'_>) -> Option<Finding> {
    bulk::STAGE.finding(evidence)
}

/// What decides, in the place of what its stage says to all, for the recipient in whose name a message comes (F-17).
pub fn for_sender(evidence: &Evidence<'_>) -> Option<Finding> {
    let own = evidence.recipients.iter().find(|recipient| recipient.eq_ignore_ascii_case(evidence.sender))?;
    let found = own_sender::STAGE.finding(&Evidence { recipients: std::slice::from_ref(own), ..*evidence });
    found.filter(|finding| finding.effect == Effect::Deny)
}

/// What is said of a mass mail that nobody answers for.
pub fn unanswered_bulk() -> Finding {
    Finding { stage: BULK.to_owned(), effect: Effect::Points(bulk::OF_UNPROVED), says: String::new() }
}

/// What the statistical judge says, as its stage has it.
pub fn of_judgement(judgement: &Judgement) -> (Effect, String) {
    bayes::said(judgement)
}

fn points(points: f64, says: impl Into<String>) -> Option<(Effect, String)> {
    Some((Effect::Points(points), says.into()))
}

fn failed(what: &str, why: &str) -> Option<(Effect, String)> {
    Some((Effect::Failed, format!("{what} could not be found out: {why}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message;
    use crate::evidence::{Answer, Authentication, Bulk, Check, Looked, Remembered, Wish};
    use crate::memory::Standing;

    fn judged_by(dkim: Check, findings: &mut Vec<Finding>) {
        let authentication = Authentication {
            spf: Check::None,
            spf_domain: "a.example".to_owned(),
            dkim,
            signers: vec!["a.example".to_owned()],
            dmarc: Check::None,
            wish: Wish::None,
            arc: Check::None,
            sealer: None,
            results: String::new(),
        };
        let bulk = Some(Bulk { recipients: 30, threshold: 30, ..Bulk::default() });
        let standing = (dkim == Check::Pass).then_some(Standing { good: 1000, complaints: 0 });
        judge_whole(
            &Evidence {
                client: std::net::IpAddr::from([192, 0, 2, 1]),
                hello: "a.example",
                sender: "a@a.example",
                recipients: &[],
                message: &Message::read(b"DKIM-Signature: v=1\r\nSubject: news\r\n\r\n", false),
                hits: &[],
                looked: &Looked { authentication: Answer::Got(authentication), ..Looked::default() },
                remembered: &Remembered { bulk, standing, ..Remembered::default() },
                sealers: &[],
            },
            findings,
        );
    }

    #[test]
    fn a_signature_that_is_checked_late_answers_for_mass_mail() {
        let mut findings = Vec::new();
        let points = |findings: &[Finding], name: &str| {
            findings.iter().find(|finding| finding.stage == name).map(|finding| finding.effect.clone())
        };
        judged_by(Check::Unknown, &mut findings);
        assert_eq!(points(&findings, BULK), Some(Effect::Failed));
        judged_by(Check::Pass, &mut findings);
        assert_eq!(points(&findings, BULK), Some(Effect::Points(0.5)));
        assert_eq!(points(&findings, "standing"), Some(Effect::Points(-1.5)));
        let places = findings.iter().map(|finding| STAGES.iter().position(|s| s.name == finding.stage));
        assert!(places.is_sorted());
        let before = findings.clone();
        judged_by(Check::Pass, &mut findings);
        assert_eq!(findings, before, "nothing is new");
    }
}
