## The composer

compose-early = Vos premiers mots
compose-opening = Ouverture du message… Vous pouvez déjà écrire.
compose-not-opened = Le message n’a pas pu être ouvert. { $reason }
compose-discard-action = Supprimer
compose-sign-out-title = Se déconnecter malgré un message en cours ?
compose-sign-out-body = Un message n’a pas pu être enregistré, ou est ouvert dans un autre onglet. Les modifications que le serveur n’a pas reçues seront perdues.

## Sending

compose-too-late = Il est trop tard : le message est parti.
compose-go-back = Revenir

## Delivery

delivery-title = Distribution
delivery-summary =
    { $done ->
        [one] Distribué à { $done } destinataire sur { $count }
       *[other] Distribué à { $done } destinataires sur { $count }
    }
delivery-held = Ce message sera envoyé le { $time }.
delivery-delete-title =
    { $count ->
        [one] Supprimer un message en attente d’envoi ?
       *[other] Supprimer { $count } messages en attente d’envoi ?
    }
delivery-delete-body = L’envoi sera annulé.
delivery-delete = Supprimer sans envoyer
delivery-restored = Retenu après une restauration, car il a peut-être déjà été envoyé. Pour l’envoyer vous-même, annulez-le d’abord.
delivery-scheduled = Messages programmés
delivery-scheduled-for = Sera envoyé le { $time }
delivery-cancel-named = Annuler l’envoi de { $name }
delivery-cancelled = Le message ne sera pas envoyé.
delivery-cancel = Annuler et modifier
delivery-waiting = En attente
delivery-delivered = Distribué
delivery-relayed = Remis à son serveur
delivery-sent = Envoyé
delivery-failed = Échec
delivery-next = Prochain essai : { $time }.
delivery-reason-address = Cette adresse n’existe pas, ou ne reçoit plus de courrier.
delivery-reason-domain = Le domaine de cette adresse n’existe pas, ou ne reçoit pas de courrier.
delivery-reason-full = La boîte du destinataire est pleine.
delivery-reason-size = Le message est trop volumineux pour le serveur du destinataire.
delivery-reason-unreachable = Le serveur du destinataire n’a pas pu être joint.
delivery-reason-policy = Une règle de sécurité ou antispam a arrêté le message.
compose-sending-off = L’envoi est désactivé pour ce compte.
