//! The rules that classify replies: the operator's, followed by those of `rules.toml`.
//!
//! A process has one set of rules, so that the queue, DSNs and the message log agree on a class.

use super::{BounceClass, ReplyScope, status_of, words};
use estafette_types::EnhancedStatus;
use estafette_types::settings;
use std::collections::BTreeMap;
use std::sync::{LazyLock, PoisonError, RwLock};

/// Every test of a class fails if the file is invalid.
static SHIPPED: LazyLock<ReplyRules> = LazyLock::new(|| {
    let file = toml::from_str::<BTreeMap<String, Vec<ReplyRule>>>(include_str!("rules.toml"));
    file.ok().and_then(|file| ReplyRules::new(file.get("replies")?).ok()).unwrap_or_default()
});
static INSTALLED: RwLock<ReplyRules> = RwLock::new(ReplyRules(Vec::new()));

settings! {
    /// A rule that classifies the replies of other servers, before the shipped rules. It matches a reply
    /// that has one of its codes and one of its phrases. Repeat the table for each rule.
    #[section("shaping.replies")]
    pub struct ReplyRule {
        /// Enhanced status codes, such as "X.7.28" or "X.7.*". Empty means any reply.
        #[scope(Cluster), example(["X.7.1"])]
        pub status: Vec<String> = Vec::new(),
        /// Phrases that match whole words, whatever their case and punctuation. Empty means any reply.
        #[scope(Cluster), example(["daily allowance"])]
        pub text: Vec<String> = Vec::new(),
        /// The class of the reply: "recipient", "quota", "size", "policy", "reputation",
        /// "authentication", "tls", "connection" or "other".
        #[scope(Cluster), example("reputation")]
        pub class: Option<BounceClass> = None,
        /// The mail that a reputation deferral is about: "mailbox", "sender", "source" or "provider".
        #[scope(Cluster), example("sender")]
        pub scope: Option<ReplyScope> = None,
    }
}

/// The fault of a [`ReplyRule`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplyRuleError {
    /// The rule has no condition or no result.
    #[error("needs a status or a text, and a class or a scope")]
    Incomplete,
    /// A status code is malformed.
    #[error("has the status '{0}'; write it like 'X.7.28' or 'X.7.*'")]
    Status(String),
    /// A phrase has no word.
    #[error("has the text '{0}'; give ASCII words other than mail addresses")]
    Text(String),
}

#[derive(Debug)]
pub(super) struct Rule {
    /// Subjects, each with a detail unless any matches.
    codes: Vec<(u16, Option<u16>)>,
    phrases: Vec<String>,
    pub(super) class: Option<BounceClass>,
    pub(super) scope: Option<ReplyScope>,
}

/// A list of valid rules.
#[derive(Debug, Default)]
pub struct ReplyRules(Vec<Rule>);

impl ReplyRules {
    /// Checks and prepares rules.
    ///
    /// # Errors
    /// [`ReplyRuleError`] for the first invalid rule.
    pub fn new(rules: &[ReplyRule]) -> Result<ReplyRules, ReplyRuleError> {
        rules.iter().map(Rule::new).collect::<Result<_, _>>().map(ReplyRules)
    }

    /// Puts these rules before the shipped ones in the whole process, in place of earlier ones.
    pub fn install(self) {
        *INSTALLED.write().unwrap_or_else(PoisonError::into_inner) = self;
    }
}

impl Rule {
    fn new(ReplyRule { status, text, class, scope }: &ReplyRule) -> Result<Rule, ReplyRuleError> {
        if (status.is_empty() && text.is_empty()) || (class.is_none() && scope.is_none()) {
            return Err(ReplyRuleError::Incomplete);
        }
        let code = |text: &String| parse_code(text).ok_or_else(|| ReplyRuleError::Status(text.clone()));
        let phrase = |text: &String| {
            Some(words(text)).filter(|words| words != " ").ok_or_else(|| ReplyRuleError::Text(text.clone()))
        };
        Ok(Rule {
            codes: status.iter().map(code).collect::<Result<_, _>>()?,
            phrases: text.iter().map(phrase).collect::<Result<_, _>>()?,
            class: *class,
            scope: *scope,
        })
    }

    fn matches(&self, status: Option<(u16, u16)>, words: &str) -> bool {
        let is_listed = |(subject, detail)| {
            self.codes.contains(&(subject, Some(detail))) || self.codes.contains(&(subject, None))
        };
        (self.codes.is_empty() || status.is_some_and(is_listed))
            && (self.phrases.is_empty() || self.phrases.iter().any(|phrase| words.contains(phrase.as_str())))
    }
}

fn parse_code(text: &str) -> Option<(u16, Option<u16>)> {
    let (subject, detail) = text.strip_prefix("X.")?.split_once('.')?;
    Some((subject.parse().ok()?, if detail == "*" { None } else { Some(detail.parse().ok()?) }))
}

/// Returns the `result` of the first matching rule that has one.
pub(super) fn find<T>(
    status: Option<EnhancedStatus>,
    text: &str,
    result: fn(&Rule) -> Option<T>,
) -> Option<T> {
    let status = status_of(status, text);
    let words = words(text);
    let installed = INSTALLED.read().unwrap_or_else(PoisonError::into_inner);
    installed
        .0
        .iter()
        .chain(&SHIPPED.0)
        .find_map(|rule| result(rule).filter(|_| rule.matches(status, &words)))
}
