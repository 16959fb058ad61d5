/** The kernel's API client together with the clients of the features. */
import { ApiClient } from '../../src/cli/api/api-client.ts';
import { ObjectClient } from '../../src/features/artifacts/cli/object-client.ts';
import { MicroCloudClient } from '../../src/features/micro-clouds/cli/micro-cloud-client.ts';
import { RunClient } from '../../src/features/tasks/cli/run-client.ts';

export class FullClient extends ApiClient {
  get runs(): RunClient {
    return new RunClient(this.transport);
  }

  get objects(): ObjectClient {
    return new ObjectClient(this.transport);
  }

  get microClouds(): MicroCloudClient {
    return new MicroCloudClient(this.transport);
  }
}
