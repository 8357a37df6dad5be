//! The operations on forwards, auto-replies, rules and Sieve scripts.

use super::macros::operations;

operations! {
    tag: "user-rules";

    /// Sets the recipients of a Bcc of the address's incoming mail.
    SetBcc(
        account: String,
        /// The address. Its domain may be omitted.
        address: String,
    ) {
        route: PUT "/accounts/{account}/addresses/{address}/bcc",
        query: none,
        request: json(Bcc),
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

    /// Lists the auto-replies of an account.
    ListAutoReplies(account: String) {
        route: GET "/accounts/{account}/auto-replies",
        query: none,
        request: none,
        response: 200 page(AutoReply),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates or replaces an auto-reply.
    SetAutoReply(
        account: String,
        /// The name of the auto-reply.
        name: String,
    ) {
        route: PUT "/accounts/{account}/auto-replies/{name}",
        query: none,
        request: json(NewAutoReply),
        response: 200 page(AutoReply),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes an auto-reply.
    RemoveAutoReply(
        account: String,
        /// The name of the auto-reply.
        name: String,
    ) {
        route: DELETE "/accounts/{account}/auto-replies/{name}",
        query: none,
        request: none,
        response: 200 page(AutoReply),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows what a correspondent would receive from an auto-reply. Nothing is saved or sent.
    PreviewAutoReply(account: String) {
        route: POST "/accounts/{account}/auto-reply-preview",
        query: none,
        request: json(NewAutoReply),
        response: 200 json(AutoReplyPreview),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the files that auto-replies can attach.
    ListFiles(account: String) {
        route: GET "/accounts/{account}/files",
        query: none,
        request: none,
        response: 200 page(Attachment),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("files"),
        duration: Short,
        served: OnShard,
    }

    /// Stores the body as a file of at most 10 MiB, replacing any file of the same name.
    PutFile(
        account: String,
        /// The name of the file.
        name: String,
    ) {
        route: PUT "/accounts/{account}/files/{name}",
        query: none,
        request: file("application/octet-stream"),
        response: 200 page(Attachment),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("files"),
        duration: Short,
        served: OnShard,
    }

    /// Deletes a file.
    DeleteFile(
        account: String,
        /// The name of the file.
        name: String,
    ) {
        route: DELETE "/accounts/{account}/files/{name}",
        query: none,
        request: none,
        response: 200 page(Attachment),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("files"),
        duration: Short,
        served: OnShard,
    }

    /// Returns the rules of an account as a list and as source, and the previous script.
    ShowRules(account: String) {
        route: GET "/accounts/{account}/rules",
        query: none,
        request: none,
        response: 200 json(Rules),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the list of rules. Fails with `rules-changed` if the revision is out of date, and
    /// with `hand-written-script` if a list cannot represent the current script.
    ReplaceRules(account: String) {
        route: PUT "/accounts/{account}/rules",
        query: none,
        request: json(RulesUpdate),
        response: 200 json(Rules),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Flags and moves the stored messages that match a rule. Nothing is forwarded, and `discard`
    /// moves a message to Trash. Repeat the request with `after` until `next` is `null`.
    ApplyRule(account: String) {
        route: POST "/accounts/{account}/rules/apply",
        query: none,
        request: json(RuleRun),
        response: 200 json(RuleRunResult),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the stored messages that match a rule, newest first, and changes nothing. Repeat the
    /// request with `after` to examine older messages.
    PreviewRule(account: String) {
        route: POST "/accounts/{account}/rules/preview",
        query: none,
        request: json(RuleRun),
        response: 200 json(RuleRunResult),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Replaces or removes the script `rules`, and keeps the old one as `previous`. Fails with
    /// `rules-changed` if the revision is out of date.
    ReplaceRulesScript(account: String) {
        route: PUT "/accounts/{account}/rules/script",
        query: none,
        request: json(RulesScriptUpdate),
        response: 200 json(Rules),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the active Sieve script of an account.
    ShowSieve(account: String) {
        route: GET "/accounts/{account}/sieve",
        query: none,
        request: none,
        response: 200 json(SieveScript),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Validates the Sieve script that the body contains, and replaces the active script with it.
    /// If none is active, it is stored as `rules` and activated.
    SetSieve(account: String) {
        route: PUT "/accounts/{account}/sieve",
        query: none,
        request: file("application/sieve"),
        response: 200 json(SieveScript),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes the active Sieve script.
    RemoveSieve(account: String) {
        route: DELETE "/accounts/{account}/sieve",
        query: none,
        request: none,
        response: 200 json(SieveScript),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Chooses the Sieve script that runs at delivery.
    ActivateSieveScript(account: String) {
        route: PUT "/accounts/{account}/sieve/active",
        query: none,
        request: json(ActiveSieveScript),
        response: 200 page(SieveScriptInfo),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the Sieve scripts of an account.
    ListSieveScripts(account: String) {
        route: GET "/accounts/{account}/sieve-scripts",
        query: none,
        request: none,
        response: 200 page(SieveScriptInfo),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a named Sieve script.
    ShowSieveScript(
        account: String,
        /// The name of the script.
        name: String,
    ) {
        route: GET "/accounts/{account}/sieve-scripts/{name}",
        query: none,
        request: none,
        response: 200 json(SieveScript),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Validates the Sieve script that the body contains, and stores it under a name. This does not
    /// change which script is active.
    StoreSieveScript(
        account: String,
        /// The name of the script, of at most 128 characters.
        name: String,
    ) {
        route: PUT "/accounts/{account}/sieve-scripts/{name}",
        query: none,
        request: file("application/sieve"),
        response: 200 page(SieveScriptInfo),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a named Sieve script. Fails with `script-active` for the active one.
    DeleteSieveScript(
        account: String,
        /// The name of the script.
        name: String,
    ) {
        route: DELETE "/accounts/{account}/sieve-scripts/{name}",
        query: none,
        request: none,
        response: 200 page(SieveScriptInfo),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
