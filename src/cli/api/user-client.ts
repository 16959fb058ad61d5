/** The routes for users and role bindings. */
import { list } from '../../api/schemas.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { encodeResource } from '../../core/kinds/registry.ts';
import type { BindingDeclaration } from '../../core/kinds/role-binding/grants.ts';
import { roleBindingKind } from '../../core/kinds/role-binding/kind.ts';
import {
  type RoleBindingView,
  roleBindingViewSchema,
} from '../../core/kinds/role-binding/schema.ts';
import { userKind } from '../../core/kinds/user/kind.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { type Whoami, whoamiSchema } from '../../core/model/views/whoami.ts';
import { accept } from './accept.ts';
import type { ApiTransport } from './transport.ts';

export class UserClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  async whoami(): Promise<Whoami> {
    return accept(whoamiSchema, await this.#transport.json('GET', '/v1/whoami'));
  }

  async bindings(): Promise<readonly RoleBindingView[]> {
    const answer = await this.#transport.json('GET', '/v1/rolebindings');
    return accept(list(roleBindingViewSchema), answer).items;
  }

  putUser(name: string): Promise<void> {
    return this.#put(userKind, { name, labels: {} }, {});
  }

  putBinding({ labels, name, spec }: BindingDeclaration): Promise<void> {
    return this.#put(roleBindingKind, { name, labels }, spec);
  }

  async #put(
    { kind, plural }: ResourceKind,
    metadata: Pick<RoleBindingView, 'labels' | 'name'>,
    spec: unknown,
  ): Promise<void> {
    const body = encodeResource({ apiVersion: API_VERSION, kind, metadata, spec });
    await this.#transport.json('PUT', `/v1/${plural}/${encodeURIComponent(metadata.name)}`, {
      body,
    });
  }
}
