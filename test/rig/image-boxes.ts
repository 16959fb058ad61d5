/** Boxes from one image, whose token is the file `image-token` in the deployment's folder. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Deployment } from './deployment.ts';
import { freePort } from './free-port.ts';
import { TendrilProcess } from './tendril-process.ts';

/** The box is not started. `name` is only the test's name for it. */
export async function addImageBox(edge: Deployment, name: string, serial: string, env = edge.env) {
  const port = await freePort();
  const directory = join(edge.directory, name);
  writeFileSync(`${directory}.serial`, serial);
  const flags = [
    ['--enrol', `https://127.0.0.1:${edge.root.port}`],
    ['--token-file', join(edge.directory, 'image-token')],
    ['--serial-from', `${directory}.serial`],
    ['--listen', `127.0.0.1:${port}`, '--no-save-context'],
  ].flat();
  const box = new TendrilProcess({
    name,
    directory,
    port,
    link: null,
    firstFlags: [],
    flags,
    env,
  });
  edge.processes.set(name, box);
  return box;
}

/** Declares a Site for each name, with one command. */
export async function declareSerials(edge: Deployment, serials: Record<string, string>) {
  const until = new Date(Date.now() + 86_400_000).toISOString().slice(0, 10);
  const sites = Object.entries(serials).map(([name, serial]) =>
    JSON.stringify({
      apiVersion: 'tendril/v1',
      kind: 'Site',
      metadata: { name },
      spec: { enrol: { serial, until } },
    }),
  );
  writeFileSync(join(edge.directory, 'sites.yaml'), sites.join('\n---\n'));
  const { exitCode, stderr } = await edge.cli('--context', 'root', 'apply', '-f', 'sites.yaml');
  if (exitCode !== 0) throw new Error(stderr);
}
