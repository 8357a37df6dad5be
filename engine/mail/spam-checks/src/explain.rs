//! Explanations of verdicts for mailbox owners and administrators.
//!
//! An explanation of spam leads with the decisive observation, names the link or attachment
//! concerned, says each thing once, and tells the reader what they can do. It states only what a
//! stage observed. Names that come from a message are shortened and made safe to display.

use crate::verdict::{BAYES, Class, DENYLIST, Effect, FLOOD, Rounded, SENDER_DECISION, StageResult, Verdict};
pub use estafette_model::Advice;
use estafette_model::{Phrase, phrase};

/// The most characters of a name from a message that are shown.
const NAME_MAX_CHARS: usize = 80;
/// The most attachments that one description names.
const ATTACHMENTS_MAX: usize = 3;
/// The most characters of the reason in the warning before tagged spam.
const REASON_MAX_CHARS: usize = 400;

/// Returns the advice for a verdict that was computed from `results`, or `None` for ham.
pub fn advice<'a>(
    verdict: &Verdict,
    results: impl IntoIterator<Item = &'a StageResult, IntoIter: Clone>,
) -> Option<Advice> {
    if verdict.class == Class::Ham {
        return None;
    }
    let results = results.into_iter();
    let leading =
        results.clone().find(|result| verdict.reason.value("part") == Some(headline(&result.description)));
    let stage = verdict.decided_by.as_deref().or(leading.map(|result| result.stage.as_str()));
    let owner = owner_advice(verdict, results, "move it to the inbox");
    Some(Advice { owner, administrator: administrator_advice(verdict, stage) })
}

/// Returns the reason and the advice that follow the warning before tagged spam, as CRLF lines.
pub fn tag_notice(verdict: &Verdict, results: &[StageResult]) -> String {
    let reason: String = verdict.reason.to_string().chars().take(REASON_MAX_CHARS).collect();
    let advice = owner_advice(verdict, results.iter(), "mark it as not junk");
    format!("Reason: {}.\r\n{advice}", reason.replace(char::is_control, " "))
}

/// `report` is the action by which the owner reports the message as ham.
fn owner_advice<'a>(
    verdict: &Verdict,
    mut results: impl Iterator<Item = &'a StageResult>,
    report: &str,
) -> String {
    let is_unauthenticated = results.any(|result| match result.stage.as_str() {
        "dmarc" | crate::stages::FORGED => result.effect != Effect::Failed,
        _ => result.description.is("spf-fail"),
    });
    match verdict.decided_by.as_deref() {
        _ if verdict.class == Class::Virus => {
            "Do not open the message. If you expected it, ask the sender for a clean copy.".to_owned()
        }
        Some(DENYLIST) => {
            "To receive such mail, remove the entry or ask your administrator to do so.".to_owned()
        }
        Some(SENDER_DECISION | FLOOD) => format!("To receive this sender's mail in the inbox, {report}."),
        Some("spamtrap") => "To receive this sender's mail without delay, allowlist the sender.".to_owned(),
        _ if is_unauthenticated => format!(
            "If the message is genuine, {report}, and ask the sender to correct their SPF and DKIM \
             setup. The allowlist does not apply to mail that fails SPF or DMARC."
        ),
        Some("envelope_sender") => format!("If the message is not spam, {report}."),
        _ => format!("If the message is not spam, {report} and allowlist the sender."),
    }
}

fn administrator_advice(verdict: &Verdict, stage: Option<&str>) -> String {
    let action = match stage {
        Some(DENYLIST | "attachment_hash") => {
            "remove the entry with `estafette filter policy --unlist ENTRY`".to_owned()
        }
        Some(crate::stages::MILTER) => "ask the operator to adjust that milter".to_owned(),
        Some(SENDER_DECISION) => "undo the owner's decision with `estafette filter sender undo`".to_owned(),
        Some("antivirus") => "release the message with `estafette filter quarantine release`".to_owned(),
        Some(BAYES) => "relax the bayes stage with `estafette filter policy --bayes-sensitivity N` \
                        (1 is strict, 7 is lenient)"
            .to_owned(),
        Some("rules") => {
            "raise the policy's threshold, or change the rule scores in the `filter.rules` file".to_owned()
        }
        Some("phishing") => "add the sender's domain to its brand, or change the scores, in the \
                             `filter.phishing` file"
            .to_owned(),
        Some(stage) if verdict.decided_by.is_some() => {
            format!("disable the stage with `estafette filter policy --off {stage}`")
        }
        Some(stage) => format!(
            "raise the policy's threshold, or disable the stage with `estafette filter policy --off {stage}`"
        ),
        None => "raise the threshold with `estafette filter policy --threshold SCORE`".to_owned(),
    };
    format!("For a false positive, {action}.")
}

/// Builds the reason of a verdict that the total score decided. `scored` yields each enabled result
/// with its contribution to the total.
pub(crate) fn score_reason<'a>(
    class: Class,
    score: f64,
    threshold: f64,
    scored: impl Iterator<Item = (&'a StageResult, f64)> + Clone,
) -> Phrase {
    let score = Rounded(score);
    let threshold = Rounded(threshold);
    if class == Class::Ham {
        return phrase!("below", score = score.to_string(), threshold = threshold.to_string());
    }
    let against = scored.filter(|(_, score)| *score > 0.0);
    let Some((strongest, _)) = against.clone().max_by(|(_, a), (_, b)| a.total_cmp(b)) else {
        return phrase!("reaches", score = score.to_string(), threshold = threshold.to_string());
    };
    let lead = headline(&strongest.description).clone();
    let others = against.flat_map(|(result, _)| result.description.parts()).count().saturating_sub(1);
    match others {
        0 => phrase!("reason", part = lead, score = score.to_string(), threshold = threshold.to_string()),
        1 => {
            phrase!("reason-other", part = lead, score = score.to_string(), threshold = threshold.to_string())
        }
        _ => phrase!(
            "reason-others",
            part = lead,
            score = score.to_string(),
            count = others.to_string(),
            threshold = threshold.to_string()
        ),
    }
}

/// Returns the first observation of a description, without the name and the score of its rule.
fn headline(description: &Phrase) -> &Phrase {
    let first = description.parts().first().unwrap_or(description);
    first.value("part").filter(|_| first.is("rule")).unwrap_or(first)
}

/// Shortens a name from a message, keeping its end, where the extension or the domain is. Replaces
/// control and direction characters, and the separators of descriptions.
pub(crate) fn printable(name: &str) -> String {
    let skipped = name.chars().count().saturating_sub(NAME_MAX_CHARS);
    let shown = name.chars().skip(skipped).map(|character| match character {
        ';' => ',',
        '[' => '(',
        ']' => ')',
        '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => '?',
        _ if character.is_control() => '?',
        _ => character,
    });
    let ellipsis = if skipped > 0 { "..." } else { "" };
    ellipsis.chars().chain(shown).collect()
}

/// Names attachments in a description, as in `the attachments a.exe, b.exe`.
pub(crate) fn attachments(names: &[String]) -> Phrase {
    let shown: Vec<_> = names.iter().take(ATTACHMENTS_MAX).map(|name| printable(name)).collect();
    let shown = shown.join(", ");
    match names.len() {
        1 => phrase!("attachment", name = shown),
        count if count > ATTACHMENTS_MAX => {
            phrase!("attachments-more", names = shown, count = (count - ATTACHMENTS_MAX).to_string())
        }
        _ => phrase!("attachments", names = shown),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::builtin_rules::matching_builtins;
    use crate::evidence::{History, Lookups};
    use crate::rules::Rules;
    use crate::verdict::{EffectivePolicy, ListMatch, decide};
    use crate::{Evidence, Message, stages};

    const EXECUTABLE: &str = "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nClick here\r\n\
        --b\r\nContent-Type: a/b; name=notes.txt\r\n\r\nx\r\n\
        --b\r\nContent-Type: a/b; name=invoice.pdf.exe\r\n\r\nMZ\r\n--b--\r\n";

    fn scan(message: &str) -> (Verdict, Vec<StageResult>) {
        let message = Message::read(message.as_bytes(), true);
        let results = stages::evaluate(&Evidence {
            client: [192, 0, 2, 1].into(),
            hello: "host",
            sender: "a@a.example",
            recipients: &[],
            message: &message,
            hits: &Rules::shipped().unwrap().hits(&message, &matching_builtins(&message)),
            phishing: &[],
            lookups: &Lookups::default(),
            history: &History::default(),
            sealers: &[],
        });
        (decide(&results, &EffectivePolicy::default()), results)
    }

    fn result(stage: &str, effect: Effect, description: impl Into<Phrase>) -> StageResult {
        StageResult { stage: stage.to_owned(), effect, description: description.into() }
    }

    #[test]
    fn the_reason_leads_with_the_decisive_observation() {
        let (verdict, _) = scan(EXECUTABLE);
        assert!(
            verdict.reason.to_string().starts_with("an attachment has a file type that can run code"),
            "{verdict:?}"
        );
        let mut results =
            vec![result("a", Effect::Score(2.0), "weak"), result("b", Effect::Score(6.0), "strong")];
        let reason =
            |results: &[StageResult]| decide(results, &EffectivePolicy::default()).reason.to_string();
        assert_eq!(reason(&results), "strong (score 8 with 1 other indicator, threshold 7)");
        assert_eq!(reason(&results[..1]), "the score of 2 is below the spam threshold of 7");
        results.push(result("c", Effect::Deny, "decisive"));
        assert_eq!(reason(&results), "decisive");
    }

    #[test]
    fn the_link_or_attachment_is_named() {
        let (verdict, _) = scan(EXECUTABLE);
        assert!(
            verdict.reason.to_string().contains("invoice.pdf.exe")
                && !verdict.reason.to_string().contains("notes.txt")
        );
        let (_, results) = scan(
            "Content-Type: text/html\r\n\r\n<a href=http://fine.example/>a</a>\
             <a href=http://odd.example:4444/>www.bank.example</a> <a href=http://192.0.2.9/>b</a>",
        );
        let rules = results.iter().find(|result| result.stage == "rules").unwrap().description.to_string();
        for named in ["port: odd.example [", "www.bank.example leads to odd.example [", ": 192.0.2.9 ["] {
            assert!(rules.contains(named), "{named} in {rules}");
        }
        assert!(!rules.contains("fine.example"), "{rules}");
    }

    #[test]
    fn each_observation_is_stated_once() {
        let (verdict, results) = scan(EXECUTABLE);
        let notice = tag_notice(&verdict, &results);
        for once in ["invoice.pdf.exe", "can run code", "score", "allowlist"] {
            assert_eq!(notice.matches(once).count(), 1, "{once} in {notice}");
        }
        let all: Vec<_> = results.iter().flat_map(|result| result.description.parts()).collect();
        let distinct: std::collections::HashSet<_> =
            all.iter().map(|one| headline(one).to_string()).collect();
        assert_eq!(distinct.len(), all.len());
    }

    #[test]
    fn each_reader_is_told_what_to_do() {
        let policy = EffectivePolicy::default();
        let advise = |results: &[StageResult], policy| advice(&decide(results, policy), results);
        let listed = [result("uribl", Effect::Score(8.0), "listed")];
        let Advice { owner, administrator } = advise(&listed, &policy).unwrap();
        assert!(owner.contains("move it to the inbox") && owner.contains("allowlist the sender"));
        assert!(administrator.contains("--off uribl") && administrator.contains("threshold"));
        let denied = EffectivePolicy { listed: Some(ListMatch::Denied("x".to_owned())), ..policy.clone() };
        assert!(advise(&listed, &denied).unwrap().administrator.contains("--unlist"));
        assert_eq!(advise(&[], &policy), None);
    }

    #[test]
    fn the_allowlist_is_not_recommended_where_it_has_no_effect() {
        for result in [
            result("dmarc", Effect::Score(8.0), "DMARC failed"),
            result("spf_dkim", Effect::Score(8.0), phrase!("spf-fail", domain = "a.example")),
            result("antivirus", Effect::Virus, "virus"),
        ] {
            let advice = advice(&decide([&result], &EffectivePolicy::default()), [&result]).unwrap();
            assert!(!advice.owner.contains("allowlist the sender"), "{advice:?}");
        }
    }

    #[test]
    fn names_from_a_message_cannot_distort_an_explanation() {
        assert_eq!(printable("a; [b]\r\n\u{202e}fdp.exe"), "a, (b)???fdp.exe");
        let long = printable(&format!("{}.exe", "a".repeat(1000)));
        assert!(long.len() < 100 && long.ends_with("a.exe"));
    }
}
