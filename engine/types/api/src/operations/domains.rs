//! The operations on domains, their DNS records and their migration.

use super::macros::operations;

operations! {
    tag: "domains";

    /// Lists the domains that the caller administers or has a right in, with their use of the plan.
    ListDomains() {
        route: GET "/domains",
        query: DomainQuery,
        request: none,
        response: 200 page(DomainOverview),
        subject: None,
        who: Staff,
        token: Area(Domains),
        open_to: [Support, BillingToken, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a domain with its administrator and its default addresses. It is only a claim until its name is
    /// proven. An administrator of all domains of a customer may add further ones to that customer.
    CreateDomain() {
        route: POST "/domains",
        query: none,
        request: json(NewDomain),
        response: 201 json(CreatedDomain),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a domain with its use of the plan.
    ShowDomain(domain: String) {
        route: GET "/domains/{domain}",
        query: none,
        request: none,
        response: 200 json(DomainDetails),
        subject: Domain,
        who: Staff,
        token: Area(Domains),
        open_to: [Support, BillingToken, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes a domain.
    ChangeDomain(domain: String) {
        route: PATCH "/domains/{domain}",
        query: none,
        request: json(DomainUpdate),
        response: 200 json(DomainDetails),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a domain with its accounts. Unless `purge` is given, all is kept for a restore.
    DeleteDomain(domain: String) {
        route: DELETE "/domains/{domain}",
        query: DeleteQuery,
        request: none,
        response: 200 json(Deletion),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Looks in the DNS for the proof of a claim, and returns the domain. Its `proof` has the result. A proof
    /// replaces a provisional name, but does not change the state.
    CheckDomainProof(domain: String) {
        route: POST "/domains/{domain}/proof/check",
        query: none,
        request: none,
        response: 200 json(DomainDetails),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Adds a domain alias. Its name must be proven first.
    AddDomainAlias(
        domain: String,
        /// The name of the domain alias.
        alias: String,
    ) {
        route: PUT "/domains/{domain}/aliases/{alias}",
        query: ProofQuery,
        request: none,
        response: 200 json(DomainDetails),
        subject: Domain,
        who: Operator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a domain alias, and lists the accounts and aliases whose destinations still name it.
    RemoveDomainAlias(
        domain: String,
        /// The name of the domain alias.
        alias: String,
    ) {
        route: DELETE "/domains/{domain}/aliases/{alias}",
        query: none,
        request: none,
        response: 200 json(RemovedDomainAlias),
        subject: Domain,
        who: Operator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the signature template of a domain.
    ShowSignatureTemplate(domain: String) {
        route: GET "/domains/{domain}/signature",
        query: none,
        request: none,
        response: 200 json(SignatureTemplate),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the signature template of a domain. An empty text removes it.
    SetSignatureTemplate(domain: String) {
        route: PUT "/domains/{domain}/signature",
        query: none,
        request: json(SignatureTemplate),
        response: 200 json(SignatureTemplate),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets the recipient of mail to unknown addresses.
    SetCatchAll(domain: String) {
        route: PUT "/domains/{domain}/catch-all",
        query: none,
        request: json(CatchAll),
        response: 200 json(DomainDetails),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the catch-all, so that mail to unknown addresses is rejected.
    RemoveCatchAll(domain: String) {
        route: DELETE "/domains/{domain}/catch-all",
        query: none,
        request: none,
        response: 200 json(DomainDetails),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the DNS records that a domain or domain alias should publish.
    ShowDomainDns(domain: String) {
        route: GET "/domains/{domain}/dns",
        query: none,
        request: none,
        response: 200 json(DomainDns),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Publishes the records of a domain or domain alias at `dns_update.server` now, and says what has
    /// become of each. The server also does this by itself, but then replaces no record of somebody else.
    PublishDomainDns(domain: String) {
        route: POST "/domains/{domain}/dns/publication",
        query: none,
        request: json(DnsPublicationRequest),
        response: 200 json(DnsPublication),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Looks up the published records, and returns what is wrong with them. A pending DKIM key
    /// whose record is found becomes active, and the domain's own host names are announced if they
    /// work.
    CheckDomainDns(domain: String) {
        route: POST "/domains/{domain}/dns/check",
        query: none,
        request: none,
        response: 200 json(DomainDns),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Shows the state of a domain, its old server, and how many accounts have moved.
    ShowDomainMigration(domain: String) {
        route: GET "/domains/{domain}/migration",
        query: none,
        request: none,
        response: 200 json(DomainMigration),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the accounts of a domain with their phases, in the order of their creation.
    ListAccountMigrations(domain: String) {
        route: GET "/domains/{domain}/migration/accounts",
        query: AccountMigrationQuery,
        request: none,
        response: 200 page(AccountMigration),
        subject: Domain,
        who: Administrator,
        token: Area(Accounts),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Queues accounts for their move from the old server.
    ///
    /// Each account is copied, compared and switched on its own. One that is on its way, or was
    /// copied already, only takes a given password. The status is 200 even if rows failed.
    StartMigrationBatch(domain: String) {
        route: POST "/domains/{domain}/migration/batches",
        query: none,
        request: json(NewMigrationBatch),
        response: 200 page(MigrationStart),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Collects the late mail of all moved accounts once more, and then makes the domain live.
    ///
    /// The response does not wait for that. If a collection fails, `finishing` ends and the domain
    /// stays migrating.
    FinishDomainMigration(domain: String) {
        route: POST "/domains/{domain}/migration/finish",
        query: MigrationFinishQuery,
        request: none,
        response: 200 json(DomainMigration),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Names or changes the own old server of a domain. It is refused if the domain uses a shared one.
    SetOldServer(domain: String) {
        route: PATCH "/domains/{domain}/migration/server",
        query: none,
        request: json(OldServerUpdate),
        response: 200 json(DomainMigration),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the old server of a domain that is not migrating, with all passwords for it.
    RemoveOldServer(domain: String) {
        route: DELETE "/domains/{domain}/migration/server",
        query: none,
        request: none,
        response: 200 json(DomainMigration),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Runs the check before a move for one domain, for up to five minutes. The list has an entry for
    /// each service of the old server, and one for each finding. The status is 200 even if checks failed.
    TestOldServer(domain: String) {
        route: POST "/domains/{domain}/migration/test",
        query: none,
        request: json(OldServerTest),
        response: 200 page(OldServerCheck),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Renames a domain. The old name becomes a domain alias, so mail and logins with it go on
    /// working.
    RenameDomain(domain: String) {
        route: POST "/domains/{domain}/rename",
        query: none,
        request: json(DomainRename),
        response: 200 json(DomainDetails),
        subject: Domain,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the storage that the mail of a domain occupies.
    ShowDomainUsage(domain: String) {
        route: GET "/domains/{domain}/usage",
        query: none,
        request: none,
        response: 200 json(DomainUsage),
        subject: Domain,
        who: Staff,
        token: Area(Domains),
        open_to: [Support, BillingToken, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the health checks of a domain, and their facts. If `dns` is `null`, ask again in a
    /// moment.
    ShowDomainWarnings(domain: String) {
        route: GET "/domains/{domain}/warnings",
        query: none,
        request: none,
        response: 200 json(DomainWarnings),
        subject: Domain,
        who: Staff,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Searches the customers, domains, accounts and aliases that the caller may list.
    Search() {
        route: GET "/search",
        query: SearchQuery,
        request: none,
        response: 200 json(SearchResults),
        subject: None,
        who: Staff,
        token: AllAreas,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
