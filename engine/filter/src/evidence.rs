//! What the stages judge by: what the session, the message, the cluster's memory and the network say.

use crate::bayes::Judgement;
use crate::memory::Standing;
use crate::rules::Hit;
use estafette_message::Message;
use std::net::IpAddr;

/// An answer from elsewhere: from DNS or a scanner.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Answer<T> {
    /// Nobody was asked.
    #[default]
    NotAsked,
    /// It did not come, or not in time.
    Failed(String),
    /// It came.
    Got(T),
}

impl<T> Answer<T> {
    /// What was answered.
    pub fn got(&self) -> Option<&T> {
        match self {
            Answer::Got(answer) => Some(answer),
            Answer::NotAsked | Answer::Failed(_) => None,
        }
    }
}

/// How a check of a sender's authentication went (RFC 8601 §2.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// It holds.
    Pass,
    /// It does not.
    Fail,
    /// It probably does not (`~all`).
    SoftFail,
    /// Nothing is said.
    None,
    /// It could not be found out now.
    Unknown,
}

/// What a domain wants done with mail that it has not sent (RFC 7489 §6.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wish {
    /// Nothing.
    None,
    /// To be put aside.
    Quarantine,
    /// To be refused.
    Reject,
}

/// Who sent a message, as far as it can be proved.
#[derive(Clone, Debug, PartialEq)]
pub struct Authentication {
    /// The client may send for the domain of the envelope's sender.
    pub spf: Check,
    /// The domain of the envelope's sender, or of HELO.
    pub spf_domain: String,
    /// The best of its signatures.
    pub dkim: Check,
    /// Domains whose signatures hold.
    pub signers: Vec<String>,
    /// One of the two is of the author's domain.
    pub dmarc: Check,
    /// What the author's domain wants if not.
    pub wish: Wish,
    /// A server on the way vouches for what it saw.
    pub arc: Check,
    /// The domain of that server, if it says that the author's domain had sent it. Anybody can say so.
    pub sealer: Option<String>,
    /// The field for the message (RFC 8601), without its name.
    pub results: String,
}

impl Authentication {
    /// The domain of the envelope's sender, or one above or below it, is proved to have sent it. Anybody can sign for some other.
    pub fn is_of_sender(&self) -> bool {
        let is_within = |name: &str, domain: &str| {
            name.strip_suffix(domain).is_some_and(|below| below.is_empty() || below.ends_with('.'))
        };
        let is_akin =
            |signer: &String| is_within(signer, &self.spf_domain) || is_within(&self.spf_domain, signer);
        self.spf == Check::Pass || self.signers.iter().any(is_akin)
    }

    /// The domain that is proved to have sent it.
    pub fn domain(&self) -> Option<&str> {
        let signer = self.signers.first().map(String::as_str).filter(|_| self.dkim == Check::Pass);
        signer.or_else(|| (self.spf == Check::Pass).then_some(self.spf_domain.as_str()))
    }
}

/// A domain, and the lists that have it.
pub type Listing = (String, Vec<String>);

/// What the network was asked.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Looked {
    /// SPF, DKIM, DMARC, ARC.
    pub authentication: Answer<Authentication>,
    /// Names of the client's address that lead back to it.
    pub names: Answer<Vec<String>>,
    /// Lists of addresses that were asked, and those that have the client's.
    pub address_lists: Answer<(usize, Vec<String>)>,
    /// Lists of domains that were asked, and for each linked domain those that have it.
    pub link_lists: Answer<(usize, Vec<Listing>)>,
    /// The sender's domain takes mail.
    pub takes_mail: Answer<bool>,
    /// The scanner's name for a virus that it found.
    pub virus: Answer<Option<String>>,
    /// Rules that hold for what stands in a picture.
    pub pictures: Answer<Vec<Hit>>,
}

/// How often the same message came, over all nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Bulk {
    /// People who marked a copy as spam.
    pub marks: usize,
    /// Different recipients within the window, with those of this copy.
    pub recipients: usize,
    /// From so many on it is mass mail.
    pub threshold: usize,
    /// How much alike it is to the first copy, from 0 to 1.
    pub likeness: f32,
    /// Recipients took copies out of Junk, so it is wanted.
    pub is_wanted: bool,
    /// Other copies were found to be spam.
    pub is_condemned: bool,
    /// People complain of it more than they do of any mail.
    pub is_complained_of: bool,
}

/// What the cluster remembers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Remembered {
    /// Copies of the same mail.
    pub bulk: Option<Bulk>,
    /// The attachment that most people got, and how many.
    pub bulk_file: Option<(String, Bulk)>,
    /// The same of a picture beside its text.
    pub bulk_picture: Option<(String, Bulk)>,
    /// What the statistical judge says; `None`: it has not learned enough.
    pub bayes: Option<Judgement>,
    /// Messages of the proved domain that were good, and complaints.
    pub standing: Option<Standing>,
    /// The domain of the envelope's sender was proved with earlier mail, and few complained.
    pub was_proved: bool,
    /// The client wrote to an address that nobody has (F-18).
    pub fell_for_honeypot: bool,
    /// Attachments that were marked as spam or virus by hand.
    pub bad_files: Vec<String>,
    /// Attachments that the provider's list has.
    pub denied_files: Answer<Vec<String>>,
    /// People marked the same mail from the same author as spam.
    pub is_marked: bool,
}

/// All that is known of a message.
#[derive(Debug)]
pub struct Evidence<'a> {
    /// The client's address.
    pub client: IpAddr,
    /// What it called itself.
    pub hello: &'a str,
    /// The envelope's sender; empty for notices.
    pub sender: &'a str,
    /// The envelope's recipients.
    pub recipients: &'a [String],
    /// The message.
    pub message: &'a Message<'a>,
    /// Facts and rules that hold.
    pub hits: &'a [Hit],
    /// From the network.
    pub looked: &'a Looked,
    /// From the cluster's memory.
    pub remembered: &'a Remembered,
    /// Domains that are believed when they vouch for mail of others (ARC).
    pub sealers: &'a [String],
}
