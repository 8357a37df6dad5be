compose-discard-action = Weggooien
compose-sign-out-title = Uitloggen met een onvoltooid bericht?
compose-sign-out-body = Een bericht kon niet worden opgeslagen of is in een ander tabblad geopend. Wijzigingen die de server niet heeft, gaan verloren.
compose-early = Uw eerste woorden
compose-opening = Het bericht wordt geopend… U kunt al typen.
compose-not-opened = Het bericht kon niet worden geopend. { $reason }
compose-too-late = Het is te laat: het bericht is al verzonden.
compose-go-back = Terug
delivery-title = Bezorging
delivery-summary = Bezorgd bij { $done } van { $count } ontvangers
delivery-held = Dit bericht wordt verzonden op { $time }.
delivery-delete-title = { $count ->
    [one] Een bericht verwijderen dat op verzending wacht?
   *[other] { $count } berichten verwijderen die op verzending wachten?
}
delivery-delete-body = De verzending wordt geannuleerd.
delivery-delete = Verwijderen en niet verzenden
delivery-restored = Vastgehouden na herstel uit een back-up, omdat het misschien al is verzonden. Annuleer het eerst als u het zelf wilt verzenden.
delivery-scheduled = Geplande berichten
delivery-scheduled-for = Wordt verzonden op { $time }
delivery-cancel-named = Verzending van { $name } annuleren
delivery-cancelled = Het bericht wordt niet verzonden.
delivery-cancel = Annuleren en bewerken
delivery-waiting = Wacht
delivery-delivered = Bezorgd
delivery-relayed = Bezorgd bij hun server
delivery-sent = Verzonden
delivery-failed = Mislukt
delivery-next = Volgende poging: { $time }.
delivery-reason-address = Dit adres bestaat niet of ontvangt geen e-mail meer.
delivery-reason-domain = Het domein van dit adres bestaat niet of ontvangt geen e-mail.
delivery-reason-full = De mailbox van de ontvanger is vol.
delivery-reason-size = Het bericht is te groot voor de server van de ontvanger.
delivery-reason-unreachable = De server van de ontvanger was niet bereikbaar.
delivery-reason-policy = Een beveiligings- of spamregel heeft het bericht tegengehouden.
compose-sending-off = Verzenden is voor dit account uitgeschakeld.
