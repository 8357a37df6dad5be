## Sessions and history

sessions-title = Sitzungen
sessions-search = Konto, IP-Adresse oder Protokoll
sessions-program = Browser oder Protokoll
sessions-client = IP-Adresse
sessions-start = Angemeldet
sessions-active = Zuletzt aktiv
sessions-now = Jetzt
sessions-current = Dieser Browser
sessions-via = von { $from } zu { $to } gewechselt
sessions-browser-on = { $browser } unter { $system }
sessions-end = Beenden
sessions-end-others = Alle anderen Sitzungen beenden
sessions-end-all = Alle Sitzungen beenden
sessions-end-title = { $count ->
    [one] Diese Sitzung beenden?
   *[other] { $count } Sitzungen beenden?
}
sessions-end-body = Ein Browser muss sich neu anmelden. Eine E-Mail-App verbindet sich von selbst wieder, solange ihr Passwort gültig ist.
sessions-ended = { $count ->
    [one] { $count } Sitzung beendet.
   *[other] { $count } Sitzungen beendet.
}
sessions-missing = { $count ->
    [one] { $count } Knoten hat nicht geantwortet. E-Mail-Apps können noch mit ihm verbunden sein.
   *[other] { $count } Knoten haben nicht geantwortet. E-Mail-Apps können noch mit ihnen verbunden sein.
}
sessions-single = Nur einen Browser gleichzeitig zulassen
sessions-single-help = Eine Anmeldung beendet die Sitzung in jedem anderen Browser. E-Mail-Apps bleiben verbunden.
sessions-empty = Niemand ist angemeldet
sessions-empty-help = Browser und E-Mail-Apps erscheinen hier, solange sie verbunden sind.
sign-ins-title = Anmeldeverlauf
sign-ins-help = Gleiche Versuche eines Tages stehen in einer Zeile. Wiederholungen werden mit bis zu einer halben Stunde Verzögerung gezählt.
sign-ins-result = Ergebnis
sign-ins-count = Anzahl
sign-ins-since = Seit { $date }
sign-ins-empty = Noch keine Anmeldung
sign-ins-empty-help = Hier erscheint jeder Versuch eines Browsers oder einer E-Mail-App.
sign-ins-protocol-web = Browser
sign-ins-protocol-http = API mit Passwort
sign-ins-protocol-token = API mit Token
sign-ins-protocol-imap = IMAP
sign-ins-protocol-jmap = JMAP
sign-ins-protocol-dav = CardDAV, CalDAV
sign-ins-protocol-pop3 = POP3
sign-ins-protocol-managesieve = ManageSieve (Regeln)
sign-ins-protocol-smtp = SMTP (Senden)
sign-ins-result-success = Angemeldet
sign-ins-result-wrong-password = Falsches Passwort
sign-ins-result-wrong-code = Falscher Code
sign-ins-result-refused = Abgewiesen
sign-ins-result-blocked = Zu viele Versuche

## Linked accounts

links-title = Verknüpfte Konten
links-add = Konto verknüpfen
links-add-help = Sie können dann von diesem Konto zum anderen wechseln, aber nicht umgekehrt.
links-password = Passwort des anderen Kontos
links-link = Verknüpfen
links-direction = Zugriff
links-outgoing = Lässt sich von hier öffnen
links-incoming = Kann dieses Konto öffnen
links-unusable = Nicht nutzbar: deaktiviert oder Rolle geändert
links-since = Verknüpft
links-switch = Dorthin wechseln
links-unlink = Trennen
links-unlink-title = Verknüpfung mit { $name } trennen?
links-unlink-body = Sitzungen, die die Verknüpfung nutzen, enden. Um das Konto wieder zu verknüpfen, brauchen Sie sein Passwort.
links-unlinked = Getrennt.
links-empty = Keine verknüpften Konten
links-empty-help = Verknüpfen Sie ein anderes Konto dieses Servers, um es über das Benutzermenü zu erreichen.
links-indirect = Um ein Konto zu verknüpfen, melden Sie sich mit dem eigenen Passwort dieses Kontos an.
links-shared-title = Gemeinsame Anmeldung
links-shared-help = Ein eigener Name mit eigenem Passwort; danach wählen Sie eines Ihrer Konten. Zweite Faktoren gelten weiterhin. Wenn Sie das Passwort dieses Kontos ändern, wird sie entfernt.
links-shared-name = Anmelden als
links-shared-set = Gemeinsame Anmeldung einrichten
links-shared-change = Passwort ändern
links-shared-current = Aktuelles Passwort dieses Kontos
links-shared-password = Passwort der gemeinsamen Anmeldung
links-shared-again = Passwort wiederholen
links-shared-differs = Die Passwörter stimmen nicht überein.
links-shared-remove-title = Gemeinsame Anmeldung entfernen?
links-shared-remove-body = Das Passwort wird ungültig, und die zugehörigen Sitzungen enden. Die Verknüpfungen bleiben.

## API tokens

tokens-rights = Ein Token hat nie mehr Rechte, als sein Ersteller gerade hat, und kann weder Passwörter noch Rollen ändern.
tokens-rights-owner = Mit einem Token kann eine JMAP-App Ihre E-Mails ohne Ihr Passwort lesen und senden. Weiteren Zugriff gibt es nicht.
tokens-create = Token erstellen
tokens-created = Token erstellt
tokens-secret = Token
tokens-usage = Senden Sie es mit jeder Anfrage, zum Beispiel:
tokens-name-help = Wofür es gedacht ist, etwa „Abrechnungssystem“.
tokens-account = Handelt als
tokens-created-at = Erstellt
tokens-expires = Läuft ab
tokens-expired = Abgelaufen
tokens-days = In { $count } Tagen
tokens-scope = Umfang
tokens-reach-all = Alle Bereiche außer Abrechnung, Postfächern, Beweissicherung, Journalen, JMAP und DAV
tokens-reach-some = Nur bestimmte Bereiche
tokens-areas = Bereiche
tokens-read-only = Nur lesen
tokens-read-only-help = Das Token kann nichts ändern.
tokens-domain = Nur diese Domain
tokens-domain-help = Einschließlich ihrer Subdomains. Für alle Ihre Domains leer lassen.
tokens-domain-gone = Gelöschte Domain
tokens-area-accounts = Konten
tokens-area-aliases = Aliasse
tokens-area-domains = Domains
tokens-area-filter = Spamfilter
tokens-area-logs = Protokolle und Statistik
tokens-area-mail = Postfächer
tokens-area-jmap = Eigene E-Mails (JMAP)
tokens-area-dav = Eigene Kontakte und Kalender (DAV)
tokens-area-tickets = Support-Tickets
tokens-area-queue = Ausgehende E-Mails
tokens-area-billing = Abrechnung: Kunden, Domains, Einladungen, Passwörter und Anmeldelinks
tokens-area-legal-hold = Beweissicherung und gesicherte E-Mails
tokens-area-journal = Journale
tokens-area-cluster = Cluster
tokens-area-metrics = Metriken
tokens-revoke = Widerrufen
tokens-revoke-title = { $count ->
    [one] Dieses Token widerrufen?
   *[other] { $count } Tokens widerrufen?
}
tokens-revoke-body = Alles, was { $names } verwendet, verliert sofort den Zugriff, und damit erstellte Einladungen und Anmeldelinks verfallen. Das lässt sich nicht rückgängig machen.
tokens-revoked = Widerrufen.
issued-title = Zu prüfende Passwörter
issued-help = Die Passwörter dieser Konten wurden mit dem widerrufenen Zugang festgelegt. Wenn ein Angreifer diesen Zugang hatte, holen Sie diese Konten zurück.
issued-account = Konto
issued-time = Passwort festgelegt
issued-way = Wie
issued-directly = Direkt festgelegt
issued-by-invitation = Über eine Einladung gewählt
issued-state = Status
issued-valid = Noch gültig
issued-replaced = Von jemandem geändert, der es kannte
issued-more = Es werden nicht alle Passwörter angezeigt. Siehe Audit-Protokoll.
tokens-empty = Keine Tokens
tokens-empty-help = Erstellen Sie eines pro Skript, mit nicht mehr Rechten als nötig.
