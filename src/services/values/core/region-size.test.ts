import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { encodeMessage } from '../../../core/model/messages/messages.ts';
import { Fleet, VAT } from './testing/fleet.ts';

function expectSkipped(fleet: Fleet): void {
  fleet.run(1_000);
  for (const text of fleet.root.saidToChildren.map(encodeMessage))
    expect(Buffer.byteLength(text)).toBeLessThan(limits.uplinkMessageBytes);
  expect(fleet.root.on('south')).toEqual([]);
}

test('a region is skipped if its values exceed a message only as JSON', () => {
  const fleet = new Fleet('south');
  for (let at = 0; at < 200; at += 1)
    fleet.apply('Site', `south/s${at}`, { values: { VAT: `${at}${'\u0001'.repeat(4_000)}` } });
  expect(fleet.pos(VAT)).toBe('created');
  expectSkipped(fleet);
});
