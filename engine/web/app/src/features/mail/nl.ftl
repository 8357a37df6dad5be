wm-folders = Mappen
wm-folder = Map
wm-folder-inbox = Postvak IN
wm-folder-snoozed = Uitgesteld
wm-folder-templates = Sjablonen
wm-folder-drafts = Concepten
wm-folder-sent = Verzonden
wm-folder-archive = Archief
wm-folder-junk = Ongewenst
wm-folder-trash = Prullenbak
wm-compose = Nieuw bericht
wm-new-folder = Nieuwe map
wm-new-subfolder = Nieuwe submap
wm-rename = Hernoemen of verplaatsen
wm-parent = In de map
wm-top-level = Geen andere map
wm-folder-slash = Een naam mag geen ‘/’ bevatten. Kies hieronder een andere map om er een submap van te maken.
wm-subfolders = Mappen in { $name }
wm-hide-folder = Verbergen (afmelden)
wm-subscribe = Tonen (abonneren)
wm-show-others = Verborgen mappen ({ $count })
wm-hide-others = Alleen geabonneerde mappen
wm-share = Delen
wm-share-all = Hele mailbox delen
wm-retention = { $count ->
    [one] Berichten worden { $count } dag na aankomst in deze map verwijderd.
   *[other] Berichten worden { $count } dagen na aankomst in deze map verwijderd.
}
wm-shared-by = Gedeeld door { $address }
wm-shared-read-only = Gedeeld door { $address }, alleen om te lezen
wm-not-shared = Die mailbox wordt niet of niet meer met u gedeeld.
wm-search-incomplete = In deze resultaten ontbreekt de e-mail van { $addresses }, die niet kon worden doorzocht.
wm-mark-all-read = Alles als gelezen markeren
wm-marked-read = { $count ->
    [one] { $count } bericht als gelezen gemarkeerd.
   *[other] { $count } berichten als gelezen gemarkeerd.
}
wm-empty = Legen
wm-empty-title = { $folder } legen?
wm-delete-folder-title = De map { $folder } verwijderen?
wm-loses = { $count ->
    [0] De map bevat geen berichten.
    [one] { $count } bericht wordt verwijderd.
   *[other] { $count } berichten worden verwijderd.
}
wm-nearly-full = Uw mailbox is bijna vol. Maak ruimte voordat e-mail wordt geweigerd.
wm-full = Uw mailbox is vol en nieuwe e-mail wordt geweigerd. Maak ruimte.
wm-messages = Berichten
wm-list-changed = De lijst is gewijzigd. Selecteer de berichten opnieuw.
wm-resize-folders = Breedte van de zijbalk
wm-resize-list = Grootte van de lijst
wm-refresh = Vernieuwen
wm-sort = Sorteren op
wm-sort-receivedAt = Datum
wm-sort-from = Afzender of ontvanger
wm-sort-subject = Onderwerp
wm-sort-size = Grootte
wm-sort-up = Oplopend
wm-sort-down = Aflopend
wm-me = ik
wm-to-names = Aan { $names }
wm-no-recipient = Geen ontvanger
wm-no-sender = Geen afzender
wm-unread = Ongelezen
wm-flagged = Met vlag
wm-answered = Beantwoord
wm-forwarded = Doorgestuurd
wm-draft = Concept
wm-draft-by = Concept van { $name }
wm-sent-by = Verzonden door { $name }
wm-answer-sent-by = Antwoord verzonden door { $name }
wm-writing = { $count ->
    [one] { $name } schrijft een antwoord
   *[other] { $name } schrijven een antwoord
}
wm-somebody = Iemand
wm-team-settings = Teaminstellingen
wm-filter = Lijst filteren
wm-filter-empty = Geen bericht voldoet aan dit filter
wm-show-all = Alle berichten
wm-show-unread = Alleen ongelezen
wm-show-flagged = Alleen met vlag
wm-show-files = Alleen met bijlagen
wm-found-in-file = Gevonden in een bijlage
wm-has-attachment = Met bijlage
wm-folder-empty = Geen berichten
wm-folder-empty-help = Sleep berichten naar deze map, of verplaats ze hierheen.
wm-inbox-empty-help = Nieuwe e-mail verschijnt hier zodra die binnenkomt.
wm-choose = Kies een bericht om het te lezen
wm-choose-help = Druk op ? voor de sneltoetsen.
wm-search = E-mail zoeken
wm-search-end = Zoeken beëindigen
wm-search-form = Uitgebreid zoeken
wm-results = Zoekresultaten
wm-words = Woorden
wm-words-help = Zet een woordgroep tussen aanhalingstekens. Een minteken voor een woord sluit het uit, en OR vindt een van twee woorden.
wm-everywhere = Alle mappen
wm-after = Op of na
wm-before = Vóór
wm-larger = Groter dan
wm-file-name = Naam van een bijlage
wm-search-save = Zoekopdracht opslaan
wm-search-edit = Opgeslagen zoekopdracht bewerken
wm-search-terms = Zoektermen
wm-search-name-taken = Een andere opgeslagen zoekopdracht heeft deze naam al.
wm-search-removed = De opgeslagen zoekopdracht is verwijderd. De berichten blijven staan.
wm-invalid = { $term } is niet begrepen
wm-no-match-help = Probeer andere woorden, of verwijder een filter.
error-search-unavailable = Deze zoekopdracht moet een bericht lezen dat tijdelijk niet beschikbaar is. Zoek op losse woorden, of probeer het later opnieuw.
wm-invalid-in = Er is geen map met deze naam.
wm-invalid-mailbox = Schrijf ‘me’, of het adres van een mailbox die met u is gedeeld.
wm-invalid-label = Er is geen label met deze naam.
wm-invalid-has = Schrijf has:attachment.
wm-invalid-is = Schrijf is:unread, is:read, is:flagged, is:answered of is:draft.
wm-invalid-before = Schrijf een datum zoals before:2026-03-31.
wm-invalid-after = Schrijf een datum zoals after:2026-03-31.
wm-invalid-age = Schrijf een aantal uren, dagen, weken, maanden of jaren, zoals newer_than:7d of older_than:1y.
wm-invalid-operator = Zet deze tekst tussen aanhalingstekens om ernaar te zoeken. De operatoren zijn { $operators }
wm-invalid-syntax = Er ontbreekt een woord of een haakje. Schrijf bijvoorbeeld from:(anna OR bob), of zet de tekst tussen aanhalingstekens.
wm-invalid-larger = Schrijf een grootte zoals larger:500k of larger:5M.
wm-invalid-smaller = Schrijf een grootte zoals smaller:500k of smaller:5M.
wm-more = Meer acties
wm-archive = Archiveren
wm-to-inbox = Naar Postvak IN
wm-move = Verplaatsen
wm-copy = Kopiëren naar een map
wm-pick-move = Verplaatsen naar
wm-pick-copy = Kopiëren naar
wm-pick-go = Naar een map
wm-pick-filter = Typ de naam van een map
wm-pick-create = De map ‘{ $name }’ aanmaken
wm-moved = { $count ->
    [one] Verplaatst naar { $folder }.
   *[other] { $count } berichten verplaatst naar { $folder }.
}
wm-copied = { $count ->
    [one] Gekopieerd naar { $folder }.
   *[other] { $count } berichten gekopieerd naar { $folder }.
}
wm-destroy = Definitief verwijderen
wm-destroy-title = { $count ->
    [one] Dit bericht definitief verwijderen?
   *[other] { $count } berichten definitief verwijderen?
}
wm-destroy-body = Zolang de server verwijderde e-mail bewaart, kunt u die terughalen of wissen onder ‘E-mail herstellen’ in uw account.
wm-destroy-shared = Dit verwijdert voor iedereen die de map gebruikt. Alleen de eigenaar of een beheerder kan verwijderde e-mail herstellen, zolang de server die bewaart.
wm-destroy-full = De Prullenbak heeft geen ruimte. Zolang de server verwijderde e-mail bewaart, kunt u die terughalen of wissen onder ‘E-mail herstellen’ in uw account.
wm-spam = Spam melden
wm-not-spam = Geen spam
wm-keep = Dit is geen spam
wm-forget = Mijn spammelding vergeten
wm-forgotten = Het filter vergeet uw melding.
wm-partly-changed = { $count ->
    [one] Slechts één van de { $total } berichten is gewijzigd.
   *[other] Slechts { $count } van de { $total } berichten zijn gewijzigd.
}
wm-mark-read = Als gelezen markeren
wm-mark-unread = Als ongelezen markeren
wm-flag = Vlag plaatsen
wm-unflag = Vlag verwijderen
wm-labels = Labels
wm-no-labels = U hebt nog geen labels. Maak ze aan in de instellingen.
wm-edit-labels = Labels bewerken
wm-snooze = Uitstellen
wm-snoozed-until = Uitstellen tot
wm-snooze-help = Het bericht komt ongelezen terug in Postvak IN, ook als deze pagina gesloten is.
wm-snooze-past = Kies een tijdstip in de toekomst.
wm-until-later = Over een paar uur
wm-until-evening = Vanavond
wm-until-tomorrow = Morgen
wm-until-weekend = Zaterdag
wm-until-week = Volgende maandag
wm-until-other = Ander tijdstip
wm-returned = Terug na uitstel: { $subject }
wm-reply = Beantwoorden
wm-reply-this = Dit bericht beantwoorden
wm-reply-all = Allen beantwoorden
wm-reply-list = Lijst beantwoorden
wm-forward = Doorsturen
wm-forward-attached = Doorsturen als bijlage
wm-edit-as-new = Als nieuw bericht bewerken
wm-continue = Verder met het concept
wm-add-contact = Afzender aan contacten toevoegen
wm-block = Afzender blokkeren
wm-blocked = Verdere e-mail van { $address } wordt als spam behandeld.
wm-block-refused = Dit adres bevat een jokerteken. Blokkeer het in de spaminstellingen.
wm-rule = Regel maken
wm-print = Afdrukken
wm-print-folded = { $count ->
    [one] Eén ingeklapt bericht van dit gesprek wordt niet afgedrukt.
   *[other] { $count } ingeklapte berichten van dit gesprek worden niet afgedrukt.
}
wm-print-loading = Dit bericht werd nog geladen toen het werd afgedrukt.
wm-open-all = Alle berichten uitklappen
wm-font-fixed = Lettertype met vaste breedte
wm-font-normal = Normaal lettertype
wm-source = Bron van het bericht
wm-reader = Leesvenster
wm-back = Terug naar de lijst
wm-gone = Dit bericht bestaat niet meer
wm-earlier = Eerdere berichten tonen ({ $count })
wm-message-actions = Acties voor dit bericht
wm-sender = Verzonden door
wm-via = via { $domain }
wm-reply-to = Antwoord aan
wm-bcc = Bcc
wm-content = Inhoud van het bericht
wm-quoted = Geciteerde tekst
wm-truncated = Alleen het begin wordt getoond. Download het bericht om alles te lezen.
wm-not-shown = Deze tekst kan niet worden getoond. Download het bericht om het te lezen.
wm-remote = Externe afbeeldingen zijn geblokkeerd.
wm-remote-always-short = Altijd
wm-remote-missing = { $count ->
    [one] Eén afbeelding kon niet worden geladen.
   *[other] { $count } afbeeldingen konden niet worden geladen.
}
wm-remote-load = Afbeeldingen laden
wm-remote-always = Altijd bij deze afzender
wm-attachments = { $count ->
    [one] { $count } bijlage
   *[other] { $count } bijlagen
}
wm-attachments-file = bijlagen
wm-unnamed = bijlage
wm-download-file = { $name } downloaden
wm-download-all = Alles downloaden
wm-more-files = nog { $count }
wm-preview-text = Inhoud van het bestand
wm-preview-cut = Alleen het begin wordt getoond. Download het bestand om alles te lezen.
wm-preview-failed = Dit bestand kan hier niet worden geopend. Download het.
wm-signed = Dit bericht heeft een digitale handtekening, die niet is gecontroleerd.
wm-encrypted = Dit bericht is versleuteld. Open het in een e-mailprogramma dat uw sleutel heeft.
wm-outlook-item = { $kind ->
    [appointment] Dit is een Outlook-afspraak. De details staan in winmail.dat.
    [task] Dit is een Outlook-taak. De details staan in winmail.dat.
    [contact] Dit is een Outlook-contact. De details staan in winmail.dat.
    [contactList] Dit is een Outlook-contactenlijst. De leden staan in winmail.dat.
    [readReceipt] Dit is een leesbevestiging van Outlook.
    [damaged] Een deel van dit Outlook-bericht kon niet worden gelezen. Het origineel is winmail.dat.
   *[other] Dit is een Outlook-item. De details staan in winmail.dat.
}
wm-report-action = { $action ->
    [failed] Niet bezorgd bij { $recipient }
    [delayed] Nog niet bezorgd bij { $recipient }
    [relayed] Doorgegeven aan de server van { $recipient }
   *[delivered] Bezorgd bij { $recipient }
}
wm-report-cause = { $cause ->
    [recipient] Het adres bestaat niet of ontvangt geen e-mail meer.
    [quota] De mailbox is vol.
    [size] Het bericht is te groot.
    [reputation] De server van de ontvanger blokkeert of beperkt e-mail van deze afzender.
    [authentication] De server van de ontvanger kon de afzender niet verifiëren.
    [tls] Er kon geen beveiligde verbinding met de server van de ontvanger worden gemaakt.
    [connection] De server van de ontvanger was niet bereikbaar.
   *[policy] Een regel op de server van de ontvanger heeft het bericht geweigerd.
}
wm-report-retries = De server blijft het proberen. U hoeft het bericht niet opnieuw te verzenden.
wm-report-text = Volledige tekst van het rapport
wm-not-parsable = Dit bestand kan niet als bericht worden gelezen. Download het.
wm-unverified-title = De afzender kon niet worden geverifieerd
wm-unverified = Het domein in het adres van de afzender heeft dit bericht niet bevestigd, dus iemand anders kan het hebben geschreven.
wm-fraud-title = Dit bericht is mogelijk oplichting
wm-fraud-brand = Het gebruikt de naam { $claimed }, maar is verzonden vanaf { $sender }, dat daar voor zover bekend niet bij hoort.
wm-fraud-colleague = { $claimed } is de naam van iemand in uw organisatie, maar dit bericht kwam van buiten ({ $sender }).
wm-fraud-domain = Het zegt van { $claimed } te komen, maar is verzonden vanaf { $sender }.
wm-fraud-forged = Het zegt van { $claimed } te komen, maar dat domein heeft het niet geautoriseerd.
wm-fraud-lookalike = Het domein van de afzender, { $sender }, lijkt op { $claimed }, maar is een ander domein.
wm-fraud-other = De afzender doet zich misschien voor als iemand anders.
wm-fraud-dismiss = Ik ken deze afzender
wm-fraud-dismiss-title = Niet meer waarschuwen voor { $address }?
wm-fraud-dismiss-body = Doe dit alleen als u het adres op een andere manier hebt gecontroleerd, en nooit omdat een bericht erom vraagt. U kunt de waarschuwing herstellen in uw spaminstellingen.
wm-fraud-dismiss-action = Niet meer waarschuwen
wm-fraud-dismissed = U wordt niet meer gewaarschuwd voor { $address }.
wm-fraud-advice = Volg de links niet, open de bestanden niet en stuur geen geld of wachtwoorden.
wm-unsubscribe = Afmelden
wm-unsubscribe-title = Afmelden voor deze lijst?
wm-unsubscribe-body = De server vraagt { $host } om uw adres te verwijderen.
wm-unsubscribe-failed = De server kon het niet voor u doen.
wm-unsubscribe-page = De lijst heeft een afmeldpagina op { $host }.
wm-unsubscribed = De lijst heeft uw afmelding aangenomen.
wm-open-page = Pagina openen
wm-in-junk = Dit bericht staat in Ongewenst.
wm-why = Waarom staat dit hier?
wm-shortcuts = Sneltoetsen
wm-keys-list = In de lijst beweegt u met de pijltjes, Home en End, opent u met Enter en selecteert u met de spatiebalk. Shift breidt de selectie uit.
wm-keys-on = Sneltoetsen van één teken gebruiken
wm-keycap-escape = Esc
wm-keycap-delete = Del
wm-key-next = Volgend bericht
wm-key-previous = Vorig bericht
wm-key-open = Openen
wm-key-open-alone = Openen zonder de lijst
wm-key-back = Terug naar de lijst
wm-key-select = Selecteren
wm-key-all = Alles selecteren
wm-key-go = Naar een map
wm-key-search = Zoeken
wm-key-refresh = Vernieuwen
wm-key-compose = Nieuw bericht
wm-key-reply = Beantwoorden
wm-key-reply-all = Allen beantwoorden
wm-key-forward = Doorsturen
wm-key-archive = Archiveren
wm-key-delete = Verwijderen
wm-key-spam = Spam of geen spam
wm-key-move = Verplaatsen
wm-key-labels = Labels
wm-key-snooze = Uitstellen
wm-key-flag = Vlag plaatsen
wm-key-read = Als gelezen markeren
wm-key-unread = Als ongelezen markeren
wm-key-undo = Ongedaan maken
wm-key-help = Deze lijst
wm-receipt-asked = { $list } vraagt om een leesbevestiging.
wm-receipt-elsewhere = Het bericht komt daar niet vandaan. Een bevestiging zou verraden dat uw adres in gebruik is.
wm-receipt-send = Bevestiging sturen
wm-receipt-decline = Negeren
wm-receipt-sent = De bevestiging is verzonden.
wm-receipt-answered = Dit verzoek is al beantwoord of genegeerd.
wm-receipt-subject = Gelezen: { $subject }
wm-receipt-text = Uw bericht aan { $address } is weergegeven. Dat betekent niet dat het is gelezen of begrepen.
wm-receipt = { $kind ->
    [displayed] { $address } heeft uw bericht geopend.
    [deleted] Uw bericht aan { $address } is verwijderd.
   *[other] Uw bericht aan { $address } is ontvangen, maar misschien niet geopend.
}
wm-no-identity = Dit account heeft geen adres om mee te verzenden.
wm-redirect = Omleiden
wm-redirect-help = Het bericht wordt ongewijzigd doorgezonden. Antwoorden gaan naar de auteur.
wm-redirect-unverified = De server kan niet instaan voor de auteur van dit bericht. Het kan vanaf { $address } worden verzonden onder de naam van de auteur. Antwoorden gaan nog steeds naar de auteur.
wm-redirect-replace = Omleiden vanaf mijn adres
wm-redirected = Omgeleid naar { $list }.
wm-redirected-by = Omgeleid door
