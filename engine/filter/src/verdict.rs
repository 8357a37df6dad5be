//! From what the stages found to what is done with a message for a recipient, with the reasons in words.
//!
//! Stages are run once for a message; each recipient's terms then decide. So what would have been with another setting is
//! known without asking again.

use crate::bayes::LEVELS;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Display, Write as _};

/// What a stage has to say of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "effect", content = "points")]
pub enum Effect {
    /// Nothing that counts.
    Nothing,
    /// So many points towards spam; fewer than 0 speak for it.
    Points(f64),
    /// It is good, whatever the stages after it say.
    Allow,
    /// It is spam, whatever the stages after it say.
    Deny,
    /// It has a virus: no list can let it pass.
    Virus,
    /// It did not work, or not in time: it adds nothing.
    Failed,
}

/// What a stage found, in words.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    /// The stage.
    pub stage: String,
    /// What it means for the message.
    #[serde(flatten)]
    pub effect: Effect,
    /// Why, in words.
    pub says: String,
}

/// On what terms a recipient takes mail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Terms {
    /// Points from which on a message is spam.
    pub threshold: f64,
    /// Which of [`LEVELS`] the statistical judge has to reach to count in full, from 1 to 7.
    pub level: u8,
    /// Stages that do not count.
    pub off: Vec<String>,
    /// The recipient's own lists: it is good or bad because of this entry.
    pub listed: Option<Listed>,
}

/// An entry of a recipient's lists that is for this sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Listed {
    /// The recipient wants mail from there.
    Allowed(String),
    /// The recipient does not.
    Denied(String),
    /// The recipient has written to the sender.
    Correspondent,
}

impl Listed {
    fn stage(&self) -> &'static str {
        match self {
            Listed::Allowed(_) => "allow_list",
            Listed::Denied(_) => DENY_LIST,
            Listed::Correspondent => "correspondents",
        }
    }

    fn says(&self) -> String {
        match self {
            Listed::Allowed(entry) => format!("the allow list for the recipient has {entry}"),
            Listed::Denied(entry) => format!("the deny list for the recipient has {entry}"),
            Listed::Correspondent => "the recipient has written to the sender before".to_owned(),
        }
    }
}

/// Few explanations are longer.
pub(crate) const USUAL_BYTES: usize = 256;

/// Points of spam by default.
pub const THRESHOLD: f64 = 7.0;
/// The default of [`Terms::level`].
pub const LEVEL: u8 = 4;

impl Terms {
    /// Whether a stage is switched on.
    pub fn counts(&self, stage: &str) -> bool {
        !self.off.iter().any(|off| off == stage)
    }
}

impl Default for Terms {
    fn default() -> Terms {
        Terms { threshold: THRESHOLD, level: LEVEL, off: Vec::new(), listed: None }
    }
}

/// What a message is for a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// To be delivered.
    Good,
    /// To be treated as spam.
    Spam,
    /// To be kept away from everybody.
    Virus,
}

/// What was decided for a recipient, and why.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Verdict {
    /// What it is.
    pub class: Class,
    /// The sum of the points.
    pub points: f64,
    /// From where on it is spam.
    pub threshold: f64,
    /// The stage that decided, when it was not the sum.
    pub decided_by: Option<String>,
    /// The reason in one sentence.
    pub because: String,
}

/// The name of the stage that has points by [`LEVELS`].
pub(crate) const BAYES: &str = "bayes";

/// The name by which lists of unwanted senders are known. They cannot be switched off (F-20).
pub const DENY_LIST: &str = "deny_list";

/// A number as people read it: to a hundredth, without zeros at its end.
pub(crate) struct Rounded(pub(crate) f64);

impl Display for Rounded {
    // By whole numbers: a message has a dozen of these, and to print fractions takes long.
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

/// What decides.
enum Ground<'a> {
    Finding(&'a Finding),
    Listed(&'a Listed),
    Points,
}

/// What a message is by the findings that count, its points, and why.
fn weigh<'a: 'b, 'b>(
    mut findings: impl Iterator<Item = &'a Finding> + Clone,
    terms: &'b Terms,
) -> (Class, f64, Ground<'b>) {
    let points: f64 = findings.clone().map(|finding| points_of(finding, terms)).sum();
    let points = (points * 100.0).round() / 100.0;
    let virus = findings.clone().find(|finding| finding.effect == Effect::Virus);
    let deciding = findings.find(|finding| matches!(finding.effect, Effect::Allow | Effect::Deny));
    let spam_if = |is_spam| if is_spam { Class::Spam } else { Class::Good };
    let listed =
        terms.listed.as_ref().filter(|listed| listed.stage() == DENY_LIST || terms.counts(listed.stage()));
    let (class, ground) = match (virus, listed, deciding) {
        (Some(virus), ..) => (Class::Virus, Ground::Finding(virus)),
        (_, Some(listed), _) => (spam_if(listed.stage() == DENY_LIST), Ground::Listed(listed)),
        (.., Some(finding)) => (spam_if(finding.effect == Effect::Deny), Ground::Finding(finding)),
        _ => (spam_if(points >= terms.threshold), Ground::Points),
    };
    (class, points, ground)
}

/// What [`decide`] would make of a message, where nobody asks why.
pub fn class_of<'a>(
    findings: impl IntoIterator<Item = &'a Finding, IntoIter: Clone>,
    terms: &Terms,
) -> Class {
    weigh(findings.into_iter().filter(|finding| terms.counts(&finding.stage)), terms).0
}

/// Decides for a recipient.
pub fn decide<'a>(
    findings: impl IntoIterator<Item = &'a Finding, IntoIter: Clone>,
    terms: &Terms,
) -> Verdict {
    let findings = findings.into_iter().filter(|finding| terms.counts(&finding.stage));
    let (class, points, ground) = weigh(findings.clone(), terms);
    let (decided_by, because) = match ground {
        Ground::Finding(finding) => (Some(finding.stage.clone()), finding.says.clone()),
        Ground::Listed(listed) => (Some(listed.stage().to_owned()), listed.says()),
        Ground::Points => {
            let mut because =
                format!("it has {} points; {} are spam", Rounded(points), Rounded(terms.threshold));
            let against = findings.filter(|finding| class == Class::Spam && points_of(finding, terms) > 0.0);
            if let Some(most) = against.max_by(|a, b| points_of(a, terms).total_cmp(&points_of(b, terms))) {
                because = [&because, ", most of them because ", &most.says].concat();
            }
            (None, because)
        }
    };
    Verdict { class, points, threshold: terms.threshold, decided_by, because }
}

/// The points of a finding on these terms: those of the statistical judge are on its own scale, on which the level of the
/// recipient is worth the whole threshold.
pub fn points_of(finding: &Finding, terms: &Terms) -> f64 {
    let Effect::Points(points) = finding.effect else { return 0.0 };
    if finding.stage != BAYES {
        return points;
    }
    let level = LEVELS.get(usize::from(terms.level.clamp(1, 7) - 1)).copied().unwrap_or(7.5);
    let scaled = if points >= level { terms.threshold * points / level } else { (points - 5.0) * 1.2 };
    (scaled.max(-3.0) * 10.0).round() / 10.0
}

/// `Yes, hits=8.1 required=7 tests=NAME: 1.5,…`, for `X-Spam-Status` (SPEC M-6).
pub fn status_field(findings: &[Finding], terms: &Terms, verdict: &Verdict) -> String {
    let answer = if verdict.class == Class::Good { "No" } else { "Yes" };
    let mut field = String::with_capacity(USUAL_BYTES);
    let _ = write!(
        field,
        "{answer}, hits={} required={} tests=",
        Rounded(verdict.points),
        Rounded(verdict.threshold)
    );
    let mut is_first = true;
    for finding in findings.iter().filter(|finding| terms.counts(&finding.stage)) {
        let points = points_of(finding, terms);
        let what: &dyn Display = match finding.effect {
            Effect::Points(_) if points != 0.0 => &Rounded(points),
            Effect::Allow => &"allowed",
            Effect::Deny => &"denied",
            Effect::Virus => &"virus",
            _ => continue,
        };
        let fold = if is_first { "" } else { ",\r\n\t" };
        let _ = write!(field, "{fold}{}: {what}", finding.stage);
        is_first = false;
    }
    if is_first {
        field.push_str("none");
    }
    field
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(stage: &str, effect: Effect) -> Finding {
        Finding { stage: stage.to_owned(), effect, says: format!("{stage} says so") }
    }

    #[test]
    fn numbers_are_shown_to_a_hundredth() {
        let shown = [7.0, -0.0, -0.5, 0.1 + 0.2, 12.05, 0.999].map(|number| Rounded(number).to_string());
        assert_eq!(shown, ["7", "0", "-0.5", "0.3", "12.05", "1"]);
    }

    #[test]
    fn points_add_up_and_single_stages_can_decide() {
        let points = [finding("a", Effect::Points(4.0)), finding("b", Effect::Points(3.5))];
        let terms = Terms::default();
        assert_eq!(decide(&points, &terms).class, Class::Spam);
        assert_eq!(decide(&points, &Terms { off: vec!["b".to_owned()], ..terms.clone() }).class, Class::Good);
        assert_eq!(decide(&points, &Terms { threshold: 8.0, ..terms.clone() }).class, Class::Good);
        let mut findings = points.to_vec();
        findings.push(finding("c", Effect::Allow));
        assert_eq!(decide(&findings, &terms).decided_by.as_deref(), Some("c"));
        findings.push(finding("v", Effect::Virus));
        let listed = Terms { listed: Some(Listed::Allowed("x".to_owned())), ..terms.clone() };
        assert_eq!(decide(&findings, &listed).class, Class::Virus);
        assert_eq!(decide(&points, &listed).class, Class::Good);
        let without = Terms { off: vec!["allow_list".to_owned()], ..listed };
        assert_eq!(decide(&points, &without).class, Class::Spam);
        assert_eq!(
            status_field(&points, &terms, &decide(&points, &terms)),
            "Yes, hits=7.5 required=7 tests=a: 4,\r\n\tb: 3.5"
        );
    }

    #[test]
    fn the_level_says_when_the_statistical_judge_is_enough() {
        let judged = [finding(BAYES, Effect::Points(7.6))];
        assert_eq!(decide(&judged, &Terms::default()).class, Class::Spam);
        assert_eq!(decide(&judged, &Terms { level: 5, ..Terms::default() }).class, Class::Good);
    }
}
