/** The frame around all views: navigation, breadcrumbs and the state of the connection. */
import './layout.css';
import { Fragment } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { credential, isProxied, signOut } from '../api/session.ts';
import { Badge } from '../components/badge.tsx';
import { Page } from '../components/page.tsx';
import { Empty, ErrorNotice, Loading, Notice } from '../components/states.tsx';
import { formatAddress } from '../state/address.ts';
import { eraseDrafts } from '../state/draft.ts';
import { connectionError, isLoaded } from '../state/live.ts';
import { chooseNamespace } from '../state/namespace.ts';
import { href, route } from '../state/router.ts';
import { isDark, toggleTheme } from '../state/theme.ts';
import { listMenu, mayOpen, shownView, VIEWS } from '../views/views.ts';
import { NamespaceSelect, SignedIn } from './account.tsx';
import { Breadcrumbs } from './breadcrumbs.tsx';
import { Icon } from './icons.tsx';
import { SearchButton } from './search-button.tsx';
import { SignIn } from './sign-in.tsx';

export function App() {
  return credential.value === null ? <SignIn /> : <Frame />;
}

function Frame() {
  const main = useRef<HTMLElement>(null);
  const address = formatAddress(route.value);
  // Moves keyboard and screen reader focus to the new content, as a page load would.
  useEffect(() => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [address]);
  useEffect(() => {
    addEventListener('keydown', focusFilter);
    return () => removeEventListener('keydown', focusFilter);
  }, []);
  return (
    <div class="frame">
      <Navigation />
      <TopBar />
      <main ref={main} tabIndex={-1}>
        <Content key={address} />
      </main>
    </div>
  );
}

function focusFilter(event: KeyboardEvent): void {
  if (event.key !== '/' || document.activeElement?.closest('input, dialog')) return;
  event.preventDefault();
  document.querySelector<HTMLElement>('main input[type=search]')?.focus();
}

function Navigation() {
  const menu = listMenu();
  return (
    <nav class="navigation" aria-label="Views">
      <a class="brand" href="#/">
        <span class="logo" />
        Tendril
      </a>
      {menu.map(({ group, icon, title, view }, at) => (
        <Fragment key={view}>
          {group !== (menu[at - 1]?.group ?? '') && <span class="menu-group">{group}</span>}
          <a href={href(view)} aria-current={view === shownView.value && 'page'}>
            <Icon name={icon} />
            {title}
          </a>
        </Fragment>
      ))}
    </nav>
  );
}

function TopBar() {
  return (
    <header class="top-bar">
      <Breadcrumbs />
      <SearchButton />
      <NamespaceSelect />
      <SignedIn />
      <span role="status" aria-label="Connection">
        <Connection />
      </span>
      <button
        type="button"
        class="quiet"
        aria-label="Dark theme"
        aria-pressed={isDark.value}
        onClick={toggleTheme}
      >
        <Icon name="theme" />
      </button>
      {!isProxied.value && (
        <button type="button" class="quiet" onClick={leave}>
          Sign out
        </button>
      )}
    </header>
  );
}

function leave(): void {
  chooseNamespace('');
  eraseDrafts();
  signOut(null);
}

function Connection() {
  if (connectionError.value !== null) return <Badge health="bad" label="Reconnecting" />;
  if (!isLoaded.value) return <Badge health="busy" label="Connecting" />;
  return <Badge health="good" label="Live" />;
}

function Content() {
  // Preact calls the function as a method, and `reportError` throws when called that way.
  const [defect] = useErrorBoundary((error) => reportError(error));
  const error = connectionError.value;
  if (defect)
    return (
      <Page title="This view has failed">
        <Notice health="bad" title="The dashboard ran into an error">
          <p>{String(defect)}</p>
          Reload the page. If it fails again, please report it.
        </Notice>
      </Page>
    );
  if (!isLoaded.value && error === null) return <Loading />;
  if (!isLoaded.value)
    return (
      <Page title="No connection">
        <ErrorNotice error={error} />
        <LastKnownState />
      </Page>
    );
  return (
    <>
      {error && (
        <Notice health="bad" title={error.message}>
          The page shows the last known state and will reconnect automatically.
        </Notice>
      )}
      <ChosenView />
    </>
  );
}

/** Links from the dashboard of an unreachable site to the site's page at its parent. */
function LastKnownState() {
  const { clusters } = route.value;
  if (clusters.length === 0) return null;
  const name = clusters.join('/');
  return (
    <p>
      <a href={formatAddress({ clusters: [], view: 'sites', name })}>
        Show the last known state of {name}
      </a>
    </p>
  );
}

function ChosenView() {
  const { name } = route.value;
  const view = shownView.value;
  const { List, Detail } = VIEWS.get(view) ?? {};
  if (!mayOpen(view))
    return (
      <Page title="No access">
        <Empty title="Your roles do not allow this view">
          <a href={href('')}>Go to the first page</a>
        </Empty>
      </Page>
    );
  if (name === '' && List) return <List />;
  if (name !== '' && Detail) return <Detail name={name} />;
  return (
    <Page title="Not found">
      <Empty title="The dashboard has no view at this address">
        <a href={href('')}>Go to the first page</a>
      </Empty>
    </Page>
  );
}
