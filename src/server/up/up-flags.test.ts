import { expect, test } from 'vitest';
import { parseFlags } from './up-flags.ts';

const flags = { worker: true, saveContext: false, logLevel: 'info' };

test('limits for overload are written in percent', () => {
  const { overload } = parseFlags({ ...flags, overload: 'cpu=80%,gpu=100' });
  expect(overload).toEqual({ cpu: 80, gpu: 100 });
});

test.each(['cpu', 'cpu=0%', 'cpu=101%', 'cpu=0.8', 'net=5%', 'cpu=80%,', ''])(
  'a wrong limit is refused: %s',
  (overload) => {
    expect(() => parseFlags({ ...flags, overload })).toThrow(/--overload .*cpu=85%,memory=90%/);
  },
);

test.each(['join', 'parent'])('a token in the place of the address is not repeated: %s', (flag) => {
  const token = `tdl1.${'a'.repeat(64)}.abcd.${'s'.repeat(43)}`;
  expect(() => parseFlags({ ...flags, [flag]: token })).toThrow(/^(?!.*tdl1).*--token-file/s);
});

test('an advertised name has to fit into an address', () => {
  const advertise = ['hq.example', '192.0.2.1', '2001:db8::1'];
  expect(parseFlags({ ...flags, advertise })).toMatchObject({ advertise });
  for (const host of ['b\u00fcro.example', 'hq:7443'])
    expect(() => parseFlags({ ...flags, advertise: [host] })).toThrow('--advertise');
});
