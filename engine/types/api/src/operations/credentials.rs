//! The operations on passwords, second factors, passkeys and single-use links.

use super::macros::operations;

operations! {
    tag: "credentials";

    /// Lists the app passwords of an account.
    ///
    /// The sort keys are `name`, `created` and `last_used`.
    ListAppPasswords(account: String) {
        route: GET "/accounts/{account}/app-passwords",
        query: ListQuery,
        request: none,
        response: 200 page(AppPassword),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates an app password for the caller's own account.
    CreateAppPassword(account: String) {
        route: POST "/accounts/{account}/app-passwords",
        query: none,
        request: json(NewAppPassword),
        response: 201 json(CreatedAppPassword),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Revokes an app password, and ends the sessions that began with it.
    RevokeAppPassword(
        account: String,
        /// The ID of the app password.
        id: u32,
    ) {
        route: DELETE "/accounts/{account}/app-passwords/{id}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the state of an account's credentials.
    ShowCredentials(account: String) {
        route: GET "/accounts/{account}/credentials",
        query: none,
        request: none,
        response: 200 json(CredentialStatus),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [Support, BillingToken, DomainToken, SignInLink, MustChangePassword, MustSetUpSecondFactor],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a link with which the owner sets a password, and mails or returns it.
    ///
    /// The link is valid for a week, and replaces an earlier invitation. A present password stays
    /// valid until the link is used.
    CreateInvitation(account: String) {
        route: POST "/accounts/{account}/invitation",
        query: none,
        request: json(NoticeRecipient),
        response: 201 json(CreatedSingleUseLink),
        subject: Account,
        who: StaffWith(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Revokes the invitation of an account, if it has one.
    RevokeInvitation(account: String) {
        route: DELETE "/accounts/{account}/invitation",
        query: none,
        request: none,
        response: 200 json(CredentialStatus),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the passkeys of an account.
    ///
    /// The sort keys are `name`, `created` and `last_used`.
    ListPasskeys(account: String) {
        route: GET "/accounts/{account}/passkeys",
        query: ListQuery,
        request: none,
        response: 200 page(Passkey),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds the passkey that the browser has made from the options.
    AddPasskey(account: String) {
        route: POST "/accounts/{account}/passkeys",
        query: none,
        request: json(NewPasskey),
        response: 201 json(Passkey),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Begins to register a passkey for the caller's own account.
    ///
    /// A passkey replaces the password and the second factor, so the caller proves both. It belongs
    /// to the host name in the request's `Origin`.
    BeginPasskeyRegistration(account: String) {
        route: POST "/accounts/{account}/passkeys/options",
        query: none,
        request: json(PasswordConfirmation),
        response: 200 json(PasskeyOptions),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a passkey, and ends the sessions that began with it.
    RemovePasskey(
        account: String,
        /// The ID of the passkey.
        id: u32,
    ) {
        route: DELETE "/accounts/{account}/passkeys/{id}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets a password, or generates one.
    ///
    /// All other sessions of the account end, and so do its single-use links. Its app passwords,
    /// passkeys and API tokens are revoked too, unless the account itself sets `keep_credentials`.
    SetPassword(account: String) {
        route: PUT "/accounts/{account}/password",
        query: none,
        request: json(NewPassword),
        response: 200 json(Credentials),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken, MustChangePassword],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets whether the next sign-in must replace the password.
    RequirePasswordChange(account: String) {
        route: PATCH "/accounts/{account}/password",
        query: none,
        request: json(PasswordUpdate),
        response: 200 json(CredentialStatus),
        subject: Account,
        who: StaffWith(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the password, the app passwords and the API tokens, which prevents logins.
    RemovePassword(account: String) {
        route: DELETE "/accounts/{account}/password",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Gives an account a password hash in one of Dovecot's schemes. The first login with the
    /// password replaces it by Argon2id. An account that has an Argon2id hash keeps it, unless
    /// `replace` is set.
    ImportPassword(account: String) {
        route: PUT "/accounts/{account}/password/hash",
        query: none,
        request: json(PasswordImport),
        response: 200 json(ImportedPassword),
        subject: Account,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sends a link to confirm a new recovery address, or removes the recovery address.
    ///
    /// The old address stays in use until the new one is confirmed. An administrator can only
    /// remove it.
    SetRecoveryAddress(account: String) {
        route: PUT "/accounts/{account}/recovery-address",
        query: none,
        request: json(RecoveryAddressUpdate),
        response: 200 json(CredentialStatus),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Switches the second factor on.
    ///
    /// From then on, mail protocols and HTTP Basic authentication accept only app passwords. All
    /// other sessions that began with the account's password end.
    EnableSecondFactor(account: String) {
        route: PUT "/accounts/{account}/second-factor",
        query: none,
        request: json(NewSecondFactor),
        response: 200 json(RecoveryCodes),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [MustSetUpSecondFactor],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces all recovery codes. The owner needs a code.
    ReplaceRecoveryCodes(account: String) {
        route: POST "/accounts/{account}/second-factor/recovery-codes",
        query: none,
        request: json(PasswordConfirmation),
        response: 200 json(RecoveryCodes),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Switches the second factor off, and deletes the recovery codes. The owner needs a code.
    ResetSecondFactor(account: String) {
        route: POST "/accounts/{account}/second-factor/reset",
        query: none,
        request: json(PasswordConfirmation),
        response: 200 json(CredentialStatus),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Generates a secret for an authenticator app.
    ///
    /// Nothing changes until the secret is sent back with a code.
    GenerateSecondFactorSecret(account: String) {
        route: POST "/accounts/{account}/second-factor/secret",
        query: none,
        request: none,
        response: 200 json(SecondFactorSecret),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [MustSetUpSecondFactor],
        recent_sign_in: ForOthers,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a link that signs a browser in to an account.
    ///
    /// The link works once, for five minutes, and replaces an earlier one. It is announced to the
    /// owner. Its session needs the second factor, if there is one, and opens no mail. The accounts
    /// of operators, resellers and support staff have no such links.
    CreateSignInLink(account: String) {
        route: POST "/accounts/{account}/sign-in-link",
        query: none,
        request: none,
        response: 201 json(CreatedSingleUseLink),
        subject: Account,
        who: StaffWith(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Takes another account back from an intruder.
    ///
    /// An LDAP account must get a new password at its server; the response names all such steps. Any other
    /// account gets a generated password. The links that the account has made for others end, and the
    /// access tokens that it has got are refused.
    ///
    /// Its sessions, API tokens, app passwords, passkeys,
    /// links, second factor and recovery address end, and its queued and scheduled mail is deleted.
    /// Its forwards, rules, shared folders and identities stay, and are returned for review. The
    /// identities lose their Bcc and Reply-To addresses outside the customer, which are returned as not
    /// enabled. The request can be repeated.
    TakeBackAccount(account: String) {
        route: POST "/accounts/{account}/take-back",
        query: none,
        request: none,
        response: 200 json(TakenBack),
        subject: Account,
        who: StaffWith(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Sends the welcome mail: the login, the servers and ports, and the address of the pages.
    SendWelcomeMail(account: String) {
        route: POST "/accounts/{account}/welcome",
        query: none,
        request: json(NoticeRecipient),
        response: 202 json(NoticeRecipient),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [BillingToken, DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sends a link for a new password to the recovery address of an account.
    ///
    /// The response and its timing are the same whether or not the account exists and has a
    /// recovery address. The link is valid for an hour.
    RequestPasswordReset() {
        route: POST "/password-reset",
        query: none,
        request: json(PasswordResetRequest),
        response: 202 json(Empty),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes the SCRAM verifiers of all passwords and app passwords.
    ///
    /// The passwords stay valid. Nodes on which `login.scram` is on store new verifiers at later
    /// logins.
    DeleteScramVerifiers() {
        route: DELETE "/password-verifiers",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the roles that must use a second factor.
    ShowSecondFactorPolicy() {
        route: GET "/second-factor-policy",
        query: none,
        request: none,
        response: 200 json(SecondFactorPolicy),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets the roles that must use a second factor.
    ///
    /// An account of such a role can do nothing else in the API until it has set one up.
    SetSecondFactorPolicy() {
        route: PUT "/second-factor-policy",
        query: none,
        request: json(SecondFactorPolicy),
        response: 200 json(SecondFactorPolicy),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a link with which an operator can be created in a browser.
    ///
    /// Only the control socket accepts this request. The link replaces an earlier one, and is valid
    /// for a day or until any operator is created.
    CreateSetupLink() {
        route: POST "/setup-link",
        query: none,
        request: none,
        response: 201 json(CreatedSingleUseLink),
        subject: None,
        who: Console,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Describes a single-use link without using it.
    InspectSingleUseLink() {
        route: POST "/single-use-links/inspect",
        query: none,
        request: json(SingleUseToken),
        response: 200 json(SingleUseLink),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets a password with a reset link or an invitation.
    ///
    /// All sessions, links and app passwords of the account end. Its second factor stays.
    SetPasswordByLink() {
        route: POST "/single-use-links/password",
        query: none,
        request: json(PasswordByLink),
        response: 200 json(Credentials),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Confirms a recovery address with the link that was sent to it.
    ConfirmRecoveryAddress() {
        route: POST "/single-use-links/recovery-address",
        query: none,
        request: json(SingleUseToken),
        response: 200 json(Empty),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates an operator with the set-up link.
    CreateOperatorByLink() {
        route: POST "/single-use-links/setup",
        query: none,
        request: json(OperatorByLink),
        response: 201 json(Credentials),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
