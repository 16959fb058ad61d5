/** Detects whether a stream is merely quiet, or its replica has lost power. */
import type { IncomingMessage } from 'node:http';
import type { Exchange } from './exchange.ts';
import { Failure } from './failures.ts';

/** After this time without data on a stream, the client checks the health of the replica. */
const QUIET_STREAM_MS = 3_000;
const HEALTH_TIMEOUT_MS = 3_000;
/** The TCP keep-alive interval, which keeps NAT routers from dropping an idle connection. */
const KEEPALIVE_MS = 30_000;

/**
 * Closes a quiet stream if its replica does not respond to a health check either. Returns a
 * function that stops the checks.
 */
export function checkWhileQuiet(
  exchange: Exchange,
  server: string,
  response: IncomingMessage,
): () => void {
  const { socket } = response;
  socket.setKeepAlive(true, KEEPALIVE_MS);
  let received = socket.bytesRead;
  let timer: NodeJS.Timeout;
  const checkLater = () => {
    if (response.destroyed) return;
    timer = setTimeout(() => {
      const isQuiet = socket.bytesRead === received;
      received = socket.bytesRead;
      if (isQuiet)
        void answersHealthCheck(exchange, server).then((isHealthy) =>
          isHealthy ? checkLater() : response.destroy(new Error('silent')),
        );
      else checkLater();
    }, QUIET_STREAM_MS);
  };
  checkLater();
  return () => clearTimeout(timer);
}

async function answersHealthCheck(exchange: Exchange, server: string): Promise<boolean> {
  try {
    await exchange.json(
      server,
      'GET',
      '/v1/health',
      {},
      { connectMs: HEALTH_TIMEOUT_MS, answerMs: HEALTH_TIMEOUT_MS },
    );
    return true;
  } catch (error) {
    return error instanceof Failure && error.kind === 'refused';
  }
}
