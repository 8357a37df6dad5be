//! The `review` and the `secrets` of identity providers and bindings.

use super::tombstone::Review;
use crate::openid::{OpenIdBinding, OpenIdProvider};
use estafette_types::{AccountId, CustomerId};

/// A provider returns only if the same tokens and claims were still accepted at the deletion.
pub(crate) fn review_provider(id: &CustomerId, slot: &mut Option<OpenIdProvider>, review: &mut Review<'_>) {
    slot.take_if(|provider| {
        // An image file is not trusted to name the owner twice in the same way.
        provider.customer = Some(*id);
        let one = &provider.settings;
        let trust = [&one.issuer, &one.client_id, &one.trusted_claim, &one.audience, &one.token_scope];
        !review.keeps(("identity provider", trust), "the identity provider")
    });
    if let Some(OpenIdProvider { settings, .. }) = slot {
        settings.required =
            review.restricts("single sign-on", settings.required, "single sign-on was required");
    }
}

pub(crate) fn review_binding(_: &AccountId, slot: &mut Option<OpenIdBinding>, review: &mut Review<'_>) {
    slot.take_if(|one| !review.keeps(("binding", &one.issuer, &one.subject), "the single sign-on binding"));
}

pub(crate) fn without_client_secret(provider: &mut OpenIdProvider) -> bool {
    provider.secret = None;
    true
}
