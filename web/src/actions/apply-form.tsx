/** Applies manifests in three steps: the text, the preview of its changes, and the results. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ApplyResult } from '../../../src/api/schemas.ts';
import { comparableManifest } from '../../../src/cli/manifest/comparable-manifest.ts';
import { DEFAULT_NAMESPACE } from '../../../src/core/base/namespaces.ts';
import type { ServiceView } from '../../../src/core/model/views/views.ts';
import { ErrorNotice, Notice } from '../components/states.tsx';
import type { Closable } from './action-dialog.tsx';
import { ApplyResults } from './apply-results.tsx';
import { Command } from './command.tsx';
import {
  applyResources,
  type ManifestText,
  type ParsedManifests,
  parseManifestText,
  readManifestFile,
} from './manifests.ts';
import { useAttempt } from './use-attempt.ts';

interface Review extends ParsedManifests {
  readonly results: readonly ApplyResult[];
  readonly isApplied: boolean;
}

const EXAMPLE = `apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec:
  runtime: container
  image: nginx:alpine
  replicas: 2`;

interface ApplyFormProps extends Closable {
  readonly service: ServiceView | undefined;
  /** The default for resources that name no namespace. */
  readonly namespace: string;
}

export function ApplyForm({ namespace, service, onClose }: ApplyFormProps) {
  const [manifest, setManifest] = useState<ManifestText>(() => ({
    name: null,
    text: service ? comparableManifest('Service', service.name, service) : '',
  }));
  const [review, setReview] = useState<Review | null>(null);
  if (review === null)
    return (
      <Editor
        manifest={manifest}
        namespace={namespace}
        setManifest={setManifest}
        setReview={setReview}
      />
    );
  const words = wordsFor('apply', manifest, namespace);
  return <Changes words={words} review={review} setReview={setReview} onClose={onClose} />;
}

function wordsFor(verb: string, { name }: ManifestText, namespace: string): string[] {
  return [verb, '-f', name ?? '-', ...(namespace === DEFAULT_NAMESPACE ? [] : ['-n', namespace])];
}

/**
 * Returns a ref whose element is focused whenever `step` changes, because each step removes the
 * previously focused element.
 */
function useFocus<Focused extends HTMLElement>(step?: unknown) {
  const ref = useRef<Focused>(null);
  useLayoutEffect(() => ref.current?.focus(), [step]);
  return ref;
}

interface EditorProps {
  readonly manifest: ManifestText;
  readonly namespace: string;
  readonly setManifest: (manifest: ManifestText) => void;
  readonly setReview: (review: Review) => void;
}

function Editor({ manifest, namespace, setManifest, setReview }: EditorProps) {
  const { attempt, error, isBusy } = useAttempt();
  const preview = (event: Event): void => {
    event.preventDefault();
    void attempt(async () => {
      const parsed = await parseManifestText(manifest, namespace);
      const results = await applyResources(parsed.resources, true);
      setReview({ ...parsed, results, isApplied: false });
    });
  };
  const choose = (file: File | undefined) =>
    file && attempt(async () => setManifest(await readManifestFile(file)));
  return (
    <form onSubmit={preview} aria-busy={isBusy}>
      <label>
        File: Tendril manifests, a Compose file or an edgeIO file
        <input
          type="file"
          accept=".yaml,.yml,.json"
          onChange={({ currentTarget }) => choose(currentTarget.files?.[0])}
        />
      </label>
      <label>
        Text
        <textarea
          ref={useFocus<HTMLTextAreaElement>()}
          class="manifest"
          required
          wrap="off"
          spellcheck={false}
          autocapitalize="none"
          placeholder={EXAMPLE}
          value={manifest.text}
          onInput={({ currentTarget }) => setManifest({ name: null, text: currentTarget.value })}
        />
      </label>
      <ErrorNotice error={error} />
      <div class="dialog-foot">
        <Command words={wordsFor('diff', manifest, namespace)} />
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
  const { isApplied, notes, resources, results } = review;
  const hasChanges = results.some(({ effect }) => effect === 'created' || effect === 'changed');
  const apply = () =>
    attempt(async () =>
      setReview({ ...review, results: await applyResources(resources, false), isApplied: true }),
    );
  const isRefused = results.some(({ effect }) => effect === 'refused');
  const withoutChanges = isRefused ? 'This cannot be applied' : 'There is nothing to apply';
  const heading = hasChanges ? 'Preview: nothing has been applied yet' : withoutChanges;
  return (
    <>
      <h3 ref={useFocus<HTMLHeadingElement>(isApplied)} class="step" tabIndex={-1}>
        {isApplied ? 'Results' : heading}
      </h3>
      {notes.length > 0 && !isApplied && (
        <Notice health="warning" title="Notes on the Compose file">
          {notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </Notice>
      )}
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
          {isApplied ? 'Done' : 'Apply'}
        </button>
      </div>
    </>
  );
}
