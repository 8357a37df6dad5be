accounts-help = The people of this domain, its team mailboxes and its rooms. Select several to change them at once.
accounts-account-help = The settings that you control as an administrator of this account.
accounts-create = New account
accounts-created = { $name } is created
accounts-username = Username
accounts-last-sign-in = Last sign-in
accounts-last-received = Last mail
accounts-messages = Messages
accounts-unknown = Unknown for now
accounts-left = { $count ->
    [0] The plan allows no more mailboxes.
    [one] The plan allows one more mailbox.
   *[other] The plan allows { $count } more mailboxes.
}
accounts-no-limit = The plan does not limit the number of mailboxes.
accounts-empty = No accounts yet
accounts-empty-help = Create an account, or import several from a CSV file.
accounts-active = Active
accounts-state-full = Full
accounts-enabled = Sign-in allowed
accounts-disabled = Sign-in disabled
accounts-disabled-short = Disabled
accounts-disabled-help = Ends all sessions, revokes app passwords and API tokens, and pauses forwarding to the outside. Mail is still accepted.
accounts-imposed = Set by an operator. Only an operator can change this.
accounts-own-left-out = Your own account is left out.
accounts-locked = Locked
accounts-locked-help = Closes the account to the delegates who may not open locked accounts. Ends its invitation and web sessions, and removes a password or forward that a delegate has set.
accounts-nearly-full = Nearly full
accounts-leaver = Left the directory
accounts-no-password = No password yet
accounts-invitation-failed = Invitation failed
accounts-no-mailbox = No mailbox
accounts-disable = Disable
accounts-enable = Enable
accounts-lock = Lock
accounts-unlock = Unlock
accounts-export = Export as CSV
accounts-set-quota = Set quota
accounts-set-quota-for = { $count ->
    [one] Quota of { $count } account
   *[other] Quota of { $count } accounts
}
accounts-quota = Quota
accounts-quota-default = The domain’s default ({ $size })
accounts-quota-size = Another size
accounts-quota-left = Not yet assigned in the plan: { $size }.
accounts-role = Role
accounts-role-owner = Mailbox owner
accounts-role-domain-administrator = Domain administrator
accounts-role-reseller = Reseller
accounts-role-support = Support
accounts-role-operator = Operator
accounts-permissions = Permissions
accounts-removal = Deletion
accounts-removal-help = To stop sign-ins and still receive mail, disable the account instead.
accounts-delete = Delete the account
accounts-delete-title = Delete { $name }?
accounts-delete-many = Delete { $count } accounts?
accounts-delete-body = This removes { $count ->
    [one] { $count } message
   *[other] { $count } messages
} ({ $size }) and all settings. Mail and sign-ins are refused at once.
accounts-delete-uncounted = This removes all messages, which cannot be counted just now, and all settings.
accounts-dead-destination = Dead destination
accounts-paused-forwards = Forwarding paused
accounts-references = Mail also arrives through:
accounts-more = and { $count } more
accounts-reference-alias = the alias { $name }
accounts-reference-disposable-alias = the disposable address { $name }, which is deleted too
accounts-reference-group = the group { $name }
accounts-reference-forward = the forward of { $name }
accounts-reference-bcc = the copies of { $name }
accounts-reference-auto-reply = an auto-reply of { $name }
accounts-reference-catch-all = the catch-all of { $name }
accounts-reference-rule = a rule of { $name }, which stops forwarding
accounts-successor = Successor
accounts-successor-none = Nobody
accounts-successor-help = This account receives that mail from now on. Without one, an alias that has no other destination is deleted, and default addresses return to the administrator.
accounts-addresses = Addresses
accounts-addresses-help = Mail to each of these arrives in the same mailbox, and each works for signing in.
accounts-primary = Main address
accounts-make-primary = Make it the main address
accounts-address-on = Receives mail
accounts-address-off = Refuses mail
accounts-switch-on = Switch on
accounts-switch-off = Switch off
accounts-address-new = Further address
accounts-address-add = Add the address
accounts-login-names = Old login names
accounts-login-names-help = The account can also log in with these names. During a migration, the first one is its name on the old server.
accounts-login-name-new = Login name to add
accounts-login-name-help = Only an operator can add a name outside this domain, such as web12p3.
accounts-login-name-add = Add login name
accounts-send-as = Send as
accounts-send-as-help = The account may always send from its own addresses. Here you allow others.
accounts-sender = Sender
accounts-sender-help = An address of one of your domains, or @ and the domain for all its addresses.
accounts-sender-add = Allow the sender
accounts-lapsed = Lapsed: the domain has changed hands

import-help = Create many accounts at once. You see a preview before anything is created.
import-file = File
import-rows = Rows
import-rows-help = Choose a file, or paste cells from a spreadsheet. The first row names the columns: address, and optionally name, quota, password, send_to (an address for the invitation), kind (person, team or room) and members.
import-invite = Invite those without a password
import-invite-help = They get a link with which to choose one. Otherwise passwords are generated.
import-welcome = Put a welcome message into each mailbox
import-check = Preview
import-line = Line
import-row-ready = Ready
import-row-bad = Error
import-good = { $count ->
    [one] { $count } account can be created
   *[other] { $count } accounts can be created
}
import-bad = { $count ->
    [one] { $count } row has an error and is left out.
   *[other] { $count } rows have errors and are left out.
}
import-nothing-yet = Nothing has been created yet.
import-create = { $count ->
    [one] Create { $count } account
   *[other] Create { $count } accounts
}
import-created = { $count ->
    [one] { $count } account was created
   *[other] { $count } accounts were created
}
import-progress = Accounts created
import-stopped = The import has stopped
import-secrets = Passwords and invitation links are shown only here. Download the result before you leave.
import-download = Download the result
import-correct = Correct the rows
import-leave = Leave without the result?
import-leave-action = Leave
error-csv-no-header = The first row must name the columns, and one of them must be “address”.
import-ignored = These columns are not imported: { $columns }. New accounts are enabled, and get new usernames.
error-csv-bad-column = The column “{ $name }” is unknown or repeated. Use these: { $columns }.
error-csv-no-rows = Add at least one row below the first.
error-csv-too-many-rows = There are more than { $max } rows. Split the file.
error-csv-quota = Write the quota with its unit, as in “2 GB”, or “unlimited”, or leave it empty.
error-csv-extra-cells = This row has more cells than the first. Put quotes around a cell that contains the separator.
error-csv-duplicate = Line { $line } has the same address. Remove one of them.
error-csv-bad-row = Line { $line } has an error, so nothing was created. See the preview.

hold-help-login = The account has written to unusually many new addresses. Check the held messages, and ask the owner by other means than mail whether the mailing is intended.
hold-help-code = Your account has written to unusually many new addresses. Confirm only if you sent all the held messages yourself.
hold-help-other-administrator = The account has written to unusually many new addresses. Ask another administrator of the domain, or an operator, to confirm the mailing. A new second factor or a new administrator cannot do so.
hold-help-operator = Only an operator can end this hold.
hold-messages = Show the held messages
hold-confirm = Confirm the mailing
hold-confirmed = The mailing is confirmed, and the held mail is leaving.
error-no-mailing = This mailing no longer awaits a confirmation.
error-not-confirmable = No confirmation ends this hold. An operator must release it.
error-other-administrator-required = You cannot confirm this mailing. Ask another administrator or an operator.
accounts-unmoved = On the old server

team-kind = Kind
team-kind-person = Person
team-kind-team = Team mailbox
team-kind-room = Room
team-create-team = New team mailbox
team-create-room = New room
team-about-team = A team mailbox has no password. Its members find it beside their own mail.
team-about-room = A room has no password. It accepts an invitation when it is free.
team-title = Kind and members
team-save = Apply
team-members = Members
team-members-help-team = They read and file its mail, and send from its address.
team-members-help-room = Optional. They see and change its calendar. Colleagues can book it without being members.
team-members-by-administrator = Only an administrator can add members.
team-person-help = When somebody leaves, make the account a team mailbox, so that colleagues go on with its mail.
team-disabled-help = Shuts the members out, and pauses forwarding to the outside. Mail is still accepted.
team-no-members = No members
team-convert-title = Change the kind of { $name }?
team-convert = Change the kind
team-convert-from-person = Its password, second factor, passkeys, app passwords and tokens are deleted, and its sessions end. Forwarding to the outside is paused. The members get access at once.
team-convert-to-person = The members lose their access. The account needs a password or an invitation before anybody can sign in.
team-no-login = Nobody signs in to this account. Its members use their own sign-in.
team-manage = Manage the members
error-team-no-login = A team mailbox or a room has no sign-in. Add members, or make it the account of a person.
error-team-no-role = A team mailbox or a room cannot be an administrator or a delegate. Give that role to a person first.
error-not-a-team = Only a team mailbox or a room has members.
error-invalid-member = { $name } cannot be a member. Choose the account of a person of the same customer.
error-csv-kind = Write “person”, “team” or “room”, or leave it empty.
