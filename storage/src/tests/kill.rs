//! Kills a writing process, and checks that every acknowledged commit is present, in order and
//! without gaps.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use bytes::Bytes;

use super::{mark, open};
use crate::{Batch, BlobHash, Direction, Family, Key, Problem, Read, Store};

const CHILD: &str = "ESTAFETTE_STORAGE_TEST_CHILD";
const ROUNDS: u32 = 12;

fn blob(number: u64) -> Vec<Bytes> {
    let len = usize::try_from(number % 7).unwrap() * 50_000 + 100;
    vec![Bytes::from(number.to_be_bytes().repeat(len / 8))]
}

/// The child process. It commits and applies until it is killed, and prints each acknowledged
/// commit.
#[test]
fn child() {
    let Ok(dir) = std::env::var(CHILD) else { return };
    let store = open(Path::new(&dir));
    let first = count(&store) + 1;
    for number in first..u64::MAX {
        let mut batch = Batch::new();
        let pieces = blob(number);
        let hash = BlobHash::of(&pieces);
        if number % 5 == 0 {
            let mut writer = store.spool().unwrap();
            writer.push(&pieces.concat()).unwrap();
            batch.add_blob(writer.finish().unwrap());
            // Also abandon a spooled blob.
            store.spool().unwrap().push(&[7; 600_000]).unwrap();
        } else {
            batch.put_blob(hash, &pieces);
        }
        batch.hold_blobs(&[hash], b"log");
        batch.put(Family::RaftLog, Key::new().u64(number), hash.0);
        store.commit(batch, vec![mark(number)], move |result| {
            result.unwrap();
            // A single write of one line is atomic on a pipe.
            std::io::stdout().write_all(format!("acknowledged {number}\n").as_bytes()).unwrap();
        });
        if number % 3 == 0 {
            let mut tx = store.transaction();
            tx.put(Family::Row, Key::new().u64(number), b"applied");
            tx.add_blob_ref(hash, 1, 1);
            store.apply(tx).unwrap();
        }
        if number % 64 == 0 {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Returns the blob references of the applied rows.
fn references(store: &Store) -> Vec<Result<(u32, BlobHash), crate::Error>> {
    let rows = store.scan(Family::Row, Vec::new()..Vec::new(), Direction::Forward).unwrap();
    let number = |key: &[u8]| u64::from_be_bytes(key.try_into().unwrap());
    rows.map(|row| Ok((1, BlobHash::of(&blob(number(&row.unwrap().key)))))).collect()
}

/// Returns the number of log rows, and panics on a gap or a missing blob.
fn count(store: &Store) -> u64 {
    let mut last = 0_u64;
    for row in store.scan(Family::RaftLog, Vec::new()..Vec::new(), Direction::Forward).unwrap() {
        let row = row.unwrap();
        last += 1;
        assert_eq!(row.key, last.to_be_bytes().as_slice(), "a hole");
        let hash = BlobHash::from_slice(&row.value).unwrap();
        let found = store.blob(&hash).unwrap().expect("the blob is stored with its row");
        assert_eq!(found.all().unwrap().concat(), blob(last).concat());
    }
    last
}

#[test]
fn killed_while_writing() {
    let dir = tempfile::tempdir().unwrap();
    let mut acknowledged = 0;
    for round in 0..ROUNDS {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["tests::kill::child", "--exact", "--nocapture"])
            .env(CHILD, dir.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (works, at_work) = std::sync::mpsc::sync_channel(1);
        std::thread::scope(|scope| {
            let reader = scope.spawn(move || {
                let told = lines
                    .map_while(Result::ok)
                    .filter_map(|line| line.strip_prefix("acknowledged ")?.parse::<u64>().ok());
                told.inspect(|_| _ = works.try_send(())).last()
            });
            // In the last round, wait for progress, so that at least one kill interrupts writes.
            if round == ROUNDS - 1 {
                let _ = at_work.recv_timeout(Duration::from_secs(30));
            }
            std::thread::sleep(Duration::from_millis(150 + u64::from(round) * 37 % 250));
            child.kill().unwrap();
            child.wait().unwrap();
            acknowledged = reader.join().unwrap().unwrap_or(acknowledged);
        });
        let store = open(dir.path());
        let found = count(&store);
        assert!(found >= acknowledged, "round {round}: {acknowledged} acknowledged, {found} found");
        let marked = store.marks().first().map_or(0, |mark| mark.last_index);
        assert!(marked >= acknowledged && marked <= found, "{acknowledged} <= {marked} <= {found}");
        let report = store.verify(references(&store), &mut |_| {}).unwrap();
        // The test itself may apply a row twice or before its commit, which causes these two
        // problems.
        let own = |p: &&Problem| matches!(p, Problem::Missing { .. } | Problem::WrongCount { .. });
        assert_eq!(report.problems.iter().find(|problem| !own(problem)), None, "round {round}");
        drop(store);
    }
    assert!(acknowledged > 0, "nothing was written at all");
}
