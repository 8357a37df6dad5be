//! The operations that erase accounts and customers.

use super::macros::operations;

operations! {
    tag: "accounts";

    /// Lists the erasures, newest first. The sort key is `requested`.
    ListErasures() {
        route: GET "/erasures",
        query: ListQuery,
        request: none,
        response: 200 page(Erasure),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Begins to erase an account or a customer on all nodes. This cannot be undone, not even from
    /// a backup.
    BeginErasure() {
        route: POST "/erasures",
        query: none,
        request: json(NewErasure),
        response: 200 json(Erasure),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the progress of an erasure.
    ShowErasure(
        /// The ID of the erasure.
        id: String,
    ) {
        route: GET "/erasures/{id}",
        query: none,
        request: none,
        response: 200 json(Erasure),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the backups of the configured repository that may still hold erased data, and until
    /// when.
    ShowErasureRemains(
        /// The ID of the erasure.
        id: String,
    ) {
        route: GET "/erasures/{id}/backups",
        query: none,
        request: none,
        response: 200 json(ErasureRemains),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }
}
