dashboard-title = Dashboard
dashboard-help = The health and the load of the whole server. The charts of the last day begin when the nodes last started.
dashboard-attention = { $count ->
    [one] The server accepts mail, but one thing needs your attention.
   *[other] The server accepts mail, but { $count } things need your attention.
}
dashboard-urgent = { $count ->
    [one] The service is affected: one thing needs your attention now.
   *[other] The service is affected: { $count } things need your attention now.
}
dashboard-accounts = Accounts
dashboard-domains = { $count ->
    [one] in { $count } domain
   *[other] in { $count } domains
}
dashboard-queue = Queued messages
dashboard-sessions = Mail sessions
dashboard-sessions-hint = IMAP, POP3, ManageSieve and submission
dashboard-disk-free = Free disk space
dashboard-disk-least = Least free disk space
dashboard-disk-of = of { $total }
dashboard-chart-mail = Mail, last 30 days
dashboard-chart-spam = Spam, last 30 days
dashboard-chart-queue = Queue, last day
dashboard-chart-sessions = Sessions, last day
dashboard-chart-disk = Disk, last day
dashboard-series-received = Received
dashboard-series-sent = Sent
dashboard-series-spam = Spam
dashboard-series-rejected = Rejected
dashboard-series-queue = Messages
dashboard-series-sessions = Sessions
dashboard-series-disk = In use on all nodes
dashboard-healthy = All is well: the server accepts mail, and nothing needs your attention.
dashboard-incomplete = The server accepts mail, but some checks could not be made yet.

# The server compiles the English messages of the health checks in, for the API and the CLI.
health-look = Look into it
health-set-up = Set up
health-checklist = Set-up checklist
health-checklist-done = { $done } of { $total } steps are done.
health-passed = { $count ->
    [one] One check has passed.
   *[other] { $count } checks have passed.
}
health-unknown = { $count ->
    [one] One could not be made yet.
   *[other] { $count } could not be made yet.
}
health-is-passed = done
health-is-failed = to do
health-is-unknown = not checked
health-mail-accepted = Incoming mail is accepted.
health-mail-accepted-failed = { $count ->
    [one] Node { $names } defers incoming mail. Senders will try again later.
   *[other] Nodes { $names } defer incoming mail. Senders will try again later.
}
health-leaders = Every Raft group has a leader.
health-leaders-failed = No leader for { $names }. Bring enough nodes back for a quorum.
health-replicas = No replica has stopped.
health-replicas-failed = A replica has stopped at a failed command: { $names }.
health-commands = No command has been set aside.
health-commands-failed = { $count ->
    [one] The command { $names } failed and was set aside.
   *[other] The commands { $names } failed and were set aside.
}
health-stores = Every node can write to its store.
health-stores-failed = { $count ->
    [one] Node { $names } cannot write to its store.
   *[other] Nodes { $names } cannot write to their stores.
}
health-disk-reserve = No disk is full.
health-disk-reserve-failed = { $count ->
    [one] The disk of node { $names } is full. Free some space.
   *[other] The disks of nodes { $names } are full. Free some space.
}
health-disk-latency = No disk is slow or stalled.
health-disk-latency-failed = { $count ->
    [one] The disk of node { $names } is slow or stalled.
   *[other] The disks of nodes { $names } are slow or stalled.
}
health-links = All nodes can call each other.
health-links-failed = { $count ->
    [one] A network link to node { $names } is broken.
   *[other] Network links to nodes { $names } are broken.
}
health-clocks = All clocks are confirmed.
health-clocks-failed = { $count ->
    [one] The clock of node { $names } is wrong or has jumped, so that node purges and expires nothing. See “estafette cluster time show”.
   *[other] The clocks of nodes { $names } are wrong or have jumped, so those nodes purge and expire nothing. See “estafette cluster time show”.
}
health-log-times = No Raft group has a time in the future.
health-log-times-failed = The time of { $names } has run ahead. Run “estafette cluster time repair”.
health-threads = No thread has stalled in the last five minutes.
health-threads-failed = { $count ->
    [one] A thread of node { $names } has stalled, and has kept clients waiting.
   *[other] Threads of nodes { $names } have stalled, and have kept clients waiting.
}
health-disk-space = At least a tenth of each disk is free.
health-disk-space-failed = { $count ->
    [one] Node { $names } has less than a tenth of its disk free.
   *[other] Nodes { $names } have less than a tenth of their disks free.
}
health-nodes = All nodes respond.
health-nodes-failed = { $count ->
    [one] Node { $names } is down.
   *[other] Nodes { $names } are down.
}
health-versions = All nodes run the same version.
health-versions-failed = The nodes run different versions: { $names }. Finish the upgrade.
health-queue = No mail has waited for four hours.
health-queue-failed = Mail to { $names } has waited for more than four hours.
health-senders = No sender is stopped.
health-senders-failed = { $count ->
    [one] The outgoing mail of one account is stopped.
   *[other] The outgoing mail of { $count } accounts is stopped.
}
health-certificate-installed = The server has a certificate for its name.
health-certificate-installed-step = Install a certificate
health-certificate-installed-failed = { $names } has only a self-signed certificate, or one for another name. Mail apps and browsers will warn.
health-certificates-valid = No certificate has expired.
health-certificates-valid-failed = { $count ->
    [one] The certificate for { $names } has expired.
   *[other] The certificates for { $names } have expired.
}
health-certificates-renewed = No order or renewal of a certificate has failed.
health-certificates-renewed-failed = No certificate could be obtained or renewed for { $names }.
health-certificates-lasting = No certificate must be replaced by hand soon.
health-certificates-lasting-failed = { $count ->
    [one] The certificate for { $names } expires within two weeks.
   *[other] The certificates for { $names } expire within two weeks.
}
health-domain-created = A domain exists.
health-domain-created-step = Create a domain
health-domain-created-failed = Create the first domain to receive mail.
health-host-names = The server’s own names are in the DNS.
health-host-names-step = Publish the server’s names in the DNS
health-host-names-failed = The address or the reverse DNS of a name of the server is missing or wrong. The operator publishes these records.
health-provider-domain = The provider’s domain signs outgoing mail.
health-provider-domain-failed = Mail leaves without the provider’s signature. Check that { $names } is the name of a proven domain on this server, and that dkim.sign is on.
health-provider-key = The provider’s DKIM key is in the DNS.
health-provider-key-failed = Receivers cannot verify the provider’s signature. Publish the DKIM record of { $names }.
health-domains-moved = No live domain has moved to another server.
health-domains-moved-failed = { $count ->
    [one] The MX records of { $names } have named another server for days, but your customers’ mail to it is still delivered here.
   *[other] The MX records of { $count } live domains have named other servers for days, but your customers’ mail to them is still delivered here: { $names }
}
health-domains-dns = All domains have their DNS records.
health-domains-dns-step = Publish the DNS records of the domains
health-domains-dns-failed = { $count ->
    [one] { $names } lacks a correct MX, SPF, DKIM or DMARC record.
   *[other] { $count } domains lack a correct MX, SPF, DKIM or DMARC record: { $names }
}
health-backup-configured = Backups are set up.
health-backup-configured-step = Set up backups
health-backup-configured-failed = No backups are taken. Replication does not protect against deletion.
health-backup-readable = The backup repository can be read.
health-backup-readable-failed = The backup repository cannot be read.
health-backup-succeeded = No backup is failing.
health-backup-succeeded-failed = The last backup has failed.
health-backup-recent = A recent backup exists.
health-backup-recent-step = Take the first backup
health-backup-recent-failed = No backup has been taken in the last 36 hours.
health-backup-intact = No damage was found in the newest backup.
health-backup-intact-failed = The newest backup is damaged. Take another one.
health-backup-dates = No backup is dated in the future.
health-backup-dates-failed = A clock was or is wrong, because these backups are dated in the future: { $names }. Check the clocks, and delete these backups once a newer one is verified.
health-backup-repository = The backup repository is that of this cluster.
health-backup-repository-failed = No backups are taken, because the repository is empty or foreign. Check it, and confirm it if it is the right one.
health-backup-shards = The newest backup has read all shards.
health-backup-shards-failed = The newest backup has only an earlier state of these shards, which have no quorum: { $names }. Bring their nodes back, or rebuild them.
health-backup-locked = The objects of the backups were found locked against deletion.
health-backup-locked-failed = The backups are not locked as configured, so whoever takes over a node can delete them.
health-backup-drill = The last drill has restored its sample of accounts.
health-backup-drill-failed = The last drill could not restore its sample of accounts. Run estafette backup drill.
health-cluster-restore = No restore of the cluster is in progress.
health-cluster-restore-failed = The cluster is being restored from a backup, and does not have all its mail yet.
health-cold-tier = The cold tier reaches its bucket, and reports no problem.
health-cold-tier-failed = The cold tier has a problem, and old mail may be unavailable. Run estafette cold-tier status.
health-cold-mail = No unreadable message was found in the cold tier.
health-cold-mail-failed = { $count ->
    [one] An old message is missing or damaged in the bucket. Run estafette cold-tier status.
   *[other] { $count } old messages are missing or damaged in the bucket. Run estafette cold-tier status.
}
health-scanner-configured = A virus scanner is set up.
health-scanner-configured-step = Set up a virus scanner
health-scanner-configured-failed = { $count ->
    [one] No virus scanner is set up on node { $names }. Its mail is not scanned.
   *[other] No virus scanner is set up on nodes { $names }. Their mail is not scanned.
}
health-scanner-responding = The virus scanner responds.
health-scanner-responding-failed = { $count ->
    [one] The virus scanner of node { $names } does not respond. Check that clamd is running.
   *[other] The virus scanners of nodes { $names } do not respond. Check that clamd is running.
}
health-settings-files = No settings file differs from the cluster.
health-settings-files-failed = { $count ->
    [one] The settings file of node { $names } differs in a shared setting. Make the files agree, or remove the key from them.
   *[other] The settings files of nodes { $names } differ in a shared setting. Make the files agree, or remove the key from them.
}
health-settings-usable = Every node can use the shared settings.
health-settings-usable-failed = { $count ->
    [one] Node { $names } cannot use a shared setting. Correct the value, or the node’s settings file.
   *[other] Nodes { $names } cannot use a shared setting. Correct the value, or their settings files.
}
health-settings-restart = No setting waits for a restart.
health-settings-restart-failed = { $count ->
    [one] A change in the settings file of node { $names } takes effect only when the node is restarted.
   *[other] Changes in the settings files of nodes { $names } take effect only when the nodes are restarted.
}
health-client-addresses = The nodes see the addresses of other mail servers.
health-client-addresses-failed = { $count ->
    [one] Most incoming mail reaches node { $names } from private addresses, which the spam filter trusts. If a load balancer hides the senders’ addresses, make it keep them or use the PROXY protocol.
   *[other] Most incoming mail reaches nodes { $names } from private addresses, which the spam filter trusts. If a load balancer hides the senders’ addresses, make it keep them or use the PROXY protocol.
}
health-jobs = No background job is failing.
health-jobs-failed = { $count ->
    [one] The background job { $names } is failing.
   *[other] The background jobs { $names } are failing.
}
health-tickets = No ticket waits for the provider.
health-tickets-failed = { $count ->
    [one] Ticket { $names } waits for your answer.
   *[other] { $count } tickets wait for your answer.
}
health-domain-storage = The plan’s storage is not used up.
health-domain-storage-failed = The storage is used up, and incoming mail is deferred. Delete mail, or ask for a larger plan.
health-domain-quotas = No mailbox is nearly full.
health-domain-quotas-failed = { $count ->
    [one] One mailbox is nearly full. Raise its quota, or ask its owner to delete mail.
   *[other] { $count } mailboxes are nearly full. Raise their quotas, or ask their owners to delete mail.
}
health-domain-destinations = No alias or forward has a dead destination.
health-domain-destinations-failed = A destination of { $names } is deleted or accepts no mail.
health-domain-queue = No mail has waited for an hour.
health-domain-queue-failed = { $count ->
    [one] One message has waited for more than an hour. The message log gives the reason.
   *[other] { $count } messages have waited for more than an hour. The message log gives the reasons.
}
health-journals = The archives of all journals take their reports.
health-journals-failed = Reports wait for the archive of { $names }.
health-domain-journal = The archive takes the reports of the journal.
health-domain-journal-failed = { $count ->
    [one] One report waits for the archive of the journal.
   *[other] { $count } reports wait for the archive of the journal.
}
health-domain-mx = The MX record leads to this server.
health-domain-mx-step = Direct the domain’s mail to this server
health-domain-mx-failed = The MX record is missing or wrong, so mail may not arrive.
health-domain-spf = The SPF record allows this server to send.
health-domain-spf-step = Allow this server to send
health-domain-spf-failed = The SPF record is missing or wrong, so your mail may be taken for spam.
health-domain-dkim = The DKIM key is published.
health-domain-dkim-step = Publish the DKIM key
health-domain-dkim-failed = The DKIM record is missing or wrong, so nobody can verify your mail.
health-domain-dmarc = A DMARC policy is published.
health-domain-dmarc-step = Publish a DMARC policy
health-domain-dmarc-failed = The DMARC record is missing or wrong, so large providers may refuse your mail.
health-domain-records = No other DNS record is wrong.
health-domain-records-failed = Missing or wrong in the DNS: { $names }.
health-webhooks = No webhook is failing.
health-webhooks-failed = { $count ->
    [one] One webhook does not deliver its events.
   *[other] { $count } webhooks do not deliver their events.
}
health-sign-on = The identity provider responds.
health-sign-on-failed = The identity provider does not respond, so single sign-on fails.
health-customer-sign-on = The identity providers of the customers respond.
health-customer-sign-on-failed = Single sign-on fails for { $names }, because the identity provider does not respond.
health-ldap = No LDAP sync is failing.
health-ldap-failed = The last LDAP sync of { $names } has failed, or waits for a confirmation.
health-legal-holds = All legal holds are in effect.
health-legal-holds-failed = A legal hold of { $names } is not in effect yet, because the account’s mail is unavailable.
health-legal-hold-storage = The data that legal holds keep fits into the customers’ plans.
health-legal-hold-storage-failed = With the data that legal holds keep, the plan’s storage is exceeded for { $names }. Nothing is deleted. Add storage.
