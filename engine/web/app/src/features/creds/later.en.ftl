## Passwords

creds-password-changed = Your password is changed, and your other sessions have ended.
creds-password-not-permitted = Only your administrator can change your password.
creds-last-changed = Last changed

## The Security screen

creds-security-help = How you sign in, which devices have access, and what has happened in your account.
creds-security-help-other = How this account signs in. You can revoke its passkeys, app passwords and second factor, but only the owner can add them.
creds-tab-sign-in = Sign-in
creds-tab-sessions = Sessions
creds-tab-history = History
creds-factor = Second factor
creds-factor-help = Signing in also asks for a code from an app on your phone, so a stolen password is not enough.
creds-factor-off = Off
creds-factor-due = Required, but not set up yet
creds-factor-on-since = On since { $date }
creds-factor-set-up = Set up
creds-factor-set-up-title = Set up a second factor
creds-factor-disable = Switch off
creds-factor-disable-title = Switch off the second factor
creds-factor-disable-help = Your password alone will open the account again. Your recovery codes will be deleted.
creds-factor-disable-required = Your role must use a second factor, so you will have to set up a new one straight away. Your recovery codes will be deleted.
creds-factor-disabled = The second factor is off.
creds-codes-left = { $count ->
    [one] { $count } unused code
   *[other] { $count } unused codes
}
creds-codes-few = You are running out of recovery codes. Create new ones.
creds-codes-replace = New recovery codes
creds-codes-replace-action = Replace the codes
creds-codes-replace-help = Your present recovery codes will stop working.
creds-recovery = Recovery address
creds-recovery-help = If you forget your password, a link to set a new one is sent there.
creds-recovery-confirmed = Confirmed address
creds-recovery-none = None
creds-recovery-add = Add an address
creds-recovery-change = Change the address
creds-recovery-field-help = An address that you can read without this account.
creds-recovery-send = Send a confirmation link
creds-recovery-pending = A link was sent to { $address }. Open it before { $date } to confirm the address.
creds-recovery-remove = Remove the recovery address
creds-recovery-remove-help = If you forget your password, only an administrator will be able to help you.
creds-recovery-removed = The recovery address is removed.
creds-app-title = App passwords
creds-app-help = A separate password for each mail app, which can be revoked on its own. With a second factor, mail apps accept no other.
creds-app-needed = Your mail apps cannot connect until you create an app password for them.
creds-app-new = New app password
creds-app-name-help = The device or app that will use it, such as “Phone”.
creds-app-protocols = Protocols
creds-protocol-imap = Read mail (IMAP)
creds-protocol-submission = Send mail (SMTP)
creds-protocol-pop3 = Download mail (POP3)
creds-protocol-jmap = Read and send mail (JMAP)
creds-protocol-dav = Contacts and calendars (CardDAV, CalDAV)
creds-protocol-managesieve = Edit the rules (ManageSieve)
creds-protocol-http = Use the API, without administration (HTTP)
creds-app-created = In the app, sign in as { $login } with this password.
creds-app-created-on = Created
creds-app-last-used = Last used
creds-app-empty = No app passwords
creds-app-empty-own = Create one for each phone or computer that reads your mail.
creds-app-empty-other = The owner can create them on this page.
creds-revoke = Revoke
creds-app-revoke-title = { $count ->
    [one] Revoke this app password?
   *[other] Revoke { $count } app passwords?
}
creds-app-revoke-help = { $names } will be disconnected at once. This cannot be undone.
creds-app-revoked = The app password is revoked.

## What an administrator does

creds-panel-title = Password and sign-in
creds-no-password = No password yet
creds-invite = Create the invitation
creds-password-set = The password is set.
creds-invite-effect = The present password keeps working until the link is used.
creds-set-effect = All sessions of the account will end, and its app passwords will be revoked.
creds-invitation = Invitation
creds-invited = Valid until { $date }
creds-invitation-failed = The invitation could not be delivered to { $address }
creds-invitation-delayed = The invitation to { $address } is delayed, and will be tried again
creds-reset-failed = The link for a new password could not be delivered to { $address }
creds-reset-delayed = The link for a new password to { $address } is delayed, and will be tried again
creds-confirmation-failed = The confirmation link could not be delivered to { $address }
creds-confirmation-delayed = The confirmation link to { $address } is delayed, and will be tried again
creds-send-again = Send again
creds-send-again-title = Send the invitation again
creds-send-again-help = Check the address. The earlier link will stop working.
creds-invited-for = For { $address }, valid until { $date }
creds-invited-by-mail = Sent to { $address }, valid until { $date }
creds-send-settings = Send the settings
creds-send-settings-help = The mail names the login, the servers and their ports, and the address of these pages. It contains no password.
creds-send-to = Send to
creds-send-to-help = Leave it empty to send to the account itself.
creds-send = Send
creds-revoke-invitation = Revoke the invitation
creds-revoke-invitation-help = The link will stop working. You can create a new one at any time.
creds-revoke-factor = Reset the second factor
creds-revoke-factor-help = The password alone will open the account, and the recovery codes will be deleted. Make sure that the request really comes from the owner.
creds-revoke-recovery = Remove the address
creds-revoke-recovery-help = Links for a forgotten password will no longer be sent there. Only the owner can add an address again.
creds-policy-help = What this server requires of those who sign in.
creds-policy-effect = Whoever has none yet must set it up before doing anything else in these pages or in the API.
creds-policy-roles = Roles that must use a second factor
creds-policy-operator = Operators
creds-policy-domain-administrator = Domain administrators and delegates
creds-policy-support = Support
creds-policy-reseller = Resellers
creds-policy-owner = Everyone with a mailbox
creds-policy-owner-help = Once they have set it up, their mail apps need app passwords.
creds-policy-self = This applies to you too. Set up your own second factor first.

## The first start

creds-first-help = Step 2 of 3. Name a domain whose mail this server will receive. You must be able to edit its DNS records.
creds-first-plan = Plan
creds-first-plan-help = Mailboxes: { $mailboxes }. Storage: { $storage }. You can change this later.
creds-first-administrator = The domain’s administrator
creds-first-administrator-help = This login does not count in the plan. Its small mailbox receives the mail for postmaster and abuse.
creds-first-create = Create the domain
creds-first-skip = Later
creds-first-dns-title = DNS records of { $domain }
creds-first-dns-help = Step 3 of 3. Publish these records at your DNS provider, then check them. You can return to them from the domain’s pages.
creds-first-finish = Go to the domain
creds-first-secure = Protect my account

## Errors

creds-revoke-others = Also revoke my app passwords, passkeys and API tokens
creds-passkeys = Passkeys
creds-passkeys-help = A passkey signs in to these pages with a fingerprint, a face or a PIN, in place of the password and the code.
creds-passkeys-unavailable = To add a passkey, open these pages by their host name in a recent browser.
creds-passkeys-empty = No passkey has been added.
creds-passkey-add = Add a passkey
creds-passkey-added = The passkey was added.
creds-passkey-name-help = The device or the password manager that will hold it.
creds-passkey-used = For { $host }, last used on { $date }
creds-passkey-unused = For { $host }, added on { $date }
creds-passkey-revoke = Revoke { $name }
creds-passkey-remove = Revoke the passkey { $name }?
creds-passkey-remove-help = The sessions that began with it will end. Delete it from the device too.
creds-passkey-removed = The passkey was revoked.
error-unknown-passkey = This passkey no longer exists.
error-no-account-links = An account that signs in through your organization’s identity provider or directory cannot link to other accounts.
error-no-sign-in-link = Operators, resellers, support staff and accounts that require single sign-on get no sign-in links.
take-back = Take the account back
take-back-help = Use this if an intruder has the account. Its sessions, API tokens, app passwords, links, second factor and recovery address end. All its queued and scheduled mail is deleted, including the owner’s. This cannot be undone.
take-back-help-local = The account gets a temporary password.
take-back-help-ldap = The LDAP password that was last used here is refused from then on. The owner needs a new one from the LDAP server.
take-back-step-ldap-password = Set a new password at the LDAP server. The one that was last used here is refused.
take-back-step-ldap-password-changed = The LDAP server has a new password, which works here. Replace it there if the intruder may know it.
take-back-step-identity-provider = Reset the user’s credentials at the identity provider, end the user’s sessions and refresh tokens there, and repeat this action. A new token from there still logs in.
take-back-step-old-server = Change the password on the old server, which still checks the logins.
take-back-done = The credentials are revoked. Queued messages deleted: { $queued }. Scheduled messages cancelled: { $scheduled }.
take-back-not-purged = Some queued or scheduled mail could not be reached, and may still be sent. Repeat this action.
take-back-nodes = A server did not respond, so sessions on it may still read mail until it is back.
take-back-held = The account’s outgoing mail stays held until an operator releases it.
take-back-review = Review these settings. Remove those that the owner does not know.
take-back-no-forwards = The account has no forward and no active rules.
take-back-kind-forward = Forward to { $to }
take-back-kind-group = Group member { $to }
take-back-kind-bcc = Copy to { $to }
take-back-kind-auto-reply = Forward of an auto-reply to { $to }
take-back-kind-rule = Rule that sends to { $to }
take-back-kind-shared-folder = Mail, calendars or contacts shared with { $to }
take-back-kind-identity-bcc = Identity that copies sent mail to { $to }
take-back-kind-identity-replies = Identity that directs replies to { $to }
take-back-identities = The identities of the webmail could not be read or changed. Repeat this action.
take-back-removed = (address removed; the owner can add it again)
take-back-off = (switched off)
take-back-paused = (paused until you confirm it on the account’s forwarding page)
take-back-script = Active rules: { $name }
take-back-changes = Changes of the last 30 days
take-back-settings = This account has made these settings for others. They stay in effect until you revoke them on the page Delegates of their domain.
take-back-more-settings = That page may list further ones.
take-back-webhooks = This account could change the webhooks, which send to { $hosts }. Delete those that you do not know.
take-back-more = Not all recent changes are shown. See the audit log.
