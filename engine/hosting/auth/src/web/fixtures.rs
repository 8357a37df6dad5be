//! Format fixtures of the commands and rows of web sessions.

use super::machine::{Command, Method, Stage, Tables, WebSession, WebSessionMachine};
use estafette_directory::Issuer;
use estafette_fixture as fixture;
use estafette_mailbox::{SignIn, SignInAttempt, SignInProtocol, SignInResult};
use estafette_raft::Machine;
use estafette_storage::{Direction, Read, Settings, Store};
use estafette_types::AccountId;

fn open(number: u8, stage: Stage, replaces: Option<u8>) -> Command {
    let session = WebSession {
        id: 300 + u64::from(number),
        home: AccountId(258),
        account: AccountId(9),
        shared: true,
        stage,
        stamp: [7; 16],
        verified: vec![AccountId(258)],
        remember: false,
        client: [192, 0, 2, 1].into(),
        user_agent: "a".to_owned(),
        created_ms: 5,
        used_ms: 6,
        idle_ms: 70_000,
        expires_ms: 80_000,
        confirmed_ms: Some(7),
        method: Method::Passkey(2),
        issuer: None,
    };
    Command::Open { hash: [number; 32], session, replaces: replaces.map(|old| [old; 32]), alone: false }
}

fn commands() -> Vec<Command> {
    use {SignInProtocol::*, SignInResult::*};
    let results = [Success, WrongPassword, WrongCode, Refused, Blocked].into_iter().cycle();
    let entry = |(protocol, result)| SignIn {
        attempt: SignInAttempt { protocol, client: [192, 0, 2, 1].into(), result },
        first_ms: 5,
        last_ms: 300,
        count: 2,
    };
    let entries = [Web, Http, Token, Imap, Pop3, Smtp].into_iter().zip(results).map(entry).collect();
    vec![
        open(1, Stage::SecondFactor, None),
        open(2, Stage::Choice, None),
        open(3, Stage::SignedIn, Some(2)),
        Command::Touch { hash: [3; 32], client: [0x2001, 0xdb8, 0, 0, 0, 0, 0, 7].into() },
        Command::End(vec![400]),
        Command::RecordSignIns(AccountId(258), entries),
        Command::ForgetSignIns(AccountId(9)),
    ]
}

#[test]
fn commands_and_rows_keep_their_format() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
    let mut tables = Tables::default();
    let mut tx = store.transaction();
    let mut made = Vec::new();
    for command in commands() {
        assert_eq!(command.encode(), estafette_record::encode_after(b"w", &command));
        made.push(fixture::record(&command, &command));
        assert!(tables.apply(300, command, &mut tx));
    }
    let mut machine = WebSessionMachine::default();
    for (family, range) in machine.ranges() {
        for row in tx.scan(family, range, Direction::Forward).unwrap() {
            let row = row.unwrap();
            made.push(fixture::row(&row.key, &row.value));
        }
    }
    let mut by_link = open(4, Stage::SignedIn, None);
    if let Command::Open { session, .. } = &mut by_link {
        session.issuer = Some(Issuer { account: AccountId(1), generation: 2, token: Some(300) });
    }
    made.push(fixture::record(&by_link, &by_link));
    fixture::check("src/web/fixtures/formats.hex", made);
    machine.load(&tx).unwrap();
    let view = machine.view();
    let loaded = view.0.read();
    assert_eq!((&loaded.sessions, &loaded.histories), (&tables.sessions, &tables.histories));
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let folder = tempfile::tempdir().unwrap();
    let settings = Settings { min_free_bytes: 0, ..Default::default() };
    let store = Store::open(folder.path(), settings).unwrap();
    for mut case in estafette_fixture::boundaries::cases(100) {
        let mut tables = Tables::default();
        let mut tx = store.transaction();
        for sample in commands().into_iter().chain(commands()) {
            tables.apply(case.time_ms(), case.vary(&sample), &mut tx);
        }
        let mut machine = WebSessionMachine::default();
        machine.load(&tx).unwrap();
        assert_eq!(machine.view().0.read().sessions, tables.sessions);
    }
}
