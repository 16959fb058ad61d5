/** The recovery key: an age identity (https://age-encryption.org/v1) that only the operator has. */
import { createHmac } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';

export interface RecoveryKey {
  readonly identity: string;
  readonly recipient: string;
}

export async function readRecoveryKey(path: string): Promise<RecoveryKey> {
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    throw new CodedError('invalid_request', `${path} cannot be read (${systemCode(error)})`);
  });
  const identity = /^AGE-SECRET-KEY-1\w+/m.exec(text)?.[0] ?? '';
  try {
    return { identity, recipient: await identityToRecipient(identity) };
  } catch {
    throw new CodedError('invalid_request', `${path} contains no valid recovery key`);
  }
}

/** Never overwrites a file. */
export async function createRecoveryKey(path: string): Promise<void> {
  const text = `# Recovery key for the backups of Tendril\n${await generateX25519Identity()}\n`;
  await writeFile(path, text, { flag: 'wx', mode: 0o600, flush: true }).catch((error: unknown) => {
    throw new CodedError('invalid_request', `${path} cannot be written (${systemCode(error)})`);
  });
}

/** Binds an orchestrator's name to the fingerprint of its CA (restore/no-forgery). */
export function endorseAuthority(
  { identity }: RecoveryKey,
  name: string,
  authority: string,
): string {
  return createHmac('sha256', identity)
    .update(`tendril backup 1\n${name}\n${authority}`)
    .digest('hex');
}
