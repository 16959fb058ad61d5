import { CodedError } from '../../core/model/errors.ts';
import type { Tunnel } from './tunnel.ts';

/** A tunnel that is opened on first use, and reopened after it has closed. */
export class KeptTunnel {
  readonly #open: () => Promise<Tunnel>;
  #present: Promise<Tunnel> | null = null;
  #isClosed = false;

  constructor(open: () => Promise<Tunnel>) {
    this.#open = open;
  }

  async get(): Promise<Tunnel> {
    const before = this.#present;
    const tunnel = await before?.catch(() => null);
    // A tunnel that opened during shutdown would stay open, and keep the process from exiting.
    if (this.#isClosed) throw new CodedError('unavailable', 'the node is shutting down');
    if (tunnel && !tunnel.isClosed) return tunnel;
    // Another caller may have opened it meanwhile.
    if (this.#present === before || this.#present === null) this.#present = this.#open();
    return this.#present;
  }

  /** Closes the current tunnel gracefully, letting its existing streams finish. */
  end(): void {
    this.#present?.then(
      (tunnel) => tunnel.end(),
      () => undefined,
    );
  }

  /** Closes the tunnel's streams, and opens no further tunnel. */
  close(): void {
    this.#isClosed = true;
    this.#present?.then(
      (tunnel) => tunnel.close(),
      () => undefined,
    );
  }
}
