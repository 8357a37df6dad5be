calendar-today = Vandaag
calendar-view = Weergave
calendar-view-day = Dag
calendar-view-week = Week
calendar-view-month = Maand
calendar-view-agenda = Lijst
calendar-view-tasks = Taken
calendar-month-before = Vorige maand
calendar-month-after = Volgende maand
calendar-search = Afspraken zoeken
calendar-results = Zoekresultaten
calendar-empty = Geen afspraken in deze periode
calendar-skipped = Sommige afspraken worden niet getoond, omdat ze te vaak worden herhaald.
calendar-calendar = Agenda
calendar-calendars = Agenda’s
calendar-new-calendar = Nieuwe agenda
calendar-color = Kleur
calendar-color-blue = Blauw
calendar-color-teal = Blauwgroen
calendar-color-green = Groen
calendar-color-orange = Oranje
calendar-color-red = Rood
calendar-color-pink = Roze
calendar-color-purple = Paars
calendar-color-grey = Grijs
calendar-import = Afspraken importeren
calendar-import-help = Een iCalendar-bestand (.ics). Gasten krijgen geen e-mail.
calendar-export = Exporteren als iCalendar
calendar-new = Nieuwe afspraak
calendar-edit = Afspraak bewerken
calendar-untitled = (geen titel)
calendar-event-title = Titel
calendar-when = Wanneer
calendar-start-day = Begindatum
calendar-start-time = Begintijd
calendar-end-day = Einddatum
calendar-end-time = Eindtijd
calendar-ends-early = Het einde mag niet vóór het begin liggen.
calendar-more = +{ $count } meer
calendar-all-day = Hele dag
calendar-zone = Tijdzone
calendar-floating = Lokale tijd, waar u ook bent
calendar-location = Locatie
calendar-notes = Notities
calendar-busy = Mij als bezet tonen
calendar-guests = Gasten
calendar-guests-help = Gasten krijgen de uitnodiging en elke wijziging per e-mail.
calendar-bad-guest = { $guest } is geen e-mailadres.
calendar-organizer = organisator
calendar-unreached = De uitnodiging kon niet worden verzonden.
calendar-state-accepted = geaccepteerd
calendar-state-tentative = misschien
calendar-state-declined = afgewezen
calendar-state-needs-action = nog geen antwoord
calendar-state-group = groep
calendar-state-room = ruimte
calendar-room = Ruimte
calendar-room-none = Geen ruimte
calendar-room-booked = { $room } is gereserveerd.
calendar-room-taken = { $room } heeft afgewezen. Kies een andere ruimte of een andere tijd.
calendar-room-partly = { $count ->
    [one] { $room } heeft één keer afgewezen en is voor de overige keren gereserveerd.
   *[other] { $room } heeft { $count } keer afgewezen en is voor de overige keren gereserveerd.
}
calendar-room-silent = { $room } heeft nog niet geantwoord en is misschien niet gereserveerd.
calendar-reminders = Herinneringen
calendar-reminder = Herinnering: { $title }
calendar-reminder-add = Toevoegen…
calendar-reminder-start = Bij het begin
calendar-reminder-before = { $time } van tevoren
calendar-reminder-after = { $time } na het begin
calendar-repeat = Herhalen
calendar-repeat-never = Niet herhalen
calendar-repeat-daily = Dagelijks
calendar-repeat-weekly = Wekelijks
calendar-repeat-monthly = Maandelijks
calendar-repeat-yearly = Jaarlijks
calendar-repeat-other = Volgens een eigen regel
calendar-repeat-times = { $count ->
    [one] { $pattern }, één keer
   *[other] { $pattern }, { $count } keer
}
calendar-repeat-until = { $pattern }, tot en met { $day }
calendar-interval = Interval
calendar-weekdays = Dagen van de week
calendar-pattern = Dag van de maand
calendar-ends = Eindigt
calendar-ends-never = Nooit
calendar-ends-count = Na een aantal keer
calendar-ends-until = Op een datum
calendar-count = Aantal keer
calendar-until = Laatste dag
calendar-every-daily = { $interval ->
    [1] Elke dag
   *[other] Elke { $interval } dagen
}
calendar-every-weekly = { $interval ->
    [1] Elke week op { $on }
   *[other] Elke { $interval } weken op { $on }
}
calendar-every-monthly = { $interval ->
    [1] Elke maand { $on }
   *[other] Elke { $interval } maanden { $on }
}
calendar-every-yearly = { $interval ->
    [1] Elk jaar op { $on }
   *[other] Elke { $interval } jaar op { $on }
}
calendar-monthly-day = op dag { $day }
calendar-monthly-nth = { $nth ->
    [1] op de eerste { $weekday }
    [2] op de tweede { $weekday }
    [3] op de derde { $weekday }
    [4] op de vierde { $weekday }
   *[other] op de vijfde { $weekday }
}
calendar-monthly-last = op de laatste { $weekday }
calendar-change-title = Afspraak wijzigen
calendar-delete-title = Afspraak verwijderen
calendar-mails = De andere deelnemers krijgen een e-mail.
calendar-continue = Doorgaan
calendar-scope = Deze afspraak wordt herhaald. Toepassen op:
calendar-scope-this = Alleen deze afspraak
calendar-scope-later = Deze en volgende afspraken
calendar-scope-all = Alle afspraken
calendar-saved = De afspraak is opgeslagen.
calendar-deleted = De afspraak is verwijderd.
calendar-message = { $method ->
    [REQUEST] Uitnodiging
    [CANCEL] Annulering
    [COUNTER] { $name } stelt een andere tijd voor
    [DECLINECOUNTER] De organisator heeft uw voorstel afgewezen
   *[other] Afspraak
}
calendar-your-answer = Uw antwoord
calendar-answer-accepted = Accepteren
calendar-answer-tentative = Misschien
calendar-answer-declined = Afwijzen
calendar-answered-accepted = Geaccepteerd
calendar-answered-tentative = Misschien geantwoord
calendar-answered-declined = Afgewezen
calendar-answer-sent = Uw antwoord is opgeslagen.
calendar-replied-accepted = { $name } heeft geaccepteerd
calendar-replied-tentative = { $name } komt misschien
calendar-replied-declined = { $name } heeft afgewezen
calendar-replied-needs-action = { $name } heeft nog niet besloten
calendar-conflicts = { $count ->
    [one] Overlapt met een andere afspraak
   *[other] Overlapt met { $count } andere afspraken
}
calendar-doubt-other-sender = Dit bericht kwam van { $from }, maar spreekt namens { $author }.
calendar-standing-current = Deze afspraak staat in uw agenda.
calendar-standing-update = Dit bericht bevat een wijziging die nog niet in uw agenda staat.
calendar-standing-outdated = Uw agenda heeft een nieuwere versie van deze afspraak.
calendar-standing-own = U organiseert deze afspraak.
calendar-standing-mismatch = In uw agenda heeft deze afspraak een andere organisator, dus dit bericht kan die niet wijzigen.
calendar-standing-cancel = Dit bericht annuleert een afspraak die nog in uw agenda staat.
calendar-standing-cancelled = Deze afspraak is geannuleerd.
calendar-standing-reply = Dit antwoord staat nog niet in uw agenda.
calendar-standing-replied = Dit antwoord staat in uw agenda.
calendar-standing-other = Dit bericht verandert niets in uw agenda.
calendar-add = Aan agenda toevoegen
calendar-apply = Agenda bijwerken
calendar-remove = Uit agenda verwijderen
calendar-record = Antwoord vastleggen
calendar-show-day = De dag tonen
calendar-standing-counter = Als u accepteert, verschuift de afspraak voor alle gasten.
calendar-standing-revised = De afspraak is sinds dit voorstel gewijzigd.
calendar-standing-agreed = De voorgestelde tijd staat in uw agenda.
calendar-doubt-not-organizer = Alleen de organisator, { $author }, kan deze afspraak wijzigen of annuleren, maar dit bericht kwam van { $from }.
calendar-doubt-unverified = Alleen de organisator kan deze afspraak wijzigen of annuleren, en de server kon niet vaststellen dat dit bericht van { $author } kwam.
calendar-doubt-unverified-answer = De server kon niet vaststellen dat dit antwoord van { $author } kwam.
calendar-doubt-no-organizer = Deze afspraak heeft geen organisator, dus uit niets blijkt dat { $from } die mag wijzigen.
calendar-doubt-title = Dit bericht vertrouwen?
calendar-doubt-advice = Ga alleen door als u weet dat het bericht echt is.
calendar-apply-anyway = Toch bijwerken
calendar-record-anyway = Toch vastleggen
calendar-remove-anyway = Toch verwijderen
calendar-present-time = In uw agenda: { $when }
calendar-add-all = { $count ->
    [one] De ontbrekende afspraak toevoegen
   *[other] Alle { $count } afspraken toevoegen
}
calendar-stored = { $count ->
    [one] De afspraak is opgeslagen.
   *[other] { $count } afspraken zijn opgeslagen.
}
calendar-too-many = Hier kunnen alleen de eerste { $count } afspraken worden toegevoegd. Wilt u ze allemaal, download dan het bestand en importeer het in de agenda.
calendar-too-large = Een agendabestand in dit bericht is te groot om te tonen. U kunt het downloaden en in de agenda importeren.
calendar-group = U bent uitgenodigd als lid van
calendar-group-invited = U bent uitgenodigd als lid van { $group }.
calendar-through-group = lid van { $group }
calendar-in-place-of = in plaats van { $delegator }
calendar-delegated-to = overgedragen aan { $delegate }
calendar-state-delegated = overgedragen
calendar-replied-delegated = { $delegate ->
    [none] { $name } heeft de uitnodiging overgedragen
   *[other] { $name } heeft de uitnodiging overgedragen aan { $delegate }
}
calendar-answer-unsent = Uw antwoord kon niet worden verzonden.
calendar-look-cancelled = geannuleerd
calendar-look-declined = afgewezen
calendar-look-delegated = overgedragen
calendar-look-tentative = misschien
calendar-look-needs-action = niet beantwoord
calendar-other-answers = Andere antwoorden
calendar-with-comment = Antwoorden met opmerking
calendar-comment = Opmerking
calendar-send = Verzenden
calendar-delegate = Overdragen
calendar-delegate-to = Wie in uw plaats komt
calendar-delegate-help = Deze persoon krijgt de uitnodiging, en de organisator krijgt bericht.
calendar-invited-already = { $guest } neemt al deel.
calendar-propose = Andere tijd voorstellen
calendar-same-time = Dit is de huidige tijd van de afspraak. Kies een andere.
calendar-proposal-sent = Uw voorstel is naar de organisator verzonden.
calendar-proposal-accept = Voorstel accepteren
calendar-proposal-decline = Voorstel afwijzen
calendar-proposal-declined = { $guest } heeft bericht gekregen dat de tijd niet verandert.
calendar-invite-as = Uitnodigen als
calendar-private = Privé
calendar-private-help = Degenen met wie de agenda is gedeeld, zien alleen de tijd.
calendar-private-stays = Alleen de eigenaar van een agenda kan er privéafspraken in bewaren.
calendar-meeting-stays = Met gasten kan dit niet naar de agenda van iemand anders.
calendar-own-looks = De naam en de kleur veranderen alleen voor u.
calendar-you = U
calendar-availability = Beschikbaarheid
calendar-availability-free = Vrij
calendar-availability-tentative = Mogelijk conflict
calendar-availability-busy = Conflict
calendar-availability-unknown = Tijden onbekend
calendar-busy-at = Bezet: { $times }
calendar-colleagues = Bezette tijden van collega’s
calendar-colleague = Collega
calendar-colleague-add = Bezette tijden van een collega tonen
calendar-colleague-unseen = Niet zichtbaar in deze weergave
calendar-colleague-busy = { $email } (bezet)
calendar-colleague-tentative = { $email } (misschien bezet)
error-calendar-no-colleague = De beschikbaarheid van dit adres is onbekend. Alleen die van uw collega’s kan worden getoond.
calendar-subscriptions = Abonnementen
calendar-subscribe-title = Abonneren op een agenda
calendar-subscribe = Abonneren
calendar-url = Adres van de agenda
calendar-url-help = De server haalt de agenda regelmatig op. Die verschijnt als alleen-lezen op al uw apparaten.
calendar-bad-url = Vul een adres in dat met https:// of webcal:// begint.
calendar-last-refresh = Laatst vernieuwd
calendar-refreshed = Vernieuwd: { $when }
calendar-refresh-unreachable = Vernieuwen is mislukt: de agenda was niet bereikbaar.
calendar-refresh-not-a-calendar = Vernieuwen is mislukt: het adres levert geen agenda meer.
calendar-refresh-too-large = Vernieuwen is mislukt: de agenda is te groot.
calendar-refresh-over-quota = Vernieuwen is mislukt: uw opslag is vol.
tasks-search = Taken zoeken
tasks-new = Nieuwe taak
tasks-edit = Taak bewerken
tasks-empty = Niets te doen
tasks-more = Meer tonen
tasks-due-day = Einddatum
tasks-due-time = Eindtijd
tasks-is-done = Voltooid: { $title }
tasks-repeats = Wordt herhaald
tasks-repeats-help = Deze taak wordt herhaald. Na voltooien verschijnt de volgende keer, en verwijderen verwijdert ze allemaal.
tasks-group-overdue = Te laat
tasks-group-today = Vandaag
tasks-group-later = Later
tasks-group-undated = Zonder datum
tasks-group-done = Voltooid ({ $count })
tasks-completed = De taak is voltooid.
tasks-advanced = Voltooid. De taak toont nu de volgende datum.
tasks-reopened = De taak staat weer open.
tasks-delete-title = Taak verwijderen
tasks-deleted = De taak is verwijderd.
error-tasks-no-next = De server kon de volgende datum van deze taak niet bepalen. Voltooi de taak in het programma waarmee die is gemaakt.
