/** Remembers the fixed subnets of each instance over a reboot, until its folder is removed. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isSubnet } from '../../../core/base/subnets.ts';
import { replaceOrOverwriteSync } from '../../../io/replace-file.ts';
import { readOrNull } from '../../shared/linux/proc.ts';
import { type BridgeRecord, preferredDeviceOf } from './network-records.ts';

const FILE = 'subnets';

export function writeFixedSubnets(folder: string, bridges: readonly BridgeRecord[]): void {
  const text = bridges.map((one) => `${preferredDeviceOf(one)} ${one.subnet}\n`).join('');
  const path = join(folder, FILE);
  if ((readOrNull(path) ?? '') !== text) replaceOrOverwriteSync(path, text);
}

/** Returns the subnet of each bridge. `directory` contains the folders of the instances. */
export function readFixedSubnets(directory: string): Map<string, string> {
  const subnets = new Map<string, string>();
  for (const id of existsSync(directory) ? readdirSync(directory) : [])
    for (const line of readOrNull(join(directory, id, FILE))?.split('\n') ?? []) {
      const [device = '', subnet = ''] = line.split(' ');
      if (isSubnet(subnet)) subnets.set(device, subnet);
    }
  return subnets;
}
