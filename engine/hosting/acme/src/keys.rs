//! The stable keys of the server's own names, and their TLSA records (RFC 7671 §8.1).
//!
//! Invariants:
//! - The certificate of such a name is stored together with the key that will replace its own.
//! - A renewal keeps both keys. Only an operator's rollover moves on to the next one.
//! - A rollover is refused while the name has TLSA records that lack the next key.

use crate::schedule::may_request;
use crate::source::select;
use crate::{CertificateService, Error, now_ms};
use aws_lc_rs::digest::{SHA256, digest};
use estafette_api_types::Certificate;
use estafette_directory::{Actor, CertificateChange, Change, Origin, Sealed};
use estafette_egress::Tlsa;
use estafette_types::Domain;
use rcgen::KeyPair;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

/// The public side of the stored certificate that all nodes serve for a host name.
pub struct ServedKeys {
    /// The chain, starting with the server's certificate.
    pub chain: Vec<CertificateDer<'static>>,
    /// The TLSA record of the certificate's key.
    pub current: Tlsa,
    /// The TLSA record of the key after the next rollover.
    pub next: Option<Tlsa>,
}

impl CertificateService {
    /// Returns the keys of a host name in lower-case ASCII. A certificate file gives `None`, because
    /// other nodes may have other files.
    pub fn served_keys(&self, name: &str) -> Option<ServedKeys> {
        let record = select(&self.peers.directory().read(), name).filter(|_| !self.has_file_for(name))?;
        let stored = record.certificate.as_ref()?;
        Some(ServedKeys {
            chain: CertificateDer::pem_slice_iter(stored.chain.as_bytes()).map_while(Result::ok).collect(),
            current: self.tlsa(&stored.key)?,
            next: stored.next_key.as_ref().and_then(|key| self.tlsa(key)),
        })
    }

    /// Returns the record `3 1 1`, which RFC 7672 §3.1 recommends.
    fn tlsa(&self, key: &Sealed) -> Option<Tlsa> {
        let pem = self.peers.directory().data_key().open(key).ok()?;
        let key = any_supported_type(&PrivateKeyDer::from_pem_slice(&pem).ok()?).ok()?;
        let data = digest(&SHA256, key.public_key()?.as_ref()).as_ref().to_vec();
        Some(Tlsa { usage: 3, selector: 1, matching: 1, data })
    }

    /// Returns the key for a new certificate, and the next key if the name is one of the server's.
    pub(crate) fn keys_for_order(
        &self,
        name: &str,
        is_server: bool,
    ) -> Result<(KeyPair, Option<Sealed>), rcgen::Error> {
        if !is_server {
            return Ok((KeyPair::generate()?, None));
        }
        let data_key = self.peers.directory().data_key();
        let host = self.peers.directory().read().certified_host(name).cloned().unwrap_or_default();
        let stored =
            host.certificate.iter().flat_map(|stored| [&stored.key].into_iter().chain(&stored.next_key));
        let mut stored = stored.skip(usize::from(host.rollover));
        let open = |key: &Sealed| KeyPair::from_pem(str::from_utf8(&data_key.open(key).ok()?).ok()?).ok();
        let mut take = || stored.next().and_then(open).map_or_else(KeyPair::generate, Ok);
        Ok((take()?, Some(data_key.seal(take()?.serialize_pem().as_bytes()))))
    }

    /// Asks the renewing node for a certificate with the next key of a host name, and returns its state.
    ///
    /// # Errors
    /// [`Error::Rollover`] if senders might not trust that key, or the CA's limits forbid an order.
    /// Otherwise as [`CertificateService::request`].
    #[crate::boxed]
    pub async fn roll_over(
        &self,
        (actor, origin): (Actor, Origin),
        name: &Domain,
    ) -> Result<Vec<Certificate>, Error> {
        if !self.is_enabled() {
            return Err(Error::Disabled);
        }
        let name = name.to_ascii();
        let refusal = |reason: String| Error::Rollover { name: name.clone(), reason };
        let host = self.survey().remove(&name).filter(|host| host.is_managed);
        let host =
            host.ok_or_else(|| refusal("it is no host name that gets its certificate by ACME".to_owned()))?;
        let stored = host.certificate().ok_or_else(|| Error::NotStored(name.clone()))?;
        if !may_request(host.record.as_deref(), now_ms()) {
            return Err(refusal("recent orders have failed; try again later".to_owned()));
        }
        let answer = self.net.resolver().uncached().tlsa(&format!("_25._tcp.{name}")).await;
        let published = answer.map_err(|error| refusal(error.to_string()))?.records;
        let next = stored.next_key.as_ref().and_then(|key| self.tlsa(key));
        if !published.is_empty() && next.is_none_or(|next| !published.contains(&next)) {
            return Err(refusal(
                "its TLSA records lack the next key; publish those that `estafette domain dns` prints"
                    .to_owned(),
            ));
        }
        let change = CertificateChange::Rollover { name: name.clone(), from: stored.key.clone() };
        self.peers.change(actor, origin, Change::Certificate(change)).await?;
        Ok(self.describe_current([(name, host)], now_ms()))
    }
}
