aliases-help = An alias passes mail on to one or more destinations. It needs no mailbox.
aliases-create = New alias
aliases-empty = No aliases yet
aliases-default = Default address
aliases-default-help = Every domain needs this address. You can change where it leads, but not delete it.
aliases-destinations = Destinations
aliases-destinations-help = Type a name or an address, here or elsewhere, or paste a list.
aliases-dead = Dead: { $name }
aliases-more = and { $count } more
aliases-deliver-locally = Also deliver to the mailbox of the same name
aliases-deliver-locally-short = Mailbox of the same name
aliases-everyone = Deliver to everyone in the domain
aliases-everyone-short = Everyone
aliases-bounce = Reject all mail
aliases-bounce-short = Rejects mail
aliases-catch-all = Catch-all
aliases-catch-all-help = One account or alias can receive the mail for all addresses that do not exist.
aliases-catch-all-spam = A catch-all attracts spam
aliases-catch-all-spam-help = Spammers guess addresses, and every guess will work. Senders who mistype an address get no error.
aliases-catch-all-to = Deliver to
aliases-catch-all-to-help = The address of an account or alias of this domain. Leave it empty to refuse such mail.

route-title = Test an address
route-help = Shows who would receive a message, and why. Nothing is sent. Spam filters and rules are not applied.
route-run = Test
route-truncated = There are too many steps to show them all.
route-verdict-accepted = Mail is accepted, and reaches { $count ->
    [one] { $count } recipient
   *[other] { $count } recipients
}.
route-verdict-unknown = Mail is refused: nobody would receive it.
route-verdict-disabled = Mail is refused: the address is switched off.
route-verdict-suspended = Mail is deferred: the domain is suspended.
route-verdict-storage-full = Mail is deferred: the storage of the plan is used up.
route-verdict-mailbox-full = Mail is deferred: the mailbox is full.
route-verdict-forwarding-limit = Mail is deferred: the limit on forwarded mail is reached.
route-verdict-rejected = Mail is refused by an alias.
route-verdict-loop = Mail is refused: it would only go round in a loop.
route-verdict-too-many = Mail is refused: there are too many recipients or levels.
route-verdict-preparing = The domain is still preparing: its mail goes to the server in its MX records.
route-verdict-unverified = Mail is deferred: the old server does not say whether it has the address.
route-outcome-old-server = Sent to the old server
route-outcome-switching = Being moved here, the mail waits
route-outcome-mailbox = Stored in the mailbox
route-outcome-full = Mailbox full, the mail waits
route-outcome-outside = Sent to another server
route-outcome-passed = Passes it on
route-outcome-unknown = No such address
route-outcome-disabled = Switched off
route-outcome-suspended = Domain suspended
route-outcome-rejected = Rejects mail
route-outcome-loop = Loop, skipped
route-outcome-duplicate = Already reached
route-outcome-hidden = Managed by someone else
route-reason-alias = A destination of the alias.
route-reason-same-name = The mailbox with the name of the alias.
route-reason-everyone = The alias delivers to everyone in the domain.
route-reason-group = A member of the group.
route-reason-forward = The account forwards to it.
route-reason-bcc = It gets a blind copy.
route-match-other-address = Another address of { $address }.
route-match-subaddress = A subaddress of { $address }.
route-match-catch-all = Nobody has this address, so the catch-all { $address } takes it.
route-sender = Sender
route-sender-help = Optional. Shows whether this sender may write to the aliases and groups on the way.
route-verdict-restricted = Mail is refused: this sender may not write to the address.
route-outcome-restricted = Refuses this sender
route-outcome-paused = Paused until confirmed
route-outcome-not-permitted = Outside forwarding not allowed
route-writers-domain = Only the accounts of the domain may write here.
route-writers-members = Only the members may write here.
route-writers-listed = Only the allowed senders may write here.
route-limited = Some senders would be refused. Enter a sender to test one.

aliases-writers = Who may write
aliases-writers-anyone = Anyone
aliases-writers-domain = The domain only
aliases-writers-domain-help = The accounts of this domain, after signing in. Other mail is refused.
aliases-writers-members = Members only
aliases-writers-members-help = Those who receive its mail. A member elsewhere must pass SPF or DKIM.
aliases-writers-listed = Allowed senders only
aliases-writers-listed-help = A sender elsewhere must pass SPF or DKIM.
aliases-allowed-senders = Allowed senders
aliases-allowed-senders-help = Addresses, or whole domains such as @example.org. An alias or a group stands for its members.
aliases-members-send-as = Members may send from this address
aliases-members-send-as-help = This applies to the accounts that receive its mail directly, for as long as they do.
aliases-members-send-as-short = Members send from it
aliases-no-replies = Replies from other senders and delivery reports to this address will be refused.
aliases-group-policy = Senders of the group
aliases-group-policy-save = Save the senders
aliases-list = Mailing list
aliases-list-enabled = Act as a mailing list
aliases-list-enabled-help = Members on other servers can unsubscribe with one click. Those who report a message as spam, or whose address no longer exists, are removed. The identifier of the list is { $id }.
aliases-list-no-link = This server has no public HTTPS address, so the messages have no unsubscribe link. Members are asked to write to the domain’s postmaster instead.
aliases-list-save = Save the mailing list
aliases-removed = Removed members
aliases-removed-help = Someone who has unsubscribed or reported spam cannot be added again until you forget the removal.
aliases-removed-reason = Reason
aliases-removed-time = Removed
aliases-removed-unsubscribed = Unsubscribed
aliases-removed-complained = Reported spam
aliases-removed-bounced = Address refused
aliases-forget = Forget the removal
aliases-forget-title = Forget the removal?
aliases-forget-body = { $address } can then be added to the group again. Add it only if its owner has asked for that.
aliases-import-help = Create or change many aliases at once. You see a preview before anything is saved.
aliases-import-rows-help = Choose a file, such as an export, or paste cells from a spreadsheet. The first row names the columns: address, and optionally destinations, writers, allowed_senders, members_send_as, deliver_locally, everyone and bounce.
aliases-import-due = { $count ->
    [0] There is nothing to save
    [one] { $count } alias can be saved
   *[other] { $count } aliases can be saved
}
aliases-import-save = { $count ->
    [one] Save { $count } alias
   *[other] Save { $count } aliases
}
aliases-import-saved = { $count ->
    [one] { $count } alias was saved
   *[other] { $count } aliases were saved
}
aliases-show = Show the aliases
aliases-import-progress = Aliases saved
aliases-import-row-create = New
aliases-import-row-change = Changes the alias
aliases-import-row-keep = Unchanged
aliases-import-row-saved = Saved
error-csv-choice = Write one of these in the column “{ $column }”: { $choices }.
error-must-stay-open = Every domain must accept mail to { $name }@ from anyone.
error-shared-with-account = An account has this address too, so the members cannot send from it.
error-grant-by-delegate = Only an administrator can let further accounts send from this address.
error-unsubscribed = { $address } has left this mailing list. If its owner wants to return, first forget the removal under “Removed members”.
error-unknown-allowed-sender = “{ $text }” is not an existing account or alias, an address elsewhere, or a domain such as @example.org.
error-no-allowed-senders = Add at least one allowed sender, or let others write.
error-senders-not-listed = Allowed senders apply only if “writers” is “listed”.
