/**
 * Replaces the long strings in a JSON value with references to their digests, so that a snapshot or
 * a link carries the text of a config once, however many specs contain it.
 *
 *  - shared-texts/no-false-reference: A string that looks like a reference is replaced too, so no
 *    user can write a reference to the text of another.
 */
import { hasToJson } from '../json-texts.ts';

const REFERENCE = '@text:';

/** A reference to a shorter string would save too little. */
const SHARED_LENGTH = 512;

/** 128 bits of a SHA-256, in hex. */
export const DIGEST_LENGTH = 32;

/** Texts by their digest. */
export class SharedTexts {
  readonly byDigest: Map<string, string>;
  readonly #hash: (text: string) => string;

  constructor(hash: (text: string) => string, texts: Iterable<readonly [string, string]> = []) {
    this.#hash = hash;
    this.byDigest = new Map(texts);
  }

  /** Returns the digest. */
  add(text: string): string {
    const digest = this.#hash(text).slice(0, DIGEST_LENGTH);
    this.byDigest.set(digest, text);
    return digest;
  }

  /** Returns `json` with references. A part with `toJSON` adds its texts when it is serialised. */
  extract(json: unknown): unknown {
    return mapStrings(json, (text) =>
      text.length >= SHARED_LENGTH || text.startsWith(REFERENCE)
        ? REFERENCE + this.add(text)
        : text,
    );
  }

  /** Reverses `extract`. Throws if a text is missing. */
  insert<Json>(json: Json): Json {
    const resolve = (text: string) =>
      text.startsWith(REFERENCE) ? this.get(text.slice(REFERENCE.length)) : text;
    return mapStrings(json, resolve) as Json;
  }

  /** Throws if the text is missing. */
  get(digest: string): string {
    const text = this.byDigest.get(digest);
    if (text === undefined) throw new Error(`the text with the digest ${digest} is missing`);
    return text;
  }
}

function mapStrings(json: unknown, convert: (text: string) => string): unknown {
  if (typeof json === 'string') return convert(json);
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map((item) => mapStrings(item, convert));
  if (hasToJson(json)) return { toJSON: () => mapStrings(json.toJSON(), convert) };
  const fields = Object.entries(json).map(([name, field]) => [name, mapStrings(field, convert)]);
  return Object.fromEntries(fields);
}
