/** Only the machine decides whether instances run without a user namespace. */
import { expect, test } from 'vitest';
import { probeUserNamespace } from './user-namespace.ts';

const probeFailing = (message: string) =>
  probeUserNamespace(['/bin/sh', '-c', 'echo "$0" >&2; exit 1', message], 30_000);

test.each([
  'unshare: unshare failed: Operation not permitted',
  "unshare: unrecognized option '--map-current-user'",
])('user namespaces are unavailable after "%s"', async (message) => {
  expect(await probeFailing(message)).toBe(message);
});

test('a failure that a service can cause does not disable user namespaces', async () => {
  expect(await probeFailing('unshare: unshare failed: No space left on device')).toBeNull();
  await expect(probeFailing('unshare: unshare failed: Cannot allocate memory')).rejects.toThrow(
    'cannot create a user namespace',
  );
});
