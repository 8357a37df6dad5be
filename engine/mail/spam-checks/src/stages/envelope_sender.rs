//! The `envelope_sender` stage: a null sender on mail that is not a bounce or an auto-reply, or an
//! unauthenticated envelope sender or From address that equals a recipient.

use super::{Needs, Stage, score};
use crate::evidence::AuthResult;
use crate::verdict::Effect;
use estafette_model::{Phrase, phrase};

/// The score if spoofing is uncertain. Devices such as printers send in their owner's name.
const UNCERTAIN_SCORE: f64 = 2.5;

pub(super) static STAGE: Stage = Stage {
    name: "envelope_sender",
    description: "detects misuse of the null sender, and spoofing of the recipient's own address",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| {
        let sender = evidence.sender;
        if sender.is_empty() {
            return spoofed_author(evidence).or_else(|| super::null_sender::result(evidence.message));
        }
        if !evidence.recipients.iter().any(|recipient| recipient.eq_ignore_ascii_case(sender)) {
            return spoofed_author(evidence);
        }
        // Other recipients only get a score. `self_spoof_result` decides for the spoofed one.
        let is_alone = evidence.recipients.iter().all(|recipient| recipient.eq_ignore_ascii_case(sender));
        let description = match is_alone {
            true => phrase!("own-sender"),
            false => phrase!("recipient-sender"),
        };
        let is_signed = evidence.message.has("dkim-signature");
        match evidence.lookups.authentication.got() {
            Some(found) if found.is_of_sender() => None,
            Some(found)
                if is_alone
                    && found.spf != AuthResult::Unknown
                    && (found.dkim != AuthResult::Unknown || !is_signed) =>
            {
                Some((Effect::Deny, description))
            }
            _ => score(UNCERTAIN_SCORE, description),
        }
    },
};

/// Scores an unauthenticated From address that is a recipient's own. It never decides alone,
/// because mailing lists and web forms send such mail too.
fn spoofed_author(evidence: &crate::Evidence<'_>) -> Option<(Effect, Phrase)> {
    let is_recipient =
        |author: &&String| evidence.recipients.iter().any(|to| to.eq_ignore_ascii_case(author));
    let author = evidence.message.authors().first().filter(is_recipient)?;
    let found = evidence.lookups.authentication.got();
    if found
        .is_some_and(|found| found.is_of_author(author) || found.trusted_sealer(evidence.sealers).is_some())
    {
        return None;
    }
    score(UNCERTAIN_SCORE, phrase!("own-author"))
}
