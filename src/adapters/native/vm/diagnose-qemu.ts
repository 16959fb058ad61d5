/** What `tendril doctor` says about virtual machines. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { detectProtection } from '../linux/isolation.ts';
import { probeUser } from '../linux/service-user.ts';
import { tryKvm } from './kvm.ts';
import { findOnNode, findQemu, nodeArchitecture } from './vm-runtime.ts';

/** The version that introduced the machine types in qemu-arguments.ts. */
const OLDEST = { major: 7, minor: 2 };
const VERSION_TIMEOUT_MS = 10_000;

/**
 * Diagnoses QEMU for a node that runs as the current user. `advice`: what to do if something is
 * missing.
 */
export async function diagnoseQemu(): Promise<{ finding: string; advice?: string }> {
  const install = `For virtual machines, install QEMU ${OLDEST.major}.${OLDEST.minor} or newer.`;
  const qemu = findQemu(nodeArchitecture());
  if ('missing' in qemu) return { finding: qemu.missing, advice: install };
  const { stdout } = await promisify(execFile)(qemu.executable, ['--version'], {
    timeout: VERSION_TIMEOUT_MS,
  }).catch(() => ({ stdout: '' }));
  const [version, major, minor] = /\b(\d+)\.(\d+)\.\d+/.exec(stdout) ?? [];
  if (version === undefined) return { finding: `${qemu.executable} does not run`, advice: install };
  if ((Number(major) - OLDEST.major || Number(minor) - OLDEST.minor) < 0)
    return { finding: `QEMU ${version} is too old`, advice: install };
  const user = (await detectProtection()).kind === 'isolated' ? probeUser() : null;
  const kvm = await tryKvm(qemu.executable, qemu.architecture, user);
  const finding = `QEMU ${version}, ${kvm.isUsable ? 'with KVM' : `without KVM: ${kvm.reason}`}`;
  const advice = [
    ...(kvm.isUsable ? [] : ['Guests are emulated, and slow.']),
    ...(findOnNode('qemu-img') === null ? ['For disks, install qemu-utils.'] : []),
  ].join(' ');
  return advice === '' ? { finding } : { finding, advice };
}
