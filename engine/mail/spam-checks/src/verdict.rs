//! Combines stage results and a recipient's policy into a verdict with its reason.
//!
//! Stages run once per message, and this step once per recipient. A verdict can therefore be
//! recomputed under another policy without a new scan. The serialized names of these types are part
//! of the format of stored traces.

use crate::bayes::LEVELS;
use crate::explain::score_reason;
use crate::stages::{BULK, BULK_STRICT, PHISHING};
pub use estafette_model::Class;
use estafette_model::{Phrase, phrase};
use estafette_record::{Decode, Encode};
use std::fmt::{self, Display, Write as _};

/// The influence of a stage result on the verdict.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
#[cbor(flat)]
pub enum Effect {
    /// The result is informational.
    #[n(0)] Nothing,
    /// The value is added to the spam score. A negative value indicates ham.
    #[n(1)] Score(#[n(0)] f64),
    /// The message is ham, regardless of its score and of later stages.
    #[n(2)] Allow,
    /// The message is spam, regardless of its score and of later stages.
    #[n(3)] Deny,
    /// The message contains a virus. No allowlist overrides this.
    #[n(4)] Virus,
    /// The stage failed or timed out, and adds no score.
    #[n(5)] Failed,
    /// The value is added to the spam score, up to half of the threshold, or up to the share that it
    /// has of the default threshold if that is more. The classifier gives this if it may not decide alone.
    #[n(6)] Provisional(#[n(0)] f64),
}

/// The result of one stage.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct StageResult {
    /// The name of the stage.
    #[n(0)] pub stage: String,
    /// The influence on the verdict.
    #[n(1)] pub effect: Effect,
    /// What the stage observed, as a clause in lower case.
    #[n(2)] pub description: Phrase,
}

/// The policy that applies to one recipient and one message, after inheritance.
#[derive(Clone, Debug, PartialEq)]
pub struct EffectivePolicy {
    /// The score at which a message is spam.
    pub threshold: f64,
    /// The Bayes sensitivity, from 1 (strict) to 7 (lenient). It selects one of [`LEVELS`].
    pub level: u8,
    /// The names of the disabled stages.
    pub off: Vec<String>,
    /// The list entry that matches the message, if any.
    pub listed: Option<ListMatch>,
}

/// A match in a recipient's allowlist, denylist or history of senders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ListMatch {
    /// This allowlist entry matches.
    Allowed(String),
    /// This denylist entry matches.
    Denied(String),
    /// No list names the sender, but it has this standing with the recipient.
    History(Standing),
}

/// What a recipient's history says about the sender of a message (decision 162).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The recipient has moved its mail into Junk, where this message goes too.
    Reported,
    /// The recipient has moved its mail out of Junk. The message is ham, unless it has a listed link.
    Rescued,
    /// The recipient has written to it. This only lowers the score.
    Correspondent,
    /// The recipient reads and keeps its mail. This only lowers the score.
    Regular,
    /// It is one of too many first-time senders, so the message goes to Junk.
    Flood,
}

impl Standing {
    /// Returns the name of the stage by which a policy disables this standing.
    pub fn stage(self) -> &'static str {
        match self {
            Standing::Reported | Standing::Rescued => SENDER_DECISION,
            Standing::Correspondent | Standing::Regular => AUTO_ALLOWLIST,
            Standing::Flood => FLOOD,
        }
    }

    /// Returns the points that the standing takes off the score.
    fn credit(self) -> f64 {
        match self {
            Standing::Correspondent => CORRESPONDENT_CREDIT,
            Standing::Regular => REGULAR_CREDIT,
            Standing::Reported | Standing::Rescued | Standing::Flood => 0.0,
        }
    }

    /// Returns whether the sender has earned leniency with the recipient.
    pub fn is_good(self) -> bool {
        self.credit() > 0.0
    }

    fn description(self) -> Phrase {
        match self {
            Standing::Reported => phrase!("sender-reported"),
            Standing::Rescued => phrase!("sender-rescued"),
            Standing::Correspondent => phrase!("written"),
            Standing::Regular => phrase!("sender-regular"),
            Standing::Flood => phrase!("flood"),
        }
    }
}

impl ListMatch {
    fn stage(&self) -> &'static str {
        match self {
            ListMatch::Allowed(_) => "allowlist",
            ListMatch::Denied(_) => DENYLIST,
            ListMatch::History(standing) => standing.stage(),
        }
    }

    fn description(&self) -> Phrase {
        match self {
            ListMatch::Allowed(entry) => phrase!("allowed", entry = entry),
            ListMatch::Denied(entry) => phrase!("denied", entry = entry),
            ListMatch::History(standing) => standing.description(),
        }
    }
}

/// The initial capacity of a header.
const USUAL_BYTES: usize = 256;

/// The default spam threshold.
pub const THRESHOLD: f64 = 7.0;
/// The default of [`EffectivePolicy::level`].
pub const LEVEL: u8 = 4;

impl EffectivePolicy {
    /// Returns whether the stage with this name is enabled. A composite such as `bulk+dnsbl` needs
    /// both of its stages.
    pub fn counts(&self, stage: &str) -> bool {
        let is_on = |stage: &str| !self.off.iter().any(|off| off == stage);
        stage.split('+').all(is_on) && (stage != BULK_STRICT || is_on(BULK))
    }

    /// Returns the sender's standing with the recipient, if its stage is enabled.
    pub fn standing(&self) -> Option<Standing> {
        let Some(ListMatch::History(standing)) = self.listed else { return None };
        self.counts(standing.stage()).then_some(standing)
    }
}

impl Default for EffectivePolicy {
    fn default() -> EffectivePolicy {
        EffectivePolicy { threshold: THRESHOLD, level: LEVEL, off: Vec::new(), listed: None }
    }
}

/// The classification for one recipient, with its reason.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Verdict {
    /// The classification.
    #[n(0)] pub class: Class,
    /// The total spam score.
    #[n(1)] pub score: f64,
    /// The score at which a message is spam.
    #[n(2)] pub threshold: f64,
    /// The stage that decided alone, or `None` if the score decided.
    #[n(3)] pub decided_by: Option<String>,
    /// The reason, as a clause in lower case. For spam, it starts with the decisive observation.
    #[n(4)] pub reason: Phrase,
}

impl Verdict {
    /// Returns whether the message is spam only because of the recipient's own history. Such a message goes
    /// to Junk whatever the policy does with spam.
    pub fn is_unwanted(&self) -> bool {
        self.class == Class::Spam && matches!(self.decided_by.as_deref(), Some(SENDER_DECISION | FLOOD))
    }
}

/// The name of the stage whose score is scaled by [`LEVELS`].
pub(crate) const BAYES: &str = "bayes";

/// The name of the denylist stage, which cannot be disabled.
pub const DENYLIST: &str = "denylist";

/// The name of the stage that scores a sender by the history of the site.
pub(crate) const REPUTATION: &str = "reputation";
/// The name of the stage that favours the senders whom a recipient answers, or whose mail it keeps.
pub const AUTO_ALLOWLIST: &str = "auto_allowlist";
/// The name of the stage that follows a recipient's last move of a sender's mail into or out of Junk.
pub const SENDER_DECISION: &str = "sender_decision";
/// The name of the stage that keeps a flood of first-time senders out of the inbox.
pub const FLOOD: &str = "flood";

/// The points that a sender earns with a good reputation at the site, with a recipient who keeps its mail,
/// and with one who has written to it.
pub(crate) const SITE_CREDIT: f64 = 2.0;
const REGULAR_CREDIT: f64 = 2.0;
const CORRESPONDENT_CREDIT: f64 = 3.0;
/// The most points that both histories together take off a score.
const CREDIT_MAX: f64 = 4.0;
/// The highest phishing score at which they do so. Wording alone cannot exceed this.
const CREDIT_PHISHING_MAX: f64 = 3.5;

/// Displays a number with at most two decimals and no trailing zeros.
pub(crate) struct Rounded(pub(crate) f64);

impl Display for Rounded {
    // Integer formatting is much faster, and each message needs about a dozen of these.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        #[expect(clippy::cast_possible_truncation, reason = "it is to be cut")]
        let hundredths = (self.0.abs() * 100.0 + 0.5) as u64;
        if self.0 < 0.0 && hundredths > 0 {
            f.write_char('-')?;
        }
        match (hundredths / 100, hundredths / 10 % 10, hundredths % 10) {
            (whole, 0, 0) => whole.fmt(f),
            (whole, tenths, 0) => write!(f, "{whole}.{tenths}"),
            (whole, tenths, rest) => write!(f, "{whole}.{tenths}{rest}"),
        }
    }
}

/// The basis of a verdict.
enum Basis<'a> {
    StageResult(&'a StageResult),
    ListMatch(&'a ListMatch),
    Score,
}

fn is_listed_link(result: &StageResult) -> bool {
    result.stage == "uribl" && matches!(result.effect, Effect::Score(score) if score > 0.0)
}

/// Returns whether a result cancels all credit for a history, because such mail typically comes from the
/// hijacked mailbox of a known sender.
fn is_alarming(result: &StageResult) -> bool {
    let is_high = matches!(result.effect, Effect::Score(score) if score > CREDIT_PHISHING_MAX);
    is_listed_link(result) || (result.stage == PHISHING && is_high)
}

/// Removes the credit for the site's history from the results of a message, if one of them is alarming.
pub(crate) fn cancel_site_credit(results: &mut Vec<StageResult>) {
    if results.iter().any(is_alarming) {
        results.retain(|result| result.stage != REPUTATION || result.effect != Effect::Score(-SITE_CREDIT));
    }
}

/// Returns the points that a message loses because of the recipient's own history. `results` are those of
/// the enabled stages.
fn own_credit<'a>(
    mut results: impl Iterator<Item = &'a StageResult> + Clone,
    policy: &EffectivePolicy,
) -> f64 {
    let Some(standing) = policy.standing().filter(|_| !results.clone().any(is_alarming)) else { return 0.0 };
    let site =
        results.find(|result| result.stage == REPUTATION).map_or(0.0, |result| -score_of(result, policy));
    standing.credit().min(CREDIT_MAX - site)
}

/// Returns the class, the total score and the basis for the results of the enabled stages.
fn weigh<'a: 'b, 'b>(
    mut results: impl Iterator<Item = &'a StageResult> + Clone,
    policy: &'b EffectivePolicy,
) -> (Class, f64, Basis<'b>) {
    let rounded = |score: f64| (score * 100.0).round() / 100.0;
    let sum = rounded(results.clone().map(|result| score_of(result, policy)).sum());
    let score = rounded(sum - own_credit(results.clone(), policy));
    let is_rescued = policy.standing() == Some(Standing::Rescued) && !results.clone().any(is_listed_link);
    let virus = results.clone().find(|result| result.effect == Effect::Virus);
    let deciding = results.find(|result| matches!(result.effect, Effect::Allow | Effect::Deny));
    let spam_if = |is_spam| if is_spam { Class::Spam } else { Class::Ham };
    let listed =
        policy.listed.as_ref().filter(|listed| listed.stage() == DENYLIST || policy.counts(listed.stage()));
    let (class, basis) = match (virus, listed, deciding) {
        (Some(virus), ..) => (Class::Virus, Basis::StageResult(virus)),
        (_, Some(listed @ ListMatch::Allowed(_)), _) => (Class::Ham, Basis::ListMatch(listed)),
        (_, Some(listed @ ListMatch::Denied(_)), _) => (Class::Spam, Basis::ListMatch(listed)),
        (_, Some(listed), _) if is_rescued => (Class::Ham, Basis::ListMatch(listed)),
        (.., Some(result)) => (spam_if(result.effect == Effect::Deny), Basis::StageResult(result)),
        _ if score >= policy.threshold => (Class::Spam, Basis::Score),
        (_, Some(listed @ ListMatch::History(Standing::Reported | Standing::Flood)), _) => {
            (Class::Spam, Basis::ListMatch(listed))
        }
        // The credit is the reason where it has made the difference.
        (_, Some(listed), _) if sum >= policy.threshold => (Class::Ham, Basis::ListMatch(listed)),
        _ => (Class::Ham, Basis::Score),
    };
    (class, score, basis)
}

/// Returns the class that [`decide`] would return, without building the reason.
pub fn class_of<'a>(
    results: impl IntoIterator<Item = &'a StageResult, IntoIter: Clone>,
    policy: &EffectivePolicy,
) -> Class {
    weigh(results.into_iter().filter(|result| policy.counts(&result.stage)), policy).0
}

/// Computes a recipient's verdict. A virus takes precedence, then the allowlist or the denylist, a rescue
/// by the recipient, a stage that decides alone, the total score, and finally a report or a flood.
pub fn decide<'a>(
    results: impl IntoIterator<Item = &'a StageResult, IntoIter: Clone>,
    policy: &EffectivePolicy,
) -> Verdict {
    let results = results.into_iter().filter(|result| policy.counts(&result.stage));
    let (class, score, basis) = weigh(results.clone(), policy);
    let (decided_by, reason) = match basis {
        Basis::StageResult(result) => (Some(result.stage.clone()), result.description.clone()),
        Basis::ListMatch(listed) => (Some(listed.stage().to_owned()), listed.description()),
        Basis::Score => {
            let scored = results.map(|result| (result, score_of(result, policy)));
            (None, score_reason(class, score, policy.threshold, scored))
        }
    };
    Verdict { class, score, threshold: policy.threshold, decided_by, reason }
}

/// Returns a result's contribution to the total score. The Bayes score is scaled so that reaching
/// the policy's sensitivity level is worth the whole threshold.
pub fn score_of(result: &StageResult, policy: &EffectivePolicy) -> f64 {
    let score = match result.effect {
        Effect::Score(score) => score,
        Effect::Provisional(score) => return score.min(policy.threshold * (score / THRESHOLD).max(0.5)),
        _ => return 0.0,
    };
    if result.stage != BAYES {
        return score;
    }
    let level = LEVELS.get(usize::from(policy.level.clamp(1, 7) - 1)).copied().unwrap_or(7.5);
    let scaled = if score >= level { policy.threshold * score / level } else { (score - 5.0) * 1.2 };
    (scaled.max(-3.0) * 10.0).round() / 10.0
}

/// Formats the value of `X-Spam-Status`, such as `Yes, hits=8.1 required=7 tests=rdns: 1.5,…`.
pub fn status_header(results: &[StageResult], policy: &EffectivePolicy, verdict: &Verdict) -> String {
    let answer = if verdict.class == Class::Ham { "No" } else { "Yes" };
    let mut field = String::with_capacity(USUAL_BYTES);
    let _ = write!(
        field,
        "{answer}, hits={} required={} tests=",
        Rounded(verdict.score),
        Rounded(verdict.threshold)
    );
    let mut is_first = true;
    let results = results.iter().filter(|result| policy.counts(&result.stage));
    let credit = own_credit(results.clone(), policy);
    if credit > 0.0 {
        let _ = write!(field, "{AUTO_ALLOWLIST}: {}", Rounded(-credit));
        is_first = false;
    } else if let Some(stage @ (SENDER_DECISION | FLOOD)) = verdict.decided_by.as_deref() {
        let _ = write!(field, "{stage}: {}", if verdict.is_unwanted() { "denied" } else { "allowed" });
        is_first = false;
    }
    for result in results {
        let score = score_of(result, policy);
        let what: &dyn Display = match result.effect {
            Effect::Score(_) | Effect::Provisional(_) if score != 0.0 => &Rounded(score),
            Effect::Allow => &"allowed",
            Effect::Deny => &"denied",
            Effect::Virus => &"virus",
            _ => continue,
        };
        let fold = if is_first { "" } else { ",\r\n\t" };
        let _ = write!(field, "{fold}{}: {what}", result.stage);
        is_first = false;
    }
    if is_first {
        field.push_str("none");
    }
    field
}

/// Reads the stages that counted against a message from a value of [`status_header`], with their
/// scores, from the highest. A virus has an infinite score, and a denial the highest finite one.
pub fn adverse_stages(status: &str) -> Vec<(&str, f64)> {
    let tests = status.split_once("tests=").map_or("", |(_, tests)| tests);
    let mut stages = Vec::new();
    for (stage, effect) in tests.split(',').filter_map(|test| test.split_once(':')) {
        let score = match effect.trim() {
            "virus" => f64::INFINITY,
            "denied" => f64::MAX,
            score => score.parse().ok().filter(|score: &f64| score.is_finite()).unwrap_or(0.0),
        };
        stages.extend((score > 0.0).then_some((stage.trim(), score)));
    }
    stages.sort_by(|one, other| other.1.total_cmp(&one.1));
    stages
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(stage: &str, effect: Effect) -> StageResult {
        StageResult { stage: stage.to_owned(), effect, description: format!("{stage} matched").into() }
    }

    fn with(standing: Standing) -> EffectivePolicy {
        EffectivePolicy { listed: Some(ListMatch::History(standing)), ..EffectivePolicy::default() }
    }

    #[test]
    fn a_rescue_outweighs_everything_but_a_virus_and_a_listed_link() {
        for (stage, effect, class) in [
            ("dmarc", Effect::Deny, Class::Ham),
            ("uribl", Effect::Score(0.0), Class::Ham),
            ("uribl", Effect::Score(2.0), Class::Spam),
            ("antivirus", Effect::Virus, Class::Virus),
        ] {
            let results = [result(PHISHING, Effect::Score(9.0)), result(stage, effect)];
            assert_eq!(decide(&results, &with(Standing::Rescued)).class, class, "{stage}");
        }
    }

    #[test]
    fn a_report_decides_only_what_would_otherwise_be_ham() {
        let policy = with(Standing::Reported);
        assert!(decide(&[], &policy).is_unwanted());
        assert!(!decide(&[result("a", Effect::Score(7.0))], &policy).is_unwanted());
        let disabled = EffectivePolicy { off: vec![SENDER_DECISION.to_owned()], ..policy };
        assert_eq!(decide(&[], &disabled).class, Class::Ham);
    }

    #[test]
    fn numbers_are_shown_to_a_hundredth() {
        let shown = [7.0, -0.0, -0.5, 0.1 + 0.2, 12.05, 0.999].map(|number| Rounded(number).to_string());
        assert_eq!(shown, ["7", "0", "-0.5", "0.3", "12.05", "1"]);
    }

    #[test]
    fn scores_add_up_and_single_stages_can_decide() {
        let score = [result("a", Effect::Score(4.0)), result("b", Effect::Score(3.5))];
        let policy = EffectivePolicy::default();
        assert_eq!(decide(&score, &policy).class, Class::Spam);
        assert_eq!(
            decide(&score, &EffectivePolicy { off: vec!["b".to_owned()], ..policy.clone() }).class,
            Class::Ham
        );
        assert_eq!(decide(&score, &EffectivePolicy { threshold: 8.0, ..policy.clone() }).class, Class::Ham);
        let mut results = score.to_vec();
        results.push(result("c", Effect::Allow));
        assert_eq!(decide(&results, &policy).decided_by.as_deref(), Some("c"));
        results.push(result("v", Effect::Virus));
        let listed = EffectivePolicy { listed: Some(ListMatch::Allowed("x".to_owned())), ..policy.clone() };
        assert_eq!(decide(&results, &listed).class, Class::Virus);
        assert_eq!(decide(&score, &listed).class, Class::Ham);
        let without = EffectivePolicy { off: vec!["allowlist".to_owned()], ..listed };
        assert_eq!(decide(&score, &without).class, Class::Spam);
        assert_eq!(
            status_header(&score, &policy, &decide(&score, &policy)),
            "Yes, hits=7.5 required=7 tests=a: 4,\r\n\tb: 3.5"
        );
    }

    #[test]
    fn a_correspondent_gets_a_bounded_credit_unless_the_message_is_alarming() {
        let policy = with(Standing::Correspondent);
        for (stage, effect, class, score) in [
            ("rules", Effect::Score(4.0), Class::Ham, 6.0),
            ("rules", Effect::Score(5.0), Class::Spam, 7.0),
            ("uribl", Effect::Score(2.0), Class::Spam, 7.0),
            (PHISHING, Effect::Score(3.5), Class::Ham, 5.5),
            (PHISHING, Effect::Score(4.0), Class::Spam, 9.0),
            ("reported_hash", Effect::Deny, Class::Spam, 2.0),
            (REPUTATION, Effect::Score(-SITE_CREDIT), Class::Ham, 5.0 - CREDIT_MAX),
        ] {
            let verdict = decide(&[result("a", Effect::Score(5.0)), result(stage, effect)], &policy);
            assert_eq!((verdict.class, verdict.score), (class, score), "{stage}");
        }
    }

    #[test]
    fn sensitivity_sets_when_bayes_alone_suffices() {
        let prediction = [result(BAYES, Effect::Score(7.6))];
        assert_eq!(decide(&prediction, &EffectivePolicy::default()).class, Class::Spam);
        assert_eq!(
            decide(&prediction, &EffectivePolicy { level: 5, ..EffectivePolicy::default() }).class,
            Class::Ham
        );
    }
}
