//! A message with what the filters make of it: one body for all recipients for whom the same is done.

use super::SmtpService;
use super::large::Header;
use super::message::Head;
use crate::engine::now_ms;
use crate::filter::{Arrival, Caller, Group, Judged, Leads, Treatment, count_finding, count_verdict};
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_delivery::queue::ItemId;
use estafette_delivery::{Accepted, Incoming, Outcome, Place, Problem};
use estafette_filter::memory::{self, Copy, DomainNote, Note, Trace};
use estafette_filter::verdict::Class;
use estafette_raft::NewBody;
use estafette_smtp::Reply;
use estafette_smtp::server::Peer as Client;
use estafette_types::{AccountId, Envelope, ForwardPath};
use std::collections::HashSet;
use std::sync::Arc;

/// Of the reason that a marked message begins with.
const BECAUSE_MAX_CHARS: usize = 200;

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
    /// Of a message that is written while it comes.
    header: Option<Header>,
}

/// What goes to some of the recipients.
struct Parcel {
    /// `None`: to all, as it came.
    group: Option<Group>,
    content: Content,
}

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
        self.remove_forged(&mut text);
        let mut sorted = Sorted {
            parcels: Vec::new(),
            judged: None,
            accounts: Vec::new(),
            leads: Vec::new(),
            addresses: self.envelope.recipients.iter().map(|recipient| recipient.path.to_string()).collect(),
            sender: self.envelope.reverse_path.to_string(),
            header: None,
        };
        if !self.is_filtered {
            let content = Content::Pieces(text.under(self.fields(id)));
            sorted.parcels.push(Parcel { group: None, content });
            return Ok(sorted);
        }
        sorted.leads =
            self.envelope.recipients.iter().map(|recipient| self.leads_of(&recipient.path)).collect();
        sorted.accounts = sorted.leads.iter().flat_map(Leads::counted).collect();
        sorted.accounts.sort_unstable();
        sorted.accounts.dedup();
        let arrival = Arrival {
            client: self.peer.remote.ip().to_canonical(),
            hello: self.client.hello.clone(),
            sender: sorted.sender.clone(),
            recipients: sorted.addresses.clone(),
            accounts: sorted.accounts.clone(),
            pieces: text.pieces().cloned().collect(),
            is_whole,
        };
        let judged = self.engine.judge_message(arrival).await;
        let groups = self.groups(&judged, &sorted, id)?;
        if is_whole {
            sorted.parcels =
                groups.into_iter().map(|group| self.parcel(text.clone(), &judged, group, id)).collect();
        } else {
            let (header, pieces) = self.begin_large(&text, &judged, &groups, id);
            sorted.parcels.push(Parcel { group: None, content: Content::Pieces(pieces) });
            sorted.header = Some(header);
        }
        sorted.judged = Some(judged);
        Ok(sorted)
    }

    /// A message that is all there, as a group gets it.
    fn parcel(&self, mut text: Text, judged: &Judged, group: Group, id: &str) -> Parcel {
        if group.treatment == Treatment::Tag {
            let filter = &self.engine.config.filter;
            text.tag_subject(&filter.tag);
            if !filter.tag_text.is_empty() {
                let because: String = group.verdict.because.chars().take(BECAUSE_MAX_CHARS).collect();
                let because = because.replace(char::is_control, " ");
                text.put_before(&format!("{}\r\n\r\n({because})", filter.tag_text), id);
            }
        }
        let fields = self.fields(id).into_iter().chain([self.fields_of(judged, &group, true, id)]);
        Parcel { group: Some(group), content: Content::Pieces(text.under(fields)) }
    }

    /// All of a large message is there: now is judged what needs all of it.
    pub(super) async fn staged(&self, mut sorted: Sorted, body: NewBody, id: &str) -> Result<Sorted, Reply> {
        let Some((mut judged, header)) = sorted.judged.take().zip(sorted.header.take()) else {
            return Ok(Sorted {
                parcels: vec![Parcel { group: None, content: Content::Whole(body) }],
                ..sorted
            });
        };
        self.engine.judge_whole(&mut judged, &self.caller(id), &sorted.addresses, &body).await;
        let groups = self.groups(&judged, &sorted, id)?;
        let bodies = self.bodies_for(&groups, (header, body), &judged, id).await?;
        let parcel = |(group, body)| Parcel { group: Some(group), content: Content::Whole(body) };
        Ok(Sorted {
            parcels: groups.into_iter().zip(bodies).map(parcel).collect(),
            judged: Some(judged),
            ..sorted
        })
    }

    /// Recipients by what is done for them, if the message is taken.
    fn groups(&self, judged: &Judged, sorted: &Sorted, id: &str) -> Result<Vec<Group>, Reply> {
        let groups = self.engine.treat(judged, &sorted.sender, &sorted.addresses, &sorted.leads);
        self.engine.admit_unscanned(&self.caller(id), &sorted.addresses, judged, &groups)?;
        Ok(groups)
    }

    fn caller<'a>(&'a self, trace: &'a str) -> Caller<'a> {
        let (hello, sender) = (&self.client.hello, &self.envelope.reverse_path);
        Caller { client: self.peer.remote.ip(), hello, sender, trace }
    }

    fn leads_of(&self, path: &ForwardPath) -> Leads {
        self.engine.leads_of(path, &self.acceptor.route(path, false).unwrap_or_default())
    }
}

impl Sorted {
    /// The domain that is proved to have sent it.
    pub(super) fn proved(&self) -> Option<&str> {
        self.judged.as_ref()?.proved.as_deref()
    }

    /// The first part of a message that is written while it comes.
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
        let Sorted { parcels, judged, accounts, leads, addresses, sender, .. } = sorted;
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
            let own = judged.as_deref().and_then(|judged| group.own_finding(judged));
            for (place, leads) in places.into_iter().filter_map(|place| Some((place, leads.get(place)?))) {
                let done = match outcomes.get(place) {
                    Some(Outcome::Done) => group.treatment.done(leads).to_owned(),
                    Some(Outcome::Sorted(done)) => done.clone(),
                    Some(Outcome::Failed(problem)) => {
                        format!("not taken: {}", crate::replies::of_problem(problem).text)
                    }
                    None => continue,
                };
                let address = addresses.get(place).cloned().unwrap_or_default();
                let (accounts, own) = (leads.accounts.clone(), own.cloned());
                told.push(memory::Outcome { address, accounts, own, verdict: group.verdict.clone(), done });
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
            let as_good = recipients.iter().filter(|recipient| recipient.verdict.class == Class::Good);
            let as_good: HashSet<u64> =
                as_good.flat_map(|recipient| &recipient.accounts).chain(&also).copied().collect();
            // What was treated as spam at once lies where it belongs.
            let stays = |account: &u64| {
                !as_good.contains(account) || self.engine.would_keep(&judged, &sender, AccountId(*account))
            };
            let stays_with: Vec<u64> = accounts.iter().chain(&also).copied().filter(stays).collect();
            for (of, is_suspect) in judged.take_firsts() {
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
