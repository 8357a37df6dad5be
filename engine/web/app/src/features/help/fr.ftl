help-intro = À quoi sert chaque page, et ce à quoi il faut faire attention. Les pages dont vous disposez dépendent de votre rôle et de votre offre.
help-contents = Sommaire
