# The texts of the phrases that the server stores as codes and values. The server reads this file
# too (engine/types/model), so each message has one line, and no placeables other than variables.

## Frames around other phrases

phrase-clauses = { $part }; { $part2 }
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
phrase-denied-client = the denylist entry { $entry } matches the client
phrase-denied-sender = the denylist entry { $entry } matches the sender
phrase-at-connect = { $part }, which is rejected at connect
phrase-greylisted = the unknown sender was greylisted and may retry in { $wait }
phrase-minutes = { $count } minutes
phrase-seconds = { $count } seconds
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
phrase-spf-fail = SPF failed: { $domain } does not authorize this client
phrase-dkim-fail = DKIM failed: no signature could be verified
phrase-unauthenticated = the message has neither an SPF pass nor a DKIM signature
phrase-dmarc-sealed = DMARC failed for { $domain }, but the trusted ARC sealer { $sealer } saw it pass
phrase-dmarc-fail = DMARC failed for { $domain } (p={ $policy })
phrase-bayes-provisional = { $part }, but has too little training data to decide alone
phrase-bayes = the Bayes classifier estimates a spam probability of { $percent }%, mainly from the { $part }
phrase-bayes-own = { $part } (including this account's own training)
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

phrase-rule-DRUGS = the text mentions prescription drugs or an online pharmacy
phrase-rule-BODY_ENHANCEMENT = the text mentions sexual enhancement
phrase-rule-ADULT = the text contains phrases typical of pornography
phrase-rule-MORTGAGE = the text contains phrases typical of loan or mortgage offers
phrase-rule-EASY_MONEY = the text contains get-rich-quick phrases
phrase-rule-MILLIONS = the text mentions a sum in the millions
phrase-rule-ADVANCE_FEE_PHRASE = the text contains phrases typical of advance-fee fraud
phrase-rule-ADVANCE_FEE = the text combines a sum in the millions with phrases typical of advance-fee fraud
phrase-rule-LOTTERY = the text announces a prize or lottery win
phrase-rule-STOCK_TIP = the text contains phrases typical of stock promotion
phrase-rule-BULK_TOOLS = the text mentions bulk mailing services or address lists
phrase-rule-CHEAP_GOODS = the text contains phrases typical of discount or counterfeit offers
phrase-rule-WEIGHT_LOSS = the text mentions weight loss
phrase-rule-OPT_OUT = the text contains a mailing list opt-out notice
phrase-rule-NOT_SPAM_CLAIM = the text contains phrases used to claim that a mailing is legal or not spam
phrase-rule-URGENCY = the text urges the reader to act immediately
phrase-rule-RISK_FREE = the text describes an offer as free, guaranteed or risk-free
phrase-rule-CLICK_HERE = the text asks the reader to follow a link
phrase-rule-TOLL_FREE = the text contains a toll-free number or a request to call
phrase-rule-PHISHING = the text contains an account warning or verification request typical of phishing
phrase-rule-GENERIC_GREETING = the text contains a generic greeting
phrase-rule-CRYPTOCURRENCY = the text mentions a cryptocurrency
phrase-rule-EXTORTION_PHRASE = the text contains phrases typical of extortion
phrase-rule-EXTORTION = the text combines a cryptocurrency with phrases typical of extortion
phrase-rule-SEO = the text mentions search engine optimization
phrase-rule-SUBJECT_OFFER = the subject contains advertising words
phrase-rule-SUBJECT_ADV = the subject is labeled as an advertisement
phrase-rule-BULK_MAILER = a header indicates bulk mailing software
phrase-rule-OUTLOOK_EXPRESS = the X-Mailer header names Outlook Express, which spam often imitates
phrase-rule-MANY_TO = the To header lists at least nine addresses
phrase-rule-UNDISCLOSED_TO = the To header does not disclose the recipients
phrase-rule-SUSPICIOUS_RECEIVED = a Received header shows a relay without a verified host name
phrase-rule-LINK_OBFUSCATED = a link has a form that can disguise its destination
phrase-rule-LINK_REDIRECT = a link contains another URL, as a redirect does
phrase-rule-LINK_PORT = a link uses a non-standard port
phrase-rule-LINK_SUSPICIOUS_TLD = a link uses a top-level domain that is common in spam
phrase-rule-LINK_EMAIL_ADDRESS = a link contains an email address
phrase-rule-DANGEROUS_ATTACHMENT = an attachment has a file type that can run code
phrase-rule-DOUBLE_EXTENSION = an attachment has a misleading double extension
phrase-rule-SUBJECT_CAPS_OFFER = the subject combines capitals with advertising words
phrase-rule-HTML_CLICK_OFFSITE = the message combines HTML-only content, a request to click and off-site links
phrase-rule-OPT_OUT_URGENCY = the text combines an opt-out notice with urgency
phrase-rule-NO_DATE = the Date header is missing
phrase-rule-NO_MESSAGE_ID = the Message-ID header is missing
phrase-rule-NO_TO = the To and Cc headers are missing
phrase-rule-NO_FROM = the From header is missing or empty
phrase-rule-NO_SUBJECT = the subject is missing or empty
phrase-rule-MULTIPLE_FROM = the message has more than one From header
phrase-rule-SUBJECT_CAPS = the subject is mostly in capitals
phrase-rule-SUBJECT_PUNCTUATION = the subject has several exclamation or question marks
phrase-rule-SUBJECT_GAP = the subject contains a long run of spaces
phrase-rule-SUBJECT_CODE = the subject ends with a random-looking token
phrase-rule-SUBJECT_MONEY = the subject contains a currency or percent sign
phrase-rule-SUBJECT_8BIT = the subject contains unencoded non-ASCII characters
phrase-rule-FROM_DIGITS = the From header has at least four digits before the domain
phrase-rule-REPLY_TO_MISMATCH = the Reply-To domain differs from the From domain
phrase-rule-REPLY = the message has an In-Reply-To or References header
phrase-rule-FAKE_REPLY = the subject starts with Re:, but In-Reply-To and References are missing
phrase-rule-HTML_ONLY = the message has HTML but no plain text part
phrase-rule-HIDDEN_TEXT = the HTML contains hidden text
phrase-rule-SPLIT_WORDS = HTML comments directly follow letters, which can split words
phrase-rule-HTML_SCRIPT = the HTML contains a script
phrase-rule-HTML_FORM = the HTML contains a form
phrase-rule-IMAGES_ONLY = the HTML has images and very little text
phrase-rule-MASKED_LINK = a link displays one domain but leads to another
phrase-rule-NUMERIC_LINK = a link leads to a numeric IP address
phrase-rule-FROM_DOMAIN_LINK = a link leads to the From domain
phrase-rule-OFFSITE_LINKS = all links lead outside the From domain
phrase-rule-TEXT_CAPS = the text is mostly in capitals
phrase-rule-PRIORITY = the X-Priority header claims high priority
phrase-leads-to = { $shown } leads to { $target }

## Phishing checks

phrase-phishing-BRAND_NAME = the sender uses a brand's name but an unrelated domain
phrase-phishing-BRAND_MENTION = the sender's name mentions a brand that is unrelated to its domain
phrase-phishing-BRAND_SUBJECT = a lure from an unrelated domain names a brand in its subject
phrase-phishing-BRAND_ADDRESS = the From address contains the name of an unrelated brand
phrase-phishing-BRAND_COPYRIGHT = the text bears the copyright notice of a brand that did not send it
phrase-phishing-BRAND_FREEMAIL = a brand's name is used from a free mail account
phrase-phishing-BRAND_FOREIGN_LINKS = the From domain is a brand's, but most links lead elsewhere
phrase-phishing-LOOKALIKE_SENDER = the From domain imitates a brand's domain
phrase-phishing-LOOKALIKE_OWN_DOMAIN = the From domain imitates the recipient's domain
phrase-phishing-OWN_DOMAIN_NAME = an outside sender has the recipient's domain in its name
phrase-phishing-OWN_DOMAIN_SUBJECT = an account warning from outside names the recipient's domain in its subject
phrase-phishing-COLLEAGUE_NAME = an outside sender uses the name of a colleague
phrase-phishing-NAME_OTHER_ADDRESS = the sender's name shows an address in another domain
phrase-phishing-NAME_LURE = the sender's name is itself a lure
phrase-phishing-ROLE_FREEMAIL = a free mail account poses as a service or a department
phrase-phishing-FROM_MALFORMED = the From header is malformed, which can hide the real sender
phrase-phishing-FROM_RANDOM = the From address looks randomly generated
phrase-phishing-FROM_FREE_HOST = the From domain is a hosting service's default name
phrase-phishing-DISGUISED_HEADER = the sender's name or the subject is disguised with look-alike or invisible characters
phrase-phishing-DISGUISED_TEXT = words of the text are disguised with look-alike or invisible characters
phrase-phishing-SUBJECT_ADDRESS = the subject calls the recipient by an email address
phrase-phishing-GREETING_ADDRESS = the greeting calls the recipient by an email address
phrase-phishing-REPLY_FREEMAIL = replies go to a free mail account other than the sender
phrase-phishing-CONTACT_FREEMAIL = a lure asks the reader to write to a free mail account
phrase-phishing-CALLBACK = a payment notice offers only a phone number
phrase-phishing-PAYMENT_FREEMAIL = a payment notice with a phone number comes from a free mail account
phrase-phishing-LINK_MASKED_NAME = a link displays a well-known domain but leads to another
phrase-phishing-LINK_LOOKALIKE = a link leads to a host that imitates a well-known domain
phrase-phishing-LINK_SHORTENER = a link hides its target behind a URL shortener
phrase-phishing-LINK_REDIRECTOR = a link passes through the open redirector of a well-known site
phrase-phishing-LINK_FREE_HOST = a link leads to a page on free hosting
phrase-phishing-LINK_HOSTED_SIGN_IN = a request to sign in leads to free hosting
phrase-phishing-LINK_ABUSED_TLD = a link uses a top-level domain that is common in phishing
phrase-phishing-LINK_IP_ADDRESS = a link has an IP address in place of a site's name
phrase-phishing-LINK_PLANTED_PAGE = a link leads to a page inside the system folders of a website
phrase-phishing-LINKS_ANONYMOUS = most links lead to hosts that reveal no owner
phrase-phishing-LURE_FOREIGN_LINKS = a lure links only to sites other than the sender's
phrase-phishing-IMAGE_FOREIGN_LINKS = the message is little more than an image that links to another site
phrase-phishing-PASSWORD_FORM = the message or an attached page asks for a password in a form
phrase-phishing-FILE_HTML_FORM = an attached web page contains a form
phrase-phishing-FILE_HTML_SCRIPT = an attached web page contains a script
phrase-phishing-FILE_HTML_SMUGGLING = an attached web page unpacks hidden content or redirects the reader
phrase-phishing-FILE_SVG_SCRIPT = an attached SVG image contains a script
phrase-phishing-FILE_EXECUTABLE = an attached file is a program
phrase-phishing-FILE_DISK_IMAGE = an attached file is a disk image
phrase-phishing-FILE_DISGUISED = the name of an attached file hides its real type
phrase-phishing-FILE_WRAPPED_PROGRAM = an archive holds little but a program or a disk image
phrase-phishing-FILE_ENCRYPTED = an attachment is encrypted, and the text gives its password
phrase-phishing-FILE_PDF_ACTION = an attached PDF runs a script or a program
phrase-phishing-FILE_RANDOM_NAME = the name of an attached document looks randomly generated
phrase-phishing-FILE_CARRIES_LINK = a short message keeps its link inside an attachment
phrase-phishing-QR_SIGN_IN = a QR code comes with a request about the reader's account
phrase-phishing-WORDING_ACCOUNT_THREAT = the text threatens the loss of an account
phrase-phishing-WORDING_VERIFY = the text asks the reader to confirm an identity or account details
phrase-phishing-WORDING_SIGN_IN_ALERT = the text warns of a suspicious sign-in or transaction
phrase-phishing-WORDING_MAILBOX = the text warns of a full mailbox, held messages or an expiring password
phrase-phishing-WORDING_DOCUMENT = the text announces a shared document or a voice message
phrase-phishing-WORDING_PARCEL = the text claims that a parcel is held
phrase-phishing-WORDING_BILLING = the text claims that a payment failed or a subscription expired
phrase-phishing-WORDING_REFUND = the text promises a refund or warns of expiring points
phrase-phishing-WORDING_PRIZE = the text claims that the reader was chosen for a prize
phrase-phishing-WORDING_WALLET = the text offers cryptocurrency or asks for access to a wallet
phrase-phishing-WORDING_ADVANCE_FEE = the text offers an inheritance, a donation or a secret deal
phrase-phishing-WORDING_EXTORTION = the text claims that the reader was hacked or filmed
phrase-phishing-WORDING_FAVOR = the text asks for gift cards, an urgent transfer or a change of bank details
phrase-phishing-WORDING_ROMANCE = the text lures with dates or sex
phrase-phishing-WORDING_WINDFALL = the text promises easy gains or a miracle cure
phrase-phishing-WORDING_DEADLINE = the text sets a final deadline
phrase-phishing-WORDING_IMPERSONAL = the greeting does not name the reader
phrase-phishing-WORDING_DENSE = the text piles up several lures

## Events of the message log

phrase-inbox = delivered to the inbox
phrase-tagged = delivered to the inbox, tagged as spam
phrase-inbox-because = delivered to the inbox because { $detail }
phrase-junk = delivered to the Junk folder
phrase-quarantined = quarantined
phrase-discarded = discarded
phrase-queued = queued
phrase-delivered = delivered
phrase-sent = sent
phrase-bounced = bounced
phrase-report = stored as a DMARC or TLS report
phrase-rejected = rejected
phrase-deferred = deferred
phrase-discarded-policy = discarded by the account's policy
phrase-forwarding = accepted for forwarding
phrase-administrator-tagged = not forwarded, but tagged as spam and delivered to the domain administrator
phrase-administrator-junk = not forwarded, but delivered to the domain administrator's Junk folder
phrase-administrator-quarantined = not forwarded, but quarantined for the domain administrator
phrase-redirect-lost = a redirect in the account's Sieve script is undeliverable
phrase-queued-forwarding = queued for forwarding
phrase-forwarding-limit = not forwarded: the limit on forwarded recipients is reached
phrase-queued-mailbox = queued until the mailbox is available
phrase-dead-destination = not passed on to { $name }, which accepts no mail
phrase-moved = moved to Junk or quarantine
phrase-released = released to the inbox
phrase-held-account = held: account hold
phrase-held = held: { $detail }
phrase-unheld = released from the hold
phrase-rerouted-normal = rerouted to its normal route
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
phrase-dns-failed = DNS look-up of { $name } (type { $kind }) failed: { $detail }
phrase-policy-unreachable = is unreachable: { $detail }
phrase-policy-status = is not served: HTTP status { $status }
phrase-policy-certificate = has no valid certificate: { $detail }
phrase-policy-differs = differs from this server's policy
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
