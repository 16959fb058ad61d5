// Keeps a file in a folder for each Banner, and reports it in the status: node controller.mjs DIR
// It needs the package tendril-cli and the token from kind.yaml; see docs/how-to/api.md.
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from 'tendril-cli/api';

const kind = 'Banner';
const folder = process.argv[2] ?? 'banners';
const api = createClient();

/**
 * Runs after every change, and again after a reconnect, so it must be safe to repeat.
 * @param {import('tendril-cli/api').components['schemas']['CustomResource']} banner
 */
async function reconcile({ createdAtMs, generation, name, observedGeneration, spec }) {
  const file = join(folder, `${name}.banner`);
  await writeFile(file, `${spec.colour ?? '#000000'} ${spec.text}\n`);
  if (observedGeneration === generation) return; // a new status is a change too
  const { error } = await api.PUT('/v1/resources/{kind}/{name}/status', {
    params: { path: { kind, name } },
    body: { observedGeneration: generation, createdAtMs, status: { file } },
  });
  if (error && error.error.code !== 'not_found') throw new Error(error.error.message);
}

async function watch() {
  const { data, error } = await api.GET('/v1/watch', {
    params: { query: { kind } },
    parseAs: 'stream',
  });
  if (!data) throw new Error(error?.error.message);
  // A watch starts with all banners, so the files that are left at `synced` are of deleted ones.
  const stale = new Set((await readdir(folder)).filter((file) => file.endsWith('.banner')));
  let event = '';
  for await (const line of createInterface({ input: Readable.from(data) })) {
    if (line.startsWith('event: ')) event = line.slice('event: '.length);
    if (!line.startsWith('data: ')) continue;
    const { name, view } = JSON.parse(line.slice('data: '.length));
    stale.delete(`${name}.banner`);
    if (event === 'put') await reconcile(view);
    if (event === 'delete') await rm(join(folder, `${name}.banner`), { force: true });
    if (event === 'synced') for (const file of stale) await rm(join(folder, file));
  }
}

await mkdir(folder, { recursive: true });
for (;;) {
  await watch().catch((error) => console.error(error.message));
  await sleep(1_000);
}
