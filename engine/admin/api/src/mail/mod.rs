//! Handlers for mail in transit: the filter, the quarantine, the queue and the message log.

pub(crate) mod filter;
pub(crate) mod mailing;
pub(crate) mod message_log;
pub(crate) mod quarantine;
pub(crate) mod queue;
pub(crate) mod release;
pub(crate) mod sending;
pub(crate) mod sending_rates;
pub(crate) mod shaping;
pub(crate) mod statistics;
pub(crate) mod traces;
