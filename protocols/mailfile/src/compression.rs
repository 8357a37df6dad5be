//! Unpacks mail files that are compressed with gzip, bzip2, zstd or Dovecot's LZ4 framing.
//!
//! Dovecot does not mark compression in file names, so only the first bytes decide. Data is unpacked
//! as it is read. Truncated data, a wrong checksum and data above the caller's limit are read
//! errors, never an early end.
//!
//! xz is recognized and refused, because a small file can demand a dictionary of 4 GiB.

use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

/// The number of bytes that identify a format.
const MAGIC_MAX_BYTES: u64 = 32;
/// The size of the buffer for compressed data.
const BUFFER_BYTES: usize = 32 * 1024;
/// The largest window that a zstd frame may demand, as a power of two: 128 MiB (RFC 8878 §3.1.1.1.2).
const ZSTD_WINDOW_LOG_MAX: u32 = 27;
/// The start of a file in Dovecot's LZ4 framing.
const LZ4_MAGIC: &[u8] = b"Dovecot-LZ4\r*\x9b\xc5";
/// The largest LZ4 chunk that Dovecot reads, before and after unpacking.
const LZ4_CHUNK_MAX_BYTES: usize = 1024 * 1024;
/// The starts of files that Dovecot's `mail_crypt`, OpenSSL, age and OpenPGP encrypt.
const ENCRYPTED: [&[u8]; 4] =
    [b"CRYPTED\x03\x07", b"Salted__", b"age-encryption.org/", b"-----BEGIN PGP MESSAGE"];

/// Whether data that begins with `start` may be compressed or encrypted.
pub(crate) fn may_be_packed(start: &[u8]) -> bool {
    const PACKED: [&[u8]; 5] = [b"\x1f\x8b", b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd", LZ4_MAGIC];
    PACKED.iter().chain(&ENCRYPTED).any(|magic| start.starts_with(magic))
}

/// Returns the content of `source`, or `None` if it is encrypted. Compressed content may unpack to
/// `limit` bytes, after which reading fails with [`ErrorKind::FileTooLarge`].
///
/// # Errors
/// Fails if the start of the source cannot be read, and with [`ErrorKind::Unsupported`] for xz.
pub fn unpack<'a>(mut source: impl Read + 'a, limit: u64) -> io::Result<Option<Box<dyn Read + 'a>>> {
    let mut magic = Vec::new();
    source.by_ref().take(MAGIC_MAX_BYTES).read_to_end(&mut magic)?;
    if ENCRYPTED.iter().any(|start| magic.starts_with(start)) {
        return Ok(None);
    }
    let whole = Cursor::new(magic.clone()).chain(source);
    let buffered = |whole| BufReader::with_capacity(BUFFER_BYTES, whole);
    let (format, decoder): (_, Box<dyn Read + 'a>) = match magic.as_slice() {
        [0x1f, 0x8b, ..] => ("gzip", Box::new(flate2::bufread::MultiGzDecoder::new(buffered(whole)))),
        [b'B', b'Z', b'h', b'1'..=b'9', 0x31 | 0x17, ..] => {
            ("bzip2", Box::new(bzip2::bufread::MultiBzDecoder::new(buffered(whole))))
        }
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => {
            let advice = "xz compression is not supported; unpack the file with xz -d";
            return Err(io::Error::new(ErrorKind::Unsupported, advice));
        }
        [0x28, 0xb5, 0x2f, 0xfd, ..] => {
            let mut decoder = zstd::Decoder::with_buffer(buffered(whole))?;
            decoder.window_log_max(ZSTD_WINDOW_LOG_MAX)?;
            ("zstd", Box::new(decoder))
        }
        start if start.starts_with(LZ4_MAGIC) => ("LZ4", Box::new(Lz4::open(buffered(whole))?)),
        _ => return Ok(Some(Box::new(whole))),
    };
    Ok(Some(Box::new(Limited { decoder, format, left: limit })))
}

/// Enforces the size limit of a decoder, and names the format in its errors.
struct Limited<R> {
    decoder: R,
    format: &'static str,
    left: u64,
}

impl<R: Read> Read for Limited<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.decoder.read(buffer).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot unpack the {} data: {error}", self.format))
        })?;
        let too_large =
            || io::Error::new(ErrorKind::FileTooLarge, "the unpacked data exceeds the size limit");
        self.left = self.left.checked_sub(read as u64).ok_or_else(too_large)?;
        Ok(read)
    }
}

fn invalid(reason: impl ToString) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason.to_string())
}

/// Dovecot's LZ4 framing: the magic, the largest unpacked size of a chunk, and then LZ4 blocks that
/// are each preceded by their size. Sizes have 32 bits, big-endian. There is no checksum.
struct Lz4<R> {
    source: R,
    chunk_max: usize,
    chunk: Cursor<Vec<u8>>,
}

impl<R: BufRead> Lz4<R> {
    fn open(mut source: R) -> io::Result<Lz4<R>> {
        source.read_exact(&mut [0; LZ4_MAGIC.len()])?;
        let chunk_max = chunk_size(&mut source)?;
        Ok(Lz4 { source, chunk_max, chunk: Cursor::default() })
    }
}

fn chunk_size(source: &mut impl Read) -> io::Result<usize> {
    let mut bytes = [0; 4];
    source.read_exact(&mut bytes)?;
    let size = usize::try_from(u32::from_be_bytes(bytes)).ok();
    size.filter(|size| (1..=LZ4_CHUNK_MAX_BYTES).contains(size))
        .ok_or_else(|| invalid("invalid LZ4 chunk size"))
}

impl<R: BufRead> Read for Lz4<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.fill_buf()?.is_empty() && !self.source.fill_buf()?.is_empty() {
            let mut block = vec![0; chunk_size(&mut self.source)?];
            self.source.read_exact(&mut block)?;
            self.chunk = Cursor::new(lz4_flex::block::decompress(&block, self.chunk_max).map_err(invalid)?);
        }
        self.chunk.read(buffer)
    }
}
