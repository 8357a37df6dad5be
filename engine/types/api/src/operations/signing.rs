//! The operations on DKIM keys and SRS.

use super::macros::operations;

operations! {
    tag: "signing";

    /// Lists the DKIM keys of a domain or domain alias, and makes the first one if there is none.
    ListDkimKeys(domain: String) {
        route: GET "/domains/{domain}/dkim",
        query: none,
        request: none,
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Looks up the records, and activates the pending keys that they show.
    CheckDkimKeys(domain: String) {
        route: POST "/domains/{domain}/dkim/check",
        query: none,
        request: none,
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Imports a key. Its record usually exists, so a pending key is checked at once.
    ImportDkimKey(domain: String) {
        route: POST "/domains/{domain}/dkim/import",
        query: none,
        request: json(DkimImport),
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a key other than the active RSA key.
    RemoveDkimKey(
        domain: String,
        /// The selector of the DKIM key.
        selector: String,
    ) {
        route: DELETE "/domains/{domain}/dkim/keys/{selector}",
        query: none,
        request: none,
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Activates a key without regard to the DNS.
    ActivateDkimKey(
        domain: String,
        /// The selector of the DKIM key.
        selector: String,
    ) {
        route: POST "/domains/{domain}/dkim/keys/{selector}/activate",
        query: none,
        request: none,
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Generates a pending key.
    RotateDkimKey(domain: String) {
        route: POST "/domains/{domain}/dkim/rotate",
        query: none,
        request: json(DkimRotation),
        response: 200 page(DkimKey),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows the settings of SRS.
    ShowSrs() {
        route: GET "/srs",
        query: none,
        request: none,
        response: 200 json(Srs),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Turns SRS on or off, or sets its domain.
    ChangeSrs() {
        route: PATCH "/srs",
        query: none,
        request: json(SrsUpdate),
        response: 200 json(Srs),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Puts the given secrets, or a generated one, in front of the present ones.
    AddSrsSecrets() {
        route: POST "/srs/secrets",
        query: none,
        request: json(NewSrsSecrets),
        response: 200 json(Srs),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes all secrets but the one that makes new addresses.
    RemoveOldSrsSecrets() {
        route: DELETE "/srs/secrets/old",
        query: none,
        request: none,
        response: 200 json(Srs),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
