past-help = Haal verwijderde e-mail, contacten en afspraken terug, of bekijk uw mailbox zoals die eerder was. Alleen u kunt dit zien.
past-help-team = Haal verwijderde e-mail terug, of bekijk de mailbox zoals die op een eerder moment was. Alle leden van het team kunnen dit zien.
past-off = Deze server bewaart geen verwijderde e-mail.
past-deleted = Verwijderde e-mail
past-deleted-none = Geen verwijderde e-mail
past-deleted-none-help = E-mail verschijnt hier zodra die in geen enkele map meer staat, ook niet in de Prullenbak.
past-evicted = Een deel van de e-mail die tot { $time } is verwijderd, is weg, omdat er maar { $size } kan worden bewaard.
past-moment = Eerdere mailbox
past-moment-none = Geen e-mail op dat tijdstip
past-moment-none-help = Kies een ander tijdstip.
past-time = Datum en tijd
past-time-help = U kunt teruggaan tot { $since }.
past-range = Kies een tijdstip na { $since } dat niet in de toekomst ligt.
past-show = Mailbox tonen
past-as-of = Uw mailbox op { $time }
past-before = De mailbox van vlak daarvoor tonen
past-search = Afzenders en onderwerpen zoeken
past-folder-gone = { $name } (verwijderd)
past-drafts-hide = Verborgen
past-drafts-show = Getoond
past-flags = Markeringen
past-flag-unread = Ongelezen
past-flag-flagged = Met vlag
past-flag-answered = Beantwoord
past-flag-draft = Concept
past-now = Nu
past-state-present = Nog aanwezig
past-state-moved = Verplaatst
past-state-trashed = Weggegooid
past-state-deleted = Verwijderd
past-attachments = Bijlagen
past-text-only = Alleen het begin van de tekst wordt getoond. Herstel het bericht om alles te zien.
past-restore = Herstellen
past-restore-all = Alles herstellen
past-restore-folder = Deze map herstellen
past-restore-title = { $count ->
    [one] { $count } bericht herstellen
   *[other] { $count } berichten herstellen
}
past-restore-help = Er wordt niets verwijderd, en geen map krijgt een bericht twee keer. Herstelde e-mail telt mee voor uw opslag.
past-place = Waarheen
past-place-original = De oorspronkelijke mappen
past-place-new = Een aparte map
past-into = Naam van de map
past-into-default = Hersteld
past-moved = Ook berichten terugkopiëren die naar een andere map zijn verplaatst
past-reset = Ook de markeringen terugzetten van berichten die er nog zijn
past-restored = { $count ->
    [0] Er ontbrak niets.
    [one] { $count } bericht is hersteld.
   *[other] { $count } berichten zijn hersteld.
}
past-erase = Definitief wissen
past-erase-title = { $count ->
    [one] Dit bericht definitief wissen?
   *[other] { $count } berichten definitief wissen?
}
past-erased = { $count ->
    [one] { $count } bericht is gewist.
   *[other] { $count } berichten zijn gewist.
}
past-kept = Wat wordt bewaard
past-kept-help = Verwijderde e-mail wordt { $time } bewaard en telt niet mee voor uw opslag. { $count ->
    [0] Er wordt nu niets bewaard.
    [one] Er wordt nu { $count } bericht ({ $size }) bewaard.
   *[other] Er worden nu { $count } berichten ({ $size }) bewaard.
}
past-erase-all = Geschiedenis wissen
past-erase-all-title = De geschiedenis wissen?
past-erase-all-body = Alle verwijderde e-mail ({ $size }) en alle eerdere versies van uw mailbox, contacten en afspraken gaan verloren. De e-mail in uw mappen blijft staan. Dit kan niet ongedaan worden gemaakt.
past-erased-all = De geschiedenis is gewist.
past-documents = Contacten en afspraken
past-documents-none = Geen eerdere contacten of afspraken
past-documents-none-help = De eerdere versie verschijnt hier als een contact of afspraak wordt gewijzigd of verwijderd.
past-documents-help = Herstellen vervangt de huidige versie, die dan in deze lijst verschijnt. Een kopie gaat naar het adresboek of de agenda ‘Hersteld’. Deelnemers krijgen geen e-mail.
past-documents-search = Namen en titels zoeken
past-documents-kind = Soort
past-documents-contact = Contact
past-documents-event = Afspraak
past-documents-until = Gewijzigd of verwijderd
past-documents-copy = Kopie herstellen
past-documents-restored = { $count ->
    [0] Er ontbrak niets.
    [one] { $count } item is hersteld.
   *[other] { $count } items zijn hersteld.
}
