/** Boxes that start from one disk image, prepared as in docs/how-to/enrolment.md. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { installDebian } from '../../rig/debian-system.ts';
import { buildPackage } from '../../rig/packages.ts';
import { SystemdBox } from '../../rig/systemd-box.ts';
import { VolatileDisk } from '../../rig/volatile-disk.ts';
import { BROKER_LABEL, dockerDataRootOf } from './chain.ts';
import type { Journey } from './journey.ts';
import type { BoxName } from './layout.ts';

const run = promisify(execFile);
const PACKAGES = [
  'systemd-sysv',
  'docker.io',
  'dnsmasq-base',
  'iproute2',
  'nftables',
  'restic',
  'libatomic1',
];

export interface FleetImage {
  readonly disk: VolatileDisk;
  readonly enrolmentToken: string;
}

/** The image also contains the container images, because the journey has no registry. */
export async function prepareImage({ application, chain, scratch }: Journey): Promise<FleetImage> {
  const root = join(scratch, 'image');
  const [deb] = await Promise.all([buildPackage('deb', scratch), installDebian(root, PACKAGES)]);
  const enrolmentToken = (await chain.tendril('token', 'create', '--role', 'enrol')).trim();
  const flags = `--enrol ${chain.rootUrl} --token-file /etc/tendril-token --label ${BROKER_LABEL}=yes`;
  await run('dpkg', ['--root', root, '--log', '/dev/null', '--install', deb]);
  await writeFile(join(root, 'etc/tendril-token'), enrolmentToken, { mode: 0o600 });
  await writeFile(join(root, 'etc/default/tendril'), `TENDRIL_FLAGS="${flags}"\n`);
  await run('systemctl', ['--root', root, 'enable', 'tendril']);
  await run('cp', ['-aT', await dockerDataRootOf(application.format), `${root}/var/lib/docker`]);
  return { disk: await VolatileDisk.create(`${root}.img`, root), enrolmentToken };
}

/** Copies the image to the card of a new box, which takes the place `name` and is still off. */
export async function flashBox(
  { chain, evidence, scratch }: Journey,
  image: FleetImage,
  { name, serial }: { readonly name: BoxName; readonly serial: string },
): Promise<SystemdBox> {
  const box = new SystemdBox(chain.network, {
    name,
    serial,
    disk: await image.disk.copyTo(join(scratch, `${serial}.img`)),
    mountPoint: join(scratch, serial),
    shared: evidence,
    logPath: join(dirname(evidence), `${serial}.console`),
  });
  chain.placeBox(name, box);
  return box;
}
