/**
 * The error codes of Node for certificates that OpenSSL rejects (nodejs.org/api/tls.html, "X509
 * certificate error codes"), by cause.
 */

/** Error codes which mean that no trusted authority has signed the certificate for this purpose. */
export const UNTRUSTED_CERTIFICATE: ReadonlySet<string> = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'INVALID_PURPOSE',
]);

/**
 * Error codes which mean that the certificate is outside its validity period, because it was not
 * renewed or one side's clock is wrong.
 */
export const CERTIFICATE_OUT_OF_DATE: ReadonlySet<string> = new Set([
  'CERT_NOT_YET_VALID',
  'CERT_HAS_EXPIRED',
]);
