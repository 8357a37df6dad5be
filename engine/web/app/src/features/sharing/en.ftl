share-help = Give colleagues access to your mail, calendars or contacts. They use their own login, in the webmail and in their apps.
share-list = Who has access
share-list-help = Changes take effect at once. If several entries apply to a person, their rights add up.
share-empty = Nothing is shared
share-empty-help = Share a folder, a calendar or an address book, or the whole mailbox with a team.
share-add = New share
share-heading = Share “{ $name }”
share-submit = Share
share-what = What
share-who = Who
share-with = Share with
share-person = One person
share-anyone = Everyone in the domain
share-anyone-at = Everyone at { $domain }
share-address = Address of the person
share-access = Access
share-access-of = Access for { $name }
share-revoked = Removed: { $name }.
share-nobody = Not shared with anybody yet.
share-through-mailbox = The whole mailbox, and with it this folder, is shared with: { $list }.
share-manage = Show everything that is shared
share-whole = Whole mailbox
share-group-folder = Folders
share-group-calendar = Calendars
share-group-address-book = Address books
share-kind-mail = Mail
share-kind-folder = Folder
share-kind-calendar = Calendar
share-kind-address-book = Address book
share-about-mail = All folders are shared, including future ones. Calendars and contacts are not. Everybody sees the same flags and unread marks.
share-about-folder = Existing subfolders are not included. Everybody sees the same flags and unread marks.
share-about-calendar = Others see only the times of events that are marked as private.
share-about-address-book = Others see all contacts and groups in this address book.
share-not-permitted = This account does not have the permission to share. Its shares have no effect until an administrator gives it.
share-inactive-not-permitted = Sharing not allowed
share-inactive-no-directory = Directory off
share-inactive-declined = Declined
share-received = Shared with this account
share-received-help = A declined share disappears from the webmail and from all apps. Whatever the same person shares later arrives declined.
share-received-from = From
share-decline = Decline
share-decline-all = Decline everything from this person
share-accept = Accept
share-accept-all = Accept everything from this person
error-no-directory = Sharing with everyone needs the directory of the domain, which is switched off. Enter an address.
error-unknown-share = This is no longer shared with the account.
error-whole-mailbox-shared = The whole mailbox is shared. Decline that instead of one of its folders.

## Levels

share-level-read = Read
share-level-read-help = { $kind ->
    [calendar] See the events.
    [address-book] See the contacts.
   *[other] Read and search. Messages stay unread.
}
share-level-write = Read and change
share-level-write-help = { $kind ->
    [calendar] Also add, change and delete events.
    [address-book] Also add, change and delete contacts.
    [folder] Also mark, add, move and delete messages, create folders inside, and delete the folder.
   *[other] Also mark, add, move and delete messages, and create and delete folders.
}
share-level-send = Read, change and send as this address
share-level-send-help = Drafts and sent messages are kept in this mailbox.
share-custom = Custom rights ({ $rights })
share-allows = May { $list }.
share-no-effect = These letters have no effect here.
share-right-l = see the folder
share-right-r = read messages
share-right-s = mark as read
share-right-w = set flags and labels
share-right-i = add messages
share-right-p = send as this address
share-right-k = create folders
share-right-x = rename or delete the folder
share-right-t = mark as deleted
share-right-e = remove messages that are marked as deleted
share-right-a = change who has access
share-item-right-r = read entries
share-item-right-i = add entries
share-item-right-w = change entries
share-item-right-t = delete entries
share-item-right-a = change who has access
