import { expect, test } from 'vitest';
import { headlineOf } from './records.ts';

test.each([
  ['placed on shop', 'placed on shop'],
  ['changed: version 2 (by ann)', 'changed: version 2 (by ann)'],
  [
    'stops: update to version 2; web-2 replaces it',
    'stops: update to version 2; web-2 replaces it',
  ],
  ['FAILED on n1: exited with code 3: "password hunter2"', 'FAILED on n1: exited with code 3'],
  ['FAILED on n1: cannot run hunter2: exited with code 2', 'FAILED on n1'],
  ['not ready on n1: the check printed hunter2', 'not ready on n1'],
  ['version 2 failed: hunter2; rolling back to version 1', 'version 2 failed'],
  ['alert: service web is down: hunter2', 'alert: service web is down'],
  ['exec TOKEN=hunter2, by ann', 'exec, by ann'],
  ['cp to /keys/hunter2, by x: y, by ann', 'cp to, by ann'],
  ['ended with "hunter2"', 'ended with'],
  ['joined at https://ann:hunter2@host', 'joined at https://ann:***@host'],
])('telemetry/no-secrets: %s', (message, headline) => {
  expect(headlineOf(message)).toBe(headline);
});
