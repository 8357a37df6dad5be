//! From a message that came to what the stages found. Asked once for a message, whatever its recipients want.
//!
//! It is done on the threads of `judges`, where a message yields to others between its steps. No lock is held meanwhile.

use super::antivirus::Unscanned;
use super::spamtrap;
use super::stats::{self, Run};
use crate::Antispam;
use bytes::Bytes;
use estafette_directory::{FILE_ENTRY, FilterScope};
use estafette_filter::bayes::{Judgement, Sample};
use estafette_filter::evidence::{Answer, Authentication, Bulk, Looked, Remembered};
use estafette_filter::facts::facts;
use estafette_filter::fingerprints::denied_files;
use estafette_filter::memory::First;
use estafette_filter::network::{LINKS_MAX, Question, Seen, is_domain};
use estafette_filter::rules::{Hit, Rules};
use estafette_filter::signed::BodyHashes;
use estafette_filter::sketch::{Checksum, Checksums, counted_files};
use estafette_filter::verdict::{Class, Finding, Terms, class_of};
use estafette_filter::{Attachment, Evidence, Link, Message, READ_MAX_BYTES, stages};
use estafette_storage::now_ms;
use futures_util::stream;
use std::convert::Infallible;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::yield_now;
use tracing::Instrument;

const SUBJECT_MAX_CHARS: usize = 200;

/// A message as it came.
pub struct ScanInput {
    /// The client's IP address.
    pub client: IpAddr,
    /// The argument of its HELO or EHLO.
    pub hello: String,
    /// The envelope's sender; empty for notices.
    pub sender: String,
    /// The envelope recipients.
    pub recipients: Vec<String>,
    /// The accounts that they lead to.
    pub accounts: Vec<u64>,
    /// The message, or its beginning.
    pub pieces: Vec<Bytes>,
    /// False if `pieces` holds only the beginning.
    pub is_whole: bool,
}

/// What is known of a message once all stages have scanned.
pub struct ScanResult {
    /// The result of each check.
    pub findings: Vec<Finding>,
    /// [`stages::for_sender`].
    pub(crate) for_sender: Option<Finding>,
    /// `None`: the statistical judge has not learned enough to look at it.
    pub(crate) bayes: Option<(Sample, Judgement)>,
    pub(crate) firsts: Firsts,
    pub(crate) suspicion: Suspicion,
    /// The domain that is proved to have sent it.
    pub proved: Option<String>,
    /// The entry of the provider's allow list that has its client.
    pub wanted_client: Option<String>,
    /// The sender is not who it says.
    pub is_forged: bool,
    /// `Authentication-Results`, without its name.
    pub results: Option<String>,
    /// The author's address, in lower case.
    pub author: String,
    /// The decoded subject, shortened for the trace.
    pub subject: String,
    /// The Message-ID, shortened for the trace.
    pub message_id: String,
    /// Why the scanner has not seen all of it.
    pub unscanned: Option<Unscanned>,
    /// The sender is proved and a person, and may be told what became of it.
    pub may_be_told: bool,
    /// Of a message whose rest is still to come.
    pub(crate) beginning: Option<PrefixScan>,
}

/// What a message and its attachments are copies of.
#[derive(Default)]
pub(crate) struct Firsts {
    content: Vec<First>,
    /// One beside a text, which says less.
    picture: Option<First>,
}

/// Whether a message would be spam on the usual terms if many had got that of it.
#[derive(Clone, Copy)]
pub(crate) struct Suspicion {
    content: bool,
    picture: bool,
}

impl ScanResult {
    /// What it is to be counted as, each with whether it would be spam if many had got that.
    pub fn take_firsts(&mut self) -> impl Iterator<Item = (First, bool)> {
        let (Firsts { content, picture }, suspicion) = (std::mem::take(&mut self.firsts), self.suspicion);
        let content = content.into_iter().map(move |first| (first, suspicion.content));
        content.chain(picture.map(|first| (first, suspicion.picture)))
    }

    /// Of a file, which no client has sent: a signature may prove it, but nothing can show that it is forged.
    pub fn forget_session(&mut self) {
        const OF_SESSION: [&str; 5] = ["own_sender", "client_name", "hello", spamtrap::STAGE, "dmarc"];
        self.findings.retain(|finding| !OF_SESSION.contains(&finding.stage.as_str()));
        self.findings.retain(|finding| finding.stage != "authentication" || self.proved.is_some());
        (self.wanted_client, self.is_forged) = (None, false);
    }
}

/// What the stages that need all of a message judge by, beside the rest of it.
pub(crate) struct PrefixScan {
    /// The header as it came.
    pub(crate) header: Vec<u8>,
    pub(crate) remembered: Remembered,
    /// Who sent it, if its body is what its signatures claim.
    pub(crate) authentication: Answer<Authentication>,
}

/// What is found in a message without asking anybody.
struct Examined {
    hits: Vec<Hit>,
    checksums: Checksums,
    sample: Option<Sample>,
    bayes: Option<Judgement>,
}

/// By what a message is looked for in the nodes' memory.
#[derive(Clone, Copy)]
struct Known<'a> {
    arrival: &'a ScanInput,
    message: &'a Message<'a>,
    author: &'a str,
    checksums: &'a Checksums,
}

impl Antispam {
    /// Has all stages judge a message. Takes no longer than the slowest of the time limits of DNS and scanner.
    pub async fn scan_message(self: &Arc<Self>, arrival: ScanInput) -> Box<ScanResult> {
        let (antispam, began) = (Arc::clone(self), Instant::now());
        // In a box at once: it is large, and would be moved with each future around it.
        let work = Box::pin(async move { Box::new(antispam.run_checks(&arrival).await) });
        let scan = self.pool.run(work.in_current_span()).await;
        stats::judged_in(began.elapsed());
        scan
    }

    async fn run_checks(&self, arrival: &ScanInput) -> ScanResult {
        let bytes = joined(&arrival.pieces);
        let message = Message::read(&bytes, arrival.is_whole);
        let (rules, mut run) = (self.rules.load_full(), Run::default());
        let Examined { hits, checksums, sample, bayes } = self.examine(&message, &rules, &mut run).await;
        let (looked, (virus, unscanned), pictures) = tokio::join!(
            self.look(arrival, &message, &bytes),
            self.scan_whole(arrival),
            self.read_picture(&message, &rules)
        );
        let looked = Looked { virus, pictures, ..looked };
        let proved = looked.authentication.got().and_then(|found| found.domain()).map(str::to_owned);
        let author = author_of(&message);
        let known = Known { arrival, message: &message, author: &author, checksums: &checksums };
        yield_now().await;
        let (mut remembered, firsts) = self.remember(known, proved.as_deref(), &mut run);
        remembered.bayes = bayes;
        if arrival.is_whole {
            remembered.denied_files = Answer::Got(run.timed("fingerprints", || self.denied_files(&bytes)));
        }
        yield_now().await;
        let evidence = Evidence {
            client: arrival.client,
            hello: &arrival.hello,
            sender: &arrival.sender,
            recipients: &arrival.recipients,
            message: &message,
            hits: &hits,
            looked: &looked,
            remembered: &remembered,
            sealers: &self.config.arc_sealers,
        };
        let findings = run.judge(&evidence);
        let (suspicion, for_sender) = (suspicion(&evidence, &findings, self), stages::for_sender(&evidence));
        yield_now().await;
        let mut scan = ScanResult {
            findings,
            for_sender,
            bayes: sample.zip(bayes),
            firsts,
            suspicion,
            wanted_client: self.wanted_client(arrival.client),
            is_forged: false,
            results: None,
            author,
            subject: cut(message.subject()),
            message_id: cut(&message.field("message-id").unwrap_or_default()),
            may_be_told: false,
            unscanned,
            proved,
            beginning: None,
        };
        let Looked { authentication, .. } = looked;
        scan.note_sender(&arrival.sender, &message, authentication.got());
        if !arrival.is_whole {
            scan.beginning =
                Some(PrefixScan { header: message.header().to_vec(), remembered, authentication });
        }
        scan
    }
}

impl Antispam {
    /// Hashes of attachments that the provider does not want.
    pub(crate) fn denied_hashes(&self) -> Vec<String> {
        let directory = self.directory.read();
        let denied =
            directory.filter_policy(FilterScope::Cluster).into_iter().flat_map(|policy| &policy.deny);
        denied.filter_map(|entry| entry.strip_prefix(FILE_ENTRY)).map(str::to_owned).collect()
    }

    fn denied_files(&self, message: &Bytes) -> Vec<String> {
        let at = |offset| usize::try_from(offset).unwrap_or(message.len()).min(message.len());
        let read = |range: Range<u64>| Ok::<_, Infallible>(message.slice(at(range.start)..at(range.end)));
        let Ok(found) = denied_files(message.len() as u64, read, &self.denied_hashes());
        found
    }
}

impl Antispam {
    async fn examine(&self, message: &Message<'_>, rules: &Rules, run: &mut Run) -> Examined {
        yield_now().await;
        let hits = run.timed("rules", || rules.hits(message, &facts(message)));
        yield_now().await;
        let checksums = run.timed(stages::BULK, || Checksums::of(message));
        yield_now().await;
        let is_taught = self.memory.read().lessons().is_ready();
        let sample = is_taught.then(|| run.timed("bayes", || Sample::of(message)));
        yield_now().await;
        let bayes = run.timed("bayes", || self.memory.read().lessons().judge(sample.as_ref()?));
        yield_now().await;
        Examined { hits, checksums, sample, bayes }
    }

    /// One whose rest is still to come is scanned when it is there, as `whole` has it.
    async fn scan_whole(&self, arrival: &ScanInput) -> (Answer<Option<String>>, Option<Unscanned>) {
        if !arrival.is_whole {
            return (Answer::NotAsked, None);
        }
        let size = arrival.pieces.iter().map(|piece| piece.len() as u64).sum();
        self.scan(stream::iter(arrival.pieces.iter().map(Ok)), size).await
    }

    async fn look(&self, arrival: &ScanInput, message: &Message<'_>, bytes: &[u8]) -> Looked {
        let is_inside = self.config.allow_clients.contain(arrival.client);
        let Some(network) = self.network_for(is_inside) else { return Looked::default() };
        let links = sites_of(message);
        let claimed = (!arrival.is_whole).then(|| BodyHashes::claimed(message.header()));
        let question = Question {
            client: arrival.client,
            hello: &arrival.hello,
            sender: &arrival.sender,
            message: match &claimed {
                Some(claimed) => Seen::Header(message.header(), claimed),
                None => Seen::of(message, bytes),
            },
            links: &links,
        };
        network.look(question).await
    }

    pub(crate) fn network_for(&self, is_inside: bool) -> Option<&estafette_filter::network::Network> {
        if is_inside && self.config.dns.is_empty() { None } else { self.network() }
    }

    fn bulk_threshold(&self) -> usize {
        usize::try_from(self.config.bulk_recipients).unwrap_or(usize::MAX)
    }

    /// How many got such a message, and what it and its attachments are copies of.
    fn copies(
        &self,
        arrival: &ScanInput,
        message: &Message<'_>,
        checksums: &Checksums,
    ) -> (Remembered, Firsts) {
        let counted: Vec<_> = counted_files(message, checksums).collect();
        let now_ms = now_ms();
        let memory = self.memory.read();
        let find = |checksums: &Checksums| {
            memory.campaigns().find(checksums, &arrival.accounts, now_ms, &self.limits())
        };
        let first_of = |checksums: &Checksums, found: Option<(u64, Bulk)>| {
            found.map_or_else(
                || First::New(Box::new(checksums.clone())),
                |(campaign, _)| First::Known(campaign),
            )
        };
        // The first copy may be for many by itself.
        let first =
            Bulk { recipients: arrival.accounts.len(), threshold: self.bulk_threshold(), ..Bulk::default() };
        let found = find(checksums);
        let mut firsts = Firsts { content: vec![first_of(checksums, found)], picture: None };
        let mut bulk_picture = None;
        let mut bulk_file: Option<(String, Bulk)> = None;
        for (file, checksums) in counted {
            let found = find(&checksums);
            if file.is_image() {
                firsts.picture = Some(first_of(&checksums, found));
                bulk_picture = Some((name_of(file), found.map_or(first, |(_, bulk)| bulk)));
                continue;
            }
            firsts.content.push(first_of(&checksums, found));
            let most = bulk_file.as_ref().map_or(0, |(_, bulk)| bulk.recipients);
            if let Some((_, bulk)) = found.filter(|(_, bulk)| bulk.recipients > most) {
                bulk_file = Some((name_of(file), bulk));
            }
        }
        stats::count_lookup(found.is_some());
        (
            Remembered {
                bulk: Some(found.map_or(first, |(_, bulk)| bulk)),
                bulk_file,
                bulk_picture,
                ..Remembered::default()
            },
            firsts,
        )
    }

    /// What the nodes remember of a message and of who sent it, and what it is a copy of. Asked last: others count meanwhile.
    fn remember(&self, known: Known<'_>, proved: Option<&str>, run: &mut Run) -> (Remembered, Firsts) {
        let Known { arrival, message, author, checksums } = known;
        let (mut remembered, firsts) = run.timed(stages::BULK, || self.copies(arrival, message, checksums));
        remembered.fell_for_honeypot = run.timed(spamtrap::STAGE, || self.has_fallen(arrival.client));
        let memory = self.memory.read();
        let claimed = arrival.sender.rsplit('@').next().unwrap_or_default().to_ascii_lowercase();
        remembered.was_proved = memory.standing(&claimed).is_some_and(|standing| !standing.is_doubtful());
        let bad = message.files().iter().filter(|file| memory.is_bad_file(&Checksum::of_attachment(file)));
        remembered.bad_files = run.timed("marked", || bad.map(name_of).collect());
        remembered.is_marked = run.timed("marked", || memory.is_bad_file(&checksums.of_author(author)));
        remembered.standing = run.timed("standing", || memory.standing(proved?));
        (remembered, firsts)
    }
}

/// Where a message leads to, and after that where the pages do that are attached: as many as lists are asked about.
fn sites_of(message: &Message<'_>) -> Vec<String> {
    let links = message.links().iter().chain(message.pages().flat_map(|page| &page.links));
    let mut sites: Vec<String> = Vec::new();
    for site in links.map(Link::site) {
        if !sites.iter().any(|known| known == site) && is_domain(site) {
            sites.push(site.to_owned());
        }
        if sites.len() == LINKS_MAX {
            break;
        }
    }
    sites
}

/// A field as traces keep it.
fn cut(field: &str) -> String {
    let end = field.char_indices().nth(SUBJECT_MAX_CHARS).map_or(field.len(), |(at, _)| at);
    field.get(..end).unwrap_or(field).to_owned()
}

fn name_of(file: &Attachment<'_>) -> String {
    file.names.first().unwrap_or(&file.media_type).clone()
}

pub(crate) fn suspicion(evidence: &Evidence<'_>, findings: &[Finding], antispam: &Antispam) -> Suspicion {
    let (threshold, now) = (antispam.bulk_threshold(), evidence.remembered);
    let to_many = |bulk: Bulk| Bulk { recipients: threshold, threshold, ..bulk };
    let is_spam = |remembered: Remembered| {
        let of_bulk = stages::of_bulk(&Evidence { remembered: &remembered, ..*evidence });
        let findings = findings.iter().filter(|finding| finding.stage != stages::BULK).chain(&of_bulk);
        class_of(findings, &Terms { off: stages::off_by_default(), ..Terms::default() }) != Class::Good
    };
    let bulk_picture = now.bulk_picture.clone().map(|(name, bulk)| (name, to_many(bulk)));
    Suspicion {
        content: is_spam(Remembered { bulk: Some(to_many(now.bulk.unwrap_or_default())), ..now.clone() }),
        picture: bulk_picture.is_some() && is_spam(Remembered { bulk_picture, ..now.clone() }),
    }
}

fn joined(pieces: &[Bytes]) -> Bytes {
    if let [whole] = pieces {
        return whole.clone();
    }
    let mut bytes = Vec::with_capacity(pieces.iter().map(Bytes::len).sum::<usize>().min(READ_MAX_BYTES));
    for piece in pieces {
        bytes.extend_from_slice(piece);
    }
    bytes.into()
}

/// The address of a message's author, in lower case.
pub(crate) fn author_of(message: &Message<'_>) -> String {
    message.authors().first().cloned().unwrap_or_default()
}
