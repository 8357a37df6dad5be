//! The metrics of a listener's mail.
//!
//! The series of accepted mail are registered once, so that a delivery never searches the registry.

use metrics::{Counter, Histogram};
use std::time::Duration;

const ACCEPTED: &str = "accepted";

pub(crate) struct Traffic {
    listener: &'static str,
    accepted_recipients: Counter,
    accepted_messages: Counter,
    bytes: Counter,
    seconds: Histogram,
}

impl Traffic {
    pub(crate) fn register(listener: &'static str) -> Traffic {
        Traffic {
            listener,
            accepted_recipients: recipients(listener, ACCEPTED),
            accepted_messages: messages(listener, ACCEPTED),
            bytes: metrics::counter!("estafette_smtp_message_bytes_total", "listener" => listener),
            seconds: metrics::histogram!("estafette_smtp_message_duration_seconds", "listener" => listener),
        }
    }

    /// Counts a RCPT command under its [`result_label`].
    pub(crate) fn count_recipient(&self, result: &'static str) {
        match result {
            ACCEPTED => self.accepted_recipients.increment(1),
            _ => recipients(self.listener, result).increment(1),
        }
    }

    /// Counts a message under its [`result_label`].
    pub(crate) fn count_message(&self, result: &'static str) {
        match result {
            ACCEPTED => self.accepted_messages.increment(1),
            _ => messages(self.listener, result).increment(1),
        }
    }

    /// Records a message of `size` bytes that went through the whole pipeline.
    pub(crate) fn record_processed(&self, size: u64, duration: Duration) {
        self.bytes.increment(size);
        self.seconds.record(duration);
    }
}

fn recipients(listener: &'static str, result: &'static str) -> Counter {
    metrics::counter!("estafette_smtp_recipients_total", "listener" => listener, "result" => result)
}

fn messages(listener: &'static str, result: &'static str) -> Counter {
    metrics::counter!("estafette_smtp_messages_total", "listener" => listener, "result" => result)
}

/// Returns the `result` label for an SMTP reply code. An absent code means success.
pub(crate) fn result_label(code: Option<u16>) -> &'static str {
    match code {
        Some(500..) => "rejected",
        Some(400..) => "deferred",
        _ => ACCEPTED,
    }
}
