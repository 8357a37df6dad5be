# The search in the top bar. `search-words-TITLE` has further words that find a screen.

search-alias = Alias
search-more = Il y en a d’autres. Précisez la recherche.
search-words-creds-security-title = mot de passe, second facteur, 2FA, clé d’accès, sessions, récupération
search-words-own-replies = absence, vacances, congés, répondeur
search-words-own-rules = filtres, Sieve
search-words-own-forwarding = redirection, copies, Cci, groupe, membres
search-words-own-storage = quota, importer, exporter
search-words-own-devices = téléphone, IMAP, POP3, SMTP, Outlook, Thunderbird
search-words-own-preferences = langue, fuseau horaire, thème, nom
search-words-own-addresses = alias, jetables, expéditeur
search-words-past-title = supprimé, annuler
search-words-filter-account-title = spam, bloquer, autoriser, virus
search-words-filter-title = indésirables, bloquer, autoriser, virus
search-words-accounts-title = utilisateurs, boîtes
search-words-accounts-administration = quota, rôle, autorisations, limites d’envoi, désactiver, supprimer
search-words-aliases-title = catch-all, fourre-tout
search-words-dns-title = MX, SPF, DKIM, DMARC
search-words-certificates-title = TLS, SSL, ACME
search-words-cluster-title = nœuds, partitions
search-words-access-title = opérateurs, sessions, adresses bloquées, jetons d’API
search-words-configuration-title = configuration, limites, délais
search-words-configuration-acme = certificats automatiques, Let’s Encrypt
search-words-configuration-backup = S3, clé de sauvegarde
search-words-configuration-antivirus = virus, ClamAV, clamd
search-words-configuration-relay = smarthost
search-words-configuration-dns-update = RFC 2136, TSIG, serveur de noms
