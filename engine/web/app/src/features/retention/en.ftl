## Retention rules

retention-help = A rule deletes messages some days after they arrived in a folder. Owners see the rule on the folder in the webmail.
retention-own-customer = Rules of this customer
retention-own-domain = Rules of this domain
retention-own-account = Rules of this account
retention-none = No rules
retention-junk = Unless a rule names Junk, the spam filter’s days also apply there.
retention-not-in-plan = The plan does not include retention rules. Existing rules stay in effect until you remove them.
retention-inherited = Inherited rules
retention-inherited-help = They apply to the folders that no nearer rule covers. An account’s rules come before its domain’s, and those before the customer’s.
retention-source = Set for
retention-source-domain = Domain
retention-source-customer = Customer
retention-add = Add rule
retention-edit = Change rule
retention-remove = Remove rule
retention-folder = Folder
retention-folder-all = All folders
retention-folder-inbox = Inbox
retention-folder-drafts = Drafts
retention-folder-sent = Sent
retention-folder-junk = Junk
retention-folder-trash = Trash
retention-folder-archive = Archive
retention-folder-named = Another folder
retention-name = Name of the folder
retention-name-help = The full name, such as Lists/News. Upper and lower case differ.
retention-subfolders = Subfolders
retention-with-subfolders = Include its subfolders
retention-days = Days until deletion
retention-days-help = They count from a message’s arrival in the folder. 0 exempts the folder from wider rules.
retention-deleted = Messages are deleted
retention-after =
    { $count ->
        [one] After { $count } day
       *[other] After { $count } days
    }
retention-never = Never
retention-duplicate = This folder has a rule already.
retention-preview = Show the effect
retention-deletes =
    { $count ->
        [one] { $count } message
       *[other] { $count } messages
    } ({ $size }) in { $accounts ->
        [one] { $accounts } account
       *[other] { $accounts } accounts
    } will be deleted within an hour.
retention-deletes-nothing = No message is old enough to be deleted now.
retention-largest = Most affected accounts
retention-messages = Messages
retention-size = Size
retention-history = Owners can restore deleted messages as long as their history keeps them.
retention-held =
    { $count ->
        [one] { $count } account is under a legal hold. No rule deletes anything there.
       *[other] { $count } accounts are under a legal hold. No rule deletes anything there.
    }
retention-unexamined =
    { $count ->
        [one] { $count } account could not be examined. Try again later.
       *[other] { $count } accounts could not be examined. Try again later.
    }
retention-save-and-delete = Save and delete
audit-action-customer-retention = Retention rules changed
audit-action-domain-retention = Retention rules changed
audit-field-retention-rule = Retention rule


## The journal

journal-help = A journal sends a copy of all incoming, outgoing and internal mail of this domain to an archive, with all its recipients.
journal-state = State
journal-on = On
journal-off = Off
journal-delayed = Reports are waiting
journal-archive = Archive
journal-none = None
journal-scope = Accounts
journal-everybody = All accounts of this domain
journal-left-out = { $count ->
    [one] One account is left out, because it is closed to whoever chose the archive.
   *[other] { $count } accounts are left out, because they are closed to whoever chose the archive.
}
journal-waiting = In the queue
journal-reports = { $count ->
    [0] No reports
    [one] One report, { $size }
   *[other] { $count } reports, { $size }
}
journal-last-reply = Last reply
journal-last-attempt = Last attempt
journal-full = So many reports wait that the mail of this domain is deferred. Repair the archive, or choose another.
journal-incomplete = A part of the queue cannot be reached, so more reports may be waiting.
journal-closed = This journal covers accounts that are closed to you, so you cannot change it.
journal-not-in-plan = Your plan does not include a journal.
journal-start = Start the journal
journal-change = Change the archive
journal-address = Address of the archive
journal-address-help = One of your mailboxes, or an address on another server, which gets a code first. Waiting reports go to the new address.
journal-code = Code
journal-code-sent = Nothing has changed yet. Enter the code that was just mailed to { $address }. Leave the field empty to get it again.
journal-saved = The archive is saved.
journal-retry = Try again now
journal-retried = { $count ->
    [one] One report is being sent again.
   *[other] { $count } reports are being sent again.
}
journal-discard = Discard the waiting reports
journal-discard-body = The archive will never get these messages. The audit log records this.
journal-discarded = { $count ->
    [one] One report was discarded.
   *[other] { $count } reports were discarded.
}
journal-end = End the journal
journal-end-body = Later mail is not archived. The waiting reports still go to the archive.
error-invalid-archive = The archive must be a mailbox of the same customer, or an address on another server.
error-archive-in-use = The journal of { $domain } needs its archive mailbox. Give it another archive, or end it first.
error-archive-unproven = An archive on another server needs the code that was mailed to it.
error-wrong-archive-code = The code is wrong, or has expired.
error-archive-needs-no-code = This archive needs no code.
error-journal-report = This is a journal report. It can be discarded only on the page of its journal.

legal-hold-help = A legal hold keeps everything in an account, also what its owner deletes. The owner is not told. The account cannot be deleted meanwhile.
legal-hold-place = Place a legal hold
legal-hold-placed = { $name } is under legal hold.
legal-hold-edit = Change the reason
legal-hold-reason = Reason
legal-hold-reason-help = The matter or case number. It appears in the audit log.
legal-hold-since = Since
legal-hold-size = Deleted data
legal-hold-by-operator = Placed by an operator
legal-hold-pending = Not in effect yet
legal-hold-pending-help = This legal hold is not in effect yet, because the account’s mail is unavailable. The server keeps trying.
legal-hold-lift = Lift the legal hold
legal-hold-lift-title = Lift the legal hold of { $name }?
legal-hold-lift-effect = The deleted mail that it keeps can no longer be searched or exported, and expires. Retention rules apply again.
legal-hold-lifted = The legal hold of { $name } is lifted.
legal-hold-none = No legal holds
legal-hold-none-help = This list leaves out your own account, and the accounts that are closed to you.
legal-hold-mail-help = The present and the deleted mail of this account. The audit log records each search, preview and export.
legal-hold-search = Search addresses, subject and text
legal-hold-messages = Messages
legal-hold-from = Since
legal-hold-to = Until
legal-hold-no-mail = The account has no mail
legal-hold-unreadable = Unreadable
legal-hold-text-only = Only the text is shown. The export has the whole message.
legal-hold-export = Export
legal-hold-export-help = One archive with all mail, contacts and events. The deleted ones are in its folder “deleted”.
error-legal-hold = { $name } is under legal hold. It cannot be deleted, purged or erased until that is lifted.
error-no-legal-hold = This account is not under legal hold.
error-own-legal-hold = Nobody can see or change the legal hold of their own account. Ask another authorised person.
