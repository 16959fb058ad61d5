import { fastify } from 'fastify';
import { expect, test } from 'vitest';
import type { Api } from './context.ts';
import { addLargeBodyTurns } from './large-bodies.ts';

test('large bodies are announced before any is handled, and small ones are not', async () => {
  const app = fastify();
  const steps: string[] = [];
  app.addHook('onRequest', async (request) => void Object.assign(request, { principal: {} }));
  addLargeBodyTurns(app as unknown as Api, (bytes) => void steps.push(`expect ${bytes}`));
  app.post('/', async () => ({ step: steps.push('handle') }));
  const headers = { 'content-type': 'text/plain' };
  const post = (bytes: number) =>
    app.inject({ method: 'POST', url: '/', headers, payload: 'x'.repeat(bytes) });
  await post(10);
  await Promise.all([post(10_000), post(10_000)]);
  expect(steps.splice(0)).toEqual(['handle', 'expect 10000', 'expect 20000', 'handle', 'handle']);
  await post(10_000);
  expect(steps).toEqual(['expect 10000', 'handle']);
});
