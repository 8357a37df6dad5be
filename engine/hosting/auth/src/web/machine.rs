//! The replicated web sessions, a part of the shared-state group. It also holds the sign-in
//! histories of operators without a mailbox, who have no shard.
//!
//! Invariants:
//! - Only the hash of a session's token is stored.
//! - An account has at most [`SESSIONS_PER_ACCOUNT_MAX`] sessions.
//! - A session that has ended is never replaced or prolonged, so a sign-out wins every race.

use bytes::Bytes;
use estafette_mailbox::{SignIn, SignInHistory};
use estafette_raft::{Context, Machine, MachineError};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Direction, Family, Key, Read, Transaction};
use estafette_types::AccountId;
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

/// The most sessions that were opened with one account's credentials. A further one ends the least
/// recently used, beginning with those whose sign-in is incomplete.
pub const SESSIONS_PER_ACCOUNT_MAX: usize = 30;
/// The most expired sessions that one command deletes.
const EXPIRED_PER_COMMAND_MAX: usize = 100;
/// The first byte of commands and of keys.
const PREFIX: u8 = b'w';
/// The second byte of keys.
const SESSION: u8 = b's';
const HISTORY: u8 = b'h';

/// The BLAKE3 hash of a session's token.
pub type TokenHash = [u8; 32];

/// How far a sign-in has come.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Stage {
    /// The password was right, and the code of the second factor is due.
    #[n(0)] SecondFactor,
    /// The password of a shared sign-in was right, and the choice of an account is due.
    #[n(1)] Choice,
    /// The session acts as its account.
    #[n(2)] SignedIn,
}

/// The credential that opened a session.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Method {
    /// The account's password, or that of its shared sign-in.
    #[default]
    #[n(0)] Password,
    /// The passkey with this ID.
    #[n(1)] Passkey(#[n(0)] u32),
    /// An identity provider.
    #[n(2)] OpenId,
    /// A sign-in link. Somebody else may hold it, so the session opens no mail.
    #[n(3)] Link,
}

/// A web session. Times are in milliseconds since the Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WebSession {
    /// A number that names the session in public, and outlives its tokens.
    #[n(0)] pub id: u64,
    /// The account whose credential, or whose shared sign-in, opened the session.
    #[n(1)] pub home: AccountId,
    /// The account as which the session acts: `home`, or an account that `home` links to.
    #[n(2)] pub account: AccountId,
    /// Whether the session was opened by the shared sign-in.
    #[n(3)] pub shared: bool,
    /// How far the sign-in has come.
    #[n(4)] pub stage: Stage,
    /// A digest of the credentials on which the session rests; see [`WebSession::current_stamp`].
    #[cbor(n(5), with = "as_bytes")] pub stamp: [u8; 16],
    /// The accounts whose second factor was given in this session.
    #[n(6)] pub verified: Vec<AccountId>,
    /// Whether the user chose to stay signed in.
    #[n(7)] pub remember: bool,
    /// The client's address when the use was last written.
    #[n(8)] pub client: IpAddr,
    /// The start of the browser's `User-Agent` header.
    #[n(9)] pub user_agent: String,
    /// The time of the sign-in.
    #[n(10)] pub created_ms: u64,
    /// The time of the last use that was written.
    #[n(11)] pub used_ms: u64,
    /// The session ends this many milliseconds after `used_ms`.
    #[n(12)] pub idle_ms: u64,
    /// The session ends at this time at the latest.
    #[n(13)] pub expires_ms: u64,
    /// The time at which the password or a code was last given again, if it was.
    #[n(14)] pub confirmed_ms: Option<u64>,
    /// The credential of `home` that opened the session.
    #[n(15)] pub method: Method,
    /// Who has made the sign-in link that opened the session. The session ends with that credential.
    #[n(16)] pub issuer: Option<estafette_directory::Issuer>,
}

impl WebSession {
    /// The time at which the session ends unless it is used again.
    pub fn deadline_ms(&self) -> u64 {
        self.used_ms.saturating_add(self.idle_ms).min(self.expires_ms)
    }
}

/// A command.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
#[allow(clippy::large_enum_variant, reason = "a command lives only until it is encoded or applied")]
pub(super) enum Command {
    /// Stores a session. The response is `[1]`, or empty if the session to replace has ended.
    #[n(0)] Open {
        #[cbor(n(0), with = "as_bytes")] hash: TokenHash,
        #[n(1)] session: WebSession,
        /// The previous token of the same session.
        #[cbor(n(2), with = "as_bytes")] replaces: Option<TokenHash>,
        /// Whether the other sessions that act as the same account end.
        #[n(3)] alone: bool,
    },
    #[n(1)] Touch { #[cbor(n(0), with = "as_bytes")] hash: TokenHash, #[n(1)] client: IpAddr },
    /// Ends sessions by ID, whatever their current token.
    #[n(2)] End(#[n(0)] Vec<u64>),
    #[n(3)] RecordSignIns(#[n(0)] AccountId, #[n(1)] Vec<SignIn>),
    #[n(4)] ForgetSignIns(#[n(0)] AccountId),
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [Open, Touch, End, RecordSignIns, ForgetSignIns],
});

impl Command {
    pub(super) fn encode(&self) -> Bytes {
        estafette_record::encode_after(&[PREFIX], self).into()
    }
}

#[derive(Debug, Default)]
pub(super) struct Tables {
    pub(super) sessions: HashMap<TokenHash, Arc<WebSession>>,
    by_id: HashMap<u64, TokenHash>,
    /// Each session under its `home` and under its `account`.
    by_account: BTreeSet<(AccountId, TokenHash)>,
    by_deadline: BTreeSet<(u64, TokenHash)>,
    pub(super) histories: BTreeMap<AccountId, SignInHistory>,
}

fn session_key(hash: &TokenHash) -> Vec<u8> {
    Key::new().u8(PREFIX).u8(SESSION).bytes(hash).build()
}

fn history_key(account: AccountId) -> Vec<u8> {
    Key::new().u8(PREFIX).u8(HISTORY).u64(account.0).build()
}

impl Tables {
    /// The sessions that were opened by an account, or act as it.
    pub(super) fn of(&self, account: AccountId) -> impl Iterator<Item = (TokenHash, &Arc<WebSession>)> {
        let hashes = self.by_account.range((account, [0; 32])..=(account, [u8::MAX; 32]));
        hashes.filter_map(|(_, hash)| Some((*hash, self.sessions.get(hash)?)))
    }

    fn index(&mut self, hash: TokenHash, session: WebSession) {
        self.by_id.insert(session.id, hash);
        self.by_account.extend([(session.home, hash), (session.account, hash)]);
        self.by_deadline.insert((session.deadline_ms(), hash));
        self.sessions.insert(hash, Arc::new(session));
    }

    fn put(&mut self, hash: TokenHash, session: WebSession, tx: &mut Transaction) {
        let row = estafette_record::encode(&session);
        tx.put(Family::SharedState, session_key(&hash), row);
        self.index(hash, session);
    }

    fn remove(&mut self, hash: TokenHash, tx: &mut Transaction) -> Option<Arc<WebSession>> {
        let session = self.sessions.remove(&hash)?;
        self.by_id.remove(&session.id);
        self.by_account.remove(&(session.home, hash));
        self.by_account.remove(&(session.account, hash));
        self.by_deadline.remove(&(session.deadline_ms(), hash));
        tx.delete(Family::SharedState, session_key(&hash));
        Some(session)
    }

    /// Ends the sessions that must make way for `new`.
    fn make_room(&mut self, new: &WebSession, alone: bool, tx: &mut Transaction) {
        let mut own: Vec<_> = self.of(new.home).filter(|(_, old)| old.home == new.home).collect();
        own.sort_by_key(|(_, old)| std::cmp::Reverse((old.stage == Stage::SignedIn, old.used_ms)));
        let others = self.of(new.account).filter(|(_, old)| alone && old.account == new.account);
        let ending: Vec<TokenHash> =
            own.into_iter().skip(SESSIONS_PER_ACCOUNT_MAX - 1).chain(others).map(|(hash, _)| hash).collect();
        ending.into_iter().for_each(|hash| drop(self.remove(hash, tx)));
    }

    /// Returns false if the command concerns a session that has ended.
    pub(super) fn apply(&mut self, now_ms: u64, command: Command, tx: &mut Transaction) -> bool {
        let expired = self.by_deadline.range(..(now_ms, [0; 32])).take(EXPIRED_PER_COMMAND_MAX);
        let expired: Vec<TokenHash> = expired.map(|(_, hash)| *hash).collect();
        expired.into_iter().for_each(|hash| drop(self.remove(hash, tx)));
        match command {
            // The command is being retried.
            Command::Open { hash, .. } if self.sessions.contains_key(&hash) => {}
            Command::Open { hash, session, replaces, alone } => {
                if replaces.is_some_and(|old| self.remove(old, tx).is_none()) {
                    return false;
                }
                self.make_room(&session, alone, tx);
                self.put(hash, session, tx);
            }
            Command::Touch { hash, client } => {
                let Some(old) = self.remove(hash, tx).filter(|old| now_ms < old.deadline_ms()) else {
                    return false;
                };
                self.put(hash, WebSession { used_ms: now_ms, client, ..WebSession::clone(&old) }, tx);
            }
            Command::End(ids) => {
                let hashes: Vec<TokenHash> =
                    ids.iter().filter_map(|id| self.by_id.get(id)).copied().collect();
                hashes.into_iter().for_each(|hash| drop(self.remove(hash, tx)));
            }
            Command::RecordSignIns(account, entries) => {
                let history = self.histories.entry(account).or_default();
                history.merge(&entries);
                tx.put(Family::SharedState, history_key(account), SignInHistory::encode(history));
            }
            Command::ForgetSignIns(account) => {
                self.histories.remove(&account);
                tx.delete(Family::SharedState, history_key(account));
            }
        }
        true
    }

    fn load_row(&mut self, key: &[u8], value: &[u8]) -> Option<()> {
        match key {
            [PREFIX, SESSION, hash @ ..] => {
                self.index(hash.try_into().ok()?, estafette_record::decode(value).ok()?);
            }
            [PREFIX, HISTORY, id @ ..] => {
                let account = AccountId(u64::from_be_bytes(id.try_into().ok()?));
                self.histories.insert(account, SignInHistory::decode(value)?);
            }
            _ => return None,
        }
        Some(())
    }
}

/// A read handle to the replicated web sessions.
#[derive(Clone, Debug, Default)]
pub struct WebSessionView(pub(super) Arc<RwLock<Tables>>);

/// The state machine of the web sessions.
#[derive(Default)]
pub struct WebSessionMachine {
    view: WebSessionView,
}

impl WebSessionMachine {
    /// Returns a handle that stays readable after the machine has been moved into its Raft group.
    pub fn view(&self) -> WebSessionView {
        self.view.clone()
    }

    /// Whether a command of the shared-state group is meant for this machine.
    pub fn handles(command: &[u8]) -> bool {
        command.first() == Some(&PREFIX)
    }
}

impl Machine for WebSessionMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        _: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let decoded = estafette_record::decode_after(&[PREFIX], command);
        let decoded = decoded.ok_or(MachineError::BadCommand { tag: PREFIX })?;
        let applied = self.view.0.write().apply(context.time_ms, decoded, tx);
        Ok(if applied { Bytes::from_static(&[1]) } else { Bytes::new() })
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::SharedState, Key::new().u8(PREFIX).range())]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let mut tables = Tables::default();
        for row in rows.scan(Family::SharedState, Key::new().u8(PREFIX).range(), Direction::Forward)? {
            let row = row?;
            let bad = || MachineError::BadRow { family: Family::SharedState, key: row.key.to_vec() };
            tables.load_row(&row.key, &row.value).ok_or_else(bad)?;
        }
        *self.view.0.write() = tables;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_storage::{Settings, Store};

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1));

    fn open(number: u8, stage: Stage, replaces: Option<u8>) -> Command {
        let session = WebSession {
            id: replaces.unwrap_or(number).into(),
            home: AccountId(7),
            account: AccountId(7),
            shared: false,
            stage,
            stamp: [3; 16],
            verified: Vec::new(),
            remember: false,
            client: CLIENT,
            user_agent: "a".to_owned(),
            created_ms: 0,
            used_ms: number.into(),
            idle_ms: 100,
            expires_ms: 250,
            confirmed_ms: None,
            method: Method::Password,
            issuer: None,
        };
        Command::Open { hash: [number; 32], session, replaces: replaces.map(|old| [old; 32]), alone: false }
    }

    fn with_tables(test: impl FnOnce(&mut Tables, &mut Transaction)) {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tables = Tables::default();
        let mut tx = store.transaction();
        test(&mut tables, &mut tx);
        let mut loaded = WebSessionMachine::default();
        loaded.load(&tx).unwrap();
        assert_eq!(format!("{:?}", loaded.view.0.read().by_deadline), format!("{:?}", tables.by_deadline));
        assert_eq!(loaded.view.0.read().sessions, tables.sessions);
    }

    #[test]
    fn use_prolongs_a_session_up_to_its_lifetime() {
        with_tables(|tables, tx| {
            let touch = |number| Command::Touch { hash: [number; 32], client: CLIENT };
            (1..=2).for_each(|number| assert!(tables.apply(0, open(number, Stage::SignedIn, None), tx)));
            assert!(tables.apply(90, touch(1), tx) && tables.apply(180, touch(1), tx));
            assert!(!tables.apply(180, touch(2), tx), "idle");
            assert!(!tables.apply(250, touch(1), tx), "too old");
            assert!(tables.sessions.is_empty());
        });
    }

    #[test]
    fn an_ended_session_gets_no_new_token() {
        with_tables(|tables, tx| {
            assert!(tables.apply(0, open(1, Stage::SecondFactor, None), tx));
            (0..2).for_each(|_| assert!(tables.apply(0, open(2, Stage::SignedIn, Some(1)), tx)));
            assert_eq!(tables.sessions.keys().collect::<Vec<_>>(), [&[2; 32]]);
            tables.apply(0, Command::End(vec![1]), tx);
            assert!(!tables.apply(0, open(3, Stage::SignedIn, Some(2)), tx));
        });
    }

    #[test]
    fn incomplete_sign_ins_make_way_first() {
        with_tables(|tables, tx| {
            tables.apply(0, open(1, Stage::SignedIn, None), tx);
            (2..99).for_each(|number| assert!(tables.apply(0, open(number, Stage::SecondFactor, None), tx)));
            assert_eq!(tables.sessions.len(), SESSIONS_PER_ACCOUNT_MAX);
            assert!(tables.sessions.contains_key(&[1; 32]) && tables.sessions.contains_key(&[98; 32]));
        });
    }
}
