configuration-help = The settings in force, and where they come from. A change applies to all nodes without a restart.
configuration-search = Search the settings
configuration-show = Show
configuration-show-set = Those that are set
configuration-show-shared = Those of the cluster
configuration-show-node = Those of each node
configuration-none = No setting matches
configuration-count = { $count ->
    [one] { $count } setting
   *[other] { $count } settings
}
configuration-count-set = { $count ->
    [one] { $count } is set
   *[other] { $count } are set
}
configuration-setting = Setting
configuration-value = Value in force
configuration-default = Default
configuration-default-is = Default:
configuration-range = Allowed
configuration-empty = Empty
configuration-origin = Origin
configuration-origin-default = Default
configuration-origin-cluster = Cluster
configuration-origin-files = Settings files
configuration-origin-node = File of node { $node }
configuration-locked-node = Only each node’s settings file can set it.
configuration-locked-files = The files of all nodes set it. Change it there, or remove it from them.
configuration-locked-upgrade = Read-only until all nodes are upgraded.
configuration-secret-set = Set, and not shown
configuration-secret-replace = Replace
configuration-secret-file = This node reads it from { $file } instead.
configuration-lines = One entry on each line
configuration-table = Entry { $number }
configuration-table-add = Add an entry
configuration-table-up = Move up
configuration-edit = Change a setting
configuration-edit-key = Edit { $key }
configuration-reset = Reset to the default
configuration-saved = Saved, and in effect on all nodes.
configuration-unchanged = Nothing has changed.
configuration-saved-pending = { $count ->
    [one] Saved, but node { $nodes } has not confirmed it. A node that is down applies it when it starts.
   *[other] Saved, but nodes { $nodes } have not confirmed it. A node that is down applies it when it starts.
}

configuration-on-node = Node { $node }:
configuration-not-in-file = not in its file
configuration-differs = The settings files differ in { $key }
configuration-differs-shared = The cluster’s value holds until the files of all nodes agree.
configuration-differs-own = Each node follows its own file until you save a value here, or the files agree.
configuration-problems = Some settings are not in effect
configuration-restart = These changes take effect when the node is restarted
configuration-silent = { $count ->
    [one] Node { $nodes } did not answer, so its settings were not compared.
   *[other] Nodes { $nodes } did not answer, so their settings were not compared.
}

configuration-history-help = The last 200 changes of the cluster’s settings.
configuration-history-empty = No setting has been changed
configuration-version = Version
configuration-changes = Changes
configuration-revert = Revert
configuration-revert-version = Revert version { $version }
configuration-revert-title = Revert version { $version }?
configuration-revert-backup = This changes what a restore needs. Keep the recovery data of both the present and the earlier backups.

configuration-test = Test
configuration-test-passed = The test has passed on node { $node }
configuration-test-failed = The test has failed on node { $node }
configuration-further = All settings of this service

configuration-acme-help = The server can order its certificates from a certificate authority (ACME), and renew them.
configuration-acme-on = Automatic certificates are switched on. The list of certificates shows whether the orders succeed.
configuration-acme-off = Automatic certificates are switched off. Switch them on below, or upload a certificate of your own.
configuration-key-acme-enabled = Order certificates automatically
configuration-key-acme-enabled-help = With this you accept the terms of service of the certificate authority.
configuration-key-acme-names = Host names
configuration-key-acme-names-help = They must point at this server. If empty, the server’s own names are used.
configuration-key-acme-contact = Contact address
configuration-key-acme-contact-help = Optional. It is given to the certificate authority.
configuration-key-acme-challenge = Challenge
configuration-key-acme-challenge-help = The authority connects to port 443 for tls-alpn-01, and to port 80 for http-01. dns-01 needs DNS updates.
configuration-key-acme-directory = ACME directory
configuration-key-acme-directory-help = The default is that of Let’s Encrypt.
configuration-key-acme-eab-key-id = Key ID of the external account
configuration-key-acme-eab-key-id-help = Only for an authority that requires an external account binding.
configuration-key-acme-eab-key = HMAC key of the external account

configuration-backup-help = Where the server keeps its backups. Replication does not protect against deletion.
configuration-backup-on = The repository is { $value }. The list of backups shows whether they succeed.
configuration-backup-off = No backups are taken.
configuration-key-backup-repository = Repository
configuration-key-backup-repository-help = s3://BUCKET/PREFIX, or the absolute path of a folder that all nodes share. If empty, no backups are taken.
configuration-key-backup-s3-endpoint = S3 endpoint
configuration-key-backup-s3-endpoint-help = The URL of the service, unless it is Amazon’s.
configuration-key-backup-s3-region = Region
configuration-key-backup-s3-access-key-id = Access key ID
configuration-key-backup-s3-secret-key = Secret access key
configuration-key-backup-key = Encryption key
configuration-key-backup-key-help = Generate one, or paste the key of an existing repository. It is never shown after it is saved.
configuration-backup-generate = Generate a key
configuration-backup-key-needed = Generate a key, or paste one.
configuration-backup-new-key = The existing backups can be read only with the present key. Keep your copy of it, and give the new key an empty repository.
configuration-recovery = Recovery data
configuration-recovery-help = If the cluster is lost, its settings are lost with it. Nothing can then be restored without the repository’s address, its credentials and the key. Keep them away from this server, for example in a password manager.
configuration-recovery-partial = The file lacks the secrets that were saved earlier, because they are never shown. Keep your earlier copy too.
configuration-recovery-download = Download the recovery data
configuration-recovery-copy = Copy the recovery data
configuration-recovery-confirm = I have stored the recovery data away from this server
configuration-recovery-needed = Store the recovery data first, and confirm that here.
configuration-recovery-comment = “estafette backup restore --all” needs these settings. Keep this file secret, and away from the server.
configuration-recovery-kept = { $name } is unchanged. Take it from your earlier copy.
configuration-recovery-in-file = { $name } is in { $file } on the server. Keep a copy of that file too.

configuration-antivirus-help = The server passes incoming mail to ClamAV’s clamd, which you install and run beside it.
configuration-antivirus-on = The virus scanner is { $value }. The dashboard reports if it does not respond.
configuration-antivirus-off = No virus scanner is set up, so mail is not scanned.
configuration-key-filter-antivirus = Address of clamd
configuration-key-filter-antivirus-help = host:port, or the path of its socket on each node, such as /run/clamav/clamd.ctl. If empty, mail is not scanned.
configuration-key-filter-antivirus-defer = Defer mail while the scanner is unavailable
configuration-key-filter-antivirus-defer-help = Otherwise it is delivered, and marked as unscanned.

configuration-relay-help = A relay host (smarthost) takes the outgoing mail, for example where port 25 is blocked.
configuration-relay-on = Outgoing mail goes to { $value }, unless a route makes an exception.
configuration-relay-off = No relay host is set up for outgoing mail in general.
configuration-key-relay-host = Host and port
configuration-key-relay-host-help = Such as smtp.example.net:587. If empty, no relay host is used.
configuration-key-relay-tls = TLS
configuration-key-relay-tls-help = “required” insists on STARTTLS, as on port 587. “implicit” is for port 465. “starttls” uses TLS only if it is offered.
configuration-key-relay-verify-certificate = Verify the host’s certificate
configuration-key-relay-verify-certificate-help = Without this, anybody on the way to the host can read the mail and the password. It needs “required” or “implicit”. For a private authority, set relay.ca in the settings files instead.
configuration-key-relay-username = Username
configuration-key-relay-username-help = If empty, the server does not authenticate.
configuration-key-relay-password = Password
configuration-key-relay-routes = Routes
configuration-key-relay-routes-help = Exceptions by domain. The first route that matches applies, and takes nothing from the settings of the relay host.
configuration-key-relay-routes-recipient-domains = Recipient domains
configuration-key-relay-routes-recipient-domains-help = Names, or *.name for all subdomains. If empty, any domain matches. Of a hosted domain, the route takes only the unknown recipients.
configuration-key-relay-routes-sender-domains = Sender domains
configuration-key-relay-routes-sender-domains-help = If empty, any sender matches. Leave it empty for a hosted recipient domain.
configuration-key-relay-routes-host = Host and port
configuration-key-relay-routes-host-help = If empty, this mail is delivered directly.
configuration-key-relay-routes-protocol = Protocol
configuration-key-relay-routes-protocol-help = “lmtp” is for a list server such as Mailman, or a mail store such as Dovecot.
configuration-key-relay-routes-tls = TLS
configuration-key-relay-routes-tls-help = “required” insists on STARTTLS. “implicit” is for port 465. “starttls” uses TLS only if it is offered.
configuration-key-relay-routes-verify-certificate = Verify the host’s certificate
configuration-key-relay-routes-username = Username
configuration-key-relay-routes-password = Password
configuration-key-relay-routes-max-connections = Connections from each node

configuration-dns-update-help = If you host the zones of the domains, the server can publish their records at your name server (RFC 2136).
configuration-dns-update-on = The server sends its updates to { $value }. The DNS page of each domain shows what is published.
configuration-dns-update-off = The server writes nothing to the DNS.
configuration-key-dns-update-server = Primary name server
configuration-key-dns-update-server-help = Such as ns1.example.net:53. Once it is saved, the records of all proven domains in its zones are published.
configuration-key-dns-update-key-name = Name of the TSIG key
configuration-key-dns-update-key-algorithm = Algorithm
configuration-key-dns-update-key = Secret of the key
configuration-key-dns-update-key-help = In base64.
configuration-key-dns-update-delegation-name = Name for delegated DKIM keys
configuration-key-dns-update-delegation-name-help = Optional. A name in one of your zones, such as dkim.example.net. A domain whose zone is elsewhere then publishes CNAME records once, and the server rotates its keys.

error-unknown-setting = The setting { $key } does not exist.
error-setting-not-shared = { $key } belongs to one machine. Set it in the settings file of each node.
error-setting-secret-needed = Enter { $key } again, because the server to which it is sent has changed.
error-setting-read-only = { $key } comes from the settings files. Change it there, or remove it from them first.
error-declared-twice = The declared state names an object twice.
error-settings-not-shared-yet = The settings cannot be changed here until all nodes are upgraded.
error-unknown-settings-version = The history no longer has this change.
error-invalid-setting = This cannot be used: { $detail }
error-settings-changed = Somebody has changed the settings in the meantime, so nothing was saved. Check the values in force, and save again.
