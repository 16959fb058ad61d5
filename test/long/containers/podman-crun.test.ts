/** Unlike runc, crun passes the engine's descriptors on to a command. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { containerFixture } from '../../conformance/container-fixture.ts';
import { chooseOciProgram } from '../../conformance/oci-fixture.ts';
import { RuntimeNode } from '../../conformance/runtime-node.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { startPodmanRig } from '../../rig/podman.ts';

const image = 'tendril-podman:1';

inOwnNetwork('Podman with crun', import.meta.filename, () => {
  test("a health check reads from an empty pipe instead of the node's /dev/null", async () => {
    onTestFinished(chooseOciProgram('crun'));
    const rig = await startPodmanRig([], undefined, 'crun');
    const directory = mkdtempSync(join(tmpdir(), 'tendril-crun-'));
    const node = new RuntimeNode(containerFixture(rig, image), directory, 'uid-crun');
    onTestFinished(async () => {
      await node.dispose();
      await rig.stop();
      rmSync(directory, { recursive: true });
    });
    await rig.makeBusyboxImage(image);
    await node.open();
    const spec = { runtime: 'container' as const, image, command: ['sleep', '1000'] };
    const { request } = await node.start('a-1', spec);
    const { lines } = await node.execute(request, 'cat; sleep 1; stat -Lc %F /proc/self/fd/0');
    expect(lines).toEqual(['fifo']);
  });
});
