//! Decides which DNS lookups a message gets, and runs them.
//!
//! Links are looked up whoever the client is. Signatures are verified unless a login stands for them.

use crate::{ScanInput, SpamFilter, submitted};
use estafette_spam_checks::Message;
use estafette_spam_checks::candidates::{self, Candidate, Envelope, Familiarity};
use estafette_spam_checks::evidence::Lookups;
use estafette_spam_checks::network::{Network, Query, SignedInput};
use estafette_spam_checks::state::{Audience, Reputation};

impl SpamFilter {
    /// Performs the DNS lookups for a `message` that was decoded from `bytes`.
    pub(crate) async fn look(&self, input: &ScanInput, message: &Message<'_>, bytes: &[u8]) -> Lookups {
        if input.submitter.is_some() {
            let uribl = match self.network() {
                Some(network) => {
                    let links = self.candidates(&network, message, None);
                    Box::pin(network.look_at_domains(&links)).await
                }
                None => Default::default(),
            };
            let authentication = submitted::authentication(&input.sender, message);
            return Lookups { authentication, uribl, ..Lookups::default() };
        }
        let Some(network) = self.network() else { return Lookups::default() };
        let is_exempt = self.skips_client_checks(input.client, input.relay.as_ref());
        let envelope = Envelope { hello: &input.hello, sender: &input.sender, recipients: &input.recipients };
        let domains = self.candidates(&network, message, (!is_exempt).then_some(envelope));
        let signed = input.signed_header.as_deref();
        let body = bytes.get(message.header().len()..);
        let received = signed.zip(body).map(|(header, body)| [header, body].concat());
        let signed_input = if input.is_whole {
            SignedInput::of(message, received.as_deref().unwrap_or(bytes))
        } else {
            SignedInput::Header(signed.unwrap_or(message.header()))
        };
        let query = Query {
            client: input.client,
            is_exempt,
            hello: &input.hello,
            sender: &input.sender,
            message: signed_input,
            domains: &domains,
        };
        network.look(query).await
    }

    /// Chooses the domains that are looked up in the URIBLs.
    fn candidates(
        &self,
        network: &Network,
        message: &Message<'_>,
        envelope: Option<Envelope<'_>>,
    ) -> Vec<Candidate> {
        if self.settings().uribl.is_empty() {
            return Vec::new();
        }
        let familiarity = |domain: &str| {
            if network.was_listed(domain) {
                Familiarity::Listed
            } else if self.reputation(domain, Audience::Everybody).is_some_and(Reputation::is_good)
                || self.is_established_link(domain)
            {
                Familiarity::Established
            } else {
                Familiarity::Unknown
            }
        };
        candidates::choose(message, envelope, &self.phishing.load(), familiarity)
    }
}
