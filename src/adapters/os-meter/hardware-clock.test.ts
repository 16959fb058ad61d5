import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { hasHardwareClock } from './hardware-clock.ts';

it('accepts only a real-time clock that has kept the time', () => {
  const devices = mkdtempSync(join(tmpdir(), 'tendril-rtc-'));
  onTestFinished(() => rmSync(devices, { recursive: true }));
  const nowMs = Date.UTC(2026, 5);
  expect(hasHardwareClock(nowMs, join(devices, 'missing'))).toBe(false);
  mkdirSync(join(devices, 'rtc0'));
  writeFileSync(join(devices, 'rtc0', 'since_epoch'), '14\n');
  expect(hasHardwareClock(nowMs, devices)).toBe(false);
  writeFileSync(join(devices, 'rtc0', 'since_epoch'), `${nowMs / 1000 - 2}\n`);
  expect(hasHardwareClock(nowMs, devices)).toBe(true);
});
