calendar-today = Today
calendar-view = View
calendar-view-day = Day
calendar-view-week = Week
calendar-view-month = Month
calendar-view-agenda = Agenda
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
calendar-all-day = All day
calendar-zone = Time zone
calendar-floating = Local time, wherever you are
calendar-location = Place
calendar-notes = Notes
calendar-busy = Show me as busy
calendar-guests = Guests
calendar-guests-help = Guests get the invitation and each change by mail.
calendar-bad-guest = { $guest } is not an email address.
calendar-organizer = organizer
calendar-unreached = the invitation could not be sent
calendar-state-accepted = accepted
calendar-state-tentative = maybe
calendar-state-declined = declined
calendar-state-needs-action = no answer yet
calendar-reminders = Reminders
calendar-reminder = Reminder: { $title }, { $when }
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
    [COUNTER] Proposal of another time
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
calendar-other-sender = This message came from { $from }, but speaks for { $author }.
calendar-standing-current = This event is in your calendar.
calendar-standing-update = This message changes an event in your calendar.
calendar-standing-outdated = Your calendar has a later version of this event.
calendar-standing-own = You organize this event.
calendar-standing-mismatch = Your calendar has this event with another organizer, so this message cannot change it.
calendar-standing-cancel = This event is cancelled, but still in your calendar.
calendar-standing-cancelled = This event is cancelled.
calendar-standing-reply = This answer is not in your calendar yet.
calendar-standing-replied = This answer is in your calendar.
calendar-standing-other = This message changes nothing in your calendar.
calendar-add = Add to the calendar
calendar-apply = Update the calendar
calendar-remove = Remove from the calendar
calendar-record = Record the answer
calendar-show-day = Show the day
