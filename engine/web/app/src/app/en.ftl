# The search in the top bar. `search-words-TITLE` has further words that find a screen.

search-alias = Alias
search-more = There are more. Type further letters.
search-words-creds-security-title = password, second factor, two-factor, 2FA, passkey, sessions, recovery
search-words-own-replies = vacation, holiday, out of office, away
search-words-own-rules = filters, Sieve
search-words-own-forwarding = redirect, copies, Bcc, group, members
search-words-own-storage = quota, import, export
search-words-own-devices = phone, IMAP, POP3, SMTP, Outlook, Thunderbird
search-words-own-preferences = language, time zone, theme, name
search-words-own-addresses = aliases, disposable, send as
search-words-past-title = deleted, undo
search-words-filter-account-title = junk, block, allow, virus
search-words-filter-title = junk, block, allow, virus
search-words-accounts-title = users, mailboxes
search-words-accounts-administration = quota, role, permissions, sending limits, disable, delete
search-words-aliases-title = catch-all
search-words-dns-title = MX, SPF, DKIM, DMARC
search-words-certificates-title = TLS, SSL, ACME
search-words-cluster-title = nodes, shards
search-words-access-title = operators, sessions, blocked addresses, API tokens
search-words-configuration-title = configuration, limits, timeouts
search-words-configuration-acme = automatic certificates, Let’s Encrypt
search-words-configuration-backup = S3, backup key
search-words-configuration-antivirus = antivirus, ClamAV, clamd
search-words-configuration-relay = smarthost
search-words-configuration-dns-update = RFC 2136, TSIG, name server
