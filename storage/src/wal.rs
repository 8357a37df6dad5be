//! A strict reader of RocksDB's write-ahead logs, which finds the point up to which they are valid.
//!
//! None of RocksDB's recovery modes is sufficient, as observed with version 11.8. A corrupt record
//! in the last block can pass for a torn tail, and corruption elsewhere can cause records to be
//! skipped or recovery to stall. This reader therefore checks all logs before RocksDB sees them:
//! the checksums, the order of fragments, and that sequence numbers have no gaps.
//!
//! The format is defined in `log_format.h`. A log consists of 32 KiB blocks of records. A record is
//! a masked CRC-32C (u32 LE), a length (u16 LE), a type and the payload. A write batch starts with
//! its sequence number (u64 LE) and its entry count (u32 LE). The store uses neither compressed nor
//! recycled logs, and this reader rejects them.

use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use crate::blob;
use crate::committer::COMMIT_KEY;
use crate::error::Error;

const BLOCK_BYTES: usize = 32 * 1024;
const HEAD_BYTES: usize = 7;
const FULL: u8 = 1;
const FIRST: u8 = 2;
const MIDDLE: u8 = 3;
const LAST: u8 = 4;
const TRUNCATED: &str = "truncated record";
/// The size of a batch's sequence number and entry count.
const BATCH_HEAD_BYTES: usize = 12;
/// The first entry of a commit's batch, up to its value: a put into the internal column family.
const COMMIT_ENTRY: [u8; 4] = [0x01, 1, COMMIT_KEY[0], COMMIT_VALUE_BYTES];
const COMMIT_VALUE_BYTES: u8 = 9;
/// The length of the batch prefix that is inspected.
const KEPT_BYTES: usize = BATCH_HEAD_BYTES + COMMIT_ENTRY.len() + COMMIT_VALUE_BYTES as usize;

/// The first invalid position in the logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Break {
    pub(crate) log: PathBuf,
    /// The end of the last valid batch in that log.
    pub(crate) offset: u64,
    pub(crate) reason: &'static str,
}

/// The result of scanning the logs up to the first invalid record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scan {
    /// The number of the last commit found.
    pub(crate) commit: Option<u64>,
    pub(crate) broken: Option<Break>,
    next_sequence: Option<u64>,
}

/// Scans all logs of a database, oldest first.
pub(crate) fn scan(db_dir: &Path) -> Result<Scan, Error> {
    let mut scan = Scan::default();
    for log in logs(db_dir)? {
        let mut reader = Reader::open(&log)?;
        if let Err(reason) = scan.read(&mut reader).map_err(|e| Error::io(&log, e))? {
            scan.broken = Some(Break { log, offset: reader.valid_to, reason });
            break;
        }
    }
    Ok(scan)
}

/// Verifies the manifest, which has the format of a log, because RocksDB can hang on a damaged one.
/// A missing file and a torn end are left to RocksDB.
pub(crate) fn check_manifest(db_dir: &Path) -> Result<(), Error> {
    let Ok(name) = fs::read_to_string(db_dir.join("CURRENT")) else { return Ok(()) };
    let path = db_dir.join(name.trim_end());
    let Ok(mut reader) = Reader::open(&path) else { return Ok(()) };
    let reason = loop {
        match reader.record().map_err(|e| Error::io(&path, e))? {
            Ok(Some(_)) => {}
            Ok(None) | Err(TRUNCATED) => return Ok(()),
            Err(reason) => break reason,
        }
    };
    if reader.block.iter().skip(reader.at).all(|byte| *byte == 0) {
        return Ok(());
    }
    Err(Error::damaged(path.display().to_string(), format!("{reason} at byte {}", reader.offset())))
}

/// Returns the log files in a directory, oldest first.
pub(crate) fn logs(db_dir: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut logs = Vec::new();
    for entry in fs::read_dir(db_dir).map_err(|e| Error::io(db_dir, e))? {
        let path = entry.map_err(|e| Error::io(db_dir, e))?.path();
        if let Some(number) = number(&path) {
            logs.push((number, path));
        }
    }
    logs.sort();
    Ok(logs.into_iter().map(|(_, path)| path).collect())
}

fn number(path: &Path) -> Option<u64> {
    path.file_name()?.to_str()?.strip_suffix(".log")?.parse().ok()
}

/// The outer error is an I/O error. The inner error is the reason why the log is invalid.
type Valid<T> = std::io::Result<Result<T, &'static str>>;

impl Scan {
    /// Checks all batches of one log.
    fn read(&mut self, reader: &mut Reader) -> Valid<()> {
        loop {
            match reader.batch()? {
                Ok(Some(batch)) => {
                    if let Err(reason) = self.take(&batch) {
                        return Ok(Err(reason));
                    }
                    reader.valid_to = reader.offset();
                }
                Ok(None) => return Ok(Ok(())),
                Err(reason) => return Ok(Err(reason)),
            }
        }
    }

    fn take(&mut self, batch: &[u8]) -> Result<(), &'static str> {
        let (sequence, rest) = batch.split_first_chunk::<8>().ok_or("truncated batch header")?;
        let (count, entries) = rest.split_first_chunk::<4>().ok_or("truncated batch header")?;
        let sequence = u64::from_le_bytes(*sequence);
        if self.next_sequence.is_some_and(|next| next != sequence) {
            return Err("gap in the sequence numbers");
        }
        self.next_sequence = Some(sequence.saturating_add(u64::from(u32::from_le_bytes(*count))));
        if let Some(value) = entries.strip_prefix(&COMMIT_ENTRY) {
            self.commit = Some(blob::decode_u64(value).ok_or("invalid commit number")?);
        }
        Ok(())
    }
}

/// Reads a log block by block.
struct Reader {
    file: BufReader<File>,
    block: Vec<u8>,
    /// The file offset of the current block.
    block_start: u64,
    /// The offset of the next record within the block.
    at: usize,
    /// The file offset at which the last valid batch ends.
    valid_to: u64,
}

impl Reader {
    fn open(log: &Path) -> Result<Reader, Error> {
        let file = File::open(log).map_err(|e| Error::io(log, e))?;
        Ok(Reader {
            file: BufReader::with_capacity(8 * BLOCK_BYTES, file),
            block: Vec::new(),
            block_start: 0,
            at: 0,
            valid_to: 0,
        })
    }

    fn offset(&self) -> u64 {
        self.block_start + self.at as u64
    }

    /// Returns the prefix of the next batch, or `None` at the end of the log.
    fn batch(&mut self) -> Valid<Option<Vec<u8>>> {
        let mut kept = Vec::with_capacity(KEPT_BYTES);
        let mut within = false;
        loop {
            let (kind, bytes) = match self.record()? {
                Ok(Some(record)) => record,
                Ok(None) if within => return Ok(Err("truncated batch")),
                Ok(None) => return Ok(Ok(None)),
                Err(reason) => return Ok(Err(reason)),
            };
            let count = KEPT_BYTES.saturating_sub(kept.len()).min(bytes.len());
            kept.extend_from_slice(bytes.get(..count).unwrap_or_default());
            within = match (kind, within) {
                (FULL, false) | (LAST, true) => return Ok(Ok(Some(kept))),
                (FIRST, false) | (MIDDLE, true) => true,
                _ => return Ok(Err("missing batch fragment")),
            };
        }
    }

    /// Returns the type and payload of the next record, or `None` at the end of the log.
    fn record(&mut self) -> Valid<Option<(u8, &[u8])>> {
        if BLOCK_BYTES.saturating_sub(self.at) < HEAD_BYTES || self.block.is_empty() {
            self.next_block()?;
        }
        if self.at == self.block.len() {
            return Ok(Ok(None));
        }
        let rest = self.block.get(self.at..).unwrap_or_default();
        let record = parse(rest);
        if let Ok((_, bytes)) = record {
            self.at += HEAD_BYTES + bytes.len();
        }
        Ok(record.map(Some))
    }

    fn next_block(&mut self) -> std::io::Result<()> {
        self.block_start += self.block.len() as u64;
        self.block.clear();
        self.at = 0;
        self.file.by_ref().take(BLOCK_BYTES as u64).read_to_end(&mut self.block)?;
        Ok(())
    }
}

fn parse(block: &[u8]) -> Result<(u8, &[u8]), &'static str> {
    let ([c0, c1, c2, c3, l0, l1, kind], rest) = block.split_first_chunk::<HEAD_BYTES>().ok_or(TRUNCATED)?;
    let len = usize::from(u16::from_le_bytes([*l0, *l1]));
    let bytes = rest.get(..len).ok_or(TRUNCATED)?;
    if !(FULL..=LAST).contains(kind) {
        return Err("unknown record type");
    }
    let crc = crc32c::crc32c_append(crc32c::crc32c(&[*kind]), bytes);
    let masked = crc.rotate_right(15).wrapping_add(0xa282_ead8);
    if masked != u32::from_le_bytes([*c0, *c1, *c2, *c3]) {
        return Err("record checksum mismatch");
    }
    Ok((*kind, bytes))
}
