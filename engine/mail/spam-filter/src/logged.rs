//! The encoding of stage results and verdicts in the message log, which stores them as bytes.
//!
//! A value is a version byte followed by postcard. An empty or unknown value decodes to nothing.

use estafette_spam_checks::verdict::{Effect, StageResult, Verdict};
use serde::{Deserialize, Serialize};

const VERSION: u8 = 1;
/// The initial capacity of the buffer for the results of a message.
const USUAL_BYTES: usize = 768;

/// [`Effect`] without its JSON tags. The order of the variants is the storage format.
#[derive(Serialize, Deserialize)]
enum StoredEffect {
    Nothing,
    Score(f64),
    Allow,
    Deny,
    Virus,
    Failed,
    Provisional(f64),
}

/// Stage, effect and description.
type Stored<'a> = (&'a str, StoredEffect, &'a str);

fn stored(result: &StageResult) -> Stored<'_> {
    let effect = match result.effect {
        Effect::Nothing => StoredEffect::Nothing,
        Effect::Score(score) => StoredEffect::Score(score),
        Effect::Allow => StoredEffect::Allow,
        Effect::Deny => StoredEffect::Deny,
        Effect::Virus => StoredEffect::Virus,
        Effect::Failed => StoredEffect::Failed,
        Effect::Provisional(score) => StoredEffect::Provisional(score),
    };
    (&result.stage, effect, &result.description)
}

fn restored((stage, effect, description): Stored<'_>) -> StageResult {
    let effect = match effect {
        StoredEffect::Nothing => Effect::Nothing,
        StoredEffect::Score(score) => Effect::Score(score),
        StoredEffect::Allow => Effect::Allow,
        StoredEffect::Deny => Effect::Deny,
        StoredEffect::Virus => Effect::Virus,
        StoredEffect::Failed => Effect::Failed,
        StoredEffect::Provisional(score) => Effect::Provisional(score),
    };
    StageResult { stage: stage.to_owned(), effect, description: description.to_owned() }
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    bytes.push(VERSION);
    // Serializing these types into a vector cannot fail.
    postcard::to_extend(value, bytes).unwrap_or_default()
}

fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes(bytes.strip_prefix(&[VERSION])?).ok()
}

/// Encodes the results of the stages.
pub fn encode_results(results: &[StageResult]) -> Vec<u8> {
    encode(&results.iter().map(stored).collect::<Vec<_>>())
}

/// Decodes the output of [`encode_results`].
pub fn decode_results(bytes: &[u8]) -> Vec<StageResult> {
    decode::<Vec<Stored<'_>>>(bytes).unwrap_or_default().into_iter().map(restored).collect()
}

/// Encodes a recipient's verdict. `own` replaces the shared result of the same stage for this recipient.
pub fn encode_verdict(verdict: &Verdict, own: Option<&StageResult>) -> Vec<u8> {
    encode(&(verdict, own.map(stored)))
}

/// Decodes the output of [`encode_verdict`].
pub fn decode_verdict(bytes: &[u8]) -> Option<(Verdict, Option<StageResult>)> {
    decode::<(Verdict, Option<Stored<'_>>)>(bytes).map(|(verdict, own)| (verdict, own.map(restored)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_spam_checks::verdict::Class;

    /// These bytes exist in stores: never change them.
    #[test]
    fn the_format_of_version_1() {
        let results =
            [StageResult { stage: "s".to_owned(), effect: Effect::Deny, description: "d".to_owned() }];
        assert_eq!(encode_results(&results), [1, 1, 1, b's', 3, 1, b'd']);
        assert_eq!(decode_results(&encode_results(&results)), results);
        let verdict = Verdict {
            class: Class::Spam,
            score: 0.0,
            threshold: 0.0,
            decided_by: None,
            reason: "r".to_owned(),
        };
        let bytes = encode_verdict(&verdict, results.first());
        assert_eq!(bytes, [&[1, 1][..], &[0; 17], &[1, b'r', 1, 1, b's', 3, 1, b'd']].concat());
        assert_eq!(decode_verdict(&bytes), Some((verdict, results.first().cloned())));
        assert!(decode_verdict(&[]).is_none() && decode_results(&[2, 0]).is_empty());
    }
}
