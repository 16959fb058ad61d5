/** Version numbers of tendril (Semantic Versioning 2.0.0), without build metadata. */

/** Matches a version. The pattern is strict because versions are also used as folder names. */
export const VERSION_PATTERN = /^\d{1,6}\.\d{1,6}\.\d{1,6}(?:-[0-9A-Za-z.-]{1,32})?$/;

/** The public half of an operator's upgrade key: 32 bytes in base64url (ADR 0045). */
export const UPGRADE_KEY_PATTERN = /^ed25519:[\w-]{43}$/;

/** What a package contains. */
export interface PackageFacts {
  readonly version: string;
  /** `linux-x64` */
  readonly platform: string;
}

/**
 * Whether `version` is newer than `other`, by the precedence rules in item 11 of Semantic
 * Versioning.
 */
export function isNewer(version: string, other: string): boolean {
  const [own, others] = [partsOf(version), partsOf(other)];
  const order = compareParts(own.numbers, others.numbers);
  if (order !== 0) return order > 0;
  // A release is newer than its pre-releases.
  if (own.preRelease.length === 0) return others.preRelease.length > 0;
  return others.preRelease.length > 0 && compareParts(own.preRelease, others.preRelease) > 0;
}

function partsOf(version: string): { numbers: string[]; preRelease: string[] } {
  const [, numbers = '', preRelease] = /^([^-]*)(?:-(.*))?$/.exec(version) ?? [];
  return { numbers: numbers.split('.'), preRelease: preRelease?.split('.') ?? [] };
}

function compareParts(own: readonly string[], others: readonly string[]): number {
  for (const [index, part] of own.entries()) {
    const other = others[index];
    if (other === undefined) return 1;
    if (part === other) continue;
    const [isNumber, isOtherNumber] = [/^\d+$/.test(part), /^\d+$/.test(other)];
    if (isNumber && isOtherNumber) return Number(part) - Number(other);
    if (isNumber !== isOtherNumber) return isNumber ? -1 : 1;
    return part < other ? -1 : 1;
  }
  return own.length - others.length;
}
