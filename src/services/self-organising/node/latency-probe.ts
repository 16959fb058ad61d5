/** Chooses how this machine measures the users of its instances. */
import { CodedError } from '../../../core/model/errors.ts';
import type { LatencyProbe } from '../../../ports/latency-probe.ts';

export interface OpenedProbe {
  readonly probe: LatencyProbe;
  /** The measurement method, and why no better one is available. */
  readonly detail: string;
}

/** Uses eBPF, and falls back to `ss`. Rejects with the reasons if neither works. */
export async function openLatencyProbe(): Promise<OpenedProbe> {
  try {
    const { EbpfLatencyProbe } = await import('../../../adapters/ebpf/ebpf-probe.ts');
    return { probe: EbpfLatencyProbe.open(), detail: 'eBPF' };
  } catch (error) {
    const refusal = `eBPF is unavailable: ${(error as Error).message}`;
    const { SsLatencyProbe } = await import('../../../adapters/ss/ss-probe.ts');
    try {
      return { probe: await SsLatencyProbe.open(), detail: `ss, because ${refusal}` };
    } catch (other) {
      const reason = `${refusal}; ss is also unavailable: ${(other as Error).message}`;
      throw new CodedError('users_unmeasurable', reason, [], other);
    }
  }
}

/** Reports whether and how this machine can measure latency, for `tendril doctor`. */
export async function detectLatencyProbe(): Promise<{ available: boolean; detail: string }> {
  try {
    const { detail, probe } = await openLatencyProbe();
    await probe.close();
    return { available: true, detail };
  } catch (error) {
    return { available: false, detail: (error as Error).message };
  }
}
