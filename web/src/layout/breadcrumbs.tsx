/** The path from the orchestrator that serves the page to the view. */
import { useEffect, useState } from 'preact/hooks';
import type { StatusView } from '../../../src/core/model/views/views.ts';
import { request } from '../api/client.ts';
import { formatAddress } from '../state/address.ts';
import { href, route } from '../state/router.ts';
import { VIEWS } from '../views/views.ts';

export function Breadcrumbs() {
  const [top, setTop] = useState('Top');
  useEffect(() => {
    request<StatusView>('/v1/status', { clusters: [] })
      .then(({ name }) => setTop(name))
      .catch(() => undefined);
  }, []);
  const { clusters, view, name } = route.value;
  const crumbs = [top, ...clusters].map((text, depth) => ({
    text,
    address: formatAddress({ clusters: clusters.slice(0, depth), view: '', name: '' }),
  }));
  if (view !== '') crumbs.push({ text: VIEWS.get(view)?.title ?? view, address: href(view) });
  if (name !== '') crumbs.push({ text: name, address: href(view, name) });
  return (
    <nav class="breadcrumbs" aria-label="Breadcrumbs">
      {crumbs.map(({ text, address }, index) => (
        <a key={address} href={address} aria-current={index === crumbs.length - 1 && 'page'}>
          {text}
        </a>
      ))}
    </nav>
  );
}
