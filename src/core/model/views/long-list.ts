/** The lists that can have thousands of items. */
import type { ChildKind } from '../messages/membership.ts';

export type LongList =
  | { readonly of: 'services' }
  | { readonly of: 'instances'; readonly service?: string | undefined }
  | { readonly of: 'children'; readonly kind?: ChildKind | undefined };
