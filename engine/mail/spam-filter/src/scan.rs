//! Gathers the evidence on a message and runs all stages, once for all recipients.
//!
//! A scan runs on the worker pool and yields between its steps. No lock is held across a yield.

use super::antivirus::Unscanned;
use super::history::Acquaintances;
use super::memory::{Observed, wording};
use super::relay::{self, Relay};
use super::stats::{self, Run};
use super::{spamtrap, submitted};
use crate::SpamFilter;
use bytes::Bytes;
use estafette_directory::{FILE_ENTRY, FilterScope};
use estafette_spam_checks::attachment_hashes::denied_files;
use estafette_spam_checks::bayes::{Prediction, Sample};
use estafette_spam_checks::builtin_rules::matching_builtins;
use estafette_spam_checks::evidence::{
    Answer, Authentication, Bulk, DmarcEvaluation, DmarcPolicy, History, Lookups,
};
use estafette_spam_checks::identity::Identity;
use estafette_spam_checks::memory::Recalled;
use estafette_spam_checks::phishing::Finding;
use estafette_spam_checks::rules::{Hit, Rules};
use estafette_spam_checks::sketch::{Checksum, Checksums, counted_files};
use estafette_spam_checks::stages::Prospect;
use estafette_spam_checks::state::{Audience, CampaignRef, CopySender};
use estafette_spam_checks::verdict::{FLOOD, SENDER_DECISION, StageResult};
use estafette_spam_checks::{Attachment, Evidence, Message, READ_MAX_BYTES, stages};
use estafette_storage::now_ms;
use estafette_types::{AccountId, client_network};
use futures_util::stream;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::yield_now;
use tracing::Instrument;

const SUBJECT_MAX_CHARS: usize = 200;

/// A received message and its SMTP envelope.
pub struct ScanInput {
    /// The client's IP address. Behind a trusted relay, the client is the one that `relay` names, if any.
    pub client: IpAddr,
    /// The trusted relay from which the message came.
    pub relay: Option<Relay>,
    /// The argument of its HELO or EHLO.
    pub hello: String,
    /// The envelope sender, or an empty string for the null sender.
    pub sender: String,
    /// The envelope recipients.
    pub recipients: Vec<String>,
    /// The IDs that count as recipients for bulk detection.
    pub accounts: Vec<u64>,
    /// The message, or a prefix of it.
    pub pieces: Vec<Bytes>,
    /// The header against which signatures are verified, if that in `pieces` has lost a signed field.
    pub signed_header: Option<Bytes>,
    /// Whether `pieces` holds the whole message.
    pub is_whole: bool,
    /// The account that submitted the message, which [`SpamFilter::scan_submitted`] has then scanned.
    pub submitter: Option<AccountId>,
}

/// The outcome of scanning a message, before any recipient's policy is applied.
#[derive(Default)]
pub struct ScanResult {
    /// The result of each stage.
    pub results: Vec<StageResult>,
    /// The result of [`stages::self_spoof_result`].
    pub(crate) self_spoof_result: Option<StageResult>,
    /// The phishing findings that count, for all recipients together.
    pub(crate) phishing: Vec<Finding>,
    /// `None` if the Bayes classifier has too little training data.
    pub(crate) bayes: Option<(Sample, Prediction)>,
    /// The result of [`stages::is_in_good_standing`].
    pub(crate) is_in_good_standing: bool,
    /// The recipients for whom the reports of users were counted.
    pub(crate) audience: Audience,
    /// The reports that match the message, and what its delivery adds to their memory.
    pub(crate) reports: Recalled,
    pub(crate) observed: Observed,
    pub(crate) campaign_refs: CampaignRefs,
    pub(crate) suspicion: Suspicion,
    /// The domain that was authenticated by DKIM or SPF.
    pub authenticated: Option<String>,
    /// The sender whose history counts.
    pub identity: Option<Identity>,
    pub(crate) acquaintances: Acquaintances,
    /// The entry of the cluster's allowlist that matches the client's IP address.
    pub allowlisted_client: Option<String>,
    /// The entry of the cluster's denylist that matches the client behind a trusted relay.
    pub(crate) denylisted_client: Option<String>,
    /// The trusted relay from which the message came.
    pub relay: Option<Relay>,
    /// Whether the From address appears to be forged. No allowlist entry applies then.
    pub is_forged: bool,
    /// The policy of the From domain, if the message fails DMARC and no trusted sealer saw it pass.
    pub(crate) failed_dmarc: Option<DmarcPolicy>,
    /// Whether the envelope sender appears to be forged. It then matches no allowlist entry.
    pub is_sender_forged: bool,
    /// Whether SPF or DKIM authenticates the domain of the envelope sender.
    pub is_sender_authenticated: bool,
    /// The account that submitted the message.
    pub(crate) submitter: Option<AccountId>,
    /// Whether SPF or DKIM authenticates the domain of the From address.
    pub is_author_authenticated: bool,
    /// The details of the DMARC evaluation, if the record asks for aggregate reports.
    pub dmarc_evaluation: Option<Box<DmarcEvaluation>>,
    /// Set if the message has passed DMARC.
    pub protected: Option<estafette_delivery::forwarding::Protected>,
    /// The trusted ARC sealer that saw DMARC pass.
    pub trusted_sealer: Option<String>,
    /// The value of the `Authentication-Results` header (RFC 8601).
    pub auth_results: Option<String>,
    /// The first From address, in lower case.
    pub author: String,
    /// The decoded subject, shortened for the trace.
    pub subject: String,
    /// The Message-ID, shortened for the trace.
    pub message_id: String,
    /// Set if the virus scan was inconclusive.
    pub unscanned: Option<Unscanned>,
    /// Whether the sender passes the backscatter check, and so may receive a quarantine challenge.
    pub may_challenge: bool,
    /// Set while only a prefix of the message has been scanned.
    pub(crate) beginning: Option<PrefixScan>,
}

/// The campaigns to which a message and its attachments belong.
#[derive(Default)]
pub(crate) struct CampaignRefs {
    pub(crate) content: Vec<CampaignRef>,
    /// The campaign of an image that accompanies text. It is weaker evidence.
    pub(crate) picture: Option<CampaignRef>,
    /// The counts of all these campaigns, including the recipients of the message.
    pub(crate) counts: Vec<Bulk>,
}

/// What the campaigns of a message need to know for a later clawback.
#[derive(Default)]
pub(crate) struct Suspicion {
    /// The prospects of the message in the campaigns of its content, and in that of its image.
    pub(crate) content: Vec<Prospect>,
    pub(crate) picture: Vec<Prospect>,
    /// The client's network, if the message is unauthenticated.
    pub(crate) source: Option<IpAddr>,
    /// How the sender counts in the campaign of the text.
    pub(crate) sender: Option<CopySender>,
}

impl ScanResult {
    /// Discards the results that depend on an SMTP session, for a message from a file. A valid DKIM
    /// signature still counts, but authentication failures do not.
    pub fn forget_session(&mut self) {
        const OF_SESSION: [&str; 6] =
            ["envelope_sender", "rdns", "helo", spamtrap::STAGE, "dmarc", stages::FORGED];
        self.results.retain(|result| !OF_SESSION.contains(&result.stage.as_str()));
        self.results.retain(|result| result.stage != "spf_dkim" || self.authenticated.is_some());
        self.allowlisted_client = None;
        self.is_forged = false;
        self.is_sender_forged = false;
    }
}

/// The state that a prefix scan keeps for the rescan.
pub(crate) struct PrefixScan {
    /// The header section as received.
    pub(crate) header: Vec<u8>,
    pub(crate) history: History,
    /// The matching rules, some of whose scores depend on a valid signature.
    pub(crate) hits: Vec<Hit>,
    /// All phishing findings, including those that authentication would waive.
    pub(crate) phishing: Vec<Finding>,
    /// The authentication result, presuming that all signatures are valid.
    pub(crate) authentication: Answer<Authentication>,
}

/// The evidence that needs no network access.
struct Examined {
    hits: Vec<Hit>,
    checksums: Checksums,
    sample: Option<Sample>,
    bayes: Option<Prediction>,
}

/// The keys under which a message is looked up in the shared state.
#[derive(Clone, Copy)]
struct Known<'a> {
    input: &'a ScanInput,
    message: &'a Message<'a>,
    author: &'a str,
    checksums: &'a Checksums,
    audience: Audience,
}

impl SpamFilter {
    /// Runs all stages on a message. Waiting is bounded by the longest of the DNS, antivirus and
    /// OCR timeouts.
    pub async fn scan_message(self: &Arc<Self>, input: ScanInput) -> Box<ScanResult> {
        let spam_filter = Arc::clone(self);
        let began = Instant::now();
        // Box the large future at once, so that the enclosing futures do not copy it.
        let work = Box::pin(async move { Box::new(spam_filter.run_checks(&input).await) });
        let scan = self.pool.run(work.in_current_span()).await;
        stats::record_scan_duration(began.elapsed());
        scan
    }

    async fn run_checks(&self, input: &ScanInput) -> ScanResult {
        let bytes = joined(&input.pieces);
        let message = Message::read(&bytes, input.is_whole);
        let rules = self.rules.load_full();
        let mut run = Run::default();
        let Examined { hits, checksums, sample, bayes } = self.examine(&message, &rules, &mut run).await;
        let phishing = run.timed(stages::PHISHING, || self.find_phishing(&message, input));
        let (lookups, (virus, unscanned), ocr) = tokio::join!(
            self.look(input, &message, &bytes),
            self.scan_whole(input),
            self.read_picture(&message, &rules)
        );
        let lookups = Lookups { virus, ocr, ..lookups };
        let authenticated = lookups.authentication.got().and_then(|found| found.domain()).map(str::to_owned);
        let author = author_of(&message);
        let audience = self.audience(&input.accounts);
        let known = Known { input, message: &message, author: &author, checksums: &checksums, audience };
        yield_now().await;
        let (mut history, campaign_refs) = self.read_history(known, lookups.authentication.got(), &mut run);
        history.bayes = bayes;
        let observed =
            run.timed(stages::REPORTED_HASH, || self.recall(&message, &checksums, audience, &mut history));
        history.feeds = run.timed("feeds", || self.listing_feeds(&checksums.sketch));
        history.attribution = run.timed(stages::BULK, || self.attribution(&message, &history));
        history.reports.wording = wording(&message, &input.sender, history.attribution.as_ref());
        if input.is_whole {
            history.denied_files = Answer::Got(run.timed("attachment_hash", || self.denied_files(&bytes)));
        }
        yield_now().await;
        let evidence = Evidence {
            client: input.client,
            hello: &input.hello,
            sender: &input.sender,
            recipients: &input.recipients,
            message: &message,
            hits: &hits,
            phishing: &phishing,
            lookups: &lookups,
            history: &history,
            sealers: &self.settings().arc_sealers,
        };
        let mut results = run.evaluate(&evidence);
        submitted::forget_connection(input.submitter, &mut results);
        results.splice(..0, input.relay.as_ref().map(Relay::result));
        let suspicion = suspicion(&evidence, &results);
        let self_spoof_result = stages::self_spoof_result(&evidence);
        yield_now().await;
        let mut scan = ScanResult {
            results,
            self_spoof_result,
            phishing: stages::phishing_findings(&evidence).cloned().collect(),
            bayes: sample.zip(bayes),
            is_in_good_standing: stages::is_in_good_standing(&evidence),
            audience,
            reports: history.reports.clone(),
            observed,
            campaign_refs,
            suspicion,
            allowlisted_client: self
                .allowlisted_client(input.client)
                .filter(|_| input.submitter.is_none() && relay::is_client_known(input.relay.as_ref())),
            denylisted_client: self.denylisted_behind(input.relay.as_ref()),
            relay: input.relay.clone(),
            submitter: input.submitter,
            author,
            subject: cut(message.subject()),
            message_id: cut(&message.field("message-id").unwrap_or_default()),
            unscanned,
            authenticated,
            identity: history.identity.clone(),
            acquaintances: run.timed(FLOOD, || self.acquaintances(&evidence, input.submitter)),
            ..ScanResult::default()
        };
        let Lookups { authentication, .. } = lookups;
        scan.set_authentication(&input.sender, &message, authentication.got(), &self.settings().arc_sealers);
        scan.protected.iter_mut().for_each(|found| found.is_dkim_aligned &= input.signed_header.is_none());
        let began = Instant::now();
        self.read_user_histories(&scan, &input.accounts).await;
        run.add(SENDER_DECISION, began);
        if !input.is_whole {
            let header = input.signed_header.as_deref().unwrap_or(message.header()).to_vec();
            scan.beginning = Some(PrefixScan { header, history, hits, phishing, authentication });
        }
        scan
    }
}

impl SpamFilter {
    /// Returns the attachment hashes on the cluster's denylist.
    pub(crate) fn denied_hashes(&self) -> Vec<String> {
        let directory = self.directory.read();
        let denied = directory.filter_policy(FilterScope::Cluster).into_iter().flat_map(|policy| policy.deny);
        denied.filter_map(|entry| entry.strip_prefix(FILE_ENTRY)).map(str::to_owned).collect()
    }

    fn denied_files(&self, message: &Bytes) -> Vec<String> {
        let at = |offset| usize::try_from(offset).unwrap_or(message.len()).min(message.len());
        let read = |range: Range<u64>| Ok::<_, !>(message.slice(at(range.start)..at(range.end)));
        let Ok(found) = denied_files(message.len() as u64, read, &self.denied_hashes());
        found
    }
}

impl SpamFilter {
    async fn examine(&self, message: &Message<'_>, rules: &Rules, run: &mut Run) -> Examined {
        yield_now().await;
        let hits = run.timed("rules", || rules.hits(message, &matching_builtins(message)));
        yield_now().await;
        let checksums = run.timed(stages::BULK, || Checksums::of(message));
        yield_now().await;
        let is_taught = self.state.read().training().census().is_usable();
        let sample = is_taught.then(|| run.timed("bayes", || Sample::of(message)));
        yield_now().await;
        let bayes = run.timed("bayes", || self.state.read().training().classify(sample.as_ref()?));
        yield_now().await;
        Examined { hits, checksums, sample, bayes }
    }

    fn find_phishing(&self, message: &Message<'_>, input: &ScanInput) -> Vec<Finding> {
        self.phishing.load().examine(message, &self.organizations(&input.recipients, &input.accounts))
    }

    /// Scans for viruses, unless only a prefix is available. `rescan` handles that case.
    async fn scan_whole(&self, input: &ScanInput) -> (Answer<Option<String>>, Option<Unscanned>) {
        if !input.is_whole || input.submitter.is_some() {
            return (Answer::NotAsked, None);
        }
        let size = input.pieces.iter().map(|piece| piece.len() as u64).sum();
        self.scan(stream::iter(input.pieces.iter().map(Ok)), size).await
    }

    pub(crate) fn bulk_threshold(&self) -> usize {
        usize::try_from(self.settings().bulk_recipients).unwrap_or(usize::MAX)
    }

    /// Returns the customer of all `accounts`. A message to several customers is scanned once, and so
    /// only with the reports that count for everybody.
    fn audience(&self, accounts: &[u64]) -> Audience {
        let directory = self.directory.read();
        let mut customers = accounts.iter().map(|id| directory.customer_of_account(AccountId(*id)));
        match customers.next().flatten() {
            Some(first) if customers.all(|customer| customer == Some(first)) => Audience::Customer(first.0),
            _ => Audience::Everybody,
        }
    }

    /// Finds the campaigns of a message and its attachments, with their recipient counts.
    fn copies(&self, known: Known<'_>) -> (History, CampaignRefs) {
        let Known { input, message, checksums, audience, .. } = known;
        let counted: Vec<_> = counted_files(message, checksums).collect();
        let now_ms = now_ms();
        let state = self.state.read();
        let find = |checksums: &Checksums| {
            state.campaigns().find(checksums, &input.accounts, audience, now_ms, &self.limits())
        };
        let first_of = |checksums: &Checksums, found: Option<(u64, Bulk)>| {
            found.map_or_else(
                || CampaignRef::New(Box::new(checksums.clone())),
                |(campaign, _)| CampaignRef::Known(campaign),
            )
        };
        // A first copy can reach the threshold by its own recipients.
        let first =
            Bulk { recipients: input.accounts.len(), threshold: self.bulk_threshold(), ..Bulk::default() };
        let found = find(checksums);
        let counts_of = |found: Option<(u64, Bulk)>| found.map_or(first, |(_, bulk)| bulk);
        let content = vec![first_of(checksums, found)];
        let mut campaign_refs = CampaignRefs { content, picture: None, counts: vec![counts_of(found)] };
        let mut bulk_picture = None;
        let mut bulk_file: Option<(String, Bulk)> = None;
        for (file, checksums) in counted {
            let found = find(&checksums);
            campaign_refs.counts.push(counts_of(found));
            if file.is_image() {
                campaign_refs.picture = Some(first_of(&checksums, found));
                bulk_picture = Some((name_of(file), counts_of(found)));
                continue;
            }
            campaign_refs.content.push(first_of(&checksums, found));
            let most = bulk_file.as_ref().map_or(0, |(_, bulk)| bulk.recipients);
            if let Some((_, bulk)) = found.filter(|(_, bulk)| bulk.recipients > most) {
                bulk_file = Some((name_of(file), bulk));
            }
        }
        stats::count_lookup(found.is_some());
        (
            History { bulk: Some(counts_of(found)), bulk_file, bulk_picture, ..History::default() },
            campaign_refs,
        )
    }

    /// Reads the shared state. This is the last step, so that the counts are as recent as possible.
    fn read_history(
        &self,
        known: Known<'_>,
        found: Option<&Authentication>,
        run: &mut Run,
    ) -> (History, CampaignRefs) {
        let Known { input, message, author, checksums, audience } = known;
        let (mut history, campaign_refs) = run.timed(stages::BULK, || self.copies(known));
        if input.submitter.is_none() {
            history.has_spamtrap_hit = run.timed(spamtrap::STAGE, || self.has_spamtrap_hit(input.client));
            history.is_allowed_client = self.is_allowed_client(input.client, input.relay.as_ref());
        }
        run.timed("reputation", || self.read_site_history(&mut history, found, author, audience));
        let state = self.state.read();
        let now_ms = now_ms();
        let claimed = input.sender.rsplit('@').next().unwrap_or_default().to_ascii_lowercase();
        history.was_authenticated = self.is_shared_domain(&claimed)
            || state.reputation(&claimed, audience, now_ms).is_some_and(|reputation| !reputation.is_bad());
        let bad = message
            .files()
            .iter()
            .filter(|file| state.is_reported_hash(&Checksum::of_attachment(file), audience));
        history.reported_files = run.timed("reported_hash", || bad.map(name_of).collect());
        history.is_reported =
            run.timed("reported_hash", || state.is_reported_hash(&checksums.of_author(author), audience));
        (history, campaign_refs)
    }
}

/// Truncates a header value for the trace.
fn cut(field: &str) -> String {
    let end = field.char_indices().nth(SUBJECT_MAX_CHARS).map_or(field.len(), |(at, _)| at);
    field.get(..end).unwrap_or(field).to_owned()
}

pub(crate) fn name_of(file: &Attachment<'_>) -> String {
    file.names.first().unwrap_or(&file.media_type).clone()
}

pub(crate) fn suspicion(evidence: &Evidence<'_>, results: &[StageResult]) -> Suspicion {
    let picture = evidence.history.bulk_picture.as_ref().map(|_| stages::prospects(evidence, results, true));
    Suspicion {
        content: stages::prospects(evidence, results, false),
        picture: picture.unwrap_or_default(),
        source: stages::is_unauthenticated_source(evidence).then(|| client_network(evidence.client)),
        sender: stages::copy_sender(evidence),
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

/// Returns the first From address in lower case, or an empty string.
pub(crate) fn author_of(message: &Message<'_>) -> String {
    message.authors().first().cloned().unwrap_or_default()
}
