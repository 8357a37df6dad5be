calendar-today = Aujourd’hui
calendar-view = Affichage
calendar-view-day = Jour
calendar-view-week = Semaine
calendar-view-month = Mois
calendar-view-agenda = Planning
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
calendar-unreached = l’invitation n’a pas pu être envoyée
calendar-state-accepted = a accepté
calendar-state-tentative = peut-être
calendar-state-declined = a refusé
calendar-state-needs-action = sans réponse
calendar-reminders = Rappels
calendar-reminder = Rappel : { $title }, { $when }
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
    [COUNTER] Proposition d’un autre horaire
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
calendar-other-sender = Ce message vient de { $from }, mais parle au nom de { $author }.
calendar-standing-current = Cet événement est dans votre agenda.
calendar-standing-update = Ce message modifie un événement de votre agenda.
calendar-standing-outdated = Votre agenda contient une version plus récente de cet événement.
calendar-standing-own = Vous organisez cet événement.
calendar-standing-mismatch = Cet événement figure dans votre agenda avec un autre organisateur : ce message ne peut pas le modifier.
calendar-standing-cancel = Cet événement est annulé, mais figure encore dans votre agenda.
calendar-standing-cancelled = Cet événement est annulé.
calendar-standing-reply = Cette réponse n’est pas encore dans votre agenda.
calendar-standing-replied = Cette réponse est dans votre agenda.
calendar-standing-other = Ce message ne change rien à votre agenda.
calendar-add = Ajouter à l’agenda
calendar-apply = Mettre à jour l’agenda
calendar-remove = Retirer de l’agenda
calendar-record = Enregistrer la réponse
calendar-show-day = Voir la journée
