//! Sender authentication with SPF, DKIM, ARC and DMARC.
//!
//! A sender controls which name servers are queried, and can make them time out. SPF, ARC and each
//! signature are therefore verified concurrently and time out independently. Part of the timeout is
//! reserved for DMARC.

use super::author::{author_of, stand_in};
use super::evaluation::{describe, of_policy};
use super::records::{Records, TimedOut, TxtOnly, late, select_dmarc, select_spf};
use super::{Network, Query, SignedInput};
use crate::evidence::{Answer, AuthResult, Authentication, DmarcPolicy};
use estafette_message::Message;
use futures_util::FutureExt as _;
use futures_util::future::{join_all, join3};
use mail_auth::arc::ArcError;
use mail_auth::dkim::{DkimError, Signature};
use mail_auth::dmarc::verify::DmarcParameters;
use mail_auth::headers::HeaderWriter;
use mail_auth::spf::verify::SpfParameters;
use mail_auth::{
    ArcOutput, AuthenticatedMessage, AuthenticationResults, DkimOutput, DkimResult, DmarcOutput, DmarcResult,
    Error, Parameters, SpfOutput, SpfResult,
};
use std::borrow::Cow;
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

    /// Returns the message and its author, which is empty if there is none.
    pub(super) fn parse(self) -> Option<(AuthenticatedMessage<'a>, Cow<'a, str>)> {
        let message = match self {
            SignedInput::Unsigned(author) => return Some((AuthenticatedMessage::default(), author.into())),
            SignedInput::Whole(bytes) | SignedInput::Header(bytes) => AuthenticatedMessage::parse(bytes)?,
            SignedInput::Hashed(hashed) => hashed.message()?,
        };
        let author = author_of(&message).unwrap_or_default();
        Some((message, author.into()))
    }
}

/// Keeps the signatures that `is_kept` accepts, and drops the others.
fn retain_signatures(message: &mut AuthenticatedMessage<'_>, mut is_kept: impl FnMut(&Signature) -> bool) {
    // mail-auth demands a reason, which is never reported.
    let dropped = || DkimError::UnsupportedVersion;
    message.retain_dkim_signatures(|signature| is_kept(signature).then_some(()).ok_or_else(dropped));
}

/// Drops the signatures beyond the limits.
fn bound_signatures(message: &mut AuthenticatedMessage<'_>) {
    let mut places = 0..SIGNATURES_MAX;
    retain_signatures(message, |signature| signature.h.len() <= SIGNED_FIELDS_MAX && places.next().is_some());
}

/// Returns a copy of a message that has only the signature at `index`.
fn with_one_signature<'a>(message: &AuthenticatedMessage<'a>, index: usize) -> AuthenticatedMessage<'a> {
    let mut copy = message.clone();
    let mut indexes = 0..;
    retain_signatures(&mut copy, |_| indexes.next() == Some(index));
    copy
}

/// Returns the results of the signatures that mail-auth has refused to parse. One that uses SHA-1
/// (RFC 8301 §3.1), or does not cover From (RFC 6376 §6.1.1), is a permanent error.
fn refused_signatures(message: &AuthenticatedMessage<'_>) -> Vec<DkimOutput<'static>> {
    let refused = message.errors().iter().filter(|field| field.name.eq_ignore_ascii_case(b"dkim-signature"));
    let results = refused.take(SIGNATURES_MAX).map(|field| match field.header.clone() {
        error @ Error::Dkim(DkimError::UnsupportedAlgorithm | DkimError::FromNotSigned) => {
            DkimResult::PermError(error)
        }
        error => DkimResult::Neutral(error),
    });
    results.map(DkimOutput::from).collect()
}

/// Returns what a wrong body hash means. It is `fail`, where mail-auth says `neutral`, which is meant
/// for signatures that cannot be processed (RFC 8601 §2.7.1). While the body is missing, mail-auth
/// cannot go on to the key, and the signature is presumed valid.
fn of_wrong_body_hash(input: SignedInput<'_>, error: &Error) -> DkimResult {
    match input {
        SignedInput::Header(_) => DkimResult::Pass,
        SignedInput::Whole(_) | SignedInput::Unsigned(_) | SignedInput::Hashed(_) => {
            DkimResult::Fail(error.clone())
        }
    }
}

/// Corrects the result of a signature whose body hash is wrong.
fn reclassified<'a>(
    input: SignedInput<'_>,
    output: DkimOutput<'a>,
    signature: &'a Signature,
) -> DkimOutput<'a> {
    match output.result() {
        DkimResult::Neutral(error @ Error::Dkim(DkimError::BodyHashMismatch)) => {
            DkimOutput::from(of_wrong_body_hash(input, error)).with_signature(signature)
        }
        _ => output,
    }
}

/// Returns the result of a chain without its sets. A chain that does not validate has failed; ARC
/// has no `neutral` (RFC 8617 §4.4).
fn arc_verdict(input: SignedInput<'_>, output: &ArcOutput<'_>) -> ArcOutput<'static> {
    ArcOutput::from(match output.result() {
        DkimResult::Neutral(error @ Error::Arc(ArcError::BodyHashMismatch)) => {
            of_wrong_body_hash(input, error)
        }
        DkimResult::Neutral(error) => DkimResult::Fail(error.clone()),
        result => result.clone(),
    })
}

impl Network {
    /// Verifies SPF, DKIM, ARC and DMARC. A method that times out gets [`AuthResult::Unknown`].
    pub async fn authenticate(&self, query: Query<'_>) -> Answer<Authentication> {
        if query.is_exempt {
            return Box::pin(self.verify_signatures(query)).await;
        }
        let began = Instant::now();
        let found = match query.message.parse() {
            Some((message, author)) => self.by_all(query, message, &author, began).await,
            None => {
                let Query { client, hello, sender, .. } = query;
                let spf = self.spf_of(client, hello, sender, began + self.settings.within).await;
                by_spf(query, &spf, &self.results_of(query, &spf))
            }
        };
        (self.settings.waited)("spf_dkim", began.elapsed());
        Answer::Got(found)
    }

    pub(super) async fn by_all(
        &self,
        query: Query<'_>,
        mut message: AuthenticatedMessage<'_>,
        author: &str,
        began: Instant,
    ) -> Authentication {
        let Query { client, hello, sender, .. } = query;
        let until = began + self.settings.within.mul_f64(VERIFICATION_SHARE);
        let mut dkim = refused_signatures(&message);
        bound_signatures(&mut message);
        let copies = self.copies_by_signature(&message).await;
        let signed = if copies.is_empty() { std::slice::from_ref(&message) } else { &copies };
        let spf = async {
            match query.is_exempt {
                true => SpfOutput::new(String::new()).with_result(SpfResult::None),
                false => self.spf_of(client, hello, sender, until).await,
            }
        };
        let (spf, verified, arc) = join3(
            spf,
            join_all(signed.iter().map(|signed| self.dkim_of(query.message, signed, until))),
            self.arc_of(&message, until),
        )
        .await;
        dkim.extend(verified.into_iter().flatten());
        let domain = spf_domain(hello, sender).to_ascii_lowercase();
        let author_domain = author.rsplit('@').next().unwrap_or_default();
        let (dmarc, policy_domain) =
            self.dmarc_of(author_domain, (&domain, &spf), &dkim, began + self.settings.within).await;
        let mut results = self.results_of(query, &spf).with_dkim_results(&dkim, author);
        if !query.is_exempt || dmarc.result() == DmarcResult::Pass {
            results = results.with_dmarc_result(&dmarc);
        }
        let verdict = arc_verdict(query.message, &arc);
        if !arc.chain().is_empty() || message.has_arc_errors() {
            results.set_arc_result(&verdict, client);
        }
        let checks = dkim.iter().map(|output| of_dkim(output.result()));
        let holding = dkim.iter().filter(|output| output.result() == &DkimResult::Pass);
        let vouching = arc
            .chain()
            .last()
            .filter(|set| super::auth_results::reports_dmarc_pass(set.results.value, author_domain));
        Authentication {
            dkim: checks.min_by_key(|check| rank(*check)).unwrap_or(AuthResult::None),
            signers: holding.filter_map(|output| Some(output.signature()?.d.to_ascii_lowercase())).collect(),
            dmarc: of_dmarc(&dmarc.result()),
            dmarc_policy: of_policy(dmarc.policy()),
            is_dkim_aligned: dmarc.dkim_result() == &DmarcResult::Pass,
            dmarc_evaluation: policy_domain.and_then(|name| describe(name, &dmarc, (&domain, &spf), &dkim)),
            arc: of_dkim(verdict.result()),
            sealer: vouching.map(|set| set.seal.header.d.to_ascii_lowercase()),
            ..by_spf(query, &spf, &results)
        }
    }

    fn results_of(&self, query: Query<'_>, spf: &SpfOutput) -> AuthenticationResults<'_> {
        let own = self.settings.hostname.as_str();
        if query.is_exempt {
            return AuthenticationResults::new(own);
        }
        // The bare result is reported for `smtp.mailfrom`, even if the null sender had HELO checked.
        let result = SpfOutput::new(String::new()).with_result(spf.result());
        let identity = SpfParameters::mail_from(query.client, query.hello, own, query.sender);
        AuthenticationResults::new(own).with_spf_result(&result, &identity)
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
            "" => SpfParameters::helo(client, hello, own),
            sender => SpfParameters::mail_from(client, hello, own, sender),
        };
        let evaluation = async {
            let records = Records::default();
            let cache = TxtOnly(&records);
            let verify = || self.authenticator.verify_spf(Parameters::new(parameters()).with_cache(&cache));
            self.with_corrections(verify, &records, select_spf).await
        };
        let Ok(output) = timeout_at(until, evaluation.boxed()).await else {
            return SpfOutput::new(domain.to_owned()).with_result(SpfResult::TempError);
        };
        if output.result() == SpfResult::None {
            self.without_spf.keep(domain, output.clone());
        }
        output
    }

    /// Returns a copy of the message for each of its signatures, or nothing unless it has several.
    async fn copies_by_signature<'a>(
        &self,
        message: &AuthenticatedMessage<'a>,
    ) -> Vec<AuthenticatedMessage<'a>> {
        let count = message.dkim_signatures().len();
        if count < 2 {
            return Vec::new();
        }
        // A verification without keys leaves the body hashes in the message, so that the copies do
        // not each compute them.
        let without_keys = Parameters::new(message).with_cache(&TxtOnly(&TimedOut));
        self.authenticator.verify_dkim(without_keys).boxed().await;
        (0..count).map(|index| with_one_signature(message, index)).collect()
    }

    /// Verifies a message that has at most one well-formed signature.
    async fn dkim_of<'a>(
        &self,
        input: SignedInput<'_>,
        message: &'a AuthenticatedMessage<'a>,
        until: Instant,
    ) -> Option<DkimOutput<'a>> {
        let signature = &message.dkim_signatures().first()?.header;
        match timeout_at(until, self.authenticator.verify_dkim(message).boxed()).await {
            // The earlier outputs are those of refused and dropped signatures.
            Ok(mut checked) => checked.pop().map(|output| reclassified(input, output, signature)),
            Err(_) => Some(DkimOutput::from(DkimResult::TempError(late())).with_signature(signature)),
        }
    }

    async fn arc_of<'a>(&self, message: &'a AuthenticatedMessage<'a>, until: Instant) -> ArcOutput<'a> {
        let signatures = message.arc_message_signatures();
        if signatures.is_empty() && !message.has_arc_errors() {
            return ArcOutput::default();
        }
        if signatures.iter().any(|field| field.header.h.len() > SIGNED_FIELDS_MAX) {
            return DkimResult::Fail(Error::Arc(ArcError::BrokenChain)).into();
        }
        let verified = timeout_at(until, self.authenticator.verify_arc(message).boxed()).await;
        verified.unwrap_or_else(|_| DkimResult::TempError(late()).into())
    }

    /// Evaluates DMARC for an author at `domain`. Also returns the domain whose record was applied.
    async fn dmarc_of(
        &self,
        domain: &str,
        (spf_domain, spf): (&str, &SpfOutput),
        dkim: &[DkimOutput<'_>],
        until: Instant,
    ) -> (DmarcOutput, Option<String>) {
        if let Some(output) = self.without_dmarc.find(domain) {
            return (output, None);
        }
        let header = stand_in(domain);
        let message = AuthenticatedMessage::parse(header.as_bytes()).unwrap_or_default();
        let parameters = || Parameters::new(DmarcParameters::new(&message, dkim, spf_domain, spf));
        let evaluation = async {
            let records = Records::default();
            let cache = TxtOnly(&records);
            let verify = || self.authenticator.verify_dmarc(parameters().with_cache(&cache));
            let output = self.with_corrections(verify, &records, select_dmarc).await;
            let policy_domain = output.record().and_then(|record| records.publisher_of(record));
            (output, policy_domain)
        };
        let Ok((output, policy_domain)) = timeout_at(until, evaluation.boxed()).await else {
            // Only mail-auth can construct the output. It does so without waiting.
            let failing = parameters().with_cache(&TxtOnly(&TimedOut));
            return (self.authenticator.verify_dmarc(failing).boxed().await, None);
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
        let (mut message, _) = SignedInput::Whole(header.as_bytes()).parse().unwrap();
        bound_signatures(&mut message);
        let named = |index| {
            let copy = with_one_signature(&message, index);
            copy.dkim_signatures().iter().map(|field| field.header.h.len()).sum()
        };
        let named: Vec<usize> = (0..message.dkim_signatures().len()).map(named).collect();
        assert_eq!(named, [SIGNED_FIELDS_MAX; SIGNATURES_MAX]);
    }
}
