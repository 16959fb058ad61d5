import { expect, it } from 'vitest';
import { FirewallBudget } from './firewall-budget.ts';

const HALF = { closedPorts: 512, networks: 3, uses: 0 };

it('refuses only a further instance of the namespace that has used up its share', () => {
  const budget = new FirewallBudget();
  budget.adopt('evil_a-1', HALF);
  for (const id of ['evil_a-2', 'evil_a-1', 'bank_a-1']) budget.reserve(id, HALF);
  const reserve = () => budget.reserve('evil_b-1', { closedPorts: 0, networks: 0, uses: 1 });
  expect(reserve).toThrow('namespace evil would have 4097 firewall entries');
  budget.release('evil_a-1');
  expect(reserve).not.toThrow();
});
