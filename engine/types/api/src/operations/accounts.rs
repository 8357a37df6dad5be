//! The operations on accounts, their addresses, services and settings.

use super::macros::operations;

operations! {
    tag: "accounts";

    /// Lists the accounts that the caller may see.
    ///
    /// The storage use and the times of an entry are current. Where more than 200 accounts are in
    /// question, sorting and selecting by them uses figures that can be some minutes old.
    ListAccounts() {
        route: GET "/accounts",
        query: AccountQuery,
        request: none,
        response: 200 page(AccountDetails),
        subject: None,
        who: User,
        token: Area(Accounts),
        open_to: [Support, BillingToken, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates the account of a person, or a team mailbox or a room with its members.
    CreateAccount() {
        route: POST "/accounts",
        query: none,
        request: json(NewAccount),
        response: 201 json(CreatedAccount),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns an account with its storage use.
    ShowAccount(account: String) {
        route: GET "/accounts/{account}",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, BillingToken, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes an account.
    ChangeAccount(account: String) {
        route: PATCH "/accounts/{account}",
        query: none,
        request: json(AccountUpdate),
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [BillingToken, DomainToken, SignInLink],
        recent_sign_in: ForOthersAndStaff,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the members of a team mailbox or a room, or the kind of an account.
    ///
    /// The account of a person that gets another kind loses all its credentials, is enabled, and has its
    /// forwards to the outside paused. One that becomes a person loses its members, and has no password.
    /// Only an administrator adds members or changes the kind, and not with a token.
    ChangeTeam(account: String) {
        route: PATCH "/accounts/{account}/team",
        query: none,
        request: json(TeamUpdate),
        response: 200 json(AccountDetails),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes an account. Unless `purge` is given, its mail and settings are kept for a restore.
    DeleteAccount(account: String) {
        route: DELETE "/accounts/{account}",
        query: AccountDeleteQuery,
        request: none,
        response: 200 json(Deletion),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds an address to an account. The domain may be omitted.
    AddAddress(
        account: String,
        /// The address. Its domain may be omitted.
        address: String,
    ) {
        route: PUT "/accounts/{account}/addresses/{address}",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Enables or disables an address.
    EnableAddress(
        account: String,
        /// The address. Its domain may be omitted.
        address: String,
    ) {
        route: PATCH "/accounts/{account}/addresses/{address}",
        query: none,
        request: json(AddressUpdate),
        response: 200 json(AccountDetails),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes an address from an account.
    RemoveAddress(
        account: String,
        /// The address. Its domain may be omitted.
        address: String,
    ) {
        route: DELETE "/accounts/{account}/addresses/{address}",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the host names, ports and limits with which a mail client uses an account.
    ShowClientSettings(account: String) {
        route: GET "/accounts/{account}/client-settings",
        query: none,
        request: none,
        response: 200 json(ClientSettings),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the forward and the group of an account, even if they are switched off, the groups
    /// that the account is in, and the addresses whose mail arrives in it.
    ShowDelivery(account: String) {
        route: GET "/accounts/{account}/delivery",
        query: none,
        request: none,
        response: 200 json(AccountDelivery),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the folder separator and prefix that the account's IMAP clients and Sieve scripts
    /// use.
    ShowFolderNaming(account: String) {
        route: GET "/accounts/{account}/folder-naming",
        query: none,
        request: none,
        response: 200 json(FolderNaming),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets the folder separator and prefix. Open IMAP sessions keep the previous ones.
    SetFolderNaming(account: String) {
        route: PUT "/accounts/{account}/folder-naming",
        query: none,
        request: json(NewFolderNaming),
        response: 200 json(FolderNaming),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Forwards the mail of an account, or switches forwarding off and keeps the list.
    SetForward(account: String) {
        route: PUT "/accounts/{account}/forward",
        query: none,
        request: json(Forward),
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Stops forwarding.
    RemoveForward(account: String) {
        route: DELETE "/accounts/{account}/forward",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns who may write to a group, and whether its members may send from its addresses.
    ShowGroupPolicy(account: String) {
        route: GET "/accounts/{account}/group-policy",
        query: none,
        request: none,
        response: 200 json(GroupPolicy),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes who may write to a group, and whether its members may send from its addresses.
    ChangeGroupPolicy(account: String) {
        route: PATCH "/accounts/{account}/group-policy",
        query: none,
        request: json(GroupPolicyUpdate),
        response: 200 json(GroupPolicy),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows the progress or the result of an account's IMAP import, for each folder.
    ShowImapImport(account: String) {
        route: GET "/accounts/{account}/imap-import",
        query: none,
        request: none,
        response: 200 json(ImapImport),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Pauses or resumes an account's IMAP import. One that has ended stays as it is.
    PauseImapImport(account: String) {
        route: PATCH "/accounts/{account}/imap-import",
        query: none,
        request: json(ImapImportUpdate),
        response: 200 json(ImapImport),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Stops an account's IMAP import, and removes the job with its password. The mail stays.
    CancelImapImport(account: String) {
        route: DELETE "/accounts/{account}/imap-import",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Makes an LDAP account a local account without a password. One that has left is disabled.
    ///
    /// While `adopt` is on, the next sync takes the account back if its entry is still listed.
    ReleaseLdapAccount(account: String) {
        route: DELETE "/accounts/{account}/ldap",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the names with which an account can log in besides its username and addresses. The
    /// first one is its name on the old server.
    ListLoginNames(account: String) {
        route: GET "/accounts/{account}/login-names",
        query: none,
        request: none,
        response: 200 page(LoginName),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds a login name. Only an operator may add one that is not an address in the account's
    /// domain.
    AddLoginName(
        account: String,
        /// The login name.
        name: String,
    ) {
        route: PUT "/accounts/{account}/login-names/{name}",
        query: none,
        request: none,
        response: 200 page(LoginName),
        subject: Account,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a login name. Open sessions stay.
    RemoveLoginName(
        account: String,
        /// The login name.
        name: String,
    ) {
        route: DELETE "/accounts/{account}/login-names/{name}",
        query: none,
        request: none,
        response: 200 page(LoginName),
        subject: Account,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the members of a group account.
    ChangeMembers(account: String) {
        route: PATCH "/accounts/{account}/members",
        query: none,
        request: json(MembersUpdate),
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows the move of an account from the old server, with its folders and what differs.
    ShowAccountMigration(account: String) {
        route: GET "/accounts/{account}/migration",
        query: none,
        request: none,
        response: 200 json(AccountMigration),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Marks an account as moved without a copy or a comparison, or takes that back.
    MarkAccountMigration(account: String) {
        route: PATCH "/accounts/{account}/migration",
        query: none,
        request: json(AccountMigrationUpdate),
        response: 200 json(AccountMigration),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Cancels the move of an account, which stays on the old server. The mail that was copied
    /// stays too.
    CancelAccountMigration(account: String) {
        route: DELETE "/accounts/{account}/migration",
        query: none,
        request: none,
        response: 200 json(AccountMigration),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Moves an account to another domain, with its username, password and mail. Its old addresses
    /// become aliases, and its folders are no longer shared.
    MoveAccount(account: String) {
        route: POST "/accounts/{account}/move",
        query: none,
        request: json(AccountMove),
        response: 200 json(AccountDetails),
        subject: Account,
        who: Operator,
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the language, the time zone and the theme of an account.
    ShowPreferences(account: String) {
        route: GET "/accounts/{account}/preferences",
        query: none,
        request: none,
        response: 200 json(Preferences),
        subject: Account,
        who: OwnerOrWebmail,
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the language, the time zone or the theme of an account.
    ChangePreferences(account: String) {
        route: PATCH "/accounts/{account}/preferences",
        query: none,
        request: json(PreferencesUpdate),
        response: 200 json(Preferences),
        subject: Account,
        who: OwnerOrWebmail,
        token: Area(Accounts),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the aliases, groups, forwards and catch-alls in the caller's domains that lead to an
    /// account.
    ListAccountReferences(account: String) {
        route: GET "/accounts/{account}/references",
        query: none,
        request: none,
        response: 200 page(AccountReference),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the senders that an account may use besides its own addresses.
    ListSendAsGrants(account: String) {
        route: GET "/accounts/{account}/send-as",
        query: none,
        request: none,
        response: 200 page(SendAsGrant),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lets an account send as `user@domain`, `@domain` or `*`. A domain administrator may grant
    /// only addresses of its own domains.
    GrantSendAs(
        account: String,
        /// An address, `@domain` or `*`.
        sender: String,
    ) {
        route: PUT "/accounts/{account}/send-as/{sender}",
        query: none,
        request: none,
        response: 200 page(SendAsGrant),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Revokes a grant.
    RevokeSendAs(
        account: String,
        /// An address, `@domain` or `*`.
        sender: String,
    ) {
        route: DELETE "/accounts/{account}/send-as/{sender}",
        query: none,
        request: none,
        response: 200 page(SendAsGrant),
        subject: Account,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Enables or disables the services of an account. The protocols and the webmail are
    /// permissions, which only an administrator can change; `disabled_features` in the response
    /// shows their state.
    ChangeServices(account: String) {
        route: PATCH "/accounts/{account}/services",
        query: none,
        request: json(ServicesUpdate),
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Completes an address from its beginning, or from a part of its local part or of its owner's
    /// name.
    ///
    /// Those who manage accounts or aliases are offered the ones that they may list. A mailbox
    /// owner is offered the address book of the own domain, unless the domain has none. At most 8
    /// addresses are returned, the best first.
    SuggestAddresses() {
        route: GET "/address-suggestions",
        query: AddressSuggestionQuery,
        request: none,
        response: 200 page(AddressSuggestion),
        subject: None,
        who: User,
        token: AllAreas,
        open_to: [SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates up to 50 accounts from a CSV file, and reports on each. For more, repeat the request
    /// with other `lines`. The status is 200 even if rows failed.
    ImportAccounts(domain: String) {
        route: POST "/domains/{domain}/account-imports",
        query: none,
        request: json(AccountImport),
        response: 200 json(AccountImportResult),
        subject: Domain,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Checks a CSV file of accounts, and marks each row that could not be created. Nothing is
    /// changed. The status is 200 even if rows are bad.
    PreviewAccountImport(domain: String) {
        route: POST "/domains/{domain}/account-imports/preview",
        query: none,
        request: json(AccountImport),
        response: 200 json(AccountImportResult),
        subject: Domain,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the IMAP imports of the accounts that the caller manages, with the folders that have
    /// an error.
    ListImapImports() {
        route: GET "/imap-imports",
        query: ImapImportQuery,
        request: none,
        response: 200 page(ImapImport),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Starts a pass for one account or for each row of a CSV file, or tests their logins.
    ///
    /// A pass copies the folders, messages, flags and subscriptions of the old server. A later pass
    /// carries over what has changed there. It replaces the account's previous job. The status is
    /// 200 even if rows failed.
    StartImapImports() {
        route: POST "/imap-imports",
        query: none,
        request: json(NewImapImports),
        response: 200 page(ImapImportStart),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Checks that a password hash is supported and that a Sieve script compiles. Nothing is
    /// changed.
    CheckImport() {
        route: POST "/import-checks",
        query: none,
        request: json(ImportCheck),
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the caller's own account.
    ShowMe() {
        route: GET "/me",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: None,
        who: User,
        token: Any,
        open_to: [AppPassword, SignInLink, MustChangePassword, MustSetUpSecondFactor],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
