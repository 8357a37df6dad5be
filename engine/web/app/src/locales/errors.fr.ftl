## The API's error codes. $message is the server's own text, which is English.

error-network = Le serveur est injoignable. Vérifiez votre connexion et réessayez.
error-too-many-changes = Vous avez fait trop de modifications en peu de temps. Réessayez dans une minute.
error-unavailable = Le serveur est momentanément indisponible. Réessayez dans un instant.
error-not-ready = Le serveur démarre. Réessayez dans un instant.
error-outcome-unknown = Le serveur n’a pas confirmé la modification. La page a été actualisée : vérifiez si elle a pris effet avant de réessayer.
error-internal = Le serveur a rencontré une erreur. Son journal en donne le détail.
error-disk-full = Le disque du serveur est presque plein. Prévenez l’opérateur.
error-not-allowed = Vous n’avez pas le droit d’effectuer cette action.
error-authentication-required = Connectez-vous pour continuer.
error-authentication-failed = L’identifiant ou le mot de passe est incorrect.
error-account-disabled = Ce compte est désactivé. Contactez votre administrateur.
error-too-many-failures = Trop de tentatives. Patientez quelques minutes, puis réessayez.
error-backup-not-configured = Les sauvegardes ne sont pas configurées sur ce serveur.
error-backup-busy = D’autres tâches de sauvegarde sont en attente. Réessayez quand elles seront terminées.
error-backup-failed = Les sauvegardes sont illisibles pour le moment. Réessayez plus tard.
error-unknown-backup-job = Le serveur ne connaît plus cette tâche. Relancez-la.
error-cross-site-request = La requête provenait d’un autre site et a été refusée.
error-invalid-value = Cette valeur est incorrecte ({ $message }).
error-invalid-json =
    { $problem ->
        [missing] Une valeur est obligatoire. Saisissez-la.
        [unknown] Le serveur ne connaît pas une partie de la requête. Rechargez la page.
        [syntax] Le serveur n’a pas pu lire la requête. Raccourcissez la saisie ou rechargez la page.
       *[invalid] Cette valeur est mal formée ou hors limites. Corrigez-la.
    }
error-invalid-query =
    { $problem ->
        [missing] Une valeur est obligatoire. Saisissez-la.
        [unknown] Le serveur ne connaît pas une partie de la requête. Rechargez la page.
        [syntax] Le serveur n’a pas pu lire la requête. Raccourcissez la saisie ou rechargez la page.
       *[invalid] Cette valeur est mal formée ou hors limites. Corrigez-la.
    }
error-invalid-path = Ce nom est incorrect. Vérifiez son orthographe.
error-invalid-text = Cette valeur est vide, trop longue ou contient des caractères interdits. Corrigez-la.
error-invalid-domain = Saisissez un nom de domaine tel que example.org.
error-invalid-prefix = Utilisez au plus 32 lettres minuscules et chiffres, avec une lettre au début et à la fin.
error-invalid-operator-name = Le nom d’un opérateur ne doit pas se terminer par un chiffre. Choisissez-en un autre.
error-invalid-mailbox = Ce dossier ne peut pas être utilisé. Choisissez-en un autre.
error-history-owner-only = Seul le titulaire du compte peut voir, restaurer ou effacer son courrier supprimé.
error-unknown-version = Cette version n’est plus dans l’historique. Rechargez la liste.
error-history-out-of-range = L’état de la boîte à ce moment n’est pas connu. Choisissez un moment passé plus récent.
error-invalid-mailbox-name = Ce nom de dossier est incorrect. Utilisez un nom plus court, sans caractères spéciaux.
error-invalid-selector = Utilisez des lettres, des chiffres et des tirets pour le sélecteur.
error-format-not-active = Cette fonction sera disponible une fois tous les nœuds mis à jour.
error-starting = Le serveur démarre. Réessayez dans un instant.
error-invalid-node-address = Saisissez un hôte et un port, par exemple mx2.example.org:7400.
error-invalid-advertise-address = Les autres nœuds ne peuvent pas joindre l’adresse de ce nœud. Corrigez-la dans le fichier de configuration.
error-out-of-range = Saisissez un nombre compris entre { $min } et { $max }.
error-incomplete-body = L’envoi a été interrompu. Réessayez.
error-too-large = La taille dépasse ce que le serveur autorise. Envoyez un contenu plus petit.
error-too-many = Il y a trop d’entrées. Retirez-en quelques-unes.
error-too-many-targets = Cette adresse aurait trop de destinations. Retirez-en quelques-unes.
error-too-many-mailboxes = Le compte a trop de dossiers. Supprimez-en quelques-uns.
error-unsupported-media-type = Le serveur n’accepte pas ce type de contenu.
error-confirmation-required = Saisissez le nom pour confirmer.
error-no-such-path = Le serveur ne connaît pas cette requête. Rechargez la page.
error-method-not-allowed = Le serveur ne connaît pas cette requête. Rechargez la page.
error-unknown-plan = Cette offre n’existe pas. Choisissez-en une dans la liste.
error-unknown-domain = Ce domaine n’est pas hébergé ici. Vérifiez son orthographe.
error-unknown-account = Ce compte n’existe pas. Vérifiez l’identifiant ou l’adresse.
error-unknown-alias = Cet alias n’existe pas. Vérifiez son adresse.
error-unknown-address = Le compte n’a pas l’adresse { $address }. Ajoutez-la d’abord.
error-unknown-destination = « { $text } » n’est ni une adresse ni un identifiant. Vérifiez son orthographe.
error-unknown-recipient = Aucun compte ni alias n’a l’adresse { $text }. { $suggestion ->
    [none] Vérifiez son orthographe ou créez-la d’abord.
   *[other] Vouliez-vous dire { $suggestion } ?
  }
error-invalid-successor = Le successeur doit être un autre compte du même client, et accepter le courrier.
error-unknown-shard = La partition { $shard } n’existe pas. Choisissez-en une autre.
error-unknown-node = Ce nœud n’existe pas.
error-unknown-token = Ce jeton n’existe pas.
error-unknown-message = Ce message n’existe plus.
error-unknown-mailbox = Ce dossier n’existe pas.
error-unknown-session = Cette session est déjà terminée.
error-unknown-report = Ce rapport n’existe plus.
error-unknown-file = Ce fichier n’existe pas.
error-unknown-auto-reply = Cette réponse automatique n’existe pas.
error-unknown-grantee = Saisissez un autre compte de la même organisation, ou « anyone ».
error-unknown-collection = Cet agenda ou ce carnet d’adresses n’existe pas, ou ne peut pas être partagé.
error-invalid-rights = Saisissez les droits sous forme de lettres parmi lrswipkxtea.
error-unknown-grant = Cette autorisation n’existe pas.
error-unknown-dkim-key = Cette clé DKIM n’existe pas.
error-name-taken = { $name } est déjà utilisé. Choisissez un autre nom.
error-prefix-taken = Un autre domaine utilise le préfixe { $prefix }. Choisissez-en un autre.
error-plan-limit =
    { $limit ->
        [storage] Le stockage de l’offre ne suffit pas. Réduisez un quota ou demandez une offre supérieure.
        [domains] L’offre limite le nombre de domaines à { $allowed }. Supprimez-en un ou demandez une offre supérieure.
        [subdomains] L’offre limite le nombre de sous-domaines à { $allowed }. Supprimez-en un ou demandez une offre supérieure.
        [aliases] L’offre limite le nombre d’alias à { $allowed }. Supprimez-en un ou demandez une offre supérieure.
       *[mailboxes] L’offre limite le nombre de boîtes aux lettres à { $allowed }. Supprimez-en une ou demandez une offre supérieure.
    }
error-plan-in-use = Des domaines utilisent cette offre. Attribuez-leur d’abord une autre offre.
error-has-subdomains = Ce domaine a des sous-domaines. Supprimez-les d’abord.
error-not-a-subdomain = Le nom doit se terminer par .{ $parent }, qui ne doit pas être lui-même un sous-domaine.
error-subdomain-plan = Un sous-domaine partage l’offre de son domaine parent. Modifiez plutôt l’offre de celui-ci.
error-alias-loop = Le courrier tournerait en boucle : { $path }. Retirez la destination qui ramène au départ.
error-no-destinations = Le courrier n’aurait aucune destination. Ajoutez-en une.
error-primary-address = L’adresse principale ne peut être ni retirée ni désactivée. Choisissez d’abord une autre adresse principale.
error-default-address = Chaque domaine a besoin de cette adresse. Modifiez plutôt ses destinations.
error-administrator-needed = Ce compte administre { $domain }. Désignez d’abord un autre administrateur.
error-erased = Ce compte ou ce client a été effacé et ne peut pas être restauré.
error-unknown-erasure = Cet effacement n’existe pas.
error-ambiguous-name = Plusieurs comptes ou clients ont porté ce nom. Choisissez-en un par son identifiant.
error-last-operator = Le dernier opérateur ne peut pas être retiré. Ajoutez-en d’abord un autre.
error-other-domain = Cet élément appartient à un autre domaine. Choisissez un compte ou un alias de ce domaine.
error-no-mailbox = Ce compte n’a pas de boîte aux lettres. Choisissez un compte d’un domaine.
error-over-quota = La boîte est pleine. Supprimez du courrier ou augmentez le quota.
error-mailbox-full = Ce dossier contient trop de messages. Déplacez-en ou supprimez-en quelques-uns.
error-mailbox-exists = Un dossier de ce nom existe déjà. Choisissez un autre nom.
error-password-hash = Cette empreinte de mot de passe n’est pas prise en charge.
error-exhausted = Il ne reste plus d’identifiants disponibles.
error-shard-in-use = La partition { $shard } contient encore des comptes. Déplacez-les d’abord.
error-command-unresolved = La commande échoue toujours, ou l’état de ses répliques ne le permet pas pour l’instant.
error-already-clustered = Ce serveur fait déjà partie d’un cluster.
error-not-clustered = Ce serveur ne fait pas encore partie d’un cluster. Créez d’abord le cluster.
error-node-removed = Ce nœud a été retiré.
error-node-in-use = Ce nœud héberge encore des répliques. Videz-le d’abord.
error-node-dead = Le nœud { $node } a été déclaré hors service. Choisissez-en un autre.
error-node-twice = Un nœud est indiqué deux fois.
error-last-node = Le cluster a besoin d’au moins un nœud actif. Ajoutez-en d’abord un autre.
error-no-replicas = Une partition a besoin d’au moins une réplique.
error-token-used = Ce jeton a déjà servi. Créez-en un autre.
error-token-expired = Ce jeton a expiré. Créez-en un autre.
error-migration-in-progress = Ce compte est en cours de déplacement. Réessayez ensuite.
error-no-migration = Ce compte n’est pas en cours de déplacement.
error-dkim-key-active = Cette clé signe le courrier. Activez-en d’abord une autre.
error-dkim-key-pending = La clé { $selector } attend encore son enregistrement DNS. Publiez-le ou retirez la clé.
error-reports-disabled = Les rapports sont désactivés dans la configuration.
error-invalid-address = « { $text } » n’est pas une adresse. Saisissez par exemple nom@example.org.
error-invalid-local-part = « { $text } » ne peut pas être le début d’une adresse. Utilisez des lettres, des chiffres, des points et des tirets.
error-invalid-address-or-domain = Saisissez une adresse ou un nom de domaine.
error-invalid-username = Utilisez des lettres minuscules et des chiffres pour l’identifiant, en commençant par une lettre.
error-invalid-ip-address = Saisissez une adresse IP telle que 192.0.2.1.
error-invalid-host = Saisissez un nom d’hôte ou une adresse IP, avec un port facultatif.
error-host-without-reroute = Un hôte ne sert qu’à réacheminer le courrier. Laissez ce champ vide.
error-invalid-session-id = Ce n’est pas l’identifiant d’une session. Choisissez-en une dans la liste.
error-invalid-queue-id = Ce n’est pas l’identifiant d’un message en attente. Copiez-le depuis la file d’attente ou le journal des messages.
error-invalid-reason = Utilisez au plus { $max } caractères, sans accents.
error-invalid-sender-pattern = Saisissez une adresse, @ suivi d’un domaine, ou *.
error-invalid-file-name = Ce nom de fichier est incorrect. Utilisez un nom plus court, sans barre oblique ni caractères spéciaux.
error-invalid-dkim-key = Cette clé ne peut pas signer le courrier. Collez une clé privée RSA ou Ed25519 non chiffrée, au format PEM.
error-invalid-choice = Choisissez parmi ces valeurs : { $choices }.
error-invalid-cursor = Cette page de la liste n’est plus connue. Revenez à la première page.
error-imap-import-failed = L’import ne peut pas démarrer : { $reason }
error-state-mismatch = Un autre import de ce dossier a commencé. Attendez sa fin, puis réessayez.
error-dav-import-failed = Impossible de copier les agendas et les contacts : { $reason }
error-dav-import-full = Le compte n’a pas la place pour toutes les entrées. Libérez de l’espace, puis relancez l’import pour le reste.
error-dav-login-rejected = L’ancien serveur a refusé ces identifiants.
error-dav-url-without-login = Avec un utilisateur maître, l’adresse doit contenir { "{login}" } à la place de l’identifiant.
error-invalid-dav-url = Saisissez une adresse qui commence par https://, sans nom ni mot de passe.
error-too-many-dav-imports = Trop de tentatives. Réessayez dans une minute.
error-unknown-imap-import = Ce compte n’a pas d’import de courrier.
error-unsupported-password-hash = Cette empreinte de mot de passe ne peut pas être importée. Définissez un nouveau mot de passe.
error-invalid-import-id = L’identifiant d’un message importé doit compter 32 chiffres hexadécimaux.
error-invalid-flag = Un indicateur du message n’est pas valable en IMAP. Retirez-le.
error-invalid-batch = Le lot de messages est mal formé. Envoyez-le de nouveau.
error-value-required = Une valeur est obligatoire. Saisissez-la.
error-selection-required = Indiquez d’abord à quoi cette action s’applique.
error-no-other-shard = Il ne reste aucune autre partition pour les comptes. Conservez-en ou ajoutez-en une.
error-account-on-other-nodes = Ce nœud ne stocke pas le courrier du compte. Interrogez un nœud qui le stocke.
error-not-slowed-down = Cette destination n’est plus ralentie. Actualisez la liste.
error-not-held = Bloquez le courrier sortant du compte avant de le supprimer.
error-limit-zero = Saisissez un nombre supérieur à zéro, ou choisissez de ne pas limiter.
error-above-server-limit = Le serveur n’accepte pas les messages de cette taille. Saisissez une taille inférieure ou augmentez smtp.max_message_size.
error-above-ceiling = Seul un opérateur peut porter cette limite au-delà de { $max }. Saisissez une valeur inférieure.
error-unknown-pool = Le serveur n’a pas ce groupe d’adresses. Définissez-le d’abord dans le fichier de configuration.
error-unknown-stage = Le filtre n’a pas ce contrôle. Choisissez-en un dans la liste.
error-stage-required = La liste de blocage ne peut pas être désactivée. Retirez plutôt ses entrées.
error-invalid-certificate = Ce certificat est inutilisable. Fournissez une chaîne valide et sa clé non chiffrée, toutes deux au format PEM.
error-move-superseded = Le transfert a été annulé ou repris.
error-domain-not-migrating = Le domaine n’est pas en migration.
error-domain-migrating = Le domaine est en migration. Terminez d’abord celle-ci.
error-no-old-server = Indiquez d’abord l’ancien serveur.
error-no-old-password = L’ancien mot de passe est inconnu. Donnez-le dans un fichier CSV, indiquez un utilisateur maître ou attendez une connexion.
error-unmoved-accounts = Comptes non transférés : { $count }. Transférez-les ou marquez-les comme transférés.
error-last-collection-needed = Du courrier a pu arriver dans les anciennes boîtes. Terminez la migration pour le relever.
error-domain-in-service = Le domaine a ici des comptes en service, qui ne recevraient plus de courrier.
error-move-in-progress = Un compte est en cours de transfert. Attendez, ou annulez ce transfert.
error-account-moved = Ce compte est déjà transféré.
error-account-marked-moved = Ce compte est considéré comme transféré. S’il est sur l’ancien serveur, indiquez-le d’abord.
error-master-password-needed = L’adresse a changé : saisissez à nouveau le mot de passe.
error-old-passwords-stored = L’adresse ne peut changer que si les mots de passe enregistrés sont effacés.
error-old-server-port = Seul un opérateur peut choisir d’autres ports que 25 pour le courrier entrant, et 465 ou 587 pour l’envoi.
error-old-login-by-token = Un jeton d’API ne peut changer ni le nom ni le mot de passe d’un compte sur l’ancien serveur.
error-old-login-unconfirmed = Un client a peut-être nommé ce compte. Attendez sa connexion, ou confirmez son ancien identifiant dans un fichier CSV.
error-administrator-not-moved = L’ancien serveur a aussi { $address }. Pour copier cette boîte, marquez le compte comme sur l’ancien serveur, puis transférez-le. Pour y renoncer, marquez-le comme transféré.
error-passwords-not-learned = Certains comptes ne se sont pas encore connectés et auraient besoin d’un nouveau mot de passe.
error-release-before-move = La boîte est encore sur son ancien serveur. Libérez le message après son transfert.
error-import-in-progress = Ce compte a un import de courrier inachevé. Attendez sa fin, ou retirez-le.
