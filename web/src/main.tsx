/**
 * The entry point of the dashboard (ADR 0044).
 *
 *  - dashboard/no-html-injection: Text from the API is never interpreted as HTML.
 */
import './styles/tokens.css';
import './styles/base.css';
import { render } from 'preact';
import { startSession } from './api/session.ts';
import { App } from './layout/app.tsx';
import { startClock } from './state/clock.ts';
import { startLiveState } from './state/live.ts';
import { startRouter } from './state/router.ts';
import { applyTheme } from './state/theme.ts';
import { loadPages } from './views/lazy-page.tsx';

applyTheme();
await startSession();
startRouter();
startClock();
startLiveState();
render(<App />, document.body);
void loadPages();
