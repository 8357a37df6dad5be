//! Fan-in and fan-out delivery workloads.

use super::LoadResult;
use super::ingest::{Ingest, Mail};
use crate::error::BenchError;
use clap::{Args, ValueEnum};

/// The delivery pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Shape {
    /// Many senders, each with its own session, deliver to few recipients.
    ManySenders,
    /// One sender delivers each message to many recipients.
    ManyRecipients,
}

/// Deliver from many senders to few recipients, or from one sender to many.
#[derive(Args, Clone, Debug)]
pub(crate) struct Storm {
    /// Delivery pattern.
    #[arg(long, value_enum, default_value = "many-senders")]
    pub(crate) shape: Shape,
    #[command(flatten)]
    pub(crate) mail: Mail,
    /// many-senders: number of senders, each with its own session.
    #[arg(long, default_value_t = 200)]
    pub(crate) senders: usize,
    /// many-senders: number of recipients.
    #[arg(long, default_value_t = 2)]
    pub(crate) few: usize,
    /// many-recipients: number of recipients per message.
    #[arg(long, default_value_t = 100)]
    pub(crate) many: usize,
}

impl Storm {
    /// Runs it; an operation is a message.
    pub(crate) async fn run(self) -> Result<LoadResult, BenchError> {
        let mut mail = self.mail;
        let (senders, recipients_each) = match self.shape {
            Shape::ManySenders => {
                mail.recipients.truncate(self.few.max(1));
                (self.senders, 1)
            }
            Shape::ManyRecipients => (1, self.many.min(mail.recipients.len())),
        };
        Ingest { recipients_each, senders, ..Ingest::of(mail, senders) }.run().await
    }
}
