/** The one file in which a box stores its part in a pair, and the token for a second box. */
import { generateKeyPairSync, randomBytes, randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import * as z from 'zod/mini';
import { makePrivateDirectory } from '../../../../adapters/file-store/files.ts';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { parseJson } from '../../../../core/base/parse-json.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { replaceFile } from '../../../../io/replace-file.ts';
import { BOX_IDS } from '../../core/addresses.ts';
import { OFFLINE_MODES } from '../../core/schema.ts';
import { homeOf, recordFileOf } from '../paths.ts';

const RESERVE_BYTES = 256 * 1_024;

export const termSchema = z.object({
  epoch: z.int(),
  active: z.int(),
  arbiter: z.union([
    z.object({ type: z.enum(['active', 'router']) }),
    z.object({ type: z.literal('parent'), witness: z.string() }),
  ]),
});

export const boxSchema = z.object({
  id: z.int().check(z.minimum(0), z.maximum(BOX_IDS - 1)),
  name: z.string().check(z.regex(/^[\w.-]{1,64}$/)),
  /** For WireGuard. */
  publicKey: z.string().check(z.regex(/^[\w+/]{43}=$/)),
  hardware: z.object({ serial: z.optional(z.string()), macAddresses: z.array(z.string()) }),
});
export type PairBox = z.output<typeof boxSchema>;

/** The same on both boxes. */
export const settingsSchema = z.object({
  directory: z.string(),
  /** The `uid` of the node. */
  uid: z.string().check(z.regex(/^[0-9a-f]{16}$/)),
  address: z.string(),
  bytes: z.int(),
  cable: z.optional(z.string()),
  offline: z.enum(OFFLINE_MODES),
});

export const parentSchema = z.object({
  site: z.string(),
  urls: z.array(z.string()),
  caPem: z.string(),
});

/** Loose, because the agent of a later version may have been on trial. */
const recordSchema = z.looseObject({
  settings: settingsSchema,
  self: boxSchema,
  privateKey: z.string(),
  /** The interface that has the floating address. */
  lan: z.string(),
  /** The partition of the mirror. Without one, the mirror is a file. */
  device: z.optional(z.string()),
  partner: z.nullable(boxSchema),
  /** Authenticates the boxes to each other and to the witness. Each new partner changes it. */
  secret: z.string(),
  invitation: z.optional(z.object({ secret: z.string(), untilMs: z.number() })),
  parent: z.optional(parentSchema),
  term: termSchema,
  /**
   * The unfinished step of the set-up. Until `copy` is over, the data directory has the data, and
   * the mirror may be erased. `clear` empties that directory, and `create` makes an empty mirror.
   */
  setup: z.optional(z.enum(['copy', 'clear', 'create'])),
});
export type PairRecord = z.output<typeof recordSchema>;

export class PairFile {
  readonly #writes = new SerialQueue();
  #current: PairRecord;

  private constructor(record: PairRecord) {
    this.#current = record;
  }

  static async read(directory: string): Promise<PairFile> {
    const path = recordFileOf(directory);
    const { data } = recordSchema.safeParse(parseJson(await readFile(path, 'utf8')));
    if (!data) throw new CodedError('data_dir_corrupt', path);
    return new PairFile(data);
  }

  static async create(record: PairRecord): Promise<PairFile> {
    await makePrivateDirectory(homeOf(record.settings.directory));
    const file = new PairFile(record);
    await file.change({});
    return file;
  }

  get current(): PairRecord {
    return this.#current;
  }

  /** `current` changes only once the change is on disk (pairs/one-writer). */
  change(changes: Partial<PairRecord>): Promise<void> {
    return this.#writes.run(async () => {
      const next = { ...this.#current, ...changes };
      const text = `${JSON.stringify(next, null, 2)}\n`;
      const path = recordFileOf(next.settings.directory);
      // A box that cannot record a term stays frozen, so a full disk must not prevent that.
      await replaceFile(path, text).catch(async () => {
        await rm(`${path}.reserve`, { force: true });
        await replaceFile(path, text);
      });
      this.#current = next;
      if (!existsSync(`${path}.reserve`))
        await replaceFile(`${path}.reserve`, randomBytes(RESERVE_BYTES)).catch(() => undefined);
    });
  }
}

export function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

export function createBox(hardware: PairBox['hardware']): Pick<PairRecord, 'privateKey' | 'self'> {
  const { d = '', x = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' });
  const toBase64 = (text: string) => Buffer.from(text, 'base64url').toString('base64');
  const name = hostname().replace(/[^\w.-]/g, '-') || 'box';
  return {
    privateKey: toBase64(d),
    self: { id: randomInt(BOX_IDS), name, publicKey: toBase64(x), hardware },
  };
}

const TOKEN_PREFIX = 'tendril-pair.';
/** It has all that the second box needs to check itself before it contacts the first. */
const tokenSchema = z.object({ secret: z.string(), box: z.int(), settings: settingsSchema });
export type PairToken = z.output<typeof tokenSchema>;

export function formatPairToken(token: PairToken): string {
  return TOKEN_PREFIX + Buffer.from(JSON.stringify(token)).toString('base64url');
}

export function parsePairToken(text: string): PairToken {
  const [prefix, body = ''] = text.trim().split('.');
  const { data } = tokenSchema.safeParse(parseJson(Buffer.from(body, 'base64url').toString()));
  if (data && `${prefix}.` === TOKEN_PREFIX) return data;
  const cause =
    `${prefix}.` === TOKEN_PREFIX
      ? 'is incomplete'
      : text.trim()
        ? 'is of another kind'
        : 'is missing';
  const advice = 'give --token-file a file with the output of tendril site pair';
  throw new CodedError('invalid_request', `the token for --pair ${cause}; ${advice}`);
}
