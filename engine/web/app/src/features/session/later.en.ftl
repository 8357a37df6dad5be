## Sessions and history

sessions-title = Sessions
sessions-all-help = The browsers and mail apps that are signed in now, on all nodes.
sessions-search = Account, IP address or protocol
sessions-program = Browser or protocol
sessions-client = IP address
sessions-start = Signed in
sessions-active = Last active
sessions-now = Now
sessions-current = This browser
sessions-via = switched from { $from } to { $to }
sessions-browser-on = { $browser } on { $system }
sessions-end = End
sessions-end-others = End all other sessions
sessions-end-all = End all sessions
sessions-end-title = { $count ->
    [one] End this session?
   *[other] End { $count } sessions?
}
sessions-end-body = A browser has to sign in again. A mail app reconnects by itself for as long as its password is valid.
sessions-ended = { $count ->
    [one] { $count } session ended.
   *[other] { $count } sessions ended.
}
sessions-missing = { $count ->
    [one] { $count } node did not answer. Mail apps may still be connected to it.
   *[other] { $count } nodes did not answer. Mail apps may still be connected to them.
}
sessions-single = Allow only one browser at a time
sessions-single-help = Signing in ends the session of any other browser. Mail apps stay connected.
sessions-empty = Nobody is signed in
sessions-empty-help = Browsers and mail apps appear here while they are connected.
sign-ins-title = Sign-in history
sign-ins-help = Equal attempts of one day share a line. Repetitions can take half an hour to be counted.
sign-ins-result = Result
sign-ins-count = Times
sign-ins-since = Since { $date }
sign-ins-empty = No sign-in yet
sign-ins-empty-help = Every attempt from a browser or a mail app will be listed here.
sign-ins-protocol-web = Browser
sign-ins-protocol-http = API with a password
sign-ins-protocol-token = API with a token
sign-ins-protocol-imap = IMAP
sign-ins-protocol-jmap = JMAP
sign-ins-protocol-dav = CardDAV, CalDAV
sign-ins-protocol-pop3 = POP3
sign-ins-protocol-managesieve = ManageSieve (rules)
sign-ins-protocol-smtp = SMTP (sending)
sign-ins-result-success = Signed in
sign-ins-result-wrong-password = Wrong password
sign-ins-result-wrong-code = Wrong code
sign-ins-result-refused = Refused
sign-ins-result-blocked = Too many attempts

## Linked accounts

links-title = Linked accounts
links-add = Link an account
links-add-help = You will be able to switch from this account to the other one, but not the other way round.
links-password = Password of that account
links-link = Link
links-direction = Access
links-outgoing = Can be opened from here
links-incoming = Can open this account
links-unusable = Not usable: disabled, or its role has changed
links-since = Linked
links-switch = Switch to it
links-unlink = Unlink
links-unlink-title = Unlink { $name }?
links-unlink-body = Sessions that use the link end. To link the account again, you need its password.
links-unlinked = Unlinked.
links-empty = No linked accounts
links-empty-help = Link another account on this server to reach it from the user menu.
links-indirect = To add a link, sign in with this account’s own password.
links-shared-title = Shared sign-in
links-shared-help = One name and password of its own, followed by a choice among your accounts. Second factors still apply. Changing this account’s password removes it.
links-shared-name = Sign in as
links-shared-set = Set up the shared sign-in
links-shared-change = Change its password
links-shared-current = Current password of this account
links-shared-password = Password of the shared sign-in
links-shared-again = The same again
links-shared-differs = The two passwords differ.
links-shared-remove-title = Remove the shared sign-in?
links-shared-remove-body = Its password stops working and its sessions end. The links stay.

## API tokens

tokens-help = A token lets a script or a monitoring system use the API without your password.
tokens-rights = A token never has more rights than its creator has now, and cannot change passwords or roles.
tokens-rights-owner = A token lets a JMAP mail app read and send your mail without your password. It gives no other access.
tokens-create = Create a token
tokens-created = Token created
tokens-secret = Token
tokens-usage = Send it with each request, for example:
tokens-name-help = What will use it, such as “Billing system”.
tokens-account = Acts as
tokens-created-at = Created
tokens-expires = Expires
tokens-expired = Expired
tokens-days = In { $count } days
tokens-scope = Scope
tokens-reach-all = All areas except billing, mailboxes, legal holds, journals, JMAP and DAV
tokens-reach-some = Only some areas
tokens-areas = Areas
tokens-read-only = Read-only
tokens-read-only-help = The token cannot change anything.
tokens-domain = Only this domain
tokens-domain-help = Includes its subdomains. Leave it empty for all your domains.
tokens-domain-gone = Deleted domain
tokens-area-accounts = Accounts
tokens-area-aliases = Aliases
tokens-area-domains = Domains
tokens-area-filter = Spam filter
tokens-area-logs = Logs and statistics
tokens-area-mail = Mailboxes
tokens-area-jmap = Own mail (JMAP)
tokens-area-dav = Own contacts and calendars (DAV)
tokens-area-tickets = Support tickets
tokens-area-queue = Outgoing mail
tokens-area-billing = Billing: customers, domains, invitations, passwords and sign-in links
tokens-area-legal-hold = Legal holds and the held mail
tokens-area-journal = Journals
tokens-area-cluster = Cluster
tokens-area-metrics = Metrics
tokens-revoke = Revoke
tokens-revoke-title = { $count ->
    [one] Revoke this token?
   *[other] Revoke { $count } tokens?
}
tokens-revoke-body = Whatever uses { $names } loses its access at once, and the invitations and sign-in links made with it end. This cannot be undone.
tokens-revoked = Revoked.
issued-title = Passwords to review
issued-help = The passwords of these accounts were set with the revoked access. If an intruder had that access, take these accounts back.
issued-account = Account
issued-time = Password set
issued-way = How
issued-directly = Set directly
issued-by-invitation = Chosen through an invitation
issued-state = State
issued-valid = Still valid
issued-replaced = Changed by whoever knew it
issued-more = Not all passwords are shown. See the audit log.
tokens-empty = No tokens
tokens-empty-help = Create one for each script, with no more scope than it needs.

## Access

access-second-factor = Required second factor
operators-title = Operators
operators-help = Operators may do everything. The last one cannot be removed.
operators-add = Add an operator
operators-username = Username
operators-username-help = It must not end with a digit.
operators-password-help = Leave it empty to have one generated.
operators-password-of = Password of { $name }
operators-you = You
operators-enable = Enable
operators-disable = Disable
operators-remove-title = Remove the operator { $name }?
operators-delete-body = The account is deleted, with its sessions and API tokens.
operators-demote-body = The account keeps its mailbox, and loses the role.
operators-removed = Operator removed.
blocks-title = Blocked addresses
blocks-help = Too many failed sign-ins block an address or an account for a while, in all protocols.
blocks-failures = Failures
blocks-new-addresses = All new addresses
blocks-all-accounts = All accounts
blocks-unknown-name = A name that does not exist
blocks-lift = Lift the block
blocks-lifted = Block lifted.
blocks-empty = Nothing is blocked
blocks-empty-help = If a customer cannot sign in, their sign-in history shows why.
