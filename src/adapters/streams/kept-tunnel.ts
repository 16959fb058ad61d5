import { CodedError } from '../../core/model/errors.ts';
import type { Tunnel } from './tunnel.ts';

/** A tunnel that is opened on first use, and reopened after it has closed. */
export class KeptTunnel {
  readonly #open: () => Promise<Tunnel>;
  #present: Promise<Tunnel> | null = null;
  /** Rejects `#present` if the tunnel is still being opened. */
  #cancelOpening: (error: CodedError) => void = () => undefined;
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
    if (this.#present === before || this.#present === null) this.#present = this.#openNext();
    return this.#present;
  }

  /**
   * Stops waiting for the other end, because another machine may have taken its place. Callers that
   * wait for the tunnel or for a new stream get `unreachable`, and open streams continue.
   */
  abandon(): void {
    const problem = 'the orchestrator has changed';
    const error = new Error(problem);
    this.#cancelOpening(new CodedError('unreachable', problem));
    this.#present?.then(
      (tunnel) => tunnel.abandon(error),
      () => undefined,
    );
  }

  #openNext(): Promise<Tunnel> {
    const opening = this.#open();
    const cancelled = new Promise<never>((_, reject) => {
      this.#cancelOpening = reject;
    });
    const present = Promise.race([opening, cancelled]);
    // A tunnel that opens after it was abandoned has no owner.
    present.catch(async () => (await opening).close()).catch(() => undefined);
    return present;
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
