/** Asks the orchestrator for the custom kinds, when a command names a kind that is not built in. */

import type { Command } from 'commander';
import { list } from '../../api/schemas.ts';
import { nearest } from '../../core/base/nearest.ts';
import { kindSummarySchema, wordsOfKind } from '../../core/kinds/custom/schema.ts';
import { CodedError } from '../../core/model/errors.ts';
import { accept } from '../api/accept.ts';
import { withClient } from '../connect.ts';
import { translateKind } from '../foreign-commands.ts';
import { findBuiltInKind, KINDS, pluralOf } from '../kinds.ts';
import type { Shell } from '../shell.ts';

/** `words` are the unknown kinds. Likely mistakes are reported even without a connection. */
export async function listCustomKinds(shell: Shell, command: Command, words: readonly string[]) {
  try {
    const response = await withClient(shell, command, ({ transport }) =>
      transport.json('GET', '/v1/resources'),
    );
    return accept(list(kindSummarySchema), response).items;
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    const known = [...KINDS, ...KINDS.map(pluralOf)];
    // An older orchestrator lacks the route.
    if (
      error.code === 'not_found' ||
      words.every((word) => translateKind(word) ?? nearest(word.toLowerCase(), known))
    )
      return [];
    throw error;
  }
}

/** In `KIND NAME...` or `KIND/NAME...`, replaces words such as `pricetags` with `PriceTag`. */
export async function withCustomKinds(
  shell: Shell,
  command: Command,
  words: readonly string[],
): Promise<readonly string[]> {
  const kindWords = words[0]?.includes('/') ? words : words.slice(0, 1);
  const unknown = kindWords
    .map((word) => word.split('/', 1)[0] ?? '')
    .filter((word) => /^[a-z][a-z0-9]+$/i.test(word) && !findBuiltInKind(word, KINDS));
  if (unknown.length === 0) return words;
  const kinds = await listCustomKinds(shell, command, unknown);
  const nameOf = (word: string) =>
    kinds.find((one) => wordsOfKind(one.name, one).includes(word.toLowerCase()))?.name;
  return words.map((word, at) =>
    at < kindWords.length ? word.replace(/^[^/]+/, (kind) => nameOf(kind) ?? kind) : word,
  );
}
