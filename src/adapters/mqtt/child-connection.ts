/** Tells a living child from a half-open connection with a WebSocket ping. */
import type { WebSocket } from 'ws';
import type { ChildConnection } from '../../ports/uplink.ts';

/** Long enough to wake an idle LTE modem, and well below the time that a child waits to connect. */
const PROBE_TIMEOUT_MS = 3_000;

let probes = 0;

export function connectionOf(webSocket: WebSocket): ChildConnection {
  const isOpen = () => webSocket.readyState === webSocket.OPEN;
  let pending: Promise<boolean> | null = null;
  return {
    isOpen,
    close: () => webSocket.terminate(),
    async probe() {
      if (!isOpen()) return false;
      pending ??= ping(webSocket).finally(() => {
        pending = null;
      });
      return pending;
    },
  };
}

function ping(webSocket: WebSocket): Promise<boolean> {
  // Unique, because only a response to this ping proves that the child is alive now.
  const payload = `probe ${++probes}`;
  return new Promise((resolve) => {
    const finish = (isAlive: boolean) => {
      clearTimeout(timer);
      webSocket.off('pong', onPong).off('close', giveUp);
      resolve(isAlive);
    };
    const onPong = (response: Buffer) => response.toString('latin1') === payload && finish(true);
    const giveUp = () => finish(false);
    const timer = setTimeout(giveUp, PROBE_TIMEOUT_MS).unref();
    webSocket.on('pong', onPong).on('close', giveUp).ping(payload);
  });
}
