/** A guest with state in its memory and on its disk, for live migrations. */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import type { Deployment } from './deployment.ts';
import { LINUX_COMMAND_LINE, LINUX_MEMORY, linuxGuest } from './guests.ts';

/**
 * Each request to `count` increases a counter in memory. It writes the counter to the disk, and
 * answers with what it has read there before, past the cache of the guest. `toggle` removes or
 * creates the page `ready`.
 */
const SCRIPT = `cat > /www/cgi-bin/count <<'END'
#!/bin/sh
echo x >> /tmp/count; count=$(wc -l < /tmp/count)
stored=$(dd if=/dev/vda bs=512 count=1 iflag=direct 2>/dev/null | head -n 1)
echo $count | dd of=/dev/vda bs=512 conv=sync,fsync 2>/dev/null
printf '\\r\\n%s %s %s' $(cat /proc/sys/kernel/random/boot_id) $count $stored
END
cat > /www/cgi-bin/toggle <<'END'
#!/bin/sh
rm /www/ready 2>/dev/null || touch /www/ready; printf '\\r\\n'
END
chmod +x /www/cgi-bin/*; touch /www/ready; echo up > /www/index.html; httpd -p 80 -h /www`;

export interface GuestCount {
  /** Changes with each boot. */
  readonly boot: string;
  readonly inMemory: number;
  /** The count of the request before. */
  readonly onDisk: number;
}

/** Applies the service `counter` at the root, and waits until it runs. */
export async function startCountingGuest(site: Deployment, more: object): Promise<InstanceView> {
  const disk = join(site.directory, 'disk');
  await writeFile(disk, Buffer.concat([Buffer.from('0\n'), randomBytes(2 ** 20 - 2)]));
  const files = { ...linuxGuest(join(site.directory, 'initrd'), SCRIPT), disk };
  await Promise.all(
    Object.entries(files).map(async ([name, file]) => {
      const put = await site.cli('--context', 'root', 'artifact', 'put', name, file);
      if (put.exitCode !== 0) throw new Error(put.stderr);
    }),
  );
  const spec = {
    runtime: 'vm',
    kernel: 'kernel',
    initrd: 'initrd',
    disk: 'disk',
    commandLine: LINUX_COMMAND_LINE,
    ports: [{ containerPort: 80 }],
    resources: { cpu: 1, memory: LINUX_MEMORY },
    ...more,
  };
  const manifest = {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'counter' },
    spec,
  };
  await site.api('root').apply([manifest as never], { dryRun: false });
  const [instance] = await site.running('root', 'counter', 1, 90_000);
  if (!instance) throw new Error('counter has no instance');
  return instance;
}

/** `port`: on this machine. */
export async function count(port: number | undefined): Promise<GuestCount> {
  const answer = await fetch(`http://127.0.0.1:${port}/cgi-bin/count`);
  const [boot = '', inMemory, onDisk] = (await answer.text()).split(' ');
  return { boot, inMemory: Number(inMemory), onDisk: Number(onDisk) };
}
