dashboard-title = Dashboard
dashboard-help = The health and the load of the whole server. The charts of the last day begin when the nodes last started.
dashboard-healthy = { $count ->
    [one] All is well: the server accepts mail, and nothing needs your attention.
   *[other] All is well: all { $count } nodes are up, and nothing needs your attention.
}
dashboard-incomplete = The server accepts mail. Some checks have not answered yet.
dashboard-attention = { $count ->
    [one] The server accepts mail, but one thing needs your attention.
   *[other] The server accepts mail, but { $count } things need your attention.
}
dashboard-urgent = { $count ->
    [one] The service is affected: one thing needs your attention now.
   *[other] The service is affected: { $count } things need your attention now.
}
dashboard-look = Look into it
dashboard-finding-deferring = This node defers incoming mail. Senders will try again later.
dashboard-finding-leaderless = No leader for { $names }. Bring enough nodes back for a quorum.
dashboard-finding-stalled = A replica has stopped at a failed command: { $names }.
dashboard-finding-set-aside = { $count ->
    [one] The command { $names } failed and was set aside.
   *[other] The commands { $names } failed and were set aside.
}
dashboard-finding-store = { $count ->
    [one] Node { $names } cannot write to its store.
   *[other] Nodes { $names } cannot write to their stores.
}
dashboard-finding-disk-full = { $count ->
    [one] The disk of node { $names } is full. Free some space.
   *[other] The disks of nodes { $names } are full. Free some space.
}
dashboard-finding-disk-low = { $count ->
    [one] Node { $names } has less than a tenth of its disk free.
   *[other] Nodes { $names } have less than a tenth of their disks free.
}
dashboard-finding-unreachable = { $count ->
    [one] Node { $names } is down.
   *[other] Nodes { $names } are down.
}
dashboard-finding-versions = The nodes run different versions: { $names }. Finish the upgrade.
dashboard-finding-stuck = Mail to { $names } has waited for more than four hours.
dashboard-finding-held = { $count ->
    [one] The outgoing mail of one account is stopped.
   *[other] The outgoing mail of { $count } accounts is stopped.
}
dashboard-finding-expired = { $count ->
    [one] The certificate for { $names } has expired.
   *[other] The certificates for { $names } have expired.
}
dashboard-finding-renewal = No certificate could be obtained or renewed for { $names }.
dashboard-finding-expiring = { $count ->
    [one] The certificate for { $names } expires within two weeks.
   *[other] The certificates for { $names } expire within two weeks.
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
