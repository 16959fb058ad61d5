/** Applies manifests in three steps: the text, the preview of its changes, and the results. */

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ApplyResult } from '../../../src/api/schemas.ts';
import { describeEffects } from '../../../src/changes/cli/describe-effects.ts';
import type { ChangePreview } from '../../../src/changes/core/schema.ts';
import { comparableManifest } from '../../../src/cli/manifest/comparable-manifest.ts';
import { DEFAULT_NAMESPACE } from '../../../src/core/base/namespaces.ts';
import type { ServiceView } from '../../../src/core/model/views/views.ts';
import { ErrorNotice, Notice } from '../components/states.tsx';
import type { openEditor } from '../editor/editor.ts';
import { useDraft } from '../state/draft.ts';
import type { Closable } from './action-dialog.tsx';
import { ApplyResults } from './apply-results.tsx';
import { Command } from './command.tsx';
import {
  applyResources,
  findManifestErrors,
  type ManifestText,
  type ParsedManifests,
  parseManifestText,
  readManifestFile,
} from './manifests.ts';
import { useAttempt } from './use-attempt.ts';

interface Review extends ParsedManifests {
  readonly items: readonly ApplyResult[];
  readonly preview: ChangePreview;
  readonly isApplied: boolean;
}

interface ApplyFormProps extends Closable {
  readonly openEditor: typeof openEditor;
  readonly service: ServiceView | undefined;
  /** The default for resources that name no namespace. */
  readonly namespace: string;
}

export function ApplyForm({ openEditor, namespace, service, onClose }: ApplyFormProps) {
  const [savedText] = useState(() =>
    service ? comparableManifest('Service', service.name, service) : '',
  );
  const [draft, forget] = useDraft<ManifestText>(`manifest ${service?.name ?? ''}`, {
    name: null,
    text: savedText,
  });
  const manifest = draft.value;
  const setManifest = (next: ManifestText): void => {
    draft.value = next;
  };
  const [review, setReview] = useState<Review | null>(null);
  if (review === null)
    return (
      <Editor
        openEditor={openEditor}
        manifest={manifest}
        savedText={savedText}
        namespace={namespace}
        setManifest={setManifest}
        setReview={setReview}
      />
    );
  const words = wordsFor('apply', manifest, namespace);
  const advance = (next: Review | null): void => {
    if (next?.isApplied && !next.items.some(({ effect }) => effect === 'refused')) forget();
    setReview(next);
  };
  return <Changes words={words} review={review} setReview={advance} onClose={onClose} />;
}

function wordsFor(verb: string, { name }: ManifestText, namespace: string): string[] {
  return [verb, '-f', name ?? '-', ...(namespace === DEFAULT_NAMESPACE ? [] : ['-n', namespace])];
}

interface EditorProps {
  readonly openEditor: typeof openEditor;
  readonly manifest: ManifestText;
  readonly savedText: string;
  readonly namespace: string;
  readonly setManifest: (manifest: ManifestText) => void;
  readonly setReview: (review: Review) => void;
}

function Editor({
  openEditor,
  manifest,
  savedText,
  namespace,
  setManifest,
  setReview,
}: EditorProps) {
  const { attempt, clearError, error, isBusy } = useAttempt();
  const preview = (event: Event): void => {
    event.preventDefault();
    void attempt(async () => {
      const parsed = await parseManifestText(manifest, namespace);
      setReview({ ...parsed, ...(await applyResources(parsed.resources)), isApplied: false });
    });
  };
  const frame = useRef<HTMLDivElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const [opened, setOpened] = useState(manifest);
  useLayoutEffect(() => {
    if (!frame.current) return;
    const editor = openEditor(frame.current, {
      text: opened.text,
      savedText,
      onChange: (text) => {
        clearError();
        setManifest({ name: null, text });
      },
      findErrors: (text) => findManifestErrors(text, namespace),
    });
    return () => editor.destroy();
  }, [opened]);
  const choose = (input: HTMLInputElement) =>
    attempt(async () => {
      const file = input.files?.[0];
      if (!file) return;
      const read = await readManifestFile(file);
      // Otherwise, choosing the same file again would not be a change.
      input.value = '';
      replace(read);
    });
  const replace = (next: ManifestText): void => {
    setManifest(next);
    setOpened(next);
  };
  return (
    <form onSubmit={preview} aria-busy={isBusy}>
      <div class="section-head">
        <button type="button" onClick={() => picker.current?.click()}>
          Open a file
        </button>
        <span class="muted">
          {manifest.name ?? 'or paste Tendril manifests, a Compose file or an edgeIO file.'}
        </span>
        <input
          ref={picker}
          type="file"
          hidden
          accept=".yaml,.yml,.json"
          onChange={({ currentTarget }) => choose(currentTarget)}
        />
      </div>
      <div ref={frame} class="manifest" />
      <ErrorNotice error={error} />
      <div class="dialog-foot">
        <Command words={wordsFor('diff', manifest, namespace)} />
        {manifest.text !== savedText && (
          <button type="button" onClick={() => replace({ name: null, text: savedText })}>
            Discard changes
          </button>
        )}
        <button type="submit" class="primary">
          Preview
        </button>
      </div>
    </form>
  );
}

interface ChangesProps extends Closable {
  readonly words: readonly string[];
  readonly review: Review;
  readonly setReview: (review: Review | null) => void;
}

function Changes({ words, review, setReview, onClose }: ChangesProps) {
  const { attempt, error, isBusy } = useAttempt();
  const { isApplied, notes, preview, resources, items: results } = review;
  // Each step removes the element that had the focus.
  const title = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => title.current?.focus(), [isApplied]);
  const hasChanges = results.some(({ effect }) => effect === 'created' || effect === 'changed');
  const apply = () =>
    attempt(async () =>
      setReview({ ...review, ...(await applyResources(resources, preview)), isApplied: true }),
    );
  const isRefused = results.some(({ effect }) => effect === 'refused');
  const action = preview.harms.length > 0 ? 'Apply anyway' : 'Apply';
  const withoutChanges = isRefused ? 'This cannot be applied' : 'There is nothing to apply';
  const heading = hasChanges ? 'Preview: nothing has been applied yet' : withoutChanges;
  return (
    <>
      <h3 ref={title} class="step" tabIndex={-1}>
        {isApplied ? 'Results' : heading}
      </h3>
      {preview.harms.length > 0 && (
        <Notice health="bad" title="This change needs confirmation">
          {preview.harms.map(({ field, message }) => (
            <p key={field}>{message}</p>
          ))}
        </Notice>
      )}
      {notes.length > 0 && !isApplied && (
        <Notice health="warning" title="Notes on the Compose file">
          {notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </Notice>
      )}
      {describeEffects(preview).map((line) => (
        <p key={line}>{line}</p>
      ))}
      <ApplyResults results={results} isApplied={isApplied} onClose={onClose} />
      <ErrorNotice error={error} />
      <div class="dialog-foot" aria-busy={isBusy}>
        <Command words={words} />
        <button type="button" onClick={() => setReview(null)}>
          Back
        </button>
        <button
          type="button"
          class="primary"
          disabled={!isApplied && !hasChanges}
          onClick={isApplied ? onClose : apply}
        >
          {isApplied ? 'Done' : action}
        </button>
      </div>
    </>
  );
}
