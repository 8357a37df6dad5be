//! Password rules, hashing with Argon2id (RFC 9106), verification and generation.
//!
//! Hashing is slow and random, so it runs on a blocking thread and never in
//! [`crate::Directory::apply`]; commands carry only the hash. Verification takes the same time for
//! unknown and known users.

use crate::login::imported_password::Imported;
pub use crate::login::imported_password::{ImportedPasswordError, check_imported};
use argon2::password_hash::PasswordHasher;
use argon2::password_hash::phc::Output;
use argon2::{Algorithm, Argon2, Block, Params, Version};
use crossbeam_queue::ArrayQueue;
use estafette_record::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Write};
use estafette_types::Username;
use std::fmt;
use std::sync::Arc;
use unicode_normalization::UnicodeNormalization;

/// The minimum length of a password, in characters.
pub const PASSWORD_MIN_CHARS: usize = 8;
/// The length in characters from which a password needs neither a letter nor a digit.
pub const PASSPHRASE_MIN_CHARS: usize = 15;
/// The maximum length of a password, in bytes.
pub const PASSWORD_MAX_BYTES: usize = 256;
/// The length of a generated password, which gives about 95 bits of entropy.
const RANDOM_CHARS: usize = 19;
/// Letters and digits that are hard to confuse. There are 32, so five random bits select one
/// without bias.
const RANDOM_ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
/// The number of pooled Argon2 buffers. Without a pool, the allocator would retain a buffer for
/// every thread that ever verified a password.
const POOLED_BUFFERS: usize = 2;
/// The factor by which [`Hasher::reduced`] does less work than a stored hash.
const REDUCTION: u32 = 64;
/// Rows of the keyboard and of the alphabet, which make no passphrase.
const SEQUENCES: [&str; 5] = [
    "012345678901234567890123456789012345678901234567890",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiopasdfghjklzxcvbnm",
    "qwertzuiopasdfghjklyxcvbnm",
    "azertyuiopqsdfghjklmwxcvbn",
];
const COMMON: &str = include_str!("../../data/common-passwords.txt");

/// An Argon2id hash in PHC string format. `Debug` does not reveal it.
///
/// A hash that came from another server is `#TAG#{SCHEME}hash`, and `#TAG#` and a PHC string after
/// its upgrade. The tag is random. Hashes with the same tag are equal, so an upgrade is not a change
/// of the password, which would end sessions and revoke tokens.
#[derive(Clone, Eq)]
pub struct PasswordHash(Box<str>);

/// The start of nearly every hash. Every node holds the rows of all accounts in memory, so a row has a
/// flag in its place. It is part of the row format, and stays if the default parameters change.
const USUAL_PREFIX: &str = "$argon2id$v=19$m=19456,t=2,p=1$";

impl<C> Encode<C> for PasswordHash {
    fn encode<W: Write>(&self, to: &mut Encoder<W>, context: &mut C) -> EncodeResult<W> {
        let rest = self.0.strip_prefix(USUAL_PREFIX);
        (rest.is_some(), rest.unwrap_or(&self.0)).encode(to, context)
    }
}

impl<C> Decode<'_, C> for PasswordHash {
    fn decode(from: &mut Decoder<'_>, _: &mut C) -> Result<Self, DecodeError> {
        let (is_usual, rest): (bool, &str) = from.decode()?;
        Ok(PasswordHash([if is_usual { USUAL_PREFIX } else { "" }, rest].concat().into()))
    }
}

impl PartialEq for PasswordHash {
    fn eq(&self, other: &PasswordHash) -> bool {
        self.identity() == other.identity()
    }
}

impl PasswordHash {
    /// Wraps a PHC string without checking it. The directory calls [`PasswordHash::is_valid`] when
    /// it is set.
    pub fn new(phc: &str) -> PasswordHash {
        PasswordHash(phc.into())
    }

    /// Wraps a hash of the form `{SCHEME}hash`, which [`check_imported`] has accepted.
    ///
    /// # Errors
    /// [`HashError::Random`] if the random number generator fails.
    pub fn imported(text: &str) -> Result<PasswordHash, HashError> {
        let mut tag = [0; 16];
        getrandom::fill(&mut tag).map_err(HashError::Random)?;
        Ok(PasswordHash::new(&format!("#{}#{text}", hex::encode(tag))))
    }

    fn tagged(&self) -> Option<(&str, &str)> {
        self.0.strip_prefix('#')?.split_once('#')
    }

    /// A text that changes with the password, but not with the upgrade of its hash.
    pub fn identity(&self) -> &str {
        self.tagged().map_or(&self.0, |(tag, _)| tag)
    }

    /// Whether the hash is in a scheme of another server, and waits for its upgrade.
    pub fn is_imported(&self) -> bool {
        self.tagged().is_some_and(|(_, hash)| hash.starts_with('{'))
    }

    /// Whether this is a complete Argon2id hash in PHC string format, or a supported imported one.
    pub fn is_valid(&self) -> bool {
        if self.is_imported() {
            return check_imported(self.as_str()).is_ok();
        }
        self.0.len() <= 512
            && argon2::PasswordHash::new(self.as_str()).is_ok_and(|parsed| {
                parsed.algorithm == argon2::ARGON2ID_IDENT && parsed.hash.is_some() && parsed.salt.is_some()
            })
    }

    /// The PHC string, or the imported hash with its scheme.
    pub fn as_str(&self) -> &str {
        self.tagged().map_or(&self.0, |(_, hash)| hash)
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordHash(…)")
    }
}

/// The rule that a new password violates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PasswordProblem {
    /// Shorter than [`PASSWORD_MIN_CHARS`].
    #[error("the password must have at least 8 characters")]
    TooShort,
    /// Longer than [`PASSWORD_MAX_BYTES`].
    #[error("the password must have at most 256 bytes")]
    TooLong,
    /// Contains no letter, and is shorter than [`PASSPHRASE_MIN_CHARS`].
    #[error("the password must contain at least one letter, or have at least 15 characters")]
    NoLetter,
    /// Contains no digit, and is shorter than [`PASSPHRASE_MIN_CHARS`].
    #[error("the password must contain at least one digit, or have at least 15 characters")]
    NoDigit,
    /// Contains a control character.
    #[error("the password must not contain control characters")]
    Control,
    /// Equals the username or an address of the account.
    #[error("the password must not be the username or the address")]
    IsUsername,
    /// Is on the list of common passwords.
    #[error("the password is too common; choose another one")]
    Common,
    /// A passphrase that repeats a few characters or a common password, or follows the keyboard.
    #[error("the password must not be a repetition or a sequence of keys")]
    Predictable,
}

impl PasswordProblem {
    /// A stable error code for API clients.
    pub fn code(self) -> &'static str {
        match self {
            PasswordProblem::TooShort => "password-too-short",
            PasswordProblem::TooLong => "password-too-long",
            PasswordProblem::NoLetter => "password-no-letter",
            PasswordProblem::NoDigit => "password-no-digit",
            PasswordProblem::Control => "password-control-character",
            PasswordProblem::IsUsername => "password-is-username",
            PasswordProblem::Common => "password-common",
            PasswordProblem::Predictable => "password-predictable",
        }
    }
}

/// Checks a new password. `names` are the account's addresses and their local parts.
///
/// # Errors
/// The first rule that the password violates.
pub fn check_rules(
    password: &str,
    username: Option<&Username>,
    names: &[&str],
) -> Result<(), PasswordProblem> {
    if password.len() > PASSWORD_MAX_BYTES {
        return Err(PasswordProblem::TooLong);
    }
    let password = prepare(password);
    if password.chars().count() < PASSWORD_MIN_CHARS {
        return Err(PasswordProblem::TooShort);
    }
    if password.chars().any(char::is_control) {
        return Err(PasswordProblem::Control);
    }
    // These checks come before the character rules, because their errors are more helpful.
    let lower = password.to_lowercase();
    if username.is_some_and(|name| lower == name.as_str()) || names.iter().any(|n| n.to_lowercase() == lower)
    {
        return Err(PasswordProblem::IsUsername);
    }
    if COMMON.lines().any(|line| line == lower) {
        return Err(PasswordProblem::Common);
    }
    let has_letter = password.chars().any(char::is_alphabetic);
    if has_letter && password.chars().any(char::is_numeric) {
        return Ok(());
    }
    if password.chars().count() < PASSPHRASE_MIN_CHARS {
        return Err(if has_letter { PasswordProblem::NoDigit } else { PasswordProblem::NoLetter });
    }
    if is_predictable(&lower) { Err(PasswordProblem::Predictable) } else { Ok(()) }
}

/// Whether a passphrase in lower case owes its length to a repetition or to a sequence of keys.
fn is_predictable(passphrase: &str) -> bool {
    let text: String = passphrase.split_whitespace().collect();
    let chars: Vec<char> = text.chars().collect();
    let repeats =
        |period: usize| chars.iter().zip(chars.iter().skip(period)).all(|(one, other)| one == other);
    let reversed: String = chars.iter().rev().collect();
    (1..PASSWORD_MIN_CHARS).any(repeats)
        || COMMON.lines().any(|common| text.starts_with(common) && repeats(common.chars().count()))
        || SEQUENCES.iter().any(|sequence| sequence.contains(&text) || sequence.contains(&reversed))
}

/// Normalizes a password (RFC 8265 §4.2): maps spaces to ASCII space, then applies NFC.
fn prepare(password: &str) -> String {
    let space = |c: char| if c.is_whitespace() && !c.is_control() { ' ' } else { c };
    password.chars().map(space).nfc().collect()
}

/// The cost parameters of Argon2 (RFC 9106 §3.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parameters {
    /// Memory in KiB.
    pub memory_kib: u32,
    /// The number of passes over the memory.
    pub passes: u32,
    /// The degree of parallelism.
    pub lanes: u32,
}

impl Default for Parameters {
    /// 19 MiB, two passes, one lane.
    fn default() -> Parameters {
        Parameters { memory_kib: 19 * 1024, passes: 2, lanes: 1 }
    }
}

/// Why hashing failed.
#[derive(Debug, thiserror::Error)]
pub enum HashError {
    /// The parameters are out of range (RFC 9106 §3.1).
    #[error("the parameters of Argon2 are out of range: {0}")]
    Parameters(argon2::Error),
    /// The operating system's random number generator failed.
    #[error("the random number generator failed: {0}")]
    Random(getrandom::Error),
    /// Argon2 failed.
    #[error("the password could not be hashed: {0}")]
    Hash(argon2::password_hash::Error),
    /// Longer than [`PASSWORD_MAX_BYTES`].
    #[error("the password must have at most 256 bytes")]
    TooLong,
}

/// Hashes and verifies passwords with one set of parameters.
#[derive(Clone)]
pub struct Hasher {
    argon2: Argon2<'static>,
    parameters: Parameters,
    /// The hash against which the passwords of unknown users are verified.
    dummy: PasswordHash,
    buffers: Arc<ArrayQueue<Vec<Block>>>,
}

impl fmt::Debug for Hasher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hasher").field("parameters", &self.parameters).finish_non_exhaustive()
    }
}

impl Hasher {
    /// Creates a hasher. Blocks for the duration of one hash.
    ///
    /// # Errors
    /// [`HashError::Parameters`] if the parameters are out of range; otherwise as [`Hasher::hash`].
    pub fn new(parameters: Parameters) -> Result<Hasher, HashError> {
        let params = Params::new(parameters.memory_kib, parameters.passes, parameters.lanes, None)
            .map_err(HashError::Parameters)?;
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let mut hasher = Hasher {
            argon2,
            parameters,
            dummy: PasswordHash::new(""),
            buffers: Arc::new(ArrayQueue::new(POOLED_BUFFERS)),
        };
        hasher.dummy = hasher.hash(&random()?)?;
        Ok(hasher)
    }

    /// Hashes a password with a random salt, without checking the rules. Blocks while hashing.
    ///
    /// # Errors
    /// If the password is too long, or if the random number generator or Argon2 fails.
    pub fn hash(&self, password: &str) -> Result<PasswordHash, HashError> {
        if password.len() > PASSWORD_MAX_BYTES {
            return Err(HashError::TooLong);
        }
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).map_err(HashError::Random)?;
        let prepared = prepare(password);
        let hash =
            self.argon2.hash_password_with_salt(prepared.as_bytes(), &salt).map_err(HashError::Hash)?;
        Ok(PasswordHash::new(&hash.to_string()))
    }

    /// Hashes the password that `imported` was verified with. The result equals `imported`.
    ///
    /// # Errors
    /// As [`Hasher::hash`].
    pub fn upgrade(&self, imported: &PasswordHash, password: &str) -> Result<PasswordHash, HashError> {
        Ok(PasswordHash::new(&format!("#{}#{}", imported.identity(), self.hash(password)?.as_str())))
    }

    /// Prepares a hash for its first use: a password that was imported in the clear is hashed at once.
    ///
    /// # Errors
    /// As [`Hasher::hash`].
    pub fn admit(&self, imported: PasswordHash) -> Result<PasswordHash, HashError> {
        let Ok(Imported::Plain(password)) = Imported::parse(imported.as_str()) else { return Ok(imported) };
        self.upgrade(&imported, &String::from_utf8_lossy(&password))
    }

    /// Whether the password matches the hash. With `None` (unknown user or no password) the result
    /// is false, but takes as long. Blocks while hashing.
    pub fn verify(&self, hash: Option<&PasswordHash>, password: &str) -> bool {
        let too_long = password.len() > PASSWORD_MAX_BYTES;
        let prepared = if too_long { String::new() } else { prepare(password) };
        let against = |hash: &PasswordHash| self.is_of(hash, prepared.as_bytes()).unwrap_or(false);
        match hash.filter(|hash| hash.is_valid()) {
            Some(hash) if hash.is_imported() => {
                // A fast scheme must not show that the account exists.
                std::hint::black_box(against(&self.dummy));
                !too_long && Imported::parse(hash.as_str()).is_ok_and(|hash| hash.verify(password.as_bytes()))
            }
            Some(hash) => against(hash) && !too_long,
            None => {
                std::hint::black_box(against(&self.dummy));
                false
            }
        }
    }

    /// Hashes a secret that is already salted, with 1/64 of the work of a stored hash. The result is
    /// for a cache in memory, and must never be stored. `None` if Argon2 fails. Blocks while hashing.
    pub fn reduced(&self, secret: &[u8; 32]) -> Option<[u8; 32]> {
        let Parameters { memory_kib, passes, .. } = self.parameters;
        let memory_kib = (memory_kib.saturating_mul(passes) / REDUCTION).min(memory_kib);
        let params = Params::new(memory_kib.max(Params::MIN_M_COST), 1, 1, None).ok()?;
        let mut memory = vec![Block::new(); params.block_count()];
        let mut hash = [0; 32];
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let result =
            argon2.hash_password_into_with_memory(secret, b"credential cache", &mut hash, &mut memory);
        // After a single pass, the first block would confirm a guess without the work of the others.
        memory.fill(Block::new());
        std::hint::black_box(&memory);
        result.ok().map(|()| hash)
    }

    /// Frees the pooled buffers. The next verification allocates a new one.
    pub fn free_buffers(&self) {
        (0..POOLED_BUFFERS).for_each(|_| drop(self.buffers.pop()));
    }

    /// Recomputes the hash in a pooled buffer; `None` if the hash cannot be parsed.
    fn is_of(&self, hash: &PasswordHash, password: &[u8]) -> Option<bool> {
        let parsed = argon2::PasswordHash::new(hash.as_str()).ok()?;
        let algorithm = Algorithm::try_from(parsed.algorithm.as_str()).ok()?;
        let version = parsed.version.map_or(Ok(Version::V0x13), Version::try_from).ok()?;
        let params = Params::try_from(&parsed).ok()?;
        let expected = parsed.hash?;
        let salt = parsed.salt?;
        let mut computed = vec![0; expected.len()];
        let blocks = params.block_count();
        let mut memory = self.buffers.pop().unwrap_or_default();
        memory.resize(memory.len().max(blocks), Block::new());
        let argon2 = Argon2::new(algorithm, version, params);
        let room = memory.get_mut(..blocks).unwrap_or_default();
        let result = argon2.hash_password_into_with_memory(password, &salt, &mut computed, room);
        // A buffer is freed if it grew for a hash with larger parameters, or if the pool is full.
        if memory.len() <= self.argon2.params().block_count() {
            drop(self.buffers.push(memory));
        }
        result.ok()?;
        // Compares in constant time.
        Some(Output::new(&computed).ok()? == expected)
    }
}

/// Generates a password that satisfies the rules, such as `abcde-fghij-kmnp2-qrst`.
///
/// # Errors
/// [`HashError::Random`] if the random number generator fails.
pub fn random() -> Result<String, HashError> {
    loop {
        let mut bytes = [0; RANDOM_CHARS];
        getrandom::fill(&mut bytes).map_err(HashError::Random)?;
        let mut text = String::with_capacity(RANDOM_CHARS + RANDOM_CHARS / 5);
        for (place, byte) in bytes.iter().enumerate() {
            if place > 0 && place % 5 == 0 {
                text.push('-');
            }
            let letter = RANDOM_ALPHABET.get(usize::from(byte & 31)).copied().unwrap_or(b'x');
            text.push(char::from(letter));
        }
        if check_rules(&text, None, &[]).is_ok() {
            return Ok(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A hasher with minimal cost.
    fn quick() -> Hasher {
        Hasher::new(Parameters { memory_kib: 8, passes: 1, lanes: 1 }).unwrap()
    }

    #[test]
    fn rules() {
        let name = Username::parse("example0001").unwrap();
        let check = |text: &str| check_rules(text, Some(&name), &["zoe.1999@example.org"]);
        assert_eq!(check("kilo7 bravo"), Ok(()));
        assert_eq!(check("пароль-для-7"), Ok(()));
        assert_eq!(check("abc1234"), Err(PasswordProblem::TooShort));
        assert_eq!(check("onlyletters"), Err(PasswordProblem::NoDigit));
        assert_eq!(check("8675309-555"), Err(PasswordProblem::NoLetter));
        assert_eq!(check("Example0001"), Err(PasswordProblem::IsUsername));
        assert_eq!(check("zoe.1999@EXAMPLE.org"), Err(PasswordProblem::IsUsername));
        assert_eq!(check("Password1"), Err(PasswordProblem::Common));
        assert_eq!(check("kilo7\u{0}bravo"), Err(PasswordProblem::Control));
        assert_eq!(check(&"a1".repeat(129)), Err(PasswordProblem::TooLong));
    }

    #[test]
    fn a_passphrase_needs_no_digit_unless_it_is_predictable() {
        let check = |text: &str| check_rules(text, None, &[]);
        assert_eq!(check("violet otter on a ladder"), Ok(()));
        assert_eq!(
            (check("violetotterland"), check("violetotterlan")),
            (Ok(()), Err(PasswordProblem::NoDigit))
        );
        assert_eq!(check("8675309-555-20417"), Ok(()));
        for text in [
            "aaaaaaaaaaaaaaaa",
            "mail mail mail mail",
            "PasswordPassword",
            "987654321098765",
            &" ".repeat(20),
        ] {
            assert_eq!(check(text), Err(PasswordProblem::Predictable), "{text}");
        }
    }

    #[test]
    fn the_list_of_common_ones_is_in_form() {
        let mut seen = std::collections::BTreeSet::new();
        for line in COMMON.lines() {
            assert!(line.chars().count() >= PASSWORD_MIN_CHARS, "{line}");
            assert_eq!(line, line.to_lowercase());
            assert!(seen.insert(line), "{line} stands there twice");
        }
        assert!(seen.len() >= 300);
    }

    #[test]
    fn hashes_verify() {
        let hasher = quick();
        let hash = hasher.hash("kilo7 bravo").unwrap();
        assert!(hash.is_valid() && hash.as_str().starts_with("$argon2id$v=19$m=8,t=1,p=1$"));
        assert!(hasher.verify(Some(&hash), "kilo7 bravo"));
        assert!(hasher.verify(Some(&hash), "kilo7\u{a0}bravo"));
        assert!(!hasher.verify(Some(&hash), "kilo7 bravo "));
        assert!(!hasher.verify(None, "kilo7 bravo"));
        assert_ne!(hash, hasher.hash("kilo7 bravo").unwrap());
        let other = Hasher::new(Parameters { memory_kib: 16, passes: 1, lanes: 1 }).unwrap();
        assert!(other.verify(Some(&hash), "kilo7 bravo"));
        assert!(!format!("{hash:?}").contains("argon2"));
    }

    #[test]
    fn other_hashes_are_not_taken() {
        for text in
            ["", "x", "$argon2i$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$c2FsdHNhbHQ", "$argon2id$v=19$m=8,t=1,p=1"]
        {
            assert!(!PasswordHash::new(text).is_valid(), "{text}");
            assert!(!quick().verify(Some(&PasswordHash::new(text)), ""));
        }
        assert!(!quick().verify(Some(&quick().hash("").unwrap()), &"x".repeat(1_000)));
    }

    /// Composed and decomposed letters are the same password.
    #[test]
    fn one_form_of_letters() {
        let hasher = quick();
        let hash = hasher.hash("cafe\u{301} 2000").unwrap();
        assert!(hasher.verify(Some(&hash), "caf\u{e9} 2000"));
    }

    #[test]
    fn random_ones_keep_the_rules() {
        let made: std::collections::BTreeSet<String> = (0..100).map(|_| random().unwrap()).collect();
        assert_eq!(made.len(), 100);
        assert!(made.iter().all(|p| check_rules(p, None, &[]).is_ok()));
    }
}
