/**
 * The one rule for showing text that comes from users, programs or other machines: it is shown as
 * it is, apart from the characters that could control a terminal, or reorder or hide text in it.
 * The joiners, direction marks and variation selectors that scripts and emoji need are kept.
 */

const UNPRINTABLE = new RegExp(
  [
    /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u,
    // Bidirectional embeddings, overrides and isolates, and other controls that span text.
    /[\u202a-\u202e\u2066-\u206f\ufff9-\ufffb]/u,
    // Spaces without width separate the words of scripts such as Thai. Elsewhere, they disguise.
    /(?<![^\p{ASCII}\p{C}\p{Z}])[\u200b\u2060-\u2064\ufeff]/u,
    // Tags are an invisible copy of ASCII, which only the flags of regions need.
    /(?<!\u{1f3f4}[\u{e0020}-\u{e007e}]{0,7})[\u{e0000}-\u{e007f}]/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

/** Tabs and line feeds are kept. */
export function replaceUnprintable(text: string, replace: (character: string) => string): string {
  return text.replace(UNPRINTABLE, (one) => (one === '\t' || one === '\n' ? one : replace(one)));
}

/** Replaces each run of unprintable characters, tabs and line feeds with a space. */
export function toPrintableLine(text: string): string {
  return text.replace(UNPRINTABLE, '\n').replace(/\n+/g, ' ');
}

/** Writes unprintable characters as the escapes of JSON, which keeps the meaning of JSON. */
export function escapeUnprintable(text: string): string {
  const escapeUnit = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return replaceUnprintable(text, (character) => character.split('').map(escapeUnit).join(''));
}
