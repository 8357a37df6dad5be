certificates-help = Les certificats TLS que présentent tous les nœuds. Ceux d’une autorité de certification (ACME) se renouvellent seuls, contrairement aux certificats importés.
certificates-names = Noms
certificates-issuer = Émetteur
certificates-expires = Expiration
certificates-renews = Renouvellement
certificates-last-error = Dernière erreur : { $error }
certificates-state-valid = Valide
certificates-state-expired = Expiré
certificates-state-failed = Échec
certificates-state-pending = Commandé
certificates-state-waiting-for-dns = En attente du DNS
certificates-source-file = Depuis un fichier
certificates-source-self-signed = Autosigné
certificates-source-imported = Importé
certificates-source-acme = Automatique (ACME)
certificates-empty = Aucun certificat
certificates-empty-help = Demandez-en un pour un nom d’hôte qui pointe vers ce serveur, ou importez le vôtre.
certificates-request = Demander un certificat
certificates-request-submit = Demander
certificates-requested = Demande envoyée. Le résultat apparaîtra dans la liste.
certificates-name = Nom d’hôte ou domaine
certificates-name-help = Un domaine hébergé désigne tous ses noms d’hôte. Ceux-ci doivent pointer vers ce serveur.
certificates-upload = Importer un certificat
certificates-upload-submit = Importer
certificates-uploaded = Le certificat est en service.
certificates-chain = Chaîne de certificats
certificates-chain-help = Un fichier PEM qui commence par le certificat du serveur.
certificates-key = Clé privée
certificates-key-help = Un fichier PEM sans phrase secrète. La clé ne sera jamais réaffichée.
certificates-renew = Renouveler maintenant
certificates-delete-title = { $count ->
    [one] Supprimer ce certificat ?
   *[other] Supprimer { $count } certificats ?
}
certificates-delete-body = La clé privée est également supprimée. En attendant un nouveau certificat, les clients verront un avertissement pour : { $names }.
error-acme-disabled = Les certificats automatiques sont désactivés. Activez-les dans la section [acme] du fichier de configuration, ou importez un certificat.
error-unknown-certificate = Le serveur ne gère aucun certificat pour ce nom. Indiquez l’un de ses noms d’hôte ou un domaine hébergé.
error-unusable-certificate = Ces fichiers sont inutilisables. Ils doivent être au format PEM, le certificat doit être en cours de validité et désigner un hôte, et la clé doit lui correspondre.
