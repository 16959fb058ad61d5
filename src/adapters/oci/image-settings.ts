/** Reads an image's configuration and accounts, and combines them with a spec as Docker does. */

import { closeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { posix } from 'node:path';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { parseBounded } from '../../core/model/validation.ts';
import type { LocalImage } from '../../ports/local-image.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import { DEVICE_GROUP } from '../shared/containers/container-mounts.ts';
import {
  type ContainerSpec,
  environmentOf,
  wordsOf,
} from '../shared/containers/container-settings.ts';
import type { ContainerRoot } from './container-root.ts';
import { STANDARD_PATH } from './machine-support.ts';

const [text, words, number] = [
  z.nullish(z.string()),
  z.nullish(z.array(z.string())),
  z.nullish(z.number()),
];
const settingsSchema = z.object({
  Cmd: words,
  Entrypoint: words,
  Env: words,
  Healthcheck: z.nullish(
    z.object({
      Test: words,
      Interval: number,
      Retries: number,
      StartInterval: number,
      StartPeriod: number,
      Timeout: number,
    }),
  ),
  Shell: words,
  StopSignal: text,
  User: text,
  Volumes: z.nullish(z.record(z.string(), z.unknown())),
  WorkingDir: text,
});
const imageSchema = z.object({ config: z.nullish(settingsSchema) });
export type ImageSettings = z.output<typeof settingsSchema>;

/** As the C library numbers them (signal(7)). */
const [SIGRTMIN, SIGRTMAX] = [34, 64];
/** A larger id could wrap around to root in the OCI runtime. */
const HIGHEST_ID = 2 ** 31 - 1;

export async function readImageSettings({ config }: LocalImage): Promise<ImageSettings> {
  const isSmall = config.bytes <= limits.imageSettingsBytes;
  const parsed = parseBounded(
    imageSchema,
    isSmall && parseJson(await readFile(config.path, 'utf8')),
  );
  if (parsed.success) return parsed.data.config ?? {};
  throw new CodedError('runtime_failed', "the image's configuration is invalid or too large");
}

export function stopSignalOf(spec: ContainerSpec, image: ImageSettings): number {
  const name = (spec.stopSignal || image.StopSignal || 'TERM').toUpperCase().replace(/^SIG/, '');
  const [, end, offset = 0] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? [];
  const signal = end
    ? (end === 'MIN' ? SIGRTMIN : SIGRTMAX) + Number(offset)
    : Number(Reflect.get(constants.signals, `SIG${name}`) ?? name);
  if (Number.isInteger(signal) && signal > 0 && signal <= SIGRTMAX) return signal;
  throw new CodedError('runtime_failed', `unknown stop signal ${name.slice(0, 16)}`);
}

/** The fields of the OCI `process` that depend on the image. `env` contains secrets. */
export function programOf(
  request: StartRequest,
  spec: ContainerSpec,
  image: ImageSettings,
  root: ContainerRoot,
  hostname: string,
) {
  const inherited = spec.entrypoint === undefined ? image.Cmd : [];
  const entrypoint = spec.entrypoint ?? image.Entrypoint ?? [];
  const args = [
    ...(entrypoint.join() === '' ? [] : entrypoint),
    ...((spec.command?.length ? spec.command : inherited) ?? []),
  ];
  if (args.length === 0)
    throw new CodedError('command_not_found', 'the image has no command; set spec.command');
  const groups = [...(spec.groupAdd ?? []), ...(request.devices ? [DEVICE_GROUP] : [])];
  const { home, ...user } = findUser(root, spec.user ?? image.User ?? '', groups.map(String));
  const ofImage = (image.Env ?? []).flatMap((entry) => {
    const at = entry.indexOf('=');
    return at > 0 ? [[entry.slice(0, at), entry.slice(at + 1)] as const] : [];
  });
  const env = wordsOf({
    PATH: STANDARD_PATH,
    HOSTNAME: hostname,
    HOME: home,
    ...(spec.tty && { TERM: 'xterm' }),
    ...Object.fromEntries(ofImage),
    ...request.secrets?.env,
    ...environmentOf(request, spec),
  });
  // The error of runc would quote the value (runtime/no-secrets-on-disk).
  const invalid = env.find((entry) => entry.includes('\0'))?.split('=', 1)[0];
  if (invalid)
    throw new CodedError('runtime_failed', `the variable ${invalid} contains a null byte`);
  return { args, cwd: posix.resolve('/', spec.workingDir ?? image.WorkingDir ?? ''), env, user };
}

/** Resolves `USER[:GROUP]`. With a group, the user's memberships in the image do not apply. */
function findUser(root: ContainerRoot, wanted: string, added: readonly string[]) {
  const [accounts, groups] = [readTable(root, '/etc/passwd'), readTable(root, '/etc/group')];
  const find = (table: string[][], kind: string, name: string) => {
    // An account that is called `1000` must not turn that user id into root.
    const column = /^\d+$/.test(name) ? 2 : 0;
    const row = table.find((one) => one[column] === name) ?? [];
    const id = row[2] ?? name;
    if (/^\d+$/.test(id) && Number(id) <= HIGHEST_ID) return { id: Number(id), row };
    throw new CodedError('runtime_failed', `the image has no ${kind} ${name.slice(0, 64)}`);
  };
  const gidOf = (name: string) => find(groups, 'group', name).id;
  const [user, group] = wanted.split(':');
  const {
    id: uid,
    row: [name, , , primary, , home],
  } = find(accounts, 'user', user || '0');
  const gid = gidOf(group || primary || '0');
  const joined = name && !group ? groups.filter((row) => row[3]?.split(',').includes(name)) : [];
  const others = [...joined.map((row) => find([], 'group', row[2] ?? '').id), ...added.map(gidOf)];
  return { uid, gid, additionalGids: [...new Set([gid, ...others])], home: home || '/' };
}

function readTable(root: ContainerRoot, path: string): string[][] {
  const text = root.readText(path, limits.imageSettingsBytes);
  if (text !== null)
    return text.split('\n', limits.imageAccounts).map((line) => line.trim().split(':', 7));
  const other = root.open(path);
  if (other === null) return [];
  closeSync(other.fd);
  // runc reads the file too, and would wait for a pipe.
  throw new CodedError('runtime_failed', `the image's ${path} is not a regular file`);
}
