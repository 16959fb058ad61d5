/** Chromium for tests of the dashboard. After an error in a page, `close` throws. */
import { join } from 'node:path';
import { AxeBuilder } from '@axe-core/playwright';
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Page,
  type Request,
} from 'playwright-core';
import { until } from './until.ts';

const WAIT_LIMIT_MS = 30_000;
/** Chromium logs each request that fails. The page handles them. */
const FAILED_REQUEST = /^Failed to load resource|^WebSocket connection to .* failed/;
/** The answers to these requests are streams. */
const ENDLESS = /\/(watch|logs)\?/;

const WIDE = { width: 1280, height: 900 };
export const PHONE = { width: 390, height: 844 };
export const LOOKS = {
  light: { viewport: WIDE, colorScheme: 'light' },
  dark: { viewport: WIDE, colorScheme: 'dark' },
  'phone-light': { viewport: PHONE, colorScheme: 'light' },
  'phone-dark': { viewport: PHONE, colorScheme: 'dark' },
} as const;

export class TestBrowser {
  readonly #browser: Browser;
  readonly #errors: string[] = [];

  static async start(): Promise<TestBrowser> {
    const executablePath = join(import.meta.dirname, '../../test/rig/chromium.py');
    return new TestBrowser(await chromium.launch({ executablePath }));
  }

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  /** An empty page with its own storage. It accepts the certificate of any orchestrator. */
  async newPage(options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.#browser.newContext({
      viewport: WIDE,
      ignoreHTTPSErrors: true,
      ...options,
    });
    context.setDefaultTimeout(WAIT_LIMIT_MS);
    const page = await context.newPage();
    page.on('pageerror', (error) => this.#errors.push(error.stack ?? error.message));
    // Violations of the Content-Security-Policy are among these messages.
    page.on('console', (message) => {
      if (message.type() === 'error' && !FAILED_REQUEST.test(message.text()))
        this.#errors.push(message.text());
    });
    return page;
  }

  /** The dashboard of an orchestrator, after the state has arrived. */
  async open(
    { server, token }: { readonly server: string; readonly token: string },
    options: BrowserContextOptions = {},
  ): Promise<Page> {
    const page = await this.newPage(options);
    await page.goto(server);
    await signIn(page, token);
    return page;
  }

  async close(): Promise<void> {
    await this.#browser.close();
    if (this.#errors.length > 0) throw new Error(`errors in the page:\n${this.#errors.join('\n')}`);
  }
}

export async function signIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token').fill(token);
  await page.keyboard.press('Enter');
  await untilConnection(page, 'Live');
}

export function untilConnection(page: Page, state: 'Live' | 'Reconnecting'): Promise<void> {
  return page.getByRole('status', { name: 'Connection' }).getByText(state).waitFor();
}

/** `address`: such as `#/@garching/nodes`. */
export async function goTo(page: Page, address: string): Promise<void> {
  await page.goto(new URL(address, page.url()).href);
}

/** What axe finds in the page, one line for each element. */
export async function findAccessibilityProblems(page: Page): Promise<string[]> {
  // A view has no heading while its code loads.
  await page.locator('h1').first().waitFor({ state: 'attached' });
  // The legacy mode opens no second page, and the dashboard has no frames.
  const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze();
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`),
  );
}

/** The texts of the cells that are cut off or beside the screen, and `page` if that is too wide. */
export function findSidewaysOverflow(page: Page): Promise<string[]> {
  return page.evaluate(`[document.documentElement, ...document.querySelectorAll('td')]
    .filter((one) => one.scrollWidth > one.clientWidth || one.getBoundingClientRect().right > innerWidth)
    .map((one) => one.matches('td') ? one.textContent : 'page')`);
}

/** Loads a view anew, and waits for all that it reads. */
export async function showView(page: Page, address: string): Promise<void> {
  const pending = new Set<Request>();
  const begin = (request: Request) => ENDLESS.test(request.url()) || pending.add(request);
  const end = (request: Request) => pending.delete(request);
  const url = new URL(address, page.url());
  await page.goto('about:blank');
  page.on('request', begin).on('requestfinished', end).on('requestfailed', end);
  await page.goto(url.href);
  await untilConnection(page, 'Live');
  // An answer can lead to further requests, which start after the next frames.
  do {
    await until(
      'the view has read everything',
      () => pending.size === 0,
      WAIT_LIMIT_MS,
      () => [...pending].map((request) => request.url()).join('\n'),
    );
    for (let frame = 0; frame < 5; frame++)
      await page.evaluate('new Promise(requestAnimationFrame)');
  } while (pending.size > 0);
  page.off('request', begin).off('requestfinished', end).off('requestfailed', end);
}

/** Reloads the first page without a cache, at 10 Mbit/s and 50 ms, until it shows a site. */
export async function measureFirstView(page: Page): Promise<{ tookMs: number; bytes: number }> {
  const session = await page.context().newCDPSession(page);
  let bytes = 0;
  session.on('Network.loadingFinished', ({ encodedDataLength }) => {
    bytes += encodedDataLength;
  });
  await session.send('Network.enable');
  await session.send('Network.setCacheDisabled', { cacheDisabled: true });
  await session.send('Network.emulateNetworkConditions', {
    offline: false,
    latency: 50,
    downloadThroughput: 10e6 / 8,
    uploadThroughput: 10e6 / 8,
  });
  await page.reload({ waitUntil: 'commit' });
  const tookMs = await page.evaluate<number>(`new Promise(function look(resolve) {
    if (document.querySelector('.site-name')) resolve(performance.now());
    else requestAnimationFrame(() => look(resolve));
  })`);
  await session.detach();
  return { tookMs, bytes };
}
