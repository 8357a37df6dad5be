//! F-16 and F-17: no sender where there should be one, and a sender that is the recipient.

use super::{Needs, Stage, points};
use crate::evidence::Check;
use crate::verdict::Effect;

/// Where it is not known who sent it: a printer sends to its owner in the owner's name.
const IN_DOUBT: f64 = 2.5;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: "own_sender",
    does: "looks for mail without a sender that is no notice, and for mail that says it comes from its recipient",
    needs: Needs::Dns,
    is_on: true,
    judge: |evidence| {
        let sender = evidence.sender;
        if sender.is_empty() {
            let author = evidence.message.field("from").unwrap_or_default().to_ascii_lowercase();
            let is_program = ["mailer-daemon", "postmaster"].iter().any(|name| author.contains(name));
            let is_notice = is_program
                || ["multipart/report", "auto-", "delivery-status"].iter().any(|mark| {
                    let fields = ["content-type", "auto-submitted"]
                        .iter()
                        .filter_map(|name| evidence.message.field(name));
                    fields.into_iter().any(|value| value.to_ascii_lowercase().contains(mark))
                });
            return (!is_notice).then(|| (Effect::Deny, "it has no sender, but is no notice".to_owned()));
        }
        if !evidence.recipients.iter().any(|recipient| recipient.eq_ignore_ascii_case(sender)) {
            return None;
        }
        // The others are not to lose a letter because it goes to its sender too, for whom there is `for_sender`.
        let is_alone = evidence.recipients.iter().all(|recipient| recipient.eq_ignore_ascii_case(sender));
        let says = match is_alone {
            true => "it says that it comes from its own recipient",
            false => "it says that it comes from one of its recipients",
        };
        let is_signed = evidence.message.has("dkim-signature");
        match evidence.looked.authentication.got() {
            Some(found) if found.is_of_sender() => None,
            Some(found)
                if is_alone
                    && found.spf != Check::Unknown
                    && (found.dkim != Check::Unknown || !is_signed) =>
            {
                Some((Effect::Deny, says.to_owned()))
            }
            _ => points(IN_DOUBT, says),
        }
    },
};
