/** `tendril port-forward SERVICE LOCAL:PORT` */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { type Command, InvalidArgumentError } from 'commander';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withTransport } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { LOOPBACK, listenOnLoopback } from '../../../cli/loopback.ts';
import { withInstance } from '../../../cli/names/with-instance.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { writeBytes } from '../formats/debug-frames.ts';
import { DebugClient } from './debug-client.ts';

interface PortPair {
  /** The local port, or 0 for any free port. */
  readonly local: number;
  /** The name or number of the remote port. Undefined means the first port. */
  readonly remote: string | undefined;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('port-forward')
    .description(
      `Forwards connections from ${LOOPBACK} to a TCP port of an instance, until Ctrl-C. ` +
        'For a service, each connection goes to a ready instance (docs/how-to/debugging.md).',
    )
    .argument('<name>', 'service or instance')
    .argument(
      '<ports...>',
      'LOCAL:PORT. PORT is the name or the number of a declared port. LOCAL alone: the first port. :PORT alone: any free local port',
    );
  addExamples(command, 'tendril port-forward db 5432', 'tendril port-forward web 8080:http').action(
    (name: string, written: string[], _flags: unknown, called: Command) => {
      const pairs = written.map(parsePair);
      const serve = async (transport: ApiTransport, target: string) => {
        const servers: Server[] = [];
        try {
          for (const { local, remote } of pairs) {
            const open = (more = {}) => {
              const query = new URLSearchParams({ ...(remote && { port: remote }), ...more });
              return DebugClient.open(transport, target, 'forward', query);
            };
            const check = await open({ dryRun: 'true' });
            for await (const _bytes of check.output());
            if (servers.length === 0) check.announce(shell);
            const server = createServer({ allowHalfOpen: true, noDelay: true });
            servers.push(server.on('connection', (user) => void forward(shell, user, open)));
            const port = await listenOnLoopback(server, local);
            const to = remote ? `port ${remote} of ${name}` : name;
            shell.stdout.write(`Forwarding ${LOOPBACK}:${port} to ${to}\n`);
          }
          if (!transport.ended.aborted) await once(transport.ended, 'abort');
          throw new Exit('interrupted');
        } finally {
          for (const server of servers) server.close();
        }
      };
      return withTransport(shell, called, (transport) => withInstance(transport, name, serve));
    },
  );
}

function parsePair(written: string): PortPair {
  const [whole, local = '', remote] = /^(\d{0,5})(?::([a-z0-9-]+))?$/.exec(written) ?? [];
  if (!whole || Number(local) > 65_535)
    throw new InvalidArgumentError(`${written}: expected LOCAL:PORT, such as 8080:http or 8080:80`);
  return { local: Number(local), remote };
}

/**
 * Forwards one local connection through its own debug session. A failure closes only this
 * connection.
 */
async function forward(shell: Shell, user: Socket, open: () => Promise<DebugClient>) {
  user.on('error', () => user.destroy());
  try {
    const session = await open();
    user.once('close', () => session.close());
    session.sendInput(user.iterator({ destroyOnReturn: false })).catch(() => session.close());
    for await (const bytes of session.output()) await writeBytes(user, bytes);
    user.end(() => user.destroy());
  } catch (error) {
    if (error instanceof CodedError && !user.destroyed)
      shell.stderr.write(`warning: ${printable(error.message)}\n`);
    user.destroy();
  }
}
