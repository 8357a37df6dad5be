//! Sender authentication with SPF, DKIM, ARC and DMARC.
//!
//! A sender controls which name servers are queried, and can make them time out. SPF, ARC and each
//! signature are therefore verified concurrently and time out independently. Part of the timeout is
//! reserved for DMARC.

use super::evaluation::{describe, of_policy};
use super::records::{Records, select_dmarc, select_spf};
use super::{LATE, Network, Query, SignedInput};
use crate::evidence::{Answer, AuthResult, Authentication, DmarcPolicy};
use estafette_message::Message;
use futures_util::future::{join_all, join3};
use mail_auth::common::crypto::Algorithm;
use mail_auth::common::headers::HeaderWriter;
use mail_auth::dkim::{DkimError, Signature};
use mail_auth::dmarc::verify::DmarcParameters;
use mail_auth::spf::verify::SpfParameters;
use mail_auth::{
    ArcOutput, AuthenticatedMessage, AuthenticationResults, DkimOutput, DkimResult, DmarcOutput, DmarcResult,
    DnsError, Error, Parameters, SpfOutput, SpfResult,
};
use std::net::IpAddr;
use tokio::time::{Instant, timeout_at};

/// The most signatures that are verified per message (RFC 6376 §6.1 allows a limit).
const SIGNATURES_MAX: usize = 8;
/// The most headers that a signature may cover. Each costs a scan of the header section, which no
/// timeout can interrupt.
const SIGNED_FIELDS_MAX: usize = 128;
/// The share of the timeout that SPF, DKIM and ARC may use.
const VERIFICATION_SHARE: f64 = 0.75;

impl<'a> SignedInput<'a> {
    /// Chooses the cheapest form for a complete `message` that was decoded from `bytes`.
    pub fn of(message: &'a Message<'_>, bytes: &'a [u8]) -> SignedInput<'a> {
        let is_signed = message.has("dkim-signature") || message.has("arc-seal");
        match message.authors().first() {
            Some(author) if !is_signed && !message.is_cut() => SignedInput::Unsigned(author),
            _ => SignedInput::Whole(bytes),
        }
    }

    fn parse(self) -> Option<AuthenticatedMessage<'a>> {
        match self {
            SignedInput::Whole(message) => crate::signed::parse_whole(message),
            SignedInput::Unsigned(author) => Some(AuthenticatedMessage {
                from: vec![author.to_owned()],
                ..AuthenticatedMessage::default()
            }),
            SignedInput::Header(header, hashes) => {
                let mut message = AuthenticatedMessage::parse(header)?;
                hashes.put_into(&mut message);
                Some(message)
            }
        }
    }
}

/// Drops signatures beyond the limits, and all From addresses but the first. A second From domain
/// would exempt the message from DMARC.
fn bounded(mut message: AuthenticatedMessage<'_>) -> AuthenticatedMessage<'_> {
    message.dkim_headers.retain(|field| field.header.h.len() <= SIGNED_FIELDS_MAX);
    message.dkim_headers.truncate(SIGNATURES_MAX);
    message.ams_headers.retain(|field| field.header.h.len() <= SIGNED_FIELDS_MAX);
    message.errors.truncate(SIGNATURES_MAX);
    message.from.retain(|author| author.contains('@'));
    message.from.truncate(1);
    message
}

/// Moves each signature but the first into a message of its own.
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

fn late() -> Error {
    Error::Dns(DnsError::Resolver(LATE.to_owned()))
}

/// Returns why a signature fails without being verified: it uses SHA-1 (RFC 8301 §3.1), or does not
/// cover From (RFC 6376 §6.1.1).
fn refusal(signature: &Signature) -> Option<Error> {
    if signature.a == Algorithm::RsaSha1 {
        return Some(Error::Dkim(DkimError::UnsupportedAlgorithm));
    }
    let covers_from = signature.h.iter().any(|name| name.eq_ignore_ascii_case("from"));
    (!covers_from).then_some(Error::MissingParameters)
}

/// Reports a wrong body hash as `fail`. mail-auth says `neutral`, which is meant for signatures
/// that cannot be processed (RFC 8601 §2.7.1).
fn reclassified<'a>(output: DkimOutput<'a>, signature: &'a Signature) -> DkimOutput<'a> {
    match output.result() {
        DkimResult::Neutral(error @ Error::Dkim(DkimError::FailedBodyHashMatch)) => {
            DkimOutput::fail(error.clone()).with_signature(signature)
        }
        _ => output,
    }
}

impl Network {
    /// Verifies SPF, DKIM, ARC and DMARC. A method that times out gets [`AuthResult::Unknown`].
    pub async fn authenticate(&self, query: Query<'_>) -> Answer<Authentication> {
        let began = Instant::now();
        let found = match query.message.parse() {
            Some(message) => self.by_all(query, bounded(message), began).await,
            None => {
                let Query { client, hello, sender, .. } = query;
                let spf = self.spf_of(client, hello, sender, began + self.settings.within).await;
                by_spf(query, &spf, &self.results_of(query, &spf))
            }
        };
        (self.settings.waited)("spf_dkim", began.elapsed());
        Answer::Got(found)
    }

    async fn by_all(
        &self,
        query: Query<'_>,
        mut message: AuthenticatedMessage<'_>,
        began: Instant,
    ) -> Authentication {
        let Query { client, hello, sender, .. } = query;
        let until = began + self.settings.within.mul_f64(VERIFICATION_SHARE);
        let further = further_signatures(&mut message);
        let signed = std::iter::once(&message).chain(&further);
        let (spf, dkim, arc) = join3(
            self.spf_of(client, hello, sender, until),
            join_all(signed.map(|signed| self.dkim_of(signed, until))),
            self.arc_of(&message, until),
        )
        .await;
        let dkim = dkim.concat();
        let domain = spf_domain(hello, sender).to_ascii_lowercase();
        let parameters = || DmarcParameters::new(&message, &dkim, &domain, &spf);
        let (dmarc, policy_domain) = self.dmarc_of(parameters, began + self.settings.within).await;
        let author = message.from.first().map(String::as_str).unwrap_or_default();
        let results = self.results_of(query, &spf).with_dkim_results(&dkim, author).with_dmarc_result(&dmarc);
        let results = if arc.sets().is_empty() { results } else { results.with_arc_result(&arc, client) };
        let checks = dkim.iter().map(|output| of_dkim(output.result()));
        let holding = dkim.iter().filter(|output| output.result() == &DkimResult::Pass);
        let vouching = arc.sets().last().filter(|set| {
            super::auth_results::reports_dmarc_pass(set.results.value, author_domain(&message))
        });
        Authentication {
            dkim: checks.min_by_key(|check| rank(*check)).unwrap_or(AuthResult::None),
            signers: holding.filter_map(|output| Some(output.signature()?.d.to_ascii_lowercase())).collect(),
            dmarc: of_dmarc(&dmarc.result()),
            dmarc_policy: of_policy(dmarc.policy()),
            is_dkim_aligned: dmarc.dkim_result() == &DmarcResult::Pass,
            dmarc_evaluation: policy_domain.and_then(|name| describe(name, &dmarc, (&domain, &spf), &dkim)),
            arc: of_dkim(arc.result()),
            sealer: vouching.map(|set| set.seal.header.d.to_ascii_lowercase()),
            ..by_spf(query, &spf, &results)
        }
    }

    fn results_of(&self, query: Query<'_>, spf: &SpfOutput) -> AuthenticationResults<'_> {
        let results = AuthenticationResults::new(&self.settings.hostname);
        results.with_spf_mailfrom_result(spf, query.client, query.sender, query.hello)
    }

    /// Verifies SPF alone, which is possible before DATA.
    pub async fn spf(&self, client: IpAddr, hello: &str, sender: &str) -> AuthResult {
        let until = Instant::now() + self.settings.within;
        of_spf(self.spf_of(client, hello, sender, until).await.result())
    }

    async fn spf_of(&self, client: IpAddr, hello: &str, sender: &str, until: Instant) -> SpfOutput {
        let domain = spf_domain(hello, sender);
        if let Some(output) = self.without_spf.find(domain) {
            return output;
        }
        let own = self.settings.hostname.as_str();
        let parameters = || match sender {
            "" => SpfParameters::verify_ehlo(client, hello, own),
            sender => SpfParameters::verify_mail_from(client, hello, own, sender),
        };
        let evaluation = async {
            let records = Records::default();
            let verify =
                || self.authenticator.verify_spf(Parameters::new(parameters()).with_txt_cache(&records));
            self.with_corrections(verify, &records, select_spf).await
        };
        let Ok(output) = timeout_at(until, Box::pin(evaluation)).await else {
            return SpfOutput::new(domain.to_owned()).with_result(SpfResult::TempError);
        };
        if output.result() == SpfResult::None {
            self.without_spf.keep(domain, output.clone());
        }
        output
    }

    /// Verifies a message that has at most one well-formed signature.
    async fn dkim_of<'a>(
        &self,
        message: &'a AuthenticatedMessage<'a>,
        until: Instant,
    ) -> Vec<DkimOutput<'a>> {
        let signature = message.dkim_headers.first().map(|field| &field.header);
        let malformed =
            message.errors.iter().filter(|field| field.name.eq_ignore_ascii_case(b"dkim-signature"));
        let mut outputs: Vec<_> = malformed.map(|field| DkimOutput::neutral(field.header.clone())).collect();
        let Some(signature) = signature else { return outputs };
        if let Some(error) = refusal(signature) {
            outputs.push(DkimOutput::perm_err(error).with_signature(signature));
            return outputs;
        }
        match timeout_at(until, Box::pin(self.authenticator.verify_dkim(message))).await {
            // The earlier outputs repeat some of the malformed signatures.
            Ok(mut checked) => outputs.extend(checked.pop().map(|output| reclassified(output, signature))),
            Err(_) => outputs.push(DkimOutput::temp_err(late()).with_signature(signature)),
        }
        outputs
    }

    async fn arc_of<'a>(&self, message: &'a AuthenticatedMessage<'a>, until: Instant) -> ArcOutput<'a> {
        if message.ams_headers.is_empty() && message.errors.is_empty() {
            return ArcOutput::default();
        }
        let Ok(output) = timeout_at(until, Box::pin(self.authenticator.verify_arc(message))).await else {
            return ArcOutput::default().with_result(DkimResult::TempError(late()));
        };
        let uses_sha1 = message.as_headers.iter().any(|seal| seal.header.a == Algorithm::RsaSha1)
            || message.ams_headers.last().is_some_and(|signature| signature.header.a == Algorithm::RsaSha1);
        // A chain that does not validate has failed; ARC has no `neutral` (RFC 8617 §4.4).
        let error = match output.result() {
            DkimResult::Neutral(error) => error.clone(),
            DkimResult::Pass if uses_sha1 => Error::Dkim(DkimError::UnsupportedAlgorithm),
            _ => return output,
        };
        output.with_result(DkimResult::Fail(error))
    }

    /// Also returns the domain whose record was applied.
    async fn dmarc_of<'a>(
        &self,
        parameters: impl Fn() -> DmarcParameters<'a>,
        until: Instant,
    ) -> (DmarcOutput, Option<String>) {
        let domain = author_domain(parameters().message);
        if let Some(output) = self.without_dmarc.find(domain) {
            return (output, None);
        }
        let evaluation = async {
            let records = Records::default();
            let verify =
                || self.authenticator.verify_dmarc(Parameters::new(parameters()).with_txt_cache(&records));
            let output = self.with_corrections(verify, &records, select_dmarc).await;
            let policy_domain = output.dmarc_record().and_then(|record| records.publisher_of(record));
            (output, policy_domain)
        };
        let Ok((output, policy_domain)) = timeout_at(until, Box::pin(evaluation)).await else {
            let late = DmarcResult::TempError(late());
            let output = DmarcOutput::default()
                .with_domain(domain)
                .with_spf_result(late.clone())
                .with_dkim_result(late);
            return (output, None);
        };
        if !domain.is_empty() && output.result() == DmarcResult::None {
            self.without_dmarc.keep(domain, output.clone());
        }
        (output, policy_domain)
    }
}

/// Builds a result from SPF alone.
fn by_spf(query: Query<'_>, spf: &SpfOutput, results: &AuthenticationResults<'_>) -> Authentication {
    Authentication {
        spf: of_spf(spf.result()),
        spf_domain: spf_domain(query.hello, query.sender).to_ascii_lowercase(),
        dkim: AuthResult::Unknown,
        signers: Vec::new(),
        dmarc: AuthResult::None,
        dmarc_policy: DmarcPolicy::None,
        is_dkim_aligned: false,
        dmarc_evaluation: None,
        arc: AuthResult::None,
        sealer: None,
        auth_results: field_body(results),
    }
}

fn author_domain<'a>(message: &'a AuthenticatedMessage<'_>) -> &'a str {
    message.from.first().and_then(|author| author.rsplit('@').next()).unwrap_or_default()
}

/// Returns the domain for which SPF is evaluated (RFC 7208 §2.4).
fn spf_domain<'a>(hello: &'a str, sender: &'a str) -> &'a str {
    sender.rsplit_once('@').map_or(hello, |(_, domain)| domain)
}

fn field_body(results: &AuthenticationResults<'_>) -> String {
    let field = results.to_header();
    field.split_once(':').map_or(field.as_str(), |(_, body)| body).trim().to_owned()
}

fn of_spf(result: SpfResult) -> AuthResult {
    match result {
        SpfResult::Pass => AuthResult::Pass,
        SpfResult::Fail => AuthResult::Fail,
        SpfResult::SoftFail => AuthResult::SoftFail,
        SpfResult::TempError => AuthResult::Unknown,
        SpfResult::Neutral | SpfResult::None | SpfResult::PermError => AuthResult::None,
    }
}

fn of_dkim(result: &DkimResult) -> AuthResult {
    match result {
        DkimResult::Pass => AuthResult::Pass,
        DkimResult::Fail(_) | DkimResult::PermError(_) | DkimResult::Neutral(_) => AuthResult::Fail,
        DkimResult::TempError(_) => AuthResult::Unknown,
        DkimResult::None => AuthResult::None,
    }
}

fn of_dmarc(result: &DmarcResult) -> AuthResult {
    match result {
        DmarcResult::Pass => AuthResult::Pass,
        DmarcResult::Fail(_) => AuthResult::Fail,
        DmarcResult::TempError(_) => AuthResult::Unknown,
        DmarcResult::PermError(_) | DmarcResult::None => AuthResult::None,
    }
}

/// Orders DKIM results, the best first.
fn rank(check: AuthResult) -> u8 {
    match check {
        AuthResult::Pass => 0,
        AuthResult::Unknown => 1,
        AuthResult::SoftFail | AuthResult::Fail => 2,
        AuthResult::None => 3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Without limits, a signature that covers very many headers takes quadratic time.
    #[test]
    fn signatures_are_bounded_in_number_and_in_what_they_name() {
        let signature = |fields: usize| {
            let names = ":x".repeat(fields - 1);
            format!("DKIM-Signature: v=1; a=rsa-sha256; d=a.example; s=s; h=from{names}; bh=AAAA; b=AAAA\r\n")
        };
        let header = signature(SIGNED_FIELDS_MAX + 1) + &signature(SIGNED_FIELDS_MAX).repeat(100) + "\r\n";
        let mut message = bounded(SignedInput::Whole(header.as_bytes()).parse().unwrap());
        let further = further_signatures(&mut message);
        let named =
            |one: &AuthenticatedMessage<'_>| one.dkim_headers.iter().map(|field| field.header.h.len()).sum();
        let named: Vec<usize> = further.iter().chain([&message]).map(named).collect();
        assert_eq!(named, [SIGNED_FIELDS_MAX; SIGNATURES_MAX]);
    }
}
