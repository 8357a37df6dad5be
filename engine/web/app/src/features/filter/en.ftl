## Messages
mail-message = Message

## The policy
filter-help-account = Choose what happens to spam, and whose mail is always or never wanted.
filter-help-domain = These settings apply to every account of the domain that has not chosen its own.
filter-help-cluster = These are the defaults for all domains. A domain or an account can override them.
filter-frozen = Your administrator manages these settings. You can read them but not change them.
filter-tab-settings = Settings
filter-tab-senders = Senders
filter-tab-networks = Networks
filter-tab-files = Attachments
filter-tab-checks = Checks
filter-tab-explain = Explain a message
filter-protection = Protection
filter-service = Filter spam
filter-service-help = When this is off, spam arrives in the inbox like any other mail.
filter-antivirus = Scan for viruses
filter-antivirus-help = Infected messages go to the quarantine. While spam is filtered, the check “Viruses” applies too.
filter-learning = What the filter has learned
filter-learning-account = The filter learns from the messages that you move into or out of Junk.
filter-learning-cluster = The statistical check learns from the mail of all users. It tests itself on senders that it leaves out of its training.
filter-classifier-state = State
filter-classifier-ready = Ready
filter-classifier-plain = Ready for plain text only
filter-classifier-learning = Still learning; it cannot decide alone
filter-classifier-spam = Spam learned
filter-classifier-ham = Good mail learned
filter-classifier-false = Good mail taken for spam
filter-classifier-caught = Spam recognized
filter-classifier-abstained = Left to the other checks
filter-classifier-share = { $count } of { $total } ({ $percent })
filter-classifier-untested = Not measured yet: too few senders
filter-reset = Reset learning
filter-reset-title = Forget what was learned?
filter-reset-account = All spam and not-spam reports of this account are forgotten for good. Lists and settings stay.
filter-reset-cluster = The training of the shared classifier is deleted for good. The statistical check stops until users have reported enough mail again.
filter-reset-done = The filter starts learning anew.
filter-handling = Handling spam
filter-mode = Action for spam
filter-mode-junk = Move to Junk
filter-mode-quarantine = Hold in quarantine
filter-mode-tag = Tag and deliver
filter-mode-delete = Delete
filter-mode-junk-help = Spam goes to the Junk folder, which every mail app shows.
filter-mode-quarantine-help = Spam stays out of the mailbox. It can be read and released on the page Quarantine.
filter-mode-tag-help = Spam arrives in the inbox with a tag in its subject and a warning.
filter-mode-delete-help = Spam is deleted on arrival. A message that the filter misjudges is lost.
filter-delete-title = Delete spam unseen?
filter-delete-body = No filter is perfect. A genuine message that is taken for spam will be lost for good, and its sender is not told.
filter-delete-action = Delete spam
filter-threshold = Threshold
filter-threshold-help = A message with this score or more is spam. A lower number is stricter.
filter-level = Statistical level
filter-level-help = How readily a resemblance to reported spam counts against a message.
filter-junk-days = Days in Junk
filter-junk-days-help = Older messages in Junk are deleted. 0 keeps them.
filter-if-empty = If empty: { $value }.
filter-whole-number = Enter a whole number.
filter-rejecting = Rejecting spam
filter-rejecting-help = Rejected mail is not kept, and the sending server is told. If another recipient accepts the message, it is handled like other spam. Mail for postmaster and abuse is never rejected.
filter-reject-dmarc = Reject forged mail
filter-reject-dmarc-help = Applies to mail that fails DMARC if its domain asks for rejection. Some mailing lists cause such failures.
filter-reject-score = Score for rejection
filter-reject-score-help = Spam with at least this score is rejected. 15 is a cautious choice, and 0 rejects none.
filter-tab-sources = Sources
filter-sources-help = Each node downloads the signed updates (filter.update_url) and queries the blocklists itself.
filter-sources-node = Node
filter-sources-update = Update in use
filter-sources-checked = Last check
filter-sources-refusing = Blocklists that refuse queries
filter-sources-overridden = The file in filter.rules replaces its scoring rules.
filter-sources-failed = The update failed on node { $node }, which keeps its previous rules
filter-sources-refused = A blocklist refused queries within the last hour, so more spam gets through. Use your own DNS resolver, or subscribe to the list.
filter-sources-unreachable = Node { $node } did not respond.
filter-marking = Tagging
filter-marking-help = This applies wherever the action is “Tag and deliver”.
filter-tag = Subject tag
filter-tag-text = Text of the tag
filter-warning = Warning above the message
filter-warning-text = Text of the warning
filter-own-text = Own text
filter-standard-text = The text below
filter-known-senders = Known senders
filter-challenge-unavailable = None are sent until the operator has set up the release page.
filter-allow-on-release = Allow the sender after release
filter-allow-on-release-help = A sender who passes the human check joins the recipient’s allow list.
filter-digest = Daily quarantine digest
filter-digest-help = One message a day lists what is new in the quarantine. None is sent if nothing is new.
filter-mailbox = Full mailboxes
filter-quota-warning = Quota warning
filter-quota-warning-help = The owner gets a message when the mailbox is this full. 0 sends none.
error-filter-text-too-long = This text is too long. Shorten it to { $max } characters; accented letters count twice.
error-invalid-list-entry = “{ $entry }” is not an address, a domain, a pattern or a network.
error-no-listable-sender = This message has no sender address that can be put on a list.

## The lists
filter-allow = Allow
filter-block = Block
filter-allow-title = Add to the allow list
filter-block-title = Add to the block list
filter-allowed = Allowed
filter-blocked = Blocked
filter-ignored = Allowed, but ignored
filter-effect = Effect
filter-set-by = Set by
filter-source-own = This list
filter-read-only = Read-only
filter-entry-inherited = This entry is inherited, and cannot be removed here.
filter-entry-removed = { $entry } was removed.
filter-entries-senders = Senders
filter-entries-senders-help = Addresses or domains. * stands for any text.
filter-entries-networks = Networks
filter-entries-networks-help = IPv4 or IPv6 addresses, with or without a prefix length.
filter-entries-files = SHA-256 hashes
filter-entries-files-help = Each has 64 hexadecimal digits.
filter-bad-senders = “{ $entry }” is not a sender. Enter an address such as ann@example.org, or a domain.
filter-bad-networks = “{ $entry }” is not a network. Enter one such as 192.0.2.0/24.
filter-bad-files = “{ $entry }” does not have 64 hexadecimal digits.
filter-hash-file = Or choose the file
filter-hash-file-help = Your browser computes its hash. The file is not uploaded.
filter-list-account-help = Mail from an allowed sender is not spam unless it is forged. Mail from a sender that you block is treated as spam.
filter-list-senders-help = Mail from an allowed sender is not spam unless it is forged. Mail from a blocked sender is rejected. It is treated as spam instead if it comes through the provider’s own network, or if only the displayed sender is blocked. An account’s own list comes first.
filter-list-networks-help = Mail from an allowed network is never spam. Servers in a blocked network are rejected.
filter-list-files-help = A message with a blocked attachment is quarantined like a virus.
filter-list-empty = The list is empty
filter-list-senders-empty = Allow a sender whose mail is taken for spam, or block one who keeps getting through.
filter-list-networks-empty = Allow the network of an application that you trust, or block one that sends spam.
filter-list-files-empty = Block a harmful file that the virus scanner does not know yet.
filter-tab-warnings = Fraud warnings
filter-no-warning = Senders without a warning
filter-no-warning-help = New mail from these addresses or domains gets no warning about the name that it uses, provided that its sender is verified. It is still checked for spam. Senders listed at a higher level get no warning either.
filter-ignore = Ignore the inherited allow lists
filter-ignore-help = Senders that were allowed at a higher level are then filtered like all others. Inherited blocks still apply.

## The checks
filter-checks-help = The checks run in this order. Most add to the score, and some decide alone. A change applies at once.
filter-check = Check
filter-check-unavailable = Not set up on this server
filter-check-mandatory = Always on
filter-score = Score
filter-score-of = Its score is { $score }, and spam begins at { $threshold }.
filter-effect-neutral = No effect
filter-effect-allow = Not spam
filter-effect-deny = Spam
filter-effect-virus = Virus
filter-effect-failed = No result
filter-verdict-ham = The filter accepts this message.
filter-verdict-spam = The filter takes this message for spam.
filter-verdict-virus = The filter found a virus or a blocked attachment.
filter-explain = Explain
filter-explain-help = See how the filter judges a message. It is neither delivered nor stored, and the checks that need a sending server are skipped.
filter-explain-file = Message file
filter-explain-file-help = An .eml file, as a mail app saves it. Its first megabyte is examined.
filter-explain-domain-help = Applies the settings of this domain. If empty, the server’s apply.
check-greylist = Greylisting
check-greylist-help = Asks an unknown, unverified sender to try again a little later.
check-allowlist = Allow lists
check-allowlist-help = Accepts mail from allowed senders, whatever its score.
check-denylist = Block lists
check-denylist-help = Rejects mail from blocked senders, or treats it as spam.
check-auto-allowlist = Favour those we write to
check-auto-allowlist-help = Lowers the score of authenticated mail from addresses that the recipient has written to.
check-complaint = Complaint about our mail
check-milter = External filter
check-antivirus = Viruses
check-antivirus-help = Quarantines a message in which the virus scanner finds something.
check-attachment-hash = Blocked attachments
check-attachment-hash-help = Quarantines a message with a file that the operator has blocked.
check-spamtrap = Spam traps
check-spamtrap-help = Distrusts for a day a server that wrote to a hidden address.
check-spf-dkim = Sender verification
check-spf-dkim-help = Verifies by SPF and DKIM that the sender’s domain sent the message.
check-dmarc = Forged sender
check-dmarc-help = Applies the DMARC policy of a domain to mail that it did not authenticate.
check-reputation = Reputation
check-reputation-help = Weighs how often users have complained about the sender’s domain.
check-reported-hash = Reported content
check-reported-hash-help = Recognizes a text or an attachment that several users reported as spam.
check-bulk = Bulk mail
check-bulk-help = Notices when many recipients get nearly the same message.
check-bulk-strict = Unverified bulk mail
check-bulk-strict-help = Treats bulk mail from an unverified sender as spam.
check-bayes = Statistical analysis
check-bayes-help = Compares the wording with the mail that users have reported.
check-dnsbl = Listed server
check-dnsbl-help = Looks the sending server up in public lists of spam sources.
check-uribl = Listed links
check-uribl-help = Looks the linked sites up in public lists of spam sites.
check-rdns = Server without a name
check-rdns-help = Notices a sending server that has no valid reverse DNS name.
check-helo = Server greeting
check-helo-help = Notices a server that introduces itself with a wrong or invalid name.
check-sender-mx = Unreachable sender
check-sender-mx-help = Notices a sender whose domain accepts no mail.
check-rules = Words and patterns
check-rules-help = Looks for the phrases and tricks that are typical of spam.
check-phishing = Phishing
check-phishing-help = Looks for senders who pose as others, deceptive links, dangerous attachments and scams.
check-ocr = Text in images
check-ocr-help = Reads the image of a message that has little text.
check-cyrillic = Cyrillic script
check-cyrillic-help = Treats mail in Cyrillic script as spam.
check-east-asian = East Asian scripts
check-east-asian-help = Treats mail in Chinese, Japanese or Korean script as spam.
check-envelope-sender = Suspicious sender
check-envelope-sender-help = Notices mail without a sender, or that pretends to come from its recipient.
check-malformed = Malformed message
check-malformed-help = Notices an empty message or invalid headers.
check-truncated = Unread content
check-truncated-help = Notes that a part could not be examined. It adds no score.
check-challenge = Sender notices
check-challenge-help = Invites a verified sender to release a quarantined message by a human check.

## The quarantine
quarantine-help-account = The filter held these messages back. Open one to read it safely, and release it if it is genuine.
quarantine-help-domain = The messages that the filter held back for the accounts of this domain. A released one goes to its recipient’s inbox.
quarantine-messages = Messages
quarantine-by-address = By address
quarantine-newest = Latest
quarantine-search = Address or subject
quarantine-reason = Reason
quarantine-days-left = Days left
quarantine-empty = The quarantine is empty
quarantine-empty-help = If a message is missing, look in the Junk folder, or search for it in the log.
quarantine-reason-spam = Spam
quarantine-reason-virus = Virus
quarantine-reason-denylist = Blocked sender
quarantine-reason-clawback = Bulk mail
quarantine-reason-spam-help = The message looks like spam.
quarantine-reason-virus-help = The message contains a virus or a blocked file. If you expected it, ask the sender for a clean copy.
quarantine-reason-denylist-help = The sender is on a block list.
quarantine-reason-clawback-help = The message was withdrawn unread when further copies showed it to be spam.
quarantine-expires = It is deleted in { $count ->
    [one] { $count } day
   *[other] { $count } days
}.
quarantine-preview = Quarantined message
quarantine-attachments = Attachments
quarantine-links = Links lead to
quarantine-no-text = This message has no readable text.
quarantine-truncated = Only the beginning of the text is shown.
quarantine-text-only = Only the text is shown. No image is loaded, so the sender cannot tell that you read it.
quarantine-release = Release
quarantine-allow = Release and allow
quarantine-block = Block sender
quarantine-delete = Delete
quarantine-release-done = The message is in the inbox.
quarantine-allow-done = The message is in the inbox, and { $sender } is allowed.
quarantine-block-done = { $sender } is blocked.
quarantine-delete-done = The message was deleted.
quarantine-virus-title = Release a virus?
quarantine-virus-body = The filter found a virus or a blocked file. Opening it can harm the recipient’s computer.
quarantine-block-title = { $count ->
    [one] Block this sender?
   *[other] Block these senders?
}
quarantine-block-body = Future mail from { $senders } is treated as spam for this recipient, until the entry is removed on the account’s page Spam.
quarantine-delete-title = { $count ->
    [one] Delete this message?
   *[other] Delete { $count } messages?
}
quarantine-delete-body = { $count ->
    [one] “{ $subject }” will be lost for good.
   *[other] The selected messages will be lost for good.
}

## The message log
log-help-account = Every recent message to or from you, even if it was delayed or refused. Open one to see what became of it.
log-help-domain = Mail to and from this domain, with the outcome for each recipient. The content is never shown.
log-help-cluster = The mail of all domains, with the outcome for each recipient. The content is never shown.
log-search = Address, subject or ID
log-direction = Direction
log-direction-in = Incoming
log-direction-out = Outgoing
log-outcome = Outcome
log-since = From
log-until = Until
log-more = and { $count } more
log-partial = A part of the cluster does not respond, so some mail may be missing here.
log-empty = No mail yet
log-empty-help = Messages appear here as soon as they are received, refused or sent.
log-missing = Not in the list?
log-missing-help = Search by the sender’s address, because a refused message often has no subject. If a recent message is still missing, it has probably not reached us: ask the sender to check your address and to look for an error report.
log-detail = What happened to this message
log-gone = This message is no longer in the log
log-no-content = (stopped before its subject was sent)
log-no-sender = Automatic message
log-client = Sending computer
log-submitter = Sent by the account
log-id = Reference for support
log-copy-to = Copy to { $address }
log-attempt = Attempt { $attempt }
log-reply-remote = { $host } answered:
log-reply-own = Our server answered:
log-next-attempt = Next attempt: { $time }
log-decided-by = The check “{ $check }” decided.
log-checks-for = Checks for { $address }
log-open-quarantine = Open the quarantine
log-open-lists = See the blocked senders
log-status-delivered = Delivered
log-status-junk = In Junk
log-status-quarantined = Quarantined
log-status-released = Released
log-status-discarded = Deleted
log-status-forwarded = Forwarded
log-status-queued = Waiting
log-status-held = On hold
log-status-deferred = Delayed
log-status-sent = Sent
log-status-bounced = Undeliverable
log-status-complained = Reported as spam
log-status-cancelled = Cancelled
log-status-rejected = Rejected
log-status-greylisted = Greylisted
log-status-notified = Sender told
log-plain-delivered = The message was put into the mailbox. If it is not in the inbox, a rule or a mail app may have moved it.
log-plain-junk = The message was set aside as spam. Look in the Junk folder, or else in the quarantine.
log-plain-quarantined = The message was held in the quarantine. It can be released there until it expires or is deleted.
log-plain-released = The message was released from the quarantine to the inbox.
log-plain-discarded = A rule or the spam setting of the account deleted the message on arrival. Only the sender can send it again.
log-plain-forwarded = The message was passed on to the addresses below.
log-plain-queued = The message is waiting to be sent. Nothing needs to be done.
log-plain-held = The message is on hold, and is sent only if it is released.
log-plain-deferred = Our server could not accept the message at that moment. The sender’s server normally tries again by itself.
log-plain-retried = The recipient’s server has not accepted the message yet. We keep trying, so there is no need to send it again.
log-plain-sent = The recipient’s server accepted the message. If the recipient cannot find it, it may be in their spam folder.
log-plain-bounced = The message could not be delivered, and we have stopped trying.
log-plain-complained = The message was delivered, and its recipient has reported it as spam.
log-plain-cancelled = The operator removed the message before it was sent.
log-plain-rejected = Our server refused the message and kept no copy. The sender has to send it again once the cause is removed.
log-plain-greylisted = The sender was unknown, so its server was asked to try again. A genuine message usually arrives within the hour, as a new entry in this list.
log-plain-notified = The sender got a delivery report.
log-cause-denylist = The sender is on a block list.
log-cause-recipient = The address does not exist or is switched off. Check its spelling.
log-cause-quota = The recipient’s mailbox is full.
log-cause-size = The message is too large.
log-cause-policy = A rule of the receiving server does not allow it.
log-cause-reputation = The receiving server distrusts our server. Please tell support.
log-cause-authentication = The receiving server could not verify the sender. The domain’s DNS records may be wrong.
log-cause-tls = No secure connection could be made to the receiving server.
log-cause-connection = The receiving server could not be reached.

## Statistics
statistics-help-address = The mail and the storage of this domain, by day (UTC). Choose an address to see only its figures.
statistics-help-domain = The mail and the storage of all domains, by day (UTC). Choose a domain to see its addresses.
statistics-period = Period
statistics-days = Last { $count } days
statistics-received = Received
statistics-sent = Sent
statistics-spam = Spam
statistics-rejected = Rejected
statistics-storage = Storage
statistics-storage-now = Storage: { $size } today
statistics-messages = Messages per day
statistics-spam-share = { $share } of received mail
statistics-rejected-hint = Refused on arrival
statistics-by-address = Figures by address
statistics-by-domain = Figures by domain
statistics-only = The totals and charts show only { $address }.
statistics-unknown = Addresses that do not exist
statistics-other = Other or deleted
statistics-empty = No mail in this period
statistics-empty-help = Choose a longer period.

## Inheritance
filter-inherited = { $source ->
    [domain] { $value } (from the domain)
    [cluster] { $value } (from the server)
   *[default] { $value } (default)
}
filter-source = { $source ->
    [domain] The domain
   *[cluster] The server
}
filter-level-value = { $level ->
    [1] 1, strictest
    [4] 4, balanced
    [7] 7, most lenient
   *[other] { $level }
}
filter-none = The spam filter is switched off on this server.
filter-antivirus-none = No virus scanner is set up on this server, so mail is not scanned.
filter-antivirus-unchecked = Mail is not scanned, because the check “Viruses” is off in the filter’s settings.
filter-antivirus-anyway = Mail is still scanned, as long as spam is filtered.
