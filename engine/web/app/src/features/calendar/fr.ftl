calendar-today = Aujourd’hui
calendar-view = Affichage
calendar-view-day = Jour
calendar-view-week = Semaine
calendar-view-month = Mois
calendar-view-agenda = Planning
calendar-view-tasks = Tâches
calendar-month-before = Mois précédent
calendar-month-after = Mois suivant
calendar-search = Rechercher
calendar-results = Résultats
calendar-empty = Aucun événement sur cette période
calendar-skipped = Certains événements ne sont pas affichés, car ils se répètent trop souvent.
calendar-calendar = Agenda
calendar-calendars = Agendas
calendar-new-calendar = Nouvel agenda
calendar-color = Couleur
calendar-color-blue = Bleu
calendar-color-teal = Turquoise
calendar-color-green = Vert
calendar-color-orange = Orange
calendar-color-red = Rouge
calendar-color-pink = Rose
calendar-color-purple = Violet
calendar-color-grey = Gris
calendar-import = Importer un agenda
calendar-import-help = Un fichier iCalendar (.ics). Aucun message n’est envoyé aux invités.
calendar-export = Exporter en iCalendar
calendar-new = Nouvel événement
calendar-edit = Modifier l’événement
calendar-untitled = (sans titre)
calendar-event-title = Titre
calendar-when = Quand
calendar-start-day = Date de début
calendar-start-time = Heure de début
calendar-end-day = Date de fin
calendar-end-time = Heure de fin
calendar-ends-early = La fin ne doit pas précéder le début.
calendar-more = +{ $count } en plus
calendar-all-day = Journée
calendar-zone = Fuseau horaire
calendar-floating = Heure locale, où que vous soyez
calendar-location = Lieu
calendar-notes = Notes
calendar-busy = Me marquer comme indisponible
calendar-guests = Invités
calendar-guests-help = Les invités reçoivent l’invitation et chaque modification par e-mail.
calendar-bad-guest = { $guest } n’est pas une adresse e-mail.
calendar-organizer = organise
calendar-unreached = L’invitation n’a pas pu être envoyée.
calendar-state-accepted = a accepté
calendar-state-tentative = peut-être
calendar-state-declined = a refusé
calendar-state-needs-action = sans réponse
calendar-state-group = groupe
calendar-state-room = salle
calendar-room = Salle
calendar-room-none = Aucune salle
calendar-room-booked = La salle { $room } est réservée.
calendar-room-taken = La salle { $room } a refusé. Choisissez une autre salle ou un autre horaire.
calendar-room-partly = { $count ->
    [one] La salle { $room } a refusé une occurrence, et est réservée pour les autres.
   *[other] La salle { $room } a refusé { $count } occurrences, et est réservée pour les autres.
}
calendar-room-silent = La salle { $room } n’a pas encore répondu, et n’est peut-être pas réservée.
calendar-reminders = Rappels
calendar-reminder = Rappel : { $title }
calendar-reminder-add = Ajouter un rappel
calendar-reminder-start = Au début
calendar-reminder-before = { $time } avant
calendar-reminder-after = { $time } après le début
calendar-repeat = Répétition
calendar-repeat-never = Aucune
calendar-repeat-daily = Quotidienne
calendar-repeat-weekly = Hebdomadaire
calendar-repeat-monthly = Mensuelle
calendar-repeat-yearly = Annuelle
calendar-repeat-other = Selon une règle personnalisée
calendar-repeat-times = { $pattern }, { $count } fois
calendar-repeat-until = { $pattern }, jusqu’au { $day }
calendar-interval = Intervalle
calendar-weekdays = Jours de la semaine
calendar-pattern = Jour du mois
calendar-ends = Se termine
calendar-ends-never = Jamais
calendar-ends-count = Après un nombre de fois
calendar-ends-until = À une date
calendar-count = Nombre de fois
calendar-until = Dernier jour
calendar-every-daily = { $interval ->
    [1] Tous les jours
   *[other] Tous les { $interval } jours
}
calendar-every-weekly = { $interval ->
    [1] Chaque semaine le { $on }
   *[other] Toutes les { $interval } semaines le { $on }
}
calendar-every-monthly = { $interval ->
    [1] Chaque mois { $on }
   *[other] Tous les { $interval } mois { $on }
}
calendar-every-yearly = { $interval ->
    [1] Chaque année le { $on }
   *[other] Tous les { $interval } ans le { $on }
}
calendar-monthly-day = le { $day }
calendar-monthly-nth = { $nth ->
    [1] le premier { $weekday }
    [2] le deuxième { $weekday }
    [3] le troisième { $weekday }
    [4] le quatrième { $weekday }
   *[other] le cinquième { $weekday }
}
calendar-monthly-last = le dernier { $weekday }
calendar-change-title = Modifier l’événement
calendar-delete-title = Supprimer l’événement
calendar-mails = Les autres participants seront prévenus par e-mail.
calendar-continue = Continuer
calendar-scope = Cet événement se répète. Appliquer à :
calendar-scope-this = Cet événement seulement
calendar-scope-later = Cet événement et les suivants
calendar-scope-all = Tous les événements
calendar-saved = L’événement a été enregistré.
calendar-deleted = L’événement a été supprimé.
calendar-message = { $method ->
    [REQUEST] Invitation
    [CANCEL] Annulation
    [COUNTER] { $name } propose un autre horaire
    [DECLINECOUNTER] L’organisateur a refusé votre proposition
   *[other] Événement
}
calendar-your-answer = Votre réponse
calendar-answer-accepted = Accepter
calendar-answer-tentative = Peut-être
calendar-answer-declined = Refuser
calendar-answered-accepted = Accepté
calendar-answered-tentative = Réponse : peut-être
calendar-answered-declined = Refusé
calendar-answer-sent = Votre réponse a été enregistrée.
calendar-replied-accepted = { $name } a accepté
calendar-replied-tentative = { $name } participera peut-être
calendar-replied-declined = { $name } a refusé
calendar-replied-needs-action = { $name } n’a pas encore décidé
calendar-conflicts = { $count ->
    [one] Chevauche un autre événement
   *[other] Chevauche { $count } autres événements
}
calendar-doubt-other-sender = Ce message vient de { $from }, mais parle au nom de { $author }.
calendar-standing-current = Cet événement est dans votre agenda.
calendar-standing-update = Ce message contient une modification qui n’est pas encore dans votre agenda.
calendar-standing-outdated = Votre agenda contient une version plus récente de cet événement.
calendar-standing-own = Vous organisez cet événement.
calendar-standing-mismatch = Cet événement figure dans votre agenda avec un autre organisateur : ce message ne peut pas le modifier.
calendar-standing-cancel = Ce message annule un événement qui figure encore dans votre agenda.
calendar-standing-cancelled = Cet événement est annulé.
calendar-standing-reply = Cette réponse n’est pas encore dans votre agenda.
calendar-standing-replied = Cette réponse est dans votre agenda.
calendar-standing-other = Ce message ne change rien à votre agenda.
calendar-add = Ajouter à l’agenda
calendar-apply = Mettre à jour l’agenda
calendar-remove = Retirer de l’agenda
calendar-record = Enregistrer la réponse
calendar-show-day = Voir la journée
calendar-standing-counter = Si vous acceptez, l’événement est déplacé pour tous les invités.
calendar-standing-revised = L’événement a changé depuis cette proposition.
calendar-standing-agreed = Votre agenda indique l’horaire proposé.
calendar-doubt-not-organizer = Seul l’organisateur, { $author }, peut modifier ou annuler cet événement, mais ce message vient de { $from }.
calendar-doubt-unverified = Seul l’organisateur peut modifier ou annuler cet événement, et le serveur n’a pas pu vérifier que ce message vient de { $author }.
calendar-doubt-unverified-answer = Le serveur n’a pas pu vérifier que cette réponse vient de { $author }.
calendar-doubt-no-organizer = Cet événement n’a pas d’organisateur : rien n’indique que { $from } peut le modifier.
calendar-doubt-title = Faire confiance à ce message ?
calendar-doubt-advice = Ne continuez que si vous savez que ce message est authentique.
calendar-apply-anyway = Mettre à jour quand même
calendar-record-anyway = Enregistrer quand même
calendar-remove-anyway = Retirer quand même
calendar-present-time = Dans votre agenda : { $when }
calendar-add-all = { $count ->
    [one] Ajouter l’événement manquant
   *[other] Ajouter les { $count } événements
}
calendar-stored = { $count ->
    [one] L’événement a été enregistré.
   *[other] { $count } événements ont été enregistrés.
}
calendar-too-many = Seuls les { $count } premiers événements peuvent être ajoutés ici. Pour tous les ajouter, téléchargez le fichier et importez-le dans l’agenda.
calendar-too-large = Un fichier d’agenda de ce message est trop volumineux pour être affiché. Vous pouvez le télécharger et l’importer dans l’agenda.
calendar-group = Vous êtes invité en tant que membre de
calendar-group-invited = Vous êtes invité en tant que membre de { $group }.
calendar-through-group = membre de { $group }
calendar-in-place-of = à la place de { $delegator }
calendar-delegated-to = a délégué à { $delegate }
calendar-state-delegated = a délégué
calendar-replied-delegated = { $delegate ->
    [none] { $name } a délégué
   *[other] { $name } a délégué à { $delegate }
}
calendar-answer-unsent = Votre réponse n’a pas pu être envoyée.
calendar-look-cancelled = annulé
calendar-look-declined = refusé
calendar-look-delegated = délégué
calendar-look-tentative = peut-être
calendar-look-needs-action = sans réponse
calendar-other-answers = Autres réponses
calendar-with-comment = Répondre avec un commentaire
calendar-comment = Commentaire
calendar-send = Envoyer
calendar-delegate = Déléguer
calendar-delegate-to = Qui participe à votre place
calendar-delegate-help = Cette personne reçoit l’invitation, et l’organisateur en est informé.
calendar-invited-already = { $guest } participe déjà.
calendar-propose = Proposer un autre horaire
calendar-same-time = C’est l’horaire actuel de l’événement. Choisissez-en un autre.
calendar-proposal-sent = Votre proposition a été envoyée à l’organisateur.
calendar-proposal-accept = Accepter la proposition
calendar-proposal-decline = Refuser la proposition
calendar-proposal-declined = { $guest } a été informé que l’horaire ne change pas.
calendar-invite-as = Inviter en tant que
calendar-private = Privé
calendar-private-help = Les personnes avec qui l’agenda est partagé ne voient que l’horaire.
calendar-private-stays = Seul le propriétaire d’un agenda peut y mettre des événements privés.
calendar-meeting-stays = Avec des invités, le déplacement vers l’agenda d’une autre personne est impossible.
calendar-own-looks = Le nom et la couleur ne changent que pour vous.
calendar-you = Vous
calendar-availability = Disponibilités
calendar-availability-free = Disponible
calendar-availability-tentative = Conflit possible
calendar-availability-busy = Conflit
calendar-availability-unknown = Disponibilité inconnue
calendar-busy-at = Indisponible : { $times }
calendar-colleagues = Disponibilités des collègues
calendar-colleague = Collègue
calendar-colleague-add = Afficher les disponibilités d’un collègue
calendar-colleague-unseen = Absent de cet affichage
calendar-colleague-busy = { $email } (indisponible)
calendar-colleague-tentative = { $email } (peut-être indisponible)
error-calendar-no-colleague = Les disponibilités de cette adresse sont inconnues. Seules celles de vos collègues peuvent être affichées.
calendar-subscriptions = Abonnements
calendar-subscribe-title = S’abonner à un agenda
calendar-subscribe = S’abonner
calendar-url = Adresse de l’agenda
calendar-url-help = Le serveur récupère régulièrement l’agenda. Il apparaît en lecture seule sur tous vos appareils.
calendar-bad-url = Saisissez une adresse qui commence par https:// ou webcal://.
calendar-last-refresh = Dernière actualisation
calendar-refreshed = Actualisé { $when }
calendar-refresh-unreachable = La dernière actualisation a échoué : l’agenda est injoignable.
calendar-refresh-not-a-calendar = La dernière actualisation a échoué : l’adresse ne fournit plus d’agenda.
calendar-refresh-too-large = La dernière actualisation a échoué : l’agenda est trop volumineux.
calendar-refresh-over-quota = La dernière actualisation a échoué : votre espace de stockage est plein.
tasks-search = Rechercher
tasks-new = Nouvelle tâche
tasks-edit = Modifier la tâche
tasks-empty = Rien à faire
tasks-more = Afficher plus
tasks-due-day = Échéance
tasks-due-time = Heure d’échéance
tasks-is-done = Terminée : { $title }
tasks-repeats = Se répète
tasks-repeats-help = Cette tâche se répète. La terminer fait apparaître l’occurrence suivante, et la supprimer les supprime toutes.
tasks-group-overdue = En retard
tasks-group-today = Aujourd’hui
tasks-group-later = Plus tard
tasks-group-undated = Sans échéance
tasks-group-done = Terminées ({ $count })
tasks-completed = La tâche est terminée.
tasks-advanced = Terminé. La tâche affiche maintenant sa prochaine échéance.
tasks-reopened = La tâche est de nouveau à faire.
tasks-delete-title = Supprimer la tâche
tasks-deleted = La tâche a été supprimée.
error-tasks-no-next = Le serveur n’a pas trouvé la prochaine échéance de cette tâche. Terminez-la dans le programme qui l’a créée.
