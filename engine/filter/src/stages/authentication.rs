//! F-6: whether the sender is who it says (SPF, DKIM, ARC), and what its domain wants if not (DMARC).

use super::{Needs, Stage, failed, points};
use crate::evidence::{Answer, Authentication, Check, Wish};

/// SPF and DKIM.
pub(super) static STAGE: Stage = Stage {
    name: "authentication",
    does: "checks whether the sending server may send for the domain it names, by SPF and DKIM",
    needs: Needs::Dns,
    is_on: true,
    judge: |evidence| match &evidence.looked.authentication {
        Answer::NotAsked => None,
        Answer::Failed(why) => failed("who sent it", why),
        Answer::Got(found) => of_sender(found),
    },
};

fn of_sender(found: &Authentication) -> Option<(crate::verdict::Effect, String)> {
    let domain = &found.spf_domain;
    let is_by_stranger = found.spf == Check::Fail && found.dmarc != Check::Pass && !found.is_of_sender();
    if let Some(proved) = found.domain().filter(|_| !is_by_stranger) {
        return points(-0.5, format!("it is proved that {proved} sent it"));
    }
    match (found.spf, found.dkim) {
        (Check::Fail, _) => points(3.0, format!("{domain} says that this server may not send for it (SPF)")),
        (Check::SoftFail, _) => {
            points(1.0, format!("{domain} says that this server probably may not send for it (SPF)"))
        }
        (_, Check::Fail) => points(0.8, "its signature does not fit: it was changed, or is false (DKIM)"),
        (Check::Unknown, _) | (_, Check::Unknown) => {
            failed("who sent it", "the domain's name servers do not answer")
        }
        _ => points(0.3, "nothing proves who sent it: no SPF, no DKIM"),
    }
}

/// DMARC.
pub(super) static DMARC: Stage = Stage {
    name: "dmarc",
    does: "does what the author's domain wants with mail that it has not sent",
    needs: Needs::Dns,
    is_on: true,
    judge: |evidence| {
        let found = evidence.looked.authentication.got()?;
        if found.dmarc == Check::Unknown {
            return failed("what the author's domain wants (DMARC)", "name servers do not answer");
        }
        if found.dmarc != Check::Fail {
            return None;
        }
        let sealer = found.sealer.as_ref().filter(|sealer| evidence.sealers.contains(sealer));
        if let Some(sealer) = sealer.filter(|_| found.arc == Check::Pass) {
            return points(0.0, format!("the author is not proved, but {sealer} vouches for it (ARC)"));
        }
        match found.wish {
            Wish::None => points(0.5, "the author's domain has not sent it, and does not mind (DMARC)"),
            Wish::Quarantine => {
                points(5.0, "the author's domain has not sent it, and wants it put aside (DMARC)")
            }
            Wish::Reject => points(8.0, "the author's domain has not sent it, and wants it refused (DMARC)"),
        }
    },
};
