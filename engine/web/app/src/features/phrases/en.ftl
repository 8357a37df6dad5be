# The texts that the server writes in English, word for word. phrase.ts explains their use.

## Frames around other phrases

phrase-reason-others = { $part } (score { $score } with { $count } other indicators, threshold { $threshold })
phrase-reason-other = { $part } (score { $score } with 1 other indicator, threshold { $threshold })
phrase-reason = { $part } (score { $score }, threshold { $threshold })
phrase-rule = { $part } [{ $rule }: { $score }]
phrase-in-image = in an image, { $part }
phrase-failed = { $part } could not be completed: { $detail }
phrase-sieve = { $part } by the account's Sieve script

## Verdicts

phrase-below = the score of { $score } is below the spam threshold of { $threshold }
phrase-reaches = the score of { $score } reaches the spam threshold of { $threshold }
phrase-allowed = the allowlist entry { $entry } matches
phrase-denied = the denylist entry { $entry } matches
phrase-written = the recipient has written to the sender before

## Checks

phrase-virus = the virus scanner detected { $name }
phrase-hash = the SHA-256 hash of { $part } is on the denylist
phrase-attachments-more = the attachments { $names } and { $count } more
phrase-attachments = the attachments { $names }
phrase-scan = the virus scan
phrase-hash-lookup = the attachment hash lookup
phrase-verification = SPF or DKIM verification
phrase-dmarc-evaluation = DMARC evaluation
phrase-dnsbl-lookup = the DNSBL lookup
phrase-uribl-lookup = the URIBL lookup
phrase-rdns-lookup = the reverse DNS lookup
phrase-mx-lookup = the MX lookup of the sender's domain
phrase-ocr = text recognition
phrase-passed = { $method } passed for { $domain }
phrase-spf-softfail = SPF softfail: { $domain } probably does not authorize this client
phrase-spf-fail = { $part }: { $domain } does not authorize this client
phrase-spf-failed = SPF failed
phrase-dkim-fail = DKIM failed: no signature could be verified
phrase-unauthenticated = the message has neither an SPF pass nor a DKIM signature
phrase-dmarc-sealed = DMARC failed for { $domain }, but the trusted ARC sealer { $sealer } saw it pass
phrase-dmarc-fail = DMARC failed for { $domain } (p={ $policy })
phrase-bayes-provisional = { $part }, but has too little training data to decide alone
phrase-bayes = the Bayes classifier estimates a spam probability of { $percent }%, mainly from the { $part }
phrase-bayes-text = text
phrase-bayes-headers = headers
phrase-dnsbl = the client { $client } is listed in { $count } of { $total } DNSBLs: { $lists }
phrase-uribl = the linked domain { $domain } is listed in { $count } of { $total } URIBLs: { $lists }
phrase-own-sender = the envelope sender is the recipient's own address and is not authenticated
phrase-recipient-sender = the envelope sender is one of the recipients and is not authenticated
phrase-own-author = the From address is a recipient's own address and is not authenticated
phrase-null-sender = the envelope sender is null, but the message is not marked as a bounce or auto-reply
phrase-helo-none = the client sent no HELO name
phrase-helo-invalid = the HELO name { $name } is not a valid host name
phrase-helo-short = the HELO name { $name } is not a fully qualified domain name
phrase-helo-differs = the HELO name { $name } does not match the reverse DNS name { $names }
phrase-authors = the From addresses belong to different domains
phrase-empty = the message has no subject, text or attachment
phrase-header-name = the header section contains an invalid header name
phrase-rdns = the client { $client } has no forward-confirmed reverse DNS name
phrase-reported = users reported the same content from the same From address as spam
phrase-reported-files = users reported messages with { $part } as spam
phrase-reputation-good = { $domain } has a good reputation from { $count } earlier ham messages
phrase-reputation-bad = { $count } users reported mail from { $domain } as spam
phrase-script = at least { $count }% of the text is in { $part } script
phrase-cyrillic = Cyrillic
phrase-east-asian = Chinese, Japanese or Korean
phrase-sender-mx = the domain of the sender { $sender } has a null MX, or no MX or address record
phrase-spamtrap = the client { $client } hit a spamtrap within the last 24 hours
phrase-cut = only part of the message was scanned: it exceeds a limit on size, headers, parts or links
phrase-image-unscanned = an image was not scanned: it is too large or cannot be decoded
phrase-garbled = some text may have been misread: its encoding or charset is invalid or unknown

## Bulk mail

phrase-bulk = { $count } recipients received { $part }, { $part2 }
phrase-bulk-text = this or a near-identical message
phrase-attachment = the attachment { $name }
phrase-image = the image { $name }
phrase-bulk-report = 1 user reported it as spam, { $part }
phrase-bulk-reports = { $count } users reported it as spam, { $part }
phrase-bulk-ham = but users reported it as ham
phrase-bulk-complaints = and that complaint rate is abnormal
phrase-bulk-exempt = but the client is exempt by filter.allow_clients
phrase-bulk-campaigns = and users reported several campaigns of the sender's domain as spam
phrase-bulk-authenticated = and the sender is authenticated
phrase-bulk-failed = and the sender failed SPF or DMARC
phrase-bulk-networks = and unauthenticated copies came from many unrelated networks
phrase-bulk-spamtrap = and a client that sent unauthenticated copies hit a spamtrap
phrase-bulk-unauthenticated = and the sender is not authenticated
phrase-bulk-dns-known = and a DNS error prevented authentication of a previously authenticated domain
phrase-bulk-dns-spam = and other copies were spam while a DNS error prevented authentication of this one
phrase-bulk-dns = and a DNS error prevented authentication of the sender
phrase-bulk-strict = the message is unauthenticated bulk mail, which is spam if the policy enables bulk_strict
phrase-bulk-dnsbl = the blocklisted client sends bulk mail
phrase-bulk-uribl = the blocklisted domain is linked in bulk mail
phrase-bulk-rules = the scoring rules match in bulk mail
phrase-bulk-ocr = the text of the image matches scoring rules in bulk mail

## Scoring rules

phrase-rule-drugs = the text mentions prescription drugs or an online pharmacy
phrase-rule-body-enhancement = the text mentions sexual enhancement
phrase-rule-adult = the text contains phrases typical of pornography
phrase-rule-mortgage = the text contains phrases typical of loan or mortgage offers
phrase-rule-easy-money = the text contains get-rich-quick phrases
phrase-rule-millions = the text mentions a sum in the millions
phrase-rule-advance-fee-phrase = the text contains phrases typical of advance-fee fraud
phrase-rule-advance-fee = the text combines a sum in the millions with phrases typical of advance-fee fraud
phrase-rule-lottery = the text announces a prize or lottery win
phrase-rule-stock-tip = the text contains phrases typical of stock promotion
phrase-rule-bulk-tools = the text mentions bulk mailing services or address lists
phrase-rule-cheap-goods = the text contains phrases typical of discount or counterfeit offers
phrase-rule-weight-loss = the text mentions weight loss
phrase-rule-opt-out = the text contains a mailing list opt-out notice
phrase-rule-not-spam-claim = the text contains phrases used to claim that a mailing is legal or not spam
phrase-rule-urgency = the text urges the reader to act immediately
phrase-rule-risk-free = the text describes an offer as free, guaranteed or risk-free
phrase-rule-click-here = the text asks the reader to follow a link
phrase-rule-toll-free = the text contains a toll-free number or a request to call
phrase-rule-phishing = the text contains an account warning or verification request typical of phishing
phrase-rule-generic-greeting = the text contains a generic greeting
phrase-rule-cryptocurrency = the text mentions a cryptocurrency
phrase-rule-extortion-phrase = the text contains phrases typical of extortion
phrase-rule-extortion = the text combines a cryptocurrency with phrases typical of extortion
phrase-rule-seo = the text mentions search engine optimization
phrase-rule-subject-offer = the subject contains advertising words
phrase-rule-subject-adv = the subject is labeled as an advertisement
phrase-rule-bulk-mailer = a header indicates bulk mailing software
phrase-rule-outlook-express = the X-Mailer header names Outlook Express, which spam often imitates
phrase-rule-many-to = the To header lists at least nine addresses
phrase-rule-undisclosed-to = the To header does not disclose the recipients
phrase-rule-suspicious-received = a Received header shows a relay without a verified host name
phrase-rule-link-obfuscated = a link has a form that can disguise its destination
phrase-rule-link-redirect = a link contains another URL, as a redirect does
phrase-rule-link-port = a link uses a non-standard port
phrase-rule-link-suspicious-tld = a link uses a top-level domain that is common in spam
phrase-rule-link-email-address = a link contains an email address
phrase-rule-dangerous-attachment = an attachment has a file type that can run code
phrase-rule-double-extension = an attachment has a misleading double extension
phrase-rule-subject-caps-offer = the subject combines capitals with advertising words
phrase-rule-html-click-offsite = the message combines HTML-only content, a request to click and off-site links
phrase-rule-opt-out-urgency = the text combines an opt-out notice with urgency
phrase-rule-no-date = the Date header is missing
phrase-rule-no-message-id = the Message-ID header is missing
phrase-rule-no-to = the To and Cc headers are missing
phrase-rule-no-from = the From header is missing or empty
phrase-rule-no-subject = the subject is missing or empty
phrase-rule-multiple-from = the message has more than one From header
phrase-rule-subject-caps = the subject is mostly in capitals
phrase-rule-subject-punctuation = the subject has several exclamation or question marks
phrase-rule-subject-gap = the subject contains a long run of spaces
phrase-rule-subject-code = the subject ends with a random-looking token
phrase-rule-subject-money = the subject contains a currency or percent sign
phrase-rule-subject-8bit = the subject contains unencoded non-ASCII characters
phrase-rule-from-digits = the From header has at least four digits before the domain
phrase-rule-reply-to-mismatch = the Reply-To domain differs from the From domain
phrase-rule-reply = the message has an In-Reply-To or References header
phrase-rule-fake-reply = the subject starts with Re:, but In-Reply-To and References are missing
phrase-rule-html-only = the message has HTML but no plain text part
phrase-rule-hidden-text = the HTML contains hidden text
phrase-rule-split-words = HTML comments directly follow letters, which can split words
phrase-rule-html-script = the HTML contains a script
phrase-rule-html-form = the HTML contains a form
phrase-rule-images-only = the HTML has images and very little text
phrase-rule-masked-link = a link displays one domain but leads to another
phrase-rule-numeric-link = a link leads to a numeric IP address
phrase-rule-from-domain-link = a link leads to the From domain
phrase-rule-offsite-links = all links lead outside the From domain
phrase-rule-text-caps = the text is mostly in capitals
phrase-rule-priority = the X-Priority header claims high priority
phrase-leads-to = { $part }: { $shown } leads to { $target }

## Phishing checks

phrase-phishing-brand-name = the sender uses a brand's name but an unrelated domain
phrase-phishing-brand-mention = the sender's name mentions a brand that is unrelated to its domain
phrase-phishing-brand-subject = a lure from an unrelated domain names a brand in its subject
phrase-phishing-brand-address = the From address contains the name of an unrelated brand
phrase-phishing-brand-copyright = the text bears the copyright notice of a brand that did not send it
phrase-phishing-brand-freemail = a brand's name is used from a free mail account
phrase-phishing-brand-foreign-links = the From domain is a brand's, but most links lead elsewhere
phrase-phishing-lookalike-sender = the From domain imitates a brand's domain
phrase-phishing-lookalike-own-domain = the From domain imitates the recipient's domain
phrase-phishing-own-domain-name = an outside sender has the recipient's domain in its name
phrase-phishing-own-domain-subject = an account warning from outside names the recipient's domain in its subject
phrase-phishing-colleague-name = an outside sender uses the name of a colleague
phrase-phishing-name-other-address = the sender's name shows an address in another domain
phrase-phishing-name-lure = the sender's name is itself a lure
phrase-phishing-role-freemail = a free mail account poses as a service or a department
phrase-phishing-from-malformed = the From header is malformed, which can hide the real sender
phrase-phishing-from-random = the From address looks randomly generated
phrase-phishing-from-free-host = the From domain is a hosting service's default name
phrase-phishing-disguised-header = the sender's name or the subject is disguised with look-alike or invisible characters
phrase-phishing-disguised-text = words of the text are disguised with look-alike or invisible characters
phrase-phishing-subject-address = the subject calls the recipient by an email address
phrase-phishing-greeting-address = the greeting calls the recipient by an email address
phrase-phishing-reply-freemail = replies go to a free mail account other than the sender
phrase-phishing-contact-freemail = a lure asks the reader to write to a free mail account
phrase-phishing-callback = a payment notice offers only a phone number
phrase-phishing-payment-freemail = a payment notice with a phone number comes from a free mail account
phrase-phishing-link-masked-name = a link displays a well-known domain but leads to another
phrase-phishing-link-lookalike = a link leads to a host that imitates a well-known domain
phrase-phishing-link-shortener = a link hides its target behind a URL shortener
phrase-phishing-link-redirector = a link passes through the open redirector of a well-known site
phrase-phishing-link-free-host = a link leads to a page on free hosting
phrase-phishing-link-hosted-sign-in = a request to sign in leads to free hosting
phrase-phishing-link-abused-tld = a link uses a top-level domain that is common in phishing
phrase-phishing-link-ip-address = a link has an IP address in place of a site's name
phrase-phishing-link-planted-page = a link leads to a page inside the system folders of a website
phrase-phishing-links-anonymous = most links lead to hosts that reveal no owner
phrase-phishing-lure-foreign-links = a lure links only to sites other than the sender's
phrase-phishing-image-foreign-links = the message is little more than an image that links to another site
phrase-phishing-password-form = the message or an attached page asks for a password in a form
phrase-phishing-file-html-form = an attached web page contains a form
phrase-phishing-file-html-script = an attached web page contains a script
phrase-phishing-file-html-smuggling = an attached web page unpacks hidden content or redirects the reader
phrase-phishing-file-svg-script = an attached SVG image contains a script
phrase-phishing-file-executable = an attached file is a program
phrase-phishing-file-disk-image = an attached file is a disk image
phrase-phishing-file-disguised = the name of an attached file hides its real type
phrase-phishing-file-wrapped-program = an archive holds little but a program or a disk image
phrase-phishing-file-encrypted = an attachment is encrypted, and the text gives its password
phrase-phishing-file-pdf-action = an attached PDF runs a script or a program
phrase-phishing-file-random-name = the name of an attached document looks randomly generated
phrase-phishing-file-carries-link = a short message keeps its link inside an attachment
phrase-phishing-qr-sign-in = a QR code comes with a request about the reader's account
phrase-phishing-wording-account-threat = the text threatens the loss of an account
phrase-phishing-wording-verify = the text asks the reader to confirm an identity or account details
phrase-phishing-wording-sign-in-alert = the text warns of a suspicious sign-in or transaction
phrase-phishing-wording-mailbox = the text warns of a full mailbox, held messages or an expiring password
phrase-phishing-wording-document = the text announces a shared document or a voice message
phrase-phishing-wording-parcel = the text claims that a parcel is held
phrase-phishing-wording-billing = the text claims that a payment failed or a subscription expired
phrase-phishing-wording-refund = the text promises a refund or warns of expiring points
phrase-phishing-wording-prize = the text claims that the reader was chosen for a prize
phrase-phishing-wording-wallet = the text offers cryptocurrency or asks for access to a wallet
phrase-phishing-wording-advance-fee = the text offers an inheritance, a donation or a secret deal
phrase-phishing-wording-extortion = the text claims that the reader was hacked or filmed
phrase-phishing-wording-favor = the text asks for gift cards, an urgent transfer or a change of bank details
phrase-phishing-wording-romance = the text lures with dates or sex
phrase-phishing-wording-windfall = the text promises easy gains or a miracle cure
phrase-phishing-wording-deadline = the text sets a final deadline
phrase-phishing-wording-impersonal = the greeting does not name the reader
phrase-phishing-wording-dense = the text piles up several lures

## Events of the message log

phrase-inbox = delivered to the inbox
phrase-tagged = delivered to the inbox, tagged as spam
phrase-inbox-because = delivered to the inbox because { $detail }
phrase-junk = delivered to the Junk folder
phrase-quarantined = quarantined
phrase-discarded = discarded
phrase-rejected = rejected
phrase-deferred = deferred
phrase-discarded-policy = discarded by the account's policy
phrase-forwarding = accepted for forwarding
phrase-administrator-tagged = not forwarded, but tagged as spam and delivered to the domain administrator
phrase-administrator-junk = not forwarded, but delivered to the domain administrator's Junk folder
phrase-administrator-quarantined = not forwarded, but quarantined for the domain administrator
phrase-redirect-lost = a redirect in the account's Sieve script is undeliverable
phrase-queued-forwarding = queued for forwarding
phrase-queued-mailbox = queued until the mailbox is available
phrase-moved = moved to Junk or quarantine
phrase-released = released to the inbox
phrase-held-account = held: { $part }
phrase-account-hold = account hold
phrase-held = held: { $detail }
phrase-unheld = released from the hold
phrase-rerouted-normal = rerouted to { $part }
phrase-normal-route = its normal route
phrase-rerouted = rerouted to { $route }
phrase-dsn = { $part } DSN sent
phrase-dsn-failure = failure
phrase-dsn-delay = delay
phrase-dsn-success = success
phrase-bounced-administrator = bounced by an administrator
phrase-cancelled = removed from the queue by an administrator
phrase-deferred-held = deferred, and held
phrase-expired = bounced at the end of the queue lifetime
phrase-and = { $part } and { $part2 }
phrase-filed = filed into { $name }
phrase-redirected = redirected to { $address }

## Details of the DNS check

phrase-dns-name = '{ $name }' is not a valid DNS name
phrase-dns-failed = DNS look-up of { $name } (type { $type }) failed: { $detail }
phrase-policy-unreachable = is unreachable: { $detail }
phrase-policy-status = is not served: HTTP status { $status }
phrase-policy-type = is not served as text/plain
phrase-dkim-absent = the record is not published
phrase-dkim-several = the name has several TXT records; keep only one
phrase-dkim-invalid = the published record is not a valid DKIM key record
phrase-dkim-revoked = the published record revokes the key, because p= is empty
phrase-dkim-cut = the published key is cut short; publish it as several strings of at most 255 characters
phrase-dkim-differs = the published record has a different key
phrase-dkim-tag = the tag { $tag }= of the published record does not allow signatures with this key

## A phrase, followed by the link or the file that it concerns

phrase-named = { $part }: { $name }
