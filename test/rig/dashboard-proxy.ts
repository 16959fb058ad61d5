/** Starts `tendril dashboard`, and opens its link as the page does. */

import { onTestFinished } from 'vitest';
import type { Deployment } from './deployment.ts';
import { RunningCli } from './running-cli.ts';

/** The command ends with the test. */
export async function openProxySession(site: Deployment, ...flags: string[]) {
  const cli = RunningCli.start(site, 'dashboard', ...flags);
  onTestFinished(() => void cli.child.kill());
  const [, origin = '', code = ''] = await cli.shows(/(http:\S+)\/#code=(\S+)\n/);
  const redeem = (sent: string) =>
    fetch(`${origin}/session`, { method: 'POST', body: JSON.stringify({ code: sent }) });
  const answer = await redeem(code);
  const [cookie = '', ...attributes] = answer.headers.get('set-cookie')?.split('; ') ?? [];
  const { key } = (await answer.json()) as { key: string };
  const headers = { cookie, authorization: `Bearer ${key}` };
  const call = (path: string, init: RequestInit = {}) => fetch(origin + path, { headers, ...init });
  return { attributes, call, cli, code, cookie, headers, key, origin, redeem };
}
