/** Finds the conditions of the machine that the kernel reports (ADR 0039). It writes nothing. */
import { accessSync, constants } from 'node:fs';
import { join } from 'node:path';
import { isClockSet } from '../../core/base/clock-history.ts';
import type { ConditionFindings } from '../../core/model/conditions.ts';
import { systemCode } from '../../io/system-code.ts';
import { namesIn, textOf } from './system-files.ts';

const MEMORY_USE_MAX = 0.95;
/** A Raspberry Pi begins to throttle at this temperature. */
const CELSIUS_MAX = 80;

export class MachineInspector {
  readonly #directory: string;
  readonly #temperatureFiles: readonly string[];
  readonly #voltageAlarmFiles: readonly string[];

  /** `directory` is the data directory, and `classes` the folder of the kernel's device classes. */
  constructor(directory: string, classes = '/sys/class') {
    const devicesOf = (kind: string) =>
      namesIn(join(classes, kind)).map((name) => join(classes, kind, name));
    this.#directory = directory;
    this.#temperatureFiles = devicesOf('thermal')
      .map((device) => join(device, 'temp'))
      .filter((file) => textOf(file) !== '');
    // Documentation/hwmon/raspberrypi-hwmon.rst in Linux.
    this.#voltageAlarmFiles = devicesOf('hwmon')
      .filter((device) => textOf(join(device, 'name')) === 'rpi_volt')
      .map((device) => join(device, 'in0_lcrit_alarm'));
  }

  /** `memoryUse` is the share of the memory that is not available, from 0 to 1. */
  inspect(memoryUse: number, nowMs: number): ConditionFindings {
    const celsius = Math.max(...this.#temperatureFiles.map((file) => Number(textOf(file)) / 1000));
    const isVoltageLow = this.#voltageAlarmFiles.some((file) => textOf(file) === '1');
    return {
      ...this.#inspectDisk(),
      ...(memoryUse > MEMORY_USE_MAX && {
        MemoryPressure: `memory usage has reached ${Math.round(memoryUse * 100)}%`,
      }),
      ...(isVoltageLow && { UnderVoltage: 'the supply voltage has dropped too low' }),
      ...(celsius >= CELSIUS_MAX && {
        Overheated: `the temperature has reached ${Math.round(celsius)} °C`,
      }),
      ...(!isClockSet(nowMs) && {
        ClockUnset: `the clock showed the year ${new Date(nowMs).getUTCFullYear()}`,
      }),
    };
  }

  #inspectDisk(): ConditionFindings {
    try {
      accessSync(this.#directory, constants.W_OK);
      return {};
    } catch (error) {
      const code = systemCode(error);
      const state = code === 'EROFS' ? 'read-only' : `not writable (${code})`;
      return { DiskUnwritable: `the data directory is ${state}` };
    }
  }
}
