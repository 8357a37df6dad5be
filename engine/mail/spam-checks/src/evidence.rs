//! The input of the stages: the SMTP session, the message, lookup results and the shared state.

use crate::attribution::{Attribution, Variant};
use crate::bayes::Prediction;
use crate::candidates::Role;
use crate::identity::Identity;
use crate::memory::Recalled;
use crate::phishing::Finding;
use crate::rules::Hit;
use crate::state::{DomainHash, Reputation};
use estafette_message::Message;
use std::net::{IpAddr, Ipv4Addr};

/// The outcome of a query to DNS or an external scanner.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Answer<T> {
    /// No query was made.
    #[default]
    NotAsked,
    /// The query failed or timed out, for the given reason.
    Failed(String),
    /// The query succeeded.
    Got(T),
}

impl<T> Answer<T> {
    /// Returns the value if the query succeeded.
    pub fn got(&self) -> Option<&T> {
        match self {
            Answer::Got(answer) => Some(answer),
            Answer::NotAsked | Answer::Failed(_) => None,
        }
    }
}

/// The result of an authentication method (RFC 8601 §2.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthResult {
    /// `pass`.
    Pass,
    /// `fail`. For DKIM and ARC, this includes `permerror` and `neutral`.
    Fail,
    /// `softfail`: the SPF record matched with `~`.
    SoftFail,
    /// `none`, or an SPF or DMARC result that makes no assertion.
    None,
    /// `temperror`: the result could not be determined.
    Unknown,
}

/// The `p=` policy of a DMARC record (RFC 9989 §4.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DmarcPolicy {
    /// No action is requested.
    None,
    /// Failing mail should be treated as suspicious.
    Quarantine,
    /// Failing mail should be rejected.
    Reject,
}

/// The tags of a DMARC record that govern its evaluation (RFC 9989 §4.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublishedPolicy {
    /// The policy of the domain itself.
    pub p: DmarcPolicy,
    /// The policy of its subdomains.
    pub sp: DmarcPolicy,
    /// The policy of subdomains that do not exist.
    pub np: DmarcPolicy,
    /// `adkim=s`.
    pub is_dkim_strict: bool,
    /// `aspf=s`.
    pub is_spf_strict: bool,
    /// `t=y` or `pct=0`, which lowers the policy by one step.
    pub is_testing: bool,
}

/// The result of verifying one DKIM signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedSignature {
    /// The `d=` tag, in lower case.
    pub domain: String,
    /// The `s=` tag.
    pub selector: String,
    /// The keyword of the result (RFC 8601 §2.7.1).
    pub result: &'static str,
}

/// What a DMARC aggregate report says about a message (RFC 9990 §3.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DmarcEvaluation {
    /// The domain that published the record: the From domain or one of its parents, in A-labels.
    pub policy_domain: String,
    /// The From domain, in A-labels.
    pub author_domain: String,
    /// The record.
    pub published: PublishedPolicy,
    /// The treatment that the record requests if the message fails, with test mode applied.
    pub requested: DmarcPolicy,
    /// Whether an aligned DKIM signature passed.
    pub is_dkim_aligned: bool,
    /// Whether SPF passed for an aligned domain.
    pub is_spf_aligned: bool,
    /// The domain for which SPF was evaluated.
    pub spf_domain: String,
    /// The keyword of the SPF result (RFC 8601 §2.7.2).
    pub spf: &'static str,
    /// The well-formed signatures.
    pub signatures: Vec<CheckedSignature>,
}

/// The SPF, DKIM, DMARC and ARC results of a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Authentication {
    /// The SPF result (RFC 7208).
    pub spf: AuthResult,
    /// The domain of the envelope sender, or the HELO name for the null sender.
    pub spf_domain: String,
    /// The best result among the DKIM signatures (RFC 6376).
    pub dkim: AuthResult,
    /// The domains of the valid signatures.
    pub signers: Vec<String>,
    /// The DMARC result for the From domain (RFC 9989).
    pub dmarc: AuthResult,
    /// The DMARC policy of the From domain.
    pub dmarc_policy: DmarcPolicy,
    /// Whether DMARC passes by a DKIM signature.
    pub is_dkim_aligned: bool,
    /// The details of the DMARC evaluation, if the record asks for aggregate reports.
    pub dmarc_evaluation: Option<Box<DmarcEvaluation>>,
    /// The result of validating the ARC chain (RFC 8617).
    pub arc: AuthResult,
    /// The last ARC sealer, if it reports a DMARC pass. The caller must check that it is trusted.
    pub sealer: Option<String>,
    /// The value of the `Authentication-Results` header (RFC 8601).
    pub auth_results: String,
}

impl Authentication {
    /// Returns whether the envelope sender's domain is authenticated: by SPF, or by a signature of
    /// that domain, a parent or a subdomain. Signatures of unrelated domains do not count.
    pub fn is_of_sender(&self) -> bool {
        self.spf == AuthResult::Pass
            || self.signers.iter().any(|signer| are_related(signer, &self.spf_domain))
    }

    /// Returns whether the From address `author` is authenticated: by DMARC, or, if its domain has
    /// no DMARC record, by SPF or DKIM for that domain, a parent or a subdomain.
    pub fn is_of_author(&self, author: &str) -> bool {
        let domain = crate::network::to_a_labels(author.rsplit('@').next().unwrap_or_default());
        let by_spf = (self.spf == AuthResult::Pass).then_some(&self.spf_domain);
        match self.dmarc {
            AuthResult::Pass => true,
            AuthResult::Fail => false,
            _ => self.signers.iter().chain(by_spf).any(|name| are_related(name, &domain)),
        }
    }

    /// Returns the last ARC sealer if it is `trusted`, saw DMARC pass, and its chain is valid.
    pub fn trusted_sealer(&self, trusted: &[String]) -> Option<&str> {
        self.sealer
            .as_ref()
            .filter(|by| self.arc == AuthResult::Pass && trusted.contains(by))
            .map(String::as_str)
    }

    /// Returns whether the From address `author` appears to be forged. Forwarding breaks SPF, so an
    /// SPF failure counts only if nothing else authenticates the author.
    pub fn is_author_forged(&self, author: &str, trusted_sealers: &[String]) -> bool {
        (self.spf == AuthResult::Fail || self.dmarc == AuthResult::Fail)
            && !self.is_of_author(author)
            && self.trusted_sealer(trusted_sealers).is_none()
    }

    /// Returns whether the envelope sender appears to be forged: SPF fails, and its domain has not
    /// signed the message.
    pub fn is_sender_forged(&self) -> bool {
        self.spf == AuthResult::Fail && !self.is_of_sender()
    }

    /// Returns the authenticated domain: the first valid signer, or else the domain that passed
    /// SPF.
    pub fn domain(&self) -> Option<&str> {
        let signer = self.signers.first().map(String::as_str).filter(|_| self.dkim == AuthResult::Pass);
        signer.or_else(|| (self.spf == AuthResult::Pass).then_some(self.spf_domain.as_str()))
    }
}

/// Returns whether two domains are equal, or one is a subdomain of the other.
fn are_related(one: &str, other: &str) -> bool {
    let is_within = |name: &str, domain: &str| {
        name.strip_suffix(domain).is_some_and(|below| below.is_empty() || below.ends_with('.'))
    };
    is_within(one, other) || is_within(other, one)
}

/// The response of one DNS blocklist about one name.
#[derive(Clone, Debug, PartialEq)]
pub enum ListResponse {
    /// The name is listed with this return code, which has this weight.
    Listed(Ipv4Addr, f64),
    /// The list refused the query with this return code.
    Refused(Ipv4Addr),
    /// The query failed or timed out.
    Silent,
}

/// A response of a DNS blocklist other than "not listed".
#[derive(Clone, Debug, PartialEq)]
pub struct Listing {
    /// The client's address, or a domain of the message.
    pub name: String,
    /// The way in which the message uses the domain. It has no meaning for a client.
    pub role: Role,
    /// The zone of the list, without an access key.
    pub list: String,
    /// The return code and its meaning.
    pub response: ListResponse,
}

/// The responses of all DNSBLs, or of all URIBLs, about one message.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Listings {
    /// The number of lists that were asked about each name.
    pub lists: usize,
    /// The number of names.
    pub names: usize,
    /// Whether a majority vote takes the place of the weights.
    pub is_vote: bool,
    /// One item for each return code and each failed query.
    pub items: Vec<Listing>,
}

/// The results of all DNS lookups and external scanners.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Lookups {
    /// The results of SPF, DKIM, DMARC and ARC.
    pub authentication: Answer<Authentication>,
    /// The client's reverse DNS names, or none if forward confirmation failed.
    pub names: Answer<Vec<String>>,
    /// The responses of the DNSBLs about the client.
    pub dnsbl: Listings,
    /// The responses of the URIBLs about the domains of the message.
    pub uribl: Listings,
    /// Whether the sender's domain can receive mail.
    pub accepts_mail: Answer<bool>,
    /// The name of the virus, if clamd found one.
    pub virus: Answer<Option<String>>,
    /// The rules that match text recognized in an image.
    pub ocr: Answer<Vec<Hit>>,
}

/// The cluster-wide statistics of a campaign, which is a set of near-identical messages.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Bulk {
    /// The number of users who reported a copy as spam.
    pub marks: usize,
    /// The number of distinct recipients within the window, including those of this message.
    pub recipients: usize,
    /// The number of recipients at which the campaign is bulk mail.
    pub threshold: usize,
    /// Whether several users reported it as ham, and no more users reported it as spam.
    pub is_reported_ham: bool,
    /// Whether the campaign has been classified as spam.
    pub is_spam_campaign: bool,
    /// Whether its rate of spam reports exceeds the normal rate.
    pub is_complained_of: bool,
    /// The authenticated domain whose copies were reported most, if that rate is abnormal.
    pub blamed: Option<DomainHash>,
    /// Whether unauthenticated copies came from many unrelated networks.
    pub is_distributed: bool,
    /// Whether a client that sent an unauthenticated copy hit a spamtrap.
    pub has_spamtrap_hit: bool,
    /// The variant of the text that several unrelated senders without a history have sent.
    pub spam_variant: Option<Variant>,
}

/// The evidence from the cluster's shared state.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The campaign of the message.
    pub bulk: Option<Bulk>,
    /// What the text says about its sender. It is `None` until the cluster format of version 0.2 is active.
    pub attribution: Option<Attribution>,
    /// The name and the campaign of the attachment with the most recipients.
    pub bulk_file: Option<(String, Bulk)>,
    /// The name and the campaign of an image that accompanies the text.
    pub bulk_picture: Option<(String, Bulk)>,
    /// The classifier's prediction, or `None` if it has too little training data.
    pub bayes: Option<Prediction>,
    /// The sender, if anything has authenticated.
    pub identity: Option<Identity>,
    /// What the site has seen of that sender.
    pub reputation: Option<Reputation>,
    /// Whether the From address is not authenticated, although its domain is known to authenticate its mail.
    pub expects_authentication: bool,
    /// Whether the envelope sender's domain authenticated earlier mail and has no bad reputation.
    pub was_authenticated: bool,
    /// Whether the client is in `filter.allow_clients`, which exempts it from bulk counts.
    pub is_allowed_client: bool,
    /// Whether the client recently hit a spamtrap.
    pub has_spamtrap_hit: bool,
    /// The reports of users on the content, the links and the sender.
    pub reports: Recalled,
    /// The host and the weight of each subscribed feed that lists the text.
    pub feeds: Vec<(String, u16)>,
    /// The names of the attachments that users reported as spam under version 0.1.0.
    pub reported_files: Vec<String>,
    /// The names of the attachments whose hashes are on the denylist.
    pub denied_files: Answer<Vec<String>>,
    /// Whether users reported the same content from the same From address under version 0.1.0.
    pub is_reported: bool,
}

/// Everything that the stages know about a message.
#[derive(Debug)]
pub struct Evidence<'a> {
    /// The client's IP address.
    pub client: IpAddr,
    /// The argument of HELO or EHLO.
    pub hello: &'a str,
    /// The envelope sender, or an empty string for the null sender.
    pub sender: &'a str,
    /// The envelope recipients.
    pub recipients: &'a [String],
    /// The decoded message.
    pub message: &'a Message<'a>,
    /// The rules that match, including the built-in ones.
    pub hits: &'a [Hit],
    /// The phishing checks that match.
    pub phishing: &'a [Finding],
    /// The results from DNS and external scanners.
    pub lookups: &'a Lookups,
    /// The evidence from the shared state.
    pub history: &'a History,
    /// The domains of the trusted ARC sealers.
    pub sealers: &'a [String],
}
