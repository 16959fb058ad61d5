/** Names and ids. A branded type tells one kind of checked string from another. */
declare const brand: unique symbol;
type Branded<Name extends string> = string & { readonly [brand]: Name };

/** The public half of a token. */
export type TokenId = Branded<'TokenId'>;

/** An RFC 1123 label: valid in DNS, and as a file name, a container name and an MQTT topic. */
export const NAME_PATTERN = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
export const NAME_HINT =
  'lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit';

/** The id of an instance, or of an attempt of a task. For use in patterns. */
export const ID_SOURCE = '[a-z0-9][a-z0-9._-]{0,126}';
export const ID_PATTERN = new RegExp(`^${ID_SOURCE}$`);

export function isName(text: string): boolean {
  return NAME_PATTERN.test(text);
}

/**
 * Converts a string to a valid name (RFC 1123 label): `image_detection` becomes `image-detection`.
 */
export function toName(text: string): string {
  return trimHyphens(
    text
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .slice(0, 63),
  );
}

/** Removes the hyphens at both ends, where a name cannot have them. */
export function trimHyphens(text: string): string {
  let [start, end] = [0, text.length];
  while (text[start] === '-') start += 1;
  while (end > start && text[end - 1] === '-') end -= 1;
  return text.slice(start, end);
}

/**
 * Returns how many levels above this orchestrator the instance's service was declared. Each level
 * adds a dot-separated part to the id.
 */
export function levelOf(instance: string): number {
  return instance.split('.').length - 1;
}

/**
 * Returns the id of the parent's instance that this instance runs: `web-3` for `web-3.1`. Undefined
 * if the instance's service was declared here.
 */
export function assignmentIdOf(instance: string): string | undefined {
  const dot = instance.lastIndexOf('.');
  return dot < 0 ? undefined : instance.slice(0, dot);
}

/** The id of an instance without its numbers: `shop_db` for `shop_db-3.1`. */
export function serviceOfId(instance: string): string {
  return instance.replace(/-[\d.]+$/, '');
}

/**
 * Splits a string into a name and a level. `db.1` is the parent's `db`, and `db.2` is the
 * grandparent's.
 */
export function splitLevel(text: string): { readonly name: string; readonly level: number } {
  const [, name = text, level = '0'] = /^(.+)\.(\d+)$/.exec(text) ?? [];
  return { name, level: Number(level) };
}

/**
 * Whether `text` is a valid replica id. Ids appear in certificates and URLs, so they contain
 * nothing that needs escaping.
 */
export function isReplicaId(text: string): boolean {
  return /^[a-z0-9]{1,32}$/.test(text);
}

/**
 * A custom kind keeps its capital letter in permissions, events and audit records, where built-in
 * names have none. So the name alone tells them apart, even after the kind has been deleted.
 */
export const KIND_NAME_PATTERN = /^[A-Z][A-Za-z0-9]{1,39}$/;
