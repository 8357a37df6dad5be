mail-message = Bericht
filter-help-account = Kies wat er met spam gebeurt, en van wie u altijd of nooit e-mail wilt.
filter-frozen = Uw beheerder beheert deze instellingen. U kunt ze lezen, maar niet wijzigen.
filter-tab-settings = Instellingen
filter-tab-senders = Afzenders
filter-tab-decisions = Verplaatste e-mail
filter-tab-checks = Controles
filter-tab-explain = Bericht verklaren

## Settings

filter-protection = Bescherming
filter-service = Spam filteren
filter-service-help = Als dit uit staat, komt spam net als andere e-mail in Postvak IN.
filter-antivirus = Scannen op virussen
filter-antivirus-help = Besmette berichten gaan in quarantaine. Zolang spam wordt gefilterd, geldt ook de controle ‘Virussen’.
filter-learning = Wat het filter heeft geleerd
filter-learning-account = Het filter leert van de berichten die u naar of uit de map Ongewenst verplaatst.
filter-classifier-state = Status
filter-classifier-ready = Gereed
filter-classifier-plain = Alleen gereed voor platte tekst
filter-classifier-learning = Leert nog en beslist niet alleen
filter-classifier-spam = Geleerd als spam
filter-classifier-ham = Geleerd als gewenst
filter-classifier-false = Ten onrechte als spam gezien
filter-classifier-caught = Spam herkend
filter-classifier-abstained = Aan andere controles overgelaten
filter-classifier-share = { $count } van { $total } ({ $percent })
filter-classifier-untested = Nog niet gemeten: te weinig afzenders
filter-reset = Het geleerde wissen
filter-reset-title = Het geleerde vergeten?
filter-reset-account = Alle meldingen van dit account als spam of geen spam, en de gevolgen ervan voor afzenders, worden definitief vergeten. Lijsten en instellingen blijven.
filter-reset-done = Het filter begint opnieuw met leren.
filter-handling = Omgaan met spam
filter-mode = Actie bij spam
filter-mode-junk = Naar de map Ongewenst
filter-mode-quarantine = In quarantaine houden
filter-mode-tag = Markeren en bezorgen
filter-mode-delete = Verwijderen
filter-mode-junk-help = Spam gaat naar een eigen map, die elke mail-app toont.
filter-mode-quarantine-help = Spam blijft buiten de mailbox. Op de pagina Quarantaine kunt u die lezen en vrijgeven.
filter-mode-tag-help = Spam komt in Postvak IN, met een markering in het onderwerp en een waarschuwing.
filter-mode-delete-help = Spam wordt bij ontvangst verwijderd. Een bericht dat het filter verkeerd beoordeelt, gaat verloren.
filter-delete-title = Spam ongezien verwijderen?
filter-delete-body = Geen filter is perfect. Een echt bericht dat voor spam wordt aangezien, gaat definitief verloren, en de afzender hoort daar niets van.
filter-delete-action = Spam verwijderen
filter-threshold = Drempel
filter-threshold-help = Vanaf deze score is een bericht spam. Een lager getal is strenger.
filter-level = Statistisch niveau
filter-level-help = Hoe snel een gelijkenis met gemelde spam tegen een bericht telt.
filter-junk-days = Dagen in Ongewenst
filter-junk-days-help = Oudere berichten in Ongewenst worden verwijderd. Bij 0 blijven ze bewaard. Een bewaarregel van een beheerder kan voorgaan.
filter-if-empty = Indien leeg: { $value }.
filter-whole-number = Voer een geheel getal in.
filter-marking = Markering
filter-marking-help = Dit geldt overal waar de actie ‘Markeren en bezorgen’ is.
filter-tag = Markering in het onderwerp
filter-tag-text = Tekst van de markering
filter-warning = Waarschuwing boven het bericht
filter-warning-text = Tekst van de waarschuwing
filter-own-text = Eigen tekst
filter-standard-text = De tekst hieronder
filter-known-senders = Bekende afzenders
filter-challenge-unavailable = Deze worden pas verzonden als de serverbeheerder de vrijgavepagina heeft ingesteld.
filter-allow-on-release = Afzender toestaan na vrijgave
filter-allow-on-release-help = Een afzender die de CAPTCHA oplost, wordt bij de ontvanger toegestaan.
filter-digest = Dagelijks quarantaineoverzicht
filter-digest-help = Eén bericht per dag toont wat er nieuw is in de quarantaine. Is er niets nieuws, dan wordt er niets verzonden.
filter-mailbox = Volle mailboxen
filter-quota-warning = Opslagwaarschuwing
filter-quota-warning-help = De eigenaar krijgt een bericht als de mailbox zo vol is. Bij 0 wordt er niets verzonden.
error-filter-text-too-long = Deze tekst is te lang. Kort hem in tot { $max } tekens; letters met een accent tellen dubbel.
error-invalid-list-entry = ‘{ $entry }’ is geen adres, domein, patroon of netwerk.
error-no-listable-sender = Dit bericht heeft geen afzenderadres dat op een lijst kan worden gezet.

## Lists

filter-allow = Toestaan
filter-block = Blokkeren
filter-allow-title = Afzenders toestaan
filter-block-title = Afzenders blokkeren
filter-allowed = Toegestaan
filter-blocked = Geblokkeerd
filter-ignored = Toegestaan, maar genegeerd
filter-effect = Effect
filter-set-by = Ingesteld door
filter-source-own = Deze lijst
filter-read-only = Alleen-lezen
filter-entry-inherited = Deze vermelding is overgenomen en kan hier niet worden verwijderd.
filter-entry-removed = { $entry } is verwijderd.
filter-entries-senders = Afzenders
filter-entries-senders-help = Adressen of domeinen. * staat voor willekeurige tekst.
filter-bad-senders = ‘{ $entry }’ is geen afzender. Voer een adres in zoals anna@example.org, of een domein.
filter-list-account-help = E-mail van een toegestane afzender is geen spam, tenzij die vervalst is. E-mail van een afzender die u blokkeert, wordt als spam behandeld.
filter-list-senders-help = E-mail van een toegestane afzender is geen spam, tenzij die vervalst is. E-mail van een geblokkeerde afzender wordt geweigerd. Komt die via het eigen netwerk van de provider, of is alleen de getoonde afzender geblokkeerd, dan geldt die als spam. De eigen lijst van een account gaat voor.
filter-list-empty = De lijst is leeg
filter-list-senders-empty = Sta een afzender toe van wie de e-mail voor spam wordt aangezien, of blokkeer er een die steeds doorkomt.
filter-tab-warnings = Fraudewaarschuwingen
filter-no-warning = Afzenders zonder waarschuwing
filter-no-warning-help = Nieuwe e-mail van deze adressen of domeinen krijgt geen waarschuwing over de gebruikte naam, mits de afzender is geverifieerd. De controle op spam blijft. Ook afzenders die op een hoger niveau zijn vermeld, krijgen geen waarschuwing.
filter-ignore = Overgenomen toestemmingen negeren
filter-ignore-help = Afzenders die op een hoger niveau zijn toegestaan, worden dan net als alle andere gefilterd. Overgenomen blokkades blijven gelden.

## Checks

filter-checks-help = De controles lopen in deze volgorde. De meeste verhogen de score, en sommige beslissen alleen. Een wijziging geldt meteen.
filter-check = Controle
filter-check-unavailable = Niet ingesteld op deze server
filter-check-mandatory = Altijd aan
filter-score = Score
filter-score-of = De score is { $score }, en spam begint bij { $threshold }.
filter-effect-neutral = Geen effect
filter-effect-allow = Geen spam
filter-effect-deny = Spam
filter-effect-virus = Virus
filter-effect-failed = Geen resultaat
filter-verdict-ham = Het filter accepteert dit bericht.
filter-verdict-spam = Het filter ziet dit bericht als spam.
filter-verdict-virus = Het filter heeft een virus of een geblokkeerde bijlage gevonden.
check-greylist = Greylisting
check-greylist-help = Vraagt een onbekende, niet-geverifieerde afzender het iets later opnieuw te proberen.
check-allowlist = Toegestane afzenders
check-allowlist-help = Accepteert e-mail van toegestane afzenders, ongeacht de score.
check-denylist = Blokkeerlijsten
check-denylist-help = Weigert e-mail van geblokkeerde afzenders, of behandelt die als spam.
check-auto-allowlist = Bekende afzenders voortrekken
check-auto-allowlist-help = Verlaagt de score van geauthenticeerde e-mail van afzenders aan wie de ontvanger heeft geschreven, of van wie de ontvanger de e-mail leest en bewaart.
check-sender-decision = Verplaatsen naar en uit Ongewenst volgen
check-sender-decision-help = Zet de e-mail van een geverifieerde afzender waar de ontvanger diens laatste bericht heen heeft verplaatst.
check-flood = Stortvloed van nieuwe afzenders
check-flood-help = Zet de e-mail van nieuwe afzenders in Ongewenst zolang er binnen tien minuten meer dan 30 schrijven.
check-forged = Vervalste afzender
check-forged-help = Herkent niet-geverifieerde e-mail namens een domein waarvan de eigen e-mail altijd is geverifieerd.
check-complaint = Klacht over onze e-mail
check-backscatter = Bounces van vervalste e-mail
check-backscatter-help = Behandelt een bounce of automatisch antwoord als spam als het oorspronkelijke bericht niet hiervandaan kwam. Schakel dit uit als u ook via andere servers verzendt.
check-milter = Extern filter
check-antivirus = Virussen
check-antivirus-help = Plaatst een bericht in quarantaine als de virusscanner er iets in vindt.
check-attachment-hash = Geblokkeerde bijlagen
check-attachment-hash-help = Plaatst een bericht in quarantaine als het een bestand bevat dat de serverbeheerder heeft geblokkeerd.
check-spamtrap = Spamvallen
check-spamtrap-help = Wantrouwt een dag lang een server die naar een verborgen adres heeft geschreven.
check-spf-dkim = Afzenderverificatie
check-spf-dkim-help = Controleert met SPF en DKIM of het domein van de afzender het bericht heeft verzonden.
check-dmarc = Vervalste afzender
check-dmarc-help = Past het DMARC-beleid van een domein toe op e-mail die het niet heeft geauthenticeerd.
check-reputation = Reputatie
check-reputation-help = Weegt hoe lang de afzender al gewenste e-mail stuurt, en hoe vaak gebruikers erover hebben geklaagd.
check-reported-hash = Gemelde inhoud
check-reported-hash-help = Herkent de teksten, bijlagen, links en afzenders die gebruikers de afgelopen 30 dagen als spam hebben gemeld.
check-feeds = Feeds van andere providers
check-feeds-help = Herkent een tekst die gebruikers van een andere provider als spam hebben gemeld.
check-bulk = Bulkmail
check-bulk-help = Merkt op dat veel ontvangers bijna hetzelfde bericht krijgen.
check-bulk-strict = Niet-geverifieerde bulkmail
check-bulk-strict-help = Behandelt bulkmail van een niet-geverifieerde afzender als spam.
check-bayes = Statistische analyse
check-bayes-help = Vergelijkt de bewoording met de e-mail die gebruikers hebben gemeld.
check-dnsbl = Server op een zwarte lijst
check-dnsbl-help = Zoekt de verzendende server op in openbare lijsten van spambronnen.
check-uribl = Links op een zwarte lijst
check-uribl-help = Zoekt de gelinkte sites op in openbare lijsten van spamsites.
check-rdns = Server zonder naam
check-rdns-help = Merkt een verzendende server op die geen geldige reverse-DNS-naam heeft.
check-helo = Begroeting van de server
check-helo-help = Merkt een server op die zich met een verkeerde of ongeldige naam voorstelt.
check-sender-mx = Onbereikbare afzender
check-sender-mx-help = Merkt een afzender op van wie het domein geen e-mail accepteert.
check-rules = Woorden en patronen
check-rules-help = Zoekt naar formuleringen en trucs die typisch zijn voor spam.
check-phishing = Phishing
check-phishing-help = Zoekt naar afzenders die zich als een ander voordoen, misleidende links, gevaarlijke bijlagen en oplichting.
check-ocr = Tekst in afbeeldingen
check-ocr-help = Leest de afbeelding van een bericht met weinig tekst.
check-cyrillic = Cyrillisch schrift
check-cyrillic-help = Behandelt e-mail in cyrillisch schrift als spam.
check-east-asian = Oost-Aziatische schriften
check-east-asian-help = Behandelt e-mail in Chinees, Japans of Koreaans schrift als spam.
check-envelope-sender = Verdachte afzender
check-envelope-sender-help = Merkt e-mail op die geen afzender heeft, of die van de ontvanger zelf lijkt te komen.
check-malformed = Misvormd bericht
check-malformed-help = Merkt een leeg bericht of ongeldige headers op.
check-truncated = Niet-gecontroleerde inhoud
check-truncated-help = Noteert dat een deel niet kon worden gecontroleerd. De score stijgt er niet door.
check-challenge = Meldingen aan afzenders
check-challenge-help = Nodigt een geverifieerde afzender uit een bericht met een CAPTCHA uit de quarantaine vrij te geven.

## Quarantine

quarantine-help-account = Het filter heeft deze berichten tegengehouden. Open er een om het veilig te lezen, en geef het vrij als het echt is.
quarantine-messages = Berichten
quarantine-by-address = Per adres
quarantine-newest = Nieuwste
quarantine-search = Adres of onderwerp
quarantine-reason = Reden
quarantine-days-left = Dagen over
quarantine-empty = De quarantaine is leeg
quarantine-empty-help = Mist u een bericht, kijk dan in de map Ongewenst of zoek het in het logboek.
quarantine-reason-spam = Spam
quarantine-reason-virus = Virus
quarantine-reason-denylist = Geblokkeerde afzender
quarantine-reason-clawback = Bulkmail
quarantine-reason-spam-help = Het bericht lijkt op spam.
quarantine-reason-virus-help = Het bericht bevat een virus of een geblokkeerd bestand. Verwachtte u het, vraag de afzender dan om een schone kopie.
quarantine-reason-denylist-help = De afzender staat op een blokkeerlijst.
quarantine-reason-clawback-help = Het bericht is ongelezen teruggehaald toen uit latere kopieën bleek dat het spam was.
quarantine-expires = Het wordt over { $count ->
    [one] { $count } dag
   *[other] { $count } dagen
} verwijderd.
quarantine-preview = Bericht in quarantaine
quarantine-attachments = Bijlagen
quarantine-links = Links leiden naar
quarantine-no-text = Dit bericht heeft geen leesbare tekst.
quarantine-truncated = Alleen het begin van de tekst wordt getoond.
quarantine-text-only = Alleen de tekst wordt getoond. Er wordt geen afbeelding geladen, dus de afzender ziet niet dat u het leest.
quarantine-release = Vrijgeven
quarantine-allow = Vrijgeven en toestaan
quarantine-block = Afzender blokkeren
quarantine-delete = Verwijderen
quarantine-release-done = Het bericht staat in Postvak IN.
quarantine-allow-done = Het bericht staat in Postvak IN, en { $sender } is toegestaan.
quarantine-block-done = { $sender } is geblokkeerd.
quarantine-delete-done = Het bericht is verwijderd.
quarantine-virus-title = Een virus vrijgeven?
quarantine-virus-body = Het filter heeft een virus of een geblokkeerd bestand gevonden. Openen kan de computer van de ontvanger schaden.
quarantine-block-title = { $count ->
    [one] Deze afzender blokkeren?
   *[other] Deze afzenders blokkeren?
}
quarantine-block-body = Nieuwe e-mail van { $senders } geldt voor deze ontvanger als spam, totdat de vermelding op de pagina Spam van het account wordt verwijderd.
quarantine-delete-title = { $count ->
    [one] Dit bericht verwijderen?
   *[other] { $count } berichten verwijderen?
}
quarantine-delete-body = { $count ->
    [one] ‘{ $subject }’ gaat definitief verloren.
   *[other] De geselecteerde berichten gaan definitief verloren.
}

## The message log

log-help-account = Elk recent bericht aan of van u, ook als het is vertraagd of geweigerd. Open er een om te zien wat ermee is gebeurd.
log-search = Adres, onderwerp of ID
log-direction = Richting
log-direction-in = Inkomend
log-direction-out = Uitgaand
log-outcome = Resultaat
log-since = Van
log-until = Tot
log-more = en nog { $count }
log-partial = Een deel van het cluster reageert niet, dus hier kan e-mail ontbreken.
log-empty = Nog geen e-mail
log-empty-help = Berichten verschijnen hier zodra ze zijn ontvangen, geweigerd of verzonden.
log-missing = Niet in de lijst?
log-missing-help = Zoek op het adres van de afzender, want een geweigerd bericht heeft vaak geen onderwerp. Ontbreekt een recent bericht dan nog, dan heeft het ons waarschijnlijk niet bereikt: vraag de afzender uw adres te controleren en naar een foutmelding te zoeken.
log-detail = Wat er met dit bericht is gebeurd
log-gone = Dit bericht staat niet meer in het logboek
log-no-content = (gestopt voordat het onderwerp was verzonden)
log-no-sender = Automatisch bericht
log-client = Verzendende computer
log-submitter = Verzonden door het account
log-id = Referentie voor support
log-copy-to = Kopie aan { $address }
log-attempt = Poging { $attempt }
log-reply-remote = { $host } antwoordde:
log-reply-own = Onze server antwoordde:
log-next-attempt = Volgende poging: { $time }
log-decided-by = De controle ‘{ $check }’ heeft beslist.
log-checks-for = Controles voor { $address }
log-open-quarantine = Quarantaine openen
log-open-lists = Geblokkeerde afzenders bekijken
log-status-delivered = Bezorgd
log-status-junk = In Ongewenst
log-status-quarantined = In quarantaine
log-status-released = Vrijgegeven
log-status-discarded = Verwijderd
log-status-forwarded = Doorgestuurd
log-status-queued = Wacht
log-status-held = Vastgehouden
log-status-deferred = Vertraagd
log-status-sent = Verzonden
log-status-bounced = Onbestelbaar
log-status-complained = Als spam gemeld
log-status-cancelled = Geannuleerd
log-status-rejected = Geweigerd
log-status-greylisted = Greylisting
log-status-notified = Afzender ingelicht
log-plain-delivered = Het bericht is in de mailbox geplaatst. Staat het niet in Postvak IN, dan heeft een regel of een mail-app het misschien verplaatst.
log-plain-junk = Het bericht is als spam apart gezet. Kijk in de map Ongewenst, of anders in de quarantaine.
log-plain-quarantined = Het bericht is in quarantaine geplaatst. Daar kan het worden vrijgegeven totdat het verloopt of wordt verwijderd.
log-plain-released = Het bericht is uit de quarantaine vrijgegeven naar Postvak IN.
log-plain-discarded = Een regel of de spaminstelling van het account heeft het bericht bij ontvangst verwijderd. Alleen de afzender kan het opnieuw verzenden.
log-plain-forwarded = Het bericht is doorgestuurd naar de onderstaande adressen.
log-plain-queued = Het bericht wacht op verzending. U hoeft niets te doen.
log-plain-held = Het bericht wordt vastgehouden en pas na vrijgave verzonden.
log-plain-deferred = Onze server kon het bericht op dat moment niet aannemen. De server van de afzender probeert het normaal gesproken vanzelf opnieuw.
log-plain-retried = De server van de ontvanger heeft het bericht nog niet aangenomen. We blijven het proberen, dus u hoeft het niet opnieuw te verzenden.
log-plain-sent = De server van de ontvanger heeft het bericht aangenomen. Kan de ontvanger het niet vinden, dan staat het misschien in diens spammap.
log-plain-bounced = Het bericht kon niet worden bezorgd, en we proberen het niet meer.
log-plain-complained = Het bericht is bezorgd, en de ontvanger heeft het als spam gemeld.
log-plain-cancelled = De serverbeheerder heeft het bericht vóór verzending verwijderd.
log-plain-rejected = Onze server heeft het bericht geweigerd en geen kopie bewaard. De afzender moet het opnieuw verzenden zodra de oorzaak is verholpen.
log-plain-greylisted = De afzender was onbekend, dus diens server is gevraagd het opnieuw te proberen. Een echt bericht komt meestal binnen een uur aan, als nieuwe regel in deze lijst.
log-plain-notified = De afzender heeft een bezorgrapport gekregen.
log-cause-denylist = De afzender staat op een blokkeerlijst.
log-cause-recipient = Het adres bestaat niet of is uitgeschakeld. Controleer de spelling.
log-cause-quota = De mailbox van de ontvanger is vol.
log-cause-size = Het bericht is te groot.
log-cause-policy = Een regel van de ontvangende server staat het niet toe.
log-cause-reputation = De ontvangende server wantrouwt onze server. Meld dit bij support.
log-cause-authentication = De ontvangende server kon de afzender niet verifiëren. De DNS-records van het domein zijn mogelijk onjuist.
log-cause-tls = Er kon geen beveiligde verbinding met de ontvangende server worden gemaakt.
log-cause-connection = De ontvangende server was niet bereikbaar.

## Inherited values and moved mail

filter-inherited = { $source ->
    [domain] { $value } (van het domein)
    [cluster] { $value } (van de server)
   *[default] { $value } (standaard)
}
filter-source = { $source ->
    [domain] Het domein
   *[cluster] De server
}
filter-level-value = { $level ->
    [1] 1, het strengst
    [4] 4, evenwichtig
    [7] 7, het mildst
   *[other] { $level }
}
filter-none = Het spamfilter is op deze server uitgeschakeld.
filter-antivirus-none = Op deze server is geen virusscanner ingesteld, dus e-mail wordt niet gescand.
filter-antivirus-unchecked = E-mail wordt niet gescand, omdat de controle ‘Virussen’ in de filterinstellingen uit staat.
filter-antivirus-anyway = E-mail wordt toch gescand, zolang spam wordt gefilterd.
filter-decisions-help = Wordt een bericht naar of uit Ongewenst verplaatst, dan gaat latere e-mail van de afzender naar dezelfde plek. Dit geldt alleen voor e-mail met een geverifieerde afzender. De lijsten onder ‘Afzenders’ gaan voor, en virussen en gevaarlijke links worden nog steeds tegengehouden.
filter-decisions-empty = Nog niets verplaatst
filter-decisions-empty-help = Afzenders verschijnen hier als hun e-mail naar of uit Ongewenst wordt verplaatst.
filter-decision-sender = Afzender
filter-decision-folder = Gaat naar
filter-decision-time = Verplaatst
filter-decision-junk = Ongewenst
filter-decision-inbox = Postvak IN
filter-decision-undo = Ongedaan maken
filter-decision-undo-one = Ongedaan maken voor { $sender }
filter-decision-undone = E-mail van { $sender } wordt weer gewoon gefilterd.
error-no-sender-decision = Deze beslissing is al ongedaan gemaakt.
