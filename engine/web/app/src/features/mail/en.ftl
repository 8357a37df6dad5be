## Folders

wm-folders = Folders
wm-folder = Folder
wm-folder-inbox = Inbox
wm-folder-snoozed = Snoozed
wm-folder-templates = Templates
wm-folder-drafts = Drafts
wm-folder-sent = Sent
wm-folder-archive = Archive
wm-folder-junk = Junk
wm-folder-trash = Trash
wm-compose = New message
wm-new-folder = New folder
wm-new-subfolder = New folder inside
wm-rename = Rename or move
wm-parent = Inside
wm-top-level = No other folder
wm-folder-slash = A name cannot contain “/”. To nest the folder, choose another below.
wm-subfolders = Folders in { $name }
wm-hide-folder = Hide (unsubscribe)
wm-subscribe = Show (subscribe)
wm-show-others = Hidden folders ({ $count })
wm-hide-others = Subscribed folders only
wm-share = Share
wm-share-all = Share the whole mailbox
wm-retention =
    { $count ->
        [one] Messages are deleted { $count } day after they arrive in this folder.
       *[other] Messages are deleted { $count } days after they arrive in this folder.
    }
wm-shared-by = Shared by { $address }
wm-shared-read-only = Shared by { $address }, for reading only
wm-not-shared = That mailbox is not shared with you, or no longer is.
wm-search-incomplete = These results lack the mail of { $addresses }, which could not be searched.
wm-mark-all-read = Mark all as read
wm-marked-read = { $count ->
    [one] { $count } message marked as read.
   *[other] { $count } messages marked as read.
}
wm-empty = Empty
wm-empty-title = Empty { $folder }?
wm-delete-folder-title = Delete the folder { $folder }?
wm-loses = { $count ->
    [0] It holds no messages.
    [one] Its { $count } message will be deleted.
   *[other] Its { $count } messages will be deleted.
}
wm-nearly-full = Your mailbox is nearly full. Make room before mail is refused.
wm-full = Your mailbox is full, and new mail is refused. Make room.

## The list

wm-messages = Messages
wm-list-changed = The list has changed. Select the messages again.
wm-resize-folders = Width of the sidebar
wm-resize-list = Size of the list
wm-refresh = Refresh
wm-sort = Sort by
wm-sort-receivedAt = Date
wm-sort-from = Sender or recipient
wm-sort-subject = Subject
wm-sort-size = Size
wm-sort-up = Ascending
wm-sort-down = Descending
wm-me = me
wm-to-names = To { $names }
wm-no-recipient = No recipient
wm-no-sender = No sender
wm-unread = Unread
wm-flagged = Flagged
wm-answered = Answered
wm-forwarded = Forwarded
wm-draft = Draft
wm-draft-by = Draft by { $name }
wm-sent-by = Sent by { $name }
wm-answer-sent-by = Answer sent by { $name }
wm-writing = { $count ->
    [one] { $name } is writing an answer
   *[other] { $name } are writing answers
}
wm-somebody = Somebody
wm-team-settings = Team settings
wm-filter = Filter the list
wm-filter-empty = No message passes this filter
wm-show-all = All messages
wm-show-unread = Unread only
wm-show-flagged = Flagged only
wm-show-files = With attachments only
wm-found-in-file = Found in an attachment
wm-has-attachment = With an attachment
wm-folder-empty = No messages
wm-folder-empty-help = Drag messages onto this folder, or move them here.
wm-inbox-empty-help = New mail appears here as it arrives.
wm-choose = Choose a message to read it
wm-choose-help = Press ? to see the keyboard shortcuts.

## Search

wm-search = Search mail
wm-search-end = End the search
wm-search-form = Advanced search
wm-results = Search results
wm-words = Words
wm-words-help = Put a phrase in quotes. A minus sign before a word excludes it, and OR finds either of two words.
wm-everywhere = All folders
wm-after = On or after
wm-before = Before
wm-larger = Larger than
wm-file-name = Name of an attachment
wm-search-save = Save this search
wm-search-edit = Edit the saved search
wm-search-terms = Search terms
wm-search-name-taken = Another saved search has this name.
wm-search-removed = The saved search was removed. Its messages stay.
wm-invalid = { $term } was not understood
wm-no-match-help = Try other words, or remove a filter.
error-search-unavailable = This search must read a message that is temporarily unavailable. Search for single words, or try again later.
wm-invalid-in = There is no folder of this name.
wm-invalid-mailbox = Write “me”, or the address of a mailbox that is shared with you.
wm-invalid-label = There is no label of this name.
wm-invalid-has = Write has:attachment.
wm-invalid-is = Write is:unread, is:read, is:flagged, is:answered or is:draft.
wm-invalid-before = Write a date such as before:2026-03-31.
wm-invalid-after = Write a date such as after:2026-03-31.
wm-invalid-age = Write a number of hours, days, weeks, months or years, such as newer_than:7d or older_than:1y.
wm-invalid-operator = To search for this text, put it in quotes. The operators are { $operators }
wm-invalid-syntax = A word or a parenthesis is missing. Write for example from:(ann OR bob), or put the text in quotes.
wm-invalid-larger = Write a size such as larger:500k or larger:5M.
wm-invalid-smaller = Write a size such as smaller:500k or smaller:5M.

## Actions

wm-more = More actions
wm-archive = Archive
wm-to-inbox = Move to Inbox
wm-move = Move
wm-copy = Copy to a folder
wm-pick-move = Move to
wm-pick-copy = Copy to
wm-pick-go = Go to a folder
wm-pick-filter = Type the name of a folder
wm-pick-create = Create the folder “{ $name }”
wm-moved = { $count ->
    [one] Moved to { $folder }.
   *[other] { $count } messages moved to { $folder }.
}
wm-copied = { $count ->
    [one] Copied to { $folder }.
   *[other] { $count } messages copied to { $folder }.
}
wm-destroy = Delete for good
wm-destroy-title = { $count ->
    [one] Delete this message for good?
   *[other] Delete { $count } messages for good?
}
wm-destroy-body = While the server keeps deleted mail, you can bring it back or erase it under “Restore mail” in your account.
wm-destroy-shared = This deletes for everybody who uses the folder. Only its owner or an administrator can restore deleted mail, while the server keeps it.
wm-destroy-full = The Trash has no room. While the server keeps deleted mail, you can bring it back or erase it under “Restore mail” in your account.
wm-spam = Report as spam
wm-not-spam = Not spam
wm-keep = This is not spam
wm-forget = Forget my spam report
wm-forgotten = The filter forgets your report.
wm-partly-changed = { $count ->
    [one] Only one of { $total } messages was changed.
   *[other] Only { $count } of { $total } messages were changed.
}
wm-mark-read = Mark as read
wm-mark-unread = Mark as unread
wm-flag = Flag
wm-unflag = Remove the flag
wm-labels = Labels
wm-no-labels = You have no labels yet. Create them in the settings.
wm-edit-labels = Edit the labels
wm-snooze = Snooze
wm-snoozed-until = Snooze until
wm-snooze-help = The message returns to the inbox as unread, even if this page is closed.
wm-snooze-past = Choose a time in the future.
wm-until-later = In a few hours
wm-until-evening = This evening
wm-until-tomorrow = Tomorrow
wm-until-weekend = Saturday
wm-until-week = Next Monday
wm-until-other = Another time
wm-returned = Back from snooze: { $subject }
wm-reply = Reply
wm-reply-this = Reply to this message
wm-reply-all = Reply to all
wm-reply-list = Reply to the list
wm-forward = Forward
wm-forward-attached = Forward as an attachment
wm-edit-as-new = Edit as a new message
wm-continue = Continue the draft
wm-add-contact = Add the sender to contacts
wm-block = Block the sender
wm-blocked = Further mail from { $address } is treated as spam.
wm-block-refused = This address contains a wildcard. Block it in the spam settings.
wm-rule = Make a rule
wm-print = Print
wm-print-folded = { $count ->
    [one] One collapsed message of this conversation is not printed.
   *[other] { $count } collapsed messages of this conversation are not printed.
  }
wm-print-loading = This message was still loading when it was printed.
wm-open-all = Expand all messages
wm-font-fixed = Use a fixed-width font
wm-font-normal = Use the normal font
wm-source = Source of the message

## Reading

wm-reader = Reading pane
wm-back = Back to the list
wm-gone = This message no longer exists
wm-earlier = Show the earlier messages ({ $count })
wm-message-actions = Actions for this message
wm-sender = Sent by
wm-via = via { $domain }
wm-reply-to = Reply to
wm-bcc = Bcc
wm-content = Content of the message
wm-quoted = Quoted text
wm-truncated = Only the beginning is shown. Download the message to read all of it.
wm-not-shown = This text cannot be shown. Download the message to read it.
wm-remote = Remote images are blocked.
wm-remote-always-short = Always
wm-remote-missing = { $count ->
    [one] One image could not be loaded.
   *[other] { $count } images could not be loaded.
  }
wm-remote-load = Load images
wm-remote-always = Always for this sender
wm-attachments = { $count ->
    [one] { $count } attachment
   *[other] { $count } attachments
}
wm-attachments-file = attachments
wm-unnamed = attachment
wm-download-file = Download { $name }
wm-download-all = Download all
wm-more-files = { $count } more
wm-preview-text = Content of the file
wm-preview-cut = Only the beginning is shown. Download the file to read all of it.
wm-preview-failed = This file cannot be opened here. Download it instead.
wm-signed = This message has a digital signature, which was not verified.
wm-encrypted = This message is encrypted. Open it in a mail program that has your key.
wm-outlook-item = { $kind ->
    [appointment] This is an Outlook appointment. Its details are in winmail.dat.
    [task] This is an Outlook task. Its details are in winmail.dat.
    [contact] This is an Outlook contact. Its details are in winmail.dat.
    [contactList] This is an Outlook contact list. Its members are in winmail.dat.
    [readReceipt] This is a read receipt from Outlook.
    [damaged] A part of this Outlook message could not be read. The original is winmail.dat.
   *[other] This is an Outlook item. Its details are in winmail.dat.
  }
wm-report-action = { $action ->
    [failed] Not delivered to { $recipient }
    [delayed] Not yet delivered to { $recipient }
    [relayed] Passed on to the server of { $recipient }
   *[delivered] Delivered to { $recipient }
  }
wm-report-cause = { $cause ->
    [recipient] The address does not exist, or no longer receives mail.
    [quota] The mailbox is full.
    [size] The message is too large.
    [reputation] The recipient’s server blocks or limits mail from this sender.
    [authentication] The recipient’s server could not verify the sender.
    [tls] No secure connection to the recipient’s server could be made.
    [connection] The recipient’s server could not be reached.
   *[policy] A rule of the recipient’s server refused the message.
  }
wm-report-retries = The server keeps trying. You need not send the message again.
wm-report-text = Full text of the report
wm-not-parsable = This file cannot be read as a message. Download it instead.
wm-unverified-title = The sender could not be verified
wm-unverified = The domain in the sender’s address has not confirmed this message, so someone else may have written it.
wm-fraud-title = This message may be a fraud
wm-fraud-brand = It uses the name { $claimed }, but was sent from { $sender }, which is not known to belong to it.
wm-fraud-colleague = { $claimed } is the name of someone in your organisation, but this message came from outside ({ $sender }).
wm-fraud-domain = It claims to come from { $claimed }, but was sent from { $sender }.
wm-fraud-forged = It claims to come from { $claimed }, but that domain has not authorised it.
wm-fraud-lookalike = The sender’s domain { $sender } looks like { $claimed }, but is a different domain.
wm-fraud-other = The sender may not be who they claim to be.
wm-fraud-dismiss = I know this sender
wm-fraud-dismiss-title = Stop warning about { $address }?
wm-fraud-dismiss-body = Do this only if you have checked the address in another way, and never because a message asks you to. You can restore the warning in your spam settings.
wm-fraud-dismiss-action = Stop warning
wm-fraud-dismissed = You are no longer warned about { $address }.
wm-fraud-advice = Do not follow its links, open its files or send money or passwords.
wm-unsubscribe = Unsubscribe
wm-unsubscribe-title = Unsubscribe from this list?
wm-unsubscribe-body = The server will ask { $host } to remove your address.
wm-unsubscribe-failed = The server could not do it for you.
wm-unsubscribe-page = The list has a page for unsubscribing at { $host }.
wm-unsubscribed = The list has accepted your request to unsubscribe.
wm-open-page = Open the page

## Why a message is where it is

wm-in-junk = This message is in Junk.
wm-why = Why is this here?

## The keyboard

wm-shortcuts = Keyboard shortcuts
wm-keys-list = In the list, the arrows, Home and End move, Enter opens and Space selects. Shift extends the selection.
wm-keys-on = Use shortcuts of a single character
wm-keycap-escape = Esc
wm-keycap-delete = Del
wm-key-next = Next message
wm-key-previous = Previous message
wm-key-open = Open
wm-key-open-alone = Open without the list
wm-key-back = Back to the list
wm-key-select = Select
wm-key-all = Select all
wm-key-go = Go to a folder
wm-key-search = Search
wm-key-refresh = Refresh
wm-key-compose = New message
wm-key-reply = Reply
wm-key-reply-all = Reply to all
wm-key-forward = Forward
wm-key-archive = Archive
wm-key-delete = Delete
wm-key-spam = Spam or not spam
wm-key-move = Move
wm-key-labels = Labels
wm-key-snooze = Snooze
wm-key-flag = Flag
wm-key-read = Mark as read
wm-key-unread = Mark as unread
wm-key-undo = Undo
wm-key-help = This list
wm-receipt-asked = { $list } asks for a read receipt.
wm-receipt-elsewhere = The message does not come from there. A receipt would confirm that your address is in use.
wm-receipt-send = Send a receipt
wm-receipt-decline = Ignore
wm-receipt-sent = The receipt was sent.
wm-receipt-answered = This request has already been answered or ignored.
wm-receipt-subject = Read: { $subject }
wm-receipt-text = Your message to { $address } was displayed. This does not mean that it was read or understood.
wm-receipt = { $kind ->
    [displayed] { $address } has opened your message.
    [deleted] Your message to { $address } was deleted.
   *[other] Your message to { $address } was received, but may not have been opened.
}
wm-no-identity = This account has no address to send from.
wm-redirect = Redirect
wm-redirect-help = The message is sent on as it is. Replies go to its author.
wm-redirect-unverified = The server cannot vouch for the author of this message. It can leave from { $address } under the author’s name. Replies still go to the author.
wm-redirect-replace = Redirect from my address
wm-redirected = Redirected to { $list }.
wm-redirected-by = Redirected by
