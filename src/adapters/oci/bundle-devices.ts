/** The device files of a container, and the rules that let it open them and no others. */
import { lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import type { Device } from '../../ports/devices.ts';
import { devicePathsOf } from '../shared/containers/container-mounts.ts';
import type { ContainerSpec } from '../shared/containers/container-settings.ts';

/** Each container has its own. */
const PRIVATE = ['console', 'mqueue', 'ptmx', 'pts', 'shm'].map((name) => `/dev/${name}`);

/** The OCI runtime adds the standard devices, such as /dev/null. Throws `node_unsuitable`. */
export function findDevices(spec: ContainerSpec, reserved: readonly Device[] = []) {
  if (reserved.some(({ nvidiaId }) => nvidiaId))
    throw new CodedError('node_unsuitable', 'an NVIDIA GPU needs a container engine');
  const all = spec.privileged ? [{ source: '/dev', target: '/dev', readOnly: false }] : [];
  const found = [...all, ...devicePathsOf(spec.devices, reserved)].flatMap(
    ({ readOnly, source, target = source }) => {
      const stats = statSync(source, { throwIfNoEntry: false });
      const files = listDevices(source, target, stats);
      if (files.length > 0) return files.map((file) => ({ file, access: readOnly ? 'r' : 'rwm' }));
      throw new CodedError(
        'node_unsuitable',
        `device ${source}: ${stats ? 'not a device' : 'no such file or directory'}`,
      );
    },
  );
  const rules = [
    ...found.map(({ access, file: { major, minor, type } }) => ({
      allow: true,
      type,
      major,
      minor,
      access,
    })),
    ...(spec.deviceCgroupRules ?? []).map(parseRule),
  ];
  return {
    files: [...new Map(found.map(({ file }) => [file.path, file])).values()],
    rules: spec.privileged
      ? [{ allow: true, access: 'rwm' }]
      : [{ allow: false, access: 'rwm' }, ...rules],
  };
}

function parseRule(rule: string): object {
  const [type, major, minor, access] = rule.split(/[ :]/);
  const numberOf = (text?: string) => (text === '*' ? undefined : Number(text));
  return { allow: true, type, major: numberOf(major), minor: numberOf(minor), access };
}

function listDevices(
  source: string,
  path: string,
  stats: Stats | undefined,
): ReturnType<typeof describeDevice>[] {
  if (stats?.isCharacterDevice() || stats?.isBlockDevice()) return [describeDevice(path, stats)];
  return (stats?.isDirectory() ? readdirSync(source) : []).flatMap((name) => {
    const inner = join(source, name);
    return PRIVATE.includes(inner)
      ? []
      : listDevices(inner, join(path, name), lstatSync(inner, { throwIfNoEntry: false }));
  });
}

/** The numbers are packed as by makedev(3). */
function describeDevice(path: string, stats: Stats) {
  const { gid, mode, rdev, uid } = stats;
  const [major, minor] = [(rdev >>> 8) & 0xfff, (rdev & 0xff) | ((rdev >>> 12) & 0xf_ff00)];
  return {
    path,
    type: stats.isBlockDevice() ? 'b' : 'c',
    major,
    minor,
    fileMode: mode & 0o777,
    uid,
    gid,
  };
}
