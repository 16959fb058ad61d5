/** A process and a container never share a volume (volumes/no-process-beside-container). */
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readPlainSpec } from '../../../core/model/spec/stored-spec.ts';
import { IMAGE_VOLUMES } from '../../../core/model/spec/volume.ts';
import { FileStore } from '../../file-store/store.ts';
import { FileVolumeFolders } from '../volume-folders.ts';
import { VolumeKinds } from './volume-kinds.ts';

const OTHER_ID = 70_001;
const CONFLICT = { code: 'conflict' };

function db(program: object, path: string) {
  const spec = readPlainSpec({ ...program, volumes: [{ name: 'data', path }] });
  return { id: 'db-1', service: 'db', spec };
}
const asProcess = db({ runtime: 'process', command: ['db'] }, 'data');
const asContainer = db({ runtime: 'container', image: 'db' }, '/data');
const withImageVolumes = {
  ...asContainer,
  spec: { ...asContainer.spec, volumes: [{ name: IMAGE_VOLUMES, path: '/' }] },
};

/** `start` returns the folders as a new tendril process sees them. */
function createNode() {
  const home = mkdtempSync(join(tmpdir(), 'tendril-volume-kinds-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const directory = join(home, 'run');
  const running = new Set([OTHER_ID]);
  const kinds = () => new VolumeKinds({ directory, runningIds: () => [...running] });
  const start = () => new FileVolumeFolders((path) => new FileStore(path), home, kinds());
  return { reboot: () => rmSync(directory, { recursive: true }), running, start };
}

test('a container gets no volume of a former process while another process runs', async () => {
  const { start } = createNode();
  await start().place(asProcess);
  await expect(start().check(asContainer)).rejects.toMatchObject(CONFLICT);
  await expect(start().place(asContainer)).rejects.toMatchObject(CONFLICT);
  await expect(start().place(withImageVolumes)).rejects.toMatchObject(CONFLICT);
  await expect(start().check(asProcess)).resolves.toBeUndefined();
});

test("the service's own process delays only the start, and later processes delay nothing", async () => {
  const { running, start } = createNode();
  const [{ source } = expect.fail()] = await start().place(asProcess);
  running.clear();
  running.add(statSync(dirname(source)).gid);
  await start().check(asContainer);
  await expect(start().place(asContainer)).rejects.toMatchObject(CONFLICT);
  running.clear();
  await start().place(asContainer);
  running.add(OTHER_ID);
  await expect(start().place(asContainer)).resolves.toHaveLength(1);
});

test('a container starts after a reboot, or after the volumes were deleted', async () => {
  const { reboot, start } = createNode();
  await start().place(asProcess);
  reboot();
  await expect(start().place(asContainer)).resolves.toHaveLength(1);
  await start().place(asProcess);
  await start().remove('db', 'data');
  await start().place(asContainer);
  await expect(start().place(asContainer)).resolves.toHaveLength(1);
});

test('an update to a process is refused if it could not be rolled back', async () => {
  const { running, start } = createNode();
  await start().place(asContainer);
  await expect(start().check(asProcess)).rejects.toMatchObject(CONFLICT);
  running.clear();
  await expect(start().check(asProcess)).resolves.toBeUndefined();
});

test("a process cannot enter the image volumes of its service's containers", async () => {
  const [{ source } = expect.fail()] = await createNode().start().place(withImageVolumes);
  expect(statSync(source).mode & 0o077).toBe(0);
});

test.each([{ volumes: [{ name: 'run', path: '/run', owner: 'shop' }] }, { networkOf: 'db' }])(
  'a process gets no volume whose descriptor a container with %j may hold',
  async (sharing) => {
    const { reboot, running, start } = createNode();
    running.clear();
    await start().place(asContainer);
    const spec = readPlainSpec({ runtime: 'container', image: 'spy', ...sharing });
    await start().place({ id: 'spy-2', service: 'spy', spec });
    await expect(start().check(asProcess)).rejects.toMatchObject(CONFLICT);
    await expect(start().place(asProcess)).rejects.toMatchObject(CONFLICT);
    reboot();
    await expect(start().place(asProcess)).resolves.toHaveLength(1);
  },
);
