/**
 * Hashes a list of strings with FNV-1a, followed by the MurmurHash3 finaliser, so that strings that
 * differ only in the last digit get very different hashes. The hash is meant for spreading choices
 * evenly, and is not safe against attackers.
 */
export function textHash(texts: readonly string[]): number {
  let hash = 0x811c9dc5;
  for (const text of texts)
    for (let at = 0; at < text.length; at += 1)
      hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
