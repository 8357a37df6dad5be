## The API's error codes. $message is the server's own text, which is English.

error-network = The server cannot be reached. Check your connection and try again.
error-too-many-changes = You have made too many changes in a short time. Try again in a minute.
error-unavailable = The server is not available at the moment. Try again shortly.
error-not-ready = The server is starting. Try again shortly.
error-outcome-unknown = The server did not confirm the change. The page has been read again: check whether it took effect before you retry.
error-internal = The server met an error. Its log has the details.
error-disk-full = The server’s disk is nearly full. Tell the operator.
error-not-allowed = You are not allowed to do this.
error-authentication-required = Sign in to continue.
error-authentication-failed = The username or the password is wrong.
error-account-disabled = This account is disabled. Ask your administrator.
error-too-many-failures = Too many attempts. Wait a few minutes, then try again.
error-backup-not-configured = Backups are not set up on this server.
error-backup-busy = Other backup jobs are waiting. Try again when they have ended.
error-backup-failed = The backups cannot be read at the moment. Try again later.
error-unknown-backup-job = The server no longer knows this job. Start it again.
error-cross-site-request = The request came from another site and was refused.
error-invalid-value = This value is not valid ({ $message }).
error-invalid-json =
    { $problem ->
        [missing] A value is required. Fill it in.
        [unknown] The server does not know a part of the request. Reload the page.
        [syntax] The server could not read the request. Shorten the input, or reload the page.
       *[invalid] This value has the wrong form or is out of range. Correct it.
    }
error-invalid-query =
    { $problem ->
        [missing] A value is required. Fill it in.
        [unknown] The server does not know a part of the request. Reload the page.
        [syntax] The server could not read the request. Shorten the input, or reload the page.
       *[invalid] This value has the wrong form or is out of range. Correct it.
    }
error-invalid-path = This name is not valid. Check its spelling.
error-invalid-text = This value is empty, too long, or contains characters that are not allowed. Correct it.
error-invalid-domain = Enter a domain name such as example.org.
error-invalid-prefix = Use up to 32 lower-case letters and digits, with a letter at the start and at the end.
error-invalid-operator-name = The name of an operator must not end with a digit. Choose another.
error-invalid-mailbox = This folder cannot be used. Choose another.
error-history-owner-only = Only the owner of the account can see, restore or erase its deleted mail.
error-unknown-version = This version is no longer in the history. Load the list again.
error-history-out-of-range = The mailbox is not known at this time. Choose a more recent time that is not in the future.
error-invalid-mailbox-name = This folder name is not valid. Use a shorter name without special characters.
error-invalid-selector = Use letters, digits and hyphens for the selector.
error-format-not-active = This becomes available once all nodes have been upgraded.
error-starting = The server is starting. Try again in a moment.
error-invalid-node-address = Enter a host and a port, such as mx2.example.org:7400.
error-invalid-advertise-address = Other nodes cannot reach this node’s address. Correct it in the settings file.
error-out-of-range = Enter a number from { $min } to { $max }.
error-incomplete-body = The upload was interrupted. Try again.
error-too-large = This is larger than the server allows. Send something smaller.
error-too-many = There are too many entries. Remove some.
error-too-many-targets = This address would have too many destinations. Remove some.
error-too-many-mailboxes = The account has too many folders. Delete some.
error-unsupported-media-type = The server does not accept this type of content.
error-confirmation-required = Type the name to confirm.
error-no-such-path = The server does not know this request. Reload the page.
error-method-not-allowed = The server does not know this request. Reload the page.
error-unknown-plan = This plan does not exist. Choose one from the list.
error-unknown-domain = This domain is not hosted here. Check its spelling.
error-unknown-account = This account does not exist. Check the username or the address.
error-unknown-alias = This alias does not exist. Check its address.
error-unknown-address = The account does not have the address { $address }. Add it first.
error-unknown-destination = “{ $text }” is neither an address nor a username. Check its spelling.
error-unknown-recipient = No account or alias has the address { $text }. { $suggestion ->
    [none] Check its spelling, or create it first.
   *[other] Did you mean { $suggestion }?
  }
error-invalid-successor = The successor must be another account of the same customer, and must accept mail.
error-unknown-shard = Shard { $shard } does not exist. Choose another.
error-unknown-node = This node does not exist.
error-unknown-token = This token does not exist.
error-unknown-message = This message no longer exists.
error-unknown-mailbox = This folder does not exist.
error-unknown-session = This session has already ended.
error-unknown-report = This report no longer exists.
error-unknown-file = This file does not exist.
error-unknown-auto-reply = This auto-reply does not exist.
error-unknown-grantee = Enter another account of the same organization, or “anyone”.
error-unknown-collection = This calendar or address book does not exist, or cannot be shared.
error-invalid-rights = Enter rights as letters out of lrswipkxtea.
error-unknown-grant = This permission does not exist.
error-unknown-dkim-key = This DKIM key does not exist.
error-name-taken = { $name } is already in use. Choose another name.
error-prefix-taken = Another domain has the prefix { $prefix }. Choose another.
error-plan-limit =
    { $limit ->
        [storage] The storage of the plan is not enough. Lower a quota, or ask for a larger plan.
        [domains] The plan’s limit on domains is { $allowed }. Delete one, or ask for a larger plan.
        [subdomains] The plan’s limit on subdomains is { $allowed }. Delete one, or ask for a larger plan.
        [aliases] The plan’s limit on aliases is { $allowed }. Delete one, or ask for a larger plan.
       *[mailboxes] The plan’s limit on mailboxes is { $allowed }. Delete one, or ask for a larger plan.
    }
error-plan-in-use = Domains use this plan. Give them another plan first.
error-has-subdomains = This domain has subdomains. Delete them first.
error-not-a-subdomain = The name must end in .{ $parent }, which must not be a subdomain itself.
error-subdomain-plan = A subdomain shares the plan of its parent. Change the parent’s plan instead.
error-alias-loop = Mail would go round in a loop: { $path }. Remove the destination that leads back.
error-no-destinations = Mail would have nowhere to go. Add a destination.
error-primary-address = The main address cannot be removed or switched off. Make another the main address first.
error-default-address = Every domain needs this address. Change its destinations instead.
error-administrator-needed = This account administers { $domain }. Appoint another administrator first.
error-erased = This account or customer was erased, and cannot be restored.
error-unknown-erasure = This erasure does not exist.
error-ambiguous-name = Several accounts or customers have had this name. Choose one by its ID.
error-last-operator = The last operator cannot be removed. Add another first.
error-other-domain = This belongs to another domain. Choose an account or alias of this domain.
error-no-mailbox = This account has no mailbox. Choose an account of a domain.
error-over-quota = The mailbox is full. Delete mail or raise the quota.
error-mailbox-full = This folder holds too many messages. Move or delete some.
error-mailbox-exists = A folder of this name exists. Choose another name.
error-password-hash = This password hash is not supported.
error-exhausted = No more identifiers are available.
error-shard-in-use = Shard { $shard } still holds accounts. Move them first.
error-command-unresolved = The command still fails, or the state of its replicas does not allow this now.
error-already-clustered = This server is already part of a cluster.
error-not-clustered = This server is not part of a cluster yet. Create the cluster first.
error-node-removed = This node has been removed.
error-node-in-use = This node still holds replicas. Drain it first.
error-node-dead = Node { $node } has been declared dead. Choose another.
error-node-twice = A node is named twice.
error-last-node = The cluster needs at least one active node. Add another first.
error-no-replicas = A shard needs at least one replica.
error-token-used = This token has been used. Create another.
error-token-expired = This token has expired. Create another.
error-migration-in-progress = This account is being moved. Try again when that is over.
error-no-migration = This account is not being moved.
error-dkim-key-active = This key signs mail. Activate another first.
error-dkim-key-pending = The key { $selector } is still waiting for its DNS record. Publish the record, or remove the key.
error-reports-disabled = Reports are switched off in the settings.
error-invalid-address = “{ $text }” is not an address. Enter one such as name@example.org.
error-invalid-local-part = “{ $text }” cannot be the first part of an address. Use letters, digits, dots and hyphens.
error-invalid-address-or-domain = Enter an address or a domain name.
error-invalid-username = Use lower-case letters and digits for the username, starting with a letter.
error-invalid-ip-address = Enter an IP address such as 192.0.2.1.
error-invalid-host = Enter a host name or an IP address, with an optional port.
error-host-without-reroute = A host is needed only to reroute mail. Leave it empty.
error-invalid-session-id = This is not the identifier of a session. Choose one from the list.
error-invalid-queue-id = This is not the identifier of a queued message. Copy it from the queue or the message log.
error-invalid-reason = Use at most { $max } characters, without accents.
error-invalid-sender-pattern = Enter an address, @ followed by a domain, or *.
error-invalid-file-name = This file name is not valid. Use a shorter name without slashes or special characters.
error-invalid-dkim-key = This key cannot sign mail. Paste an unencrypted RSA or Ed25519 private key in PEM format.
error-invalid-choice = Choose one of these: { $choices }.
error-invalid-cursor = This page of the list is no longer known. Go back to the first page.
error-imap-import-failed = The mail import cannot start: { $reason }
error-state-mismatch = Another import of this folder has begun. Wait for its end, and try again.
error-dav-import-failed = The calendars and contacts cannot be copied: { $reason }
error-dav-import-full = The account has no room for all entries. Free some space, then repeat the import for the rest.
error-dav-login-rejected = The old server has rejected this login.
error-dav-url-without-login = With a master user, the address must contain { "{login}" } in the place of the login name.
error-invalid-dav-url = Enter an address that begins with https://, without a name or a password.
error-too-many-dav-imports = Too many attempts. Try again in a minute.
error-unknown-imap-import = The account has no mail import.
error-unsupported-password-hash = This password hash cannot be imported. Set a new password.
error-invalid-import-id = The identifier of an imported message must have 32 hexadecimal digits.
error-invalid-flag = A flag of the message is not valid in IMAP. Remove it.
error-invalid-batch = The batch of messages is malformed. Send it again.
error-value-required = A value is required. Fill it in.
error-selection-required = Say first what this applies to.
error-no-other-shard = No other shard is left for the accounts. Keep or add one.
error-account-on-other-nodes = This node does not store the account’s mail. Ask a node that does.
error-not-slowed-down = This destination is no longer slowed down. Reload the list.
error-not-held = Stop the account’s outgoing mail before you delete it.
error-limit-zero = Enter a number above zero, or choose no limit.
error-above-server-limit = The server does not accept messages of this size. Enter a smaller one, or raise smtp.max_message_size.
error-above-ceiling = Only an operator can raise this limit above { $max }. Enter a lower value.
error-unknown-pool = The server has no such address pool. Define it in the settings file first.
error-unknown-stage = The filter has no such check. Choose one from the list.
error-stage-required = The block list cannot be switched off. Remove its entries instead.
error-invalid-certificate = This certificate cannot be used. Give a valid chain and its unencrypted key, both in PEM format.
error-move-superseded = The move was cancelled or taken over.
error-domain-not-migrating = The domain is not migrating.
error-domain-migrating = The domain is migrating. Finish the migration first.
error-no-old-server = Name the old server first.
error-no-old-password = The old password is not known. Give it in a CSV file, name a master user, or wait for a login.
error-unmoved-accounts = Accounts that have not moved: { $count }. Move them, or mark them as moved.
error-last-collection-needed = Mail may have arrived in the old mailboxes. Finish the migration to collect it.
error-domain-in-service = The domain has accounts in service here, which would get no more mail.
error-move-in-progress = An account is being moved. Wait for that, or cancel its move.
error-account-moved = The account has moved already.
error-account-marked-moved = The account counts as moved. If it is on the old server, mark it so first.
error-master-password-needed = The address has changed, so enter the password again.
error-old-passwords-stored = The address can change only if the stored passwords are erased.
error-old-server-port = Only an operator can choose other ports than 25 for incoming mail, and 465 or 587 for submission.
error-old-login-by-token = An API token cannot change an account’s name or password on the old server.
error-old-login-unconfirmed = A customer may have named this account. Wait for its login, or confirm its old login name in a CSV file.
error-administrator-not-moved = The old server has { $address } too. To copy that mailbox, mark the account as on the old server, and move it. To leave it behind, mark the account as moved.
error-passwords-not-learned = Some accounts have not logged in yet, and would need a new password.
error-release-before-move = The mailbox is still on its previous server. Release the message after the move.
error-import-in-progress = The account has an unfinished mail import. Wait for it, or remove it.
