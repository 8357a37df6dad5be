//! Calls the external scanners: clamd for viruses, and the OCR program for text in images.

use super::envelope_checks::{Rejection, refuse};
use super::stats::{count_result, waited};
use super::{Caller, Group, ScanResult};
use crate::SpamFilter;
use estafette_smtp::Reply;
use estafette_spam_checks::Message;
use estafette_spam_checks::antivirus::{ScanError, Scanner};
use estafette_spam_checks::evidence::Answer;
use estafette_spam_checks::rules::{Hit, Rules};
use estafette_spam_checks::sketch::main_image;
use estafette_spam_checks::verdict::Class;
use futures_util::Stream;
use std::io;
use std::time::Instant;

pub(crate) const ANTIVIRUS: &str = "antivirus";

/// The reason why a virus scan was inconclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unscanned {
    /// clamd failed or timed out. A retry may succeed.
    NoAnswer,
    /// The message exceeds the scan limit, and the scanned prefix was clean.
    TooLarge,
}

impl Unscanned {
    /// Returns the reply that refuses the message. A deferral has the enhanced status code `deferral`.
    pub(crate) fn reply(self, deferral: (u8, u16, u16)) -> Reply {
        match self {
            Unscanned::NoAnswer => Reply::new(451, deferral, "Virus scanner unavailable, try again later"),
            Unscanned::TooLarge => Reply::new(552, (5, 3, 4), "Message too big for the virus scanner"),
        }
    }
}

impl SpamFilter {
    /// Returns the forward-confirmed host name of a client, for an external filter.
    #[crate::boxed]
    pub async fn client_name(&self, client: std::net::IpAddr) -> Option<String> {
        if self.skips_client_checks(client, None) {
            return None;
        }
        self.network()?.client_name(client).await
    }

    /// Decides whether to accept a message whose virus scan may have been inconclusive. The
    /// decision applies to all recipients, even if only one of them has virus scanning enabled.
    ///
    /// # Errors
    /// With `filter.antivirus_defer`, a 451 reply if clamd failed, or a 552 reply if the message
    /// exceeds the scan limit.
    pub fn check_virus_scan(
        &self,
        caller: &Caller<'_>,
        scan: &ScanResult,
        groups: &[Group],
    ) -> Result<(), Reply> {
        let is_needed = self.settings().antivirus_defer && groups.iter().any(|group| group.wants_scan);
        let Some(unscanned) = scan.unscanned.filter(|_| is_needed) else { return Ok(()) };
        let reply = unscanned.reply((4, 7, 1));
        scan.results.iter().for_each(count_result);
        let found = scan.results.iter().find(|result| result.stage == ANTIVIRUS);
        let description = found.map(|result| result.description.clone()).unwrap_or_default();
        let refused = Rejection { stage: ANTIVIRUS, description, reply, class: Class::Ham };
        Err(refuse(caller, refused))
    }
}

impl SpamFilter {
    /// Scans a message of `size` bytes, and returns the name of the virus if one is found.
    pub(crate) async fn scan<P: AsRef<[u8]>>(
        &self,
        pieces: impl Stream<Item = io::Result<P>>,
        size: u64,
    ) -> (Answer<Option<String>>, Option<Unscanned>) {
        let Some(scanner) = Scanner::parse(&self.settings().antivirus) else {
            return (Answer::NotAsked, None);
        };
        let within = self.settings().antivirus_timeout.get();
        let limit = self.settings().antivirus_max_size.as_usize();
        let began = Instant::now();
        let scanned = Box::pin(scanner.scan(pieces, limit, within)).await;
        waited(ANTIVIRUS, began.elapsed());
        match scanned {
            Ok(None) if size > limit as u64 => (
                Answer::Failed(format!("only the first {limit} of {size} bytes were scanned")),
                Some(Unscanned::TooLarge),
            ),
            Ok(virus) => (Answer::Got(virus), None),
            Err(error) => {
                tracing::warn!(%error, "virus scan failed");
                let why = match error {
                    ScanError::Timeout(_) => "clamd timed out".to_owned(),
                    other => other.to_string(),
                };
                (Answer::Failed(why), Some(Unscanned::NoAnswer))
            }
        }
    }

    /// Runs OCR on the image of a message with little text, and applies the text rules to the
    /// output.
    pub(crate) async fn read_picture(&self, message: &Message<'_>, rules: &Rules) -> Answer<Vec<Hit>> {
        let Some(reader) = &self.reader else { return Answer::NotAsked };
        let Some(picture) = main_image(message) else { return Answer::NotAsked };
        let within = self.settings().ocr_timeout.get();
        let began = Instant::now();
        let read = Box::pin(reader.read(&picture, within)).await;
        waited("ocr", began.elapsed());
        match read {
            Ok(text) => Answer::Got(rules.hits_in(&text)),
            Err(error) => Answer::Failed(error.to_string()),
        }
    }
}
