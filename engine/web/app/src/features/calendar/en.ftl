calendar-today = Today
calendar-view = View
calendar-view-day = Day
calendar-view-week = Week
calendar-view-month = Month
calendar-view-agenda = Agenda
calendar-view-tasks = Tasks
calendar-month-before = Earlier month
calendar-month-after = Later month
calendar-search = Search events
calendar-results = Search results
calendar-empty = No events in this period
calendar-skipped = Some events are not shown, because they repeat too often.
calendar-calendar = Calendar
calendar-calendars = Calendars
calendar-new-calendar = New calendar
calendar-color = Colour
calendar-color-blue = Blue
calendar-color-teal = Teal
calendar-color-green = Green
calendar-color-orange = Orange
calendar-color-red = Red
calendar-color-pink = Pink
calendar-color-purple = Purple
calendar-color-grey = Grey
calendar-import = Import events
calendar-import-help = An iCalendar file (.ics). No mail is sent to guests.
calendar-export = Export as iCalendar
calendar-new = New event
calendar-edit = Edit the event
calendar-untitled = (no title)
calendar-event-title = Title
calendar-when = When
calendar-start-day = Start date
calendar-start-time = Start time
calendar-end-day = End date
calendar-end-time = End time
calendar-ends-early = The end must not be before the start.
calendar-more = +{ $count } more
calendar-all-day = All day
calendar-zone = Time zone
calendar-floating = Local time, wherever you are
calendar-location = Place
calendar-notes = Notes
calendar-busy = Show me as busy
calendar-guests = Guests
calendar-guests-help = Guests are mailed the invitation and each change.
calendar-bad-guest = { $guest } is not an email address.
calendar-organizer = organizer
calendar-unreached = The invitation could not be sent.
calendar-state-accepted = accepted
calendar-state-tentative = maybe
calendar-state-declined = declined
calendar-state-needs-action = no answer yet
calendar-state-group = group
calendar-state-room = room
calendar-room = Room
calendar-room-none = No room
calendar-room-booked = { $room } is booked.
calendar-room-taken = { $room } has declined. Choose another room or another time.
calendar-room-partly = { $count ->
    [one] { $room } has declined one occurrence, and is booked for the others.
   *[other] { $room } has declined { $count } occurrences, and is booked for the others.
}
calendar-room-silent = { $room } has not answered yet, and may not be booked.
calendar-reminders = Reminders
calendar-reminder = Reminder: { $title }
calendar-reminder-add = Add a reminder
calendar-reminder-start = At the start
calendar-reminder-before = { $time } before
calendar-reminder-after = { $time } after the start
calendar-repeat = Repeat
calendar-repeat-never = Does not repeat
calendar-repeat-daily = Daily
calendar-repeat-weekly = Weekly
calendar-repeat-monthly = Monthly
calendar-repeat-yearly = Yearly
calendar-repeat-other = By a custom rule
calendar-repeat-times = { $count ->
    [one] { $pattern }, once
   *[other] { $pattern }, { $count } times
}
calendar-repeat-until = { $pattern }, until { $day }
calendar-interval = Interval
calendar-weekdays = Days of the week
calendar-pattern = Day of the month
calendar-ends = Ends
calendar-ends-never = Never
calendar-ends-count = After a number of times
calendar-ends-until = On a date
calendar-count = Times
calendar-until = Last day
calendar-every-daily = { $interval ->
    [1] Every day
   *[other] Every { $interval } days
}
calendar-every-weekly = { $interval ->
    [1] Every week on { $on }
   *[other] Every { $interval } weeks on { $on }
}
calendar-every-monthly = { $interval ->
    [1] Every month { $on }
   *[other] Every { $interval } months { $on }
}
calendar-every-yearly = { $interval ->
    [1] Every year on { $on }
   *[other] Every { $interval } years on { $on }
}
calendar-monthly-day = on day { $day }
calendar-monthly-nth = { $nth ->
    [1] on the first { $weekday }
    [2] on the second { $weekday }
    [3] on the third { $weekday }
    [4] on the fourth { $weekday }
   *[other] on the fifth { $weekday }
}
calendar-monthly-last = on the last { $weekday }
calendar-change-title = Change the event
calendar-delete-title = Delete the event
calendar-mails = The other participants are told by mail.
calendar-continue = Continue
calendar-scope = This event repeats. Apply this to:
calendar-scope-this = This event only
calendar-scope-later = This and following events
calendar-scope-all = All events
calendar-saved = The event was saved.
calendar-deleted = The event was deleted.
calendar-message = { $method ->
    [REQUEST] Invitation
    [CANCEL] Cancellation
    [COUNTER] { $name } proposes another time
    [DECLINECOUNTER] The organizer has declined your proposal
   *[other] Event
}
calendar-your-answer = Your answer
calendar-answer-accepted = Accept
calendar-answer-tentative = Maybe
calendar-answer-declined = Decline
calendar-answered-accepted = Accepted
calendar-answered-tentative = Answered maybe
calendar-answered-declined = Declined
calendar-answer-sent = Your answer was saved.
calendar-replied-accepted = { $name } has accepted
calendar-replied-tentative = { $name } may attend
calendar-replied-declined = { $name } has declined
calendar-replied-needs-action = { $name } has not decided
calendar-conflicts = { $count ->
    [one] Overlaps another event
   *[other] Overlaps { $count } other events
}
calendar-doubt-other-sender = This message came from { $from }, but speaks for { $author }.
calendar-standing-current = This event is in your calendar.
calendar-standing-update = This message has a change that is not in your calendar yet.
calendar-standing-outdated = Your calendar has a later version of this event.
calendar-standing-own = You organize this event.
calendar-standing-mismatch = Your calendar has this event with another organizer, so this message cannot change it.
calendar-standing-cancel = This message cancels an event that is still in your calendar.
calendar-standing-cancelled = This event is cancelled.
calendar-standing-reply = This answer is not in your calendar yet.
calendar-standing-replied = This answer is in your calendar.
calendar-standing-other = This message changes nothing in your calendar.
calendar-add = Add to the calendar
calendar-apply = Update the calendar
calendar-remove = Remove from the calendar
calendar-record = Record the answer
calendar-show-day = Show the day
calendar-standing-counter = If you accept, the event moves for all guests.
calendar-standing-revised = The event has changed since this proposal was made.
calendar-standing-agreed = Your calendar has the proposed time.
calendar-doubt-not-organizer = Only the organizer, { $author }, can change or cancel this event, but this message came from { $from }.
calendar-doubt-unverified = Only the organizer can change or cancel this event, and the server could not verify that this message came from { $author }.
calendar-doubt-unverified-answer = The server could not verify that this answer came from { $author }.
calendar-doubt-no-organizer = This event has no organizer, so nothing shows that { $from } may change it.
calendar-doubt-title = Trust this message?
calendar-doubt-advice = Continue only if you know that the message is genuine.
calendar-apply-anyway = Update anyway
calendar-record-anyway = Record anyway
calendar-remove-anyway = Remove anyway
calendar-present-time = In your calendar: { $when }
calendar-add-all = { $count ->
    [one] Add the missing event
   *[other] Add all { $count } events
}
calendar-stored = { $count ->
    [one] The event was saved.
   *[other] { $count } events were saved.
}
calendar-too-many = Only the first { $count } events can be added here. For all of them, download the file and import it into the calendar.
calendar-too-large = A calendar file in this message is too large to be shown. You can download it and import it into the calendar.
calendar-group = You are invited as a member of
calendar-group-invited = You are invited as a member of { $group }.
calendar-through-group = member of { $group }
calendar-in-place-of = in place of { $delegator }
calendar-delegated-to = delegated to { $delegate }
calendar-state-delegated = delegated
calendar-replied-delegated = { $delegate ->
    [none] { $name } has delegated
   *[other] { $name } has delegated to { $delegate }
}
calendar-answer-unsent = Your answer could not be sent.
calendar-look-cancelled = cancelled
calendar-look-declined = declined
calendar-look-delegated = delegated
calendar-look-tentative = maybe
calendar-look-needs-action = not answered
calendar-other-answers = Other answers
calendar-with-comment = Answer with a comment
calendar-comment = Comment
calendar-send = Send
calendar-delegate = Delegate
calendar-delegate-to = Who attends in your place
calendar-delegate-help = This person gets the invitation, and the organizer is told.
calendar-invited-already = { $guest } takes part already.
calendar-propose = Propose another time
calendar-same-time = This is the present time of the event. Choose another.
calendar-proposal-sent = Your proposal was sent to the organizer.
calendar-proposal-accept = Accept the proposal
calendar-proposal-decline = Decline the proposal
calendar-proposal-declined = { $guest } was told that the time stays.
calendar-invite-as = Invite as
calendar-private = Private
calendar-private-help = Those with whom the calendar is shared see only the time.
calendar-private-stays = Only the owner of a calendar can keep private events in it.
calendar-meeting-stays = With guests, this cannot move to another person’s calendar.
calendar-own-looks = The name and the colour change only for you.
calendar-you = You
calendar-availability = Busy times
calendar-availability-free = Free
calendar-availability-tentative = Possible conflict
calendar-availability-busy = Conflict
calendar-availability-unknown = Times unknown
calendar-busy-at = Busy: { $times }
calendar-colleagues = Colleagues’ busy times
calendar-colleague = Colleague
calendar-colleague-add = Show a colleague’s busy times
calendar-colleague-unseen = Not shown in this view
calendar-colleague-busy = { $email } (busy)
calendar-colleague-tentative = { $email } (perhaps busy)
error-calendar-no-colleague = The busy times of this address are unknown. Only those of your colleagues can be shown.
calendar-subscriptions = Subscriptions
calendar-subscribe-title = Subscribe to a calendar
calendar-subscribe = Subscribe
calendar-url = Address of the calendar
calendar-url-help = The server fetches the calendar regularly. It appears read-only on all your devices.
calendar-bad-url = Enter an address that begins with https:// or webcal://.
calendar-last-refresh = Last refresh
calendar-refreshed = Refreshed { $when }
calendar-refresh-unreachable = The last refresh failed: the calendar could not be reached.
calendar-refresh-not-a-calendar = The last refresh failed: the address no longer gives a calendar.
calendar-refresh-too-large = The last refresh failed: the calendar is too large.
calendar-refresh-over-quota = The last refresh failed: your storage is full.
tasks-search = Search tasks
tasks-new = New task
tasks-edit = Edit the task
tasks-empty = Nothing to do
tasks-more = Show more
tasks-due-day = Due date
tasks-due-time = Due time
tasks-is-done = Done: { $title }
tasks-repeats = Repeats
tasks-repeats-help = This task repeats. Completing it brings up the next occurrence, and deleting it deletes them all.
tasks-group-overdue = Overdue
tasks-group-today = Today
tasks-group-later = Later
tasks-group-undated = Without a date
tasks-group-done = Completed ({ $count })
tasks-completed = The task was completed.
tasks-advanced = Completed. The task now shows its next date.
tasks-reopened = The task is open again.
tasks-delete-title = Delete the task
tasks-deleted = The task was deleted.
error-tasks-no-next = The server could not find the next date of this task. Complete it in the program that created it.
