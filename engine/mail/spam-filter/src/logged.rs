//! The encoding of stage results and verdicts in the message log, which stores them as bytes.
//!
//! A value is a record. An empty or unknown value decodes to nothing.

use estafette_record::{decode, encode, encode_into};
use estafette_spam_checks::verdict::{StageResult, Verdict};

/// The initial capacity of the buffer for the results of a message.
const USUAL_BYTES: usize = 768;

/// Encodes the results of the stages.
pub fn encode_results(results: &[StageResult]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    encode_into(results, &mut bytes);
    bytes
}

/// Decodes the output of [`encode_results`].
pub fn decode_results(bytes: &[u8]) -> Vec<StageResult> {
    decode(bytes).unwrap_or_default()
}

/// Encodes a recipient's verdict. `own` replaces the shared result of the same stage for this recipient.
pub fn encode_verdict(verdict: &Verdict, own: Option<&StageResult>) -> Vec<u8> {
    encode(&(verdict, own))
}

/// Decodes the output of [`encode_verdict`].
pub fn decode_verdict(bytes: &[u8]) -> Option<(Verdict, Option<StageResult>)> {
    decode(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_spam_checks::verdict::{Class, Effect};

    /// These bytes exist in stores: never change them.
    #[test]
    fn results_and_verdicts_keep_their_format() {
        let results = [StageResult { stage: "s".to_owned(), effect: Effect::Deny, description: "d".into() }];
        assert_eq!(encode_results(&results), b"\x81\x83\x61s\x81\x03\x82\x00\x61d");
        assert_eq!(decode_results(&encode_results(&results)), results);
        let verdict =
            Verdict { class: Class::Spam, score: 0.0, threshold: 0.0, decided_by: None, reason: "r".into() };
        let bytes = encode_verdict(&verdict, results.first());
        assert_eq!(
            bytes,
            [
                &b"\x82\x85\x01\xfb"[..],
                &[0; 8],
                b"\xfb",
                &[0; 8],
                b"\xf6\x82\x00\x61r\x83\x61s\x81\x03\x82\x00\x61d"
            ]
            .concat()
        );
        assert_eq!(decode_verdict(&bytes), Some((verdict, results.first().cloned())));
        assert!(decode_verdict(&[]).is_none() && decode_results(&[2, 0]).is_empty());
    }
}
