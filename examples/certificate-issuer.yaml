# Orders the certificates for `tls: auto` from the staging CA of Let's Encrypt, which browsers do
# not trust but which has high rate limits. See docs/how-to/https.md.
apiVersion: tendril/v1
kind: CertificateIssuer
metadata: { name: default }
spec:
  directory: https://acme-staging-v02.api.letsencrypt.org/directory
