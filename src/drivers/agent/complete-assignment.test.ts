import { expect, test } from 'vitest';
import { readPlainSpec } from '../../core/model/spec/stored-spec.ts';
import { assignmentCompleter } from './complete-assignment.ts';

test('a container with plainEnvironment gets no variables for used services or devices', () => {
  const node = { name: 'n1', labels: {} };
  const complete = assignmentCompleter(node, { open: () => undefined }, () => ({ DB_PORT: '1' }));
  const envOf = (plainEnvironment: boolean) => {
    const fields = { runtime: 'container', image: 'a', env: { A: 'b' }, plainEnvironment };
    return complete({ id: 'a-1', service: 'a', spec: readPlainSpec(fields) }).assignment.spec.env;
  };
  expect([envOf(false), envOf(true)]).toEqual([{ DB_PORT: '1', A: 'b' }, { A: 'b' }]);
});
