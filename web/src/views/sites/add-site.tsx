/** Shows the commands that connect a new site. */
import { useState } from 'preact/hooks';
import { isName } from '../../../../src/core/base/ids.ts';
import { chooseJoinUrl } from '../../../../src/features/install/core/join-command.ts';
import { DialogButton } from '../../actions/action-dialog.tsx';
import { Command } from '../../actions/command.tsx';
import { isProxied } from '../../api/session.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Dialog } from '../../components/dialog.tsx';
import { Notice } from '../../components/states.tsx';
import { NameProblem, TextField } from '../../components/text-field.tsx';
import { useDraft } from '../../state/draft.ts';
import { sites } from '../../state/places.ts';
import { clusterPath, href } from '../../state/router.ts';
import { may } from '../../state/user.ts';

export function AddSiteButton() {
  if (!may('nodes.write') || !may('objects.read')) return null;
  return (
    <DialogButton label="Add a site" isPrimary>
      {(close) => (
        <Dialog title="Add a site" onClose={close}>
          <AddSiteForm />
        </Dialog>
      )}
    </DialogButton>
  );
}

function AddSiteForm() {
  const [text, forget] = useDraft('new site', '');
  const typed = text.value.trim();
  const isValid = typed.split('/').every(isName);
  const name = typed || 'NAME';
  const joined = sites.value.flatMap((site) => (site.state === 'never-connected' ? [] : site.name));
  const [joinedBefore] = useState(joined);
  if (joined.includes(name)) forget();
  return (
    <>
      <TextField label="Name of the site" text={text} placeholder="for example, ulm" autofocus />
      {isValid || typed === '' ? <JoinSteps path={name} /> : <NameProblem name={typed} />}
      {joinedBefore.includes(name) ? (
        <Notice health="warning" title={`There is already a site named ${name}`}>
          Choose another name. To give <a href={href('sites', name)}>that site</a> a new machine,
          run <code>tendril site replace {name}</code>. Its services then wait until you restore
          their data.
        </Notice>
      ) : joined.includes(name) ? (
        <Notice health="good" title={`${name} has joined`}>
          <a href={href('sites', name)}>Open its page</a>
        </Notice>
      ) : (
        <p class="muted">The site appears in the list as soon as it connects.</p>
      )}
    </>
  );
}

/** `path` is the site's name, preceded by its region if it has one. */
export function JoinSteps({ path }: { readonly path: string }) {
  const names = path.split('/');
  const name = names.at(-1) ?? '';
  const region = names.slice(0, -1);
  const isDirect = !isProxied.value && clusterPath.value.length + region.length === 0;
  const source = isDirect || region.length > 0 ? null : '/v1/install';
  const advertised = usePolling<{ urls: string[] }>(source).value?.urls ?? [];
  const known = chooseJoinUrl(isDirect ? location.origin : null, advertised);
  const parent = known ?? 'https://HOST:7443';
  return (
    <ol class="steps-to-join">
      <li>
        Create a join token. It is valid once, for 24 hours, and only for this name.
        <Command
          words={['token', 'create', '--role', 'site', '--name', name]}
          at={[...clusterPath.value, ...region]}
        />
      </li>
      <li>
        If that prints an install command, run it on the site's machine. Otherwise, install Tendril
        there, save the token in a file named <code>token</code>, and run the following command.
        {!known && ' Replace HOST with the address of the orchestrator that created the token.'}
        <Command
          words={['up', '--name', name, '--parent', parent, '--token-file', 'token']}
          at={[]}
        />
      </li>
    </ol>
  );
}
