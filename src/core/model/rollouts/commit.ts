/** The Git commit from which a version of an application was applied. */
import * as z from 'zod/mini';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import type { GitCommit } from '../application-requests.ts';

export const COMMIT_ID_PATTERN = /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/;

/** Anyone who can push writes these strings, and users read them in terminals. */
function toPrintable(text: string): string {
  return text.slice(0, limits.commitTextLength).replace(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, ' ');
}

const textSchema = boundedString(limits.commitTextLength).check(
  z.refine((text) => text === toPrintable(text), 'must not contain control characters'),
);

export const commitSchema = z.strictObject({
  id: z.string().check(z.regex(COMMIT_ID_PATTERN, 'expected the full hash of a commit')),
  author: textSchema,
  subject: textSchema,
});

/** The arguments for `git`, up to the revision, that print what `parseCommit` reads. */
export const SHOW_COMMIT = [
  'log',
  '-1',
  '--no-show-signature',
  '--format=%H%n%an <%ae>%n%s',
  '--end-of-options',
];

export function parseCommit(output: string): GitCommit {
  const [id = '', author = '', subject = ''] = output.split('\n', 3).map(toPrintable);
  return { id, author, subject };
}

export function shortCommitId(id: string): string {
  return id.slice(0, 8);
}

export function describeCommit({ author, id, subject }: GitCommit): string {
  return `${shortCommitId(id)} by ${author}: ${subject}`;
}
