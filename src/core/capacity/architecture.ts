/**
 * Normalises the names of CPU architectures from `uname -m`, Docker and Node.js to Docker's names
 * (GOARCH).
 */
const CANONICAL: ReadonlyMap<string, string> = new Map([
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['x64', 'amd64'],
  ['aarch64', 'arm64'],
  ['arm64/v8', 'arm64'],
  ['armhf', 'arm'],
  ['armv6l', 'arm'],
  ['armv7l', 'arm'],
  ['arm/v6', 'arm'],
  ['arm/v7', 'arm'],
  ['i386', '386'],
  ['i686', '386'],
  ['ia32', '386'],
]);

export function canonicalArchitecture(name: string): string {
  const lower = name.toLowerCase();
  return CANONICAL.get(lower) ?? lower;
}

/** Most 64-bit machines can also run programs for these 32-bit architectures. */
export const SMALLER_ARCHITECTURES: Readonly<Record<string, string>> = {
  amd64: '386',
  arm64: 'arm',
};
