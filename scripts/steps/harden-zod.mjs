/**
 * Changes zod in the bundle, so that a megabyte of JSON from a hostile site or registry cannot take
 * a gigabyte to validate (ADR 0020). zod has no options for this.
 */
import { readFileSync } from 'node:fs';

/** The last issue aborts, so that no later check sees the incomplete value. */
const LIMIT_ISSUES = `if (payload.issues.length >= 100) {
  payload.issues.push({ code: 'custom', message: 'has too many errors', input, continue: false });
  break;
}`;

/** V8 allocates an array of 1,000 for the key "999", unless the object has had a far larger key. */
const KEEP_SPARSE = `if (typeof key === 'string' && key < ':' && !(2 ** 31 in payload.value)) {
  payload.value[2 ** 31] = 0;
  delete payload.value[2 ** 31];
}`;

/** A declaration, the start of a loop in it, and the code to insert there. */
const INSERTIONS = [
  ['export const $ZodArray =', 'for (let i = 0; i < input.length; i++) {', LIMIT_ISSUES],
  ['export const $ZodRecord =', 'of Reflect.ownKeys(input)) {', LIMIT_ISSUES + KEEP_SPARSE],
  ['function handleCatchall(', 'for (const key in input) {', LIMIT_ISSUES + KEEP_SPARSE],
];

/** A plugin for esbuild. It fails the build if a new version of zod has other loops. */
export const hardenZod = {
  name: 'harden-zod',
  setup({ onLoad }) {
    onLoad({ filter: /zod[\\/]v4[\\/]core[\\/]schemas\.js$/ }, ({ path }) => {
      const parts = readFileSync(path, 'utf8').split(/^(?=export const |function )/m);
      for (const [declaration, loop, code] of INSERTIONS) {
        const at = parts.findIndex((part) => part.startsWith(declaration));
        if (parts[at]?.split(loop).length !== 2)
          throw new Error(`the loop in "${declaration}" has changed; update harden-zod.mjs`);
        parts[at] = parts[at].replace(loop, loop + code);
      }
      return { contents: parts.join('') };
    });
  },
};
