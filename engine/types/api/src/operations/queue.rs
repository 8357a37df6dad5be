//! The operations on the queue of outgoing mail.

use super::macros::operations;

operations! {
    tag: "queue";

    /// Lists the queued messages of all reachable shards.
    ListQueue() {
        route: GET "/queue",
        query: QueueQuery,
        request: none,
        response: 200 json(QueuePage),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Holds, releases, retries, reroutes, bounces or deletes the selected entries. Repeat the
    /// request with `after` until `next` is `null`.
    ActOnQueue() {
        route: POST "/queue/actions",
        query: none,
        request: json(QueueAction),
        response: 200 json(QueueActionResult),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("queue"),
        duration: Long,
        served: Locally,
    }

    /// Lists the destinations that are in use, slowed down or unreachable.
    ListQueueDestinations() {
        route: GET "/queue/destinations",
        query: none,
        request: none,
        response: 200 json(QueueDestinations),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Ends the slow-downs of a destination, in all pools and on all nodes.
    ResumeQueueDestination(
        /// The name of the destination.
        name: String,
    ) {
        route: POST "/queue/destinations/{name}/resume",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Never,
        audit: Operates("queue"),
        duration: Short,
        served: Locally,
    }

    /// Counts the queued messages by destination and by sender.
    SummarizeQueue() {
        route: GET "/queue/summary",
        query: none,
        request: none,
        response: 200 json(QueueSummary),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Returns a queue entry with the transcripts of its last attempts. For a queue ID, this is one
    /// of the message's entries.
    ShowQueueEntry(
        /// The ID of a queue entry, or a queue ID.
        id: String,
    ) {
        route: GET "/queue/{id}",
        query: none,
        request: none,
        response: 200 json(EntryInfo),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Removes a message from the queue.
    CancelQueueEntry(
        /// The ID of a queue entry, or a queue ID.
        id: String,
    ) {
        route: DELETE "/queue/{id}",
        query: CancelQuery,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("queue"),
        duration: Short,
        served: Locally,
    }

    /// Schedules a delivery attempt now, unless the message is held.
    RetryQueueEntry(
        /// The ID of a queue entry, or a queue ID.
        id: String,
    ) {
        route: POST "/queue/{id}/retry",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Never,
        audit: Operates("queue"),
        duration: Short,
        served: Locally,
    }
}
