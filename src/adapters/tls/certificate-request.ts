/**
 * Creates and verifies a child's certificate request (PKCS #10, RFC 2986). The request is
 * encoded by hand because the child is a small machine: the X.509 library would take 10 MB
 * (bundled) to 23 MB of a worker's memory for these two hundred bytes, at each renewal. The parent
 * does not parse requests with it either, because crafted PEM takes the library exponential time.
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { promisify } from 'node:util';
import { assert } from '../../core/base/assert.ts';
import { isName } from '../../core/base/ids.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  BIT_STRING,
  INTEGER,
  OBJECT_IDENTIFIER,
  readElement,
  SEQUENCE,
} from '../../formats/der.ts';
import { keyTypeOf } from '../../formats/public-keys.ts';

const UTF8_STRING = 0x0c;
const SET = 0x31;
/** [0] IMPLICIT SET OF Attribute, which is required and may be empty. */
const ATTRIBUTES = 0xa0;

/** The OID 2.5.4.3, DER-encoded. */
const COMMON_NAME = Buffer.from('550403', 'hex');
/** The OID 1.2.840.10045.4.3.2 (RFC 5758), DER-encoded. */
const ECDSA_WITH_SHA256 = Buffer.from('2a8648ce3d040302', 'hex');

const REQUEST_PEM = /^-----BEGIN CERTIFICATE REQUEST-----([\sA-Za-z0-9+/=]+)-----END /;

/** Generates an ECDSA P-256 private key, and returns it as PKCS #8 in PEM. */
export async function makeKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/**
 * Builds a certificate request for the key. The parent uses only the key from it, and reads the
 * name from a separate field.
 */
export function makeCertificateRequest(keyPem: string, name: string): string {
  assert(isName(name), 'a child has a name');
  const key = createPrivateKey(keyPem);
  const commonName = der(
    SEQUENCE,
    der(OBJECT_IDENTIFIER, COMMON_NAME),
    der(UTF8_STRING, Buffer.from(name)),
  );
  const info = der(
    SEQUENCE,
    der(INTEGER, Buffer.from([0])),
    der(SEQUENCE, der(SET, commonName)),
    createPublicKey(keyPem).export({ type: 'spki', format: 'der' }),
    der(ATTRIBUTES),
  );
  const signature = sign('sha256', info, { key, dsaEncoding: 'der' });
  const request = der(
    SEQUENCE,
    info,
    der(SEQUENCE, der(OBJECT_IDENTIFIER, ECDSA_WITH_SHA256)),
    der(BIT_STRING, Buffer.from([0]), signature),
  );
  const lines = request.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE REQUEST-----\n${lines.join('\n')}\n-----END CERTIFICATE REQUEST-----\n`;
}

/** Returns the key of a request whose signature proves that key. Throws `invalid_request`. */
export function readRequestedKey(csrPem: string): KeyObject {
  const refuse = (why: string, cause?: unknown) =>
    new CodedError('invalid_request', why, [{ field: 'csrPem', message: why }], cause);
  const bytes = Buffer.from(REQUEST_PEM.exec(csrPem)?.[1] ?? '', 'base64');
  const request = readElement(bytes, SEQUENCE)?.content;
  const info = readElement(request, SEQUENCE);
  const afterSubject = readElement(readElement(info?.content, INTEGER)?.rest, SEQUENCE)?.rest;
  const keyFields = readElement(afterSubject, SEQUENCE)?.content;
  const signature = readElement(readElement(info?.rest, SEQUENCE)?.rest, BIT_STRING)?.content;
  if (!info || !keyFields || !signature) throw refuse('the data is not a certificate request');
  const keyInfo = der(SEQUENCE, keyFields);
  if (keyTypeOf(keyInfo) !== 'P-256')
    throw refuse('the key of the certificate request is not ECDSA on P-256');
  try {
    const key = createPublicKey({ key: keyInfo, type: 'spki', format: 'der' });
    if (verify('sha256', der(SEQUENCE, info.content), key, signature.subarray(1))) return key;
  } catch (cause) {
    throw refuse('the key of the certificate request is invalid', cause);
  }
  throw refuse('the certificate request is not signed by its own key with SHA-256');
}

/** Encodes a DER element as tag, length and content (X.690, section 8.1). */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  assert(content.length < 0x1_0000, 'a certificate request is small');
  const length =
    content.length < 0x80
      ? [content.length]
      : content.length < 0x100
        ? [0x81, content.length]
        : [0x82, content.length >> 8, content.length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}
