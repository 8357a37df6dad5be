help-intro = Wozu jede Seite dient und worauf Sie achten sollten. Welche Seiten Sie haben, hängt von Ihrer Rolle und Ihrem Tarif ab.
help-contents = Inhalt
