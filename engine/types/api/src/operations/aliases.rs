//! The operations on aliases and their import.

use super::macros::operations;

operations! {
    tag: "aliases";

    /// Lists the disposable aliases of an account. The sort keys are `created`, `address`, `note`
    /// and `expires`.
    ListDisposableAliases(account: String) {
        route: GET "/accounts/{account}/disposable-aliases",
        query: ListQuery,
        request: none,
        response: 200 page(DisposableAlias),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a disposable alias, within the account's permissions and the domain's plan.
    CreateDisposableAlias(account: String) {
        route: POST "/accounts/{account}/disposable-aliases",
        query: none,
        request: json(NewDisposableAlias),
        response: 201 json(DisposableAlias),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the note or the expiry time of a disposable alias, or switches it on or off.
    ChangeDisposableAlias(
        account: String,
        /// The address of the alias, or its local part.
        alias: String,
    ) {
        route: PATCH "/accounts/{account}/disposable-aliases/{alias}",
        query: none,
        request: json(DisposableAliasUpdate),
        response: 200 json(DisposableAlias),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a disposable alias, which frees its address for others.
    DeleteDisposableAlias(
        account: String,
        /// The address of the alias, or its local part.
        alias: String,
    ) {
        route: DELETE "/accounts/{account}/disposable-aliases/{alias}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the aliases that the caller may see, including the default addresses.
    ///
    /// A search examines the address and the destinations. The sort keys are `created` (the
    /// default) and `address`.
    ListAliases() {
        route: GET "/aliases",
        query: ListQuery,
        request: none,
        response: 200 page(AliasInfo),
        subject: None,
        who: User,
        token: Area(Aliases),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates an alias.
    CreateAlias() {
        route: POST "/aliases",
        query: none,
        request: json(NewAlias),
        response: 201 json(AliasInfo),
        subject: None,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns an alias.
    ShowAlias(alias: String) {
        route: GET "/aliases/{alias}",
        query: none,
        request: none,
        response: 200 json(AliasInfo),
        subject: Alias,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes an alias.
    ChangeAlias(alias: String) {
        route: PATCH "/aliases/{alias}",
        query: none,
        request: json(AliasUpdate),
        response: 200 json(AliasInfo),
        subject: Alias,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes an alias.
    DeleteAlias(alias: String) {
        route: DELETE "/aliases/{alias}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Alias,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows every final recipient of an address, and why. No mail is sent.
    TestAddress(domain: String) {
        route: GET "/domains/{domain}/address-test",
        query: AddressTestQuery,
        request: none,
        response: 200 json(AddressTest),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the aliases of a domain as a CSV file, without the disposable ones.
    ExportAliases(domain: String) {
        route: GET "/domains/{domain}/alias-export",
        query: none,
        request: none,
        response: 200 json(AliasExport),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates or changes up to 50 aliases from a CSV file, and reports on each. For more, repeat
    /// the request with other `lines`. The status is 200 even if rows failed.
    ImportAliases(domain: String) {
        route: POST "/domains/{domain}/alias-imports",
        query: none,
        request: json(AliasImport),
        response: 200 json(AliasImportResult),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Checks a CSV file of aliases, and says for each row what an import would do. Nothing is
    /// changed. The status is 200 even if rows are bad.
    PreviewAliasImport(domain: String) {
        route: POST "/domains/{domain}/alias-imports/preview",
        query: none,
        request: json(AliasImport),
        response: 200 json(AliasImportResult),
        subject: Domain,
        who: StaffWith(Aliases),
        token: Area(Aliases),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }
}
