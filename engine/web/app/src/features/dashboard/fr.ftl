dashboard-title = Tableau de bord
dashboard-help = L’état et la charge de l’ensemble du serveur. Les graphiques sur 24 heures commencent au dernier démarrage des nœuds.
dashboard-attention = { $count ->
    [one] Le serveur accepte le courrier, mais un point demande votre attention.
   *[other] Le serveur accepte le courrier, mais { $count } points demandent votre attention.
}
dashboard-urgent = { $count ->
    [one] Le service est perturbé : un point demande votre attention immédiate.
   *[other] Le service est perturbé : { $count } points demandent votre attention immédiate.
}
dashboard-accounts = Comptes
dashboard-domains = { $count ->
    [one] dans { $count } domaine
   *[other] dans { $count } domaines
}
dashboard-queue = Messages en attente
dashboard-sessions = Sessions de courrier
dashboard-sessions-hint = IMAP, POP3, ManageSieve et envoi
dashboard-disk-free = Espace disque libre
dashboard-disk-least = Espace libre le plus bas
dashboard-disk-of = sur { $total }
dashboard-chart-mail = Courrier sur 30 jours
dashboard-chart-spam = Spam sur 30 jours
dashboard-chart-queue = File d’attente sur 24 h
dashboard-chart-sessions = Sessions sur 24 h
dashboard-chart-disk = Disque sur 24 h
dashboard-series-received = Reçus
dashboard-series-sent = Envoyés
dashboard-series-spam = Spam
dashboard-series-rejected = Rejetés
dashboard-series-queue = Messages
dashboard-series-sessions = Sessions
dashboard-series-disk = Utilisé sur tous les nœuds
dashboard-healthy = Tout va bien : le serveur accepte le courrier et rien ne demande votre attention.
dashboard-incomplete = Le serveur accepte le courrier, mais certaines vérifications n’ont pas encore pu être faites.

health-look = Examiner
health-set-up = Configurer
health-checklist = Étapes de la mise en service
health-checklist-done = Étapes terminées : { $done } sur { $total }.
health-passed = { $count ->
    [one] { $count } vérification a réussi.
   *[other] { $count } vérifications ont réussi.
}
health-unknown = { $count ->
    [one] Une n’a pas encore pu être faite.
   *[other] { $count } n’ont pas encore pu être faites.
}
health-is-passed = fait
health-is-failed = à faire
health-is-unknown = non vérifié
health-mail-accepted = Le courrier entrant est accepté.
health-mail-accepted-failed = { $count ->
    [one] Le nœud { $names } diffère le courrier entrant. Les expéditeurs réessaieront plus tard.
   *[other] Les nœuds { $names } diffèrent le courrier entrant. Les expéditeurs réessaieront plus tard.
}
health-leaders = Chaque groupe Raft a un leader.
health-leaders-failed = Aucun leader pour { $names }. Rétablissez assez de nœuds pour atteindre le quorum.
health-replicas = Aucune réplique n’est bloquée.
health-replicas-failed = Une réplique est bloquée sur une commande en échec : { $names }.
health-commands = Aucune commande n’a été mise de côté.
health-commands-failed = { $count ->
    [one] La commande { $names } a échoué et a été mise de côté.
   *[other] Les commandes { $names } ont échoué et ont été mises de côté.
}
health-stores = Chaque nœud peut écrire ses données.
health-stores-failed = { $count ->
    [one] Le nœud { $names } ne peut pas écrire ses données.
   *[other] Les nœuds { $names } ne peuvent pas écrire leurs données.
}
health-disk-reserve = Aucun disque n’est plein.
health-disk-reserve-failed = { $count ->
    [one] Le disque du nœud { $names } est plein. Libérez de l’espace.
   *[other] Les disques des nœuds { $names } sont pleins. Libérez de l’espace.
}
health-disk-latency = Aucun disque n’est lent ou bloqué.
health-disk-latency-failed = { $count ->
    [one] Le disque du nœud { $names } est lent ou bloqué.
   *[other] Les disques des nœuds { $names } sont lents ou bloqués.
}
health-links = Tous les nœuds peuvent se joindre.
health-links-failed = { $count ->
    [one] Une liaison réseau vers le nœud { $names } est coupée.
   *[other] Des liaisons réseau vers les nœuds { $names } sont coupées.
}
health-clocks = Toutes les horloges sont confirmées.
health-clocks-failed = { $count ->
    [one] L’horloge du nœud { $names } est fausse ou a sauté. Les purges et les expirations y sont reportées. Voir « estafette cluster time show ».
   *[other] Les horloges des nœuds { $names } sont fausses ou ont sauté. Les purges et les expirations y sont reportées. Voir « estafette cluster time show ».
}
health-log-times = Aucun groupe Raft n’a une heure dans le futur.
health-log-times-failed = L’heure de { $names } a pris de l’avance. Lancez « estafette cluster time repair ».
health-threads = Aucun fil d’exécution n’est resté bloqué depuis cinq minutes.
health-threads-failed = { $count ->
    [one] Un fil d’exécution du nœud { $names } est resté bloqué et a fait attendre des clients.
   *[other] Des fils d’exécution des nœuds { $names } sont restés bloqués et ont fait attendre des clients.
}
health-disk-space = Au moins un dixième de chaque disque est libre.
health-disk-space-failed = { $count ->
    [one] Il reste moins d’un dixième d’espace libre sur le nœud { $names }.
   *[other] Il reste moins d’un dixième d’espace libre sur les nœuds { $names }.
}
health-nodes = Tous les nœuds répondent.
health-nodes-failed = { $count ->
    [one] Le nœud { $names } est arrêté.
   *[other] Les nœuds { $names } sont arrêtés.
}
health-versions = Tous les nœuds exécutent la même version.
health-versions-failed = Les nœuds exécutent des versions différentes : { $names }. Terminez la mise à jour.
health-queue = Aucun courrier n’attend depuis quatre heures.
health-queue-failed = Du courrier pour { $names } attend depuis plus de quatre heures.
health-senders = Aucun expéditeur n’est bloqué.
health-senders-failed = { $count ->
    [one] Les envois d’un compte sont bloqués.
   *[other] Les envois de { $count } comptes sont bloqués.
}
health-certificate-installed = Le serveur a un certificat à son nom.
health-certificate-installed-step = Installer un certificat
health-certificate-installed-failed = { $names } n’a qu’un certificat autosigné, ou établi pour un autre nom. Les logiciels de messagerie et les navigateurs afficheront une alerte.
health-certificates-valid = Aucun certificat n’a expiré.
health-certificates-valid-failed = { $count ->
    [one] Le certificat de { $names } a expiré.
   *[other] Les certificats de { $names } ont expiré.
}
health-certificates-renewed = Aucune demande de certificat n’a échoué.
health-certificates-renewed-failed = Aucun certificat n’a pu être obtenu ou renouvelé pour { $names }.
health-certificates-lasting = Aucun certificat n’est bientôt à remplacer à la main.
health-certificates-lasting-failed = { $count ->
    [one] Le certificat de { $names } expire dans moins de deux semaines.
   *[other] Les certificats de { $names } expirent dans moins de deux semaines.
}
health-domain-created = Un domaine existe.
health-domain-created-step = Créer un domaine
health-domain-created-failed = Créez le premier domaine pour recevoir du courrier.
health-host-names = Les noms du serveur figurent dans le DNS.
health-host-names-step = Publier les noms du serveur dans le DNS
health-host-names-failed = L’adresse ou le DNS inverse d’un nom du serveur est absent ou incorrect. C’est l’opérateur qui publie ces enregistrements.
health-provider-domain = Le domaine de l’hébergeur signe le courrier sortant.
health-provider-domain-failed = Le courrier part sans la signature de l’hébergeur. Vérifiez que { $names } est le nom d’un domaine prouvé sur ce serveur, et que dkim.sign est activé.
health-provider-key = La clé DKIM de l’hébergeur figure dans le DNS.
health-provider-key-failed = Les destinataires ne peuvent pas vérifier la signature de l’hébergeur. Publiez l’enregistrement DKIM de { $names }.
health-domains-moved = Aucun domaine en service n’est parti vers un autre serveur.
health-domains-moved-failed = { $count ->
    [one] Les enregistrements MX de { $names } désignent un autre serveur depuis des jours, mais le courrier que vos clients lui envoient est encore distribué ici.
   *[other] Les enregistrements MX de { $count } domaines en service désignent d’autres serveurs depuis des jours, mais le courrier que vos clients leur envoient est encore distribué ici : { $names }
}
health-domains-dns = Tous les domaines ont leurs enregistrements DNS.
health-domains-dns-step = Publier les enregistrements DNS des domaines
health-domains-dns-failed = { $count ->
    [one] Un enregistrement MX, SPF, DKIM ou DMARC de { $names } est absent ou incorrect.
   *[other] { $count } domaines ont un enregistrement MX, SPF, DKIM ou DMARC absent ou incorrect : { $names }
}
health-backup-configured = Les sauvegardes sont configurées.
health-backup-configured-step = Configurer les sauvegardes
health-backup-configured-failed = Aucune sauvegarde n’est faite. La réplication ne protège pas d’une suppression.
health-backup-readable = Le dépôt des sauvegardes est lisible.
health-backup-readable-failed = Le dépôt des sauvegardes est illisible.
health-backup-succeeded = Aucune sauvegarde n’est en échec.
health-backup-succeeded-failed = La dernière sauvegarde a échoué.
health-backup-recent = Une sauvegarde récente existe.
health-backup-recent-step = Faire la première sauvegarde
health-backup-recent-failed = Aucune sauvegarde n’a été faite depuis 36 heures.
health-backup-intact = Aucun dommage n’a été trouvé dans la dernière sauvegarde.
health-backup-intact-failed = La dernière sauvegarde est endommagée. Faites-en une autre.
health-backup-dates = Aucune sauvegarde n’est datée dans le futur.
health-backup-dates-failed = Une horloge a été ou est déréglée, car ces sauvegardes sont datées dans le futur : { $names }. Vérifiez les horloges, et supprimez ces sauvegardes dès qu’une plus récente est vérifiée.
health-backup-repository = Le dépôt de sauvegarde est celui de ce cluster.
health-backup-repository-failed = Aucune sauvegarde n’est faite, car le dépôt est vide ou étranger. Vérifiez-le, et confirmez-le si c’est le bon.
health-backup-shards = La dernière sauvegarde a lu toutes les partitions.
health-backup-shards-failed = La dernière sauvegarde ne contient qu’un état antérieur de ces partitions, qui n’ont pas de quorum : { $names }. Rétablissez leurs nœuds, ou reconstruisez-les.
health-backup-locked = Les objets des sauvegardes sont bien verrouillés contre la suppression.
health-backup-locked-failed = Les sauvegardes ne sont pas verrouillées comme prévu : quiconque prend le contrôle d’un nœud peut les supprimer.
health-backup-drill = Le dernier exercice a restauré son échantillon de comptes.
health-backup-drill-failed = Le dernier exercice n’a pas pu restaurer son échantillon de comptes. Lancez estafette backup drill.
health-cluster-restore = Aucune restauration du cluster n’est en cours.
health-cluster-restore-failed = Le cluster est en cours de restauration, et n’a pas encore tous ses messages.
health-cold-tier = Le stockage froid joint son compartiment S3 et ne signale aucun problème.
health-cold-tier-failed = Le stockage froid a un problème, et les anciens messages peuvent être indisponibles. Lancez estafette cold-tier status.
health-cold-mail = Aucun message illisible n’a été trouvé dans le stockage froid.
health-cold-mail-failed = { $count ->
    [one] Un ancien message est absent ou endommagé dans le compartiment S3. Lancez estafette cold-tier status.
   *[other] { $count } anciens messages sont absents ou endommagés dans le compartiment S3. Lancez estafette cold-tier status.
}
health-scanner-configured = Un antivirus est configuré.
health-scanner-configured-step = Configurer un antivirus
health-scanner-configured-failed = { $count ->
    [one] Aucun antivirus n’est configuré sur le nœud { $names }. Son courrier n’est pas analysé.
   *[other] Aucun antivirus n’est configuré sur les nœuds { $names }. Leur courrier n’est pas analysé.
}
health-scanner-responding = L’antivirus répond.
health-scanner-responding-failed = { $count ->
    [one] L’antivirus du nœud { $names } ne répond pas. Vérifiez que clamd fonctionne.
   *[other] Les antivirus des nœuds { $names } ne répondent pas. Vérifiez que clamd fonctionne.
}
health-settings-files = Aucun fichier de configuration ne diffère du cluster.
health-settings-files-failed = { $count ->
    [one] Le fichier de configuration du nœud { $names } diffère sur un réglage partagé. Accordez les fichiers, ou retirez-en la clé.
   *[other] Les fichiers de configuration des nœuds { $names } diffèrent sur un réglage partagé. Accordez les fichiers, ou retirez-en la clé.
}
health-settings-usable = Chaque nœud peut utiliser les réglages partagés.
health-settings-usable-failed = { $count ->
    [one] Le nœud { $names } ne peut pas utiliser un réglage partagé. Corrigez la valeur, ou le fichier de configuration du nœud.
   *[other] Les nœuds { $names } ne peuvent pas utiliser un réglage partagé. Corrigez la valeur, ou leurs fichiers de configuration.
}
health-settings-restart = Aucun réglage n’attend un redémarrage.
health-settings-restart-failed = { $count ->
    [one] Une modification du fichier de configuration du nœud { $names } ne prendra effet qu’à son redémarrage.
   *[other] Des modifications des fichiers de configuration des nœuds { $names } ne prendront effet qu’à leur redémarrage.
}
health-client-addresses = Les nœuds voient les adresses des autres serveurs de messagerie.
health-client-addresses-failed = { $count ->
    [one] L’essentiel du courrier entrant parvient au nœud { $names } depuis des adresses privées, auxquelles le filtre antispam se fie. Si un répartiteur de charge masque les adresses des expéditeurs, faites-les-lui conserver ou utilisez le protocole PROXY.
   *[other] L’essentiel du courrier entrant parvient aux nœuds { $names } depuis des adresses privées, auxquelles le filtre antispam se fie. Si un répartiteur de charge masque les adresses des expéditeurs, faites-les-lui conserver ou utilisez le protocole PROXY.
}
health-jobs = Aucune tâche de fond n’est en échec.
health-jobs-failed = { $count ->
    [one] La tâche de fond { $names } est en échec.
   *[other] Les tâches de fond { $names } sont en échec.
}
health-tickets = Aucun ticket n’attend l’hébergeur.
health-tickets-failed = { $count ->
    [one] Le ticket { $names } attend votre réponse.
   *[other] { $count } tickets attendent votre réponse.
}
health-domain-storage = Le stockage de l’offre n’est pas épuisé.
health-domain-storage-failed = Le stockage est épuisé et le courrier entrant est différé. Supprimez du courrier ou demandez une offre supérieure.
health-domain-quotas = Aucune boîte n’est presque pleine.
health-domain-quotas-failed = { $count ->
    [one] Une boîte est presque pleine. Augmentez son quota ou demandez à son titulaire de faire du tri.
   *[other] { $count } boîtes sont presque pleines. Augmentez leurs quotas ou demandez à leurs titulaires de faire du tri.
}
health-domain-destinations = Aucun alias ni transfert n’a de destination injoignable.
health-domain-destinations-failed = Une destination de { $names } est supprimée ou n’accepte pas de courrier.
health-domain-queue = Aucun courrier n’attend depuis une heure.
health-domain-queue-failed = { $count ->
    [one] Un message attend depuis plus d’une heure. Le journal des messages en donne la raison.
   *[other] { $count } messages attendent depuis plus d’une heure. Le journal des messages en donne les raisons.
}
health-journals = Toutes les archives acceptent leurs rapports de journalisation.
health-journals-failed = Des rapports attendent l’archive de { $names }.
health-domain-journal = L’archive accepte les rapports de journalisation.
health-domain-journal-failed = { $count ->
    [one] Un rapport de journalisation attend l’archive.
   *[other] { $count } rapports de journalisation attendent l’archive.
}
health-domain-mx = L’enregistrement MX mène à ce serveur.
health-domain-mx-step = Diriger le courrier vers ce serveur
health-domain-mx-failed = L’enregistrement MX est absent ou incorrect : le courrier risque de ne pas arriver.
health-domain-spf = L’enregistrement SPF autorise ce serveur à envoyer.
health-domain-spf-step = Autoriser ce serveur à envoyer
health-domain-spf-failed = L’enregistrement SPF est absent ou incorrect : vos messages risquent d’être pris pour du spam.
health-domain-dkim = La clé DKIM est publiée.
health-domain-dkim-step = Publier la clé DKIM
health-domain-dkim-failed = L’enregistrement DKIM est absent ou incorrect : personne ne peut vérifier vos messages.
health-domain-dmarc = Une politique DMARC est publiée.
health-domain-dmarc-step = Publier une politique DMARC
health-domain-dmarc-failed = L’enregistrement DMARC est absent ou incorrect : les grands fournisseurs risquent de refuser vos messages.
health-domain-records = Aucun autre enregistrement DNS n’est incorrect.
health-domain-records-failed = Absent ou incorrect dans le DNS : { $names }.
health-webhooks = Aucun webhook n’est en échec.
health-webhooks-failed = { $count ->
    [one] Un webhook ne remet pas ses événements.
   *[other] { $count } webhooks ne remettent pas leurs événements.
}
health-sign-on = Le fournisseur d’identité répond.
health-sign-on-failed = Le fournisseur d’identité ne répond pas, et l’authentification unique échoue.
health-customer-sign-on = Les fournisseurs d’identité des clients répondent.
health-customer-sign-on-failed = L’authentification unique échoue pour { $names }, car le fournisseur d’identité ne répond pas.
health-ldap = Aucune synchronisation LDAP n’est en échec.
health-ldap-failed = La dernière synchronisation LDAP de { $names } a échoué ou attend une confirmation.
health-legal-holds = Toutes les conservations légales sont en vigueur.
health-legal-holds-failed = Une conservation légale de { $names } n’est pas encore en vigueur, car le courrier du compte est indisponible.
health-legal-hold-storage = Les données sous conservation légale tiennent dans les offres des clients.
health-legal-hold-storage-failed = Avec les données sous conservation légale, le stockage de l’offre est dépassé pour { $names }. Rien n’est supprimé. Ajoutez du stockage.
