import fastify from 'fastify';
import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { acceptNewFieldsOfMembers, schemaController } from './compilers.ts';

test('an unknown field is ignored in the request of a member, and refused in that of a user', async () => {
  const app = fastify({ schemaController }).addHook('onRoute', acceptNewFieldsOfMembers);
  const schema = { body: z.strictObject({ name: z.string() }) };
  app.post('/member', { schema, config: { access: 'certificate' } }, ({ body }) => body);
  app.post('/user', { schema, config: { permission: 'any' } }, ({ body }) => body);
  const post = (url: string, payload: object) => app.inject({ method: 'POST', url, payload });
  expect((await post('/member', { name: 'a', addedLater: 1 })).json()).toEqual({ name: 'a' });
  expect((await post('/member', { name: 1 })).statusCode).toBe(400);
  expect((await post('/user', { name: 'a', addedLater: 1 })).statusCode).toBe(400);
});
