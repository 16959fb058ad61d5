// A user that keeps its connection, and sends a request twice a second. It prints the time and the
// response, or what went wrong. Arguments: the kind of client, and the URL. See handover.ts.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { FollowingClient } from '../../library/tendril-client.mjs';

const [kind, url] = process.argv.slice(2);
const EACH_MS = 500;

/** Each returns a function that sends one request. */
const CLIENTS = {
  library() {
    const client = new FollowingClient(url);
    return async () => (await client.fetch('/')).text();
  },

  'keep-alive'() {
    const agent = new Agent({ keepAlive: true });
    return async () => text((await once(get(url, { agent }), 'response'))[0]);
  },

  http2() {
    let session;
    return () => {
      if (!session || session.closed || session.destroyed) session = connect(url);
      return text(session.request({ ':path': '/' }));
    };
  },

  async websocket() {
    const { WebSocket } = await import('ws');
    const open = async (address) => {
      const opened = new WebSocket(address);
      opened.on('message', (data) => {
        if (String(data).startsWith('ws://')) target = String(data);
        else opened.emit('answer', String(data));
      });
      await once(opened, 'open');
      return opened;
    };
    let target;
    let socket = await open(url.replace('http', 'ws'));
    return async () => {
      if (target) {
        socket.close();
        [socket, target] = [await open(target), undefined];
      }
      socket.send('where');
      return (await once(socket, 'answer'))[0];
    };
  },

  async chromium() {
    const page = await openPage();
    return () => page.evaluate(async () => (await fetch('/', { cache: 'no-store' })).text());
  },

  async 'chromium-library'() {
    const page = await openPage();
    const source = readFileSync(join(import.meta.dirname, '../../library/tendril-client.mjs'));
    const content = `${source}\nglobalThis.client = new FollowingClient(location.origin);`;
    await page.addScriptTag({ content, type: 'module' });
    await page.waitForFunction('globalThis.client');
    return () => page.evaluate("client.fetch('/', { cache: 'no-store' }).then((r) => r.text())");
  },
};

async function openPage() {
  const { chromium } = await import('playwright-core');
  const executablePath = join(import.meta.dirname, 'chromium.py');
  const browser = await chromium.launch({
    executablePath,
    args: ['--no-proxy-server'],
    handleSIGTERM: false,
  });
  const page = await browser.newPage();
  await page.goto(url);
  return page;
}

// Playwright kills its browser when this process exits.
process.on('SIGTERM', () => process.exit());
const request = await CLIENTS[kind]();
for (;;) {
  const next = delay(EACH_MS);
  const answer = await request().catch((error) => `failed: ${error.message.split('\n')[0]}`);
  console.log(Date.now(), answer);
  await next;
}
