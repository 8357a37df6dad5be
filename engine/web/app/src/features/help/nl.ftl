help-intro = Waar elke pagina voor dient en waar u op moet letten. Uw rol en uw pakket bepalen welke pagina’s u hebt.
help-contents = Inhoud
