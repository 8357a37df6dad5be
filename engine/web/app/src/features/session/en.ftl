## Signing in

sign-in-title = Sign in
sign-in-username = Username or address
sign-in-password = Password
sign-in-remember = Stay signed in
sign-in-forgot = Forgot your password?
sign-in-or = or
sign-in-passkey = Use a passkey
sign-in-link-advice = Follow the link from your provider’s site again, or sign in with your password.
sign-in-link-other = You are signed in as { $present }. This link is for { $login }.
sign-in-link-continue = Continue as { $login }
sign-in-link-notice = You came here by a sign-in link. Mail stays closed, and most changes ask for your password.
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
sign-in-step-password-help = Open your mail and your settings.
sign-in-step-second-factor-due = Second factor
sign-in-step-second-factor-due-help = Your account also asks for a code.
sign-in-step-account-choice-due = Choose an account
sign-in-step-account-choice-due-help = You can switch again at any time, from the menu with your name.
sign-in-step-must-change-password = Choose a new password
sign-in-step-must-change-password-help = Your password has to be replaced before you continue.
sign-in-step-must-set-up-second-factor = Set up a second factor
sign-in-step-must-set-up-second-factor-help = Your role requires a second factor. Set it up to continue.

## Sessions and history

sessions-help = The browsers and mail apps that are signed in now. If you do not know one, change the password.

## Linked accounts

links-help = Switch between your accounts without signing in again. A link ends when the other account’s password or second factor changes.
links-switch-to = Switch to

## API tokens

tokens-title = API tokens

## Access

access-title = Access
access-help = Who runs this server, who is signed in, and who is kept out.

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
confirm-sign-in-help = This action needs a recent sign-in. Enter your password, or use a passkey.
confirm-sign-in-provider-help = This action needs a recent sign-in at your identity provider.
error-single-sign-on-only = This account uses single sign-on. Sign in with your organisation’s login.
error-link-opens-no-mail = A sign-in link opens no mail. Confirm that it is you, at the top of the page.
error-passkey-host = Passkeys need a host name. Open this page by the server’s name.
error-passkey-expired = This took too long. Try again.
error-passkey-not-registered = This passkey is not registered here. Sign in another way.
error-passkey-refused = The passkey was not accepted. It must be protected by a PIN or a fingerprint.
error-passkey-cancelled = No passkey was used.
error-passkey-exists = This device already has a passkey for the account.
error-other-passkey = This passkey belongs to another account.
confirm-sign-in-password = Your password
confirm-sign-in = Confirm
error-recent-sign-in-required = Nothing was changed. Try again, and confirm with your password.
