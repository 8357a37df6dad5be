dav-side = Show or hide the side column
dav-name-book = Contacts
dav-name-calendar = Calendar
dav-name-collected = Collected recipients
dav-name-directory = Directory
dav-more = and { $count } more
dav-delete-title = Delete { $name }?
dav-delete-body = Everything in it is deleted too, on all your devices. This cannot be undone.
dav-share = Share…
dav-shared = Shared with you
dav-read-only = Read-only
dav-unsubscribe = Unsubscribe
dav-unsubscribe-title = Unsubscribe from { $name }?
dav-unsubscribe-body = Its events disappear from all your devices. The outside calendar does not change.
dav-decline = Decline
dav-decline-title = Decline { $name }?
dav-decline-body = It disappears from all your devices, and does not change for its owner. You can accept it again under Sharing in your settings.
dav-file = File
dav-import = Import
dav-import-into = Import into
dav-import-server = To copy all your calendars and contacts from another server, see:
dav-import-empty = This file contains nothing that can be imported.
dav-import-found = To import: { $count }. Already there: { $known }.
dav-import-preview = Preview
dav-import-known = Already there
dav-imported = { $count ->
    [one] { $count } item imported.
   *[other] { $count } items imported.
}
error-dav-invalid = The server found this data invalid: { $message }
error-dav-exists = An entry with the same identifier is already there.
error-dav-reload = The data has changed. Reload the page.
error-dav-gone = This no longer exists. It may have been deleted elsewhere.
error-dav-conflict = This was changed elsewhere in the meantime, so nothing was saved. Try again to apply your change to the new version.
error-dav-denied = You do not have the right to do this.
error-dav-unfetched = The server could not fetch this calendar ({ $message }). Check the address.
error-dav-unsent = The message could not be sent ({ $message }).
error-dav-refused = The server refused this: { $message }
