//! From what the stages found to what is done with a message for a recipient, with the reasons in words.
//!
//! Stages are run once for a message; each recipient's terms then decide. So what would have been with another setting is
//! known without asking again.

use crate::bayes::LEVELS;
use serde::{Deserialize, Serialize};
use std::fmt::{Display, Write as _};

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

/// Decides for a recipient.
pub fn decide<'a>(
    findings: impl IntoIterator<Item = &'a Finding, IntoIter: Clone>,
    terms: &Terms,
) -> Verdict {
    let findings = findings.into_iter().filter(|finding| terms.counts(&finding.stage));
    let points: f64 = findings.clone().map(|finding| points_of(finding, terms)).sum();
    let points = (points * 100.0).round() / 100.0;
    let threshold = terms.threshold;
    let verdict = |class, stage: &str, because: &str| Verdict {
        class,
        points,
        threshold,
        decided_by: Some(stage.to_owned()),
        because: because.to_owned(),
    };
    if let Some(virus) = findings.clone().find(|finding| finding.effect == Effect::Virus) {
        return verdict(Class::Virus, &virus.stage, &virus.says);
    }
    match &terms.listed {
        Some(Listed::Allowed(entry)) if terms.counts("allow_list") => {
            return verdict(
                Class::Good,
                "allow_list",
                &format!("the allow list for the recipient has {entry}"),
            );
        }
        Some(Listed::Denied(entry)) => {
            return verdict(Class::Spam, DENY_LIST, &format!("the deny list for the recipient has {entry}"));
        }
        Some(Listed::Correspondent) if terms.counts("correspondents") => {
            return verdict(Class::Good, "correspondents", "the recipient has written to the sender before");
        }
        _ => {}
    }
    let mut deciding = findings.clone().filter(|f| matches!(f.effect, Effect::Allow | Effect::Deny));
    if let Some(finding) = deciding.next() {
        let class = if finding.effect == Effect::Allow { Class::Good } else { Class::Spam };
        return verdict(class, &finding.stage, &finding.says);
    }
    let is_spam = points >= threshold;
    let mut because = format!("it has {points} points; {threshold} are spam");
    let most = findings.max_by(|a, b| points_of(a, terms).total_cmp(&points_of(b, terms)));
    if let Some(most) = most.filter(|most| is_spam && points_of(most, terms) > 0.0) {
        let _ = write!(because, ", most of them because {}", most.says);
    }
    Verdict {
        class: if is_spam { Class::Spam } else { Class::Good },
        points,
        threshold,
        decided_by: None,
        because,
    }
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
    let mut field = format!("{answer}, hits={} required={} tests=", verdict.points, verdict.threshold);
    let mut is_first = true;
    for finding in findings.iter().filter(|finding| terms.counts(&finding.stage)) {
        let points = points_of(finding, terms);
        let what: &dyn Display = match finding.effect {
            Effect::Points(_) if points != 0.0 => &points,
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
