## Retention rules

retention-help = Une règle supprime les messages un certain nombre de jours après leur arrivée dans un dossier. Les titulaires la voient sur le dossier dans le webmail.
retention-own-customer = Règles de ce client
retention-own-domain = Règles de ce domaine
retention-own-account = Règles de ce compte
retention-none = Aucune règle
retention-junk = Tant qu’aucune règle ne vise les indésirables, le délai du filtre antispam s’y applique aussi.
retention-not-in-plan = L’offre ne comprend pas les règles de conservation. Les règles existantes restent en vigueur jusqu’à leur retrait.
retention-inherited = Règles héritées
retention-inherited-help = Elles s’appliquent aux dossiers qu’aucune règle plus proche ne couvre. Les règles d’un compte priment sur celles de son domaine, qui priment sur celles du client.
retention-source = Définie pour
retention-source-domain = Domaine
retention-source-customer = Client
retention-add = Ajouter une règle
retention-edit = Modifier la règle
retention-remove = Retirer la règle
retention-folder = Dossier
retention-folder-all = Tous les dossiers
retention-folder-inbox = Boîte de réception
retention-folder-drafts = Brouillons
retention-folder-sent = Envoyés
retention-folder-junk = Indésirables
retention-folder-trash = Corbeille
retention-folder-archive = Archives
retention-folder-named = Autre dossier
retention-name = Nom du dossier
retention-name-help = Le nom complet, par exemple Listes/Actualités. Les majuscules comptent.
retention-subfolders = Sous-dossiers
retention-with-subfolders = Inclure ses sous-dossiers
retention-days = Jours avant la suppression
retention-days-help = Ils comptent depuis l’arrivée du message dans le dossier. 0 soustrait le dossier aux règles plus générales.
retention-deleted = Suppression des messages
retention-after =
    { $count ->
        [one] Après { $count } jour
       *[other] Après { $count } jours
    }
retention-never = Jamais
retention-duplicate = Ce dossier a déjà une règle.
retention-preview = Voir l’effet
retention-deletes =
    { $count ->
        [one] { $count } message ({ $size }) sera supprimé
       *[other] { $count } messages ({ $size }) seront supprimés
    } d’ici une heure dans { $accounts ->
        [one] { $accounts } compte
       *[other] { $accounts } comptes
    }.
retention-deletes-nothing = Aucun message n’est assez ancien pour être supprimé maintenant.
retention-largest = Comptes les plus touchés
retention-messages = Messages
retention-size = Taille
retention-history = Les titulaires peuvent restaurer les messages supprimés tant que leur historique les garde.
retention-held =
    { $count ->
        [one] { $count } compte est sous conservation légale. Aucune règle n’y supprime rien.
       *[other] { $count } comptes sont sous conservation légale. Aucune règle n’y supprime rien.
    }
retention-unexamined =
    { $count ->
        [one] { $count } compte n’a pas pu être examiné. Réessayez plus tard.
       *[other] { $count } comptes n’ont pas pu être examinés. Réessayez plus tard.
    }
retention-save-and-delete = Enregistrer et supprimer
audit-action-customer-retention = Règles de conservation modifiées
audit-action-domain-retention = Règles de conservation modifiées
audit-field-retention-rule = Règle de conservation


## La journalisation

journal-help = La journalisation envoie à une archive une copie de tout le courrier entrant, sortant et interne de ce domaine, avec tous ses destinataires.
journal-state = État
journal-on = Active
journal-off = Inactive
journal-delayed = Des rapports attendent
journal-archive = Archive
journal-none = Aucune
journal-scope = Comptes
journal-everybody = Tous les comptes de ce domaine
journal-left-out = { $count ->
    [one] Un compte est exclu, car il est fermé à la personne qui a choisi l’archive.
   *[other] { $count } comptes sont exclus, car ils sont fermés à la personne qui a choisi l’archive.
}
journal-waiting = Dans la file d’attente
journal-reports = { $count ->
    [0] Aucun rapport
    [one] Un rapport, { $size }
   *[other] { $count } rapports, { $size }
}
journal-last-reply = Dernière réponse
journal-last-attempt = Dernière tentative
journal-full = Tant de rapports attendent que le courrier de ce domaine est différé. Réparez l’archive, ou choisissez-en une autre.
journal-incomplete = Une partie de la file d’attente est injoignable : d’autres rapports attendent peut-être.
journal-closed = Cette journalisation couvre des comptes qui vous sont fermés : vous ne pouvez pas la modifier.
journal-not-in-plan = Votre offre ne comprend pas la journalisation.
journal-start = Activer la journalisation
journal-change = Changer d’archive
journal-address = Adresse de l’archive
journal-address-help = Une de vos boîtes aux lettres, ou une adresse sur un autre serveur, qui reçoit d’abord un code. Les rapports en attente vont à la nouvelle adresse.
journal-code = Code
journal-code-sent = Rien n’a encore changé. Saisissez le code qui vient d’être envoyé à { $address }. Laissez le champ vide pour le recevoir à nouveau.
journal-saved = L’archive est enregistrée.
journal-retry = Réessayer maintenant
journal-retried = { $count ->
    [one] { $count } rapport est renvoyé.
   *[other] { $count } rapports sont renvoyés.
}
journal-discard = Supprimer les rapports en attente
journal-discard-body = L’archive ne recevra jamais ces messages. Le journal d’audit en garde la trace.
journal-discarded = { $count ->
    [one] { $count } rapport a été supprimé.
   *[other] { $count } rapports ont été supprimés.
}
journal-end = Arrêter la journalisation
journal-end-body = Le courrier suivant ne sera pas archivé. Les rapports en attente iront encore à l’archive.
error-invalid-archive = L’archive doit être une boîte aux lettres du même client, ou une adresse sur un autre serveur.
error-archive-in-use = La journalisation de { $domain } a besoin de sa boîte d’archive. Changez d’abord d’archive, ou arrêtez-la.
error-archive-unproven = Une archive sur un autre serveur demande le code qui lui a été envoyé.
error-wrong-archive-code = Le code est incorrect, ou a expiré.
error-archive-needs-no-code = Cette archive ne demande pas de code.
error-journal-report = Ceci est un rapport de journalisation. Il ne peut être supprimé que sur la page de sa journalisation.

legal-hold-help = Une conservation légale garde tout le contenu d’un compte, même ce que son titulaire supprime. Le titulaire n’en est pas informé. Le compte ne peut pas être supprimé pendant ce temps.
legal-hold-place = Imposer une conservation légale
legal-hold-placed = { $name } est sous conservation légale.
legal-hold-edit = Modifier le motif
legal-hold-reason = Motif
legal-hold-reason-help = L’affaire ou le numéro du dossier. Il figure dans le journal d’audit.
legal-hold-since = Depuis
legal-hold-size = Données supprimées
legal-hold-by-operator = Imposée par un opérateur
legal-hold-pending = Pas encore en vigueur
legal-hold-pending-help = Cette conservation légale n’est pas encore en vigueur, car le courrier du compte est indisponible. Le serveur continue d’essayer.
legal-hold-lift = Lever la conservation légale
legal-hold-lift-title = Lever la conservation légale de { $name } ?
legal-hold-lift-effect = Le courrier supprimé qu’elle garde ne pourra plus être recherché ni exporté, et expirera. Les règles de rétention s’appliqueront de nouveau.
legal-hold-lifted = La conservation légale de { $name } est levée.
legal-hold-none = Aucune conservation légale
legal-hold-none-help = Cette liste omet votre propre compte et les comptes qui vous sont fermés.
legal-hold-mail-help = Le courrier actuel et supprimé de ce compte. Le journal d’audit enregistre chaque recherche, aperçu et export.
legal-hold-search = Chercher dans les adresses, l’objet et le texte
legal-hold-messages = Messages
legal-hold-from = Depuis le
legal-hold-to = Jusqu’au
legal-hold-no-mail = Le compte n’a aucun courrier
legal-hold-unreadable = Illisible
legal-hold-text-only = Seul le texte est affiché. L’export contient le message entier.
legal-hold-export = Export
legal-hold-export-help = Une archive avec tout le courrier, les contacts et les événements. Les éléments supprimés sont dans son dossier « deleted ».
error-legal-hold = { $name } est sous conservation légale. Ce compte ne peut être ni supprimé, ni purgé, ni effacé avant sa levée.
error-no-legal-hold = Ce compte n’est pas sous conservation légale.
error-own-legal-hold = Personne ne peut voir ni modifier la conservation légale de son propre compte. Adressez-vous à une autre personne autorisée.
