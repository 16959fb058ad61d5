/**
 * Identifies the public key of a certificate before OpenSSL decodes it. Decoding a key on a crafted
 * elliptic curve blocks the thread for a quarter of a second (ADR 0124).
 */

const EC = '06072a8648ce3d0201';

/** How each accepted SubjectPublicKeyInfo starts, in hex. Points have to be uncompressed. */
const KEY_TYPES = [
  ['P-256', new RegExp(`^30593013${EC}06082a8648ce3d03010703420004`)],
  ['P-384', new RegExp(`^30763010${EC}06052b8104002203620004`)],
  ['P-521', new RegExp(`^30819b3010${EC}06052b810400230381860004`)],
  ['Ed25519', /^302a300506032b6570/],
  ['RSA', /^30(81..|820[1-4]..)300d06092a864886f70d010101/],
] as const;

/** Key identifiers, key usages, alternative names and basic constraints. */
const OWN_EXTENSION = /^0603551d(0e|23|0f|25|11|13)/;
/** OpenSSL 3.0 copies the issuer for each distribution point, so names must be short. */
const FIELD_BYTES_MAX = 1_024;

const [INTEGER, SEQUENCE, VERSION, EXTENSIONS] = [0x02, 0x30, 0xa0, 0xa3];
/** The serial number, signature algorithm, issuer, validity and subject (RFC 5280, section 4.1). */
const FIELDS_BEFORE_KEY = [INTEGER, SEQUENCE, SEQUENCE, SEQUENCE, SEQUENCE];

const PEM_BLOCK = /-----BEGIN CERTIFICATE-----([\sA-Za-z0-9+/=]+)-----END CERTIFICATE-----/g;

/** The type of a SubjectPublicKeyInfo in DER, or undefined if it is not a common one. */
export function keyTypeOf(keyInfo: Buffer) {
  const start = keyInfo.toString('hex', 0, 32);
  return KEY_TYPES.find(([, pattern]) => pattern.test(start))?.[0];
}

/** Like `keyTypeOf`, for a certificate in DER. Also undefined if the certificate is malformed. */
export function certifiedKeyTypeOf(der: Buffer) {
  const fields = skipToKey(der);
  return fields && keyTypeOf(fields);
}

/**
 * Whether a certificate has only the key type and the extensions that Tendril issues. Some other
 * extensions, such as name constraints, take quadratic time even in an untrusted chain.
 */
export function hasOwnProfile(der: Buffer): boolean {
  const afterKey = readElement(skipToKey(der), SEQUENCE)?.rest;
  if (!afterKey || certifiedKeyTypeOf(der) !== 'P-256') return false;
  let list = readElement(readElement(afterKey, EXTENSIONS)?.content, SEQUENCE)?.content;
  while (list?.length) {
    const extension = readElement(list, SEQUENCE);
    if (!extension || !OWN_EXTENSION.test(extension.content.toString('hex', 0, 5))) return false;
    list = extension.rest;
  }
  return list !== undefined || afterKey.length === 0;
}

/** Returns the DER of each certificate in a PEM file, and ignores everything else. */
export function splitCertificates(text: string): Buffer[] {
  return [...text.matchAll(PEM_BLOCK)].map(([, base64 = '']) => Buffer.from(base64, 'base64'));
}

/** Encodes a certificate as PEM that OpenSSL can safely read. Throws if its key is uncommon. */
export function toSafePem(der: Buffer): string {
  if (!certifiedKeyTypeOf(der)) throw new Error("the certificate's key type is not supported");
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

/** Returns the first certificate in a PEM file. Throws like `toSafePem`, or if there is none. */
export function firstSafePem(text: string): string {
  return toSafePem(splitCertificates(text)[0] ?? Buffer.alloc(0));
}

/** Returns the signed fields of a certificate from its key onwards. */
function skipToKey(der: Buffer): Buffer | undefined {
  let fields = readElement(readElement(der, SEQUENCE)?.content, SEQUENCE)?.content;
  fields = readElement(fields, VERSION)?.rest ?? fields;
  for (const tag of FIELDS_BEFORE_KEY) {
    const field = readElement(fields, tag);
    if (!field || field.content.length > FIELD_BYTES_MAX) return undefined;
    fields = field.rest;
  }
  return fields;
}

/** Accepts only the lengths of DER below 64 KiB, so OpenSSL cannot find other boundaries. */
export function readElement(bytes: Buffer | undefined, tag: number) {
  if (!bytes || bytes.length < 4 || bytes[0] !== tag) return undefined;
  const first = bytes.readUInt8(1);
  if (first === 0x80 || first > 0x82) return undefined;
  const start = 2 + Math.max(0, first - 0x80);
  const end = start + (start === 2 ? first : bytes.readUIntBE(2, start - 2));
  return { content: bytes.subarray(start, end), rest: bytes.subarray(end) };
}
