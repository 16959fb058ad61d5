/**
 * Verifies the signatures of `cosign sign --key`: Sigstore bundles that refer to the image, as
 * cosign 3 writes them, and the `.sig` tag of earlier versions. No transparency log is consulted.
 */
import { createPublicKey, verify } from 'node:crypto';
import * as z from 'zod/mini';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { imageLimits } from '../core/limits.ts';
import { hashOfDigest } from '../core/names.ts';
import { type OciDescriptor, ociIndexSchema, ociManifestSchema } from '../core/oci.ts';
import type { RegistryClient } from './registry-client.ts';

const simplePayloadSchema = z.object({
  critical: z.object({ image: z.object({ 'docker-manifest-digest': z.string() }) }),
});
const bundleSchema = z.object({
  dsseEnvelope: z.object({
    payload: z.string(),
    payloadType: z.literal('application/vnd.in-toto+json'),
    signatures: z.tuple([z.object({ sig: z.string() })]),
  }),
});
const statementSchema = z.object({
  // An attestation, such as a report of vulnerabilities, has the same form but approves nothing.
  predicateType: z.literal('https://sigstore.dev/cosign/sign/v1'),
  subject: z.array(z.object({ digest: z.object({ sha256: z.string() }) })),
});

interface SignedMessage {
  readonly message: Buffer;
  /** In base64. */
  readonly signature: string;
}

/** Returns the `keys`, in PEM form, that have signed the image with this digest. */
export async function findSigningKeys(
  client: RegistryClient,
  digest: string,
  keys: readonly string[],
): Promise<string[]> {
  const layers = await listSignatureLayers(client, digest);
  const signed = await Promise.all(layers.map((layer) => readSignature(client, layer, digest)));
  return keys.filter((key) => signed.some((one) => one && isValid(one, key)));
}

async function listSignatureLayers(client: RegistryClient, digest: string) {
  const read = (kind: 'manifests' | 'referrers', version: string) =>
    client.read(kind, version).then(({ text }) => parseJson(text), nullIfAbsent);
  const tag = digest.replace(':', '-');
  // A registry without the referrers API may refuse the request with any status.
  const index =
    (await read('referrers', digest).catch(() => null)) ?? (await read('manifests', tag));
  const referrers = parseBounded(ociIndexSchema, index).data?.manifests ?? [];
  const versions = referrers.slice(-imageLimits.imageSignatures).map((one) => one.digest);
  const manifests = await Promise.all(
    [`${tag}.sig`, ...versions].map((one) => read('manifests', one)),
  );
  return manifests
    .flatMap((manifest) => parseBounded(ociManifestSchema, manifest).data?.layers ?? [])
    .filter(({ mediaType = '' }) => /cosign\.simplesigning|sigstore\.bundle/.test(mediaType))
    .slice(-imageLimits.imageSignatures);
}

/** Returns null unless the layer has a signature for this very digest. */
async function readSignature(
  client: RegistryClient,
  layer: OciDescriptor,
  digest: string,
): Promise<SignedMessage | null> {
  const blob = await client.read('blobs', layer.digest).catch(nullIfAbsent);
  if (!blob) return null;
  const document = parseJson(blob.text);
  const signature = layer.annotations?.['dev.cosignproject.cosign/signature'];
  const simple = simplePayloadSchema.safeParse(document).data?.critical.image;
  if (signature && simple?.['docker-manifest-digest'] === digest)
    return { message: blob.bytes, signature };
  const envelope = parseBounded(bundleSchema, document).data?.dsseEnvelope;
  if (!envelope) return null;
  const payload = Buffer.from(envelope.payload, 'base64');
  const statement = parseBounded(statementSchema, parseJson(payload.toString())).data;
  if (!statement?.subject.some((one) => one.digest.sha256 === hashOfDigest(digest))) return null;
  // The pre-authentication encoding of DSSE 1.0.
  const head = `DSSEv1 ${envelope.payloadType.length} ${envelope.payloadType} ${payload.length} `;
  return {
    message: Buffer.concat([Buffer.from(head), payload]),
    signature: envelope.signatures[0].sig,
  };
}

function isValid({ message, signature }: SignedMessage, pem: string): boolean {
  try {
    // Without an algorithm, Node uses SHA-256 for ECDSA and RSA keys, as cosign does.
    return verify(null, message, createPublicKey(pem), Buffer.from(signature, 'base64'));
  } catch {
    return false;
  }
}

function nullIfAbsent(error: unknown): null {
  if (error instanceof CodedError && ['image_not_found', 'image_invalid'].includes(error.code))
    return null;
  throw error;
}
