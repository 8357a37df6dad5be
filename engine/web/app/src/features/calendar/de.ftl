calendar-today = Heute
calendar-view = Ansicht
calendar-view-day = Tag
calendar-view-week = Woche
calendar-view-month = Monat
calendar-view-agenda = Liste
calendar-view-tasks = Aufgaben
calendar-month-before = Vorheriger Monat
calendar-month-after = Nächster Monat
calendar-search = Termine suchen
calendar-results = Suchergebnisse
calendar-empty = Keine Termine in diesem Zeitraum
calendar-skipped = Einige Termine werden nicht angezeigt, weil sie sich zu oft wiederholen.
calendar-calendar = Kalender
calendar-calendars = Kalender
calendar-new-calendar = Neuer Kalender
calendar-color = Farbe
calendar-color-blue = Blau
calendar-color-teal = Türkis
calendar-color-green = Grün
calendar-color-orange = Orange
calendar-color-red = Rot
calendar-color-pink = Rosa
calendar-color-purple = Lila
calendar-color-grey = Grau
calendar-import = Termine importieren
calendar-import-help = Eine iCalendar-Datei (.ics). Teilnehmer erhalten keine E-Mail.
calendar-export = Als iCalendar exportieren
calendar-new = Neuer Termin
calendar-edit = Termin bearbeiten
calendar-untitled = (ohne Titel)
calendar-event-title = Titel
calendar-when = Wann
calendar-start-day = Startdatum
calendar-start-time = Startzeit
calendar-end-day = Enddatum
calendar-end-time = Endzeit
calendar-ends-early = Das Ende darf nicht vor dem Beginn liegen.
calendar-all-day = Ganztägig
calendar-zone = Zeitzone
calendar-floating = Jeweilige Ortszeit
calendar-location = Ort
calendar-notes = Notizen
calendar-busy = Mich als beschäftigt anzeigen
calendar-guests = Teilnehmer
calendar-guests-help = Teilnehmer erhalten die Einladung und jede Änderung per E-Mail.
calendar-bad-guest = { $guest } ist keine E-Mail-Adresse.
calendar-organizer = Organisator
calendar-unreached = Die Einladung konnte nicht gesendet werden.
calendar-state-accepted = zugesagt
calendar-state-tentative = vielleicht
calendar-state-declined = abgelehnt
calendar-state-needs-action = noch keine Antwort
calendar-state-group = Gruppe
calendar-reminders = Erinnerungen
calendar-reminder = Erinnerung: { $title }
calendar-reminder-add = Hinzufügen…
calendar-reminder-start = Zu Beginn
calendar-reminder-before = { $time } vorher
calendar-reminder-after = { $time } nach Beginn
calendar-repeat = Wiederholung
calendar-repeat-never = Keine
calendar-repeat-daily = Täglich
calendar-repeat-weekly = Wöchentlich
calendar-repeat-monthly = Monatlich
calendar-repeat-yearly = Jährlich
calendar-repeat-other = Benutzerdefiniert
calendar-repeat-times = { $count ->
    [one] { $pattern }, einmal
   *[other] { $pattern }, { $count }-mal
}
calendar-repeat-until = { $pattern }, bis { $day }
calendar-interval = Intervall
calendar-weekdays = Wochentage
calendar-pattern = Tag des Monats
calendar-ends = Endet
calendar-ends-never = Nie
calendar-ends-count = Nach einer Anzahl
calendar-ends-until = An einem Datum
calendar-count = Anzahl
calendar-until = Letzter Tag
calendar-every-daily = { $interval ->
    [1] Jeden Tag
   *[other] Alle { $interval } Tage
}
calendar-every-weekly = { $interval ->
    [1] Jede Woche am { $on }
   *[other] Alle { $interval } Wochen am { $on }
}
calendar-every-monthly = { $interval ->
    [1] Jeden Monat { $on }
   *[other] Alle { $interval } Monate { $on }
}
calendar-every-yearly = { $interval ->
    [1] Jedes Jahr am { $on }
   *[other] Alle { $interval } Jahre am { $on }
}
calendar-monthly-day = am { $day }.
calendar-monthly-nth = { $nth ->
    [1] am ersten { $weekday }
    [2] am zweiten { $weekday }
    [3] am dritten { $weekday }
    [4] am vierten { $weekday }
   *[other] am fünften { $weekday }
}
calendar-monthly-last = am letzten { $weekday }
calendar-change-title = Termin ändern
calendar-delete-title = Termin löschen
calendar-mails = Die anderen Teilnehmer werden per E-Mail informiert.
calendar-continue = Weiter
calendar-scope = Dies ist ein Serientermin. Anwenden auf:
calendar-scope-this = Nur diesen Termin
calendar-scope-later = Diesen und alle folgenden Termine
calendar-scope-all = Alle Termine
calendar-saved = Der Termin wurde gespeichert.
calendar-deleted = Der Termin wurde gelöscht.
calendar-message = { $method ->
    [REQUEST] Einladung
    [CANCEL] Absage
    [COUNTER] { $name } schlägt eine andere Zeit vor
    [DECLINECOUNTER] Der Organisator hat Ihren Vorschlag abgelehnt
   *[other] Termin
}
calendar-your-answer = Ihre Antwort
calendar-answer-accepted = Zusagen
calendar-answer-tentative = Vielleicht
calendar-answer-declined = Ablehnen
calendar-answered-accepted = Zugesagt
calendar-answered-tentative = Mit Vorbehalt zugesagt
calendar-answered-declined = Abgelehnt
calendar-answer-sent = Ihre Antwort wurde gespeichert.
calendar-replied-accepted = { $name } hat zugesagt
calendar-replied-tentative = { $name } nimmt vielleicht teil
calendar-replied-declined = { $name } hat abgelehnt
calendar-replied-needs-action = { $name } hat sich noch nicht entschieden
calendar-conflicts = { $count ->
    [one] Überschneidet sich mit einem anderen Termin
   *[other] Überschneidet sich mit { $count } anderen Terminen
}
calendar-doubt-other-sender = Diese Nachricht kam von { $from }, spricht aber für { $author }.
calendar-standing-current = Dieser Termin steht in Ihrem Kalender.
calendar-standing-update = Diese Nachricht enthält eine Änderung, die noch nicht in Ihrem Kalender steht.
calendar-standing-outdated = Ihr Kalender enthält eine neuere Version dieses Termins.
calendar-standing-own = Sie organisieren diesen Termin.
calendar-standing-mismatch = In Ihrem Kalender hat dieser Termin einen anderen Organisator, daher kann diese Nachricht ihn nicht ändern.
calendar-standing-cancel = Diese Nachricht sagt einen Termin ab, der noch in Ihrem Kalender steht.
calendar-standing-cancelled = Dieser Termin ist abgesagt.
calendar-standing-reply = Diese Antwort steht noch nicht in Ihrem Kalender.
calendar-standing-replied = Diese Antwort steht in Ihrem Kalender.
calendar-standing-other = Diese Nachricht ändert nichts in Ihrem Kalender.
calendar-add = In den Kalender eintragen
calendar-apply = Kalender aktualisieren
calendar-remove = Aus dem Kalender entfernen
calendar-record = Antwort übernehmen
calendar-show-day = Tag anzeigen
calendar-standing-counter = Wenn Sie annehmen, wird der Termin für alle Teilnehmer verschoben.
calendar-standing-revised = Der Termin wurde seit diesem Vorschlag geändert.
calendar-standing-agreed = Ihr Kalender enthält die vorgeschlagene Zeit.
calendar-doubt-not-organizer = Nur der Organisator { $author } kann diesen Termin ändern oder absagen, aber diese Nachricht kam von { $from }.
calendar-doubt-unverified = Nur der Organisator kann diesen Termin ändern oder absagen, und der Server konnte nicht bestätigen, dass diese Nachricht von { $author } stammt.
calendar-doubt-unverified-answer = Der Server konnte nicht bestätigen, dass diese Antwort von { $author } stammt.
calendar-doubt-no-organizer = Dieser Termin hat keinen Organisator. Daher ist unklar, ob { $from } ihn ändern darf.
calendar-doubt-title = Dieser Nachricht vertrauen?
calendar-doubt-advice = Fahren Sie nur fort, wenn Sie wissen, dass die Nachricht echt ist.
calendar-apply-anyway = Trotzdem aktualisieren
calendar-record-anyway = Trotzdem übernehmen
calendar-remove-anyway = Trotzdem entfernen
calendar-present-time = In Ihrem Kalender: { $when }
calendar-add-all = { $count ->
    [one] Fehlenden Termin eintragen
   *[other] Alle { $count } Termine eintragen
}
calendar-stored = { $count ->
    [one] Der Termin wurde gespeichert.
   *[other] { $count } Termine wurden gespeichert.
}
calendar-too-many = Hier lassen sich nur die ersten { $count } Termine eintragen. Für alle laden Sie die Datei herunter und importieren sie in den Kalender.
calendar-too-large = Eine Kalenderdatei in dieser Nachricht ist zu groß für die Anzeige. Sie können sie herunterladen und in den Kalender importieren.
calendar-group = Sie sind eingeladen als Mitglied von
calendar-group-invited = Sie sind als Mitglied von { $group } eingeladen.
calendar-through-group = Mitglied von { $group }
calendar-in-place-of = in Vertretung von { $delegator }
calendar-delegated-to = delegiert an { $delegate }
calendar-state-delegated = delegiert
calendar-replied-delegated = { $delegate ->
    [none] { $name } lässt sich vertreten
   *[other] { $name } lässt sich von { $delegate } vertreten
}
calendar-answer-unsent = Ihre Antwort konnte nicht gesendet werden.
calendar-look-cancelled = abgesagt
calendar-look-declined = abgelehnt
calendar-look-delegated = delegiert
calendar-look-tentative = vielleicht
calendar-look-needs-action = nicht beantwortet
calendar-other-answers = Weitere Antworten
calendar-with-comment = Mit Kommentar antworten
calendar-comment = Kommentar
calendar-send = Senden
calendar-delegate = Delegieren
calendar-delegate-to = Wer Sie vertritt
calendar-delegate-help = Diese Person erhält die Einladung, und der Organisator wird informiert.
calendar-invited-already = { $guest } nimmt bereits teil.
calendar-propose = Andere Zeit vorschlagen
calendar-same-time = Das ist die bisherige Zeit des Termins. Wählen Sie eine andere.
calendar-proposal-sent = Ihr Vorschlag wurde an den Organisator gesendet.
calendar-proposal-accept = Vorschlag annehmen
calendar-proposal-decline = Vorschlag ablehnen
calendar-proposal-declined = { $guest } wurde informiert, dass die Zeit bleibt.
calendar-invite-as = Einladen als
calendar-private = Privat
calendar-private-help = Personen, für die der Kalender freigegeben ist, sehen nur die Zeit.
calendar-private-stays = Nur der Inhaber eines Kalenders kann darin private Termine speichern.
calendar-meeting-stays = Ein Termin mit Teilnehmern lässt sich nicht in den Kalender einer anderen Person verschieben.
calendar-own-looks = Name und Farbe ändern sich nur für Sie.
calendar-you = Sie
calendar-availability = Verfügbarkeit
calendar-availability-free = Frei
calendar-availability-tentative = Möglicher Konflikt
calendar-availability-busy = Konflikt
calendar-availability-unknown = Unbekannt
calendar-busy-at = Beschäftigt: { $times }
calendar-colleagues = Zeiten der Kollegen
calendar-colleague = Kollege
calendar-colleague-add = Verfügbarkeit eines Kollegen anzeigen
calendar-colleague-unseen = In dieser Ansicht nicht sichtbar
calendar-colleague-busy = { $email } (beschäftigt)
calendar-colleague-tentative = { $email } (vielleicht beschäftigt)
error-calendar-no-colleague = Die Verfügbarkeit dieser Adresse ist unbekannt. Nur die Ihrer Kollegen kann angezeigt werden.
calendar-subscriptions = Abonnements
calendar-subscribe-title = Kalender abonnieren
calendar-subscribe = Abonnieren
calendar-url = Adresse des Kalenders
calendar-url-help = Der Server ruft den Kalender regelmäßig ab. Er erscheint schreibgeschützt auf allen Ihren Geräten.
calendar-bad-url = Geben Sie eine Adresse ein, die mit https:// oder webcal:// beginnt.
calendar-last-refresh = Letzter Abruf
calendar-refreshed = Abgerufen: { $when }
calendar-refresh-unreachable = Der letzte Abruf ist fehlgeschlagen: Der Kalender war nicht erreichbar.
calendar-refresh-not-a-calendar = Der letzte Abruf ist fehlgeschlagen: Die Adresse liefert keinen Kalender mehr.
calendar-refresh-too-large = Der letzte Abruf ist fehlgeschlagen: Der Kalender ist zu groß.
calendar-refresh-over-quota = Der letzte Abruf ist fehlgeschlagen: Ihr Speicher ist voll.
tasks-search = Aufgaben suchen
tasks-new = Neue Aufgabe
tasks-edit = Aufgabe bearbeiten
tasks-empty = Nichts zu tun
tasks-more = Mehr anzeigen
tasks-due-day = Fällig am
tasks-due-time = Fällig um
tasks-is-done = Erledigt: { $title }
tasks-repeats = Wiederholt sich
tasks-repeats-help = Diese Aufgabe wiederholt sich. Wenn Sie sie erledigen, erscheint die nächste Wiederholung. Wenn Sie sie löschen, werden alle gelöscht.
tasks-group-overdue = Überfällig
tasks-group-today = Heute
tasks-group-later = Später
tasks-group-undated = Ohne Datum
tasks-group-done = Erledigt ({ $count })
tasks-completed = Die Aufgabe ist erledigt.
tasks-advanced = Erledigt. Die Aufgabe zeigt jetzt ihr nächstes Datum.
tasks-reopened = Die Aufgabe ist wieder offen.
tasks-delete-title = Aufgabe löschen
tasks-deleted = Die Aufgabe wurde gelöscht.
error-tasks-no-next = Der Server konnte das nächste Datum dieser Aufgabe nicht ermitteln. Erledigen Sie sie in dem Programm, das sie erstellt hat.
calendar-state-room = Raum
calendar-room = Raum
calendar-room-none = Kein Raum
calendar-room-booked = { $room } ist gebucht.
calendar-room-taken = { $room } hat abgelehnt. Wählen Sie einen anderen Raum oder eine andere Zeit.
calendar-room-partly = { $count ->
    [one] { $room } hat einen Termin der Serie abgelehnt und ist für die übrigen gebucht.
   *[other] { $room } hat { $count } Termine der Serie abgelehnt und ist für die übrigen gebucht.
}
calendar-room-silent = { $room } hat noch nicht geantwortet und ist vielleicht nicht gebucht.
calendar-more = { $count ->
    [one] +{ $count } weiterer
   *[other] +{ $count } weitere
}
