import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadImage } from './debian-image.ts';
import { type DockerRig, startDockerRig } from './docker.ts';
import { buildMosquittoImage } from './mosquitto-image.ts';
import { buildPostgresImage } from './postgres-image.ts';
import { until } from './until.ts';

let engine: DockerRig;
beforeAll(async () => {
  engine = await startDockerRig({ own: true });
});
afterAll(() => engine.stop());

test('Postgres initialises its volume once, and keeps its rows in it', async () => {
  const image = await loadImage(engine, await buildPostgresImage());
  const query = (container: string, sql: string) =>
    until(
      `${container} answers`,
      () => engine.docker('exec', container, 'psql', '-U', 'postgres', '-Atc', sql),
      60_000,
    );
  await engine.docker('run', '-d', '--name', 'first', '-e', 'POSTGRES_PASSWORD=secret', image);
  await query('first', 'create table sales as select 42 as id');
  await engine.docker('stop', 'first');
  expect(await engine.docker('wait', 'first')).toBe('0');

  await engine.docker('run', '-d', '--name', 'second', '--volumes-from', 'first', image);
  expect(await query('second', 'select id from sales')).toBe('42');
});

test('Mosquitto saves its state in its volume', async () => {
  const image = await loadImage(engine, await buildMosquittoImage());
  await engine.docker('run', '-d', '--name', 'broker', image);
  await until(
    'the broker listens',
    async () => (await engine.docker('exec', 'broker', 'netstat', '-ltn')).includes(':1883'),
    60_000,
  );
  await engine.docker('stop', 'broker');
  const list = ['--volumes-from', 'broker', image, 'ls', '/mosquitto/data'];
  expect(await engine.docker('run', '--rm', ...list)).toBe('mosquitto.db');
});
