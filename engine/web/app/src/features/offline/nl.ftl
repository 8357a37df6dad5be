offline-device = Dit apparaat
offline-install = Kies ‘Installeren’ of ‘Zet op beginscherm’ in het menu van uw browser om de webmail als app te installeren.
offline-own = Dit is mijn eigen apparaat: recente e-mail bewaren om offline te lezen
offline-own-help = Bewaart de { $count } nieuwste berichten van Postvak IN en { $count } van de andere mappen, zonder afbeeldingen en bijlagen. Iedereen die deze browser gebruikt, kan ze lezen tot u uitlogt.
offline-unsupported = Deze browser kan hier geen e-mail bewaren. Daarvoor zijn HTTPS en een venster dat niet privé is nodig.
offline-state-saving = Recente e-mail wordt op dit apparaat opgeslagen…
offline-state-ready = Recente e-mail is offline te lezen.
offline-state-failed = De e-mail op dit apparaat kon niet worden bijgewerkt. Controleer de verbinding en de vrije ruimte.
