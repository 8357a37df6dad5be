//! A message with what the filters make of it: one body for all recipients for whom the same is done.

use super::SmtpService;
use super::message::Head;
use crate::engine::now_ms;
use crate::filter::{
    Arrival, Group, Judged, Leads, PROVED_FIELD, Treatment, Unscanned, count_finding, count_verdict,
};
use bytes::Bytes;
use estafette_delivery::compose::{self, Text};
use estafette_delivery::queue::ItemId;
use estafette_delivery::{Accepted, Incoming, Outcome, Place, Problem};
use estafette_filter::memory::{self, Copy, DomainNote, Note, Trace};
use estafette_filter::network::{Question, Seen, is_said_by};
use estafette_filter::verdict::{Class, status_field};
use estafette_raft::NewBody;
use estafette_smtp::Reply;
use estafette_smtp::server::Peer as Client;
use estafette_types::{AccountId, Envelope, ForwardPath};
use std::collections::HashSet;
use std::sync::Arc;

/// Fields that only this server adds to a message.
const OWN_FIELDS: [&str; 11] = [
    PROVED_FIELD,
    "X-Spam-Status",
    "X-Spam-Flag",
    "X-Virus-Status",
    "X-Envelope-From",
    "X-Envelope-To",
    "X-Client-Address",
    "X-Client-Hello",
    "X-Allowed-Because",
    "X-Trace",
    "Return-Path",
];

/// Of the reason that a marked message begins with.
const BECAUSE_MAX_CHARS: usize = 200;

/// The fields of this server are seldom longer.
const FIELDS_USUAL_BYTES: usize = 1024;

/// A message on its way to its recipients.
pub(super) struct Sorted {
    parcels: Vec<Parcel>,
    judged: Option<Box<Judged>>,
    /// Who counts as having got it: [`Leads::counted`].
    accounts: Vec<u64>,
    /// Where each leads to.
    leads: Vec<Leads>,
    addresses: Vec<String>,
    sender: String,
    /// Of a message that is written while it comes: whether its subject has the tag of spam.
    is_tagged: Option<bool>,
}

/// What goes to some of the recipients.
struct Parcel {
    /// `None`: to all, as it came.
    group: Option<Group>,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Pieces(Vec<Bytes>),
    Whole(NewBody),
}

/// The name of a message in the log, its size, and who brought it.
type Facts<'a> = (&'a str, u64, &'a Client);

impl Head<'_> {
    /// Has the filters judge a message, and adds the fields of this server. `is_whole`: there is no more of it.
    pub(super) async fn sorted(&self, mut text: Text, id: &str, is_whole: bool) -> Result<Sorted, Reply> {
        self.checked(&mut text, id)?;
        let mut sorted = Sorted {
            parcels: Vec::new(),
            judged: None,
            accounts: Vec::new(),
            leads: Vec::new(),
            addresses: self.envelope.recipients.iter().map(|recipient| recipient.path.to_string()).collect(),
            sender: self.envelope.reverse_path.to_string(),
            is_tagged: None,
        };
        if !self.is_filtered {
            let content = Content::Pieces(text.under(self.fields(id)));
            sorted.parcels.push(Parcel { group: None, content });
            return Ok(sorted);
        }
        text.remove_fields(|field| {
            OWN_FIELDS.iter().any(|own| field.is(own))
                || (field.is("Authentication-Results") && is_said_by(field.value(), &self.engine.hostname))
        });
        sorted.leads =
            self.envelope.recipients.iter().map(|recipient| self.leads_of(&recipient.path)).collect();
        sorted.accounts = sorted.leads.iter().flat_map(Leads::counted).collect();
        sorted.accounts.sort_unstable();
        sorted.accounts.dedup();
        let arrival = Arrival {
            client: self.peer.remote.ip().to_canonical(),
            hello: &self.client.hello,
            sender: &sorted.sender,
            recipients: &sorted.addresses,
            accounts: &sorted.accounts,
            pieces: text.pieces().cloned().collect(),
            is_whole,
        };
        let judged = Box::pin(self.engine.judge_message(&arrival)).await;
        self.may_pass(&judged)?;
        let groups = self.engine.treat(&judged, &sorted.sender, &sorted.leads);
        // All get one body of a large message: whoever wants no tag is not to see that of another.
        let may_tag = is_whole || groups.len() == 1;
        if !is_whole {
            sorted.is_tagged = Some(may_tag && groups.iter().any(|group| group.treatment == Treatment::Tag));
        }
        for group in groups {
            let mut text = text.clone();
            if group.treatment == Treatment::Tag && may_tag {
                let filter = &self.engine.config.filter;
                text.tag_subject(&filter.tag);
                // Nothing can be put around what is still to come.
                if is_whole && !filter.tag_text.is_empty() {
                    let because: String = group.verdict.because.chars().take(BECAUSE_MAX_CHARS).collect();
                    let because = because.replace(char::is_control, " ");
                    text.put_before(&format!("{}\r\n\r\n({because})", filter.tag_text), id);
                }
            }
            let fields = self.fields(id).into_iter().chain([self.fields_of(&judged, &group, &sorted, id)]);
            let content = Content::Pieces(text.under(fields));
            sorted.parcels.push(Parcel { group: Some(group), content });
        }
        sorted.judged = Some(Box::new(judged));
        Ok(sorted)
    }

    /// All of a large message is there: now is judged what needs all of it.
    pub(super) async fn staged(&self, mut sorted: Sorted, body: NewBody) -> Result<Sorted, Reply> {
        let client = self.peer.remote.ip().to_canonical();
        let (hello, sender) = (self.client.hello.as_str(), sorted.sender.as_str());
        let by = Question { client, hello, sender, message: Seen::Beginning, links: &[] };
        if let Some(judged) = sorted.judged.as_deref_mut()
            && self.engine.judge_whole(judged, by, &body).await
        {
            self.may_pass(judged)?;
            let groups = self.engine.treat(judged, &sorted.sender, &sorted.leads).into_iter();
            let parcel = |group| Parcel { group: Some(group), content: Content::Whole(body.clone()) };
            sorted.parcels = groups.map(parcel).collect();
        }
        sorted.parcels.iter_mut().for_each(|parcel| parcel.content = Content::Whole(body.clone()));
        Ok(sorted)
    }

    /// Whether a message is taken that could not be scanned.
    fn may_pass(&self, judged: &Judged) -> Result<(), Reply> {
        let Some(why) = judged.unscanned.filter(|_| self.engine.config.filter.antivirus_defer) else {
            return Ok(());
        };
        judged.findings.iter().for_each(count_finding);
        Err(match why {
            Unscanned::NoAnswer => {
                Reply::new(451, (4, 7, 1), "temporary failure: the message cannot be scanned for viruses now")
            }
            Unscanned::TooLarge => {
                Reply::new(552, (5, 3, 4), "the message is too large to be scanned for viruses")
            }
        })
    }

    fn leads_of(&self, path: &ForwardPath) -> Leads {
        self.engine.leads_of(path, &self.acceptor.route(path, false).unwrap_or_default())
    }

    /// SPEC M-6.
    fn fields_of(&self, judged: &Judged, group: &Group, sorted: &Sorted, id: &str) -> Bytes {
        let mut fields = Vec::with_capacity(FIELDS_USUAL_BYTES);
        let mut add = |name, text: &str| compose::add_field(&mut fields, name, text);
        if let Some(results) = &judged.results {
            add("Authentication-Results", results);
        }
        add("X-Spam-Status", &status_field(&group.findings, &group.terms, &group.verdict));
        if group.verdict.class != Class::Good {
            add("X-Spam-Flag", "YES");
        }
        match judged.unscanned {
            Some(Unscanned::NoAnswer) => add("X-Virus-Status", "not scanned: the scanner did not answer"),
            Some(Unscanned::TooLarge) => add("X-Virus-Status", "not scanned to its end: it is too large"),
            None => {}
        }
        if let Some(domain) = &judged.proved {
            add(PROVED_FIELD, domain);
        }
        if group.verdict.class == Class::Good && group.verdict.decided_by.is_some() {
            add("X-Allowed-Because", &group.verdict.because);
        }
        add("X-Envelope-From", &format!("<{}>", sorted.sender));
        // Several recipients are not told of each other.
        if let [only] = sorted.addresses.as_slice() {
            add("X-Envelope-To", &format!("<{only}>"));
        }
        add("X-Client-Address", &self.peer.remote.ip().to_canonical().to_string());
        add("X-Client-Hello", &self.client.hello);
        add("X-Trace", id);
        fields.into()
    }
}

impl Sorted {
    /// The domain that is proved to have sent it.
    pub(super) fn proved(&self) -> Option<&str> {
        self.judged.as_ref()?.proved.as_deref()
    }

    /// The first part of a message that is written while it comes: one body for all, whatever is done with it.
    pub(super) fn begin_staged(&mut self) -> Vec<Bytes> {
        let first = self
            .parcels
            .first_mut()
            .map(|parcel| std::mem::replace(&mut parcel.content, Content::Pieces(Vec::new())));
        match first {
            Some(Content::Pieces(pieces)) => pieces,
            _ => Vec::new(),
        }
    }
}

/// What rules did with mail that has no trace, for it was not filtered.
fn log_sorted(message: &str, addresses: &[String], outcomes: &[Outcome]) {
    for (to, outcome) in addresses.iter().zip(outcomes) {
        if let Outcome::Sorted(done) = outcome {
            tracing::info!(message, %to, "{done}");
        }
    }
}

impl SmtpService {
    /// Delivers to each group of recipients; one outcome for each recipient, in order.
    pub(super) async fn deliver_sorted(
        &self,
        sorted: Sorted,
        envelope: &Envelope,
        submitter: Option<AccountId>,
        has_own_answers: bool,
        facts: Facts<'_>,
    ) -> Vec<Outcome> {
        let Sorted { parcels, judged, accounts, leads, addresses, sender, is_tagged } = sorted;
        let mut message = [0; 16];
        if getrandom::fill(&mut message).is_err() {
            let problem = Problem::Fault(Arc::new(estafette_delivery::Error::Random));
            return vec![Outcome::Failed(problem); envelope.recipients.len()];
        }
        let mut outcomes = vec![Outcome::Done; envelope.recipients.len()];
        let (mut told, mut also) = (Vec::new(), Vec::new());
        let strict_quota = has_own_answers || envelope.recipients.len() == 1;
        for (part, Parcel { group, content }) in (0..).zip(parcels) {
            let places = group
                .as_ref()
                .map_or_else(|| (0..outcomes.len()).collect(), |group| group.recipients.clone());
            let recipients =
                places.iter().filter_map(|place| envelope.recipients.get(*place).cloned()).collect();
            if group.as_ref().is_none_or(|group| group.treatment != Treatment::Delete) {
                let body = match content {
                    Content::Pieces(pieces) => NewBody::of(pieces),
                    Content::Whole(body) => body,
                };
                let place = group.as_ref().map_or(Place::Inbox, |group| group.treatment.place());
                let envelope = Envelope { recipients, ..envelope.clone() };
                let may_answer = judged.as_deref().is_none_or(|judged| !judged.is_forged);
                let may_spread = group.as_ref().is_none_or(|group| group.may_spread);
                let incoming =
                    Incoming { envelope, body, submitter, strict_quota, place, may_answer, may_spread, part };
                let Accepted { outcomes: done, also: others } =
                    self.acceptor.accept_as(ItemId(message), incoming).await;
                also.extend(others.iter().map(|account| account.0));
                for (place, outcome) in places.iter().zip(done) {
                    if let Some(kept) = outcomes.get_mut(*place) {
                        *kept = outcome;
                    }
                }
            }
            let Some(group) = group else {
                log_sorted(facts.0, &addresses, &outcomes);
                continue;
            };
            if let Some(judged) = judged.as_deref().filter(|_| group.may_be_released()) {
                let is_kept = |place: &&usize| outcomes.get(**place).is_some_and(Outcome::is_done);
                let mut kept = places.iter().filter(is_kept);
                let kept = kept
                    .find_map(|place| Some((leads.get(*place)?.sole()?, addresses.get(*place)?.as_str())));
                kept.into_iter().for_each(|kept| self.engine.offer_release(judged, &sender, kept, facts.0));
            }
            for place in places {
                let done = match outcomes.get(place) {
                    Some(Outcome::Done) => group.treatment.done(is_tagged).to_owned(),
                    Some(Outcome::Sorted(done)) => done.clone(),
                    Some(Outcome::Failed(problem)) => {
                        format!("not taken: {}", crate::replies::of_problem(problem).text)
                    }
                    None => continue,
                };
                let address = addresses.get(place).cloned().unwrap_or_default();
                let accounts = leads.get(place).map(|leads| leads.accounts.clone()).unwrap_or_default();
                told.push(memory::Outcome { address, accounts, verdict: group.verdict.clone(), done });
            }
        }
        if let Some(judged) = judged {
            let is_taken = outcomes.iter().any(Outcome::is_done);
            also.retain(|account| !accounts.contains(account));
            let accounts = accounts.into_iter().filter(|_| is_taken).collect();
            self.tell(*judged, (accounts, also), message, (sender, told), facts);
        }
        outcomes
    }

    /// Tells the other nodes what came, and what was done with it.
    fn tell(
        &self,
        mut judged: Judged,
        (accounts, also): (Vec<u64>, Vec<u64>),
        message: [u8; 16],
        (sender, recipients): (String, Vec<memory::Outcome>),
        (id, size, client): Facts<'_>,
    ) {
        let mut notes = Vec::new();
        judged.findings.iter().for_each(count_finding);
        recipients.iter().for_each(|recipient| count_verdict(&recipient.verdict));
        let is_good = recipients.iter().all(|recipient| recipient.verdict.class == Class::Good);
        if let Some(domain) = judged.proved.clone().filter(|_| is_good && !accounts.is_empty()) {
            notes.push(Note::Domain(DomainNote { domain, good: 1, complained: None }));
        }
        if !accounts.is_empty() {
            let is_suspect = judged.is_suspect;
            let as_good = recipients.iter().filter(|recipient| recipient.verdict.class == Class::Good);
            let as_good: HashSet<u64> =
                as_good.flat_map(|recipient| &recipient.accounts).chain(&also).copied().collect();
            // What was treated as spam at once lies where it belongs.
            let stays = |account: &u64| {
                !as_good.contains(account) || self.engine.would_keep(&judged, &sender, AccountId(*account))
            };
            let stays_with: Vec<u64> = accounts.iter().chain(&also).copied().filter(stays).collect();
            for of in std::mem::take(&mut judged.firsts) {
                let (accounts, also, stays_with) = (accounts.clone(), also.clone(), stays_with.clone());
                notes.push(Note::Came(Copy { of, accounts, message, is_suspect, also, stays_with }));
            }
        }
        let trace = Trace {
            id: id.to_owned(),
            time_ms: now_ms(),
            node: self.engine.cluster.id().0,
            client: format!("{} ({})", self.peer.remote.ip().to_canonical(), client.hello),
            sender,
            subject: judged.subject,
            message_id: judged.message_id,
            size,
            delivery: Some(message),
            findings: judged.findings,
            recipients,
        };
        notes.push(Note::Judged { id: trace.id.clone(), trace: trace.encode() });
        self.engine.filters.note_all(notes);
    }
}
