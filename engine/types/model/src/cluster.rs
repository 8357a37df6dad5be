//! The state of a node.

use crate::named_enum;

named_enum! {
    /// Determines whether replicas are placed on a node.
    pub enum NodeState {
        /// The node receives replicas.
        Active = (0, "active"),
        /// The node is being drained of its replicas.
        Leaving = (1, "leaving"),
        /// The node is considered lost, and its replicas are rebuilt elsewhere.
        Dead = (2, "dead"),
    }
}

named_enum! {
    /// The state of a node's store.
    pub enum StoreHealth {
        /// The store accepts writes.
        Good = (0, "good"),
        /// The disk is full. Reads still work.
        Full = (1, "full"),
        /// A write failed or the database is damaged.
        Failed = (2, "failed"),
    }
}
