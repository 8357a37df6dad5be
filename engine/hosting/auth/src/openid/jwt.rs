//! Signed JSON Web Tokens (RFC 7519, RFC 7515) and key sets (RFC 7517).
//!
//! Invariant: only a key from the provider's key set verifies a token, and only with an asymmetric
//! algorithm of that key's type. Keys and URLs in a token's header are ignored.

use super::claims::Claims;
use super::{OpenIdError, Problem};
use aws_lc_rs::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde_json::Value;

/// The most keys of a set that are kept.
const KEYS_MAX: usize = 32;
/// The longest member of a key. It admits an RSA modulus of 8,192 bits.
const MEMBER_MAX_BYTES: usize = 1400;
/// The most keys that are tried for one token.
const TRIES_MAX: usize = 4;
/// The first byte of an uncompressed point (SEC 1 §2.3.3).
const UNCOMPRESSED: u8 = 4;

/// How the signature of an algorithm is verified.
#[derive(Clone, Copy)]
enum Verifier {
    Rsa(&'static RsaParameters),
    /// With the `crv` of its keys.
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

/// The permitted values of `alg` (RFC 7518 §3.1, RFC 8037 §3.1).
fn verifier(algorithm: &str) -> Option<Verifier> {
    Some(match algorithm {
        "RS256" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
        "RS384" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
        "RS512" => Verifier::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
        "PS256" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
        "PS384" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
        "PS512" => Verifier::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
        "ES256" => Verifier::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED),
        "ES384" => Verifier::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED),
        "EdDSA" => Verifier::Curve("Ed25519", &signature::ED25519),
        _ => return None,
    })
}

/// `Ed25519` is the newer name of `EdDSA` on that curve (RFC 9864).
fn algorithm_name(text: &str) -> String {
    if text == "Ed25519" { "EdDSA".to_owned() } else { text.to_owned() }
}

/// A token whose signature is not verified yet.
pub struct Jwt<'a> {
    /// The header parameter `typ`, in lower case and without `application/`. It may be empty.
    pub kind: String,
    /// The claims.
    pub claims: Claims,
    algorithm: String,
    verifier: Verifier,
    /// Empty if the header names no key.
    key_id: String,
    signed: &'a str,
    signature: Vec<u8>,
}

/// The signature keys of a provider.
#[derive(Debug)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: String,
    /// The only algorithm for which the provider has published the key, or empty.
    algorithm: String,
    public: Public,
}

#[derive(Debug)]
enum Public {
    Rsa { n: Vec<u8>, e: Vec<u8> },
    Point { curve: String, bytes: Vec<u8> },
}

/// Whether a text has the shape of a signed JWT, whatever its content.
pub fn is_jwt(text: &str) -> bool {
    text.starts_with("eyJ") && text.split('.').count() == 3
}

impl<'a> Jwt<'a> {
    /// Decodes a token in the compact serialization.
    ///
    /// # Errors
    /// If it is malformed, is not signed with an asymmetric algorithm, or has critical extensions.
    pub fn parse(text: &'a str) -> Result<Jwt<'a>, OpenIdError> {
        let malformed = || Problem::Malformed.because("the token is not a signed JWT");
        let decode = |part: &str| BASE64_URL_SAFE_NO_PAD.decode(part).map_err(|_| malformed());
        let (signed, signature) = text.rsplit_once('.').ok_or_else(malformed)?;
        let (header, payload) = signed.split_once('.').ok_or_else(malformed)?;
        let header = Claims::parse(&decode(header)?).ok_or_else(malformed)?;
        let algorithm = algorithm_name(header.text("alg"));
        let unsupported = "the token is not signed with RS256, PS256, ES256, ES384, EdDSA or a relative";
        let verifier = verifier(&algorithm).filter(|_| !header.has("crit"));
        Ok(Jwt {
            kind: header.text("typ").to_ascii_lowercase().trim_start_matches("application/").to_owned(),
            claims: Claims::parse(&decode(payload)?).ok_or_else(malformed)?,
            algorithm,
            verifier: verifier.ok_or_else(|| Problem::Signature.because(unsupported))?,
            key_id: header.text("kid").to_owned(),
            signed,
            signature: decode(signature)?,
        })
    }
}

impl KeySet {
    /// Reads a key set. It skips the keys that it cannot use, because providers mix all kinds.
    ///
    /// # Errors
    /// If no usable key remains.
    pub fn parse(json: &[u8]) -> Result<KeySet, OpenIdError> {
        let set: Value = serde_json::from_slice(json).unwrap_or_default();
        let all = set.get("keys").and_then(Value::as_array).into_iter().flatten();
        let keys: Vec<Key> = all.filter_map(Key::read).take(KEYS_MAX).collect();
        if keys.is_empty() {
            return Err(
                Problem::Keys.because("the key set has no RSA, P-256, P-384 or Ed25519 signature key")
            );
        }
        Ok(KeySet(keys))
    }

    /// Whether one of the keys has signed a token.
    pub fn verifies(&self, token: &Jwt<'_>) -> bool {
        self.0.iter().filter_map(|key| key.verifies(token)).take(TRIES_MAX).any(|is_signed| is_signed)
    }
}

impl Key {
    fn read(json: &Value) -> Option<Key> {
        let text = |name: &str| json.get(name).and_then(Value::as_str).unwrap_or_default();
        let bytes = |name: &str| {
            BASE64_URL_SAFE_NO_PAD.decode(text(name).trim_end_matches('=')).ok().filter(|all| !all.is_empty())
        };
        let algorithm = algorithm_name(text("alg"));
        let curve = text("crv");
        let is_usable = matches!(text("use"), "" | "sig")
            && (algorithm.is_empty() || verifier(&algorithm).is_some())
            && ["kid", "n", "e", "x", "y"].into_iter().all(|name| text(name).len() <= MEMBER_MAX_BYTES);
        let public = match (text("kty"), curve) {
            _ if !is_usable => return None,
            ("RSA", _) => Public::Rsa { n: bytes("n")?, e: bytes("e")? },
            ("EC", "P-256" | "P-384") => Public::Point {
                curve: curve.to_owned(),
                bytes: [vec![UNCOMPRESSED], bytes("x")?, bytes("y")?].concat(),
            },
            ("OKP", "Ed25519") => Public::Point { curve: curve.to_owned(), bytes: bytes("x")? },
            _ => return None,
        };
        Some(Key { id: text("kid").to_owned(), algorithm, public })
    }

    /// Whether this key has signed a token; `None` if the token's header rules the key out.
    fn verifies(&self, token: &Jwt<'_>) -> Option<bool> {
        let message = token.signed.as_bytes();
        let given = token.signature.as_slice();
        let fits = (token.key_id.is_empty() || token.key_id == self.id)
            && (self.algorithm.is_empty() || self.algorithm == token.algorithm);
        let result = match (token.verifier, &self.public) {
            (Verifier::Rsa(parameters), Public::Rsa { n, e }) if fits => {
                // Some providers write the modulus with a sign byte.
                let n = n.strip_prefix(&[0]).unwrap_or(n.as_slice());
                RsaPublicKeyComponents { n, e: e.as_slice() }.verify(parameters, message, given)
            }
            (Verifier::Curve(wanted, algorithm), Public::Point { curve, bytes })
                if fits && curve.as_str() == wanted =>
            {
                UnparsedPublicKey::new(algorithm, bytes).verify(message, given)
            }
            _ => return None,
        };
        Some(result.is_ok())
    }
}
