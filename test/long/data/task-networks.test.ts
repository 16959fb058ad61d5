/** Tasks that use the Postgres of a per-site Compose project, which declares no ports. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { loadImage } from '../../rig/debian-image.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

/** Has no spaces, so that it is one word of a command. */
const START = 'select(pg_postmaster_start_time())';

async function startShop(backend: string) {
  const engine = await startDockerRig({ place: { command: [] } });
  onTestFinished(() => engine.stop());
  const image = await loadImage(engine, await buildPostgresImage());
  const edge = await startDeployment({
    env: { DOCKER_HOST: engine.dockerHost },
    flags: (name) => (name === 'root' ? [] : ['--containers', backend]),
  });
  onTestFinished(() => edge.close());
  await edge.addOrchestrator('ulm', 'root', true);
  async function tendril(words: string, succeeds = true): Promise<string> {
    const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
    expect(exitCode === 0, `${words}\n${stdout}${stderr}`).toBe(succeeds);
    return stdout + stderr;
  }
  const write = (file: string, content: object) =>
    writeFile(join(edge.directory, file), JSON.stringify(content));
  async function apply(kind: string, name: string, spec: object, flags = ''): Promise<void> {
    await write('a.yaml', { apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
    await tendril(`apply -f a.yaml${flags}`);
  }
  const db = {
    image,
    environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
    networks: ['back'],
    healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '2s', retries: 90 },
  };
  await tendril(`image push ${image}`);
  await write('compose.yaml', { services: { db }, networks: { back: { internal: true } } });
  await tendril('apply -f compose.yaml -p shop --per-site --wait');
  return { apply, image, tendril };
}

inOwnNetwork('a task reaches a database without ports', fileURLToPath(import.meta.url), () => {
  test.for(['builtin', 'engine'])('%s', { timeout: 400_000 }, async (backend) => {
    const { apply, image, tendril } = await startShop(backend);
    const task = (script: string) => ({
      runtime: 'container',
      image,
      command: ['sh', '-ec', script],
      uses: [{ service: 'shop-db' }],
      parallel: 'per-site',
    });
    const before = await tendril(`exec shop-db --site ulm -- psql -U postgres -Atc ${START}`);
    const script = `for host in shop-db db $SHOP_DB_HOST; do psql -h $host -U postgres -Atc '${START}'; done
cut -f2 /proc/net/route | grep -qx 00000000`;
    await apply('Task', 'ask', task(script));
    expect(await tendril('task submit ask --follow')).toContain(
      `${before.split('\n')[0]}\n`.repeat(3),
    );

    await apply('Task', 'ask', { ...task('true'), runtime: 'process', image: undefined });
    expect(await tendril('task submit ask --follow', false)).toContain(
      'service shop-db has no ports, and only a container',
    );

    // tasks/own-scope-networks
    await apply('Namespace', 'other', {});
    await tendril(`image push ${image} -n other`);
    await apply('Task', 'spy', task(`psql -h shop-db -U postgres -Atc '${START}'`), ' -n other');
    expect(await tendril('task submit spy --follow -n other', false)).toContain('psql: error');
  });
});
