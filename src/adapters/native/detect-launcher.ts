import type { Detection } from '../../ports/runtime.ts';
import type { Launcher } from './launcher.ts';
import { detectProtection } from './linux/isolation.ts';
import { probeUser } from './linux/service-user.ts';

/** Detects whether this machine can run the launcher's instances, and how it confines them. */
export async function detectLauncher(
  launcher: Launcher,
  describeLimits: () => string,
): Promise<Detection> {
  if (process.platform !== 'linux') return { available: false, detail: 'needs Linux' };
  const missing = launcher.findMissing?.();
  if (missing) return { available: false, detail: missing };
  const protection = await detectProtection();
  if (protection.kind === 'unable')
    return {
      available: false,
      detail: protection.detail,
      warning: `only containers can run here: ${protection.detail}`,
    };
  const isIsolated = protection.kind === 'isolated';
  const detection = await launcher.detect(isIsolated ? probeUser() : null);
  if (!detection.available) return detection;
  const detail = `${detection.detail}; ${describeLimits()}`;
  return isIsolated
    ? { available: true, detail: `${detail}; ${protection.detail}` }
    : { available: true, detail, warning: protection.detail, isUnisolated: true };
}
