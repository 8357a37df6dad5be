//! The operations on webhooks.

use super::macros::operations;

operations! {
    tag: "webhooks";

    /// Lists the webhooks that the caller manages. The sort keys are `created` (the default), `url`
    /// and `state`.
    ListWebhooks() {
        route: GET "/webhooks",
        query: ListQuery,
        request: none,
        response: 200 page(Webhook),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a webhook, which gets the events of all later changes. The response shows its secret
    /// once.
    CreateWebhook() {
        route: POST "/webhooks",
        query: none,
        request: json(NewWebhook),
        response: 201 json(WebhookSecret),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a webhook with the state of its delivery.
    ShowWebhook(
        /// The ID of the webhook.
        id: String,
    ) {
        route: GET "/webhooks/{id}",
        query: none,
        request: none,
        response: 200 json(Webhook),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes, pauses or resumes a webhook. After any change, even an empty one, its failed events
    /// are retried at once.
    ChangeWebhook(
        /// The ID of the webhook.
        id: String,
    ) {
        route: PATCH "/webhooks/{id}",
        query: none,
        request: json(WebhookUpdate),
        response: 200 json(Webhook),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a webhook. The events that wait for it are not sent.
    DeleteWebhook(
        /// The ID of the webhook.
        id: String,
    ) {
        route: DELETE "/webhooks/{id}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the secret of a webhook. During the overlap, requests carry a signature for each
    /// secret.
    RotateWebhookSecret(
        /// The ID of the webhook.
        id: String,
    ) {
        route: POST "/webhooks/{id}/secret",
        query: none,
        request: json(WebhookRotation),
        response: 200 json(WebhookSecret),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sends one event of the type `webhook.test`, and waits up to 15 seconds for the receiver.
    TestWebhook(
        /// The ID of the webhook.
        id: String,
    ) {
        route: POST "/webhooks/{id}/test",
        query: none,
        request: none,
        response: 200 json(WebhookTest),
        subject: None,
        who: Seller,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }
}
