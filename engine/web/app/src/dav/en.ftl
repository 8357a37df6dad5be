dav-side = Show or hide the side column
dav-name-book = Contacts
dav-name-calendar = Calendar
dav-name-collected = Collected recipients
dav-name-directory = Directory
dav-more = and { $count } more
dav-delete-title = Delete { $name }?
dav-delete-body = Everything in it is deleted too, on all your devices. This cannot be undone.
dav-file = File
dav-import = Import
dav-import-into = Import into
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
error-dav-refused = The server refused this: { $message }
