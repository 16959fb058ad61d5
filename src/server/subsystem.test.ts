import { expect, it } from 'vitest';
import { type Subsystem, startSubsystems } from './subsystem.ts';

function recorded(
  names: readonly string[],
  failures: Readonly<Record<string, string>> = {},
): { readonly subsystems: readonly Subsystem[]; readonly calls: string[] } {
  const calls: string[] = [];
  const call = async (step: string) => {
    await Promise.resolve();
    calls.push(step);
    const failure = failures[step];
    if (failure !== undefined) throw new Error(failure);
  };
  const subsystems = names.map((name) => ({
    start: () => call(`start ${name}`),
    stop: () => call(`stop ${name}`),
  }));
  return { subsystems, calls };
}

it('starts subsystems in order and stops them in reverse, once (subsystems/start-in-order)', async () => {
  const { subsystems, calls } = recorded(['log', 'port', 'node']);
  const stop = await startSubsystems([{}, ...subsystems]);
  expect(calls).toEqual(['start log', 'start port', 'start node']);
  await stop();
  await stop();
  expect(calls.slice(3)).toEqual(['stop node', 'stop port', 'stop log']);
});

it('stops those that have started if one fails to start, and reports that failure (subsystems/stop-on-failure)', async () => {
  const { subsystems, calls } = recorded(['log', 'port', 'node'], {
    'start port': 'the port is in use',
    'stop log': 'the disk is full',
  });
  await expect(startSubsystems(subsystems)).rejects.toThrow('the port is in use');
  expect(calls).toEqual(['start log', 'start port', 'stop log']);
});

it('stops the others if one fails to stop, and reports the first failure', async () => {
  const { subsystems, calls } = recorded(['log', 'port', 'node'], {
    'stop node': 'the disk is full',
    'stop port': 'closed already',
  });
  const stop = await startSubsystems(subsystems);
  await expect(stop()).rejects.toThrow('the disk is full');
  expect(calls.slice(3)).toEqual(['stop node', 'stop port', 'stop log']);
});
