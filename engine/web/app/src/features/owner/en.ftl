## Shared
own-switch-on = Switch on
own-switch-off = Switch off
own-switched-on = Switched on: { $name }.
own-switched-off = Switched off: { $name }.
own-forbidden = Only your administrator can switch this.
own-irreversible = This cannot be undone.
own-restorable = While the server keeps deleted mail, its owner can bring it back or erase it under “Restore mail”.
own-delete-title = Delete { $name }?
own-preview = Preview
own-every-message = Every message
own-no-subject = (no subject)
own-folder = Folder
own-folder-inbox = Inbox
own-folder-drafts = Drafts
own-folder-sent = Sent
own-folder-archive = Archive
own-folder-junk = Junk
own-folder-trash = Trash
own-folder-snoozed = Snoozed
own-folder-templates = Templates
own-folder-files = Attachments of automatic replies

## Home
own-home-help = The mailbox at a glance, and what happens to the mail that it receives.
own-no-mailbox = This account manages the server and has no mailbox.
own-address-main = Main address
own-services = Services
own-services-help = A service that is off keeps its settings.
own-service-mailbox = Mailbox
own-service-mailbox-help = Stores mail here. Without it, mail is only forwarded.
own-service-mailbox-link = See the storage
own-service-forward = Forwarding and copies
own-service-forward-link = Set up forwarding
own-service-forward-off = The forwarding service is off, so nothing is forwarded or copied.
own-service-group = Group
own-service-group-link = Choose the members
own-service-auto_reply = Automatic replies
own-service-auto_reply-link = Write a reply
own-service-auto_reply-off = The service for automatic replies is off, so no reply is sent.
own-service-filter = Spam filter
own-service-filter-help = Keeps unwanted mail out of the inbox.
own-service-filter-link = Adjust the filter
own-service-antivirus = Virus scan
own-service-antivirus-help = Checks attachments for viruses.
own-service-antivirus-link = See the settings
own-mailbox-off = Switch the mailbox off?
own-mailbox-off-help = New mail will only be passed to { $to }. Mail apps will no longer be able to open this mailbox.
own-mailbox-off-nowhere = Without a mailbox, mail would have nowhere to go. Forward it to another address first.
own-mailbox-off-mail = The mailbox holds { $count ->
    [one] { $count } message
   *[other] { $count } messages
} ({ $size })
own-mailbox-off-keep = Keep the mail
own-mailbox-off-keep-help = It will be there when the mailbox is switched on again.
own-mailbox-off-delete = Delete the mail
own-permissions = What the user may do
own-permissions-help = The administrator of the domain decides this.
own-may-password = Change the password
own-may-forward = Forward to outside addresses
own-may-services = Switch services
own-may-filter = Change the spam filter
own-up-to = Up to { $count }

## Forwarding
own-forwarding-help = Send the mail that arrives here on to other addresses.
own-forward = Forward all mail
own-forward-help = For reading your mail at another address.
own-forward-enabled = Forward new mail
own-forward-enabled-help = While this is off, the addresses are kept for later.
own-forward-to = Forward to
own-forward-to-missing = Enter at least one address, or switch this off.
own-forward-no-copy = New mail will not appear in this mailbox. Check the addresses carefully.
own-forward-inside-only = Your administrator does not allow forwarding to outside addresses.
own-dead-destinations = No mail is passed on to { $names }. The destination is deleted or accepts no mail. Remove it from your forwards and rules.
own-paused = Forwarding to the outside is paused
own-paused-help = The account was disabled or taken back on { $date }. These destinations get no mail, which stays in the mailbox instead.
own-paused-ask = Remove those that you do not know, and ask an administrator to confirm the others.
own-paused-computed = Addresses that a Sieve script computes
own-paused-confirm = Confirm
own-paused-confirm-one = Confirm { $address }
own-paused-confirm-all = Confirm all
own-paused-confirm-title = Pass mail on again?
own-paused-confirm-body = New mail of this account goes to: { $list }.
own-paused-confirmed = Forwarding has resumed.
error-not-paused = This destination is no longer paused, or can only be confirmed with all others.
own-forward-save = Save the forwarding
own-list-help = Type or paste addresses, separated by spaces or commas.
own-keep-copy = Keep a copy in this mailbox
own-keep-copy-help = Copies count towards the storage. When the mailbox is full, mail is still forwarded, but its copies wait for a limited time and are then dropped.
own-keep-copy-off = The mailbox is switched off, so it keeps nothing.
own-copies = Copies (Bcc)
own-copies-help = Others receive a copy of what one address receives. Senders do not see this, and spam is never copied.
own-copies-to = Copy mail for { $address } to
own-copies-save = Save the copies
own-group-help = For an address that a team shares: every member receives each message.
own-group-enabled = Pass mail to the members
own-group-members = Members
own-group-keep-copy = Keep the group’s mail here too
own-group-save = Save the group

## Automatic replies
own-replies-help = Answer people automatically. Mailing lists, spam and other automatic mail never get a reply.
own-vacation = Out of office
own-vacation-help = Tell people that you are away. You still receive their mail.
own-vacation-enabled = Send the out-of-office reply
own-vacation-example = I am away until Monday and will answer when I am back.
own-reply-enabled = Send this reply
own-reply-enabled-help = While this is off, the text is kept for later.
own-reply-first = First day
own-reply-first-help = Leave empty to start now.
own-reply-last = Last day
own-reply-last-help = Until midnight ({ $zone }). Leave empty for no end.
own-reply-past = This day has passed. Choose a later one, or empty the field.
own-reply-subject-help = If empty, the reply repeats the sender’s subject after “Auto:”.
own-reply-text = Message
own-reply-more = More options
own-reply-new = New reply
own-reply-name-help = Only you see the name.
own-reply-name-taken = Another reply has this name. Choose a different one.
own-reply-html = The message is written in HTML
own-reply-files-none = To attach a file, first upload it under Attachments on this page.
own-reply-words = Only if the subject or text contains
own-reply-words-help = One word or phrase per line; one match is enough. Leave empty to answer every message.
own-reply-to = Answers go to
own-reply-to-help = Where people write if they answer this reply.
own-reply-forward = Meanwhile forward to
own-reply-forward-help = This address also gets the mail while the reply is active.
own-reply-limits = Limits for each sender
own-reply-limits-help = They keep someone who writes often from getting the reply every time.
own-reply-per-day = Replies per day
own-reply-interval = Minutes between replies
own-reply-tracked = Senders to remember
own-reply-preview = What people will receive
own-reply-preview-html = This is the text without its formatting. Mail apps show the formatted version.
own-reply-active = Active now
own-reply-planned = From { $date }
own-reply-ended = Ended
own-reply-answers = Answers
own-others = Other replies
own-others-help = Each can have its own dates, keywords and attachments.
own-others-none = No other replies
own-others-none-help = Add one, for example to send a price list on request.
own-files = Attachments
own-files-help = Files that replies can attach, up to 10 MB each. A new file replaces one of the same name.
own-file-add = Add a file
own-file-upload = Upload
own-file-in-use = { $count ->
    [one] { $count } reply attaches
   *[other] { $count } replies attach
} this file.

## Rules
own-rules-help = Sort mail as it arrives, for all your devices at once.
own-rules-order = Rules run from top to bottom on each new message, except spam.
own-rules-none = No rules yet
own-rules-none-help = A rule can move newsletters to a folder, or flag mail from an important sender.
own-rule-new = New rule
own-rule-edit = Edit the rule
own-rule-example = Invoices
own-rule-if = If
own-rule-then = Then
own-rule-up = Move up
own-rule-down = Move down
own-rule-match = Conditions to meet
own-rule-all = All of these conditions are met
own-rule-any = At least one of these conditions is met
own-rule-no-conditions = Without a condition, the rule applies to every message.
own-rule-run = After saving, offer to apply the rule to existing mail
own-rule-gone = This rule was changed or deleted elsewhere. Saving adds your version as a new rule.
own-and = and
own-or = or
own-condition-add = Add a condition
own-condition-remove = Remove condition { $number }
own-condition-field = Condition { $number }: part of the message
own-condition-header = Condition { $number }: header name
own-condition-comparison = Condition { $number }: comparison
own-condition-value = Condition { $number }: value
own-field-sender = Sender
own-field-recipient = Recipient
own-field-subject = Subject
own-field-text = Text
own-field-header = Other header
own-field-size = Size
own-compare-contains = contains
own-compare-not-contains = does not contain
own-compare-is = is
own-compare-is-not = is not
own-compare-starts-with = starts with
own-compare-ends-with = ends with
own-compare-over = is over
own-compare-under = is under
own-action-place = Where the message goes
own-action-stay = Leave it in the inbox
own-action-new = Move to a new folder…
own-action-new-name = Name of the new folder
own-action-discard = Discard
own-action-discard-help = Discarded mail is gone for good, and its sender is not told. Moving it to Trash is safer.
own-action-read = Mark as read
own-action-flag = Flag
own-action-labels = Add labels
own-action-labels-help = Single words without accents. The webmail shows only the labels of its settings. Write its label “To do” as to_do.
own-action-forward = Forward a copy to
own-action-stop = Skip the rules below
own-action-stop-help = Otherwise a later rule may put a second copy in another folder.
own-does-move = Move to { $folder }
own-does-label = Label as { $labels }
own-does-forward = Forward to { $to }
own-run = Apply to existing mail
own-run-title = Existing mail that matches “{ $name }”
own-run-found = { $matched ->
    [one] { $matched } match
   *[other] { $matched } matches
} in { $examined ->
    [one] { $examined } message
   *[other] { $examined } messages
}.
own-run-more = Search { $count ->
    [one] { $count } older message
   *[other] { $count } older messages
}
own-run-skipped = { $count ->
    [one] { $count } message
   *[other] { $count } messages
} could not be examined.
own-preview-help = A preview changes nothing.
own-apply = Apply the rule
own-apply-title = Apply the rule to all of { $folder }?
own-apply-help = Matching messages are moved and marked, and only you can put them back. Nothing is forwarded, and mail that the rule discards goes to Trash.
own-applying = Applying the rule: { $count ->
    [one] { $count } message
   *[other] { $count } messages
} examined. Close this dialog to stop.
own-applied = The rule was applied to { $count ->
    [one] { $count } message
   *[other] { $count } messages
}.
own-script = Script (advanced)
own-script-source = Sieve script
own-script-help = The rules are stored as a script in the Sieve language. If you add something that the list cannot show, you continue here.
own-script-edit = Edit the script
own-script-conflict = This is the script that is now stored. Saving again replaces it with yours.
own-script-previous = Previous script
own-script-previous-help = It is not in use. To bring it back, put it in the editor and save.
own-script-restore = Put it in the editor
own-hand-written = These rules were written by hand
own-hand-written-help = The list cannot show the script, and will not overwrite it. Mail apps rewrite the script when they save it.
own-start-over = Start with an empty list
own-start-over-help = The script stops sorting mail. It is kept as the previous script, so you can bring it back.
own-rules-unused = These rules are switched off, and do not sort mail.
own-rules-displaced = The script “{ $name }” sorts the mail instead of these rules. They apply only if it includes them.
own-rules-use = Use these rules
own-scripts = Other scripts
own-scripts-help = Mail apps can store scripts of their own. Only one script is in use at a time.
own-scripts-state = State
own-scripts-active = In use
own-scripts-inactive = Not in use
own-scripts-show = Show
own-scripts-delete = Delete the script “{ $name }”?
own-scripts-delete-help = It is kept as the previous script until the next change. A script that includes it may stop working.

## Addresses
own-disposables = Disposable addresses
own-addresses-help = The addresses that belong to this account.
own-disposables-help = Give each shop or website its own address. Its mail arrives in this mailbox, and if it attracts spam, you switch it off.
own-disposables-none = No disposable addresses yet
own-disposables-none-help = Create one the next time that a website asks for your address.
own-disposable-new = New address
own-disposable-note = Note
own-disposable-note-help = A reminder of who gets this address.
own-disposable-name-help = Leave empty for a random address, which nobody can guess.
own-disposable-last-help = After this day, mail is refused. Leave empty for no end.
own-disposable-receives = Receives mail
own-disposable-switch = { $address } receives mail
own-disposable-expired = Expired
own-disposable-created = { $address } is ready.
own-disposable-delete-help = An administrator could then give the address to someone else. Switching it off keeps it reserved for you.
own-no-end = No end

## Storage
own-storage-help = See what takes up space. When the mailbox is full, new mail is refused.
own-storage-used = Space used
own-storage-link = See what takes up space
own-storage-unknown = The figures are not available at the moment.
own-storage-nearly-full = The mailbox is nearly full. Delete some mail, or ask your administrator for more space.
own-storage-none = No mail yet
own-storage-none-help = This list fills as mail arrives.
own-folders = Folders
own-messages = Messages
own-largest = Largest messages
own-largest-help = Deleting these in your mail app frees the most space.
own-largest-incomplete = The mailbox holds so many messages that only some were examined.
own-empty-trash = Empty Trash
own-empty-junk = Empty Junk
own-empty-help = This deletes { $count ->
    [one] { $count } message
   *[other] { $count } messages
} and frees { $size }.
own-emptied = { $count ->
    [one] { $count } message
   *[other] { $count } messages
} deleted.

## Preferences
own-preferences-help = These choices follow the account to every device.
own-name-help = Shown on these pages, and as the sender of automatic replies.
own-language-help = For these pages, and for the mail that the server writes to you.
own-time-zone = Time zone
own-time-zone-help = For all dates, including those of an absence.
own-automatic = As the browser

## Devices
own-devices-help = Most mail apps need only your address and password. This page shows no password, so it is safe to print.
own-print = Print
own-login = Your details
own-login-address = Email address
own-login-username = Username
own-login-username-value = Your full address, or { $username }
own-login-password = Password
own-login-own-password = The one for these pages. It is also needed for sending.
own-login-app-password = An app password. It is also needed for sending.
own-needs-app-password = This account has a second factor, so each mail app needs an app password instead of the usual one.
own-app-passwords = App passwords
own-size-limit = Largest message
own-size-limit-value = { $size }. Attachments grow by about a third when they are sent.
own-servers = Servers
own-servers-help = If your app asks, choose IMAP: it shows the same mail on all devices. POP3 can take mail off the server, so that other devices and webmail no longer see it.
own-server-use = Purpose
own-server-host = Server name
own-server-port = Port
own-server-encryption = Encryption
own-protocol-imap = Receiving (IMAP, recommended)
own-protocol-pop3 = Receiving (POP3)
own-protocol-smtp = Sending (SMTP)
own-dav = Contacts and calendars
own-dav-help = Add a CardDAV or CalDAV account with the same login. On Android, use an app such as DAVx⁵.
own-dav-url = Server address
own-apple-profile = Download the Apple profile
own-app-apple = Apple Mail (iPhone, iPad, Mac)
own-app-apple-1 = Open this page in Safari on the device, and download the profile.
own-app-apple-2 = Open the device’s settings and choose the downloaded profile. On a Mac, open the file first.
own-app-apple-3 = Choose Install, and enter the password. The profile is not signed, which the device points out.
own-app-apple-manual-1 = In the settings of Mail, add an account of the type Other.
own-app-apple-manual-2 = Enter { $address } and the password.
own-app-apple-manual-3 = Enter the servers above.
own-app-android = Android (Gmail app)
own-app-android-1 = Tap your picture, then Add another account, then Other.
own-app-android-2 = Enter { $address }, choose Personal (IMAP), and enter the password.
own-app-android-3 = Enter the server name above, for incoming and for outgoing mail.
own-app-outlook = Outlook
own-app-outlook-1 = Choose Add account, in the File menu or in the settings.
own-app-outlook-2 = Enter { $address }. If Outlook asks for a type, choose IMAP.
own-app-outlook-3 = Enter the password and, if asked, the servers above.
own-app-thunderbird = Thunderbird
own-app-thunderbird-1 = In the menu, choose New Account, then Email.
own-app-thunderbird-2 = Enter your name, { $address } and the password.
own-app-thunderbird-3 = Thunderbird finds the servers. Keep IMAP, and finish.

## Errors
error-nowhere-to-deliver = Mail would have nowhere to go. Keep it in the mailbox, or forward it to an address that exists.
error-rules-changed = The rules were changed elsewhere in the meantime. Check them, and save again.
error-hand-written-script = The rules are now a hand-written script, which the list does not overwrite.
error-unknown-script = There is no script named “{ $name }”.
error-script-exists = A script named “{ $name }” already exists.
error-script-active = The script “{ $name }” is in use. Switch it off first.
error-invalid-script-name = The name of a script must be one line of 1 to 128 characters.
error-script-limit = The limit of { $max } scripts is reached. Delete one first.
error-script-quota = The scripts may take at most { $max_kib } KiB in all. Delete or shorten one first.
error-reserved-name = This name is reserved. Choose another one.
error-invalid-disposable-name = Use up to 64 letters without accents, digits, dots, hyphens and underscores, with no dot at either end.
error-impersonal-name = The name must begin or end with your own, such as { $example }. Or leave it empty for a random one.
error-disposable-limit = { $max ->
    [0] Your administrator has not allowed disposable addresses for this account.
   *[other] The limit of { $max } disposable addresses is reached. Delete one, or ask your administrator.
}
error-invalid-expiry = Choose today or a later day.
error-invalid-period = The last day must not be before the first.
error-invalid-time-zone = Choose a time zone such as Europe/Paris.
error-mailbox-enabled = Switch the mailbox off before deleting all its mail.
error-invalid-rule = { $kind ->
    [name] Give the rule a name of one line.
    [value] Fill in every condition, with one line of text or a size.
    [header] A header name has no spaces, accents or colons.
    [comparison] This comparison is not available for this part of the message.
    [mailbox] This cannot be the name of a folder. Choose a simpler one.
    [label] A label is one word, without accents, brackets or quotation marks.
    [forward] Enter at most five complete addresses.
    [actions] Choose at least one action.
   *[size] There are too many rules, conditions or labels. Remove some.
}
error-invalid-sieve = Line { $line }, column { $column }: { $kind ->
    [size] the script is too long or nested too deeply.
    [open] a string or a comment is not closed.
    [unknown] “{ $token }” is not a known command or test.
    [arguments] the arguments of “{ $token }” are wrong, or a semicolon is missing after them.
    [require] add “{ $token }” to the require command.
    [extension] the extension “{ $token }” is not supported.
    [value] “{ $token }” is not valid here.
   *[syntax] the syntax is wrong.
} ({ $reason })
own-protocol-off = { $name }: switched off by an administrator.
own-protocol-not-in-plan = { $name }: not included in the plan.
own-arriving-help = Mail to these addresses arrives here.
own-arriving-alias = Alias
own-arriving-group = Group
own-arriving-catch-all = Any unknown address
own-arriving-sends = Can send
own-arriving-receives = Receives only
own-arriving-domains = The same names also work at { $domains }.
own-arriving-more = Further aliases or groups may lead here.
own-now-forward-none = Not forwarded
own-now-forward = Forwarded to { $to }; no copy is kept here
own-now-forward-copy = Forwarded to { $to }; a copy is kept here
own-now-redirects = Rules or automatic replies may pass mail on to { $to }
own-now-copies = Copies go to { $to }
own-now-group-none = Not a group
own-now-group = { $count ->
    [one] Passed on to one member
   *[other] Passed on to { $count } members
}
own-now-reply-none = No automatic reply
own-now-reply = Replying automatically
own-now-away = Away
own-now-away-until = Away until { $date }
own-now-reply-from = Replies begin on { $date }
own-now-service-off = The service is off.
error-member-destination = Only an administrator can save rules or auto-replies that send the team’s mail or its replies to another address.
