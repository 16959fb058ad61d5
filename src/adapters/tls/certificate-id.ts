/** The identifier under which an ACME CA knows a certificate (RFC 9773, section 4.1). */

/** Undefined for a certificate without an authority key identifier. */
export async function identifyCertificate(leafPem: string): Promise<string | undefined> {
  await import('reflect-metadata'); // the X.509 library needs it
  const { AuthorityKeyIdentifierExtension, X509Certificate } = await import('@peculiar/x509');
  const leaf = new X509Certificate(leafPem);
  const keyId = leaf.getExtension(AuthorityKeyIdentifierExtension)?.keyId;
  // DER puts a zero before a number whose first bit is set.
  const serial = leaf.serialNumber.replace(/^(?=[89a-f])/i, '00');
  return (
    keyId && [keyId, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.')
  );
}
