//! DANE for SMTP (RFC 7672): matches a server's certificates against its TLSA records.
//!
//! The caller must have obtained the records from a DNSSEC-validated answer.

use super::pkix;
use super::report::{ResultType, TlsFailure};
use super::sts::name_matches;
use crate::tls::public_key;
use rustls_pki_types::{CertificateDer, TrustAnchor};
use sha2::{Digest, Sha256, Sha512};
use std::fmt::{self, Write};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// Certificate usage DANE-TA: the record names an issuer of the server's certificate.
const USAGE_TRUST_ANCHOR: u8 = 2;
/// Certificate usage DANE-EE: the record names the server's own certificate.
const USAGE_END_ENTITY: u8 = 3;
const SELECTOR_CERTIFICATE: u8 = 0;
const SELECTOR_PUBLIC_KEY: u8 = 1;
const MATCHING_FULL: u8 = 0;
const MATCHING_SHA256: u8 = 1;
const MATCHING_SHA512: u8 = 2;
/// The maximum number of certificates of a chain that are examined.
const CHAIN_MAX: usize = 10;

/// A TLSA record (RFC 6698 §2.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The certificate usage. SMTP knows only 2 and 3 (RFC 7672 §3.1.3).
    pub usage: u8,
    /// 0 for the whole certificate, 1 for its public key.
    pub selector: u8,
    /// 0 for the data itself, 1 for its SHA-256 digest, 2 for its SHA-512 digest.
    pub matching: u8,
    /// The certificate association data.
    pub data: Vec<u8>,
}

impl Record {
    fn is_usable(&self) -> bool {
        matches!(self.usage, USAGE_TRUST_ANCHOR | USAGE_END_ENTITY)
            && matches!(self.selector, SELECTOR_CERTIFICATE | SELECTOR_PUBLIC_KEY)
            && matches!(
                (self.matching, self.data.len()),
                (MATCHING_FULL, 1..) | (MATCHING_SHA256, 32) | (MATCHING_SHA512, 64)
            )
    }

    fn matches(&self, certificate: &[u8]) -> bool {
        let key;
        let selected = if self.selector == SELECTOR_PUBLIC_KEY {
            let Ok(found) = public_key(certificate) else { return false };
            key = found;
            key.as_ref()
        } else {
            certificate
        };
        match self.matching {
            MATCHING_SHA256 => Sha256::digest(selected)[..] == self.data,
            MATCHING_SHA512 => Sha512::digest(selected)[..] == self.data,
            _ => selected == self.data,
        }
    }
}

/// The presentation format (RFC 6698 §2.2).
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.usage, self.selector, self.matching)?;
        f.write_char(' ')?;
        self.data.iter().try_for_each(|byte| write!(f, "{byte:02X}"))
    }
}

/// The TLSA records of one host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tlsa {
    /// The TLSA base domain, which is sent as SNI (RFC 7672 §8.1).
    pub base: String,
    /// All records, including unusable ones.
    pub records: Vec<Record>,
}

impl Tlsa {
    /// Returns whether any record can authenticate the server. If none can, TLS is still mandatory
    /// (RFC 7672 §2.2).
    pub fn is_usable(&self) -> bool {
        self.records.iter().any(Record::is_usable)
    }

    /// Returns the usable records of one usage. A SHA-512 record supersedes the SHA-256 records
    /// with the same selector (RFC 7671 §9).
    fn usable(&self, usage: u8) -> impl Iterator<Item = &Record> {
        let all =
            move || self.records.iter().filter(move |record| record.usage == usage && record.is_usable());
        let strong = [SELECTOR_CERTIFICATE, SELECTOR_PUBLIC_KEY].map(|selector| {
            all().any(|record| record.selector == selector && record.matching == MATCHING_SHA512)
        });
        all().filter(move |record| {
            record.matching != MATCHING_SHA256 || strong.get(usize::from(record.selector)) != Some(&true)
        })
    }

    /// Authenticates `chain`, leaf first. Under DANE-EE, names and dates are ignored (RFC 7672
    /// §3.1.1). Under DANE-TA, the leaf must be for the base domain or one of `domains`, which are
    /// the recipient domain and its canonical name (§3.2.2).
    ///
    /// # Errors
    /// The reason why no record authenticates the chain.
    pub fn verify(&self, chain: &[CertificateDer<'_>], domains: &[&str]) -> Result<(), TlsFailure> {
        let chain = chain.get(..CHAIN_MAX).unwrap_or(chain);
        let no_match = || TlsFailure::new(ResultType::TlsaInvalid, "no matching DANE TLSA records");
        let leaf = chain.first().ok_or_else(no_match)?;
        if self.usable(USAGE_END_ENTITY).any(|record| record.matches(leaf)) {
            return Ok(());
        }
        let anchors: Vec<_> =
            self.usable(USAGE_TRUST_ANCHOR).flat_map(|record| anchors(record, chain)).collect();
        if anchors.is_empty() {
            return Err(no_match());
        }
        let verified = pkix::verify_path(chain, &anchors)?;
        let common = common_names(leaf);
        let is_named = |name: &str| {
            pkix::has_name(&verified, name) || common.iter().any(|pattern| name_matches(pattern, name))
        };
        if is_named(&self.base) || domains.iter().any(|name| is_named(name)) {
            Ok(())
        } else {
            Err(pkix::name_mismatch(&self.base))
        }
    }
}

/// Returns the trust anchors that a DANE-TA record designates. If the record holds a whole
/// certificate or key, the server need not send that issuer (RFC 7672 §3.1.2).
fn anchors(record: &Record, chain: &[CertificateDer<'_>]) -> Vec<TrustAnchor<'static>> {
    let anchor = |der: &CertificateDer<'_>| Some(webpki::anchor_from_trusted_cert(der).ok()?.to_owned());
    let sent: Vec<_> = chain.iter().skip(1).filter(|der| record.matches(der)).filter_map(anchor).collect();
    match (record.selector, record.matching) {
        _ if !sent.is_empty() => sent,
        (SELECTOR_CERTIFICATE, MATCHING_FULL) => anchor(&record.data.as_slice().into()).into_iter().collect(),
        // A bare key has no name, so it may be the issuer of any certificate of the chain.
        (_, MATCHING_FULL) => {
            let issuer = |der: &CertificateDer<'_>| {
                let (_, certificate) = X509Certificate::from_der(der).ok()?;
                Some(TrustAnchor {
                    subject: contents(certificate.issuer().as_raw())?.into(),
                    subject_public_key_info: contents(&record.data)?.into(),
                    name_constraints: None,
                })
            };
            chain.iter().filter_map(issuer).collect()
        }
        _ => Vec::new(),
    }
}

/// Strips the tag and the length from a DER value.
fn contents(der: &[u8]) -> Option<Vec<u8>> {
    yasna::parse_der(der, |reader| reader.read_tagged_der()).ok().map(|value| value.value().to_vec())
}

/// Returns the common names of a certificate without DNS names, which then count instead (RFC 7672
/// §3.2.3).
fn common_names(der: &[u8]) -> Vec<String> {
    let Ok((_, certificate)) = X509Certificate::from_der(der) else { return Vec::new() };
    let is_dns = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_) | GeneralName::Invalid(..));
    match certificate.subject_alternative_name() {
        Ok(Some(names)) if names.value.general_names.iter().any(is_dns) => Vec::new(),
        Ok(_) => {
            let names = certificate.subject().iter_common_name();
            names.filter_map(|name| name.as_str().ok().map(str::to_owned)).collect()
        }
        Err(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};

    /// Returns a leaf with the given names, and its issuer.
    fn chain(names: &[&str], common_name: &str) -> [CertificateDer<'static>; 2] {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority = params.self_signed(&key).unwrap();
        let issuer = Issuer::new(params, key);
        let mut leaf =
            CertificateParams::new(names.iter().map(ToString::to_string).collect::<Vec<_>>()).unwrap();
        leaf.distinguished_name.push(DnType::CommonName, common_name);
        let leaf = leaf.signed_by(&KeyPair::generate().unwrap(), &issuer).unwrap();
        [leaf.der().clone(), authority.der().clone()]
    }

    fn record(usage: u8, selector: u8, matching: u8, certificate: &[u8]) -> Record {
        let data =
            if selector == 1 { public_key(certificate).unwrap().to_vec() } else { certificate.to_vec() };
        let data = match matching {
            0 => data,
            1 => Sha256::digest(data).to_vec(),
            _ => Sha512::digest(data).to_vec(),
        };
        Record { usage, selector, matching, data }
    }

    fn verify(records: &[Record], chain: &[CertificateDer<'_>]) -> Result<(), ResultType> {
        let tlsa = Tlsa { base: "mx.example.net".into(), records: records.to_vec() };
        tlsa.verify(chain, &["example.com"]).map_err(|failure| failure.result)
    }

    #[test]
    fn every_selector_and_matching_type() {
        let ours = chain(&["mx.example.net"], "x");
        let other = chain(&["mx.example.net"], "x");
        for (selector, matching) in [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2)] {
            let leaf = record(3, selector, matching, &ours[0]);
            let issuer = record(2, selector, matching, &ours[1]);
            for record in [leaf, issuer.clone()] {
                let records = [record];
                assert_eq!(verify(&records, &ours), Ok(()), "{records:?}");
                assert!(verify(&records, &other).is_err(), "{records:?}");
                // Anybody can append the published certificates to a chain.
                assert!(verify(&records, &[other[0].clone(), ours[0].clone(), ours[1].clone()]).is_err());
            }
            assert_eq!(verify(&[issuer], &ours[..1]).is_ok(), matching == 0, "the issuer is not sent");
        }
    }

    #[test]
    fn names_matter_only_under_a_trust_anchor() {
        for (names, common_name, is_valid) in [
            (&["example.com"][..], "x", true),
            (&["*.example.net"], "x", true),
            (&[], "mx.example.net", true),
            (&[], "x", false),
            (&["other.example"], "mx.example.net", false),
        ] {
            let chain = chain(names, common_name);
            let expected = if is_valid { Ok(()) } else { Err(ResultType::CertificateHostMismatch) };
            assert_eq!(verify(&[record(2, 1, 1, &chain[1])], &chain), expected, "{names:?} {common_name}");
            assert_eq!(verify(&[record(3, 1, 1, &chain[0])], &chain), Ok(()));
        }
    }

    #[test]
    fn unusable_and_superseded_records_do_not_count() {
        let [leaf, issuer] = chain(&["mx.example.net"], "x");
        let good = record(3, 1, 1, &leaf);
        let short = Record { data: vec![1; 31], ..good.clone() };
        let records = vec![
            record(1, 1, 1, &leaf),
            record(0, 0, 1, &issuer),
            short,
            Record { selector: 2, ..good.clone() },
        ];
        assert!(!Tlsa { base: String::new(), records }.is_usable());
        let chain = [leaf];
        assert_eq!(verify(&[good.clone(), record(3, 0, 2, &issuer)], &chain), Ok(()));
        assert_eq!(verify(&[good, record(3, 1, 2, &issuer)], &chain), Err(ResultType::TlsaInvalid));
    }
}
