own-switch-on = Inschakelen
own-switch-off = Uitschakelen
own-switched-on = Ingeschakeld: { $name }.
own-switched-off = Uitgeschakeld: { $name }.
own-forbidden = Alleen uw beheerder kan dit in- of uitschakelen.
own-irreversible = Dit kan niet ongedaan worden gemaakt.
own-restorable = Zolang de server verwijderde e-mail bewaart, kan de eigenaar die terughalen of wissen onder ‘E-mail herstellen’.
own-delete-title = { $name } verwijderen?
own-preview = Voorbeeld
own-every-message = Elk bericht
own-no-subject = (geen onderwerp)
own-folder = Map
own-folder-inbox = Postvak IN
own-folder-drafts = Concepten
own-folder-sent = Verzonden
own-folder-archive = Archief
own-folder-junk = Ongewenst
own-folder-trash = Prullenbak
own-folder-snoozed = Uitgesteld
own-folder-templates = Sjablonen
own-folder-files = Bijlagen van automatische antwoorden
own-home-help = De mailbox in één oogopslag, en wat er met binnenkomende e-mail gebeurt.
own-no-mailbox = Dit account beheert de server en heeft geen mailbox.
own-address-main = Hoofdadres
own-services = Diensten
own-services-help = Een dienst die uit staat, behoudt de instellingen.
own-service-mailbox = Mailbox
own-service-mailbox-help = Bewaart e-mail hier. Zonder mailbox wordt e-mail alleen doorgestuurd.
own-service-mailbox-link = Opslag bekijken
own-service-forward = Doorsturen en kopieën
own-service-forward-link = Doorsturen instellen
own-service-forward-off = De doorstuurdienst staat uit, dus er wordt niets doorgestuurd of gekopieerd.
own-service-group = Groep
own-service-group-link = Leden kiezen
own-service-auto_reply = Automatische antwoorden
own-service-auto_reply-link = Antwoord schrijven
own-service-auto_reply-off = De dienst voor automatische antwoorden staat uit, dus er wordt geen antwoord verzonden.
own-service-filter = Spamfilter
own-service-filter-help = Houdt ongewenste e-mail uit Postvak IN.
own-service-filter-link = Filter aanpassen
own-service-antivirus = Virusscan
own-service-antivirus-help = Controleert bijlagen op virussen.
own-service-antivirus-link = Instellingen bekijken
own-mailbox-off = De mailbox uitschakelen?
own-mailbox-off-help = Nieuwe e-mail gaat dan alleen nog naar { $to }. Mail-apps kunnen deze mailbox niet meer openen.
own-mailbox-off-nowhere = Zonder mailbox zou de e-mail nergens heen kunnen. Stuur die eerst door naar een ander adres.
own-mailbox-off-mail = De mailbox bevat { $count ->
    [one] { $count } bericht
   *[other] { $count } berichten
} ({ $size })
own-mailbox-off-keep = De e-mail bewaren
own-mailbox-off-keep-help = Die is er nog als de mailbox weer wordt ingeschakeld.
own-mailbox-off-delete = De e-mail verwijderen
own-permissions = Wat de gebruiker mag
own-permissions-help = De beheerder van het domein bepaalt dit.
own-may-password = Het wachtwoord wijzigen
own-may-forward = Naar externe adressen doorsturen
own-may-services = Diensten in- en uitschakelen
own-may-filter = Het spamfilter wijzigen
own-up-to = Hooguit { $count }
own-forwarding-help = Stuur de e-mail die hier binnenkomt door naar andere adressen.
own-forward = Alle e-mail doorsturen
own-forward-help = Om uw e-mail op een ander adres te lezen.
own-forward-enabled = Nieuwe e-mail doorsturen
own-forward-enabled-help = Zolang dit uit staat, blijven de adressen bewaard voor later.
own-forward-to = Doorsturen naar
own-forward-to-missing = Vul minstens één adres in, of schakel dit uit.
own-forward-no-copy = Nieuwe e-mail verschijnt niet in deze mailbox. Controleer de adressen goed.
own-forward-inside-only = Uw beheerder staat doorsturen naar externe adressen niet toe.
own-dead-destinations = Er gaat geen e-mail naar { $names }. De bestemming is verwijderd of neemt geen e-mail aan. Haal die uit uw doorsturingen en regels.
own-paused = Doorsturen naar buiten is gepauzeerd
own-paused-help = Het account is op { $date } uitgeschakeld of teruggenomen. Deze bestemmingen krijgen geen e-mail; die blijft in de mailbox.
own-paused-ask = Verwijder de bestemmingen die u niet kent, en vraag een beheerder de andere te bevestigen.
own-paused-computed = Adressen die een Sieve-script berekent
own-paused-confirm = Bevestigen
own-paused-confirm-one = { $address } bevestigen
own-paused-confirm-all = Alle bevestigen
own-paused-confirm-title = E-mail weer doorsturen?
own-paused-confirm-body = Nieuwe e-mail van dit account gaat naar: { $list }.
own-paused-confirmed = Het doorsturen is hervat.
error-not-paused = Deze bestemming is niet meer gepauzeerd, of kan alleen samen met alle andere worden bevestigd.
own-forward-save = Doorsturing opslaan
own-list-help = Typ of plak adressen, gescheiden door spaties of komma’s.
own-keep-copy = Een kopie in deze mailbox bewaren
own-keep-copy-help = Kopieën tellen mee voor de opslag. Als de mailbox vol is, wordt e-mail nog doorgestuurd, maar de kopieën wachten een beperkte tijd en vervallen dan.
own-keep-copy-off = De mailbox is uitgeschakeld en bewaart dus niets.
own-copies = Kopieën (Bcc)
own-copies-help = Anderen krijgen een kopie van wat één adres ontvangt. Afzenders zien dit niet, en spam wordt nooit gekopieerd.
own-copies-to = E-mail voor { $address } kopiëren naar
own-copies-save = Kopieën opslaan
own-group-help = Voor een adres dat een team deelt: elk lid ontvangt elk bericht.
own-group-enabled = E-mail aan de leden doorgeven
own-group-members = Leden
own-group-keep-copy = De e-mail van de groep ook hier bewaren
own-group-save = Groep opslaan
own-replies-help = Antwoord mensen automatisch. Mailinglijsten, spam en andere automatische e-mail krijgen nooit een antwoord.
own-vacation = Afwezigheid
own-vacation-help = Laat weten dat u afwezig bent. U ontvangt de e-mail nog gewoon.
own-vacation-enabled = Afwezigheidsbericht verzenden
own-vacation-example = Ik ben tot maandag afwezig en antwoord zodra ik terug ben.
own-reply-enabled = Dit antwoord verzenden
own-reply-enabled-help = Zolang dit uit staat, blijft de tekst bewaard voor later.
own-reply-first = Eerste dag
own-reply-first-help = Laat leeg om nu te beginnen.
own-reply-last = Laatste dag
own-reply-last-help = Tot middernacht ({ $zone }). Laat leeg als er geen einde is.
own-reply-past = Deze dag is voorbij. Kies een latere, of maak het veld leeg.
own-reply-subject-help = Indien leeg, herhaalt het antwoord het onderwerp van de afzender na ‘Auto:’.
own-reply-text = Bericht
own-reply-more = Meer opties
own-reply-new = Nieuw antwoord
own-reply-name-help = Alleen u ziet de naam.
own-reply-name-taken = Een ander antwoord heeft deze naam al. Kies een andere.
own-reply-html = Het bericht is in HTML geschreven
own-reply-files-none = Wilt u een bestand bijvoegen, upload het dan eerst onder Bijlagen op deze pagina.
own-reply-words = Alleen als onderwerp of tekst dit bevat
own-reply-words-help = Eén woord of woordgroep per regel; één treffer is genoeg. Laat leeg om elk bericht te beantwoorden.
own-reply-to = Reacties gaan naar
own-reply-to-help = Het adres waarheen mensen schrijven als ze op dit antwoord reageren.
own-reply-forward = Intussen doorsturen naar
own-reply-forward-help = Dit adres krijgt de e-mail ook, zolang het antwoord actief is.
own-reply-limits = Limieten per afzender
own-reply-limits-help = Zo krijgt iemand die vaak schrijft niet elke keer het antwoord.
own-reply-per-day = Antwoorden per dag
own-reply-interval = Minuten tussen antwoorden
own-reply-tracked = Te onthouden afzenders
own-reply-preview = Wat mensen ontvangen
own-reply-preview-html = Dit is de tekst zonder opmaak. Mail-apps tonen de opgemaakte versie.
own-reply-active = Nu actief
own-reply-planned = Vanaf { $date }
own-reply-ended = Afgelopen
own-reply-answers = Beantwoordt
own-others = Andere antwoorden
own-others-help = Elk kan eigen datums, trefwoorden en bijlagen hebben.
own-others-none = Geen andere antwoorden
own-others-none-help = Voeg er een toe, bijvoorbeeld om op verzoek een prijslijst te sturen.
own-files = Bijlagen
own-files-help = Bestanden die antwoorden kunnen bijvoegen, elk hooguit 10 MB. Een nieuw bestand vervangt er een met dezelfde naam.
own-file-add = Bestand toevoegen
own-file-upload = Uploaden
own-file-in-use = { $count ->
    [one] { $count } antwoord heeft
   *[other] { $count } antwoorden hebben
} dit bestand als bijlage.
own-rules-help = Sorteer e-mail bij binnenkomst, voor al uw apparaten tegelijk.
own-rules-order = Regels worden van boven naar beneden op elk nieuw bericht toegepast, behalve op spam.
own-rules-none = Nog geen regels
own-rules-none-help = Een regel kan nieuwsbrieven naar een map verplaatsen, of e-mail van een belangrijke afzender een vlag geven.
own-rule-new = Nieuwe regel
own-rule-edit = Regel bewerken
own-rule-example = Facturen
own-rule-if = Als
own-rule-then = Dan
own-rule-up = Omhoog
own-rule-down = Omlaag
own-rule-match = Vereiste voorwaarden
own-rule-all = Aan al deze voorwaarden is voldaan
own-rule-any = Aan minstens één voorwaarde is voldaan
own-rule-no-conditions = Zonder voorwaarde geldt de regel voor elk bericht.
own-rule-run = Na het opslaan aanbieden de regel op bestaande e-mail toe te passen
own-rule-gone = Deze regel is elders gewijzigd of verwijderd. Opslaan voegt uw versie als nieuwe regel toe.
own-and = en
own-or = of
own-condition-add = Voorwaarde toevoegen
own-condition-remove = Voorwaarde { $number } verwijderen
own-condition-field = Voorwaarde { $number }: deel van het bericht
own-condition-header = Voorwaarde { $number }: naam van de kopregel
own-condition-comparison = Voorwaarde { $number }: vergelijking
own-condition-value = Voorwaarde { $number }: waarde
own-field-sender = Afzender
own-field-recipient = Ontvanger
own-field-subject = Onderwerp
own-field-text = Tekst
own-field-header = Andere kopregel
own-field-size = Grootte
own-compare-contains = bevat
own-compare-not-contains = bevat niet
own-compare-is = is
own-compare-is-not = is niet
own-compare-starts-with = begint met
own-compare-ends-with = eindigt op
own-compare-over = is meer dan
own-compare-under = is minder dan
own-action-place = Waar het bericht heen gaat
own-action-stay = In Postvak IN laten
own-action-new = Naar een nieuwe map verplaatsen…
own-action-new-name = Naam van de nieuwe map
own-action-discard = Weggooien
own-action-discard-help = Weggegooide e-mail is definitief weg, en de afzender hoort dat niet. Verplaatsen naar de Prullenbak is veiliger.
own-action-read = Als gelezen markeren
own-action-flag = Vlag plaatsen
own-action-labels = Labels toevoegen
own-action-labels-help = Losse woorden zonder accenten. De webmail toont alleen de labels uit de eigen instellingen. Schrijf het label ‘Te doen’ als te_doen.
own-action-forward = Een kopie doorsturen naar
own-action-stop = De regels hieronder overslaan
own-action-stop-help = Anders kan een latere regel een tweede kopie in een andere map zetten.
own-does-move = Verplaatsen naar { $folder }
own-does-label = Labelen als { $labels }
own-does-forward = Doorsturen naar { $to }
own-run = Op bestaande e-mail toepassen
own-run-title = Bestaande e-mail die aan ‘{ $name }’ voldoet
own-run-found = { $matched ->
    [one] { $matched } treffer
   *[other] { $matched } treffers
} in { $examined ->
    [one] { $examined } bericht
   *[other] { $examined } berichten
}.
own-run-more = { $count ->
    [one] { $count } ouder bericht
   *[other] { $count } oudere berichten
} doorzoeken
own-run-skipped = { $count ->
    [one] { $count } bericht kon
   *[other] { $count } berichten konden
} niet worden onderzocht.
own-preview-help = Een voorbeeld verandert niets.
own-apply = Regel toepassen
own-apply-title = De regel op heel { $folder } toepassen?
own-apply-help = Berichten die voldoen, worden verplaatst en gemarkeerd, en alleen u kunt ze terugzetten. Er wordt niets doorgestuurd, en e-mail die de regel weggooit, gaat naar de Prullenbak.
own-applying = De regel wordt toegepast: { $count ->
    [one] { $count } bericht
   *[other] { $count } berichten
} onderzocht. Sluit dit venster om te stoppen.
own-applied = De regel is op { $count ->
    [one] { $count } bericht
   *[other] { $count } berichten
} toegepast.
own-script = Script (geavanceerd)
own-script-source = Sieve-script
own-script-help = De regels worden opgeslagen als script in de taal Sieve. Voegt u iets toe wat de lijst niet kan tonen, dan werkt u hier verder.
own-script-edit = Script bewerken
own-script-conflict = Dit is het script dat nu is opgeslagen. Opnieuw opslaan vervangt het door het uwe.
own-script-previous = Vorig script
own-script-previous-help = Het is niet in gebruik. Zet het in de editor en sla op om het terug te halen.
own-script-restore = In de editor zetten
own-hand-written = Deze regels zijn met de hand geschreven
own-hand-written-help = De lijst kan het script niet tonen en overschrijft het niet. Mail-apps herschrijven het script als ze het opslaan.
own-start-over = Met een lege lijst beginnen
own-start-over-help = Het script sorteert dan geen e-mail meer. Het blijft als vorig script bewaard, zodat u het kunt terughalen.
own-rules-unused = Deze regels zijn uitgeschakeld en sorteren geen e-mail.
own-rules-displaced = Het script ‘{ $name }’ sorteert de e-mail in plaats van deze regels. Ze gelden alleen als dat script ze insluit.
own-rules-use = Deze regels gebruiken
own-scripts = Andere scripts
own-scripts-help = Mail-apps kunnen eigen scripts opslaan. Er is steeds maar één script in gebruik.
own-scripts-state = Status
own-scripts-active = In gebruik
own-scripts-inactive = Niet in gebruik
own-scripts-show = Tonen
own-scripts-delete = Het script ‘{ $name }’ verwijderen?
own-scripts-delete-help = Het blijft tot de volgende wijziging als vorig script bewaard. Een script dat het insluit, werkt misschien niet meer.
own-disposables = Wegwerpadressen
own-addresses-help = De adressen die bij dit account horen.
own-disposables-help = Geef elke winkel of website een eigen adres. De e-mail komt in deze mailbox, en als het adres spam aantrekt, schakelt u het uit.
own-disposables-none = Nog geen wegwerpadressen
own-disposables-none-help = Maak er een aan zodra een website om uw adres vraagt.
own-disposable-new = Nieuw adres
own-disposable-note = Notitie
own-disposable-note-help = Een geheugensteun: wie dit adres krijgt.
own-disposable-name-help = Laat leeg voor een willekeurig adres, dat niemand kan raden.
own-disposable-last-help = Na deze dag wordt e-mail geweigerd. Laat leeg als er geen einde is.
own-disposable-receives = Ontvangt e-mail
own-disposable-switch = { $address } ontvangt e-mail
own-disposable-expired = Verlopen
own-disposable-created = { $address } is klaar.
own-disposable-delete-help = Een beheerder kan het adres dan aan iemand anders geven. Als u het uitschakelt, blijft het voor u gereserveerd.
own-no-end = Geen einde
own-storage-help = Bekijk wat ruimte inneemt. Als de mailbox vol is, wordt nieuwe e-mail geweigerd.
own-storage-used = Gebruikte ruimte
own-storage-link = Bekijken wat ruimte inneemt
own-storage-unknown = De cijfers zijn nu niet beschikbaar.
own-storage-nearly-full = De mailbox is bijna vol. Verwijder e-mail, of vraag uw beheerder om meer ruimte.
own-storage-none = Nog geen e-mail
own-storage-none-help = Deze lijst vult zich naarmate er e-mail binnenkomt.
own-folders = Mappen
own-messages = Berichten
own-largest = Grootste berichten
own-largest-help = Als u deze in uw mail-app verwijdert, komt de meeste ruimte vrij.
own-largest-incomplete = De mailbox bevat zoveel berichten dat slechts een deel is onderzocht.
own-empty-trash = Prullenbak legen
own-empty-junk = Ongewenst legen
own-empty-help = Dit verwijdert { $count ->
    [one] { $count } bericht
   *[other] { $count } berichten
} en maakt { $size } vrij.
own-emptied = { $count ->
    [one] { $count } bericht
   *[other] { $count } berichten
} verwijderd.
own-preferences-help = Deze keuzes gelden voor het account op elk apparaat.
own-name-help = Wordt op deze pagina’s getoond, en als afzender van automatische antwoorden.
own-language-help = Voor deze pagina’s en voor de e-mail die de server u stuurt.
own-time-zone = Tijdzone
own-time-zone-help = Voor alle datums, ook die van een afwezigheid.
own-automatic = Zoals de browser
own-devices-help = De meeste mail-apps hebben alleen uw adres en wachtwoord nodig. Deze pagina toont geen wachtwoord, dus u kunt die veilig afdrukken.
own-print = Afdrukken
own-login = Uw gegevens
own-login-address = E-mailadres
own-login-username = Gebruikersnaam
own-login-username-value = Uw volledige adres, of { $username }
own-login-password = Wachtwoord
own-login-own-password = Hetzelfde als voor deze pagina’s. Het is ook nodig om te verzenden.
own-login-app-password = Een app-wachtwoord. Het is ook nodig om te verzenden.
own-needs-app-password = Dit account heeft een tweede factor, dus elke mail-app heeft een app-wachtwoord nodig in plaats van het gewone.
own-app-passwords = App-wachtwoorden
own-size-limit = Grootste bericht
own-size-limit-value = { $size }. Bijlagen worden bij verzending ongeveer een derde groter.
own-servers = Servers
own-servers-help = Kies IMAP als uw app erom vraagt: dat toont op alle apparaten dezelfde e-mail. POP3 kan e-mail van de server halen, zodat andere apparaten en de webmail die niet meer zien.
own-server-use = Doel
own-server-host = Servernaam
own-server-port = Poort
own-server-encryption = Versleuteling
own-protocol-imap = Ontvangen (IMAP, aanbevolen)
own-protocol-pop3 = Ontvangen (POP3)
own-protocol-smtp = Verzenden (SMTP)
own-dav = Contacten en agenda’s
own-dav-help = Voeg een CardDAV- of CalDAV-account toe met dezelfde inloggegevens. Gebruik op Android een app zoals DAVx⁵.
own-dav-url = Serveradres
own-apple-profile = Apple-profiel downloaden
own-app-apple = Apple Mail (iPhone, iPad, Mac)
own-app-apple-1 = Open deze pagina in Safari op het apparaat en download het profiel.
own-app-apple-2 = Open de instellingen van het apparaat en kies het gedownloade profiel. Open op een Mac eerst het bestand.
own-app-apple-3 = Kies Installeer en vul het wachtwoord in. Het profiel is niet ondertekend; het apparaat meldt dat.
own-app-apple-manual-1 = Voeg in de instellingen van Mail een account van het type Anders toe.
own-app-apple-manual-2 = Vul { $address } en het wachtwoord in.
own-app-apple-manual-3 = Vul de bovenstaande servers in.
own-app-android = Android (Gmail-app)
own-app-android-1 = Tik op uw foto, dan op Nog een account toevoegen en dan op Anders.
own-app-android-2 = Vul { $address } in, kies Persoonlijk (IMAP) en vul het wachtwoord in.
own-app-android-3 = Vul de bovenstaande servernaam in, voor inkomende en voor uitgaande e-mail.
own-app-outlook = Outlook
own-app-outlook-1 = Kies Account toevoegen, in het menu Bestand of in de instellingen.
own-app-outlook-2 = Vul { $address } in. Kies IMAP als Outlook om een type vraagt.
own-app-outlook-3 = Vul het wachtwoord in en desgevraagd de bovenstaande servers.
own-app-thunderbird = Thunderbird
own-app-thunderbird-1 = Kies in het menu Nieuwe account en dan E-mail.
own-app-thunderbird-2 = Vul uw naam, { $address } en het wachtwoord in.
own-app-thunderbird-3 = Thunderbird vindt de servers. Laat IMAP staan en rond af.
error-nowhere-to-deliver = De e-mail zou nergens heen kunnen. Bewaar die in de mailbox, of stuur die door naar een bestaand adres.
error-rules-changed = De regels zijn intussen elders gewijzigd. Controleer ze en sla opnieuw op.
error-hand-written-script = De regels zijn nu een handgeschreven script, dat de lijst niet overschrijft.
error-unknown-script = Er is geen script met de naam ‘{ $name }’.
error-script-exists = Er bestaat al een script met de naam ‘{ $name }’.
error-script-active = Het script ‘{ $name }’ is in gebruik. Schakel het eerst uit.
error-invalid-script-name = De naam van een script moet één regel van 1 tot 128 tekens zijn.
error-script-limit = De limiet van { $max } scripts is bereikt. Verwijder er eerst een.
error-script-quota = De scripts mogen samen hooguit { $max_kib } KiB zijn. Verwijder er eerst een of kort er een in.
error-reserved-name = Deze naam is gereserveerd. Kies een andere.
error-invalid-disposable-name = Gebruik hooguit 64 letters zonder accenten, cijfers, punten, streepjes en underscores, zonder punt aan het begin of einde.
error-impersonal-name = De naam moet met uw eigen naam beginnen of eindigen, zoals { $example }. Of laat het veld leeg voor een willekeurige naam.
error-disposable-limit = { $max ->
    [0] Uw beheerder heeft voor dit account geen wegwerpadressen toegestaan.
   *[other] De limiet van { $max } wegwerpadressen is bereikt. Verwijder er een, of vraag het uw beheerder.
}
error-invalid-expiry = Kies vandaag of een latere dag.
error-invalid-period = De laatste dag mag niet vóór de eerste liggen.
error-invalid-time-zone = Kies een tijdzone zoals Europe/Amsterdam.
error-mailbox-enabled = Schakel de mailbox uit voordat u alle e-mail erin verwijdert.
error-invalid-rule = { $kind ->
    [name] Geef de regel een naam van één regel tekst.
    [value] Vul elke voorwaarde in, met één regel tekst of een grootte.
    [header] De naam van een kopregel bevat geen spaties, accenten of dubbele punten.
    [comparison] Deze vergelijking is niet beschikbaar voor dit deel van het bericht.
    [mailbox] Dit kan geen mapnaam zijn. Kies een eenvoudigere naam.
    [label] Een label is één woord, zonder accenten, haakjes of aanhalingstekens.
    [forward] Vul hooguit vijf volledige adressen in.
    [actions] Kies minstens één actie.
   *[size] Er zijn te veel regels, voorwaarden of labels. Verwijder er enkele.
}
error-invalid-sieve = Regel { $line }, kolom { $column }: { $kind ->
    [size] het script is te lang of te diep genest.
    [open] een tekenreeks of commentaar is niet afgesloten.
    [unknown] ‘{ $token }’ is geen bekende opdracht of test.
    [arguments] de argumenten van ‘{ $token }’ zijn onjuist, of er ontbreekt een puntkomma achter.
    [require] voeg ‘{ $token }’ toe aan de opdracht require.
    [extension] de extensie ‘{ $token }’ wordt niet ondersteund.
    [value] ‘{ $token }’ is hier ongeldig.
   *[syntax] de syntaxis is onjuist.
} ({ $reason })
own-protocol-off = { $name }: door een beheerder uitgeschakeld.
own-protocol-not-in-plan = { $name }: niet inbegrepen in het pakket.
own-arriving-help = E-mail aan deze adressen komt hier aan.
own-arriving-alias = Alias
own-arriving-group = Groep
own-arriving-catch-all = Elk onbekend adres
own-arriving-sends = Kan verzenden
own-arriving-receives = Ontvangt alleen
own-arriving-domains = Dezelfde namen werken ook bij { $domains }.
own-arriving-more = Er kunnen nog meer aliassen of groepen hierheen leiden.
own-now-forward-none = Niet doorgestuurd
own-now-forward = Doorgestuurd naar { $to }; hier blijft geen kopie
own-now-forward-copy = Doorgestuurd naar { $to }; hier blijft een kopie
own-now-redirects = Regels of automatische antwoorden kunnen e-mail doorsturen naar { $to }
own-now-copies = Kopieën gaan naar { $to }
own-now-group-none = Geen groep
own-now-group = { $count ->
    [one] Doorgegeven aan één lid
   *[other] Doorgegeven aan { $count } leden
}
own-now-reply-none = Geen automatisch antwoord
own-now-reply = Antwoordt automatisch
own-now-away = Afwezig
own-now-away-until = Afwezig tot { $date }
own-now-reply-from = Antwoorden beginnen op { $date }
own-now-service-off = De dienst staat uit.
error-member-destination = Alleen een beheerder kan regels of automatische antwoorden opslaan die de e-mail van het team, of antwoorden daarop, naar een ander adres sturen.
