/** `tendril exec SERVICE --all-sites -- COMMAND` */
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { LogPrinter, warn, writeOutput } from '../../../cli/logs/log-printer.ts';
import { formatJson } from '../../../cli/output/json.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { escapeUnprintable } from '../../../core/model/messages/unprintable.ts';
import { DebugSocket } from '../../../formats/debug-socket.ts';
import {
  describeResult,
  hasSucceeded,
  lostResult,
  type SiteEvent,
  type SiteExit,
  summariseResults,
} from '../core/site-events.ts';
import { debugPathOf } from './debug-client.ts';

/** Throws an `Exit` unless the command has succeeded at every site. */
export async function execAtSites(
  transport: ApiTransport,
  shell: Shell,
  { name, query, isJson }: { name: string; query: URLSearchParams; isJson: boolean },
): Promise<void> {
  const path = await debugPathOf(transport, name, 'exec-all', query);
  const socket = await transport.openSocket(path, (webSocket) => new DebugSocket(webSocket));
  const results = new Map<string, SiteExit>();
  let sites: readonly string[] = [];
  let printer = new LogPrinter(shell);
  const show = async (event: SiteEvent) => {
    if (isJson) await writeOutput(shell.stdout, formatJson(event, 0));
    if (event.type === 'sites')
      [sites, printer] = [event.sites, new LogPrinter(shell, event.sites)];
    else if (!('line' in event)) results.set(event.site, event);
    else if (!isJson) {
      const stream = event.type === 'errors' ? shell.stderr : shell.stdout;
      // One site's control characters could overwrite the lines of the others.
      const line = escapeUnprintable(event.line.replace(/\r$/, ''));
      await printer.print({ type: 'line', label: event.site, line }, stream);
    }
  };
  for await (const message of socket.frames) await show(JSON.parse(message.toString()));
  if (transport.ended.aborted) throw new Exit('interrupted');
  if (sites.length === 0) throw new CodedError('unreachable', 'the connection was lost');
  for (const site of sites) if (!results.has(site)) await show(lostResult(site));

  const all = sites.flatMap((site) => results.get(site) ?? []);
  const others = all.filter((result) => !hasSucceeded(result));
  for (const result of others) warn(shell, result.site, describeResult(result));
  shell.stderr.write(`${summariseResults(all)}\n`);
  if (others.length > 0)
    throw new Exit(others.every(({ type }) => type === 'offline') ? 'pending' : 'failed');
}
