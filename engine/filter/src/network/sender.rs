//! F-6: who sent a message, by SPF, DKIM, ARC and DMARC.
//!
//! A sender chooses which name servers are asked, and may have them be silent. So each proof is checked by itself, all at the same
//! time, and one that is late takes no other with it; time is left to ask the author's domain what it makes of those that came.

use super::{LATE, Network, Question, Seen};
use crate::evidence::{Answer, Authentication, Check, Wish};
use estafette_message::Message;
use futures_util::future::{join_all, join3};
use mail_auth::common::headers::HeaderWriter;
use mail_auth::dmarc::Policy;
use mail_auth::dmarc::verify::DmarcParameters;
use mail_auth::spf::verify::SpfParameters;
use mail_auth::{
    ArcOutput, AuthenticatedMessage, AuthenticationResults, DkimOutput, DkimResult, DmarcOutput, DmarcResult,
    DnsError, SpfOutput, SpfResult,
};
use std::net::IpAddr;
use tokio::time::{Instant, timeout_at};

/// Signatures of a message that are checked (RFC 6376 §6.1 allows a limit).
const SIGNATURES_MAX: usize = 8;
/// Fields that a signature may name: each is looked for in all of the header, and no time limit can end that.
const SIGNED_FIELDS_MAX: usize = 128;
/// Of the time for all answers, what the proofs may take.
const PROOFS_SHARE: f64 = 0.75;

impl<'a> Seen<'a> {
    /// Of a message that is all there, and was read from these bytes.
    pub fn of(message: &'a Message<'_>, bytes: &'a [u8]) -> Seen<'a> {
        let is_signed = message.has("dkim-signature") || message.has("arc-seal");
        match message.authors().first() {
            Some(author) if !is_signed && !message.is_cut() => Seen::Unsigned(author),
            _ => Seen::Whole(bytes),
        }
    }

    fn parse(self) -> Option<AuthenticatedMessage<'a>> {
        match self {
            Seen::Whole(message) => AuthenticatedMessage::parse(message),
            Seen::Unsigned(author) => Some(AuthenticatedMessage {
                from: vec![author.to_owned()],
                ..AuthenticatedMessage::default()
            }),
            Seen::Header(header, hashes) => {
                let mut message = AuthenticatedMessage::parse(header)?;
                hashes.put_into(&mut message);
                Some(message)
            }
        }
    }
}

/// Leaves out what would take too long, and all authors but the first: one of another domain would exempt it from DMARC.
fn bounded(mut message: AuthenticatedMessage<'_>) -> AuthenticatedMessage<'_> {
    message.dkim_headers.retain(|field| field.header.h.len() <= SIGNED_FIELDS_MAX);
    message.dkim_headers.truncate(SIGNATURES_MAX);
    message.ams_headers.retain(|field| field.header.h.len() <= SIGNED_FIELDS_MAX);
    message.errors.truncate(SIGNATURES_MAX);
    message.from.retain(|author| author.contains('@'));
    message.from.truncate(1);
    message
}

/// Takes all signatures but the first out of a message, each into a message of its own.
fn further_signatures<'a>(message: &mut AuthenticatedMessage<'a>) -> Vec<AuthenticatedMessage<'a>> {
    let further = message.dkim_headers.split_off(message.dkim_headers.len().min(1));
    let alone = |signature| AuthenticatedMessage {
        dkim_headers: vec![signature],
        headers: message.headers.clone(),
        body_hashes: message.body_hashes.clone(),
        from: message.from.clone(),
        ..AuthenticatedMessage::default()
    };
    further.into_iter().map(alone).collect()
}

fn late() -> mail_auth::Error {
    mail_auth::Error::Dns(DnsError::Resolver(LATE.to_owned()))
}

impl Network {
    /// Who sent a message, as far as it can be proved in time.
    pub async fn who_sent(&self, question: Question<'_>) -> Answer<Authentication> {
        let began = Instant::now();
        let found = match question.message.parse() {
            Some(message) => self.by_all(question, bounded(message), began).await,
            None => {
                let Question { client, hello, sender, .. } = question;
                let spf = self.spf_of(client, hello, sender, began + self.settings.within).await;
                by_spf(question, &spf, &self.results_of(question, &spf))
            }
        };
        (self.settings.waited)("authentication", began.elapsed());
        Answer::Got(found)
    }

    async fn by_all(
        &self,
        question: Question<'_>,
        mut message: AuthenticatedMessage<'_>,
        began: Instant,
    ) -> Authentication {
        let Question { client, hello, sender, .. } = question;
        let until = began + self.settings.within.mul_f64(PROOFS_SHARE);
        let further = further_signatures(&mut message);
        let signed = std::iter::once(&message).chain(&further);
        let (spf, dkim, arc) = join3(
            self.spf_of(client, hello, sender, until),
            join_all(signed.map(|signed| self.dkim_of(signed, until))),
            self.arc_of(&message, until),
        )
        .await;
        let (dkim, domain) = (dkim.concat(), spf_domain(hello, sender).to_ascii_lowercase());
        let dmarc = self
            .dmarc_of(DmarcParameters::new(&message, &dkim, &domain, &spf), began + self.settings.within)
            .await;
        let author = message.from.first().map(String::as_str).unwrap_or_default();
        let results =
            self.results_of(question, &spf).with_dkim_results(&dkim, author).with_dmarc_result(&dmarc);
        let results = if arc.sets().is_empty() { results } else { results.with_arc_result(&arc, client) };
        let checks = dkim.iter().map(|output| of_dkim(output.result()));
        let holding = dkim.iter().filter(|output| output.result() == &DkimResult::Pass);
        let vouching = arc
            .sets()
            .last()
            .filter(|set| super::sealed::vouches(set.results.value, author_domain(&message)));
        Authentication {
            dkim: checks.min_by_key(|check| rank(*check)).unwrap_or(Check::None),
            signers: holding.filter_map(|output| Some(output.signature()?.d.to_ascii_lowercase())).collect(),
            dmarc: of_dmarc(&dmarc.result()),
            wish: match dmarc.policy() {
                Policy::Quarantine => Wish::Quarantine,
                Policy::Reject => Wish::Reject,
                _ => Wish::None,
            },
            arc: of_dkim(arc.result()),
            sealer: vouching.map(|set| set.seal.header.d.to_ascii_lowercase()),
            ..by_spf(question, &spf, &results)
        }
    }

    fn results_of(&self, question: Question<'_>, spf: &SpfOutput) -> AuthenticationResults<'_> {
        let results = AuthenticationResults::new(&self.settings.hostname);
        results.with_spf_mailfrom_result(spf, question.client, question.sender, question.hello)
    }

    /// Whether the client may send for the domain of the sender: all that can be known before the message comes.
    pub async fn spf(&self, client: IpAddr, hello: &str, sender: &str) -> Check {
        let until = Instant::now() + self.settings.within;
        of_spf(self.spf_of(client, hello, sender, until).await.result())
    }

    async fn spf_of(&self, client: IpAddr, hello: &str, sender: &str, until: Instant) -> SpfOutput {
        let domain = spf_domain(hello, sender);
        if let Some(output) = self.without_spf.find(domain) {
            return output;
        }
        let own = self.settings.hostname.as_str();
        let parameters = match sender {
            "" => SpfParameters::verify_ehlo(client, hello, own),
            sender => SpfParameters::verify_mail_from(client, hello, own, sender),
        };
        let Ok(output) = timeout_at(until, Box::pin(self.authenticator.verify_spf(parameters))).await else {
            return SpfOutput::new(domain.to_owned()).with_result(SpfResult::TempError);
        };
        if output.result() == SpfResult::None {
            self.without_spf.keep(domain, output.clone());
        }
        output
    }

    /// Of a message with one signature at most, beside those that cannot be read.
    async fn dkim_of<'a>(
        &self,
        message: &'a AuthenticatedMessage<'a>,
        until: Instant,
    ) -> Vec<DkimOutput<'a>> {
        if message.dkim_headers.is_empty() && message.errors.is_empty() {
            return Vec::new();
        }
        let checked = timeout_at(until, Box::pin(self.authenticator.verify_dkim(message))).await;
        checked.unwrap_or_else(|_| {
            message
                .dkim_headers
                .iter()
                .map(|field| DkimOutput::temp_err(late()).with_signature(&field.header))
                .collect()
        })
    }

    async fn arc_of<'a>(&self, message: &'a AuthenticatedMessage<'a>, until: Instant) -> ArcOutput<'a> {
        if message.ams_headers.is_empty() && message.errors.is_empty() {
            return ArcOutput::default();
        }
        let checked = timeout_at(until, Box::pin(self.authenticator.verify_arc(message))).await;
        checked.unwrap_or_else(|_| ArcOutput::default().with_result(DkimResult::TempError(late())))
    }

    async fn dmarc_of(&self, parameters: DmarcParameters<'_>, until: Instant) -> DmarcOutput {
        let domain = author_domain(parameters.message);
        if let Some(output) = self.without_dmarc.find(domain) {
            return output;
        }
        let Ok(output) = timeout_at(until, Box::pin(self.authenticator.verify_dmarc(parameters))).await
        else {
            let late = DmarcResult::TempError(late());
            return DmarcOutput::default()
                .with_domain(domain)
                .with_spf_result(late.clone())
                .with_dkim_result(late);
        };
        if !domain.is_empty() && output.result() == DmarcResult::None {
            self.without_dmarc.keep(domain, output.clone());
        }
        output
    }
}

/// What is known without a look at the message.
fn by_spf(question: Question<'_>, spf: &SpfOutput, results: &AuthenticationResults<'_>) -> Authentication {
    Authentication {
        spf: of_spf(spf.result()),
        spf_domain: spf_domain(question.hello, question.sender).to_ascii_lowercase(),
        dkim: Check::Unknown,
        signers: Vec::new(),
        dmarc: Check::None,
        wish: Wish::None,
        arc: Check::None,
        sealer: None,
        results: field_body(results),
    }
}

fn author_domain<'a>(message: &'a AuthenticatedMessage<'_>) -> &'a str {
    message.from.first().and_then(|author| author.rsplit('@').next()).unwrap_or_default()
}

/// The domain that is asked whether the client may send for it.
fn spf_domain<'a>(hello: &'a str, sender: &'a str) -> &'a str {
    sender.rsplit_once('@').map_or(hello, |(_, domain)| domain)
}

fn field_body(results: &AuthenticationResults<'_>) -> String {
    let field = results.to_header();
    field.split_once(':').map_or(field.as_str(), |(_, body)| body).trim().to_owned()
}

fn of_spf(result: SpfResult) -> Check {
    match result {
        SpfResult::Pass => Check::Pass,
        SpfResult::Fail => Check::Fail,
        SpfResult::SoftFail => Check::SoftFail,
        SpfResult::TempError => Check::Unknown,
        SpfResult::Neutral | SpfResult::None | SpfResult::PermError => Check::None,
    }
}

fn of_dkim(result: &DkimResult) -> Check {
    match result {
        DkimResult::Pass => Check::Pass,
        DkimResult::Fail(_) | DkimResult::PermError(_) | DkimResult::Neutral(_) => Check::Fail,
        DkimResult::TempError(_) => Check::Unknown,
        DkimResult::None => Check::None,
    }
}

fn of_dmarc(result: &DmarcResult) -> Check {
    match result {
        DmarcResult::Pass => Check::Pass,
        DmarcResult::Fail(_) => Check::Fail,
        DmarcResult::TempError(_) => Check::Unknown,
        DmarcResult::PermError(_) | DmarcResult::None => Check::None,
    }
}

/// The best signature of several counts.
fn rank(check: Check) -> u8 {
    match check {
        Check::Pass => 0,
        Check::Unknown => 1,
        Check::SoftFail | Check::Fail => 2,
        Check::None => 3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A signature that named 80,000 fields of a header with as many took a thread for many seconds.
    #[test]
    fn signatures_are_bounded_in_number_and_in_what_they_name() {
        let signature = |fields: usize| {
            let names = ":x".repeat(fields - 1);
            format!("DKIM-Signature: v=1; a=rsa-sha256; d=a.example; s=s; h=from{names}; bh=AAAA; b=AAAA\r\n")
        };
        let header = signature(SIGNED_FIELDS_MAX + 1) + &signature(SIGNED_FIELDS_MAX).repeat(100) + "\r\n";
        let mut message = bounded(Seen::Whole(header.as_bytes()).parse().unwrap());
        let further = further_signatures(&mut message);
        let named =
            |one: &AuthenticatedMessage<'_>| one.dkim_headers.iter().map(|field| field.header.h.len()).sum();
        let named: Vec<usize> = further.iter().chain([&message]).map(named).collect();
        assert_eq!(named, [SIGNED_FIELDS_MAX; SIGNATURES_MAX]);
    }
}
