/**
 * The chat services that cannot display Tendril's own JSON. An alert quotes programs and sites, so
 * each format keeps its text from becoming markup, links or mentions.
 */
import { parseUrl } from '../../../core/base/urls.ts';
import { alertLimits } from './limits.ts';
import type { StoredAlertSpec } from './schema.ts';

export interface ChatService {
  readonly hosts: RegExp;
  /** The size of the result of `wrap`, as JSON. */
  readonly maxBytes: number;
  readonly refusesUnknownFields?: true;
  /** Query parameters for each call. */
  readonly parameters?: Readonly<Record<string, string>>;
  wrap(lines: readonly string[]): object;
}

type ChatFormat = Exclude<StoredAlertSpec['format'], 'json' | 'alertmanager' | undefined>;

const CHAT_SERVICES: Readonly<Record<ChatFormat, ChatService>> = {
  teams: {
    hosts: /\.(logic\.azure\.(com|us|cn)|powerplatform\.(com|microsoft\.us))$/,
    maxBytes: alertLimits.teamsCardBytes,
    wrap: (lines) => ({
      type: 'message',
      attachments: [
        { contentType: 'application/vnd.microsoft.card.adaptive', content: adaptiveCard(lines) },
      ],
    }),
  },
  discord: {
    hosts: /(^|\.)discord(app)?\.com$/,
    maxBytes: alertLimits.discordMessageBytes,
    // Otherwise Discord also reports success for a message that it does not save.
    parameters: { wait: 'true' },
    wrap: (lines) => ({ content: codeBlock(lines), allowed_mentions: { parse: [] } }),
  },
  'google-chat': {
    hosts: /^chat\.googleapis\.com$/,
    maxBytes: alertLimits.googleChatMessageBytes,
    refusesUnknownFields: true,
    wrap: (lines) => ({ text: codeBlock(lines) }),
  },
};

/** The service that the format names or, with the default format, that has the webhook's host. */
export function chatServiceOf({ format = 'json', webhook }: StoredAlertSpec) {
  if (format === 'alertmanager') return undefined;
  if (format !== 'json') return CHAT_SERVICES[format];
  const host = parseUrl(webhook?.shown ?? '')?.hostname.replace(/\.$/, '') ?? '';
  return Object.values(CHAT_SERVICES).find(({ hosts }) => hosts.test(host));
}

/** Follows a character that would begin markup, for which these services have no escape. */
const ZERO_WIDTH_SPACE = '\u200b';

/** Unlike a TextBlock, a TextRun is not Markdown. It still expands `{{DATE(...)}}`. */
function adaptiveCard(lines: readonly string[]) {
  return {
    type: 'AdaptiveCard',
    version: '1.2',
    msteams: { width: 'Full' },
    body: lines.map((line) => ({
      type: 'RichTextBlock',
      inlines: [
        { type: 'TextRun', text: line.replace(/\{(?=\{(DATE|TIME))/g, `{${ZERO_WIDTH_SPACE}`) },
      ],
    })),
  };
}

function codeBlock(lines: readonly string[]): string {
  return [
    '```',
    ...lines.map((line) => line.replace(/[`<]/g, `$&${ZERO_WIDTH_SPACE}`)),
    '```',
  ].join('\n');
}
