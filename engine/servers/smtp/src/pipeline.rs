//! The inbound pipeline: one function of named steps, from the end of DATA to the reply.
//!
//! Each step returns a value and calls no earlier step. A recipient is resolved once, at RCPT; its
//! route is resolved again only if the directory has changed since.
//!
//! The pipeline is a [metered](estafette_node::admission::metered) future. It leaves its shared thread
//! for a large header, a spooled message, many recipients or a large list, or after a few milliseconds.

use crate::deliver::Delivered;
use crate::large::{Partial, Prefix};
use crate::mailbox_filter::Scanned;
use crate::milter::Stop;
use crate::record::Completed;
use crate::retries::{Attempt, Fingerprint};
use crate::{Inbound, replies};
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_delivery::{Outcome, Route};
use estafette_directory::Targets;
use estafette_message_log::{Message, QueueId};
use estafette_node::admission::{offload, pace};
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_smtp::server::{Kind, Peer as Client};
use estafette_spam_checks::verdict::StageResult;
use estafette_spam_filter::{
    Caller, Group, MailTransaction, PolicyOwner, Refusal, Relay, ResolvedRecipient, ScanInput, ScanResult,
    Unscanned,
};
use estafette_types::{AccountId, Envelope, ForwardPath};
use futures_util::future::BoxFuture;
use std::net::IpAddr;
use std::sync::OnceLock;

/// The most targets whose routes a session keeps between RCPT and DATA. Further recipients are resolved
/// again, so that a client cannot fill memory by naming large groups.
const KEPT_TARGETS_MAX: usize = 4096;
/// The most targets of all recipients of a transaction together, which bounds the product of recipients
/// and members. A further recipient must be sent in another transaction (RFC 5321 §4.5.3.1.10).
const TARGETS_MAX: usize = 50_000;
/// The most recipients whose policies are applied on a shared thread.
const BRIEF_RECIPIENTS_MAX: usize = 16;

/// What a session remembers from MAIL to the end of the message (RFC 5321 §3.3).
#[derive(Default)]
pub(crate) struct Transaction {
    /// The queue ID, which is made when it is first needed.
    pub(crate) id: Option<QueueId>,
    pub(crate) greylist: MailTransaction,
    /// The remote recipients so far, as the sending limits count them.
    pub(crate) sending: estafette_sending_limits::SentCounts,
    /// Whether the accepted recipients take the message only if its sender is proven.
    pub(crate) needs_proof: Option<bool>,
    /// Whether a RCPT command has named a spamtrap, even if it was refused.
    pub(crate) names_spamtrap: bool,
    /// The first accepted recipients, in order.
    routes: Vec<(ForwardPath, Route)>,
    targets: usize,
}

impl Transaction {
    /// Whether the transaction can take another recipient with this route.
    pub(crate) fn has_room_for(&self, route: &Route) -> bool {
        self.targets.saturating_add(route.width()) <= TARGETS_MAX
    }

    /// Keeps the route of an accepted recipient.
    pub(crate) fn accept(&mut self, path: &ForwardPath, route: Route) {
        self.targets = self.targets.saturating_add(route.width());
        if self.targets <= KEPT_TARGETS_MAX {
            self.routes.push((path.clone(), route));
        }
    }
}

/// The way by which a message enters the pipeline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Channel {
    /// SMTP or LMTP, or the server itself.
    Smtp,
    /// A user's HTTP request. The headers never name the client.
    Http,
    /// Like `Http`, for a redirected message whose author the filter has authenticated.
    VerifiedRedirect,
}

/// One message, and where it comes from.
pub(crate) struct Pipeline<'a> {
    pub(crate) inbound: &'a Inbound,
    pub(crate) kind: Kind,
    pub(crate) channel: Channel,
    pub(crate) remote: IpAddr,
    pub(crate) client: &'a Client,
    pub(crate) envelope: &'a Envelope,
    pub(crate) id: QueueId,
    /// The displayed form of `id`.
    pub(crate) queue_id: &'a str,
    /// The description for the message log, once the content has been scanned.
    pub(crate) message: OnceLock<Message>,
    /// Set if the virus scan of a submission was inconclusive.
    pub(crate) unscanned: OnceLock<Unscanned>,
    /// The result of each milter that was asked.
    pub(crate) milter_results: OnceLock<Vec<StageResult>>,
    /// The reasons of the filter, if it rejects or defers the message.
    pub(crate) refusal: OnceLock<Refusal>,
}

/// The content of a received message.
pub(crate) enum Content {
    /// In memory, without this server's headers.
    Memory(Text),
    /// On disk, under the headers that were added when its beginning arrived. A filtered message has
    /// the result of scanning that beginning.
    Spooled(NewBlob, Option<Box<Prefix>>),
}

impl Content {
    /// A cheap copy whose body stays as it was received, whatever warning a recipient's policy adds.
    pub(crate) fn unmarked(&self) -> Content {
        match self {
            Content::Memory(text) => Content::Memory(text.clone()),
            Content::Spooled(blob, _) => Content::Spooled(blob.clone(), None),
        }
    }
}

/// The recipients of the envelope, in order.
pub(crate) struct Recipients {
    pub(crate) routes: Vec<Route>,
    pub(crate) addresses: Vec<String>,
    /// Empty if the message is not filtered.
    pub(crate) resolved: Vec<ResolvedRecipient>,
    /// The accounts that count as recipients, sorted. Empty if the message is not filtered.
    pub(crate) accounts: Vec<u64>,
}

impl Pipeline<'_> {
    /// Processes a complete message of `size` bytes, whose last pieces are `rest`. Returns one reply per
    /// recipient for LMTP, and otherwise one for all.
    ///
    /// # Errors
    /// The reply with which the whole message is rejected before any delivery.
    pub(crate) async fn run(
        &self,
        transaction: Transaction,
        partial: Option<Partial>,
        rest: Vec<Bytes>,
        size: u64,
    ) -> Result<Vec<Reply>, Reply> {
        if partial.is_some() {
            offload().await;
        }
        let mut content = self.receive(&transaction, partial, rest).await?;
        let recipients = self.resolve(transaction.routes).await?;
        let admission = self.admit(&content, &recipients, size).await?;
        let (scan, passed) = match self.scan(&mut content, &recipients).await {
            Ok(mut scan) => {
                self.match_feedback(&content, scan.as_deref_mut(), &recipients).await?;
                let passed = self.run_milters(&mut content, &mut scan).await;
                (scan, passed)
            }
            Err(reply) => (None, Err(Stop::Refuse(reply))),
        };
        let message = self.message.get_or_init(|| self.describe(&content, scan.as_deref(), size));
        match passed {
            Ok(()) => {}
            Err(Stop::Refuse(reply)) => return Err(reply),
            Err(Stop::Discard) => return Ok(self.discard(message).await),
        }
        let groups = self.decide(scan.as_deref(), &recipients, transaction.greylist)?;
        pace().await;
        // LMTP has a reply for each recipient.
        let key = if self.kind == Kind::Lmtp { None } else { Fingerprint::of(message) };
        let retriable = key.map(|key| (key, content.unmarked()));
        let variants = self.add_headers(&content, scan.as_deref(), &groups).await?;
        let taken = self.take_reports(&variants, scan.as_deref()).await?;
        let blob = variants.first().map(|variant| variant.blob.clone());
        let earlier = match &retriable {
            Some((key, content)) => self.inbound.retries.earlier(*key, content).await,
            None => None,
        };
        let scanned = Scanned::new(&content, &recipients, scan.as_deref());
        let delivered = self.deliver(&variants, scanned, (&taken, earlier.as_ref()), message).await;
        if let Some((key, content)) = &retriable {
            Box::pin(self.note_attempt(*key, content, earlier, &recipients, &delivered)).await;
        }
        if let Some((team, member)) = self.team().filter(|_| delivered.outcomes.iter().all(Outcome::is_done))
        {
            self.inbound.mail.file_sent(team, member, delivered.first.0, self.unfiltered(&content)).await;
        }
        self.record(Completed {
            admission,
            blob,
            size,
            scan,
            groups: &groups,
            recipients: &recipients,
            delivered: &delivered,
        });
        Ok(self.reply(&delivered))
    }

    /// Collects the message, and checks its header.
    async fn receive(
        &self,
        transaction: &Transaction,
        partial: Option<Partial>,
        rest: Vec<Bytes>,
    ) -> Result<Content, Reply> {
        match partial {
            Some(partial) => self.finish_spooling(partial, rest, transaction).await,
            None => self.check_header(Text::split(rest), transaction).await.map(Content::Memory),
        }
    }

    /// Finds the end of the header, rejects a mail loop, checks and completes a submission, and
    /// removes forged result headers. Behind a trusted relay, only the header tells who hit a spamtrap.
    pub(crate) async fn check_header(
        &self,
        mut text: Text,
        transaction: &Transaction,
    ) -> Result<Text, Reply> {
        if text.has_large_header() {
            offload().await;
        }
        // The MTA in front of LMTP has had its say, so a header that it ended stays as it is.
        if self.kind != Kind::Lmtp || !text.has_separator() {
            text.end_header();
        }
        if text.hops() > self.inbound.settings.max_hops {
            return Err(Reply::new(554, (5, 4, 6), "Error: too many hops"));
        }
        if let Some(identity) = &self.client.identity {
            self.check_submission(&mut text, identity.account).await?;
        }
        if transaction.names_spamtrap
            && let Some(client) = self.trusted_relay(&text).as_ref().and_then(Relay::client)
        {
            self.inbound.spam_filter.record_spamtrap_hit(client.address);
        }
        self.remove_forged(&mut text);
        Ok(text)
    }

    /// Returns the trusted relay from which a message came, with what its `Received` fields say.
    fn trusted_relay(&self, text: &Text) -> Option<Relay> {
        let header = text.pieces().next().filter(|_| self.is_filtered())?;
        self.inbound.spam_filter.relay(self.remote, header)
    }

    /// [`Pipeline::resolve`] for a transaction that goes on.
    pub(crate) async fn resolve_early(&self, transaction: &Transaction) -> Result<Recipients, Reply> {
        self.resolve(transaction.routes.clone()).await
    }

    /// Pairs each recipient with its route from RCPT, and finds whose filter policy applies.
    ///
    /// # Errors
    /// A temporary failure if the lists behind the recipients have grown far beyond [`TARGETS_MAX`] since
    /// RCPT. The client's retry is then divided.
    pub(crate) async fn resolve(&self, known: Vec<(ForwardPath, Route)>) -> Result<Recipients, Reply> {
        if self.envelope.recipients.len() > BRIEF_RECIPIENTS_MAX {
            offload().await;
        }
        let mut known = known.into_iter();
        let relay = self.client.identity.is_some();
        let mut routes = Vec::with_capacity(self.envelope.recipients.len());
        let mut targets = 0_usize;
        for recipient in &self.envelope.recipients {
            let path = &recipient.path;
            self.inbound.acceptor.meter_recipient(path).await;
            let known = known.next().filter(|(of, _)| of == path).map(|(_, route)| route);
            let route = self.inbound.acceptor.refresh(known, path, relay);
            targets = targets.saturating_add(route.width());
            if targets > 2 * TARGETS_MAX {
                return Err(replies::temporary());
            }
            routes.push(route);
        }
        Ok(self.with_policy_owners(routes))
    }

    fn with_policy_owners(&self, routes: Vec<Route>) -> Recipients {
        let paths = || self.envelope.recipients.iter().map(|recipient| &recipient.path);
        let nobody = Targets::default();
        let for_filter = |(path, route): (&ForwardPath, &Route)| {
            self.inbound.spam_filter.resolved_recipient(path, route.targets.as_ref().unwrap_or(&nobody))
        };
        let resolved: Vec<_> = if self.may_be_filtered() || self.has_milters() {
            paths().zip(&routes).map(for_filter).collect()
        } else {
            Vec::new()
        };
        let counts = |to: &&ResolvedRecipient| !(to.accounts.is_empty() && self.is_exempt(to.owner));
        let mut accounts: Vec<u64> =
            resolved.iter().filter(counts).flat_map(ResolvedRecipient::counted).collect();
        accounts.retain(|account| !self.is_exempt(PolicyOwner::Account(AccountId(*account))));
        accounts.sort_unstable();
        accounts.dedup();
        Recipients { addresses: paths().map(ToString::to_string).collect(), routes, resolved, accounts }
    }

    /// Runs the filter's checks, once for all recipients. `None` if the message is not filtered.
    ///
    /// # Errors
    /// The reply to a submission that contains a virus, or cannot be scanned.
    pub(crate) async fn scan(
        &self,
        content: &mut Content,
        recipients: &Recipients,
    ) -> Result<Option<Box<ScanResult>>, Reply> {
        if !self.may_be_filtered() {
            return Ok(None);
        }
        let spam_filter = &self.inbound.spam_filter;
        if self.client.identity.is_some() {
            if spam_filter.is_available("antivirus")
                && let Some(why) =
                    spam_filter.scan_submitted(&self.caller(), &self.unfiltered(content)).await?
            {
                self.unscanned.get_or_init(|| why);
            }
            if recipients.accounts.is_empty() && recipients.resolved.iter().all(|to| self.is_exempt(to.owner))
            {
                return Ok(None);
            }
            return self.scan_submission(content, recipients, recipients.accounts.clone()).await.map(Some);
        }
        if self.kind == Kind::Mx {
            spam_filter.count_client(self.remote.to_canonical());
        }
        match content {
            Content::Memory(text) => {
                Ok(Some(self.scan_text(text, recipients, recipients.accounts.clone(), true).await))
            }
            Content::Spooled(blob, prefix) => {
                let mut scan = prefix.as_mut().and_then(|prefix| prefix.scan.take());
                if let Some(scan) = &mut scan {
                    spam_filter
                        .rescan(scan, &self.caller(), (&recipients.addresses, &recipients.accounts), blob)
                        .await;
                }
                Ok(scan)
            }
        }
    }

    /// Runs the filter's checks on a complete submission, for the sake of `accounts`.
    pub(crate) fn scan_submission<'a>(
        &'a self,
        content: &'a Content,
        recipients: &'a Recipients,
        accounts: Vec<u64>,
    ) -> BoxFuture<'a, Result<Box<ScanResult>, Reply>> {
        Box::pin(async move {
            let mut scan = match content {
                Content::Memory(text) => self.scan_text(text, recipients, accounts, true).await,
                Content::Spooled(blob, prefix) => {
                    let text = prefix.as_deref().ok_or_else(replies::temporary)?.read_beginning(blob).await?;
                    let mut scan = self.scan_text(&text, recipients, accounts, false).await;
                    self.inbound
                        .spam_filter
                        .rescan(
                            &mut scan,
                            &self.caller(),
                            (&recipients.addresses, &recipients.accounts),
                            blob,
                        )
                        .await;
                    scan
                }
            };
            scan.unscanned = self.unscanned.get().copied();
            // The milters have already run if only delivery finds that a scan is needed.
            scan.results.extend(self.milter_results.get().into_iter().flatten().cloned());
            Ok(scan)
        })
    }

    /// Scans a message in memory, or the beginning of a large one. `accounts` count as its recipients.
    pub(crate) async fn scan_text(
        &self,
        text: &Text,
        recipients: &Recipients,
        accounts: Vec<u64>,
        is_whole: bool,
    ) -> Box<ScanResult> {
        let relay = self.trusted_relay(text);
        let caller = self.caller().behind(relay.as_ref());
        let input = ScanInput {
            client: caller.client.to_canonical(),
            hello: caller.hello.to_owned(),
            relay,
            sender: self.envelope.reverse_path.to_string(),
            recipients: recipients.addresses.clone(),
            accounts,
            submitter: self.client.identity.as_ref().map(|identity| identity.account),
            pieces: text.pieces().cloned().collect(),
            signed_header: text.signed_header.clone(),
            is_whole,
        };
        self.inbound.spam_filter.scan_message(input).await
    }

    /// Groups the recipients by disposition. Rejects the message if the virus scan failed, if
    /// greylisting waited for a signature that it lacks, or if all policies reject it.
    fn decide(
        &self,
        scan: Option<&ScanResult>,
        recipients: &Recipients,
        greylist: MailTransaction,
    ) -> Result<Vec<Group>, Reply> {
        let groups = scan.map(|scan| self.apply_policies(scan, recipients)).transpose()?;
        let authenticated = scan.and_then(ScanResult::sender_name);
        self.inbound.spam_filter.finish_greylisting(&self.caller(), greylist, authenticated.as_deref())?;
        if let Some((scan, groups)) = scan.zip(groups.as_deref()) {
            self.reject(scan, groups, recipients)?;
        }
        Ok(groups.unwrap_or_default())
    }

    pub(crate) fn apply_policies(
        &self,
        scan: &ScanResult,
        recipients: &Recipients,
    ) -> Result<Vec<Group>, Reply> {
        let spam_filter = &self.inbound.spam_filter;
        let sender = self.envelope.reverse_path.to_string();
        let groups = spam_filter.decide(scan, &sender, &recipients.addresses, &recipients.resolved);
        spam_filter.check_virus_scan(&self.caller(), scan, &groups)?;
        Ok(groups)
    }

    /// Records a message that the client will retry, or that it has retried with success.
    async fn note_attempt(
        &self,
        key: Fingerprint,
        content: &Content,
        earlier: Option<Attempt>,
        recipients: &Recipients,
        delivered: &Delivered,
    ) {
        match (delivered.outcomes.iter().find(|outcome| !outcome.is_done()), earlier) {
            (Some(Outcome::Failed(problem)), earlier) if problem.is_transient() => {
                let outcomes = recipients.addresses.iter().zip(delivered.received());
                self.inbound.retries.deferred(key, content, (self.id.0, earlier), outcomes.collect()).await;
            }
            (None, Some(earlier)) => {
                self.inbound.retries.accepted(key, earlier, &recipients.addresses).await;
            }
            _ => {}
        }
    }

    /// With one reply for all recipients, a failure of any makes the client retry the whole message.
    fn reply(&self, delivered: &Delivered) -> Vec<Reply> {
        let reply = |outcome: &Outcome| match outcome {
            Outcome::Done | Outcome::Sieve(_) => Reply::accepted(self.queue_id),
            Outcome::Failed(problem) => replies::of_problem(problem),
        };
        if self.kind == Kind::Lmtp {
            return delivered.outcomes.iter().map(reply).collect();
        }
        let failed = delivered.outcomes.iter().find(|outcome| !outcome.is_done());
        vec![reply(failed.unwrap_or(&Outcome::Done))]
    }

    /// Whether the message is a submission that is not filtered for `owner`.
    pub(crate) fn is_exempt(&self, owner: PolicyOwner) -> bool {
        self.client.identity.as_ref().is_some_and(|identity| {
            let sender = self.envelope.reverse_path.to_string();
            self.inbound.spam_filter.is_exempt(Some(identity.account), &sender, owner)
        })
    }

    /// Whether any copy of the message can be filtered.
    pub(crate) fn may_be_filtered(&self) -> bool {
        self.is_filtered() || (self.client.identity.is_some() && self.inbound.spam_filter.settings().enabled)
    }

    /// Whether the message comes from outside, and all of its copies are filtered.
    pub(crate) fn is_filtered(&self) -> bool {
        let filter = self.inbound.spam_filter.settings();
        filter.enabled
            && self.client.identity.is_none()
            && (self.kind == Kind::Mx || (self.kind == Kind::Lmtp && filter.lmtp))
    }

    /// Like [`Pipeline::caller`], with the client behind a trusted relay in place of that relay.
    pub(crate) fn original_caller<'a>(&'a self, scan: Option<&'a ScanResult>) -> Caller<'a> {
        self.caller().behind(scan.and_then(|scan| scan.relay.as_ref()))
    }

    pub(crate) fn caller(&self) -> Caller<'_> {
        let hello = &self.client.hello;
        let sender = &self.envelope.reverse_path;
        Caller { client: self.remote, hello, sender, refusal: &self.refusal }
    }
}
