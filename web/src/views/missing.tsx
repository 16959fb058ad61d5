/** The page for a resource that does not exist, or whose response has not arrived. */
import type { RequestError } from '../api/error.ts';
import { Page } from '../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../components/states.tsx';
import { href } from '../state/router.ts';

interface MissingProps {
  /** The kind of resource, such as `service`. */
  readonly noun: string;
  readonly name: string;
  /** The view that lists resources of this kind. */
  readonly view: string;
}

export function Missing({ noun, name, view }: MissingProps) {
  return (
    <Page title={name}>
      <Empty title={`There is no ${noun} ${name}`}>
        <a href={href(view)}>Go to the list</a>
      </Empty>
    </Page>
  );
}

/**
 * The placeholder page for a resource that is still loading or failed to load. `error` is null
 * while the first request is in progress.
 */
export function Unanswered({ error, ...props }: MissingProps & { error: RequestError | null }) {
  if (error?.code === 'not_found') return <Missing {...props} />;
  return <Page title={props.name}>{error ? <ErrorNotice error={error} /> : <Loading />}</Page>;
}
