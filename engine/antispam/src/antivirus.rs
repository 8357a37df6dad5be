//! Asks the programs beside: the scanner for viruses (F-23), and who reads what stands in pictures (F-12).

use super::envelope_checks::Refused;
use super::stats::{count_finding, waited};
use super::{Caller, Group, ScanResult};
use crate::Antispam;
use estafette_filter::Message;
use estafette_filter::antivirus::ScanError;
use estafette_filter::evidence::Answer;
use estafette_filter::rules::{Hit, Rules};
use estafette_filter::sketch::instead_of_text;
use estafette_filter::verdict::Class;
use estafette_smtp::Reply;
use futures_util::Stream;
use std::io;
use std::time::{Duration, Instant};

pub(crate) const ANTIVIRUS: &str = "antivirus";

/// Why it is not known whether a message has a virus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unscanned {
    /// The scanner did not say; it may the next time.
    NoAnswer,
    /// It found none in as much as it is given.
    TooLarge,
}

impl Antispam {
    /// Whether a message is taken that may not have been scanned. One recipient who wants the scan holds it up for all.
    pub fn check_virus_scan(
        &self,
        caller: &Caller<'_>,
        recipients: &[String],
        scan: &ScanResult,
        groups: &[Group],
    ) -> Result<(), Reply> {
        let is_needed = self.config.antivirus_defer && groups.iter().any(|group| group.wants_scan);
        let reply = match scan.unscanned.filter(|_| is_needed) {
            None => return Ok(()),
            Some(Unscanned::NoAnswer) => {
                Reply::new(451, (4, 7, 1), "temporary failure: the message cannot be scanned for viruses now")
            }
            Some(Unscanned::TooLarge) => {
                Reply::new(552, (5, 3, 4), "the message is too large to be scanned for viruses")
            }
        };
        scan.findings.iter().for_each(count_finding);
        let found = scan.findings.iter().find(|finding| finding.stage == ANTIVIRUS);
        let says = found.map(|finding| finding.says.clone()).unwrap_or_default();
        let refused = Refused { stage: ANTIVIRUS, says, reply, class: Class::Good, is_told: true };
        Err(self.refuse(caller, recipients, refused))
    }
}

impl Antispam {
    /// The name of a virus in a message of so many bytes, if it has one.
    pub(crate) async fn scan<P: AsRef<[u8]>>(
        &self,
        pieces: impl Stream<Item = io::Result<P>>,
        size: u64,
    ) -> (Answer<Option<String>>, Option<Unscanned>) {
        let Some(scanner) = &self.scanner else { return (Answer::NotAsked, None) };
        let within = Duration::from_secs(self.config.antivirus_timeout_seconds);
        let limit = self.config.antivirus_max_bytes;
        let began = Instant::now();
        let scanned = Box::pin(scanner.scan(pieces, limit, within)).await;
        waited(ANTIVIRUS, began.elapsed());
        match scanned {
            Ok(None) if size > limit as u64 => (
                Answer::Failed(format!("only the first {limit} of its {size} bytes were scanned")),
                Some(Unscanned::TooLarge),
            ),
            Ok(virus) => (Answer::Got(virus), None),
            Err(error) => {
                tracing::warn!(%error, "a message was not scanned");
                let why = match error {
                    ScanError::Late(_) => "the scanner did not answer in time".to_owned(),
                    other => other.to_string(),
                };
                (Answer::Failed(why), Some(Unscanned::NoAnswer))
            }
        }
    }

    /// Rules that hold for what stands in the picture of a message that says little else.
    pub(crate) async fn read_picture(&self, message: &Message<'_>, rules: &Rules) -> Answer<Vec<Hit>> {
        let Some(reader) = &self.reader else { return Answer::NotAsked };
        let Some(picture) = instead_of_text(message) else { return Answer::NotAsked };
        let within = Duration::from_secs(self.config.pictures_timeout_seconds);
        let began = Instant::now();
        let read = Box::pin(reader.read(&picture, within)).await;
        waited("pictures", began.elapsed());
        match read {
            Ok(text) => Answer::Got(rules.hits_in(&text)),
            Err(error) => Answer::Failed(error.to_string()),
        }
    }
}
