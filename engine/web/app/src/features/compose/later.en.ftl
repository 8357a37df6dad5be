## The composer

compose-dock = Messages being written
compose-window = Write a message
compose-new = New message
compose-from = From
compose-to = To
compose-cc = Cc
compose-bcc = Bcc
compose-subject = Subject
compose-date = Date
compose-body = Message text
compose-members =
    { $count ->
        [one] { $count } address
       *[other] { $count } addresses
    }
compose-minimize = Minimize
compose-enlarge = Enlarge
compose-shrink = Restore the size
compose-close = Save and close
compose-close-named = Save and close { $name }
compose-more = More options
compose-save = Save the draft
compose-kept = The message is in Drafts.
compose-state-saving = Saving…
compose-state-saved = Draft saved
compose-state-failed = Not saved on the server yet
compose-discard = Discard the draft
compose-discard-title = Discard this draft?
compose-discard-body = Its text and attachments will be lost.
compose-shared-full = The shared mailbox is full. Delete some of its mail and empty its Trash, then try again.
compose-not-shared = You may not send from this mailbox. Use “Edit as a new message” to send the text from your own address.
compose-revoked = You may no longer send as { $address }. Choose another sender to keep this message.
compose-no-identity = This account has no address to send from. Ask your administrator for one.
compose-pop-out = Write in a window
compose-is-leaving = It is being sent.
compose-receipt = Request a read receipt
compose-receipt-off = Do not request a read receipt
compose-receipt-on = A read receipt is requested
compose-conflict = Another window or device has used this draft.
compose-conflict-changed = This draft was also changed in another window or on another device. Both versions are kept in Drafts.
compose-conflict-sent = This draft was already sent from another window or device. Changing it here makes a new draft.
compose-conflict-gone = This draft was sent, replaced or deleted somewhere else. Changing it here makes a new draft.
compose-other-drafts =
    { $count ->
        [0] This mailbox already has a draft of a reply to this conversation.
        [one] { $list } has already begun a reply to this conversation.
       *[other] { $list } have already begun replies to this conversation.
    }
compose-resend = Send it as a new message?

## Quotes

compose-wrote = On { $date } at { $time }, { $name } wrote:
compose-someone = someone
compose-forwarded = Forwarded message
compose-header-line = { $name }: { $value }

## Formatting

compose-format = Formatting
compose-bold = Bold
compose-italic = Italic
compose-underline = Underline
compose-strike = Strikethrough
compose-bullets = Bulleted list
compose-numbers = Numbered list
compose-quote = Quote
compose-link = Link
compose-link-url = Web or mail address
compose-link-apply = Apply
compose-link-remove = Remove the link
compose-image = Insert an image
compose-size = Text size and headings
compose-size-small = Small
compose-size-normal = Normal
compose-size-large = Large
compose-size-huge = Very large
compose-size-h1 = Heading
compose-size-h2 = Subheading
compose-align = Alignment
compose-align-left = Align left
compose-align-center = Centre
compose-align-right = Align right
compose-align-justify = Justify
compose-table = Change the table
compose-table-insert = Insert a table
compose-table-row-above = Add a row above
compose-table-row-below = Add a row below
compose-table-column-before = Add a column before
compose-table-column-after = Add a column after
compose-table-remove-row = Delete the row
compose-table-remove-column = Delete the column
compose-table-remove = Delete the table
compose-image-size = Image size
compose-image-small = Small
compose-image-medium = Medium
compose-image-large = Large
compose-image-original = Original
compose-clear = Remove the formatting
compose-plain = Switch to plain text
compose-rich = Switch to rich text
compose-plain-title = Switch to plain text?
compose-plain-body = The formatting will be lost, and images in the text will become attachments.

## Attachments

compose-attach = Attach files
compose-attachments = Attachments
compose-drop = Drop files to attach them
compose-uploading = Uploading { $name }
compose-color = Text colour
compose-color-none = Default colour
compose-images-lost =
    { $count ->
        [one] An image could not be pasted with the text. Copy it by itself, or insert it from a file.
       *[other] { $count } images could not be pasted with the text. Copy them one by one, or insert them from files.
    }
compose-template-insert = Insert a template
compose-no-templates = No templates yet
compose-template-save = Save as a template
compose-template-subject = Subject of the template
compose-template-help = The template is listed under this subject, and gives it to a message that has none. It replaces a template with the same subject.
compose-template-saved = Saved in the folder Templates
compose-unnamed = attachment
compose-not-attached = not attached
compose-upload-failed = { $name } could not be attached. { $reason }
compose-attachment-lost = { $name } is not attached. Remove it, and attach it again.
compose-file-too-large = { $name } was not attached, because the attachments of a message may have { $limit } together.

## Sending

compose-send = Send
compose-send-keys = Ctrl+Enter sends
compose-send-later = Send later
compose-at-morning = Tomorrow morning
compose-at-afternoon = Tomorrow afternoon
compose-at-monday = Monday morning
compose-pick-time = Choose a time…
compose-time = Date and time
compose-time-help = The server holds the message, so you can close the browser.
compose-time-range = Choose a time within the next { $days } days.
compose-schedule = Schedule
compose-sending = Sending…
compose-seconds = { $count } s
compose-undo = Undo sending
compose-undo-keys = Ctrl+Z undoes the sending
compose-sent = The message was sent.
compose-scheduled = The message is scheduled. It waits in Sent.
compose-not-undone = The server did not answer, so the message may still be sent.
compose-no-subject = Send without a subject?
compose-no-subject-body = A message without a subject is easily overlooked.
compose-forgotten = Send without an attachment?
compose-forgotten-body = Your message mentions an attachment, but no file is attached.
compose-send-anyway = Send anyway
compose-no-recipients = Add at least one recipient.
compose-invalid-recipients =
    { $count ->
        [one] “{ $list }” is not an address. Write it as name@example.org.
       *[other] These are not addresses: { $list }. Write them as name@example.org.
    }
compose-failed-save = The draft was not saved
compose-failed-send = The message was not sent
compose-failed-attach = A file was not attached
compose-failed-discard = The draft was not discarded
compose-refused-recipients = The server refused { $list }. Correct or remove the address. ({ $reason })
compose-too-large = The message is too large. This server allows at most { $limit }. Remove an attachment. ({ $reason })
compose-over-quota = Your mailbox is full. Delete some mail and empty the Trash, or cancel scheduled messages, then try again.
compose-too-many-recipients = A message may have at most { $max } recipients. Remove some.
compose-forbidden-from = You may not send as { $address }. Choose another sender. ({ $reason })
compose-rate-limit = You have reached a sending limit. Try again later. ({ $reason })
compose-refused = The server refused it: { $reason }
compose-unconfirmed = The server has not confirmed the sending
compose-unconfirmed-body = The message may have been sent. Trying again is safe: it will not be sent twice.

## Settings

mail-settings-help = Except for “This device”, these settings are kept on the server, and apply in every browser.
mail-settings-rules = Rules
mail-settings-away = Out of office
mail-settings-edit = Edit { $name }
mail-settings-identities = Identities and signatures
mail-settings-identities-help = A reply is sent from the address that the message came to.
mail-settings-add-identity = Add an identity
mail-settings-address-help = One of your addresses or aliases, or an address that you may send as.
mail-settings-forbidden = You may not send as this address. Your administrator can allow it.
mail-settings-name = Your name
mail-settings-reply-to = Reply-To
mail-settings-reply-to-help = Replies go here instead of to the sending address.
mail-settings-bcc = Automatic Bcc
mail-settings-bcc-help = These addresses get a hidden copy of each message.
mail-settings-signature = Signature
mail-settings-image-only = Signature without text
mail-settings-image-refused = Choose a PNG, JPEG, GIF or WebP image of at most { $limit }.
mail-settings-image-subject = Image in the signature of { $address }
mail-settings-image-note = If you move or delete this message, your signature loses this image.
mail-settings-domain-signature = The signature of your domain
mail-settings-domain-default = While this signature is empty, your messages get that of your domain.
mail-settings-domain-adds = Your messages get this signature as a part of that of your domain.
mail-settings-no-signature = No signature
mail-settings-delete-identity = Delete the identity { $address }?
mail-settings-delete-identity-body = Its name and signature will be lost. The address still receives mail.
mail-settings-reading = Reading
mail-settings-layout = Reading pane
mail-settings-layout-right = To the right of the list
mail-settings-layout-below = Below the list
mail-settings-layout-off = Off
mail-settings-read = Mark as read
mail-settings-read-after =
    { $count ->
        [0] When it is opened
        [one] After { $count } second
       *[other] After { $count } seconds
    }
mail-settings-read-never = Only by hand
mail-settings-conversations = Group messages into conversations
mail-settings-conversations-help = A conversation spans all folders, and includes your replies.
mail-settings-notifications = Notifications of new mail
mail-settings-notifications-help = Shows the sender and subject of mail that arrives in the inbox. Each browser needs your permission.
mail-settings-notifications-on = This browser announces new mail even while the webmail is closed, until your session ends.
mail-settings-notifications-stay = It ends after a period of inactivity, unless you choose “Stay signed in” at your next sign-in.
mail-settings-notifications-starting = Setting up this browser. Until then, new mail is announced only while the webmail is open.
mail-settings-notifications-failed = New mail is announced only while the webmail is open, because this browser could not be reached through its push service.
mail-settings-notifications-retry = Try again
mail-settings-notifications-unsupported = This browser announces new mail only while the webmail is open.
mail-settings-notifications-missing = This browser shows no notifications. On an iPhone or iPad, first add the webmail to the Home Screen.
mail-settings-notifications-default = This browser does not have your permission yet.
mail-settings-notifications-allow = Allow them in this browser
mail-settings-notifications-denied = This browser blocks them. Allow notifications in its settings for this site.
mail-settings-trash = Empty the Trash when I sign out
mail-settings-trash-help = Its messages are then deleted. While the server keeps deleted mail, it is under “Restore mail” in your account.
mail-settings-writing = Writing
mail-settings-undo = Time to undo sending
mail-settings-undo-help = The server holds each message for this long.
mail-settings-undo-for =
    { $count ->
        [0] None: send at once
        [one] { $count } second
       *[other] { $count } seconds
    }
mail-settings-format = Format of new messages
mail-settings-format-html = Rich text
mail-settings-format-text = Plain text
mail-settings-labels = Labels
mail-settings-labels-help = A message can have several labels, in any folder.
mail-settings-no-labels = There are no labels yet. Add one to mark messages with it.
mail-settings-add-label = Add a label
mail-settings-label-name = Name
mail-settings-label-taken = Another label has this name.
mail-settings-label-deleted = The label { $name } was deleted.
mail-settings-color = Colour
mail-settings-color-red = Red
mail-settings-color-orange = Orange
mail-settings-color-yellow = Yellow
mail-settings-color-green = Green
mail-settings-color-teal = Teal
mail-settings-color-blue = Blue
mail-settings-color-purple = Purple
mail-settings-color-pink = Pink
mail-settings-color-grey = Grey
mail-settings-remote = Remote images
mail-settings-remote-help = Remote images tell the sender when you read a message. The server fetches them, so your IP address stays hidden.
mail-settings-remote-load = Load remote images
mail-settings-remote-ask = Ask each time
mail-settings-remote-contacts = From my contacts
mail-settings-remote-always = Always, except in Junk
mail-settings-remote-never = Spam, and a message with a warning about its sender, always ask.
mail-settings-senders = They also load unasked for these senders:
mail-settings-no-senders = You can also allow a single sender, from one of their messages.
mail-settings-sender-removed = Remote images from { $name } no longer load unasked.
mail-settings-teams = Team mailboxes
mail-settings-team-title = Settings of { $address }
mail-settings-team-help = These settings apply to all members of the team. Only an administrator can have its mail passed on to another address.
