/** A Linux guest through root, cluster and node, with the real QEMU (ADR 0036). */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';
import { LINUX_COMMAND_LINE, LINUX_MEMORY, linuxGuest, SERVE_HTTP } from '../../rig/guests.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});
afterAll(() => site?.close());

const MANIFEST = `
apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  runtime: vm
  kernel: linux
  initrd: web-initrd
  commandLine: ${LINUX_COMMAND_LINE}
  env: { GREETING: "it's a guest" }
  ports: [{ containerPort: 80 }]
  resources: { cpu: 1, memory: ${LINUX_MEMORY} }
  stopGrace: 1h
  disconnect: { lostAfter: 1h } # a busy machine restarts the node slowly
`;

test('a guest serves HTTP, outlives tendril, and stops at its power button', async () => {
  // The guest calls this port when its power button is pressed. 10.0.2.2 is its node.
  const port = await freePort();
  const witness = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  onTestFinished(() => void witness.close());
  const called = once(witness, 'connection');
  const atButton = `sed -i '2i nc 10.0.2.2 ${port}' /etc/acpi/PWRF/00000080`;
  const script = `echo booted; ${atButton}; ${SERVE_HTTP}`;
  const guest = linuxGuest(join(site.directory, 'initrd'), script);
  const manifest = join(site.directory, 'web.yaml');
  await writeFile(manifest, MANIFEST);
  const tendril = async (...words: readonly string[]) =>
    expect(await site.cli('--context', 'root', ...words)).toMatchObject({ exitCode: 0 });
  await Promise.all([
    tendril('artifact', 'put', 'linux', guest.kernel),
    tendril('artifact', 'put', 'web-initrd', guest.initrd),
  ]);
  await tendril('apply', '-f', manifest);

  // QEMU listens from its start, but the instance is ready only when the guest does.
  const [instance] = await site.running('root', 'web', 1, 90_000);
  expect(await site.output('root', 'web-1')).toContain('booted\n');
  const page = async () => (await fetch(`http://127.0.0.1:${instance?.endpoints[0]?.port}`)).text();
  expect(await page()).toBe("it's a guest\n");

  const node = site.node('garching-1');
  await node.kill();
  expect(await page()).toBe("it's a guest\n");
  await node.start();
  const output = () => site.output('root', 'web-1').catch(() => '');
  const boots = await site.until(
    'the node is back',
    async () => (await output()).match(/booted/g),
    30_000,
  );
  expect(boots).toHaveLength(1);
  expect(await page()).toBe("it's a guest\n");

  await site.remove('root', 'web');
  await called;
});
