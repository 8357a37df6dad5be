//! The `reported_hash` stage: users have reported the text, an attachment, a link or the sender as spam.

use super::{Needs, Stage};
use crate::explain::attachments;
use crate::memory::Recalled;
use crate::state::Audience;
use crate::verdict::{Effect, StageResult};
use estafette_model::phrase;

/// The name of the stage.
pub const REPORTED_HASH: &str = "reported_hash";

pub(super) static STAGE: Stage = Stage {
    name: REPORTED_HASH,
    description: "recognizes texts, attachments, links and senders that users reported as spam",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let history = evidence.history;
        if history.is_reported {
            return Some((Effect::Deny, phrase!("reported")));
        }
        if !history.reported_files.is_empty() {
            return Some((
                Effect::Deny,
                phrase!("reported-files", part = attachments(&history.reported_files)),
            ));
        }
        let (score, description) = history.reports.score(history.reports.audience, None)?;
        super::score(score, description)
    },
};

/// Replaces the result of the stage with that for one account, whose own reports count alone. `audience`
/// is its customer.
pub fn apply_own_reports(
    results: &mut Vec<StageResult>,
    reports: &Recalled,
    audience: Audience,
    account: u64,
) {
    let own = reports.score(audience, Some(account)).map(|(score, description)| StageResult {
        stage: REPORTED_HASH.to_owned(),
        effect: Effect::Score(score),
        description,
    });
    match (results.iter_mut().find(|result| result.stage == REPORTED_HASH), own) {
        (Some(shared), _) if shared.effect == Effect::Deny => {}
        (Some(shared), Some(own)) => *shared = own,
        // The result stays, so that a trace shows that it did not count for this account.
        (Some(shared), None) => shared.effect = Effect::Nothing,
        (None, own) => results.extend(own),
    }
}
