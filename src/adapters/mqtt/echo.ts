/**
 * The delayed echo with which a child tests its NAT. The child asks with an unsolicited WebSocket
 * pong (RFC 6455, section 5.5.3) that contains the delay in milliseconds, and the broker sends a
 * WebSocket ping after that delay.
 */
import type { WebSocket } from 'ws';
import { METERED_HEARTBEAT_MS } from '../../core/model/messages/heartbeat.ts';

export function requestEcho(webSocket: WebSocket, afterMs: number): void {
  if (webSocket.readyState === webSocket.OPEN) webSocket.pong(String(afterMs));
}

/** Each request replaces the previous one, so a connection has at most one timer. */
export function serveEchoes(webSocket: WebSocket): void {
  let timer: NodeJS.Timeout | undefined;
  webSocket.on('pong', (payload) => {
    const afterMs = Number(payload.toString('latin1'));
    if (!(afterMs >= 1 && afterMs <= METERED_HEARTBEAT_MS)) return;
    clearTimeout(timer);
    timer = setTimeout(() => webSocket.ping(), afterMs).unref();
  });
  webSocket.once('close', () => clearTimeout(timer));
}
