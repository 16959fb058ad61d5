/** Chromium for tests of the dashboard. An error in a page fails the test when the browser closes. */
import { execFileSync } from 'node:child_process';
import { AxeBuilder } from '@axe-core/playwright';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

const WAIT_LIMIT_MS = 30_000;
/** Chromium logs each request that fails. The page handles them. */
const FAILED_REQUEST = /^Failed to load resource|^WebSocket connection to .* failed/;

export const WIDE = { width: 1280, height: 800 };
export const PHONE = { width: 390, height: 844 };

export class TestBrowser {
  readonly #browser: Browser;
  readonly #errors: string[] = [];

  static async start(): Promise<TestBrowser> {
    const executablePath = execFileSync('sh', ['-c', 'command -v chromium']).toString().trim();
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

/** What axe finds in the page as it is now, one line for each element. */
export async function findAccessibilityProblems(page: Page): Promise<string[]> {
  // The legacy mode opens no second page, and the dashboard has no frames.
  const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze();
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`),
  );
}
