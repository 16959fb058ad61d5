/** What a node has set up in the kernel. The records outlast this program, but not a boot. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { parseJson } from '../../../core/base/parse-json.ts';
import { replaceFileSync } from '../../../io/replace-file.ts';
import { systemCode } from '../../../io/system-code.ts';

const FILE = 'records.json';
const strings = z.array(z.string());
const bridgeSchema = z.object({
  device: z.string(),
  /** The name that follows from the network, if the bridge had to take another. */
  preferredDevice: z.optional(z.string()),
  /** The namespace and level, and the name in the spec. Both are empty for the default bridge. */
  scope: z.string(),
  name: z.string(),
  subnet: z.string(),
  gateway: z.string(),
  isInternal: z.boolean(),
});
const linkSchema = z.object({
  bridge: bridgeSchema,
  /** This machine's end of the veth pair. Its name is random, and so identifies one attachment. */
  veth: z.string(),
  address: z.string(),
  names: strings,
});
const portSchema = z.object({
  protocol: z.enum(['tcp', 'udp']),
  hostAddress: z.string(),
  hostPort: z.int(),
  containerPort: z.int(),
});
const memberSchema = z.object({
  id: z.string(),
  /** The service with its level, such as `vpn.shop.1`. Empty for a task. */
  service: z.string(),
  hostname: z.string(),
  /** The inode of the network namespace. Absent with `hostNetwork`. */
  inode: z.optional(z.number()),
  /** With `networkOf`, the `service` of the owner. */
  owner: z.optional(z.string()),
  links: z.array(linkSchema),
  ports: z.array(portSchema),
  dns: z.object({ servers: strings, search: strings, options: strings }),
  /** The loopback address of the member's name server. Absent if it has no links. */
  resolver: z.optional(z.string()),
});
const recordsSchema = z.object({
  boot: z.string(),
  bridges: z.array(bridgeSchema),
  members: z.array(memberSchema),
});

export type BridgeRecord = z.output<typeof bridgeSchema>;
export type MemberLink = z.output<typeof linkSchema>;
export type PortBinding = z.output<typeof portSchema>;
export type AttachedMember = z.output<typeof memberSchema>;
export type NetworkRecords = Omit<z.output<typeof recordsSchema>, 'boot'>;

export function readRecords(folder: string): NetworkRecords {
  const stored = recordsSchema.safeParse(parseJson(readOrEmpty(join(folder, FILE)))).data;
  if (stored?.boot === readBootId()) return stored;
  rmSync(folder, { recursive: true, force: true });
  return { bridges: [], members: [] };
}

export function writeRecords(folder: string, records: NetworkRecords): void {
  mkdirSync(folder, { recursive: true });
  const text = JSON.stringify({ boot: readBootId(), ...records });
  replaceFileSync(join(folder, FILE), text);
}

export function preferredDeviceOf({ device, preferredDevice }: BridgeRecord): string {
  return preferredDevice ?? device;
}

/** The link through which the member reaches other networks, and its ports are published. */
export function mainLinkOf({ links }: Pick<AttachedMember, 'links'>): MemberLink | undefined {
  return links.find(({ bridge }) => !bridge.isInternal) ?? links[0];
}

export function hashOf(...parts: readonly unknown[]): Buffer {
  return createHash('sha256').update(JSON.stringify(parts)).digest();
}

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ESRCH') return '';
    throw error;
  }
}

function readBootId(): string {
  return readOrEmpty('/proc/sys/kernel/random/boot_id');
}
