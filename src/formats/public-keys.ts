/**
 * Checks a certificate's key and extensions before OpenSSL decodes them. A key on a crafted
 * elliptic curve blocks the thread for a quarter of a second (ADR 0020).
 */
import { limits } from '../core/base/limits/limits.ts';
import {
  INTEGER,
  listElements,
  OBJECT_IDENTIFIER,
  OCTET_STRING,
  readElement,
  SEQUENCE,
} from './der.ts';

const EC = '06072a8648ce3d0201';

/** How each accepted SubjectPublicKeyInfo starts, in hex. Points have to be uncompressed. */
const KEY_TYPES = [
  ['P-256', new RegExp(`^30593013${EC}06082a8648ce3d03010703420004`)],
  ['P-384', new RegExp(`^30763010${EC}06052b8104002203620004`)],
  ['P-521', new RegExp(`^30819b3010${EC}06052b810400230381860004`)],
  ['Ed25519', /^302a300506032b6570/],
  ['RSA', /^30(81..|820[1-4]..)300d06092a864886f70d010101/],
] as const;

const ALTERNATIVE_NAMES = '551d11';
/** Key identifiers, key usages and basic constraints. */
const OWN_EXTENSION = /^551d(0e|23|0f|25|13)$/;
/** Host names, URIs and IP addresses. */
const OWN_NAME_TAGS = [0x82, 0x86, 0x87];
const [OWN_EXTENSION_BYTES_MAX, OWN_CA_BYTES_MAX] = [128, 768];
const EXTENSION_BYTES_MAX = new Map([
  // Extended key usages: Node 20 crashes when it inspects an identifier of about 600 bytes.
  ['551d25', 256],
  // CRL distribution points: OpenSSL 3.0 can copy the issuer for each of them.
  ['551d1f', 2_048],
]);
/** OpenSSL 3.0 copies the issuer for each distribution point, so names must be short. */
const FIELD_BYTES_MAX = 1_024;

const [VERSION, EXTENSIONS] = [0xa0, 0xa3];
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

/** Whether Node can safely parse and inspect a certificate that any CA may have issued. */
export function hasSafeProfile(der: Buffer): boolean {
  const isHarmless = ({ id, value }: Extension) =>
    value.length <= (EXTENSION_BYTES_MAX.get(id) ?? Infinity);
  return certifiedKeyTypeOf(der) !== undefined && !!listExtensions(der)?.every(isHarmless);
}

/**
 * Whether a certificate has only the key type and the extensions that Tendril issues. Some other
 * extensions, such as name constraints, take quadratic time even in an untrusted chain. Sizes
 * matter because OpenSSL keeps up to 50 times as much in memory while the connection lasts.
 */
export function hasOwnProfile(der: Buffer, role: 'leaf' | 'ca'): boolean {
  const isOwn = ({ id, value }: Extension) =>
    id === ALTERNATIVE_NAMES
      ? role === 'leaf' && hasOwnNames(value)
      : OWN_EXTENSION.test(id) && value.length <= OWN_EXTENSION_BYTES_MAX;
  if (role === 'ca' && der.length > OWN_CA_BYTES_MAX) return false;
  return certifiedKeyTypeOf(der) === 'P-256' && !!listExtensions(der)?.every(isOwn);
}

/** A replica has two URIs besides its host names. */
function hasOwnNames(value: Buffer): boolean {
  const names = listElements(readElement(value, SEQUENCE)?.content, limits.certificateNames + 2);
  return !!names?.every(({ tag }) => OWN_NAME_TAGS.includes(tag));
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

interface Extension {
  /** The object identifier, in hex. */
  readonly id: string;
  readonly value: Buffer;
}

/** Undefined if the certificate is malformed. */
function listExtensions(der: Buffer): Extension[] | undefined {
  const fields = listElements(skipToKey(der));
  const field = fields?.find(({ tag }) => tag === EXTENSIONS);
  if (!field) return fields && [];
  const elements = listElements(readElement(field.content, SEQUENCE)?.content);
  const extensions = elements?.flatMap(({ content }) => {
    const id = readElement(content, OBJECT_IDENTIFIER)?.content.toString('hex');
    const value = listElements(content)?.at(-1);
    return id && value?.tag === OCTET_STRING ? { id, value: value.content } : [];
  });
  return extensions?.length === elements?.length ? extensions : undefined;
}
