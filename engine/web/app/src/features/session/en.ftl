## Signing in

sign-in-title = Sign in
sign-in-username = Username or address
sign-in-password = Password
sign-in-remember = Stay signed in
sign-in-forgot = Forgot your password?
sign-in-continue = Continue
sign-in-other = Sign in with another account
sign-in-code = Code
sign-in-code-help = The six digits that your authenticator app shows.
sign-in-recovery-code = Recovery code
sign-in-recovery-help = One of the codes that you saved. Each works once.
sign-in-use-recovery = Use a recovery code
sign-in-use-app = Use the app
sign-in-choice-code-help = That account has a second factor. Enter a code from its authenticator app, or a recovery code.
sign-in-again-help = Your session has ended. What you were typing is kept.
sign-in-step-password = Sign in
sign-in-step-password-help = Manage your mailbox, your domains or the server.
sign-in-step-second-factor-due = Second factor
sign-in-step-second-factor-due-help = Your account also asks for a code.
sign-in-step-account-choice-due = Choose an account
sign-in-step-account-choice-due-help = You can switch again at any time, from the menu with your name.
sign-in-step-must-change-password = Choose a new password
sign-in-step-must-change-password-help = Your password has to be replaced before you continue.
sign-in-step-must-set-up-second-factor = Set up a second factor
sign-in-step-must-set-up-second-factor-help = Your role requires a second factor. Set it up to continue.

## Sessions and history

sessions-title = Sessions
sessions-help = The browsers and mail apps that are signed in now. If you do not know one, change the password.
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
links-help = Switch between your accounts without signing in again. A link ends when the other account’s password or second factor changes.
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
links-switch-to = Switch to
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

tokens-title = API tokens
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
tokens-reach-all = All areas except mailboxes, JMAP and DAV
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
tokens-area-cluster = Cluster
tokens-area-metrics = Metrics
tokens-revoke = Revoke
tokens-revoke-title = { $count ->
    [one] Revoke this token?
   *[other] Revoke { $count } tokens?
}
tokens-revoke-body = Whatever uses { $names } loses its access at once. This cannot be undone.
tokens-revoked = Revoked.
tokens-empty = No tokens
tokens-empty-help = Create one for each script, with no more scope than it needs.

## Access

access-title = Access
access-help = Who runs this server, who is signed in, and who is kept out.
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

## Errors

error-session-ended = Your session has ended. Sign in again.
error-sign-in-incomplete = The sign-in is at another step. Reload the page.
error-must-change-password = The account’s password has to be changed first. Sign in to it directly.
error-must-set-up-second-factor = The account needs a second factor first. Sign in to it directly.
error-domain-suspended = This domain is suspended. Ask your provider.
error-https-required = Signing in needs an encrypted connection. Open this page with https://.
error-direct-sign-in-required = To do this, sign in with this account’s own password.
error-code-required = That account has a second factor. Enter a code.
error-wrong-code = This code is wrong or has been used. Wait for the next one.
error-wrong-password = This is not the current password.
error-link-refused = The username or the password of that account is wrong.
error-link-to-self = This is the account that you are using. Name another one.
error-out-of-scope = The token or app password does not allow this.
error-invalid-api-token = The API token is unknown, revoked or expired.
error-unknown-api-token = This token has already been revoked.
error-invalid-token-name = Enter a name of at most 100 characters.
error-expiry-in-past = Choose a date in the future.
error-no-areas = Choose at least one area.
error-unknown-token-domain = You administer no domain of this name.

confirm-sign-in-title = Confirm that it is you
confirm-sign-in-help = This action needs a recent sign-in. Enter the password with which you signed in.
confirm-sign-in-password = Your password
confirm-sign-in = Confirm
error-recent-sign-in-required = Nothing was changed. Try again, and confirm with your password.
