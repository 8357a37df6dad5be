//! A node's TLS credentials (its key, its certificate and the CA certificate), and certificate
//! verification.

use crate::authority::subject_of;
use crate::name::Subject;
use crate::{ClusterId, Error, NodeKey, NodeName};
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, TrustAnchor, UnixTime};
use std::fmt;
use std::sync::Arc;
use webpki::KeyUsage;

/// The credentials that a node presents, and the CA that it trusts.
#[derive(Clone)]
pub struct Identity {
    cluster: ClusterId,
    node: NodeName,
    pub(crate) certified: Arc<CertifiedKey>,
    pub(crate) trust: Trust,
}

impl Identity {
    /// Assembles an identity from a key and two DER-encoded certificates.
    ///
    /// # Errors
    /// [`Error::Identity`] if the certificate has expired, was not issued to `node` by the CA of
    /// `cluster`, or does not match `key`.
    pub fn new(
        cluster: ClusterId,
        node: NodeName,
        certificate: Vec<u8>,
        key: &NodeKey,
        authority_certificate: Vec<u8>,
    ) -> Result<Identity, Error> {
        let local = CertificateDer::from(certificate);
        let authority = CertificateDer::from(authority_certificate);
        let trust = Trust::new(cluster, &authority)?;
        let verified = trust.verify(&local, &[], UnixTime::now(), KeyUsage::server_auth());
        let subject = verified.map_err(|e| Error::Identity(e.to_string()))?;
        if subject != node {
            return Err(Error::Identity(format!("the certificate belongs to {subject}, not to {node}")));
        }
        let secret = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.pkcs8().to_vec()));
        // The chain includes the CA certificate, because a joining node knows only its fingerprint.
        let certified = CertifiedKey::from_der(vec![local, authority], secret, &provider());
        let certified = Arc::new(certified.map_err(|e| Error::Identity(e.to_string()))?);
        Ok(Identity { cluster, node, certified, trust })
    }

    /// Returns the cluster that the certificate belongs to.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Returns the node that the certificate was issued to.
    #[must_use]
    pub fn node(&self) -> NodeName {
        self.node
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({} of {})", self.node, self.cluster)
    }
}

pub(crate) fn provider() -> CryptoProvider {
    rustls::crypto::aws_lc_rs::default_provider()
}

/// The only trusted CA, and the cluster for which it is trusted.
#[derive(Clone, Debug)]
pub(crate) struct Trust {
    pub(crate) cluster: ClusterId,
    anchor: TrustAnchor<'static>,
}

/// The reason why a certificate was rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum VerifyError {
    #[error("the certificate belongs to cluster {found}, not to cluster {wanted}")]
    OtherCluster { found: ClusterId, wanted: ClusterId },
    #[error("the certificate was not issued by the CA of cluster {0}")]
    OtherAuthority(ClusterId),
    #[error("the certificate has expired or is not yet valid; check the clocks")]
    Expired,
    #[error("the certificate belongs to {found}, not to {wanted}")]
    OtherNode { found: NodeName, wanted: NodeName },
    #[error("invalid certificate: {0}")]
    Unusable(String),
}

impl Trust {
    pub(crate) fn new(cluster: ClusterId, authority: &CertificateDer<'_>) -> Result<Trust, Error> {
        if subject_of(authority) != Some(Subject { cluster, node: None }) {
            return Err(Error::Identity(format!("not a CA certificate of cluster {cluster}")));
        }
        let anchor = webpki::anchor_from_trusted_cert(authority);
        let anchor = anchor.map_err(|e| Error::Identity(e.to_string()))?.to_owned();
        Ok(Trust { cluster, anchor })
    }

    /// Verifies a certificate and returns the node that it was issued to.
    pub(crate) fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Result<NodeName, VerifyError> {
        let unusable = |e: webpki::Error| VerifyError::Unusable(e.to_string());
        let parsed = webpki::EndEntityCert::try_from(certificate).map_err(unusable)?;
        let subject = subject_of(certificate);
        let other = subject.map(|s| s.cluster).filter(|cluster| *cluster != self.cluster);
        let anchors = std::slice::from_ref(&self.anchor);
        let algorithms = provider().signature_verification_algorithms.all;
        match parsed.verify_for_usage(algorithms, anchors, intermediates, now, usage, None, None) {
            Ok(_) => (),
            Err(webpki::Error::CertExpired { .. } | webpki::Error::CertNotValidYet { .. }) => {
                return Err(VerifyError::Expired);
            }
            // The claimed cluster is unverified and serves only to improve the error message.
            Err(_) => {
                return Err(match other {
                    Some(found) => VerifyError::OtherCluster { found, wanted: self.cluster },
                    None => VerifyError::OtherAuthority(self.cluster),
                });
            }
        }
        match subject {
            Some(Subject { cluster, node: Some(node) }) if cluster == self.cluster => Ok(node),
            _ => Err(VerifyError::Unusable("the subject is not a node of this cluster".to_owned())),
        }
    }
}
