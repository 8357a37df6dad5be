//! The `envelope_sender` stage: a null sender on mail that is not a bounce or an auto-reply, or an
//! unauthenticated sender that equals a recipient.

use super::{Needs, Stage, score};
use crate::evidence::AuthResult;
use crate::verdict::Effect;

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
            return super::null_sender::result(evidence.message);
        }
        if !evidence.recipients.iter().any(|recipient| recipient.eq_ignore_ascii_case(sender)) {
            return None;
        }
        // Other recipients only get a score. `self_spoof_result` decides for the spoofed one.
        let is_alone = evidence.recipients.iter().all(|recipient| recipient.eq_ignore_ascii_case(sender));
        let description = match is_alone {
            true => "the envelope sender is the recipient's own address and is not authenticated",
            false => "the envelope sender is one of the recipients and is not authenticated",
        };
        let is_signed = evidence.message.has("dkim-signature");
        match evidence.lookups.authentication.got() {
            Some(found) if found.is_of_sender() => None,
            Some(found)
                if is_alone
                    && found.spf != AuthResult::Unknown
                    && (found.dkim != AuthResult::Unknown || !is_signed) =>
            {
                Some((Effect::Deny, description.to_owned()))
            }
            _ => score(UNCERTAIN_SCORE, description),
        }
    },
};
