## Folders

wm-folders = Dossiers
wm-folder = Dossier
wm-folder-inbox = Boîte de réception
wm-folder-snoozed = En attente
wm-folder-templates = Modèles
wm-folder-drafts = Brouillons
wm-folder-sent = Envoyés
wm-folder-archive = Archives
wm-folder-junk = Indésirables
wm-folder-trash = Corbeille
wm-compose = Nouveau message
wm-new-folder = Nouveau dossier
wm-new-subfolder = Nouveau sous-dossier
wm-rename = Renommer ou déplacer
wm-parent = Dans
wm-top-level = Aucun autre dossier
wm-folder-slash = Un nom ne peut pas contenir « / ». Pour l’imbriquer, choisissez un dossier ci-dessous.
wm-subfolders = Sous-dossiers de { $name }
wm-hide-folder = Masquer (se désabonner)
wm-subscribe = Afficher (s’abonner)
wm-show-others = Dossiers masqués ({ $count })
wm-hide-others = Dossiers abonnés seulement
wm-share = Partager
wm-share-all = Partager toute la boîte
wm-retention =
    { $count ->
        [one] Les messages sont supprimés { $count } jour après leur arrivée dans ce dossier.
       *[other] Les messages sont supprimés { $count } jours après leur arrivée dans ce dossier.
    }
wm-shared-by = Partagé par { $address }
wm-shared-read-only = Partagé par { $address }, en lecture seule
wm-not-shared = Cette boîte n’est pas, ou plus, partagée avec vous.
wm-search-incomplete = Il manque à ces résultats le courrier de { $addresses }, où la recherche a échoué.
wm-mark-all-read = Tout marquer comme lu
wm-marked-read = { $count ->
    [one] { $count } message marqué comme lu.
   *[other] { $count } messages marqués comme lus.
}
wm-empty = Vider
wm-empty-title = Vider { $folder } ?
wm-delete-folder-title = Supprimer le dossier { $folder } ?
wm-loses = { $count ->
    [0] Il ne contient aucun message.
    [one] { $count } message sera supprimé.
   *[other] Ses { $count } messages seront supprimés.
}
wm-nearly-full = Votre boîte est presque pleine. Faites de la place avant que du courrier soit refusé.
wm-full = Votre boîte est pleine et le nouveau courrier est refusé. Faites de la place.

## The list

wm-messages = Messages
wm-list-changed = La liste a changé. Sélectionnez à nouveau les messages.
wm-resize-folders = Largeur de la barre latérale
wm-resize-list = Taille de la liste
wm-refresh = Actualiser
wm-sort = Trier par
wm-sort-receivedAt = Date
wm-sort-from = Expéditeur ou destinataire
wm-sort-subject = Objet
wm-sort-size = Taille
wm-sort-up = Ordre croissant
wm-sort-down = Ordre décroissant
wm-me = moi
wm-to-names = À { $names }
wm-no-recipient = Aucun destinataire
wm-no-sender = Aucun expéditeur
wm-unread = Non lu
wm-flagged = Suivi
wm-answered = Répondu
wm-forwarded = Transféré
wm-draft = Brouillon
wm-draft-by = Brouillon de { $name }
wm-sent-by = Envoyé par { $name }
wm-answer-sent-by = Réponse envoyée par { $name }
wm-writing = { $count ->
    [one] { $name } rédige une réponse
   *[other] { $name } rédigent des réponses
}
wm-somebody = Quelqu’un
wm-team-settings = Réglages de l’équipe
wm-filter = Filtrer la liste
wm-filter-empty = Aucun message ne passe ce filtre
wm-show-all = Tous les messages
wm-show-unread = Non lus seulement
wm-show-flagged = Suivis seulement
wm-show-files = Avec pièce jointe seulement
wm-found-in-file = Trouvé dans une pièce jointe
wm-has-attachment = Avec pièce jointe
wm-folder-empty = Aucun message
wm-folder-empty-help = Faites glisser des messages sur ce dossier, ou déplacez-les ici.
wm-inbox-empty-help = Le nouveau courrier s’affiche ici dès son arrivée.
wm-choose = Choisissez un message pour le lire
wm-choose-help = Appuyez sur ? pour voir les raccourcis clavier.

## Search

wm-search = Rechercher dans le courrier
wm-search-end = Quitter la recherche
wm-search-form = Recherche avancée
wm-results = Résultats
wm-words = Mots
wm-words-help = Mettez une expression entre guillemets. Un signe moins devant un mot l’exclut, et OR trouve l’un ou l’autre de deux mots.
wm-everywhere = Tous les dossiers
wm-after = À partir du
wm-before = Avant le
wm-larger = Plus grand que
wm-file-name = Nom d’une pièce jointe
wm-search-save = Enregistrer cette recherche
wm-search-edit = Modifier la recherche enregistrée
wm-search-terms = Termes de la recherche
wm-search-name-taken = Une autre recherche enregistrée porte ce nom.
wm-search-removed = La recherche enregistrée a été retirée. Ses messages sont conservés.
wm-invalid = { $term } n’a pas été compris
wm-no-match-help = Essayez d’autres mots ou retirez un filtre.
error-search-unavailable = Cette recherche doit lire un message temporairement indisponible. Cherchez des mots isolés, ou réessayez plus tard.
wm-invalid-in = Aucun dossier ne porte ce nom.
wm-invalid-mailbox = Écrivez « moi », ou l’adresse d’une boîte partagée avec vous.
wm-invalid-label = Aucune étiquette ne porte ce nom.
wm-invalid-has = Écrivez has:attachment.
wm-invalid-is = Écrivez is:unread, is:read, is:flagged, is:answered ou is:draft.
wm-invalid-before = Écrivez une date, par exemple before:2026-03-31.
wm-invalid-after = Écrivez une date, par exemple after:2026-03-31.
wm-invalid-age = Écrivez un nombre d’heures (h), de jours (d), de semaines (w), de mois (m) ou d’années (y), par exemple newer_than:7d.
wm-invalid-operator = Pour chercher ce texte, mettez-le entre guillemets. Les opérateurs sont { $operators }
wm-invalid-syntax = Il manque un mot ou une parenthèse. Écrivez par exemple from:(anne OR luc), ou mettez le texte entre guillemets.
wm-invalid-larger = Écrivez une taille, par exemple larger:500k ou larger:5M.
wm-invalid-smaller = Écrivez une taille, par exemple smaller:500k ou smaller:5M.

## Actions

wm-more = Autres actions
wm-archive = Archiver
wm-to-inbox = Remettre en réception
wm-move = Déplacer
wm-copy = Copier dans un dossier
wm-pick-move = Déplacer vers
wm-pick-copy = Copier vers
wm-pick-go = Aller à un dossier
wm-pick-filter = Saisissez le nom d’un dossier
wm-pick-create = Créer le dossier « { $name } »
wm-moved = { $count ->
    [one] Déplacé vers { $folder }.
   *[other] { $count } messages déplacés vers { $folder }.
}
wm-copied = { $count ->
    [one] Copié vers { $folder }.
   *[other] { $count } messages copiés vers { $folder }.
}
wm-destroy = Supprimer définitivement
wm-destroy-title = { $count ->
    [one] Supprimer définitivement ce message ?
   *[other] Supprimer définitivement { $count } messages ?
}
wm-destroy-body = Tant que le serveur conserve le courrier supprimé, vous pouvez le récupérer ou l’effacer dans « Restaurer du courrier », dans votre compte.
wm-destroy-shared = La suppression vaut pour tous ceux qui utilisent ce dossier. Seul son propriétaire ou un administrateur peut restaurer le courrier supprimé, tant que le serveur le conserve.
wm-destroy-full = La corbeille n’a plus de place. Tant que le serveur conserve le courrier supprimé, vous pouvez le récupérer ou l’effacer dans « Restaurer du courrier », dans votre compte.
wm-spam = Signaler comme spam
wm-not-spam = Pas un spam
wm-keep = Ce n’est pas un spam
wm-forget = Oublier mon signalement
wm-forgotten = Le filtre oublie votre signalement.
wm-partly-changed = { $count ->
    [one] Un seul message sur { $total } a été modifié.
   *[other] Seuls { $count } messages sur { $total } ont été modifiés.
}
wm-mark-read = Marquer comme lu
wm-mark-unread = Marquer comme non lu
wm-flag = Suivre
wm-unflag = Ne plus suivre
wm-labels = Étiquettes
wm-no-labels = Vous n’avez pas encore d’étiquette. Créez-en dans les paramètres.
wm-edit-labels = Modifier les étiquettes
wm-snooze = Mettre en attente
wm-snoozed-until = En attente jusqu’à
wm-snooze-help = Le message revient non lu dans la boîte de réception, même si cette page est fermée.
wm-snooze-past = Choisissez un moment à venir.
wm-until-later = Dans quelques heures
wm-until-evening = Ce soir
wm-until-tomorrow = Demain
wm-until-weekend = Samedi
wm-until-week = Lundi prochain
wm-until-other = Autre moment
wm-returned = De retour : { $subject }
wm-reply = Répondre
wm-reply-this = Répondre à ce message
wm-reply-all = Répondre à tous
wm-reply-list = Répondre à la liste
wm-forward = Transférer
wm-forward-attached = Transférer en pièce jointe
wm-edit-as-new = Modifier comme nouveau message
wm-continue = Reprendre le brouillon
wm-add-contact = Ajouter l’expéditeur aux contacts
wm-block = Bloquer l’expéditeur
wm-blocked = Les prochains messages de { $address } seront traités comme du spam.
wm-block-refused = Cette adresse contient un joker. Bloquez-la dans les réglages antispam.
wm-rule = Créer une règle
wm-print = Imprimer
wm-print-folded = { $count ->
    [one] Un message replié de cette conversation n’est pas imprimé.
   *[other] { $count } messages repliés de cette conversation ne sont pas imprimés.
  }
wm-print-loading = Ce message était encore en cours de chargement lors de l’impression.
wm-open-all = Déplier tous les messages
wm-font-fixed = Utiliser une police à chasse fixe
wm-font-normal = Utiliser la police normale
wm-source = Source du message

## Reading

wm-reader = Volet de lecture
wm-back = Retour à la liste
wm-gone = Ce message n’existe plus
wm-earlier = Afficher les messages précédents ({ $count })
wm-message-actions = Actions pour ce message
wm-sender = Envoyé par
wm-via = via { $domain }
wm-reply-to = Répondre à
wm-bcc = Cci
wm-content = Contenu du message
wm-quoted = Texte cité
wm-truncated = Seul le début est affiché. Téléchargez le message pour le lire en entier.
wm-not-shown = Ce texte ne peut pas être affiché. Téléchargez le message pour le lire.
wm-remote = Les images distantes sont bloquées.
wm-remote-always-short = Toujours
wm-remote-missing = { $count ->
    [one] Une image n’a pas pu être chargée.
   *[other] { $count } images n’ont pas pu être chargées.
  }
wm-remote-load = Charger les images
wm-remote-always = Toujours pour cet expéditeur
wm-attachments = { $count ->
    [one] { $count } pièce jointe
   *[other] { $count } pièces jointes
}
wm-attachments-file = pièces jointes
wm-unnamed = pièce jointe
wm-download-file = Télécharger { $name }
wm-download-all = Tout télécharger
wm-more-files = { $count } de plus
wm-preview-text = Contenu du fichier
wm-preview-cut = Seul le début est affiché. Téléchargez le fichier pour le lire en entier.
wm-preview-failed = Ce fichier ne peut pas être ouvert ici. Téléchargez-le.
wm-signed = Ce message porte une signature numérique, qui n’a pas été vérifiée.
wm-encrypted = Ce message est chiffré. Ouvrez-le dans un logiciel de messagerie qui possède votre clé.
wm-outlook-item = { $kind ->
    [appointment] Ceci est un rendez-vous Outlook. Ses détails sont dans winmail.dat.
    [task] Ceci est une tâche Outlook. Ses détails sont dans winmail.dat.
    [contact] Ceci est un contact Outlook. Ses détails sont dans winmail.dat.
    [contactList] Ceci est une liste de contacts Outlook. Ses membres sont dans winmail.dat.
    [readReceipt] Ceci est une confirmation de lecture d’Outlook.
    [damaged] Une partie de ce message Outlook est illisible. L’original est winmail.dat.
   *[other] Ceci est un élément Outlook. Ses détails sont dans winmail.dat.
  }
wm-report-action = { $action ->
    [failed] Non remis à { $recipient }
    [delayed] Pas encore remis à { $recipient }
    [relayed] Transmis au serveur de { $recipient }
   *[delivered] Remis à { $recipient }
  }
wm-report-cause = { $cause ->
    [recipient] L’adresse n’existe pas ou ne reçoit plus de courrier.
    [quota] La boîte aux lettres est pleine.
    [size] Le message est trop volumineux.
    [reputation] Le serveur du destinataire bloque ou limite le courrier de cet expéditeur.
    [authentication] Le serveur du destinataire n’a pas pu vérifier l’expéditeur.
    [tls] Aucune connexion sécurisée au serveur du destinataire n’a pu être établie.
    [connection] Le serveur du destinataire est injoignable.
   *[policy] Une règle du serveur du destinataire a refusé le message.
  }
wm-report-retries = Le serveur réessaie. Il est inutile de renvoyer le message.
wm-report-text = Texte complet du rapport
wm-not-parsable = Ce fichier n’est pas lisible comme un message. Téléchargez-le.
wm-unverified-title = L’expéditeur n’a pas pu être vérifié
wm-unverified = Le domaine de l’adresse d’expédition n’a pas confirmé ce message : quelqu’un d’autre a pu l’écrire.
wm-fraud-title = Ce message est peut-être frauduleux
wm-fraud-brand = Il utilise le nom { $claimed }, mais vient de { $sender }, qui n’est pas connu pour lui appartenir.
wm-fraud-colleague = { $claimed } est le nom d’une personne de votre organisation, mais ce message vient de l’extérieur ({ $sender }).
wm-fraud-domain = Il prétend venir de { $claimed }, mais a été envoyé depuis { $sender }.
wm-fraud-forged = Il prétend venir de { $claimed }, mais ce domaine ne l’a pas autorisé.
wm-fraud-lookalike = Le domaine de l’expéditeur, { $sender }, ressemble à { $claimed }, mais c’est un autre domaine.
wm-fraud-other = L’expéditeur n’est peut-être pas celui qu’il prétend être.
wm-fraud-dismiss = Je connais cet expéditeur
wm-fraud-dismiss-title = Ne plus alerter pour { $address } ?
wm-fraud-dismiss-body = Ne le faites que si vous avez vérifié l’adresse par un autre moyen, et jamais parce qu’un message vous le demande. Vous pouvez rétablir l’alerte dans vos réglages antispam.
wm-fraud-dismiss-action = Ne plus alerter
wm-fraud-dismissed = Vous ne recevrez plus d’alerte pour { $address }.
wm-fraud-advice = Ne suivez pas ses liens, n’ouvrez pas ses fichiers et n’envoyez ni argent ni mot de passe.
wm-unsubscribe = Se désabonner
wm-unsubscribe-title = Se désabonner de cette liste ?
wm-unsubscribe-body = Le serveur demandera à { $host } de retirer votre adresse.
wm-unsubscribe-failed = Le serveur n’a pas pu le faire pour vous.
wm-unsubscribe-page = La liste propose une page de désabonnement sur { $host }.
wm-unsubscribed = La liste a accepté votre demande de désabonnement.
wm-open-page = Ouvrir la page

## Why a message is where it is

wm-in-junk = Ce message est dans les indésirables.
wm-why = Pourquoi est-il ici ?

## The keyboard

wm-shortcuts = Raccourcis clavier
wm-keys-list = Dans la liste, les flèches, Début et Fin déplacent le curseur, Entrée ouvre et Espace sélectionne. Maj étend la sélection.
wm-keys-on = Utiliser les raccourcis d’un seul caractère
wm-keycap-escape = Échap
wm-keycap-delete = Suppr
wm-key-next = Message suivant
wm-key-previous = Message précédent
wm-key-open = Ouvrir
wm-key-open-alone = Ouvrir sans la liste
wm-key-back = Retour à la liste
wm-key-select = Sélectionner
wm-key-all = Tout sélectionner
wm-key-go = Aller à un dossier
wm-key-search = Rechercher
wm-key-refresh = Actualiser
wm-key-compose = Nouveau message
wm-key-reply = Répondre
wm-key-reply-all = Répondre à tous
wm-key-forward = Transférer
wm-key-archive = Archiver
wm-key-delete = Supprimer
wm-key-spam = Spam ou non
wm-key-move = Déplacer
wm-key-labels = Étiquettes
wm-key-snooze = Mettre en attente
wm-key-flag = Suivre
wm-key-read = Marquer comme lu
wm-key-unread = Marquer comme non lu
wm-key-undo = Annuler
wm-key-help = Cette liste
wm-receipt-asked = { $list } demande un accusé de lecture.
wm-receipt-elsewhere = Le message ne vient pas de cette adresse. Un accusé confirmerait que la vôtre est utilisée.
wm-receipt-send = Envoyer l’accusé
wm-receipt-decline = Ignorer
wm-receipt-sent = L’accusé de lecture a été envoyé.
wm-receipt-answered = Cette demande a déjà été traitée ou ignorée.
wm-receipt-subject = Lu : { $subject }
wm-receipt-text = Votre message à { $address } a été affiché. Cela ne garantit pas qu’il a été lu ou compris.
wm-receipt = { $kind ->
    [displayed] { $address } a ouvert votre message.
    [deleted] Votre message à { $address } a été supprimé.
   *[other] Votre message à { $address } a été reçu, mais n’a peut-être pas été ouvert.
}
wm-no-identity = Ce compte n’a aucune adresse d’expédition.
wm-redirect = Rediriger
wm-redirect-help = Le message est transmis tel quel. Les réponses vont à son auteur.
wm-redirect-unverified = Le serveur ne peut pas garantir l’auteur de ce message. Celui-ci peut partir de { $address } sous le nom de l’auteur, qui recevra toujours les réponses.
wm-redirect-replace = Rediriger depuis mon adresse
wm-redirected = Redirigé vers { $list }.
wm-redirected-by = Redirigé par
