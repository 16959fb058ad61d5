/** The frame of a view and its parts. */
import './components.css';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';

interface PageProps {
  readonly title: string;
  /** Shown beside the title. */
  readonly badge?: ComponentChildren;
  /** The view's action buttons. */
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Page({ title, badge, actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · Tendril`;
  }, [title]);
  return (
    <>
      <div class="page-head">
        <h1>{title}</h1>
        {badge}
        <div class="actions">{actions}</div>
      </div>
      {children}
    </>
  );
}

export function Section({ title, actions, children }: Omit<PageProps, 'badge'>) {
  return (
    <section class="section">
      <div class="section-head">
        <h2>{title}</h2>
        <div class="actions">{actions}</div>
      </div>
      {children}
    </section>
  );
}

/** Lays out its children side by side on a wide screen. */
export function Columns({ children }: { readonly children: ComponentChildren }) {
  return <div class="columns">{children}</div>;
}

/** Shows a list of labelled values, omitting those that are empty. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }) {
  const known = Object.entries(facts).filter(([, value]) => value || value === 0);
  return (
    <dl class="facts">
      {known.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
