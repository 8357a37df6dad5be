ldap-own-password = U logt in met het wachtwoord uit de directory van uw organisatie. Wijzig of herstel het daar.
error-ldap-password = De LDAP-server controleert het wachtwoord van dit account. Wijzig of herstel het daar.
