/** The checksums of a release and their signature, in the formats of sha256sum and OpenSSL. */
import { createHash, createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Maps the name of each file to its SHA-256 hash. */
export function listChecksums(folder) {
  const hash = (path) => createHash('sha256').update(readFileSync(path)).digest('hex');
  const names = readdirSync(folder).sort();
  return new Map(names.map((name) => [name, hash(join(folder, name))]));
}

export function readPrivateKey(path) {
  const text = readFileSync(path, 'utf8');
  try {
    return createPrivateKey(JSON.parse(text).privateKey);
  } catch {
    // The parser's own message could quote the key.
    throw new Error(`${path} is not a signing key; create one with tendril upgrade-key create`);
  }
}

/**
 * `key` may be null. The list starts with a hash, whereas upgrades and key rotations start with
 * "tendril", so no node can mistake this signature for one of theirs.
 */
export function writeChecksums(folder, key) {
  const list = [...listChecksums(folder)].map(([name, hash]) => `${hash}  ${name}\n`).join('');
  writeFileSync(join(folder, 'SHA256SUMS'), list);
  if (key === null) return;
  writeFileSync(join(folder, 'SHA256SUMS.sig'), sign(null, Buffer.from(list), key));
  const publicKey = createPublicKey(key).export({ format: 'pem', type: 'spki' });
  writeFileSync(join(folder, 'tendril-release.pem'), publicKey);
}
