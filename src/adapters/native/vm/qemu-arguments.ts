/**
 * The command line of QEMU (qemu(1)), as a pure function.
 *
 *  - vm/no-option-injection: The only user-supplied string in the command line is the value of
 *    `-append`, which QEMU does not parse. Files have fixed names, so nothing can inject an option.
 *  - vm/same-machine-everywhere: The guest sees the same machine on each node and with each version
 *    of QEMU, so it can migrate. Only KVM on arm64 needs the node's own processor model.
 */
import { isRestricted } from '../../../core/model/spec/fields.ts';
import type { PortSpec } from '../../../core/model/spec/service.ts';
import type { BootFile } from '../../../core/model/spec/vm.ts';
import { EVENTS_FILES } from './vm-exit.ts';
import type { GuestArchitecture } from './vm-runtime.ts';

/** The name of QEMU's control socket, in the instance's working folder. */
export const QMP_SOCKET = 'qmp';
/**
 * A second control socket for live migration, which holds its connection open. QEMU serves only one
 * connection per socket.
 */
export const MIGRATION_QMP_SOCKET = 'qmp-migration';
/** The name of the overlay in commands for QEMU. */
export const DISK_NODE = 'disk';
/** The path of the disk's writable overlay, relative to the working folder. */
export const OVERLAY = '../overlay.qcow2';
/** QEMU reads the environment of the guest from this descriptor. */
export const ENVIRONMENT_FD = 6;

/** x86-64-v2, which current distributions need. Processors have had it since 2010. */
export const X86_BASE_CPU = 'qemu64,-svm,+ssse3,+sse4.1,+sse4.2,+popcnt';

export type DiskFormat = 'raw' | 'qcow2';

export interface ForwardedPort extends Pick<PortSpec, 'protocol' | 'reach'> {
  readonly hostPort: number;
  readonly guestPort: number;
}

export interface VirtualMachine {
  readonly architecture: GuestArchitecture;
  readonly hasKvm: boolean;
  readonly memoryBytes: number;
  readonly processors: number;
  /** Null if the firmware boots from the disk. */
  readonly kernel: {
    readonly isLinux: boolean;
    readonly hasInitrd: boolean;
    readonly commandLine: string;
  } | null;
  readonly disk: DiskFormat | null;
  /** A path on the node, or null for QEMU's own firmware. */
  readonly firmware: string | null;
  readonly hasNetwork: boolean;
  readonly ports: readonly ForwardedPort[];
  /** Whether the machine is the target of a live migration, and so does not boot. */
  readonly awaitsGuest?: boolean;
}

const FILES = { kernel: 'kernel', initrd: 'initrd', disk: 'disk' } satisfies Record<
  BootFile,
  BootFile
>;

const BOARDS = {
  x86_64: {
    machine: 'pc-q35-7.2,sata=off,smbus=off,smm=off,vmport=off',
    cpu: () => `${X86_BASE_CPU},+aes,+pdpe1gb`,
    console: 'ttyS0',
    // Guests expect the exit device at one of these two I/O ports, so provide both.
    devices: ['isa-debug-exit,iobase=0xf4', 'isa-debug-exit,iobase=0x501', 'pvpanic'],
  },
  aarch64: {
    machine: 'virt-7.2,gic-version=max',
    cpu: (hasKvm: boolean) => (hasKvm ? 'host' : 'cortex-a72'),
    console: 'ttyAMA0',
    devices: ['pvpanic-pci'],
  },
} as const;

/**
 * The accelerator option for emulation. Without `tb-size`, QEMU caches up to 1 GiB of translated
 * code.
 */
const EMULATION = 'tcg,tb-size=32';
/**
 * Extra guest memory under emulation. It works around a bug in QEMU 7.2, which loses guest writes
 * during a live migration if the memory size is a multiple of 256 KiB.
 * test/long/runtimes/qemu-machine.test.ts fails without this.
 */
const EMULATION_EXTRA_KIB = 8;
const SANDBOX = 'on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny';

export function qemuArguments(machine: VirtualMachine): string[] {
  const { architecture, hasKvm, hasNetwork, memoryBytes, processors, firmware, ports } = machine;
  const board = BOARDS[architecture];
  const memoryKib = 1024 * Math.ceil(memoryBytes / 2 ** 20) + (hasKvm ? 0 : EMULATION_EXTRA_KIB);
  const devices = [
    ...board.devices,
    // The empty `romfile` disables the network boot ROM, which would only delay the start.
    ...(hasNetwork ? ['virtio-net-pci,netdev=network,romfile='] : []),
    ...['virtio-rng-pci', 'virtio-serial-pci,max_ports=8', 'virtconsole,chardev=console'],
  ];
  return [
    ...['-nodefaults', '-no-user-config', '-display', 'none', '-sandbox', SANDBOX],
    ...['-machine', board.machine, '-accel', hasKvm ? 'kvm' : EMULATION, '-cpu', board.cpu(hasKvm)],
    ...['-m', `${memoryKib}K`, '-smp', String(processors)],
    // A reboot or an unbootable disk makes the instance exit, and the `restart` policy decides what
    // happens next.
    ...['-no-reboot', '-boot', 'reboot-timeout=0'],
    ...['-chardev', 'stdio,id=console,mux=on,signal=off', '-serial', 'chardev:console'],
    ...[QMP_SOCKET, MIGRATION_QMP_SOCKET].flatMap((path) => [
      '-qmp',
      `unix:${path},server=on,wait=off`,
    ]),
    // Without -S, QEMU would resume the guest as soon as it has arrived (ADR 0032).
    ...(machine.awaitsGuest ? ['-incoming', 'defer', '-S'] : []),
    ...['-chardev', `pipe,id=events,path=../${EVENTS_FILES}`, '-mon', 'events,mode=control'],
    ...['-fw_cfg', `name=opt/tendril/env,file=/proc/self/fd/${ENVIRONMENT_FD}`],
    ...(hasNetwork ? ['-netdev', ['user,id=network', ...ports.map(forwardingOf)].join(',')] : []),
    ...devices.flatMap((device) => ['-device', device]),
    ...(firmware === null ? [] : ['-bios', firmware]),
    ...kernelArguments(machine),
    ...diskArguments(machine),
  ];
}

function forwardingOf({ protocol, reach, hostPort, guestPort }: ForwardedPort): string {
  const address = isRestricted({ reach }) ? '127.0.0.1' : '0.0.0.0';
  return `hostfwd=${protocol}:${address}:${hostPort}-:${guestPort}`;
}

function kernelArguments({ architecture, kernel }: VirtualMachine): string[] {
  if (kernel === null) return [];
  const { isLinux, hasInitrd, commandLine } = kernel;
  // Without these, Linux prints nothing to the log and hangs forever after a panic.
  const defaults = isLinux ? `console=${BOARDS[architecture].console} panic=-1 ` : '';
  return [
    ...['-kernel', FILES.kernel, '-append', `${defaults}${commandLine}`.trimEnd()],
    ...(hasInitrd ? ['-initrd', FILES.initrd] : []),
  ];
}

/**
 * Returns the QEMU arguments for the disk and its overlay. All formats and backing files are
 * explicit, so QEMU reads none of them from an image header.
 */
function diskArguments({ disk }: VirtualMachine): string[] {
  if (disk === null) return [];
  const image = {
    driver: disk,
    'read-only': true,
    // The image is read-only, but another team that has the same image could lock it.
    file: { driver: 'file', filename: FILES.disk, locking: 'off' },
    ...(disk === 'qcow2' && { backing: null }),
  };
  const overlay = {
    driver: 'qcow2',
    'node-name': DISK_NODE,
    backing: image,
    file: { driver: 'file', filename: OVERLAY },
  };
  // Report write errors to the guest. By default QEMU would pause the guest when the node's disk is
  // full.
  const device = `virtio-blk-pci,drive=${DISK_NODE},werror=report`;
  return ['-blockdev', JSON.stringify(overlay), '-device', device];
}
