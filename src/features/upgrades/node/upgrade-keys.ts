/**
 * Signs and verifies upgrades with the operator's Ed25519 key (ADR 0045).
 *
 *  - upgrade/signed-by-pinned-key: A node that has pinned a key downloads and runs only what that
 *    key has signed, and replaces the key only with one that the key has named.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, sign, verify } from 'node:crypto';
import * as z from 'zod/mini';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { readEvenIfDamaged, type Store } from '../../../ports/store.ts';
import { upgradeLimits } from '../core/limits.ts';
import {
  type KeyRotations,
  keyRotationsSchema,
  listOrderedBlobs,
  type OrderedPackage,
  upgradeKeySchema,
} from '../core/schema.ts';

const PREFIX = 'ed25519:';
const DOCUMENT = 'upgrade-key.json';

/** The file that only the operator has. */
export const signingKeySchema = z.object({
  privateKey: z.string().check(z.refine(isPrivateKey)),
  rotations: keyRotationsSchema,
});
export type SigningKey = z.output<typeof signingKeySchema>;

const pinSchema = z.object({ installed: upgradeKeySchema, current: upgradeKeySchema });

export function createSigningKey(previous?: SigningKey): SigningKey {
  const pair = generateKeyPairSync('ed25519');
  const privateKey = pair.privateKey.export({ format: 'pem', type: 'pkcs8' }).toString();
  if (!previous) return { privateKey, rotations: [] };
  const [from, to] = [publicKeyOf(previous), publicKeyOf({ privateKey })];
  const rotation = { from, to, signature: signWith(previous, describeRotation(to)) };
  const rotations = [...previous.rotations, rotation].slice(-upgradeLimits.upgradeKeyRotations);
  return { privateKey, rotations };
}

export function publicKeyOf({ privateKey }: Pick<SigningKey, 'privateKey'>): string {
  return PREFIX + createPublicKey(privateKey).export({ format: 'jwk' }).x;
}

export function signPackage(key: SigningKey, ordered: OrderedPackage): OrderedPackage {
  const signature = signWith(key, describePackage(ordered));
  return { ...ordered, signature, rotations: key.rotations };
}

/** The key that a node trusts: the one from `--upgrade-key`, or the latest of its successors. */
export class PinnedKey {
  readonly #store: Store;
  readonly #installed: string;
  readonly #queue = new SerialQueue();
  #current: string;

  private constructor(store: Store, installed: string, current: string) {
    this.#store = store;
    this.#installed = installed;
    this.#current = current;
  }

  /** Another `installed` key discards the rotations, so a lost key can be replaced locally. */
  static async open(store: Store, installed: string): Promise<PinnedKey> {
    const text = Buffer.from((await readEvenIfDamaged(store, DOCUMENT)) ?? []).toString();
    const stored = pinSchema.safeParse(parseJson(text)).data;
    const current = stored?.installed === installed ? stored.current : installed;
    return new PinnedKey(store, installed, current);
  }

  get current(): string {
    return this.#current;
  }

  /** Resolves once the last key that the rotations prove is stored. Ignores all other rotations. */
  follow(rotations: KeyRotations): Promise<void> {
    return this.#queue.run(async () => {
      let current = this.#current;
      for (const { from, signature, to } of rotations)
        if (from === current && isSignedBy(current, describeRotation(to), signature)) current = to;
      if (current === this.#current) return;
      const text = JSON.stringify({ installed: this.#installed, current });
      await this.#store.write(DOCUMENT, Buffer.from(text));
      this.#current = current;
    });
  }

  /** Throws `invalid_package`. */
  requireSignature({ signature, ...ordered }: OrderedPackage): void {
    if (signature && isSignedBy(this.#current, describePackage(ordered), signature)) return;
    const problem = signature ? 'its signature is wrong' : 'it is not signed';
    throw new CodedError('invalid_package', `${problem}; use --key with ${this.#current}`);
  }
}

/** The first line keeps a signature for one purpose from serving the other. */
function describeRotation(to: string): string {
  return `tendril upgrade key\n${to}`;
}

/** The platform and the version of Node are inside the package, so its hash covers them. */
function describePackage(ordered: OrderedPackage): string {
  const { nodejs, package: program, version } = ordered;
  const sizes = `${program.bytes} ${nodejs?.bytes ?? 0}`;
  return ['tendril package', version, sizes, ...listOrderedBlobs(ordered)].join('\n');
}

function signWith({ privateKey }: SigningKey, text: string): string {
  return sign(null, Buffer.from(text), privateKey).toString('base64url');
}

function isSignedBy(publicKey: string, text: string, signature: string): boolean {
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: publicKey.slice(PREFIX.length) };
  const key = createPublicKey({ format: 'jwk', key: jwk });
  return verify(null, Buffer.from(text), key, Buffer.from(signature, 'base64url'));
}

function isPrivateKey(pem: string): boolean {
  try {
    return createPrivateKey(pem).asymmetricKeyType === 'ed25519';
  } catch {
    return false;
  }
}
