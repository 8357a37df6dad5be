//! The operations on web sessions, API tokens, linked accounts and single sign-on.

use super::macros::operations;

operations! {
    tag: "sign-in";

    /// Lists the links from and to an account.
    ListLinkedAccounts(account: String) {
        route: GET "/accounts/{account}/links",
        query: none,
        request: none,
        response: 200 json(LinkedAccounts),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Lets the caller's account switch to another one, whose password and second factor it proves.
    LinkAccount(account: String) {
        route: POST "/accounts/{account}/links",
        query: none,
        request: json(NewLink),
        response: 200 json(LinkedAccounts),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the links between two accounts, in both directions. Sessions that used them end.
    UnlinkAccount(
        account: String,
        /// The username or an address of the other account.
        other: String,
    ) {
        route: DELETE "/accounts/{account}/links/{other}",
        query: none,
        request: none,
        response: 200 json(LinkedAccounts),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the identity provider of an account, and the identity that is bound to the account.
    ShowOidcBinding(account: String) {
        route: GET "/accounts/{account}/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdAccount),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Binds an account to a subject of its identity provider. The caller must administer that
    /// provider.
    SetOidcBinding(account: String) {
        route: PUT "/accounts/{account}/oidc",
        query: none,
        request: json(NewOpenIdBinding),
        response: 200 json(OpenIdAccount),
        subject: Account,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the binding of an account, and ends the sessions that rest on it.
    ///
    /// The next identity that has the account's verified primary address is bound anew.
    RemoveOidcBinding(account: String) {
        route: DELETE "/accounts/{account}/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdAccount),
        subject: Account,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets the password of the shared sign-in, which leads to a choice among the account and those
    /// it links to. The second factor of the chosen account is still required.
    SetSharedSignIn(account: String) {
        route: PUT "/accounts/{account}/shared-sign-in",
        query: none,
        request: json(NewSharedSignIn),
        response: 200 json(LinkedAccounts),
        subject: Account,
        who: OwnerInPerson,
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the shared sign-in, and ends the sessions that it opened.
    RemoveSharedSignIn(account: String) {
        route: DELETE "/accounts/{account}/shared-sign-in",
        query: none,
        request: none,
        response: 200 json(LinkedAccounts),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows whether the account allows only one web session at a time.
    ShowSignInSettings(account: String) {
        route: GET "/accounts/{account}/sign-in-settings",
        query: none,
        request: none,
        response: 200 json(SignInSettings),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets whether the account allows only one web session at a time. Switching this on ends all
    /// its web sessions but the caller's, or else the one that was used last.
    SetSignInSettings(account: String) {
        route: PUT "/accounts/{account}/sign-in-settings",
        query: none,
        request: json(SignInSettings),
        response: 200 json(SignInSettings),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the last 50 entries of successful sign-ins and the last 50 of failed ones, latest
    /// first.
    ListSignIns(account: String) {
        route: GET "/accounts/{account}/sign-ins",
        query: none,
        request: none,
        response: 200 page(SignInEntry),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists up to 10,000 tokens of the accounts that the caller manages, including expired ones.
    ListApiTokens() {
        route: GET "/api-tokens",
        query: ApiTokenQuery,
        request: none,
        response: 200 page(ApiToken),
        subject: None,
        who: User,
        token: Never,
        open_to: [SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a token that acts as the caller. Unless its only area is `jmap`, the caller must be
    /// an operator, an administrator or a delegate. The token is shown only in this response.
    CreateApiToken() {
        route: POST "/api-tokens",
        query: none,
        request: json(NewApiToken),
        response: 201 json(CreatedApiToken),
        subject: None,
        who: User,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the accounts whose password a token has set, also after its revocation. Accounts
    /// that the caller does not manage are left out, so a page can be empty although more follow.
    ListTokenPasswords(
        /// The ID of the token.
        id: String,
    ) {
        route: GET "/api-tokens/{id}/passwords",
        query: TokenPasswordQuery,
        request: none,
        response: 200 page(IssuedPassword),
        subject: None,
        who: User,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Revokes a token, on all nodes at once.
    ///
    /// The invitations and sign-in links that it has made end, and so do the sessions of those links.
    /// The passwords that it has set stay valid, and are returned for review.
    RevokeApiToken(
        /// The ID of the token.
        id: String,
    ) {
        route: DELETE "/api-tokens/{id}",
        query: none,
        request: none,
        response: 200 json(RevokedApiToken),
        subject: None,
        who: User,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the identity provider of a customer.
    ShowCustomerOidc(customer: String) {
        route: GET "/customers/{customer}/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdStatus),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets up or changes the identity provider of a customer. The provider is not contacted.
    ///
    /// It vouches only for the customer's accounts that have no power elsewhere. An administrator
    /// can require it only after having signed in through it.
    ChangeCustomerOidc(customer: String) {
        route: PATCH "/customers/{customer}/oidc",
        query: none,
        request: json(OpenIdUpdate),
        response: 200 json(OpenIdStatus),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the identity provider of a customer, and ends its sessions.
    RemoveCustomerOidc(customer: String) {
        route: DELETE "/customers/{customer}/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdStatus),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Tests the identity provider of a customer from this node, and explains the first fault.
    TestCustomerOidc(customer: String) {
        route: POST "/customers/{customer}/oidc/test",
        query: none,
        request: json(OpenIdTest),
        response: 200 json(OpenIdTestResult),
        subject: Customer,
        who: CustomerAdministrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the server's identity provider, which vouches for operators, resellers and support.
    ShowServerOidc() {
        route: GET "/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdStatus),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets up or changes the server's identity provider. The provider is not contacted.
    ChangeServerOidc() {
        route: PATCH "/oidc",
        query: none,
        request: json(OpenIdUpdate),
        response: 200 json(OpenIdStatus),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the server's identity provider, and ends its sessions.
    RemoveServerOidc() {
        route: DELETE "/oidc",
        query: none,
        request: none,
        response: 200 json(OpenIdStatus),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Tests the server's identity provider from this node, and explains the first fault.
    TestServerOidc() {
        route: POST "/oidc/test",
        query: none,
        request: json(OpenIdTest),
        response: 200 json(OpenIdTestResult),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Shows the session of the cookie, and what it may do.
    ShowSession() {
        route: GET "/session",
        query: none,
        request: none,
        response: 200 json(SignInStatus),
        subject: None,
        who: Browser,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Signs in with a password, and sets the session cookie.
    ///
    /// This and every other request that changes something with the cookie must have the header
    /// `X-Requested-With: estafette`.
    SignIn() {
        route: POST "/session",
        query: none,
        request: json(SignInRequest),
        response: 200 json(SignInStatus),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Ends the session of the cookie, if there is one, and tells the browser to clear its data.
    SignOut() {
        route: DELETE "/session",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Switches to a linked account, or chooses an account after a shared sign-in.
    ChooseAccount() {
        route: POST "/session/account",
        query: none,
        request: json(AccountChoice),
        response: 200 json(SignInStatus),
        subject: None,
        who: Browser,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Makes the sign-in recent again, with the password, a passkey or a code.
    ///
    /// A request that was refused with `recent-sign-in-required` can then be repeated. The password
    /// or a passkey also lifts the limits of a session that a sign-in link has opened.
    ConfirmSession() {
        route: POST "/session/confirmation",
        query: none,
        request: json(SessionConfirmation),
        response: 200 json(SignInStatus),
        subject: None,
        who: Browser,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Signs in with a sign-in link, and sets the session cookie.
    SignInWithLink() {
        route: POST "/session/link",
        query: none,
        request: json(SingleUseToken),
        response: 200 json(SignInStatus),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Completes a sign-in at an identity provider, and sets the session cookie.
    ///
    /// The account's own second factor is due next, if it has one.
    FinishSingleSignOn() {
        route: POST "/session/oidc/finish",
        query: none,
        request: json(OpenIdCallback),
        response: 200 json(SignInStatus),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Names the identity provider at which a user can sign in. It changes nothing.
    FindIdentityProvider() {
        route: POST "/session/oidc/provider",
        query: none,
        request: json(OpenIdStart),
        response: 200 json(OpenIdOffer),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Begins a sign-in at an identity provider, and sets a cookie that binds it to the browser.
    StartSingleSignOn() {
        route: POST "/session/oidc/start",
        query: none,
        request: json(OpenIdStart),
        response: 200 json(OpenIdRedirect),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Signs in with a passkey, and sets the session cookie. No code of a second factor is needed.
    SignInWithPasskey() {
        route: POST "/session/passkey",
        query: none,
        request: json(PasskeySignIn),
        response: 200 json(SignInStatus),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Begins a sign-in with a passkey, for the host name in the request's `Origin`.
    BeginPasskeySignIn() {
        route: POST "/session/passkey/options",
        query: none,
        request: none,
        response: 200 json(PasskeyOptions),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Completes a sign-in with a code of the second factor, or with a recovery code.
    GiveSecondFactor() {
        route: POST "/session/second-factor",
        query: none,
        request: json(SecondFactorAnswer),
        response: 200 json(SignInStatus),
        subject: None,
        who: Browser,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }
}
