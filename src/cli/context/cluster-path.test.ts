/** access/requests-stay-in-cluster */
import { expect, test } from 'vitest';
import { routeInCluster } from './cluster-path.ts';

const PIECES = ['/', '\\', '.', '..', '%2e', '%2E.', '.\t.', '\n', ' ', '?', '#', 'a', '$`'];

test('no id leads out of the cluster, as the URL parser of Node resolves it', () => {
  const segments = PIECES.flatMap((one) => PIECES.map((other) => one + other));
  const escaping = segments.flatMap((segment) => {
    const id = `a${segment.repeat(6)}/services`;
    const naive = new URL(`https://root/v1/clusters/ulm/api/enrolments/${id}`);
    return naive.pathname.startsWith('/v1/clusters/ulm/api/enrolments/a') ? [] : [id];
  });
  expect(escaping.length).toBeGreaterThan(10);
  for (const id of [...escaping, encodeURIComponent('a/../b')])
    expect(() => routeInCluster(['ulm'], `/v1/enrolments/${id}`), id).toThrow('not valid');
  expect(() => routeInCluster(['ulm', '..'], '/v1/services')).toThrow('not valid');
});

test('dots in names and in the query are allowed', () => {
  expect(routeInCluster(['eu', 'ulm'], '/v1/services/web.shop?path=/a/../b')).toBe(
    '/v1/clusters/eu/api/clusters/ulm/api/services/web.shop?path=/a/../b',
  );
});
