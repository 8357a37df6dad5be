certificates-help = The TLS certificates that all nodes present. Those from a certificate authority (ACME) renew themselves; uploaded ones do not.
certificates-names = Names
certificates-issuer = Issuer
certificates-expires = Expires
certificates-renews = Renewal
certificates-last-error = Last error: { $error }
certificates-state-valid = Valid
certificates-state-expired = Expired
certificates-state-failed = Failed
certificates-state-pending = Ordered
certificates-state-waiting-for-dns = Waiting for DNS
certificates-source-file = From a file
certificates-source-self-signed = Self-signed
certificates-source-imported = Uploaded
certificates-source-acme = Automatic (ACME)
certificates-empty = No certificates
certificates-empty-help = Request one for a host name that points at this server, or upload your own.
certificates-request = Request a certificate
certificates-request-submit = Request
certificates-requested = Requested. The result will appear in the list.
certificates-name = Host name or domain
certificates-name-help = A hosted domain stands for all its host names. They must point at this server.
certificates-upload = Upload a certificate
certificates-upload-submit = Upload
certificates-uploaded = The certificate is in use.
certificates-chain = Certificate chain
certificates-chain-help = A PEM file that begins with the server’s certificate.
certificates-key = Private key
certificates-key-help = A PEM file without a passphrase. The key is never shown again.
certificates-renew = Renew now
certificates-delete-title = { $count ->
    [one] Delete this certificate?
   *[other] Delete { $count } certificates?
}
certificates-delete-body = The private key is deleted too. Until there is a new certificate, clients will see a warning for: { $names }.
error-acme-disabled = Automatic certificates are switched off. Enable them in the [acme] section of the settings file, or upload a certificate.
error-unknown-certificate = The server manages no certificate for this name. Use one of its host names, or a hosted domain.
error-unusable-certificate = These files cannot be used. Both must be in PEM format, the certificate must be current and name a host, and the key must belong to it.
