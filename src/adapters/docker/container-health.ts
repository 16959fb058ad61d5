/** The health check that the engine runs in a container (`health.engine`), and its result. */
import type { EngineCheckSpec } from '../../core/model/spec/health.ts';
import type { EngineHealth } from '../../ports/runtime.ts';
import type { InspectedContainer } from './engine/engine-schemas.ts';

/** The `Healthcheck` field of POST /containers/create. The engine fills its gaps from the image. */
export function healthcheckOf(check: EngineCheckSpec | undefined): object {
  if (check === undefined) return {};
  const { disable, interval, retries, startInterval, startPeriod, test, timeout } = check;
  if (disable) return { Healthcheck: { Test: ['NONE'] } };
  const Healthcheck = {
    Test: typeof test === 'string' ? ['CMD-SHELL', test] : test,
    Interval: toNanoseconds(interval),
    Timeout: toNanoseconds(timeout),
    Retries: retries,
    StartPeriod: toNanoseconds(startPeriod),
    StartInterval: toNanoseconds(startInterval),
  };
  return Object.values(Healthcheck).some(Boolean) ? { Healthcheck } : {};
}

function toNanoseconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.ceil(ms) * 1e6;
}

export function engineHealthOf({ State: { Health } }: InspectedContainer): EngineHealth {
  const output = Health?.Log?.at(-1)?.Output ?? '';
  const status = Health?.Status;
  // For a container without a check, Docker omits `Health`, and Podman leaves its status empty.
  const isChecked = status === 'starting' || status === 'healthy' || status === 'unhealthy';
  return { status: isChecked ? status : 'none', output };
}
