//! The operations on certificates.

use super::macros::operations;

operations! {
    tag: "certificates";

    /// Orders certificates by ACME at once. The orders run in the background; an entry's
    /// `requested` is true until its order has ended.
    RequestCertificate() {
        route: POST "/certificate-requests",
        query: none,
        request: json(CertificateRequest),
        response: 202 page(Certificate),
        subject: None,
        who: Administrator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the certificates in the directory, the host names that are to get one by ACME, and the
    /// certificate files of the node that answers. The sort keys are `name`, `expires` and `state`.
    /// Domain administrators must name a domain.
    ListCertificates() {
        route: GET "/certificates",
        query: ListQuery,
        request: none,
        response: 200 page(Certificate),
        subject: None,
        who: Administrator,
        token: Area(Cluster),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Stores a certificate in the directory, so that every node serves it for its DNS names.
    ImportCertificate() {
        route: POST "/certificates",
        query: none,
        request: json(NewCertificate),
        response: 201 page(Certificate),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the certificate of a host name from the directory, without revoking it.
    DeleteCertificate(
        /// The host name.
        name: String,
    ) {
        route: DELETE "/certificates/{name}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
