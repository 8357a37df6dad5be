queue-help = Le courrier accepté qui n’est pas encore remis. Le serveur réessaie de lui-même ; intervenez lorsque la cause est corrigée ou que le courrier ne doit pas partir.
queue-by-destination = Par destination
queue-by-sender = Par expéditeur
queue-messages = Messages
queue-busiest = Principaux expéditeurs
queue-destination = Destination
queue-sender = Expéditeur
queue-null-sender = Avis de remise
queue-oldest = Plus ancien
queue-last-reply = Dernière réponse
queue-untried = Aucune tentative
queue-empty = La file d’attente est vide
queue-empty-help = Le courrier apparaît ici tant qu’il ne peut pas être remis.
queue-truncated = La file est longue : ces chiffres portent sur ses { $count } premiers messages. Les actions s’appliquent à tous.
queue-missing = Certaines partitions ne répondent pas : leurs messages manquent ici.
error-queue-incomplete = Une partie de la file n’a pas pu être atteinte. Recommencez plus tard.
queue-retry = Réessayer maintenant
queue-bounce = Annuler avec avis
queue-delete = Annuler sans avis
queue-keep = Laisser dans la file
queue-cancel-title = { $count ->
    [one] Annuler { $count } message ?
   *[other] Annuler { $count } messages ?
}
queue-bounce-body = Ce courrier ne sera pas remis et ses expéditeurs en seront avertis. Cette action est irréversible.
queue-delete-body = Ce courrier ne sera pas remis et personne n’en sera averti. Cette action est irréversible.
queue-message = Message en attente
queue-details = Détails
queue-id = Identifiant de file
queue-recipients = Destinataires
queue-recipient-list = { $more ->
    [0] { $first }
   *[other] { $first } et { $more } de plus
}
queue-arrived = Arrivée
queue-attempts = Tentatives
queue-next = Prochaine tentative
queue-held = Retenu
queue-transcript = Dernière tentative pour { $destination }
queue-state-waiting = En attente
queue-state-delivered = Remis
queue-state-relayed = Transmis
queue-state-failed = Échec
queue-state-expired = Expiré
queue-count-hour = Destinataires sur 1 h
queue-count-day = Sur 24 h
queue-count-new = Nouveaux destinataires
queue-count-forwarded = Transférés
queue-count-bounces = Refusés
queue-stop = Bloquer
queue-release = Débloquer
queue-is-stopped = Bloqué
queue-stopped = Le courrier sortant de { $name } reste désormais dans la file.
queue-released = { $name } peut de nouveau envoyer, et le courrier retenu part.
queue-no-senders = Aucun envoi comptabilisé depuis 24 heures
queue-no-senders-help = Les comptes apparaissent ici lorsqu’ils écrivent à d’autres serveurs, si les limites d’envoi sont activées.
