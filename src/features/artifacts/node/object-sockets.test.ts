import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { ObjectSockets } from './object-sockets.ts';

test("a command gets the socket of its instance's program, also after a restart", async () => {
  const unused = () => Promise.reject(new Error('not called in this test'));
  const nothing = () => undefined;
  const sockets = {
    open: async (id: string) => ({ folder: `/run/${id}`, name: 'socket', allow: nothing }),
    keepOnly: nothing,
    remove: nothing,
    close: nothing,
  };
  const routes = [{ isWantedBy: () => true, respond: () => false }];
  const hook = new ObjectSockets(
    { owner: '', routes, sockets, openServer: unused },
    { keep: unused, fetch: unused },
  );
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['till'] });
  const assignment = { id: 'till-1', service: 'till', spec };
  await hook.restore({ assigned: [assignment], found: ['till-1'], running: new Set(['till-1']) });
  expect(hook.variablesOf(assignment)).toEqual({ TENDRIL_SOCKET: '/run/till-1/socket' });
  hook.release('till-1');
  expect(hook.variablesOf(assignment)).toEqual({});
});
