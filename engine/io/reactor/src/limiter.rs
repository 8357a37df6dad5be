//! Limits the number of concurrent sessions, in total and per client address (decision 143).
//!
//! The total covers only this node. The count of an address includes the sessions that other nodes
//! have reported ([`ConnectionLimiter::set_remote_counts`]).
//!
//! Invariants:
//! - Only incoming mail uses the reserve, and it never gives way to a client within the reserve.
//! - A connection gives way only to one that is then admitted, and never while it is
//!   [kept](Standing::Kept).
//! - A few addresses cannot lock out other senders by keeping their transactions alive.

use crate::{Refusal, Revocation, RevocationSignal};
use estafette_types::Current;
use ipnet::Ipv6Net;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// An IPv6 /48 network, which one subscriber often has, counts as this many addresses.
const ADDRESSES_PER_SITE: usize = 4;
/// An [active](Standing::Active) connection counts as younger by this time.
const ACTIVE_BONUS: Duration = Duration::from_secs(60);
/// A sender with this many times the connections of another one gives way to it.
const CROWD_FACTOR: usize = 2;
/// The most connections that have given way and are not closed yet. They hold descriptors beyond the limit.
const LEAVING_MAX: usize = 128;
/// A low limit on open files leaves few spare descriptors. One such connection is therefore allowed for
/// this many sessions, but at least [`LEAVING_MIN`].
const SESSIONS_PER_LEAVING: usize = 8;
const LEAVING_MIN: usize = 16;

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionClass {
    /// A client that is expected to log in.
    Client,
    /// A mail server that delivers by SMTP or LMTP. It may use the reserve.
    IncomingMail,
}

/// How readily a connection gives way to a new one when the limit is reached. Its age counts from
/// the last change of its standing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has no login, and has achieved nothing. The oldest gives way first.
    Anonymous,
    /// A recipient of its mail was accepted, or its last request had a login. It gives way after the
    /// anonymous ones. Incoming mail has a minute for its next step, unless its sender crowds others out.
    Active,
    /// It has a login, or its message is being stored. It never gives way.
    Kept,
}

/// The limits of a [`ConnectionLimiter`].
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// The maximum number of sessions on all listeners together.
    pub sessions: usize,
    /// The maximum number of sessions of one IPv4 address or IPv6 /64 network.
    pub sessions_per_address: usize,
}

/// Counts and limits the sessions of all listeners. Clones share the counts.
///
/// # Examples
/// ```
/// use estafette_reactor::{ConnectionLimiter, ConnectionLimits, Refusal};
///
/// let limits = ConnectionLimits { sessions: 100, sessions_per_address: 1 };
/// let limiter = ConnectionLimiter::new(limits);
/// let client = std::net::IpAddr::from([192, 0, 2, 1]);
///
/// let permit = limiter.acquire(client);
/// assert_eq!(limiter.acquire(client).err(), Some(Refusal::Address));
/// drop(permit);
/// assert!(limiter.acquire(client).is_ok());
/// ```
#[derive(Clone)]
pub struct ConnectionLimiter {
    limits: Current<ConnectionLimits>,
    /// The sessions that only incoming mail can have.
    reserve: usize,
    /// The age below which no connection gives way.
    patience: Duration,
    counts: Arc<Mutex<Counts>>,
}

#[derive(Default)]
struct Counts {
    clients: Class,
    incoming: Class,
    senders: Senders,
    by_address: HashMap<IpAddr, usize>,
    /// The sessions per IPv6 /48 network.
    by_site: HashMap<IpAddr, usize>,
    /// The sessions per address on other nodes.
    remote: HashMap<IpAddr, usize>,
    /// The connections that can be told to give way, by the number of their permit.
    known: HashMap<u64, Known>,
    /// The permits whose connections have given way. They no longer count in their class.
    leaving: HashSet<u64>,
    last_number: u64,
}

/// The connections of one [`ConnectionClass`].
#[derive(Default)]
struct Class {
    sessions: usize,
    /// The rank and the number of those that are not kept, in the order in which they give way.
    line: Line,
}

/// The ranks and the numbers of some connections.
type Line = BTreeSet<(Instant, u64)>;

/// The line of incoming mail, divided by [`sender`].
#[derive(Default)]
struct Senders {
    lines: HashMap<IpAddr, Line>,
    /// The length of each of those lines.
    by_length: BTreeSet<(usize, IpAddr)>,
    /// The number of anonymous connections.
    anonymous: usize,
}

impl Senders {
    /// Adds a connection, or removes it.
    fn update(&mut self, number: u64, known: &Known, is_added: bool) {
        if known.class != ConnectionClass::IncomingMail || known.standing == Standing::Kept {
            return;
        }
        if known.standing == Standing::Anonymous {
            self.anonymous = if is_added { self.anonymous + 1 } else { self.anonymous - 1 };
        }
        let Some(sender) = known.address.map(sender) else { return };
        let line = self.lines.entry(sender).or_default();
        self.by_length.remove(&(line.len(), sender));
        if is_added {
            line.insert((known.rank, number));
        } else {
            line.remove(&(known.rank, number));
        }
        if line.is_empty() {
            self.lines.remove(&sender);
        } else {
            self.by_length.insert((line.len(), sender));
        }
    }

    /// The connections of the sender at an address.
    fn held_by(&self, address: Option<IpAddr>) -> usize {
        address.and_then(|address| self.lines.get(&sender(address))).map_or(0, Line::len)
    }

    /// The first connection of the largest sender, if that has far more than `held` connections.
    fn crowding_out(&self, held: usize) -> Option<&(Instant, u64)> {
        let (_, sender) = self.by_length.last().filter(|(most, _)| *most >= held.max(1) * CROWD_FACTOR)?;
        self.lines.get(sender)?.first()
    }
}

struct Known {
    class: ConnectionClass,
    address: Option<IpAddr>,
    standing: Standing,
    /// When it got its standing, plus the bonus of that standing.
    rank: Instant,
    signal: Arc<RevocationSignal>,
}

impl Counts {
    fn class(&mut self, class: ConnectionClass) -> &mut Class {
        match class {
            ConnectionClass::Client => &mut self.clients,
            ConnectionClass::IncomingMail => &mut self.incoming,
        }
    }

    fn total(&self) -> usize {
        self.clients.sessions + self.incoming.sessions
    }

    fn remember(&mut self, number: u64, known: Known) {
        if known.standing != Standing::Kept {
            self.class(known.class).line.insert((known.rank, number));
        }
        self.senders.update(number, &known, true);
        self.known.insert(number, known);
    }

    fn forget(&mut self, number: u64) -> Option<Known> {
        let known = self.known.remove(&number)?;
        self.class(known.class).line.remove(&(known.rank, number));
        self.senders.update(number, &known, false);
        Some(known)
    }

    fn has_room_for(&self, address: IpAddr, limit: usize) -> bool {
        let count = |counts: &HashMap<IpAddr, usize>, key| counts.get(&key).copied().unwrap_or(0);
        count(&self.by_address, address).saturating_add(count(&self.remote, address)) < limit
            && site(address)
                .is_none_or(|site| count(&self.by_site, site) < limit.saturating_mul(ADDRESSES_PER_SITE))
    }

    fn add_address(&mut self, address: IpAddr) {
        *self.by_address.entry(address).or_default() += 1;
        if let Some(site) = site(address) {
            *self.by_site.entry(site).or_default() += 1;
        }
    }

    fn remove_address(&mut self, address: IpAddr) {
        decrement(&mut self.by_address, address);
        if let Some(site) = site(address) {
            decrement(&mut self.by_site, site);
        }
    }
}

fn decrement(counts: &mut HashMap<IpAddr, usize>, key: IpAddr) {
    if let Some(count @ 2..) = counts.remove(&key) {
        counts.insert(key, count - 1);
    }
}

/// The right to run one session. Dropping the permit releases it.
pub struct ConnectionPermit {
    place: Place,
    class: ConnectionClass,
    /// `None` if the client is not known, or another node counts its address.
    address: Option<IpAddr>,
    sessions_per_address: usize,
}

/// Identifies a connection in its limiter.
#[derive(Clone)]
pub(crate) struct Place {
    counts: Arc<Mutex<Counts>>,
    number: u64,
}

impl fmt::Debug for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Place").field(&self.number).finish()
    }
}

impl Place {
    /// Returns false if the connection has given way or has ended.
    pub(crate) fn set_standing(&self, standing: Standing) -> bool {
        let mut counts = self.counts.lock();
        let Some(mut known) = counts.forget(self.number) else { return false };
        match standing {
            _ if standing == known.standing => {}
            Standing::Active => known.rank = Instant::now() + ACTIVE_BONUS,
            Standing::Anonymous | Standing::Kept => known.rank = Instant::now(),
        }
        known.standing = standing;
        counts.remember(self.number, known);
        true
    }
}

impl ConnectionLimiter {
    /// Creates a limiter without sessions.
    pub fn new(limits: ConnectionLimits) -> ConnectionLimiter {
        ConnectionLimiter {
            limits: Current::new(limits),
            reserve: 0,
            patience: Duration::ZERO,
            counts: Arc::default(),
        }
    }

    /// Keeps this many sessions for [incoming mail](ConnectionClass::IncomingMail).
    pub fn with_reserve(self, reserve: usize) -> ConnectionLimiter {
        ConnectionLimiter { reserve, ..self }
    }

    /// Lets an anonymous connection give way only after this time. It suits a listener whose new
    /// connections can wait.
    pub fn with_patience(self, patience: Duration) -> ConnectionLimiter {
        ConnectionLimiter { patience, ..self }
    }

    /// Acquires a permit for a client at `address`.
    ///
    /// # Errors
    /// The [`Refusal`] that names the exceeded limit.
    pub fn acquire(&self, address: IpAddr) -> Result<ConnectionPermit, Refusal> {
        self.acquire_as(ConnectionClass::Client, Some(address))
    }

    /// Acquires a permit for an injected session, which counts only towards the total.
    ///
    /// # Errors
    /// [`Refusal::Full`] if the session limit is reached.
    pub fn acquire_injected(&self) -> Result<ConnectionPermit, Refusal> {
        self.acquire_as(ConnectionClass::Client, None)
    }

    /// Acquires a permit for a connection, which counts towards `address` if there is one. At the limit
    /// on all sessions, another connection gives way if its [`Standing`] allows that.
    ///
    /// # Errors
    /// The [`Refusal`] that names the exceeded limit.
    pub fn acquire_as(
        &self,
        class: ConnectionClass,
        address: Option<IpAddr>,
    ) -> Result<ConnectionPermit, Refusal> {
        let ConnectionLimits { sessions, sessions_per_address } = self.limits();
        let address = address.map(network);
        let mut counts = self.counts.lock();
        if address.is_some_and(|address| !counts.has_room_for(address, sessions_per_address)) {
            return Err(Refusal::Address);
        }
        let mut displaced = None;
        if counts.total() >= sessions || self.is_at_reserve(&counts, class) {
            let number = self.next_to_give_way(&counts, class, address).ok_or(Refusal::Full)?;
            let known = counts.forget(number).ok_or(Refusal::Full)?;
            counts.class(known.class).sessions -= 1;
            counts.leaving.insert(number);
            displaced = Some(known.signal);
        }
        counts.class(class).sessions += 1;
        if let Some(address) = address {
            counts.add_address(address);
        }
        counts.last_number += 1;
        let place = Place { counts: Arc::clone(&self.counts), number: counts.last_number };
        drop(counts);
        if let Some(signal) = displaced {
            signal.raise(Revocation::ServerFull);
            metrics::counter!("estafette_connections_displaced_total").increment(1);
        }
        Ok(ConnectionPermit { place, class, address, sessions_per_address })
    }

    /// Whether one more connection of this class would take from the reserve of incoming mail.
    fn is_at_reserve(&self, counts: &Counts, class: ConnectionClass) -> bool {
        class == ConnectionClass::Client && counts.clients.sessions + self.reserve >= self.limits().sessions
    }

    /// Returns the number of the connection that gives way to a new one of `class` from `address`.
    fn next_to_give_way(
        &self,
        counts: &Counts,
        class: ConnectionClass,
        address: Option<IpAddr>,
    ) -> Option<u64> {
        let leaving_max = (self.limits().sessions / SESSIONS_PER_LEAVING).clamp(LEAVING_MIN, LEAVING_MAX);
        if counts.leaving.len() >= leaving_max {
            return None;
        }
        let now = Instant::now();
        let is_active =
            |number: &u64| counts.known.get(number).is_some_and(|one| one.standing == Standing::Active);
        let client = counts
            .clients
            .line
            .first()
            .filter(|(rank, number)| *rank + self.patience <= now || is_active(number));
        // Anybody can begin a transaction, so those that have most of the node must not lock out its users.
        let is_crowding =
            class == ConnectionClass::Client && counts.incoming.sessions > self.limits().sessions / 2;
        let oldest = counts.incoming.line.first().filter(|(rank, _)| *rank <= now || is_crowding);
        let senders = &counts.senders;
        let crowding = match oldest {
            // A flood of anonymous connections must not end the transactions of a busy sender.
            _ if senders.anonymous * 2 > counts.incoming.sessions => None,
            None if class == ConnectionClass::IncomingMail => {
                senders.crowding_out(senders.held_by(address) + 1)
            }
            // A sender that has just been admitted needs time for its first recipient.
            Some((rank, number)) if *rank + ACTIVE_BONUS > now => {
                senders.crowding_out(senders.held_by(counts.known.get(number).and_then(|one| one.address)))
            }
            _ => None,
        };
        let incoming = crowding.or(oldest).filter(|_| !self.is_at_reserve(counts, class));
        client.into_iter().chain(incoming).min().map(|(_, number)| *number)
    }

    /// Returns the configured limits.
    pub fn limits(&self) -> ConnectionLimits {
        self.limits.value()
    }

    /// Changes the limit for one address, in this limiter and all its clones. Open sessions stay.
    pub fn set_sessions_per_address(&self, sessions_per_address: usize) {
        self.limits.set(ConnectionLimits { sessions_per_address, ..self.limits() });
    }

    /// Returns up to `addresses_max` addresses that have at least `sessions_min` sessions on this
    /// node, with their counts, in descending order of count.
    pub fn busiest(&self, sessions_min: usize, addresses_max: usize) -> Vec<(IpAddr, usize)> {
        let counts = self.counts.lock();
        let busy = counts.by_address.iter().filter(|(_, sessions)| **sessions >= sessions_min);
        let mut busy: Vec<(IpAddr, usize)> = busy.map(|(address, sessions)| (*address, *sessions)).collect();
        drop(counts);
        busy.sort_unstable_by_key(|(_, sessions)| std::cmp::Reverse(*sessions));
        busy.truncate(addresses_max);
        busy
    }

    /// Replaces the session counts of the other nodes. The addresses must have the form that
    /// [`ConnectionLimiter::busiest`] returns.
    pub fn set_remote_counts(&self, sessions: HashMap<IpAddr, usize>) {
        let before = std::mem::replace(&mut self.counts.lock().remote, sessions);
        // The previous map is freed outside the lock.
        drop(before);
    }

    /// Returns the number of sessions on this node.
    pub fn sessions(&self) -> usize {
        self.counts.lock().total()
    }
}

impl ConnectionPermit {
    /// Lets the limiter end the connection through `signal`, as long as its [`Standing`] allows that.
    /// The connection begins as an anonymous one.
    pub fn give_way_by(&self, signal: &Arc<RevocationSignal>) {
        signal.add_place(self.place.clone());
        let signal = Arc::clone(signal);
        let known = Known {
            class: self.class,
            address: self.address,
            standing: Standing::Anonymous,
            rank: Instant::now(),
            signal,
        };
        self.place.counts.lock().remember(self.place.number, known);
    }

    /// Counts the connection towards the address that a proxy has named.
    ///
    /// # Errors
    /// [`Refusal::Address`] if that address has reached its limit.
    pub fn set_address(&mut self, address: IpAddr) -> Result<(), Refusal> {
        let address = network(address);
        let mut counts = self.place.counts.lock();
        if let Some(before) = self.address.take() {
            counts.remove_address(before);
        }
        if !counts.has_room_for(address, self.sessions_per_address) {
            return Err(Refusal::Address);
        }
        counts.add_address(address);
        self.address = Some(address);
        if let Some(known) = counts.forget(self.place.number) {
            counts.remember(self.place.number, Known { address: self.address, ..known });
        }
        Ok(())
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut counts = self.place.counts.lock();
        if !counts.leaving.remove(&self.place.number) {
            counts.class(self.class).sessions -= 1;
        }
        if let Some(address) = self.address {
            counts.remove_address(address);
        }
        counts.forget(self.place.number);
    }
}

/// Returns the /48 network of an IPv6 address.
fn site(address: IpAddr) -> Option<IpAddr> {
    match address {
        IpAddr::V6(six) => Some(Ipv6Net::new_assert(six, 48).network().into()),
        IpAddr::V4(_) => None,
    }
}

/// The unit in which senders are compared: one IPv4 address, one IPv6 /48.
fn sender(address: IpAddr) -> IpAddr {
    site(address).unwrap_or(address)
}

/// The unit in which addresses are counted: one IPv4 address, one IPv6 /64.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(six) => Ipv6Net::new_assert(six, 64).network().into(),
        four @ IpAddr::V4(_) => four,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use ConnectionClass::{Client, IncomingMail};

    type Connection = (ConnectionPermit, Arc<RevocationSignal>);

    fn of_size(sessions: usize) -> ConnectionLimiter {
        ConnectionLimiter::new(ConnectionLimits { sessions, sessions_per_address: 1 })
    }

    fn connect(limiter: &ConnectionLimiter, class: ConnectionClass, standing: Standing) -> Connection {
        let permit = limiter.acquire_as(class, None).unwrap();
        let signal = Arc::<RevocationSignal>::default();
        permit.give_way_by(&signal);
        assert!(signal.set_standing(standing));
        (permit, signal)
    }

    fn has_given_way(connection: &Connection) -> bool {
        connection.1.reason().is_some()
    }

    #[test]
    fn anonymous_connections_give_way_first_and_kept_ones_never() {
        let limiter = of_size(3);
        let old =
            [Standing::Kept, Standing::Active, Standing::Anonymous].map(|one| connect(&limiter, Client, one));
        let _first = connect(&limiter, Client, Standing::Kept);
        assert_eq!(old.each_ref().map(has_given_way), [false, false, true]);
        assert!(!old[2].1.set_standing(Standing::Kept));
        let _second = connect(&limiter, Client, Standing::Kept);
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
        assert_eq!(old.each_ref().map(has_given_way), [false, true, true]);
        drop(old);
        assert_eq!(limiter.sessions(), 2);
    }

    #[test]
    fn clients_take_nothing_from_the_reserve() {
        let limiter = of_size(2).with_reserve(1);
        let _client = connect(&limiter, Client, Standing::Kept);
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
        let _mail = connect(&limiter, IncomingMail, Standing::Anonymous);
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
    }

    #[test]
    fn transactions_give_way_only_to_clients_that_they_crowd_out() {
        let limiter = of_size(2);
        let mail = [0, 1].map(|_| connect(&limiter, IncomingMail, Standing::Active));
        assert_eq!(limiter.acquire_as(IncomingMail, None).err(), Some(Refusal::Full));
        let _client = connect(&limiter, Client, Standing::Kept);
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
        assert_eq!(mail.each_ref().map(has_given_way), [true, false]);
    }

    fn send_from(limiter: &ConnectionLimiter, host: u8, standing: Standing) -> Result<Connection, Refusal> {
        let permit = limiter.acquire_as(IncomingMail, Some([192, 0, 2, host].into()))?;
        let signal = Arc::<RevocationSignal>::default();
        permit.give_way_by(&signal);
        assert!(signal.set_standing(standing));
        Ok((permit, signal))
    }

    #[test]
    fn the_largest_sender_gives_way_to_a_much_smaller_one() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 8, sessions_per_address: 8 });
        let storing = send_from(&limiter, 1, Standing::Kept).unwrap();
        let crowd = [1, 1, 1, 1, 2, 2, 2].map(|host| send_from(&limiter, host, Standing::Active).unwrap());
        assert_eq!(send_from(&limiter, 2, Standing::Active).err(), Some(Refusal::Full));
        let newcomer = send_from(&limiter, 3, Standing::Anonymous).unwrap();
        assert_eq!(crowd.iter().position(has_given_way), Some(0));
        // The displaced sender returns, and must not take its place back.
        let _returned = send_from(&limiter, 1, Standing::Active).unwrap();
        assert!(!has_given_way(&newcomer) && !has_given_way(&storing));
    }

    #[test]
    fn a_flood_of_anonymous_senders_ends_no_transaction() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 8, sessions_per_address: 8 });
        let busy = [1, 1, 1].map(|host| send_from(&limiter, host, Standing::Active).unwrap());
        let _flood: Vec<_> =
            (2..23).map(|host| send_from(&limiter, host, Standing::Anonymous).unwrap()).collect();
        // Sixteen connections have given way, and still hold their descriptors.
        assert_eq!(send_from(&limiter, 23, Standing::Anonymous).err(), Some(Refusal::Full));
        assert!(!busy.iter().any(has_given_way));
    }

    #[test]
    fn an_ipv6_site_has_a_share() {
        let limiter = of_size(100);
        let acquire =
            |site: u16, subnet: u16| limiter.acquire([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1].into());
        let permits = [0, 1, 2, 3].map(|subnet| acquire(1, subnet).unwrap());
        assert_eq!(acquire(1, 4).err(), Some(Refusal::Address));
        assert!(acquire(2, 4).is_ok());
        drop(permits);
        assert!(acquire(1, 4).is_ok());
    }

    #[test]
    fn permits_are_counted_and_released() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 3, sessions_per_address: 2 });
        let one: IpAddr = "2001:db8::1".parse().unwrap();
        let same_network: IpAddr = "2001:db8::2".parse().unwrap();
        let other: IpAddr = "192.0.2.1".parse().unwrap();
        let first = limiter.acquire(one).unwrap();
        let _second = limiter.acquire(same_network).unwrap();
        assert_eq!(limiter.acquire(one).err(), Some(Refusal::Address));
        let _third = limiter.acquire(other).unwrap();
        assert_eq!(limiter.acquire(other).err(), Some(Refusal::Full));
        drop(first);
        assert_eq!(limiter.sessions(), 2);
        assert!(limiter.acquire(one).is_ok());
    }

    #[test]
    fn remote_sessions_count_only_towards_the_address_limit() {
        let limits = ConnectionLimits { sessions: 3, sessions_per_address: 2 };
        let local = ConnectionLimiter::new(limits);
        let other_node = ConnectionLimiter::new(limits);
        let one: IpAddr = "2001:db8::1".parse().unwrap();
        let other: IpAddr = "192.0.2.1".parse().unwrap();
        let remote_permits = (
            other_node.acquire(one).unwrap(),
            other_node.acquire(one).unwrap(),
            other_node.acquire(other).unwrap(),
        );
        let reported = other_node.busiest(2, 10);
        assert_eq!(reported, [("2001:db8::".parse::<IpAddr>().unwrap(), 2)]);
        assert_eq!(other_node.busiest(1, 1), reported, "the busiest goes first");
        local.set_remote_counts(reported.into_iter().collect());
        assert_eq!(local.acquire(one).err(), Some(Refusal::Address));
        let local_permits = (local.acquire(other).unwrap(), local.acquire(other).unwrap());
        assert_eq!(local.sessions(), 2);
        drop(remote_permits);
        local.set_remote_counts(other_node.busiest(1, 10).into_iter().collect());
        assert!(local.acquire(one).is_ok());
        drop(local_permits);
    }

    #[test]
    fn injected_sessions_count_only_towards_the_total() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 2, sessions_per_address: 1 });
        let one: IpAddr = "192.0.2.1".parse().unwrap();
        let injected = limiter.acquire_injected().unwrap();
        let _own = limiter.acquire(one).unwrap();
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
        assert_eq!(limiter.acquire([192, 0, 2, 2].into()).err(), Some(Refusal::Full));
        drop(injected);
        assert_eq!((limiter.sessions(), limiter.acquire(one).err()), (1, Some(Refusal::Address)));
        assert!(limiter.acquire_injected().is_ok());
    }
}
