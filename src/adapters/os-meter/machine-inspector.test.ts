import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MachineInspector } from './machine-inspector.ts';

test('reads the sensors of a Raspberry Pi, and reports nothing while all is well', () => {
  const folder = mkdtempSync(join(tmpdir(), 'sensors-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (path: string, value: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), `${value}\n`);
  };
  write('thermal/cooling_device0/type', 'pwm-fan');
  write('thermal/thermal_zone0/temp', '52100');
  write('hwmon/hwmon1/name', 'rpi_volt');
  write('hwmon/hwmon1/in0_lcrit_alarm', '0');
  const inspector = new MachineInspector(folder, folder);
  expect(inspector.inspect(0.9, Date.UTC(2026, 5))).toEqual({});

  write('thermal/thermal_zone0/temp', '83400');
  write('hwmon/hwmon1/in0_lcrit_alarm', '1');
  expect(inspector.inspect(0.97, 60_000)).toEqual({
    ClockUnset: 'the clock showed the year 1970',
    MemoryPressure: 'memory usage has reached 97%',
    Overheated: 'the temperature has reached 83 °C',
    UnderVoltage: 'the supply voltage has dropped too low',
  });
});
