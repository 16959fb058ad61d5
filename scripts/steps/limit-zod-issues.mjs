/**
 * Makes zod stop validating an array or a record after 100 issues (ADR 0126). zod has no such
 * option, and collects a gigabyte of issues for a megabyte of `{}` from a hostile site or registry.
 */
import { readFileSync } from 'node:fs';

/** The last issue aborts, so that no later check sees the incomplete value. */
const GUARD = `if (payload.issues.length >= 100) {
  payload.issues.push({ code: 'custom', message: 'has too many errors', input, continue: false });
  break;
}`;

const LOOPS = {
  $ZodArray: 'for (let i = 0; i < input.length; i++) {',
  $ZodRecord: 'for (const key of Reflect.ownKeys(input)) {',
};

/** A plugin for esbuild. It fails the build if a new version of zod has other loops. */
export const limitZodIssues = {
  name: 'limit-zod-issues',
  setup({ onLoad }) {
    onLoad({ filter: /zod[\\/]v4[\\/]core[\\/]schemas\.js$/ }, ({ path }) => {
      const parts = readFileSync(path, 'utf8').split(/^(?=export const )/m);
      for (const [name, loop] of Object.entries(LOOPS)) {
        const at = parts.findIndex((part) => part.startsWith(`export const ${name} =`));
        if (parts[at]?.split(loop).length !== 2)
          throw new Error(`the loop of ${name} has changed; update limit-zod-issues.mjs`);
        parts[at] = parts[at].replace(loop, loop + GUARD);
      }
      return { contents: parts.join('') };
    });
  },
};
