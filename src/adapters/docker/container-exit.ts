import { constants } from 'node:os';
import { CodedError } from '../../core/model/errors.ts';
import type { RuntimeExit } from '../../ports/runtime.ts';
import { missingSource } from '../shared/containers/container-mounts.ts';
import { isMissingProgram } from '../shared/containers/container-settings.ts';

/** Shells and the engine report termination by signal n as exit code 128 + n. */
const SIGNAL_BASE = 128;
export const KILLED_EXIT_CODE = SIGNAL_BASE + constants.signals.SIGKILL;

/** A container has processes only while it is `running` or `paused`. */
export function runs(state: string): boolean {
  return state === 'running' || state === 'paused';
}

/**
 * Converts a container's exit code to a `RuntimeExit`. The code alone cannot distinguish
 * termination by a signal from a program that exits with the same number.
 */
export function containerExit(exitCode: number, outOfMemory: boolean): RuntimeExit {
  const signal = Object.entries(constants.signals).find(
    ([, number]) => SIGNAL_BASE + number === exitCode,
  )?.[0];
  const how = signal === undefined ? `exited with code ${exitCode}` : `killed by ${signal}`;
  return { exitCode, reason: outOfMemory ? `${how} (out of memory)` : how };
}

export const CONTAINER_GONE: RuntimeExit = { exitCode: null, reason: 'its container was removed' };

/**
 * Converts the engine's message about a failed start to a coded error. It matches on text, because
 * the engine relays messages from runc and crun, which have no error codes.
 */
export function startRefusal(message: string): CodedError {
  if (isMissingProgram(message)) return new CodedError('command_not_found', message);
  // Unlike the kernel's message about a port, this one of Docker begins with a capital letter.
  if (/Address already in use$|requested ip address \S+ is already allocated/.test(message))
    return new CodedError(
      'runtime_failed',
      'another container has its fixed address; choose an address outside the range of the subnet, and run one replica on each node',
    );
  if (/port is already allocated|address already in use/i.test(message))
    // Strip the start of the message: it names an endpoint whose id differs with each attempt.
    return new CodedError('port_in_use', message.replace(/^.*\([0-9a-f]{64}\): /, ''));
  // Docker reports a missing device when it starts the container, and Podman when it creates it,
  // each with its own wording.
  const device =
    /custom device "([^"]+)": (.+)/.exec(message) ??
    /stat (\/dev\/\S+): (no such file.*)/.exec(message);
  if (device) {
    const [path, problem] = device.slice(1);
    return new CodedError('node_unsuitable', `device ${path}: ${problem}`);
  }
  const [, source] = /bind source path does not exist: (.+)/.exec(message) ?? [];
  return source === undefined ? new CodedError('runtime_failed', message) : missingSource(source);
}
