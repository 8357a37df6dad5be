error-directory-budget = Het directorybudget van uw organisatie is op. Verwijder aliassen, lijstitems of regels, of vraag uw provider om meer.
error-account-budget = Dit account heeft zijn deel van het directorybudget opgebruikt. Verwijder lijstitems of regels, of vraag uw provider om meer.
error-record-too-large = Deze lijst zou te groot worden. Splits de lijst of verwijder items.
error-too-many-messages = Het account heeft het maximale aantal berichten bereikt. Verwijder er enkele.
