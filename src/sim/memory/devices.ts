/** The devices of a simulated machine, which has none. */
import type { MachineDevices } from '../../ports/devices.ts';

export const noDevices: MachineDevices = {
  mayHaveChanged: () => false,
  list: () => [],
  inspect: () => null,
  identify: async () => [],
  allow: () => undefined,
  restore: () => undefined,
};
