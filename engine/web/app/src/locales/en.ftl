## Words that any screen may use

save = Save
saved = Saved.
cancel = Cancel
close = Close
delete = Delete
deleted = Deleted.
remove = Remove
edit = Edit
add = Add
create = Create
back = Back
next = Next
done = Done
failed = Failed
search = Search
undo = Undo
retry = Try again
copy = Copy
download = Download
yes = Yes
no = No
on = On
off = Off
none = None
never = Never
unlimited = Unlimited
default = Default
required = Fill in this field.
name = Name
address = Address
domain = Domain
account = Account
state = State
date = Date
keycap-control = Ctrl
size = Size
# Six symbols, each for 1,024 times the one before.
size-units = B KB MB GB TB PB
actions = Actions
description = Description
enabled = Enabled
disabled = Disabled
used-of = { $used } of { $total }
mail-subject = Subject
mail-from = From
mail-to = To
mail-no-subject = (no subject)

## Components

loading = Loading
undone = Undone.
dismiss = Dismiss
notifications = Notifications
close-dialog = Dismiss this dialog
copied = Copied
copy-failed = The browser did not allow copying. Select the text and copy it yourself.
shown-once = Copy it now. It will not be shown again.
type-to-confirm = Type { $name } to confirm
unsaved-title = Discard your changes?
unsaved-body = What you entered has not been saved.
unsaved-discard = Discard
unsaved-keep = Keep editing
field-invalid = This value is incomplete or not valid.
field-minimum = Enter { $min } or more.
field-maximum = Enter { $max } or less.
reveal = Show what was typed
conceal = Hide what was typed
unit = Unit
remove-entry = Remove { $name }
suggestions = Suggestions
invalid-address = Invalid address
file-choose = Choose a file
file-drop = or drop it here
selection = Selection
select-all = Select all
select-row = Select { $name }
select-invert = Invert
selected-count = { $count } selected
actions-for = Actions for { $name }
row-count = { $count ->
    [one] { $count } item
   *[other] { $count } items
}
page-first = First page
page-previous = Previous
page-next = Next
filter-any = All
list-narrow = Filter the list
list-options = { $count ->
    [0] Filters
   *[other] Filters ({ $count })
}
row-more = More about { $name }
list-empty = Nothing here yet
no-match = Nothing matches
no-match-help = Try other words, or remove a filter.
show-all = Show all
bulk-done = { $more ->
    [0] Done: { $names }.
   *[other] Done: { $names } and { $more } more.
}
bulk-failed = { $failed } of { $total } failed
chart-table = Show the figures

## The frame

navigation = Navigation
breadcrumbs = Breadcrumbs
skip-to-content = Skip to the content
nav-tabs = Related pages
nav-group-people = Mailboxes
nav-group-mail = Mail handling
nav-group-customers = Hosting
nav-group-access = Access
nav-group-data = Data
nav-group-server = Server
nav-group-settings = Settings
nav-log = Log and statistics
nav-access = Sign-in and roles
nav-spam = Spam and quarantine
nav-rights = Delegates and rights
nav-rules = Forwarding and rules
nav-security = Security and sharing
nav-storage = Storage and backups
nav-provider = Provider settings
nav-backups = Backups and deletions
view-only = Read-only
my-organisation = My organisation
my-account = My account
switch-domain = Go to another domain
user-menu = Menu of { $name }
language = Language
theme = Theme
theme-system = As the system
theme-light = Light
theme-dark = Dark
sign-out = Sign out
session-expired-title = Sign in again
reload = Reload
go-home = Go to the start page
not-found-title = Page not found
not-found-text = There is no page at this address
not-found-help = The link may be old or mistyped.
forbidden-title = No access
forbidden-text = Your account may not open this page
forbidden-help = Ask your administrator if you need it.
crashed-title = Something went wrong
crashed-text = This page could not be shown
crashed-help = The connection may have failed, or the server may have been upgraded.
offline-notice = Offline. You can read recent mail.
offline-signed-out = Your mail has been erased from this device. The session will end when this page can reach the server.
on-old-server = This account is still on its previous server. The mail here is only a copy. Forwards, rules and passwords that are set here have no effect on that server.
