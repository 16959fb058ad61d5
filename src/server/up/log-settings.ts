/**
 * The settings of a log in etcd: the options `--log etcd://...` and `--log-*`, and their stored
 * form.
 */
import { resolve } from 'node:path';
import * as z from 'zod/mini';
import { parseEtcdAddress } from '../../adapters/etcd/address.ts';
import { CodedError } from '../../core/model/errors.ts';

export const logSettingsSchema = z.object({
  address: z.string(),
  /** Absolute file paths. */
  ca: z.optional(z.string()),
  certificate: z.optional(z.string()),
  key: z.optional(z.string()),
  user: z.optional(z.string()),
  passwordFile: z.optional(z.string()),
});
export type LogSettings = z.output<typeof logSettingsSchema>;

export interface LogFlags {
  readonly log?: string;
  readonly logCa?: string;
  readonly logCert?: string;
  readonly logKey?: string;
  readonly logUser?: string;
  readonly logPasswordFile?: string;
}

/**
 * Parses the `--log` and `--log-*` flags. Returns undefined if `--log` is not set. Throws
 * `invalid_request`.
 */
export function parseLogFlags(flags: LogFlags): LogSettings | undefined {
  const { log: address, logUser: user } = flags;
  const files = {
    ca: flags.logCa,
    certificate: flags.logCert,
    key: flags.logKey,
    passwordFile: flags.logPasswordFile,
  };
  const details = Object.entries({ ...files, user }).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  if (address === undefined) {
    if (details.length > 0)
      throw new CodedError('invalid_request', 'the etcd connection flags require --log etcd://...');
    return undefined;
  }
  const { secure } = parseEtcdAddress(address);
  const pairs = [
    ['--log-cert', files.certificate, '--log-key', files.key],
    ['--log-user', user, '--log-password-file', files.passwordFile],
  ] as const;
  for (const [one, first, other, second] of pairs)
    if ((first === undefined) !== (second === undefined))
      throw new CodedError('invalid_request', `${one} and ${other} must be used together`);
  if (!secure && (files.ca !== undefined || files.certificate !== undefined))
    throw new CodedError(
      'invalid_request',
      `--log ${address} does not use TLS: use etcds:// for TLS`,
    );
  return {
    address,
    ...Object.fromEntries(
      details.map(([name, value]) => [name, name === 'user' ? value : resolve(value)]),
    ),
  };
}

/**
 * Combines the requested log settings with the stored ones. An orchestrator cannot switch to a
 * different log, so only the address and credentials may change.
 */
export function settleLog(
  requested: LogSettings | undefined,
  stored: { readonly isFirstStart: boolean; readonly log: LogSettings | undefined },
): LogSettings | undefined {
  if (stored.isFirstStart || requested === undefined) return requested ?? stored.log;
  if (stored.log === undefined)
    throw new CodedError(
      'conflict',
      'this data directory already contains a log; to keep the log in etcd, use a different --data-dir',
    );
  const storedName = parseEtcdAddress(stored.log.address).name;
  const { name } = parseEtcdAddress(requested.address);
  if (storedName !== name)
    throw new CodedError(
      'conflict',
      `this data directory uses the etcd log "${storedName}", not "${name}"`,
    );
  return requested;
}
