past-help = Bring back deleted mail, contacts and events, or look at your mailbox as it was at an earlier time. Only you can see this.
past-help-team = Bring back deleted mail, or look at the mailbox as it was at an earlier time. All members of the team can see this.
past-off = This server does not keep deleted mail.
past-deleted = Deleted mail
past-deleted-none = No deleted mail
past-deleted-none-help = Mail appears here once it is in no folder, not even in the Trash.
past-evicted = Some mail that was deleted up to { $time } is gone, because only { $size } can be kept.
past-moment = Earlier mailbox
past-moment-none = No mail at that time
past-moment-none-help = Choose another time.
past-time = Date and time
past-time-help = You can go back to { $since }.
past-range = Choose a time after { $since } that is not in the future.
past-show = Show the mailbox
past-as-of = Your mailbox on { $time }
past-before = Show the mailbox just before
past-search = Search senders and subjects
past-folder-gone = { $name } (deleted)
past-drafts-hide = Hidden
past-drafts-show = Shown
past-flags = Flags
past-flag-unread = Unread
past-flag-flagged = Flagged
past-flag-answered = Answered
past-flag-draft = Draft
past-now = Now
past-state-present = Still there
past-state-moved = Moved
past-state-trashed = Discarded
past-state-deleted = Deleted
past-attachments = Attachments
past-text-only = Only the beginning of the text is shown. Restore the message to see all of it.
past-restore = Restore
past-restore-all = Restore everything
past-restore-folder = Restore this folder
past-restore-title = { $count ->
    [one] Restore { $count } message
   *[other] Restore { $count } messages
}
past-restore-help = Nothing is removed, and no folder gets a message twice. Restored mail counts towards your storage.
past-place = Where to
past-place-original = The original folders
past-place-new = A separate folder
past-into = Name of the folder
past-into-default = Restored
past-moved = Also copy back messages that were moved to another folder
past-reset = Also reset the flags of messages that are still there
past-restored = { $count ->
    [0] Nothing was missing.
    [one] { $count } message is restored.
   *[other] { $count } messages are restored.
}
past-erase = Erase for good
past-erase-title = { $count ->
    [one] Erase this message for good?
   *[other] Erase { $count } messages for good?
}
past-erased = { $count ->
    [one] { $count } message is erased.
   *[other] { $count } messages are erased.
}
past-kept = What is kept
past-kept-help = Deleted mail is kept for { $time } and does not count towards your storage. { $count ->
    [0] None is kept now.
    [one] { $count } message ({ $size }) is kept now.
   *[other] { $count } messages ({ $size }) are kept now.
}
past-erase-all = Erase the history
past-erase-all-title = Erase the history?
past-erase-all-body = All deleted mail ({ $size }) and all earlier states of your mailbox, contacts and events will be lost. The mail in your folders stays. This cannot be undone.
past-erased-all = The history is erased.
past-documents = Contacts and events
past-documents-none = No earlier contacts or events
past-documents-none-help = The earlier version appears here when a contact or an event is changed or deleted.
past-documents-help = Restoring replaces the present version, which then appears in this list. A copy goes to the address book or calendar “Restored”. Attendees get no mail.
past-documents-search = Search names and titles
past-documents-kind = Type
past-documents-contact = Contact
past-documents-event = Event
past-documents-until = Changed or deleted
past-documents-copy = Restore a copy
past-documents-restored = { $count ->
    [0] Nothing was missing.
    [one] { $count } entry is restored.
   *[other] { $count } entries are restored.
}
