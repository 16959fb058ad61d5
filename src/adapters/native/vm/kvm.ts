/**
 * Checks whether guests can use KVM. The device file proves nothing, because inside another virtual
 * machine it may exist and still not run guests. So QEMU does a trial run, with the permissions
 * that instances will have.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { wordsToBecome } from '../linux/isolation.ts';
import type { ServiceUser } from '../linux/service-user.ts';
import { X86_BASE_CPU } from './qemu-arguments.ts';
import { type GuestArchitecture, nodeArchitecture } from './vm-runtime.ts';

const DEVICE = '/dev/kvm';
/** The timeout for the trial run, which takes a tenth of a second when KVM works. */
const TRIAL_TIMEOUT_MS = 10_000;
const GROUP_READ_WRITE = 0o060;
const OTHERS_READ_WRITE = 0o006;

export type KvmAccess =
  /** KVM works, provided that the user has the supplementary `groups`. */
  | { readonly isUsable: true; readonly groups: readonly number[] }
  | { readonly isUsable: false; readonly reason: string };

/**
 * The arguments and input for the trial run. On x86-64 the firmware runs until it finds nothing to
 * boot. The arm64 board has no firmware, so QEMU starts paused and receives a `quit` command.
 */
const TRIALS: Readonly<Record<GuestArchitecture, { args: string[]; input: string }>> = {
  x86_64: {
    args: ['-cpu', `${X86_BASE_CPU},enforce`, '-no-reboot', '-boot', 'reboot-timeout=0'],
    input: '',
  },
  aarch64: {
    args: ['-machine', 'virt,gic-version=max', '-cpu', 'host', '-S', '-monitor', 'stdio'],
    input: 'quit\n',
  },
};

/**
 * Checks with a trial run of QEMU whether `user` can use KVM. A null `user` means tendril's own
 * user.
 */
export async function tryKvm(
  qemu: string,
  architecture: GuestArchitecture,
  user: ServiceUser | null,
): Promise<KvmAccess> {
  const unusable = (reason: string) => ({ isUsable: false, reason }) as const;
  if (architecture !== nodeArchitecture())
    return unusable('the guest has a different architecture');
  const device = statSync(DEVICE, { throwIfNoEntry: false });
  if (device === undefined) return unusable(`${DEVICE} does not exist`);
  const needsGroup = user !== null && (device.mode & OTHERS_READ_WRITE) !== OTHERS_READ_WRITE;
  // Never add the user to root's group, because that would give access to many other files.
  if (needsGroup && (device.gid === 0 || (device.mode & GROUP_READ_WRITE) !== GROUP_READ_WRITE))
    return unusable(`${DEVICE} needs mode 660 and a dedicated group, such as kvm`);
  const groups = needsGroup ? [device.gid] : [];
  const { args, input } = TRIALS[architecture];
  const [program = '', ...words] = [
    ...wordsToBecome(user && { ...user, groups }),
    ...[qemu, '-accel', 'kvm', '-nodefaults', '-no-user-config', '-display', 'none', ...args],
  ];
  const trial = spawn(program, words, {
    cwd: '/',
    env: {},
    stdio: ['pipe', 'ignore', 'ignore'],
    timeout: TRIAL_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  trial.stdin?.on('error', () => undefined).end(input);
  const [code] = await once(trial, 'exit').catch(() => [null]);
  return code === 0 ? { isUsable: true, groups } : unusable(`${DEVICE} cannot run a guest`);
}
