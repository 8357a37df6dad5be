//! The operations on stored mail: folders, imports, exports and the history.

use super::macros::operations;

operations! {
    tag: "mailboxes";

    /// Imports an iCalendar or vCard file of up to 64 MiB into one collection, without sending any
    /// invitation. With `archive`, the body is a tar archive of such files. A repeated import adds
    /// nothing twice, and replaces only the objects that nobody has changed here. The status is 200
    /// even if objects were left out.
    ImportDavFile(account: String) {
        route: POST "/accounts/{account}/dav-import/file",
        query: DavFileQuery,
        request: stream("application/octet-stream"),
        response: 200 json(DavImport),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("calendars"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Copies all calendars and address books of an account on another CalDAV or CardDAV server,
    /// without sending any invitation. A repeated import carries over the changes and deletions of
    /// that server, except for the objects that were changed here. The status is 200 even if
    /// objects were left out.
    ImportDavServer(account: String) {
        route: POST "/accounts/{account}/dav-import/server",
        query: none,
        request: json(NewDavImport),
        response: 200 json(DavImport),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("calendars"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Shows how far back the mail history of an account reaches, and how much deleted mail it
    /// holds.
    ShowMailHistory(account: String) {
        route: GET "/accounts/{account}/mail-history",
        query: none,
        request: none,
        response: 200 json(MailHistory),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the earlier versions of contacts and events, the latest first. Only the owner may do
    /// this.
    ListPastDocuments(account: String) {
        route: GET "/accounts/{account}/mail-history/documents",
        query: PastDocumentQuery,
        request: none,
        response: 200 page(PastDocument),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Erases deleted messages, or the whole mail history, for good. Only the owner may do this,
    /// and not with an app password. Repeat the request while `more` is true.
    EraseMailHistory(account: String) {
        route: POST "/accounts/{account}/mail-history/erase",
        query: none,
        request: json(HistoryErasure),
        response: 200 json(HistoryErased),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the mailboxes as they were at a moment. Only the owner may do this.
    ListPastMailboxes(account: String) {
        route: GET "/accounts/{account}/mail-history/mailboxes",
        query: MomentQuery,
        request: none,
        response: 200 page(PastMailbox),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the messages as they were at a moment, by mailbox and newest first, or else the
    /// deleted messages, the last deleted first. Only the owner may do this.
    ListPastMessages(account: String) {
        route: GET "/accounts/{account}/mail-history/messages",
        query: PastMessageQuery,
        request: none,
        response: 200 page(PastMessage),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Returns the text of a past message, without markup, images or attachments. Only the owner
    /// may do this.
    PreviewPastMessage(
        account: String,
        /// The ID of a listed message.
        id: String,
    ) {
        route: GET "/accounts/{account}/mail-history/messages/{id}",
        query: MomentQuery,
        request: none,
        response: 200 json(PastMessagePreview),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Brings back messages with the flags that they had, under new UIDs, and creates their
    /// mailboxes if necessary. Nothing is removed, and no message is added to a mailbox that has
    /// it. Only the owner may do this. Repeat the request while `next` is set. If the quota is
    /// reached, what was restored stays.
    RestorePastMessages(account: String) {
        route: POST "/accounts/{account}/mail-history/restore",
        query: none,
        request: json(HistoryRestore),
        response: 200 json(HistoryRestored),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Brings back earlier versions of contacts and events, and creates their collections if
    /// necessary. A version that is replaced enters the history. Attendees get no mail. Only the
    /// owner may do this. If the quota is reached, what was restored stays.
    RestorePastDocuments(account: String) {
        route: POST "/accounts/{account}/mail-history/restore-documents",
        query: none,
        request: json(DocumentRestore),
        response: 200 json(DocumentsRestored),
        subject: Account,
        who: OwnerOfHistory,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the mailboxes of an account with their counters.
    ListMailboxes(account: String) {
        route: GET "/accounts/{account}/mailboxes",
        query: none,
        request: none,
        response: 200 json(MailboxList),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a mailbox and its missing parents. A mailbox that exists already is no error.
    CreateMailbox(account: String) {
        route: POST "/accounts/{account}/mailboxes",
        query: none,
        request: json(NewMailbox),
        response: 200 json(CreatedMailbox),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the rights that other accounts have on the mail, calendars and address books of an
    /// account. A colleague sees the grants on the objects on which it has the right `a`.
    ListMailboxGrants(account: String) {
        route: GET "/accounts/{account}/mailboxes/acl",
        query: none,
        request: none,
        response: 200 page(MailboxGrant),
        subject: Account,
        who: OwnerOrSharer,
        token: Area(Mail),
        open_to: [Support, DomainToken, AppPassword],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Shares the whole mailbox, a folder, a calendar or an address book with another account of
    /// the same customer, or with all accounts of the domain. A delegate, a token or an app
    /// password may only take rights away. The account needs the permission `share`. `anyone` needs the
    /// directory of its domain, and so does every name but a primary address.
    GrantMailboxRights(
        account: String,
        /// The username or an address of an account, or `anyone`.
        grantee: String,
    ) {
        route: PUT "/accounts/{account}/mailboxes/acl/{grantee}",
        query: none,
        request: json(NewMailboxGrant),
        response: 200 page(MailboxGrant),
        subject: Account,
        who: OwnerOrSharer,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes one grant to a grantee, or all of them. The rights of `anyone` still apply to it,
    /// and those on the whole mailbox still apply to each folder.
    RevokeMailboxRights(
        account: String,
        /// The username or an address of an account, or `anyone`.
        grantee: String,
    ) {
        route: DELETE "/accounts/{account}/mailboxes/acl/{grantee}",
        query: MailboxGrantQuery,
        request: none,
        response: 200 page(MailboxGrant),
        subject: Account,
        who: OwnerOrSharer,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists what other accounts share with an account, including what it has declined.
    ListReceivedShares(account: String) {
        route: GET "/accounts/{account}/shares",
        query: none,
        request: none,
        response: 200 page(ReceivedShare),
        subject: Account,
        who: OwnerOrWebmail,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Declines a share, or takes that back. While an account has declined anything of an owner, all that
    /// this owner shares later arrives declined.
    AnswerShare(account: String) {
        route: POST "/accounts/{account}/shares/answer",
        query: none,
        request: json(ShareAnswer),
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOrWebmail,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Imports the `message/rfc822` body unchanged; its lines should end with CRLF. An import ID
    /// that the account has seen before adds nothing, even if that message was deleted.
    ImportMessage(account: String) {
        route: POST "/accounts/{account}/messages",
        query: ImportQuery,
        request: stream("message/rfc822"),
        response: 200 json(ImportedMessage),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Imports several messages in order. The `application/x-estafette-messages` body has, for each
    /// message, a `BatchHeader` as one line of JSON, a line feed, and `size` bytes. After an error,
    /// the first messages may have been stored; the request can be repeated.
    ImportBatch(account: String) {
        route: POST "/accounts/{account}/messages/batch",
        query: BatchQuery,
        request: stream("application/x-estafette-messages"),
        response: 200 json(ImportedBatch),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Streams the account's data as a tar archive, from one snapshot and without secrets. The file
    /// `DAMAGED.txt` names the messages that cannot be read. A token or an app password gets only
    /// mail, contacts and calendars, and only the owner gets deleted ones.
    ExportAccount(account: String) {
        route: GET "/accounts/{account}/messages/export",
        query: ExportQuery,
        request: none,
        response: 200 stream("application/x-tar"),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: Always,
        audit: Opens("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Imports an mbox file or one message (EML), without compression. The labels of Google Takeout
    /// become mailboxes below `mailbox`, or beside INBOX. After an error, the first messages may
    /// have been stored; a repeated request adds only the rest.
    ImportFile(account: String) {
        route: POST "/accounts/{account}/messages/file",
        query: BatchQuery,
        request: stream("application/octet-stream"),
        response: 200 json(ImportedFile),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Applies one step of a pass that copies a folder of another server.
    ///
    /// A pass is `open`, any number of `compare` and of batches, `close`, a batch without UIDs for
    /// each message whose UID was taken, and optionally `sweep`. A new `open` ends an unfinished
    /// pass.
    MirrorStep(account: String) {
        route: POST "/accounts/{account}/messages/mirror",
        query: none,
        request: json(MirrorRequest),
        response: 200 json(MirrorResult),
        subject: Account,
        who: Operator,
        token: Area(Mail),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Adds messages in a pass. The body is that of `…/messages/batch`, in ascending order of the
    /// UIDs. A message whose UID is taken is not added, but returned as pending.
    MirrorBatch(account: String) {
        route: POST "/accounts/{account}/messages/mirror/batch",
        query: MirrorBatchQuery,
        request: stream("application/x-estafette-messages"),
        response: 200 json(MirrorResult),
        subject: Account,
        who: Operator,
        token: Area(Mail),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Deletes the messages in Trash or Junk, or all messages of an account whose mailbox is
    /// switched off. The mailboxes stay, and `…/mail-history` keeps the messages. Repeat the
    /// request while `more` is true.
    EmptyMailboxes(account: String) {
        route: POST "/accounts/{account}/storage/empty",
        query: none,
        request: json(EmptyMailboxes),
        response: 200 json(EmptiedMailboxes),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: OnShard,
    }

    /// Lists the largest messages of an account. `…/mailboxes` gives the use per mailbox.
    ListLargestMessages(account: String) {
        route: GET "/accounts/{account}/storage/largest",
        query: none,
        request: none,
        response: 200 json(LargestMessages),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Short,
        served: OnShard,
    }
}
