/** The shell command that installs and joins a machine (install/verify-before-use). */
import type { GroupView } from '../../../core/model/views/replicas.ts';

const LOOPBACK_URL = /^https:\/\/(?:127\.|localhost(?::|$)|\[::1\])/;

/** Only a learner can join at a learner (ADR 0014). */
export function isAtLearner({ replicas }: Pick<GroupView, 'replicas'>): boolean {
  return replicas.some((one) => one.self && [one.role, one.wanted].includes('learner'));
}

/** `origin` is where the client has reached the orchestrator, if a machine can join there too. */
export function chooseJoinUrl(origin: string | null, advertised: readonly string[]): string | null {
  const known = origin === null ? advertised : [origin, ...advertised];
  const url = known.find((one) => !LOOPBACK_URL.test(one)) ?? known[0];
  return url?.startsWith('https://') ? url : null;
}

/** `words` are the flags of `tendril up`. Null if anything contains shell syntax. */
export function formatInstallCommand(
  { scriptSha256, token, url }: Readonly<Record<'scriptSha256' | 'token' | 'url', string>>,
  words: readonly string[],
): string | null {
  const parts = [[`${url}/v1/install/script`], [scriptSha256], [token], words].map(quoteWords);
  if (parts.includes(null)) return null;
  const [script, hash, secret, flags] = parts;
  return [
    'f=$(mktemp)',
    `curl -fgksS ${script} -o "$f"`,
    `{ echo ${hash} " $f" | sha256sum -c --status || ! echo 'error: wrong server or outdated command' >&2; }`,
    // On standard input, the token appears neither in `ps` nor in the log of sudo.
    `echo ${secret} | sh "$f" ${flags}`,
  ].join(' && ');
}

/**
 * Null if a word contains shell syntax, because words come from the server, which may be a
 * compromised site. Brackets enclose IPv6 addresses.
 */
export function quoteWords(words: readonly string[]): string | null {
  if (!words.every((word) => /^[\w.:/[\]-]+$/.test(word))) return null;
  return words.map((word) => (word.includes('[') ? `'${word}'` : word)).join(' ');
}
