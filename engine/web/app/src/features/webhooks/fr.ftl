webhooks-help = Les webhooks signalent à d’autres systèmes, comme la facturation, les changements, les boîtes pleines et le courrier retenu. Chaque requête est signée, et réessayée pendant trois jours.
webhooks-empty = Aucun webhook
webhooks-empty-help = Ajoutez l’URL d’un récepteur compatible avec Standard Webhooks.
webhooks-add = Ajouter un webhook
webhooks-edit = Modifier le webhook
webhooks-url = URL
webhooks-url-help = Une adresse publique en https://. Les redirections ne sont pas suivies.
webhooks-of-reseller = Seulement les clients de { $name }
webhooks-events = Événements
webhooks-all = Tous les types
webhooks-some = Certains types
webhooks-choose-one = Choisissez au moins un type.
webhooks-types =
    { $count ->
        [one] { $count } type
       *[other] { $count } types
    }
webhooks-group-abuse = Abus
webhooks-group-quota = Stockage
webhooks-group-customers = Clients
webhooks-group-domains = Domaines
webhooks-group-accounts = Comptes
webhooks-group-aliases = Alias
webhooks-group-plans = Offres
webhooks-last-delivery = Dernière remise
webhooks-state-active = Actif
webhooks-state-failing = En échec
webhooks-state-paused = En pause
webhooks-state-needs-secret = Nouveau secret requis
webhooks-state-suspended = Revendeur désactivé
webhooks-needs-secret = Le serveur a été restauré depuis une sauvegarde. Les événements attendent le remplacement du secret.
webhooks-first-failure = Premier échec :
webhooks-last-error = Dernière erreur : { $error }
webhooks-retrying =
    { $count ->
        [one] { $count } événement est réessayé.
       *[other] { $count } événements sont réessayés.
    }
webhooks-given-up =
    { $count ->
        [one] { $count } événement a été abandonné.
       *[other] { $count } événements ont été abandonnés.
    }
webhooks-show-given-up = Événements abandonnés
webhooks-given-up-help = Voici les derniers événements que le récepteur ne recevra jamais. Le journal d’audit montre les changements faits à ces moments.
webhooks-expired = Événements expirés avec le journal d’audit
webhooks-type = Type
webhooks-time = Date
webhooks-id = Identifiant
webhooks-test = Envoyer un événement de test
webhooks-test-accepted = Le récepteur a accepté l’événement de test.
webhooks-test-failed = L’événement de test n’a pas été accepté.
webhooks-retry = Réessayer maintenant
webhooks-retried = Les événements en échec sont renvoyés.
webhooks-pause = Mettre en pause
webhooks-resume = Reprendre
webhooks-rotate = Remplacer le secret
webhooks-overlap = Le secret actuel
webhooks-overlap-day = Le garder un jour
webhooks-overlap-day-help = Les requêtes sont signées avec les deux secrets pendant que vous mettez le récepteur à jour.
webhooks-overlap-none = Cesser de l’utiliser maintenant
webhooks-overlap-none-help = Choisissez ceci si quelqu’un d’autre a pu en prendre connaissance.
webhooks-secret = Secret de signature
webhooks-secret-help = Le récepteur a besoin de ce secret pour vérifier les requêtes.
webhooks-delete = Supprimer le webhook ?
webhooks-delete-body = { $url } ne recevra plus d’événements, pas même ceux qui attendent.
error-unknown-webhook = Ce webhook n’existe pas.
error-invalid-webhook-url = Saisissez une URL en https:// sans mot de passe, sur le port 443 ou un port supérieur à 1023.
error-private-webhook-url = Cette adresse n’est pas publique. Un opérateur peut autoriser son réseau dans le réglage egress.allow_networks.
error-webhook-needs-reseller = Indiquez un revendeur qui peut se connecter.
error-too-many-webhook-tests = Trop d’événements de test ont été envoyés. Réessayez dans une minute.
audit-action-webhook-create = Webhook créé
audit-action-webhook-change = Webhook modifié
audit-action-webhook-secret = Secret du webhook remplacé
audit-action-webhook-delete = Webhook supprimé
audit-action-account-quota-level = Changement du niveau de remplissage de la boîte
audit-field-event-types = Types d’événements
audit-field-for-reseller = Revendeur
audit-field-used-bytes = Stockage utilisé
audit-field-quarantine-digest = Résumé quotidien de la quarantaine
