configuration-help = Les réglages en vigueur, et leur origine. Une modification s’applique à tous les nœuds, sans redémarrage.
configuration-search = Rechercher un réglage
configuration-show = Afficher
configuration-show-set = Les réglages définis
configuration-show-shared = Ceux du cluster
configuration-show-node = Ceux de chaque nœud
configuration-none = Aucun réglage ne correspond
configuration-count = { $count ->
    [one] { $count } réglage
   *[other] { $count } réglages
}
configuration-count-set = { $count ->
    [one] { $count } défini
   *[other] { $count } définis
}
configuration-setting = Réglage
configuration-value = Valeur en vigueur
configuration-default = Par défaut
configuration-default-is = Par défaut :
configuration-range = Valeurs permises
configuration-empty = Vide
configuration-origin = Origine
configuration-origin-default = Par défaut
configuration-origin-cluster = Cluster
configuration-origin-files = Fichiers
configuration-origin-node = Fichier du nœud { $node }
configuration-locked-node = Seul le fichier de chaque nœud peut le définir.
configuration-locked-files = Les fichiers de tous les nœuds le définissent. Modifiez-le là, ou retirez-le des fichiers.
configuration-locked-upgrade = En lecture seule jusqu’à la mise à jour de tous les nœuds.
configuration-secret-set = Défini, et non affiché
configuration-secret-replace = Remplacer
configuration-secret-file = Ce nœud le lit plutôt dans { $file }.
configuration-lines = Une entrée par ligne
configuration-table = Entrée { $number }
configuration-table-add = Ajouter une entrée
configuration-table-up = Monter
configuration-edit = Modifier un réglage
configuration-edit-key = Modifier { $key }
configuration-reset = Rétablir la valeur par défaut
configuration-saved = Enregistré, et en vigueur sur tous les nœuds.
configuration-unchanged = Rien n’a changé.
configuration-saved-pending = { $count ->
    [one] Enregistré, mais le nœud { $nodes } ne l’a pas confirmé. Un nœud arrêté l’appliquera à son démarrage.
   *[other] Enregistré, mais les nœuds { $nodes } ne l’ont pas confirmé. Un nœud arrêté l’appliquera à son démarrage.
}

configuration-on-node = Nœud { $node } :
configuration-not-in-file = absent de son fichier
configuration-differs = Les fichiers de configuration diffèrent sur { $key }
configuration-differs-shared = La valeur du cluster s’applique tant que les fichiers de tous les nœuds ne concordent pas.
configuration-differs-own = Chaque nœud suit son propre fichier jusqu’à ce que vous enregistriez une valeur ici, ou que les fichiers concordent.
configuration-problems = Certains réglages ne sont pas en vigueur
configuration-restart = Ces modifications prendront effet au redémarrage du nœud
configuration-silent = { $count ->
    [one] Le nœud { $nodes } n’a pas répondu : ses réglages n’ont pas été comparés.
   *[other] Les nœuds { $nodes } n’ont pas répondu : leurs réglages n’ont pas été comparés.
}

configuration-history-help = Les 200 dernières modifications des réglages du cluster.
configuration-history-empty = Aucun réglage n’a été modifié
configuration-version = Version
configuration-changes = Modifications
configuration-revert = Rétablir
configuration-revert-version = Rétablir l’état d’avant la version { $version }
configuration-revert-title = Rétablir l’état d’avant la version { $version } ?
configuration-revert-backup = Cela change ce qu’exige une restauration. Conservez les données de récupération des sauvegardes actuelles comme des précédentes.

configuration-test = Tester
configuration-test-passed = Le test a réussi sur le nœud { $node }
configuration-test-failed = Le test a échoué sur le nœud { $node }
configuration-further = Tous les réglages de ce service

configuration-acme-help = Le serveur peut commander ses certificats à une autorité de certification (ACME), et les renouveler.
configuration-acme-on = Les certificats automatiques sont activés. La liste des certificats indique si les commandes aboutissent.
configuration-acme-off = Les certificats automatiques sont désactivés. Activez-les ci-dessous, ou importez votre propre certificat.
configuration-key-acme-enabled = Commander les certificats automatiquement
configuration-key-acme-enabled-help = Vous acceptez ainsi les conditions d’utilisation de l’autorité de certification.
configuration-key-acme-names = Noms d’hôte
configuration-key-acme-names-help = Ils doivent pointer vers ce serveur. Si la liste est vide, les noms du serveur sont utilisés.
configuration-key-acme-contact = Adresse de contact
configuration-key-acme-contact-help = Facultative. Elle est transmise à l’autorité de certification.
configuration-key-acme-challenge = Défi
configuration-key-acme-challenge-help = L’autorité se connecte au port 443 pour tls-alpn-01, et au port 80 pour http-01. dns-01 exige les mises à jour DNS.
configuration-key-acme-directory = Répertoire ACME
configuration-key-acme-directory-help = Par défaut, celui de Let’s Encrypt.
configuration-key-acme-eab-key-id = Identifiant de clé du compte externe
configuration-key-acme-eab-key-id-help = Seulement pour une autorité qui exige une liaison à un compte externe.
configuration-key-acme-eab-key = Clé HMAC du compte externe

configuration-backup-help = L’endroit où le serveur conserve ses sauvegardes. La réplication ne protège pas d’une suppression.
configuration-backup-on = Le dépôt est { $value }. La liste des sauvegardes indique si elles aboutissent.
configuration-backup-off = Aucune sauvegarde n’est faite.
configuration-key-backup-repository = Dépôt
configuration-key-backup-repository-help = s3://BUCKET/PRÉFIXE, ou le chemin absolu d’un dossier commun à tous les nœuds. Sans dépôt, aucune sauvegarde n’est faite.
configuration-key-backup-s3-endpoint = Point d’accès S3
configuration-key-backup-s3-endpoint-help = L’URL du service, sauf pour celui d’Amazon.
configuration-key-backup-s3-region = Région
configuration-key-backup-s3-access-key-id = Identifiant de la clé d’accès
configuration-key-backup-s3-secret-key = Clé d’accès secrète
configuration-key-backup-key = Clé de chiffrement
configuration-key-backup-key-help = Générez-en une, ou collez la clé d’un dépôt existant. Une fois enregistrée, elle n’est plus jamais affichée.
configuration-backup-generate = Générer une clé
configuration-backup-key-needed = Générez une clé, ou collez-en une.
configuration-backup-new-key = Les sauvegardes existantes ne sont lisibles qu’avec la clé actuelle. Conservez-en votre copie, et donnez un dépôt vide à la nouvelle clé.
configuration-recovery = Données de récupération
configuration-recovery-help = Si le cluster est perdu, ses réglages le sont aussi. Rien ne peut alors être restauré sans l’adresse du dépôt, ses identifiants et la clé. Conservez-les hors de ce serveur, par exemple dans un gestionnaire de mots de passe.
configuration-recovery-partial = Le fichier ne contient pas les secrets déjà enregistrés, car ils ne sont jamais affichés. Conservez aussi votre copie précédente.
configuration-recovery-download = Télécharger les données de récupération
configuration-recovery-copy = Copier les données de récupération
configuration-recovery-confirm = J’ai rangé les données de récupération hors de ce serveur
configuration-recovery-needed = Rangez d’abord les données de récupération, puis confirmez-le ici.
configuration-recovery-comment = « estafette backup restore --all » exige ces réglages. Gardez ce fichier secret, et hors du serveur.
configuration-recovery-kept = { $name } n’a pas changé. Reprenez-le de votre copie précédente.
configuration-recovery-in-file = { $name } se trouve dans { $file } sur le serveur. Conservez aussi une copie de ce fichier.

configuration-antivirus-help = Le serveur soumet le courrier entrant à clamd, de ClamAV, que vous installez et exécutez à côté.
configuration-antivirus-on = L’antivirus est { $value }. Le tableau de bord signale s’il ne répond pas.
configuration-antivirus-off = Aucun antivirus n’est configuré : le courrier n’est pas analysé.
configuration-key-filter-antivirus = Adresse de clamd
configuration-key-filter-antivirus-help = hôte:port, ou le chemin de son socket sur chaque nœud, par exemple /run/clamav/clamd.ctl. Sans adresse, le courrier n’est pas analysé.
configuration-key-filter-antivirus-defer = Différer le courrier quand l’antivirus est indisponible
configuration-key-filter-antivirus-defer-help = Sinon, il est distribué et marqué comme non analysé.

configuration-relay-help = Un hôte relais (smarthost) prend en charge le courrier sortant, par exemple là où le port 25 est bloqué.
configuration-relay-on = Le courrier sortant passe par { $value }, sauf exception prévue par une route.
configuration-relay-off = Aucun hôte relais n’est configuré pour l’ensemble du courrier sortant.
configuration-key-relay-host = Hôte et port
configuration-key-relay-host-help = Par exemple smtp.example.net:587. Si le champ est vide, aucun relais n’est utilisé.
configuration-key-relay-tls = TLS
configuration-key-relay-tls-help = « required » impose STARTTLS, comme sur le port 587. « implicit » convient au port 465. « starttls » n’utilise TLS que s’il est proposé.
configuration-key-relay-verify-certificate = Vérifier le certificat de l’hôte
configuration-key-relay-verify-certificate-help = Sinon, quiconque se trouve sur le chemin vers l’hôte peut lire le courrier et le mot de passe. Il faut « required » ou « implicit ». Pour une autorité privée, définissez plutôt relay.ca dans les fichiers de configuration.
configuration-key-relay-username = Nom d’utilisateur
configuration-key-relay-username-help = Si le champ est vide, le serveur ne s’authentifie pas.
configuration-key-relay-password = Mot de passe
configuration-key-relay-routes = Routes
configuration-key-relay-routes-help = Des exceptions par domaine. La première route qui correspond s’applique, et ne reprend aucun réglage de l’hôte relais.
configuration-key-relay-routes-recipient-domains = Domaines des destinataires
configuration-key-relay-routes-recipient-domains-help = Des noms, ou *.nom pour tous les sous-domaines. Si le champ est vide, tout domaine correspond. Pour un domaine hébergé, la route ne prend que les destinataires inconnus.
configuration-key-relay-routes-sender-domains = Domaines des expéditeurs
configuration-key-relay-routes-sender-domains-help = Si le champ est vide, tout expéditeur correspond. Laissez-le vide si le domaine des destinataires est hébergé ici.
configuration-key-relay-routes-host = Hôte et port
configuration-key-relay-routes-host-help = Si le champ est vide, ce courrier est remis directement.
configuration-key-relay-routes-protocol = Protocole
configuration-key-relay-routes-protocol-help = « lmtp » convient à un serveur de listes comme Mailman, ou à un serveur de boîtes comme Dovecot.
configuration-key-relay-routes-tls = TLS
configuration-key-relay-routes-tls-help = « required » exige STARTTLS. « implicit » convient au port 465. « starttls » n’utilise TLS que s’il est proposé.
configuration-key-relay-routes-verify-certificate = Vérifier le certificat de l’hôte
configuration-key-relay-routes-username = Nom d’utilisateur
configuration-key-relay-routes-password = Mot de passe
configuration-key-relay-routes-max-connections = Connexions depuis chaque nœud

configuration-dns-update-help = Si vous hébergez les zones des domaines, le serveur peut publier leurs enregistrements sur votre serveur de noms (RFC 2136).
configuration-dns-update-on = Le serveur envoie ses mises à jour à { $value }. La page DNS de chaque domaine indique ce qui est publié.
configuration-dns-update-off = Le serveur n’écrit rien dans le DNS.
configuration-key-dns-update-server = Serveur de noms primaire
configuration-key-dns-update-server-help = Par exemple ns1.example.net:53. Dès l’enregistrement, les enregistrements de tous les domaines prouvés de ses zones sont publiés.
configuration-key-dns-update-key-name = Nom de la clé TSIG
configuration-key-dns-update-key-algorithm = Algorithme
configuration-key-dns-update-key = Secret de la clé
configuration-key-dns-update-key-help = En base64.
configuration-key-dns-update-delegation-name = Nom pour les clés DKIM déléguées
configuration-key-dns-update-delegation-name-help = Facultatif. Un nom dans l’une de vos zones, par exemple dkim.example.net. Un domaine dont la zone est ailleurs publie alors des CNAME une seule fois, et le serveur renouvelle ses clés.

error-unknown-setting = Le réglage { $key } n’existe pas.
error-setting-not-shared = { $key } est propre à une machine. Définissez-le dans le fichier de configuration de chaque nœud.
error-setting-secret-needed = Saisissez de nouveau { $key }, car le serveur auquel il est envoyé a changé.
error-setting-read-only = { $key } provient des fichiers de configuration. Modifiez-le là, ou retirez-le d’abord des fichiers.
error-declared-twice = L’état déclaré nomme deux fois le même objet.
error-settings-not-shared-yet = Les réglages ne sont modifiables ici qu’une fois tous les nœuds mis à jour.
error-unknown-settings-version = Cette modification ne figure plus dans l’historique.
error-invalid-setting = Cette valeur est inutilisable : { $detail }
error-settings-changed = Quelqu’un a modifié les réglages entre-temps : rien n’a été enregistré. Vérifiez les valeurs en vigueur, puis enregistrez de nouveau.
