## Passwords

creds-password = Password
creds-current-password = Current password
creds-new-password = New password
creds-new-password-again = Repeat the password
creds-password-rules = At least 8 characters with a letter and a digit, or a phrase of 15 characters or more.
creds-mismatch = The two passwords differ. Type the same one twice.
creds-change-password = Change password
creds-change-password-help = You will be signed out everywhere else. Mail apps that use this password will ask for the new one.
creds-username = Username
creds-login = Username or address
creds-continue = Continue

## The Security screen

creds-security-title = Security
creds-factor-scan = Scan this code with an authenticator app, such as Aegis, FreeOTP or Google Authenticator.
creds-factor-qr = QR code for the authenticator app
creds-factor-manual = Or enter this key in the app:
creds-factor-copy = Copy the key
creds-factor-code = Six-digit code from the app
creds-factor-mail-apps = Your password will stop working in mail apps. Each of them will need an app password, which you create under Security.
creds-factor-enable = Switch on
creds-codes = Recovery codes
creds-codes-help = If you lose your phone, each of these codes lets you in once. Keep them somewhere safe: they will not be shown again.
creds-codes-file = Recovery codes of { $account } at { $host }. Each works once.
creds-codes-copy = Copy the codes
creds-codes-saved = I have saved them

## What an administrator does

creds-way = How the password is chosen
creds-way-invite = Invite the owner
creds-way-invite-help = The owner chooses the password through a link that works once.
creds-way-generate = Generate a password
creds-way-generate-help = It is shown to you once.
creds-way-type = Type a password
creds-way-type-help = You pass it on yourself.
creds-invite-to = Send the invitation to
creds-invite-to-help = An address that the owner can already read. Leave it empty to get the link yourself.
creds-must-change = Must change the password at the next sign-in
creds-language-default = Default
creds-welcome = Put a welcome mail with the settings into the mailbox
creds-set-password = Set the password
creds-invitation-link = Invitation link
creds-invitation-until = The invitation works once, until { $date }.
creds-mail-sent = Mail is on its way to { $addresses }.
creds-mail-failed = The account exists, but its mail was not sent
creds-policy-title = Sign-in policy

## Single-use links

creds-to-sign-in = Back to the sign-in
creds-forgot-title = Forgotten password
creds-forgot-help = A link to set a new password will be sent to the recovery address of your account.
creds-forgot-send = Send the link
creds-forgot-sent-title = Check your other mailbox
creds-forgot-sent = If { $login } exists and has a recovery address, a link is on its way there. It is valid for one hour.
creds-forgot-nothing = Nothing after a few minutes? Look in the spam folder, or ask your administrator for a new password.
creds-link-invalid = This link has expired or was already used
creds-link-new = Ask for a new link
creds-reset-title = Choose a new password
creds-invited-title = Welcome
creds-reset-help = Choose the password for { $login }.
creds-reset-advice = If it was an invitation, ask your administrator for a new one.
creds-code = Code
creds-code-help = From your authenticator app, or one of your recovery codes.
creds-keep-address = Send a link to { $address } if I forget my password
creds-reset-done-title = Your password is set
creds-reset-done = Use it with { $login }, here and in your mail apps.
creds-reset-done-factor = Signing in will ask for another code. The app passwords of { $login } were revoked: create new ones for your mail apps.
creds-confirm-title = Confirm the recovery address
creds-confirm-help = If the password of { $login } is forgotten, a link to set a new one will be sent to { $address }.
creds-confirm = Confirm
creds-confirm-done = { $address } is now the recovery address of { $login }.
creds-confirm-advice = Sign in and enter the address again under Security to get a new link.

## The first start

creds-setup-title = Set up Estafette
creds-setup-help = Step 1 of 3. Create the operator: the account that manages the whole server.
creds-setup-username-help = It must not end with a digit.
creds-setup-name = Your name
creds-setup-create = Create the operator
creds-setup-advice = Run “estafette operator setup-link” on the server to get a new one.
creds-first-title = The first domain

## Errors

error-password-too-short = The password needs at least 8 characters.
error-password-too-long = The password is longer than 256 bytes. Shorten it.
error-password-no-letter = Add a letter, or use at least 15 characters.
error-password-no-digit = Add a digit, or use at least 15 characters.
error-password-control-character = The password contains a tab or another control character. Remove it.
error-password-is-username = The password must not be the username or the address.
error-password-common = This password is among the most common ones. Choose another.
error-password-predictable = A repetition or a row of keys is easy to guess. Try a few unrelated words.
error-password-unchanged = Choose a password that differs from the current one.
error-current-password-required = Enter your current password.
error-invalid-link = This link has expired or was already used. Ask for a new one.
error-too-many-reset-links = Several links were sent already. Use one of them, or try again in an hour.
error-too-many-mails = Too many mails were requested. Try again in an hour.
error-second-factor-exists = The account already has a second factor. Switch it off first.
error-no-second-factor = The account has no second factor.
error-unknown-app-password = This app password no longer exists.
error-invalid-login-name = A login name has at most 255 characters, and no spaces.
error-unknown-login-name = The account has no such login name.
error-password-on-old-server = Your account is still on its previous server. Change the password there.
error-no-protocols = Choose at least one protocol.
error-own-address = This address cannot be read without the account’s password. Choose another one.
error-unsafe-address = Someone with fewer rights manages this address and could take over the account. Choose an address elsewhere.
error-undeliverable-address = This address does not accept mail. Check its spelling.
