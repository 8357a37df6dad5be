backups-help = Backups of the whole cluster. Each one is complete, and stores only what has changed.
backups-own-help = Bring back messages, a folder or everything from one of the server’s backups.
backups-unset = Backups are not set up
backups-unset-help = Replication does not protect against deletion. Choose a repository for the backups.
backups-none = No backups
backups-none-help = The server has no backup from which you can restore mail.
backups-unreadable = The repository cannot be read
backups-too-old = No backup of the last 36 hours has been verified.
backups-repository = Repository
backups-on-node = { $repository }, through node { $node }
backups-encryption = Encryption
backups-encrypted = On (age)
backups-unencrypted = Off
backups-last-verified = Newest verified backup
backups-current = Last continuous backup
backups-next = Next scheduled backup
backups-time = Date
backups-messages = Messages
backups-written = Written
backups-duration = Duration
backups-create = Back up now
backups-verify = Verify
backups-restore = Restore
backups-prune = Delete old backups
backups-prune-body = All backups are deleted except the last one of each recent day and week, and the newest verified one.
backups-delete-title = Delete this backup?
backups-delete-body = What only the backup of { $time } holds can no longer be restored.
backups-started = Started. The result will appear on this page.
backups-jobs = Jobs
backups-own-jobs = Recent restores
backups-job = Job
backups-result = Result
backups-kind-create = Backup
backups-kind-scheduled = Nightly backup
backups-kind-verify = Verification
backups-kind-prune = Deletion
backups-kind-restore = Restore
backups-kind-drill = Drill
backups-kind-rekey = Change of the key
backups-kind-export = Export of an image
backups-kind-import = Import of an image
backups-result-export = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}; { $size } written
backups-result-import = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}
backups-result-create = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}; { $size } written
backups-result-scheduled = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}; { $size } written
backups-result-verify = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}
backups-result-drill = Messages compared: { $messages }
backups-result-rekey = Objects encrypted again: { $rekeyed }
backups-result-prune = Backups deleted: { $removed }; data deleted: { $size }
backups-result-restore = Messages restored: { $messages }; already there: { $present }
backups-dry-run = This was a dry run. Nothing was changed.
backups-created = Accounts, domains, customers and plans brought back: { $count }
backups-more-problems = Further problems and notes: { $count }
backups-state-queued = Waiting
backups-state-running = Running
backups-state-done = Done
backups-state-failed = Failed
backups-state-unverified = Not verified
backups-state-verified = Verified
backups-state-damaged = Damaged
backups-future = Dated in the future
backups-missing-shards = Some shards are older
backups-unconfirmed = No backups are taken, because the repository is empty or foreign
backups-adopt = Use this repository
backups-adopt-body = New backups go to this repository, and will replace those that it has. Another cluster that uses it stops writing to it.
backups-drill = Last drill
backups-drill-failed = The last drill could not restore its sample of accounts
backups-restoring = This cluster is being restored from a backup
backups-restoring-nodes = It waits for its nodes. { $joined } of { $wanted } have joined.
backups-restoring-mailboxes = It writes the mailboxes. Shards that do not serve yet: { $shards }.
backups-restoring-messages = Users can log in and open any message. Of { $total } copies of messages, { $arrived } have arrived.
backups-restoring-damaged = The backup cannot supply some messages. Run estafette backup progress.
backups-restore-from = Restore from { $time }
backups-restore-help = A restore only adds what is missing. Nothing is deleted or replaced.
backups-restore-selected = { $count ->
    [one] Restore { $count } message
   *[other] Restore { $count } messages
}
backups-scope = What to restore
backups-scope-account = An account, or a part of it
backups-scope-domain = All accounts of a domain
backups-scope-customer = All domains of a customer
backups-with-purged = Also bring back the accounts that were purged one by one
backups-try = Dry run: only report what would be restored
backups-name-customer = Name of the customer
backups-name-account = Address or username
backups-name-domain = Domain name
backups-choose = Choose a folder or messages
backups-not-found = This backup does not hold that account or folder.
backups-folder = Folder in the backup
backups-all-folders = All folders
backups-select-help = Select messages, or none to restore the whole folder with its subfolders.
backups-subject = Subject
backups-from = From
backups-older = Show older messages
backups-place = Destination
backups-place-beside = A separate folder
backups-place-original = The original folders
backups-place-original-help = Messages that are still in any folder are skipped, and those in the Trash move back. For a whole account, missing contacts and events return too.
backups-new-folder = Name of the folder
backups-default-folder = Restored { $day }

error-configured-repository-only = Only the configured repository can be used here.
