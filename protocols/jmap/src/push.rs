//! Web Push for JMAP: the properties of a new `PushSubscription` (RFC 8620 §7.2), the encryption of a
//! push message (RFC 8291), and the identification of the server (RFC 8292).
//!
//! Invariant: each message has a key pair and a salt of its own, so no nonce is used twice.

use crate::{Error, Fields, Object};
use aws_lc_rs::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::agreement::{ECDH_P256, EphemeralPrivateKey, PrivateKey, UnparsedPublicKey, agree_ephemeral};
use aws_lc_rs::hmac;
use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64URL, Engine as _};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The longest payload that every push service accepts once it is encrypted, in bytes (RFC 8291 §4).
pub const PAYLOAD_MAX_BYTES: usize = 3993;
const RECORD_BYTES: u32 = 4096;
/// The size of an uncompressed point of P-256.
const POINT_BYTES: u8 = 65;
const AUTH_BYTES: usize = 16;
const SALT_BYTES: usize = 16;
/// The delimiter of the last record (RFC 8188 §2).
const LAST_RECORD: u8 = 2;
/// The longest text of one key, in bytes.
const KEY_TEXT_MAX_BYTES: usize = 128;
const URL_MAX_BYTES: usize = 2048;
const DEVICE_MAX_BYTES: usize = 255;
const TYPES_MAX: usize = 64;
const TYPE_MAX_BYTES: usize = 64;

/// The property `keys`: the client's public key and authentication secret, in base64url.
#[derive(Clone, Serialize, Deserialize)]
pub struct Keys {
    p256dh: String,
    auth: String,
}

/// Decodes base64url. Clients also write it with padding, or in the standard alphabet.
fn decode(text: &str, bytes: usize) -> Option<Vec<u8>> {
    let text = Some(text).filter(|text| text.len() <= KEY_TEXT_MAX_BYTES)?;
    let text = text.trim_end_matches('=').replace('+', "-").replace('/', "_");
    BASE64URL.decode(text).ok().filter(|decoded| decoded.len() == bytes)
}

/// HKDF with SHA-256, for an output of one block (RFC 5869 §2).
fn hkdf(salt: &[u8], secret: &[u8], info: &[u8]) -> hmac::Tag {
    let extracted = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, salt), secret);
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, extracted.as_ref()), &[info, &[1]].concat())
}

impl Keys {
    fn public_key(&self) -> Option<Vec<u8>> {
        decode(&self.p256dh, POINT_BYTES.into())
    }

    /// Encrypts a payload in the content coding `aes128gcm`, which adds 103 bytes. Returns `None` if
    /// the keys are invalid, or the payload exceeds [`PAYLOAD_MAX_BYTES`].
    pub fn encrypt(&self, payload: &[u8]) -> Option<Vec<u8>> {
        let random = SystemRandom::new();
        let mut salt = [0; SALT_BYTES];
        random.fill(&mut salt).ok()?;
        let private = EphemeralPrivateKey::generate(&ECDH_P256, &random).ok()?;
        let own = private.compute_public_key().ok()?;
        let client = UnparsedPublicKey::new(&ECDH_P256, self.public_key()?);
        let seal = |shared: &[u8]| self.seal(shared, own.as_ref(), &salt, payload).ok_or(());
        agree_ephemeral(private, client, (), seal).ok()
    }

    /// Makes the body from the result of the key agreement and our public key (RFC 8291 §3.4).
    fn seal(&self, shared: &[u8], own: &[u8], salt: &[u8], payload: &[u8]) -> Option<Vec<u8>> {
        if payload.len() > PAYLOAD_MAX_BYTES {
            return None;
        }
        let info = [b"WebPush: info\0".as_slice(), self.public_key()?.as_slice(), own].concat();
        let secret = hkdf(&decode(&self.auth, AUTH_BYTES)?, shared, &info);
        let key = hkdf(salt, secret.as_ref(), b"Content-Encoding: aes128gcm\0");
        let key = UnboundKey::new(&AES_128_GCM, key.as_ref().get(..AES_128_GCM.key_len())?).ok()?;
        let nonce = hkdf(salt, secret.as_ref(), b"Content-Encoding: nonce\0");
        let nonce = Nonce::assume_unique_for_key(*nonce.as_ref().first_chunk()?);
        let mut record = [payload, &[LAST_RECORD]].concat();
        LessSafeKey::new(key).seal_in_place_append_tag(nonce, Aad::empty(), &mut record).ok()?;
        Some([salt, RECORD_BYTES.to_be_bytes().as_slice(), &[POINT_BYTES], own, record.as_slice()].concat())
    }
}

/// The key pair with which the server identifies itself to push services (RFC 8292).
pub struct Vapid(EcdsaKeyPair);

impl Vapid {
    /// Makes the key pair that belongs to a secret random seed. `None` if the seed is zero.
    pub fn from_seed(mut seed: [u8; 32]) -> Option<Vapid> {
        // Every number of 255 bits is below the order of the curve.
        *seed.first_mut()? &= 0x7f;
        // Only the type for key agreement can compute the public key of a bare private one.
        let public = PrivateKey::from_private_key(&ECDH_P256, &seed).ok()?.compute_public_key().ok()?;
        let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
        EcdsaKeyPair::from_private_key_and_public_key(algorithm, &seed, public.as_ref()).ok().map(Vapid)
    }

    /// The uncompressed public key in base64url, which is `applicationServerKey` (RFC 9749 §3).
    pub fn public_key(&self) -> String {
        BASE64URL.encode(self.0.public_key())
    }

    /// The value of the header `Authorization` for the push service at `origin` (RFC 8292 §3).
    /// `contact` is a `mailto:` URI, and `expires` is in seconds since 1970, at most a day ahead.
    pub fn authorization(&self, origin: &str, contact: &str, expires: u64) -> Option<String> {
        let parts =
            [json!({"typ": "JWT", "alg": "ES256"}), json!({"aud": origin, "exp": expires, "sub": contact})];
        let signed = parts.map(|part| BASE64URL.encode(part.to_string())).join(".");
        let signature = BASE64URL.encode(self.0.sign(&SystemRandom::new(), signed.as_bytes()).ok()?);
        Some(format!("vapid t={signed}.{signature}, k={}", self.public_key()))
    }
}

/// The properties of a new `PushSubscription`.
pub struct NewSubscription {
    /// `deviceClientId`.
    pub device: String,
    /// The URL, of which only the length has been checked.
    pub url: String,
    /// The keys, which are usable; `None` for messages without encryption.
    pub keys: Option<Keys>,
    /// `expires`, in ms since 1970.
    pub expires_ms: Option<i64>,
    /// The names of the types to report; `None` for all.
    pub types: Option<Vec<String>>,
    /// `announcesMail`, which is not standard. It comes with keys and the one type `EmailDelivery`.
    pub announces_mail: bool,
}

/// Reads the property `types`.
///
/// # Errors
/// `invalidProperties` for too many or too long names, or for other types than `announcesMail` needs.
pub fn types(fields: &mut Fields, announces_mail: bool) -> Result<Option<Vec<String>>, Error> {
    let types: Option<Vec<String>> = fields.take("types")?;
    let names = types.as_deref().unwrap_or_default();
    if names.len() > TYPES_MAX || names.iter().any(|name| name.len() > TYPE_MAX_BYTES) {
        let reason = format!("expected at most {TYPES_MAX} names of at most {TYPE_MAX_BYTES} bytes");
        return Err(Error::property("types", reason));
    }
    if announces_mail && !matches!(names, [only] if only == "EmailDelivery") {
        return Err(Error::property("types", "announcesMail needs the one type EmailDelivery"));
    }
    Ok(types)
}

impl NewSubscription {
    /// Reads all properties. `is_webmail` says whether the request uses the webmail's capability.
    ///
    /// # Errors
    /// `invalidProperties`.
    pub fn parse(properties: Object, is_webmail: bool) -> Result<NewSubscription, Error> {
        let mut fields = Fields::properties(properties);
        let mut text = |name: &str, max: usize| {
            let text = Some(fields.require::<String>(name)?).filter(|text| text.len() <= max);
            text.ok_or_else(|| Error::property(name, format!("expected at most {max} bytes")))
        };
        let device = text("deviceClientId", DEVICE_MAX_BYTES)?;
        let url = text("url", URL_MAX_BYTES)?;
        let keys: Option<Keys> = fields.take("keys")?;
        if keys.as_ref().is_some_and(|keys| keys.encrypt(b"").is_none()) {
            let reason = "expected an uncompressed point of P-256 in p256dh, and 16 bytes in auth";
            return Err(Error::property("keys", reason));
        }
        let announces_mail = is_webmail && fields.or_default::<bool>("announcesMail")?;
        if announces_mail && keys.is_none() {
            return Err(Error::property("keys", "announcesMail needs encryption"));
        }
        let expires_ms = fields.date("expires")?;
        let types = types(&mut fields, announces_mail)?;
        fields.finish()?;
        Ok(NewSubscription { device, url, keys, expires_ms, types, announces_mail })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;

    // The values of RFC 8291 appendix A.
    const CLIENT: &str =
        "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
    const SERVER: &str =
        "BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A8";
    const AUTH: &str = "BTBZMqHH6r4Tts7J_aSIgg";

    fn bytes(text: &str) -> Vec<u8> {
        BASE64URL.decode(text).unwrap()
    }

    fn keys() -> Keys {
        Keys { p256dh: CLIENT.to_owned(), auth: AUTH.to_owned() }
    }

    #[test]
    fn the_example_of_rfc_8291_is_reproduced() {
        let shared = bytes("kyrL1jIIOHEzg3sM2ZWRHDRB62YACZhhSlknJ672kSs");
        let payload = b"When I grow up, I want to be a watermelon";
        let body = keys().seal(&shared, &bytes(SERVER), &bytes("DGv6ra1nlYgDCS1FRnbzlw"), payload);
        let expected = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLoc\
            InmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj\
            _Qulcy4a-fN";
        assert_eq!(body, Some(bytes(expected)));
    }

    #[test]
    fn a_message_has_at_most_4096_bytes_and_never_repeats() {
        let encrypt = |size| keys().encrypt(&vec![0; size]);
        assert_eq!(encrypt(PAYLOAD_MAX_BYTES).unwrap().len(), 4096);
        assert_eq!(encrypt(PAYLOAD_MAX_BYTES + 1), None);
        assert_ne!(encrypt(1), encrypt(1));
    }

    #[test]
    fn every_seed_but_zero_gives_one_key() {
        let public = |seed| Vapid::from_seed(seed).map(|vapid| vapid.public_key());
        assert_eq!(public([0xff; 32]).unwrap().len(), 87);
        assert_eq!(public([0; 32]), None);
        assert_ne!(public([1; 32]).unwrap(), public([2; 32]).unwrap());
    }

    #[test]
    fn keys_are_read_in_each_spelling_and_must_be_usable() {
        let parse = |keys: Value| {
            let new = json!({"deviceClientId": "a", "url": "https://push.example/", "keys": keys});
            NewSubscription::parse(crate::object(new), false).is_ok()
        };
        let standard = CLIENT.replace('-', "+").replace('_', "/") + "=";
        assert!(parse(json!({"p256dh": CLIENT, "auth": AUTH})));
        assert!(parse(json!({"p256dh": standard, "auth": format!("{AUTH}==")})));
        assert!(!parse(json!({"p256dh": CLIENT.replace("BCVx", "BCVy"), "auth": AUTH})), "not on the curve");
        assert!(!parse(json!({"p256dh": CLIENT, "auth": "AAAA"})));
        assert!(!parse(json!({"p256dh": CLIENT})));
    }
}
