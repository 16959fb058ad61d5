/** Where a replica's log is: its folder, or the settings of etcd and the files that they name. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseEtcdAddress } from '../../adapters/etcd/address.ts';
import type { EtcdAccess } from '../../adapters/etcd/gateway.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { LeadershipMode } from '../../core/model/views/replicas.ts';
import type { LogSettings } from '../up/log-settings.ts';
import type { Profile } from '../up/profile.ts';

/** Has the converted copy of the log, on which a version runs during its trial. */
export const MIGRATION_FOLDER = 'migration';

export function hasConvertedLog(directory: string): boolean {
  return existsSync(join(directory, MIGRATION_FOLDER));
}

/** The folder of the built-in log of a replica that is starting. */
export function logFolderOf(directory: string): string {
  return join(directory, hasConvertedLog(directory) ? MIGRATION_FOLDER : '', 'log');
}

/** Throws `invalid_request` if the log settings conflict with the other options. */
export function checkLog(
  { log, leadership }: { log?: LogSettings | undefined; leadership?: LeadershipMode | undefined },
  isOrchestrator: boolean,
): void {
  if (log === undefined) return;
  if (!isOrchestrator)
    throw new CodedError(
      'invalid_request',
      '--log applies only to orchestrators: a worker has no log',
    );
  if (leadership === 'on-demand')
    throw new CodedError(
      'invalid_request',
      '--log cannot be combined with --leadership on-demand: an orchestrator with its log in etcd always has a leader',
    );
}

/** Throws `conflict` unless a joining replica has been given the same log as the others. */
export function checkShared(shared: string | undefined, settings: LogSettings | undefined): void {
  if (shared === (settings && logName(settings))) return;
  const remedy =
    shared === undefined
      ? 'join without --log'
      : `join with --log etcd://HOST:PORT/${shared}, like the other replicas`;
  throw new CodedError(
    'conflict',
    `this orchestrator keeps its log ${shared === undefined ? 'on its replicas' : 'in etcd'}: ${remedy}`,
  );
}

export function logName(settings: LogSettings): string {
  return parseEtcdAddress(settings.address).name;
}

/** The name of the log, for the response to a joining replica. */
export function sharedLog({ log }: Profile): { readonly log?: string } {
  return log === undefined ? {} : { log: logName(log) };
}

/**
 * Reads the etcd credentials. This happens on every start, so that new certificates and passwords
 * take effect. Throws `invalid_request`.
 */
export async function readAccess(settings: LogSettings): Promise<EtcdAccess> {
  const { secure, endpoints } = parseEtcdAddress(settings.address);
  const [ca, certificate, key, password] = await Promise.all(
    [settings.ca, settings.certificate, settings.key, settings.passwordFile].map(readOptional),
  );
  const files = { ca, certificate, key };
  const { user } = settings;
  return {
    endpoints,
    tls: secure
      ? Object.fromEntries(Object.entries(files).filter(([, pem]) => pem !== undefined))
      : null,
    user:
      user === undefined || password === undefined
        ? null
        : { name: user, password: password.replace(/\r?\n$/, '') },
  };
}

async function readOptional(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    const reason = cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
    throw new CodedError('invalid_request', `${path} cannot be read (${reason})`, [], cause);
  }
}
