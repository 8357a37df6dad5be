//! Plans the copies for old servers, and delivers those whose recipients have moved here (decision 119).
//!
//! Invariants:
//! - A copy passes the filter before it is queued. One for the quarantine stays here.
//! - An account gets one copy, although its old server cannot recognize the variants of a message.
//! - The rules of an account run on the server that stores its copy, and never on both.
//! - Only an authenticated sender gets a DSN, and only for ham to the address that it has named.

use super::filtering::Reception;
use super::quota::{Waiting, is_postmaster};
use super::routes::{Route, Start};
use super::{Acceptor, Incoming, Job, Place, Problem, Source};
use crate::plan::{self, Mailbox, Owners, Plan};
use crate::{LogDetails, SieveFacts, loops};
use estafette_directory::{AccountHome, Directory};
use estafette_mailstore::{Author, Charge, NewRecipient};
use estafette_queue::{Entry, EntryId, EntryKey, Forwarder, LocalAction, RelayedCopy};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, DsnNotify, Envelope, ForwardPath, Recipient, ShardId};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// Describes the copy for the address `to`, or for its `mailbox` if an account has the address.
fn copy_for(to: Address, mailbox: Option<&Mailbox>, incoming: &Incoming) -> RelayedCopy {
    let own = mailbox.and_then(|mailbox| mailbox.filtered.as_deref());
    let place = own.map_or(&incoming.place, |own| &own.place);
    let is_silent = *place != Place::Inbox || mailbox.is_some_and(|mailbox| mailbox.is_bcc);
    RelayedCopy {
        to,
        notify: is_silent.then_some(DsnNotify::Never),
        spam_target: (*place != Place::Inbox).then(|| place.target()),
        spam_percent: own.map_or(incoming.sieve.spam_percent, |own| own.spam_percent),
        is_virus_free: incoming.sieve.is_virus_free,
        may_auto_reply: incoming.may_auto_reply && !is_silent,
        may_forward: own.map_or(incoming.may_forward, |own| own.may_forward),
    }
}

/// Makes `new` the recipient of a copy. `is_named` says whether the sender has addressed it.
fn attach(new: &mut NewRecipient, mut copy: RelayedCopy, is_named: bool, reception: &Reception<'_>) {
    let is_reported = is_named && copy.notify.is_none();
    if is_reported || new.notify == Some(DsnNotify::Never) {
        copy.notify = new.notify;
    }
    if !(is_reported && reception.is_sender_authenticated) {
        new.notify = Some(DsnNotify::Never);
    }
    new.local_action = Some(LocalAction::Relay(Box::new(copy)));
}

/// Removes the copies for the addresses in `earlier`, which the old server has had already. A recipient
/// without another target is deferred, so that its mail survives until the loop is repaired.
fn break_loops(earlier: &[Address], plan: &mut Plan) {
    let is_loop = |new: &NewRecipient| match &new.local_action {
        Some(LocalAction::Relay(copy)) => earlier.iter().any(|address| loops::is_same(address, &copy.to)),
        _ => false,
    };
    let mut owners: Owners =
        plan.outside.extract_if(.., |(new, _)| is_loop(new)).flat_map(|(_, of)| of).collect();
    for of_shard in plan.mailboxes.values_mut() {
        let looping = of_shard.extract_if(.., |to| to.relayed.as_deref().is_some_and(is_loop));
        owners.extend(looping.flat_map(|to| to.owners));
    }
    let stored = plan.mailboxes.values().flatten().flat_map(|to| &to.owners);
    let served: HashSet<usize> = stored.chain(plan.outside.iter().flat_map(|(_, of)| of)).copied().collect();
    owners.retain(|owner| !served.contains(owner));
    plan.settle(&owners, Some(Problem::RelayLoop));
}

/// The forwarder against whose limits a copy for the old server of `to` counts. Only a server that a
/// customer has named has one, because the customer can name anybody's host.
fn charged(directory: &Directory, to: &Address) -> Option<Forwarder> {
    let domain = directory.domain_named(&to.domain)?;
    (!directory.old_server(domain.id)?.by_operator && directory.relays_unknown(domain))
        .then_some(Forwarder { account: None, domain: Some(domain.id) })
}

impl Acceptor {
    /// Completes the copies for old servers in a plan that gets no further targets.
    pub(super) fn plan_relaying(
        &self,
        incoming: &Incoming,
        reception: &Reception<'_>,
        addressees: &[(usize, AccountId)],
        plan: &mut Plan,
    ) {
        if plan.unmoved.is_empty() && plan.relayed.is_empty() {
            return;
        }
        let earlier = loops::relayed_before(self.directory(), &incoming.body);
        for (new, _) in plan.outside.iter_mut().filter(|(new, _)| plan.relayed.contains(&new.address)) {
            let copy = copy_for(new.address.clone(), None, incoming);
            attach(new, copy, true, reception);
        }
        let directory = self.directory().read();
        let domain = |address: &Address| directory.domain_named(&address.domain).map(|domain| domain.id);
        for mailbox in plan.mailboxes.values_mut().flatten() {
            let Some(to) = plan.unmoved.get(&mailbox.account) else { continue };
            let named =
                mailbox.owners.iter().copied().find(|at| addressees.contains(&(*at, mailbox.account)));
            let owner = named.or(mailbox.owners.first().copied()).unwrap_or(0);
            if !mailbox.place(&incoming.place).is_quarantine()
                && let Some(mut new) =
                    plan::queued(mailbox, owner, &incoming.envelope, &incoming.place, &directory)
            {
                let is_named = named.is_some() && domain(&new.address) == domain(to);
                attach(&mut new, copy_for(to.clone(), Some(&*mailbox), incoming), is_named, reception);
                mailbox.relayed = Some(Box::new(new));
            }
        }
        drop(directory);
        break_loops(&earlier, plan);
        if !matches!(incoming.source, Source::Generated { .. }) || incoming.author() != Author::Nobody {
            self.charge_relaying(plan);
        }
    }

    /// Defers a recipient whose copy for the old server would exceed a limit. After DATA, SMTP could only
    /// defer all recipients. Mail for `postmaster` stays here instead (RFC 5321 §4.5.1).
    ///
    /// # Errors
    /// [`Problem::SendingLimit`].
    pub fn limit_relaying(&self, route: Route, path: &ForwardPath) -> Result<Route, Problem> {
        let (Ok(targets), ForwardPath::Address(to)) = (&route.targets, path) else { return Ok(route) };
        let directory = self.directory().read();
        let Some(forwarder) = charged(&directory, to) else { return Ok(route) };
        let mut accounts = targets.mailboxes.iter().filter_map(|one| directory.account(one.account));
        let leaves =
            targets.is_relayed || accounts.any(|one| directory.account_home(one) != AccountHome::Here);
        drop(directory);
        if !leaves || self.limits.exceeding(&[(forwarder, 1)]).is_empty() {
            return Ok(route);
        }
        is_postmaster(path).then(|| self.resolve_from(Start::Here, path, false)).ok_or(Problem::SendingLimit)
    }

    /// Counts the copies for old servers. At a limit, their recipients are deferred.
    fn charge_relaying(&self, plan: &mut Plan) {
        let directory = self.directory().read();
        let mut copies = BTreeMap::<_, (u32, Owners)>::new();
        let unmoved =
            plan.mailboxes.values().flatten().filter_map(|to| Some((to.relayed.as_deref()?, &to.owners)));
        for (new, owners) in plan.outside.iter().map(|(new, owners)| (new, owners)).chain(unmoved) {
            if let Some(LocalAction::Relay(copy)) = &new.local_action
                && let Some(forwarder) = charged(&directory, &copy.to)
                && plan.is_wanted(owners)
            {
                let (count, all) = copies.entry(forwarder).or_default();
                *count = count.saturating_add(1);
                all.extend(owners.iter().copied());
            }
        }
        drop(directory);
        for (forwarder, (count, owners)) in copies {
            let forwarded = BTreeMap::from([(forwarder, count)]);
            match Arc::clone(&self.limits).reserve(&Charge { written: None, forwarded }) {
                Some(reservation) => reservation.confirm(),
                None => plan.settle(&owners, Some(Problem::SendingLimit)),
            }
        }
    }

    /// Removes the mailboxes whose copies go to old servers. A hold on the author stops these copies, but
    /// like other mail for hosted accounts they count against no limit of the author.
    pub(super) fn take_relayed(
        &self,
        job: &Job<'_>,
        reception: &Reception<'_>,
        mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>,
    ) -> Option<Waiting> {
        if !reception.relayed.is_empty() {
            let served: HashSet<&AccountId> = reception.relayed.iter().collect();
            mailboxes.retain(|_, of_shard| {
                of_shard.retain(|to| !served.contains(&to.account));
                !of_shard.is_empty()
            });
        }
        mailboxes.values().flatten().find(|to| to.relayed.is_some())?;
        let mut copies = Vec::new();
        for (shard, of_shard) in mailboxes.iter_mut() {
            copies.extend(of_shard.extract_if(.., |to| to.relayed.is_some()).map(|to| (*shard, to)));
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
        let author = job.options.author.map_or(Author::Nobody, Author::Automatic);
        Some((
            copies,
            estafette_mailstore::Cleared::check(&self.limits, author, BTreeMap::new())
                .unwrap_or_default()
                .clearance,
        ))
    }

    /// Delivers a queued message to its recipient at `index`, who was on another server when the message
    /// arrived. A repetition adds nothing. Returns the problem if delivery fails.
    #[crate::boxed]
    pub async fn redeliver(
        &self,
        key: EntryKey,
        entry: &Entry,
        index: u32,
        body: NewBlob,
    ) -> Option<Problem> {
        let Some(to) = usize::try_from(index).ok().and_then(|index| entry.recipients.get(index)) else {
            return Some(Problem::Unknown);
        };
        let copy = entry.relayed(index);
        let path = ForwardPath::Address(to.address.clone());
        let route = self.resolve_from(to.local.map_or(Start::Address, Start::Account), &path, true);
        // The queue entry reports the success.
        let notify = to.notify.filter(|notify| *notify == DsnNotify::Never);
        let recipients = vec![Recipient { path, notify, original: to.original.clone() }];
        let author = entry.author().map_or(Author::Nobody, Author::Automatic);
        let incoming = Incoming {
            id: key.id.derived("requeued", &[index]),
            source: Source::Requeued { first: EntryId(entry.message), shard: key.shard, author },
            envelope: Envelope {
                body_type: entry.body_type,
                smtputf8: entry.smtputf8,
                require_tls: entry.require_tls,
                ..Envelope::new(entry.reverse_path.clone(), recipients)
            },
            routes: vec![route],
            body,
            submitter: entry.submitter,
            strict_quota: false,
            place: copy.and_then(|copy| copy.spam_target.clone()).map_or(Place::Inbox, Place::Spam),
            reports_to: None,
            charged_to: entry.control.charged_to,
            may_auto_reply: copy.map_or(entry.submitter.is_some(), |copy| copy.may_auto_reply),
            may_forward: copy.is_none_or(|copy| copy.may_forward),
            part: 0,
            // A notice stays one, so that no journal gets its links.
            log: LogDetails { about: entry.control.about, ..LogDetails::default() },
            sieve: SieveFacts {
                spam_percent: copy.and_then(|copy| copy.spam_percent),
                is_virus_free: copy.is_some_and(|copy| copy.is_virus_free),
                ..SieveFacts::default()
            },
        }
        .caused_by(entry.message);
        // A submission to a foreign address has not passed the filter of any recipient.
        if copy.is_none() && author.account().is_some_and(|id| self.locator.of(id).is_some()) {
            return self.accept(incoming).await.problem();
        }
        let is_sender_authenticated = copy.is_some() && notify.is_none();
        let reception = Reception { is_sender_authenticated, ..Reception::default() };
        self.accept_received(incoming, &reception).await.problem()
    }
}
