import { afterAll, beforeAll, expect, test } from 'vitest';
import { KINDS } from '../kinds.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { childView, eventView, instanceView, serviceView, tokenView } from '../testing/views.ts';
import { loadViewSource } from '../view-source.ts';
import { painter } from './painter.ts';
import { formatTable } from './table.ts';

const SERVICE = 'point-of-sale-receipt-printer';
const SITE = 'garmisch-partenkirchen';
const REASON = `${SITE} cannot pull registry.example.com/shops/till:2026.12.1, because the registry has not responded for five minutes`;

let rig: CliRig;
beforeAll(async () => {
  rig = await CliRig.open();
  const { backend } = rig;
  const endpoints = [{ name: 'http', address: '192.168.178.120', port: 31000 }];
  const place = { child: SITE, node: `${SITE}/back-office-box` };
  backend.putService(serviceView({ name: SERVICE, reason: REASON }));
  backend.stageInstance(
    instanceView({ id: `${SERVICE}-12`, service: SERVICE, endpoints, reason: REASON, ...place }),
  );
  backend.stageChild(childView({ name: `${SITE}-back-office-box` }));
  backend.stageChild(childView({ name: SITE, kind: 'cluster' }));
  backend.stageEvent(eventView({ subject: `instance/${SERVICE}-12`, message: REASON }));
  backend.stagedTokens.push(tokenView({ name: SITE, user: 'maximiliane.oberhuber' }));
});
afterAll(() => rig.close());

/** The words of `whole` that `fitted` lacks. A moved column has a colon, and no empty cells. */
function findLostWords(fitted: string, whole: string): string[] {
  const shown = new Set(fitted.split(/:?\s+/));
  return whole.split(/:?\s+/).filter((word) => word !== '-' && !shown.has(word));
}

test.each(KINDS)('the columns of a %s fit any terminal, and lose nothing', async (kind) => {
  for (const wide of [false, true]) {
    const { head } = (await loadViewSource(kind)).head({ nowMs: 0, paint: painter(false), wide });
    const cells = [SERVICE, 'SCHEDULED_CLUSTER', SITE, '3h10m', REASON];
    const rows = cells.map((_, row) =>
      head.map((_, at) => (at === 0 ? SERVICE : `${row}-${at}-${cells[(row + at) % 5]}`)),
    );
    const whole = formatTable({ head, rows }, undefined);
    expect(whole.trimEnd().split('\n')).toHaveLength(rows.length + 1);
    for (const width of [60, 80, 120]) {
      const fitted = formatTable({ head, rows }, width);
      expect(fitted).not.toMatch(new RegExp(`.{${width + 1}}`));
      expect(findLostWords(fitted, whole)).toEqual([]);
    }
  }
});

test.each([
  ...['services', 'instances', 'nodes', 'clusters', 'tokens', 'events'].flatMap((kind) => [
    `get ${kind}`,
    `get ${kind} -o wide`,
  ]),
  'context list',
])('%s fits 80 columns, and shows what a pipe gets', async (command) => {
  const terminal = { terminal: true, columns: 80, env: { NO_COLOR: '1' } };
  const [fitted, whole] = [await rig.run(command, terminal), await rig.run(command)];
  const [, ...rows] = whole.stdout.trimEnd().split('\n');
  expect(rows).toHaveLength(1);
  expect(fitted.stdout).not.toMatch(/.{81}/);
  expect(findLostWords(fitted.stdout, rows.join('\n'))).toEqual([]);
});

test('the tables of describe fit with their indentation', async () => {
  const terminal = { terminal: true, columns: 80, env: { NO_COLOR: '1' } };
  const { stdout } = await rig.run(`describe service ${SERVICE}`, terminal);
  const sections = stdout.slice(stdout.indexOf('Instances:'));
  expect(sections.match(/five/g)).toHaveLength(2);
  expect(sections).not.toMatch(/.{81}/);
});

test('the last column wraps if it has room, and otherwise columns move below their row', () => {
  const head = ['NAME', 'STATE', 'ADDRESS', 'READY', 'REASON'];
  const rows = [
    ['shop-web-1', 'RUNNING', '192.168.178.20:31000', 'yes', ''],
    ['shop-db-2', 'LOST', '', '', 'ulm has not been heard from since Monday'],
  ];
  expect(`\n${formatTable({ head, rows }, 80)}`).toBe(`
NAME         STATE     ADDRESS                READY   REASON
shop-web-1   RUNNING   192.168.178.20:31000   yes     -
shop-db-2    LOST      -                      -       ulm has not been heard
                                                      from since Monday
`);
  expect(`\n${formatTable({ head, rows }, 60)}`).toBe(`
NAME         STATE     ADDRESS                READY
shop-web-1   RUNNING   192.168.178.20:31000   yes
shop-db-2    LOST      -                      -
  REASON: ulm has not been heard from since Monday
`);
});
