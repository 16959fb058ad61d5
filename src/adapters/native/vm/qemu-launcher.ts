/**
 * Prepares the start of QEMU, and talks to it afterwards.
 *
 *  - vm/guest-only-environment: The environment of a spec is for the guest, and has no effect on
 *    QEMU. It may contain secrets, so it is neither on a disk nor on a command line.
 */

import { chmodSync, existsSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { sleep } from '../../../async/sleep.ts';
import { assert, must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { DEFAULT_MEMORY_BYTES, type PortSpec } from '../../../core/model/spec/service.ts';
import type { BootFile } from '../../../core/model/spec/vm.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { StartRequest } from '../../../ports/runtime.ts';
import type { InstanceFolders, NativeInstance } from '../../shared/supervisor/instance.ts';
import { serviceEnvironment } from '../environment.ts';
import { portOf } from '../instance-ports.ts';
import type { Launch, RunAs } from '../launcher.ts';
import { probeUser, type ServiceUser } from '../linux/service-user.ts';
import { writeScript } from '../script-file.ts';
import { inspectDisk, inspectKernel, provideOverlay } from './boot-files.ts';
import { deviceArguments } from './guest-devices.ts';
import { isGuestListening } from './guest-ports.ts';
import { type KvmAccess, tryKvm } from './kvm.ts';
import {
  ENVIRONMENT_FD,
  QMP_SOCKET,
  qemuArguments,
  type VirtualMachine,
} from './qemu-arguments.ts';
import { withQmp } from './qmp.ts';
import { ERRORS_FILE, EVENTS_FILES, LOG_FILE, LOG_START_FILE } from './vm-exit.ts';
import { findQemu, type GuestArchitecture } from './vm-runtime.ts';

/** The memory that QEMU needs on top of the guest's, including emulation and its disk cache. */
const QEMU_MEMORY_BYTES = 128 * 2 ** 20;
/**
 * Additional memory for QEMU as a fraction of the guest's, because page tables grow with the
 * guest's memory.
 */
const QEMU_MEMORY_SHARE = 1 / 64;
/** The UEFI firmware for arm64 guests, whose board has none built in. */
const ARM_FIRMWARE = '/usr/share/qemu-efi-aarch64/QEMU_EFI.fd';
/**
 * How often the power button is pressed during a stop. It is repeated because a guest that is still
 * booting misses it.
 */
const PRESS_EACH_MS = 1_000;

/**
 * The descriptor that supplies `qmp_capabilities`, the command that a QEMU monitor needs before it
 * sends events.
 */
const COMMAND_FD = ENVIRONMENT_FD + 1;

/**
 * A shell script that execs QEMU. It passes the guest's environment in a here-document, which is a
 * pipe and so stays off the disk and the command line (vm/guest-only-environment).
 */
const START_QEMU = `exec 2>../${ERRORS_FILE} ${ENVIRONMENT_FD}<<END ${COMMAND_FD}<<END
$TENDRIL_GUEST_ENV
END
{"execute": "qmp_capabilities"}
END
unset TENDRIL_GUEST_ENV; exec "$@"`;

export class QemuLauncher {
  readonly #clock: Clock;
  readonly #architecture: GuestArchitecture | null;
  /** The cached results of the KVM check, keyed by whether instances have their own users. */
  readonly #kvm = new Map<boolean, Promise<KvmAccess>>();

  constructor(clock: Clock, architecture: GuestArchitecture | null) {
    this.#clock = clock;
    this.#architecture = architecture;
  }

  async prepare(
    { migration, spec }: Assignment,
    runAs: RunAs,
    request: StartRequest,
  ): Promise<Launch> {
    const qemu = findQemu(this.#architecture);
    if ('missing' in qemu) throw new CodedError('runtime_missing', qemu.missing);
    const { executable, architecture } = qemu;
    const kvm = await this.#tryKvm(executable, architecture, runAs.user);
    const { cpu, memory: memoryBytes = DEFAULT_MEMORY_BYTES } = spec.resources;
    const machine: VirtualMachine = {
      architecture,
      memoryBytes,
      hasKvm: kvm.isUsable,
      awaitsGuest: migration?.role === 'target',
      ...(await prepareBoot(request, architecture, runAs)),
      processors: Math.min(Math.max(1, Math.ceil(cpu)), limits.vmProcessors),
      ports: spec.ports.map((port) => ({
        protocol: port.protocol,
        reach: port.reach,
        guestPort: guestPortOf(port),
        hostPort: must(request.hostPorts[port.name], `host port ${port.name}`),
      })),
    };
    prepareExit(runAs);
    const devices = deviceArguments(request.devices?.list ?? []);
    return {
      executable: '/bin/sh',
      args: ['-c', START_QEMU, 'sh', executable, ...qemuArguments(machine), ...devices],
      workingDir: runAs.folders.work,
      environment: { TENDRIL_GUEST_ENV: guestEnvironment(request) },
      groups: kvm.isUsable ? kvm.groups : [],
      memoryBytes: memoryBytes * (1 + QEMU_MEMORY_SHARE) + QEMU_MEMORY_BYTES,
    };
  }

  /** Presses the power button repeatedly until `signal` aborts. */
  async pressPowerButton(folders: InstanceFolders, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // QEMU may not be listening yet, or may have stopped listening.
      await withQmp(this.#clock, qmpPathOf(folders), (qmp) =>
        qmp.execute('system_powerdown'),
      ).catch(() => undefined);
      await sleep(this.#clock, PRESS_EACH_MS, signal);
    }
  }

  async closedPorts(instance: NativeInstance, ports: readonly PortSpec[]): Promise<string[]> {
    const areOpen = await withQmp(this.#clock, qmpPathOf(instance.folders), (qmp) =>
      Promise.all(
        ports.map(({ name }) => isGuestListening(this.#clock, qmp, portOf(instance, name))),
      ),
    ).catch(() => []);
    return ports.flatMap((port, at) =>
      areOpen[at] ? [] : `${port.name} (tcp/${guestPortOf(port)} in the guest)`,
    );
  }

  #tryKvm(qemu: string, architecture: GuestArchitecture, user: ServiceUser | null) {
    const hasUser = user !== null;
    const access = this.#kvm.get(hasUser) ?? tryKvm(qemu, architecture, user && probeUser());
    this.#kvm.set(hasUser, access);
    return access;
  }
}

/**
 * Returns the path of QEMU's control socket. Pass the folders as tendril sees them, not those in
 * the instance's mount namespace.
 */
export function qmpPathOf({ work }: InstanceFolders): string {
  return join(work, QMP_SOCKET);
}

function guestPortOf({ containerPort, name }: PortSpec): number {
  return must(containerPort, `port ${name} of the guest`);
}

async function prepareBoot(
  { artifacts = [], assignment: { spec } }: StartRequest,
  architecture: GuestArchitecture,
  runAs: RunAs,
): Promise<Pick<VirtualMachine, 'kernel' | 'disk' | 'firmware' | 'hasNetwork'>> {
  assert(spec.runtime === 'vm', `${spec.runtime} at the vm runtime`);
  const sourceOf = (file: BootFile) => artifacts.find(({ path }) => path === file)?.source;
  const [kernel, initrd, disk] = [sourceOf('kernel'), sourceOf('initrd'), sourceOf('disk')];
  const firmware = kernel === undefined && architecture === 'aarch64' ? ARM_FIRMWARE : null;
  if (firmware !== null && !existsSync(firmware))
    throw new CodedError('runtime_missing', 'UEFI is not installed (package qemu-efi-aarch64)');
  const image = disk === undefined ? null : await inspectDisk(disk);
  if (image !== null) await provideOverlay(image, runAs);
  const files = { firmware, disk: image?.format ?? null };
  if (kernel === undefined) return { ...files, kernel: null, hasNetwork: !spec.noNetwork };
  const { isLinux, neededBytes, refusesNetwork } = await inspectKernel(kernel, architecture);
  if ((spec.resources.memory ?? DEFAULT_MEMORY_BYTES) < neededBytes)
    throw new CodedError(
      'invalid_manifest',
      `spec.resources.memory: this kernel needs more than ${Math.floor(neededBytes / 2 ** 20)}Mi`,
    );
  if (refusesNetwork && spec.ports.length > 0)
    throw new CodedError(
      'invalid_manifest',
      'spec.ports: this Solo5 unikernel declares no network device; remove the ports',
    );
  const { commandLine = '' } = spec;
  const hasNetwork = !spec.noNetwork && !refusesNetwork;
  return {
    ...files,
    hasNetwork,
    kernel: { isLinux, hasInitrd: initrd !== undefined, commandLine },
  };
}

/** Creates the files that vm-exit.ts reads. */
function prepareExit(runAs: RunAs): void {
  const { folders, hostPath, user } = runAs;
  const log = statSync(hostPath(join(folders.own, LOG_FILE)), { throwIfNoEntry: false });
  writeScript(LOG_START_FILE, String(log?.size ?? 0), runAs);
  for (const name of [ERRORS_FILE, `${EVENTS_FILES}.out`])
    chmodSync(hostPath(writeScript(name, '', runAs)), user === null ? 0o600 : 0o660);
  // QEMU also opens the pipe for writing, so its input never ends.
  const commands = hostPath(join(folders.own, `${EVENTS_FILES}.in`));
  rmSync(commands, { force: true });
  symlinkSync(`/proc/self/fd/${COMMAND_FD}`, commands);
}

/** The guest's environment as a POSIX shell script. `PORT` is the port inside the guest. */
function guestEnvironment({ assignment, secrets }: StartRequest): string {
  const ports = assignment.spec.ports.map((port) => [port.name, guestPortOf(port)] as const);
  const variables = {
    ...serviceEnvironment({ assignment, secrets, hostPorts: Object.fromEntries(ports) }),
    TENDRIL_INSTANCE: assignment.id,
  };
  return Object.entries(variables)
    .map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'`)
    .join('\n');
}
