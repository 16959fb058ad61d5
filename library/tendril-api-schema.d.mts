// Generated from /openapi.json. To update: npx vitest run test/e2e/api-types.test.ts -u
// 493d8d82891339f702a2694981e8fe59a453d1cbe6a643bb525c5fe9b2f9c020
export interface paths {
  "/v1/health": {
    /** Checks whether the server is responding */
    get: operations["health"];
  };
  "/v1/status": {
    /** Returns the status of the orchestrator */
    get: operations["status"];
  };
  "/metrics": {
    /** Returns metrics in the Prometheus text format */
    get: operations["metrics"];
  };
  "/v1/prometheus-targets": {
    /**
     * Lists the instances with a port `metrics`, for `http_sd_configs` of Prometheus
     * @description Prometheus scrapes them through this API, which also works for nodes behind NAT.
     */
    get: operations["listPrometheusTargets"];
  };
  "/v1/instances/{id}/metrics": {
    /** Returns an instance's response from `/metrics` on its port `metrics` */
    get: operations["getInstanceMetrics"];
  };
  "/v1/kinds": {
    /**
     * Lists all kinds
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listKinds"];
  };
  "/v1/kinds/{name}": {
    /** Returns a kind */
    get: operations["getKind"];
    /**
     * Creates or updates a kind
     * @description A kind: the name and the JSON Schema of a custom kind of resource.
     */
    put: operations["putKind"];
    /** Deletes a kind */
    delete: operations["deleteKind"];
  };
  "/v1/namespaces": {
    /**
     * Lists all namespaces
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listNamespaces"];
  };
  "/v1/namespaces/{name}": {
    /** Returns a namespace */
    get: operations["getNamespace"];
    /**
     * Creates or updates a namespace
     * @description A namespace: a separate set of resources and names, usually for one team.
     */
    put: operations["putNamespace"];
    /** Deletes a namespace */
    delete: operations["deleteNamespace"];
  };
  "/v1/cleanuppolicies": {
    /**
     * Lists all cleanuppolicies
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listCleanupPolicys"];
  };
  "/v1/cleanuppolicies/{name}": {
    /** Returns a cleanuppolicy */
    get: operations["getCleanupPolicy"];
    /**
     * Creates or updates a cleanuppolicy
     * @description A cleanuppolicy: how long operations, orphaned clusters, images and metrics are kept.
     */
    put: operations["putCleanupPolicy"];
    /** Deletes a cleanuppolicy */
    delete: operations["deleteCleanupPolicy"];
  };
  "/v1/users": {
    /**
     * Lists all users
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listUsers"];
  };
  "/v1/users/{name}": {
    /** Returns a user */
    get: operations["getUser"];
    /**
     * Creates or updates a user
     * @description A user: people and programs that use the API with their own tokens.
     */
    put: operations["putUser"];
    /**
     * Deletes a user
     * @description The tokens that it has issued end too, and so do theirs, except for the token of this request. Machines that have joined with them remain members.
     */
    delete: operations["deleteUser"];
  };
  "/v1/roles": {
    /**
     * Lists all roles
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listRoles"];
  };
  "/v1/roles/{name}": {
    /** Returns a role */
    get: operations["getRole"];
    /**
     * Creates or updates a role
     * @description A role: named lists of permissions, which role bindings give to users.
     */
    put: operations["putRole"];
    /** Deletes a role */
    delete: operations["deleteRole"];
  };
  "/v1/rolebindings": {
    /**
     * Lists all rolebindings
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listRoleBindings"];
  };
  "/v1/rolebindings/{name}": {
    /** Returns a rolebinding */
    get: operations["getRoleBinding"];
    /**
     * Creates or updates a rolebinding
     * @description A rolebinding: roles of users and groups, in namespaces, at sites or everywhere.
     */
    put: operations["putRoleBinding"];
    /** Deletes a rolebinding */
    delete: operations["deleteRoleBinding"];
  };
  "/v1/configs": {
    /**
     * Lists all configs
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listConfigs"];
  };
  "/v1/configs/{name}": {
    /** Returns a config */
    get: operations["getConfig"];
    /**
     * Creates or updates a config
     * @description A config: named values that services use as environment variables or files.
     */
    put: operations["putConfig"];
    /** Deletes a config */
    delete: operations["deleteConfig"];
  };
  "/v1/secrets": {
    /**
     * Lists all secrets
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listSecrets"];
  };
  "/v1/secrets/{name}": {
    /** Returns a secret */
    get: operations["getSecret"];
    /**
     * Creates or updates a secret
     * @description A secret: passwords, keys and logins, which only the instances of services can read.
     */
    put: operations["putSecret"];
    /** Deletes a secret */
    delete: operations["deleteSecret"];
  };
  "/v1/valuesets": {
    /**
     * Lists all valuesets
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listValueSets"];
  };
  "/v1/valuesets/{name}": {
    /** Returns a valueset */
    get: operations["getValueSet"];
    /**
     * Creates or updates a valueset
     * @description A valueset: settings for all sites, or for the sites with certain labels.
     */
    put: operations["putValueSet"];
    /** Deletes a valueset */
    delete: operations["deleteValueSet"];
  };
  "/v1/sites": {
    /**
     * Lists all sites
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listSites"];
  };
  "/v1/sites/{name}": {
    /** Returns a site */
    get: operations["getSite"];
    /**
     * Creates or updates a site
     * @description A site: the labels, time zone, position and values of a site, and its last known state.
     */
    put: operations["putSite"];
    /** Deletes a site */
    delete: operations["deleteSite"];
  };
  "/v1/queues": {
    /**
     * Lists all queues
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listQueues"];
  };
  "/v1/queues/{name}": {
    /** Returns a queue */
    get: operations["getQueue"];
    /**
     * Creates or updates a queue
     * @description A queue: queues for waiting tasks, each with its own ordering.
     */
    put: operations["putQueue"];
    /** Deletes a queue */
    delete: operations["deleteQueue"];
  };
  "/v1/topologies": {
    /**
     * Lists all topologies
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listTopologys"];
  };
  "/v1/topologies/{name}": {
    /** Returns a topology */
    get: operations["getTopology"];
    /**
     * Creates or updates a topology
     * @description A topology: regions with clusters that are formed from free nodes.
     */
    put: operations["putTopology"];
    /** Deletes a topology */
    delete: operations["deleteTopology"];
  };
  "/v1/scalingpolicies": {
    /**
     * Lists all scalingpolicies
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listScalingPolicys"];
  };
  "/v1/scalingpolicies/{name}": {
    /** Returns a scalingpolicy */
    get: operations["getScalingPolicy"];
    /**
     * Creates or updates a scalingpolicy
     * @description A scalingpolicy: automatic scaling of nodes, clusters or regions with their load.
     */
    put: operations["putScalingPolicy"];
    /** Deletes a scalingpolicy */
    delete: operations["deleteScalingPolicy"];
  };
  "/v1/alerts": {
    /**
     * Lists all alerts
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listAlerts"];
  };
  "/v1/alerts/{name}": {
    /** Returns a alert */
    get: operations["getAlert"];
    /**
     * Creates or updates a alert
     * @description A alert: a webhook for the default alerts, or a condition on the usage of nodes.
     */
    put: operations["putAlert"];
    /** Deletes a alert */
    delete: operations["deleteAlert"];
  };
  "/v1/artifacts": {
    /**
     * Lists all artifacts
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listArtifacts"];
  };
  "/v1/artifacts/{name}": {
    /** Returns a artifact */
    get: operations["getArtifact"];
    /**
     * Creates or updates a artifact
     * @description A artifact: files and folders, such as programs and models, that are delivered to services.
     */
    put: operations["putArtifact"];
    /** Deletes a artifact */
    delete: operations["deleteArtifact"];
  };
  "/v1/tasks": {
    /**
     * Lists all tasks
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listTasks"];
  };
  "/v1/tasks/{name}": {
    /** Returns a task */
    get: operations["getTask"];
    /**
     * Creates or updates a task
     * @description A task: programs that run to completion: on request, on a schedule, or after other tasks.
     */
    put: operations["putTask"];
    /** Deletes a task */
    delete: operations["deleteTask"];
  };
  "/v1/exporters": {
    /**
     * Lists all exporters
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listExporters"];
  };
  "/v1/exporters/{name}": {
    /** Returns a exporter */
    get: operations["getExporter"];
    /**
     * Creates or updates a exporter
     * @description A exporter: an OpenTelemetry collector that receives traces and logs.
     */
    put: operations["putExporter"];
    /** Deletes a exporter */
    delete: operations["deleteExporter"];
  };
  "/v1/backupstores": {
    /**
     * Lists all backupstores
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listBackupStores"];
  };
  "/v1/backupstores/{name}": {
    /** Returns a backupstore */
    get: operations["getBackupStore"];
    /**
     * Creates or updates a backupstore
     * @description A backupstore: a folder or an S3 bucket that keeps copies of snapshots.
     */
    put: operations["putBackupStore"];
    /** Deletes a backupstore */
    delete: operations["deleteBackupStore"];
  };
  "/v1/certificateissuers": {
    /**
     * Lists all certificateissuers
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listCertificateIssuers"];
  };
  "/v1/certificateissuers/{name}": {
    /** Returns a certificateissuer */
    get: operations["getCertificateIssuer"];
    /**
     * Creates or updates a certificateissuer
     * @description A certificateissuer: the certificate authority for hosts with tls: auto.
     */
    put: operations["putCertificateIssuer"];
    /** Deletes a certificateissuer */
    delete: operations["deleteCertificateIssuer"];
  };
  "/v1/gitsources": {
    /**
     * Lists all gitsources
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listGitSources"];
  };
  "/v1/gitsources/{name}": {
    /** Returns a gitsource */
    get: operations["getGitSource"];
    /**
     * Creates or updates a gitsource
     * @description A gitsource: the Git repository from which an application is applied.
     */
    put: operations["putGitSource"];
    /** Deletes a gitsource */
    delete: operations["deleteGitSource"];
  };
  "/v1/applications": {
    /**
     * Lists all applications
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listApplications"];
  };
  "/v1/applications/{name}": {
    /** Returns a application */
    get: operations["getApplication"];
    /**
     * Creates or updates a application
     * @description A application: services, tasks, configs, secrets and artifacts that are released together.
     */
    put: operations["putApplication"];
    /** Deletes a application */
    delete: operations["deleteApplication"];
  };
  "/v1/services": {
    /**
     * Lists all services
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listServices"];
  };
  "/v1/services/{name}": {
    /** Returns a service */
    get: operations["getService"];
    /**
     * Creates or updates a service
     * @description A service: a program that runs in one or more instances.
     */
    put: operations["putService"];
    /** Deletes a service */
    delete: operations["deleteService"];
  };
  "/v1/resources": {
    /** Lists the custom kinds that the caller may see or use */
    get: operations["listUsableKinds"];
  };
  "/v1/resources/{kind}": {
    /**
     * Lists the resources of a custom kind. Needs KIND.read
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listCustomResources"];
  };
  "/v1/resources/{kind}/{name}": {
    /** Returns a resource of a custom kind. Needs KIND.read */
    get: operations["getCustomResource"];
    /** Creates or updates a resource of a custom kind. Needs KIND.write */
    put: operations["putCustomResource"];
    /** Deletes a resource of a custom kind. Needs KIND.write */
    delete: operations["deleteCustomResource"];
  };
  "/v1/resources/{kind}/{name}/status": {
    /** Replaces the status of a resource of a custom kind. Needs KIND.status */
    put: operations["putCustomStatus"];
  };
  "/v1/services/{name}/scale": {
    /** Sets the number of instances (REPLICATE in edgeIO) */
    post: operations["scaleService"];
  };
  "/v1/services/{name}/versions": {
    /** Lists recent versions of a service, oldest first */
    get: operations["listServiceVersions"];
  };
  "/v1/services/{name}/rollback": {
    /** Rolls a service back to an earlier version */
    post: operations["rollbackService"];
  };
  "/v1/services/{name}/restart": {
    /** Restarts a service by replacing its instances one at a time */
    post: operations["restartService"];
  };
  "/v1/services/{name}/stop": {
    /** Stops a service, keeping its instances in place */
    post: operations["stopService"];
  };
  "/v1/services/{name}/start": {
    /** Starts a stopped service */
    post: operations["startService"];
  };
  "/v1/services/{name}/users": {
    /** Shows the users of a self-organising service, and where its instances are */
    get: operations["getServiceUsers"];
  };
  "/v1/applications/{name}/rollback": {
    /** Rolls all members of an application back to an earlier version */
    post: operations["rollbackApplication"];
  };
  "/v1/applications/{name}/restart": {
    /** Restarts all services of an application */
    post: operations["restartApplication"];
  };
  "/v1/applications/{name}/stop": {
    /** Stops all services of an application */
    post: operations["stopApplication"];
  };
  "/v1/applications/{name}/start": {
    /** Starts the stopped services of an application */
    post: operations["startApplication"];
  };
  "/v1/services/{name}/resolve": {
    /** Returns the instance that DNS resolves to for a user with this address */
    get: operations["resolveService"];
  };
  "/v1/site-settings": {
    /** Lists the values and secrets of sites, each with its source and its sites */
    get: operations["listSiteSettings"];
  };
  "/v1/configs/{name}/keys": {
    /**
     * Sets or removes single keys of a config
     * @description Changes keys of spec.data, and keeps the rest of the resource, including concurrent changes. The checks, the query and the response are those of POST /v1/apply.
     */
    post: operations["changeConfigKeys"];
  };
  "/v1/secrets/{name}/keys": {
    /**
     * Sets or removes single keys of a secret
     * @description Changes keys of spec.data, and keeps the rest of the resource, including concurrent changes. The checks, the query and the response are those of POST /v1/apply.
     */
    post: operations["changeSecretKeys"];
  };
  "/v1/valuesets/{name}/keys": {
    /**
     * Sets or removes single keys of a valueset
     * @description Changes keys of spec.values, and keeps the rest of the resource, including concurrent changes. The checks, the query and the response are those of POST /v1/apply.
     */
    post: operations["changeValueSetKeys"];
  };
  "/v1/sites/{name}/keys": {
    /**
     * Sets or removes single keys of a site
     * @description Changes keys of spec.values, and keeps the rest of the resource, including concurrent changes. The checks, the query and the response are those of POST /v1/apply.
     */
    post: operations["changeSiteKeys"];
  };
  "/v1/instances": {
    /**
     * Lists all instances, or the instances of one service
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listInstances"];
  };
  "/v1/instances/{id}": {
    /** Returns an instance */
    get: operations["getInstance"];
  };
  "/v1/instances/{id}/migrate": {
    /**
     * Moves an instance: a new one starts, then the old one stops (MIGRATE in edgeIO)
     * @description Without a cluster or a node, it moves to any other node. With live=true, a virtual machine keeps its memory and its disk; the field `migration` of the instance shows the progress. An instance with data moves together with its application and volumes; listVolumeMoves shows the progress.
     */
    post: operations["migrateInstance"];
  };
  "/v1/instances/{id}/logs": {
    /**
     * Returns the output of an instance as text
     * @description With follow=true, streams new output until the instance exits or the client disconnects. tail: the number of most recent lines to start with. sinceMs: only lines since this time, in milliseconds since the Unix epoch. timestamps=true: prefixes each line with its time. previous=true: only the output of earlier runs. grep, ignoreCase: only the lines that match, as for searchLogs. A node keeps the last output of a removed instance for a day. For a finished task, id is the ID of an attempt and node is the path to its node.
     */
    get: operations["getInstanceLogs"];
  };
  "/v1/logs": {
    /**
     * Searches the output of services, an application or an instance at all sites
     * @description Name an application, an instance, or services separated by commas. grep: a regular expression in the syntax of RE2. sinceMs, untilMs: milliseconds since the Unix epoch, inclusive. runs: all includes ended instances, and is the default with grep, sinceMs or untilMs; previous selects the output from before the last restart or update. tail: the number of matching lines of each instance. limit: the number of lines in all, of which the newest are returned. withinMs: how long to wait for sites and nodes. The result is complete only if unanswered and gaps are empty and isTruncated is false.
     */
    get: operations["searchLogs"];
  };
  "/v1/rebalance": {
    /**
     * Migrates instances to the nodes and clusters that placement prefers now
     * @description Responds when the migrations have started. With dryRun=true nothing moves.
     */
    post: operations["rebalance"];
  };
  "/v1/readings": {
    /** Returns the total CPU, memory, disk and load of all nodes, per minute */
    get: operations["getReadings"];
  };
  "/v1/readings/nodes/{name}": {
    /** Returns the CPU, memory, disk and load of a node, per minute */
    get: operations["getNodeReadings"];
  };
  "/v1/readings/clusters/{name}": {
    /** Returns the CPU, memory, disk and load of a cluster, per minute */
    get: operations["getClusterReadings"];
  };
  "/v1/readings/services/{name}": {
    /** Returns the CPU, memory, disk and load of a service, per minute */
    get: operations["getServiceReadings"];
  };
  "/v1/nodes": {
    /**
     * Lists the nodes of this orchestrator
     * @description With recursive=true, the nodes of all clusters below are included, with names such as `garching/n2`. `unanswered` lists the clusters that did not respond in time. With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page. The nodes of one cluster are always on the same page, even if they exceed the limit.
     */
    get: operations["listNodes"];
  };
  "/v1/clusters": {
    /**
     * Lists the clusters of this orchestrator
     * @description With `limit`, the response has at most that many items, plus `next` if there are more. Pass `next` as `after` to get the next page.
     */
    get: operations["listClusters"];
  };
  "/v1/nodes/{name}/usage": {
    /** Returns a node's CPU, memory and disk usage over time */
    get: operations["getNodeUsage"];
  };
  "/v1/nodes/{name}": {
    /** Returns a node */
    get: operations["getNode"];
    /** Removes a node; its instances are replaced on other nodes */
    delete: operations["removeNode"];
  };
  "/v1/nodes/{name}/cordon": {
    /** Stops placing new instances on a node, or allows it again */
    post: operations["cordonNode"];
  };
  "/v1/nodes/{name}/drain": {
    /** Starts or stops moving the instances of a node to other nodes; the node stays cordoned */
    post: operations["drainNode"];
  };
  "/v1/nodes/{name}/labels": {
    /** Changes or confirms the labels of a running node */
    post: operations["labelNode"];
  };
  "/v1/nodes/{name}/report-interval": {
    /** Sets how often a node reports while nothing changes */
    post: operations["setNodeReportInterval"];
  };
  "/v1/nodes/{name}/link": {
    /** Replaces the settings of a node's link; a site has them in its Site */
    post: operations["setNodeLink"];
  };
  "/v1/clusters/{name}": {
    /** Returns a cluster */
    get: operations["getCluster"];
    /** Removes a cluster; its instances are replaced on other nodes */
    delete: operations["removeCluster"];
  };
  "/v1/clusters/{name}/cordon": {
    /** Stops placing new instances on a cluster, or allows it again */
    post: operations["cordonCluster"];
  };
  "/v1/clusters/{name}/drain": {
    /** Starts or stops moving the instances of a cluster to other nodes; the cluster stays cordoned */
    post: operations["drainCluster"];
  };
  "/v1/clusters/{name}/labels": {
    /** Changes or confirms the labels of a running cluster */
    post: operations["labelCluster"];
  };
  "/v1/clusters/{name}/report-interval": {
    /** Sets how often a cluster reports while nothing changes */
    post: operations["setClusterReportInterval"];
  };
  "/v1/clusters/{name}/revocation": {
    /**
     * Refuses a cluster's key and join tokens, but keeps its name, instances and volumes
     * @description Also disarms the enrolment token on its card, and replaces its automatic certificates. Its Site then has an `exposure`, which lists all this. A new token for its name admits a replacement.
     */
    put: operations["revokeCluster"];
  };
  "/v1/nodes/{name}/connections": {
    /** Returns how the instances of a node reach the services that they use */
    get: operations["getNodeConnections"];
  };
  "/v1/tokens": {
    /** Lists the tokens that the caller may see, most recently used first */
    get: operations["listTokens"];
    /**
     * Creates a token, which cannot be read again
     * @description By default, a join token is valid for one machine and 24 hours. A user token is valid for 90 days. Tokens with the roles admin, viewer and enrol are valid until they are revoked.
     */
    post: operations["createToken"];
  };
  "/v1/tokens/{id}": {
    /**
     * Revokes a token
     * @description The tokens that it has issued end too, and so do theirs, except for the token of this request. Machines that have joined with them remain members.
     */
    delete: operations["revokeToken"];
  };
  "/v1/tokens/{id}/revocation": {
    /**
     * Lists what would end with a token
     * @description The tokens that it has issued end too, and so do theirs, except for the token of this request. Machines that have joined with them remain members.
     */
    get: operations["previewTokenRevocation"];
  };
  "/v1/users/{name}/revocation": {
    /**
     * Lists what would end with a user
     * @description The tokens that it has issued end too, and so do theirs, except for the token of this request. Machines that have joined with them remain members.
     */
    get: operations["previewUserDeletion"];
  };
  "/v1/whoami": {
    /** Returns the name, the roles and the permissions of the caller */
    get: operations["whoami"];
  };
  "/v1/volumes/{name}/delete-copy": {
    /** Deletes a volume with its data at one node or site */
    post: operations["deleteVolumeCopy"];
  };
  "/v1/volumes/{name}/accept-loss": {
    /** Lets services start without a volume that is missing or no longer mounted */
    post: operations["acceptVolumeLoss"];
  };
  "/v1/volumes/{name}/adopt": {
    /** Gives a volume the data of another one that is no longer mounted */
    post: operations["adoptVolume"];
  };
  "/v1/volumes": {
    /** Lists the volumes of all services, including deleted services */
    get: operations["listVolumes"];
  };
  "/v1/volumes/{name}": {
    /** Deletes a volume with its data, on all nodes where no instance needs it */
    delete: operations["deleteVolume"];
  };
  "/v1/events": {
    /**
     * Lists the stored events after a sequence number, oldest first
     * @description With `Accept: text/event-stream`, new events follow as server-sent events. Their id is the sequence number. Last-Event-ID resumes the stream.
     */
    get: operations["listEvents"];
  };
  "/v1/watch": {
    /**
     * Sends the current state, then its changes, as server-sent events
     * @description First a `put` for each existing object, then `synced`, then a `put` or `delete` for each change. The data is {kind, name, view}. A slow client may miss intermediate states, but never the newest. If it is too slow, the stream ends with an `error` event. Resources of a custom kind are sent only if `kind` names it, as in `kind=PriceTag`.
     */
    get: operations["watch"];
  };
  "/v1/decisions": {
    /** Lists the newest decision records, or those after a number, oldest first */
    get: operations["listDecisions"];
  };
  "/v1/decisions/verify": {
    /** Checks the hashes of all stored records */
    get: operations["verifyDecisions"];
  };
  "/v1/decisions/{number}": {
    /** Returns a record with its candidates */
    get: operations["getDecision"];
  };
  "/v1/audit": {
    /** Lists the newest audit records, or those after a number, oldest first */
    get: operations["listAuditRecords"];
  };
  "/v1/audit/verify": {
    /** Checks the hashes of all audit records */
    get: operations["verifyAuditTrail"];
  };
  "/v1/replicas": {
    /**
     * Lists the replicas of this orchestrator, as seen by the replica that responds
     * @description Works without a leader, but only the leader knows how far behind the other replicas are.
     */
    get: operations["listReplicas"];
  };
  "/v1/replicas/{name}/role": {
    /** Makes a replica a voter or a learner, as soon as possible */
    post: operations["setReplicaRole"];
  };
  "/v1/replicas/join": {
    /** Adds a replica, with a token of the role voter or learner */
    post: operations["joinReplica"];
  };
  "/v1/replicas/renew": {
    /** Renews the certificates of a replica */
    post: operations["renewReplica"];
  };
  "/v1/replicas/secrets": {
    /** Returns the keys of the orchestrator to a voter, encrypted for its key */
    post: operations["replicaSecrets"];
  };
  "/v1/replicas/move": {
    /** Changes the address of a replica */
    post: operations["moveReplica"];
  };
  "/v1/replicas/parent-identity": {
    /** Passes the key with which a voter has joined the parent to the other voters */
    post: operations["shareParentIdentity"];
  };
  "/v1/replicas/audit": {
    /** Adds an audit record that a voter could not commit while it led */
    post: operations["addAuditRecord"];
  };
  "/v1/services/{name}/directory": {
    /** Returns the data that a replica needs to answer DNS queries for a service */
    get: operations["getServiceDirectory"];
  };
  "/v1/services/{name}/wake": {
    /** Starts the first instance of a service that has scaled to zero */
    post: operations["wakeService"];
  };
  "/v1/ca": {
    /** Returns the CA certificate, whose hash is in each token, and the time */
    get: operations["getCa"];
  };
  "/v1/join": {
    /** Adds a node or a cluster, with a token of the role worker or cluster */
    post: operations["join"];
  };
  "/v1/renew": {
    /** Renews the certificate of a member, which must present its current certificate */
    post: operations["renew"];
  };
  "/v1/active-alerts": {
    /**
     * Lists the alerts that are firing, the critical and the newest first
     * @description Alerts for services and tasks need services.read or tasks.read in their namespace, and all others need system.read.
     */
    get: operations["listActiveAlerts"];
  };
  "/v1/objects": {
    /**
     * Lists objects in alphabetical order
     * @description At most 1000. The next page begins after the last key: `?after=KEY`. In a pattern, `*` stands for any characters.
     */
    get: operations["listObjects"];
    /** Sets objects atomically; their contents must already be uploaded */
    post: operations["setObjects"];
    /** Deletes all objects that match a pattern */
    delete: operations["deleteObjects"];
  };
  "/v1/objects/{key}": {
    /**
     * Returns the version, the size and the hash of an object
     * @description A cluster also returns objects of its parent, and its cached copy while the parent is offline.
     */
    get: operations["getObject"];
  };
  "/v1/children/objects/{key}": {
    /** Returns an object's version, size and hash to a cluster whose workloads use it, or if it is shared with sites */
    get: operations["getObjectAsChild"];
  };
  "/v1/blobs/{sha256}": {
    /** Returns a file of an artifact, starting at an offset */
    get: operations["getBlob"];
    /**
     * Uploads a chunk of an artifact file, and returns how much has been received
     * @description The body has the type application/octet-stream. `bytes` is the size of the whole file, and `from` the position of the chunk. A chunk that does not start at the end of the received data is ignored.
     */
    put: operations["putBlob"];
  };
  "/v1/children/blobs/{sha256}": {
    /**
     * Returns a file of an artifact to a node or a cluster whose workloads need it
     * @description With `bases`, the response is a compressed delta against those files.
     */
    get: operations["getBlobAsChild"];
  };
  "/v1/replicas/blobs/{sha256}": {
    /** Returns a file of an artifact to another replica, if this one has all of it */
    get: operations["getBlobAsReplica"];
  };
  "/v1/replicas/blobs": {
    /** Copies files from the other replicas, and responds when they are on disk */
    post: operations["copyBlobs"];
  };
  "/v1/children/instances/{id}/objects": {
    /** Lists the objects that an instance of the calling node may read */
    get: operations["listInstanceObjects"];
  };
  "/v1/children/instances/{id}/objects/{key}": {
    /** Returns the version, the size and the hash of such an object */
    get: operations["getInstanceObject"];
    /** Sets an object for an instance; the contents are fetched from the calling node */
    put: operations["setInstanceObject"];
    /** Deletes an object for an instance */
    delete: operations["deleteInstanceObject"];
  };
  "/v1/authority": {
    /** Returns the generation of the CA, and the members that still have an older key */
    get: operations["getAuthority"];
  };
  "/v1/authority/rotate": {
    /**
     * Replaces the CA, the key that seals secrets, and the keys of all members
     * @description Needs every permission. Without `now`, responds after a backup has left the machine.
     */
    post: operations["rotateAuthority"];
  };
  "/v1/authority/approve": {
    /** Admits members that were offline when the old CA was distrusted */
    post: operations["approveMembers"];
  };
  "/v1/renew/confirm": {
    /** Replaces a member's key with the key of the certificate that it presents */
    post: operations["confirmKey"];
  };
  "/v1/certificates": {
    /** Lists the hosts with tls: auto, and their certificates */
    get: operations["listCertificates"];
  };
  "/v1/certificates/{host}/renew": {
    /**
     * Orders a certificate with a new key now
     * @description Responds before the CA has issued the certificate.
     */
    post: operations["renewCertificate"];
  };
  "/v1/backup-copies/key": {
    /** Returns a site's backup key to a user who has all permissions */
    post: operations["revealBackupKey"];
  };
  "/v1/backup-copies/forget": {
    /** Deletes the copies of a snapshot in this orchestrator's store and on its nodes */
    post: operations["forgetBackupCopy"];
  };
  "/v1/children/backups": {
    /** Adds to or reads the backups of the calling node or site */
    post: operations["exchangeBackupCopies"];
  };
  "/v1/debug/{name}/exec": {
    /**
     * Runs a command in an instance
     * @description Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.
     */
    get: operations["execInInstance"];
  };
  "/v1/debug/{name}/shell": {
    /**
     * Runs a command or a login shell on a node
     * @description Upgrades to a WebSocket with the same messages as exec. name: a node of this orchestrator.
     */
    get: operations["openNodeShell"];
  };
  "/v1/debug/{name}/download": {
    /**
     * Returns a file or a folder of an instance
     * @description Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.
     */
    get: operations["copyFromInstance"];
  };
  "/v1/debug/{name}/upload": {
    /**
     * Writes a file or a folder in an instance
     * @description Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.
     */
    get: operations["copyToInstance"];
  };
  "/v1/debug/{name}/forward": {
    /**
     * Connects to a TCP port of an instance
     * @description Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.
     */
    get: operations["connectToInstance"];
  };
  "/v1/debug/{name}/exec-all": {
    /**
     * Runs a command in a service at all of its sites
     * @description Upgrades to a WebSocket; docs/how-to/debugging.md describes its messages. name: an instance, or a service.
     */
    get: operations["execAtSites"];
  };
  "/v1/top": {
    /** Measures the CPU and memory usage of nodes and instances */
    get: operations["getTop"];
  };
  "/v1/nodes/{name}/logs": {
    /**
     * Returns Tendril's own log on a node as text
     * @description Each line begins with its time. follow, tail and sinceMs have the same meaning as for the output of an instance. For a node at a site, use /v1/clusters/SITE/api/nodes/NAME/logs.
     */
    get: operations["getNodeLogs"];
  };
  "/v1/enrol": {
    /** Lists a machine with an enrolment token as waiting, or returns its approval */
    post: operations["enrol"];
  };
  "/v1/enrolments": {
    /** Lists the machines that are waiting for approval */
    get: operations["listEnrolments"];
  };
  "/v1/enrolments/{id}/approval": {
    /**
     * Lets a machine join this orchestrator with a name and a role
     * @description If the machine waits at another orchestrator, send the response there as a referral. A machine that is listed with a `member` needs that name, and keeps its role.
     */
    put: operations["approveMachine"];
  };
  "/v1/enrolments/{id}/referral": {
    /** Sends a waiting machine to the site or region that has approved it */
    put: operations["referMachine"];
  };
  "/v1/gitsources/{name}/sync": {
    /**
     * Polls the repository now, and waits for the sync
     * @description With `force`, a commit is applied even if it is unchanged or was rolled back. A force-pushed commit needs its hash in `accept`.
     */
    post: operations["syncGitSource"];
  };
  "/v1/encryption-key": {
    /** Returns the public key for the encrypted values of secrets */
    get: operations["getEncryptionKey"];
  };
  "/v1/images": {
    /** Lists images, with the sites and nodes that use them */
    get: operations["listImages"];
    /** Names an image whose configuration and uncompressed layers have been uploaded */
    post: operations["pushImage"];
    /** Deletes an image that no stored version uses, or one of several tags */
    delete: operations["deleteImage"];
  };
  "/v1/images/missing": {
    /** Returns the hashes of the files that a push has to upload */
    post: operations["findMissingImageFiles"];
  };
  "/v1/images/pull": {
    /** Moves a tag to the digest that it has in its registry */
    post: operations["pullImage"];
  };
  "/v1/images/download": {
    /**
     * Makes the orchestrator download an image, and returns its progress or its files
     * @description Waits for up to three seconds. Afterwards, the user may read the files as blobs.
     */
    post: operations["downloadImage"];
  };
  "/v1/children/images": {
    /** Returns the files of an image to a node or a cluster whose workloads need it */
    post: operations["downloadImageAsChild"];
  };
  "/v1/pool": {
    /**
     * Lists the free nodes that match a selector
     * @description With recursive=true, the free nodes of all clusters below are included. With `near`, the nearest come first.
     */
    get: operations["searchPool"];
  };
  "/v1/topologies/{name}/promote": {
    /** Replaces the old clusters with the clusters of the changed topology */
    post: operations["promoteTopology"];
  };
  "/v1/topologies/{name}/revert": {
    /** Dissolves the new clusters and keeps the old ones */
    post: operations["revertTopology"];
  };
  "/v1/topologies/{name}/orphan": {
    /** Deletes a topology, and keeps its clusters */
    post: operations["orphanTopology"];
  };
  "/v1/topologies/{name}/dissolve": {
    /** Deletes a topology and its clusters, even if their workloads cannot move elsewhere */
    post: operations["dissolveTopology"];
  };
  "/v1/operations": {
    /** Lists the changes of topologies, oldest first */
    get: operations["listOperations"];
  };
  "/v1/operations/{name}": {
    /** Returns a change of a topology with its steps */
    get: operations["getOperation"];
  };
  "/v1/formation": {
    /** Returns the cluster that the calling node belongs to */
    get: operations["getFormation"];
  };
  "/v1/formation/found": {
    /** Adds the cluster that the calling node has founded */
    post: operations["foundCluster"];
  };
  "/v1/formation/problem": {
    /** Reports why the calling node cannot join its cluster */
    post: operations["reportFormationProblem"];
  };
  "/v1/runs": {
    /**
     * Lists runs of tasks in alphabetical order
     * @description At most 1000. The next page begins after the last id: `?after=ID`. With newest=true, the newest runs come first. task: only the runs of this task.
     */
    get: operations["listRuns"];
    /**
     * Submits task runs atomically
     * @description The client chooses the ids. A run that already exists is not submitted again.
     */
    post: operations["submitRuns"];
  };
  "/v1/runs/{name}": {
    /**
     * Returns a run of a task
     * @description With waitMs, the response is sent when the run finishes or this time has passed.
     */
    get: operations["getRun"];
  };
  "/v1/runs/{name}/cancel": {
    /** Cancels a run and stops its processes */
    post: operations["cancelRun"];
  };
  "/v1/traces": {
    /**
     * Lists the latest traces, oldest first
     * @description Users see their own traces. The permission audit.read shows all.
     */
    get: operations["listTraces"];
  };
  "/v1/traces/{id}": {
    /** Returns a trace with its spans at this orchestrator and at the sites below it */
    get: operations["getTrace"];
  };
  "/v1/traces/{id}/spans": {
    /** Lists the spans of a trace, unordered. Parents use it to query their sites */
    get: operations["listSpans"];
  };
  "/v1/export-buffers": {
    /** Lists how many records wait for the collector, and how many were dropped */
    get: operations["listExportBuffers"];
  };
  "/v1/children/telemetry": {
    /** Passes records of the calling site on to the collector */
    post: operations["relayTelemetry"];
  };
  "/v1/upgrades/{name}": {
    /**
     * Passes one step of an upgrade to a node or a replica, and returns its report
     * @description Send the package as a blob first. Each step can be repeated.
     */
    post: operations["upgradeNode"];
  };
  "/v1/restarts/{name}": {
    /** Keeps the instances of a node or a cluster in place for 30 s, even if it is offline */
    put: operations["expectRestart"];
  };
  "/v1/replicas/upgrade": {
    /**
     * Accepts one step of an upgrade from a voter
     * @description With `for`, passes the step on to the replica with that name.
     */
    post: operations["upgradeReplica"];
  };
  "/v1/reboots/{name}": {
    /**
     * Passes one step of a reboot to a node, and returns its report
     * @description Read bootId with status, repeat announce until isSettled stays true and isLocked false, and send reboot.
     */
    post: operations["rebootNode"];
  };
  "/v1/pair": {
    /** Returns the current state of this site's pair */
    get: operations["getPair"];
    /**
     * Stops this site once to move its data into a mirror, or changes a pair's `offline`
     * @description Returns before the site stops. Poll getPair until `operation` is absent.
     */
    put: operations["pairSite"];
    /** Stops this site once to end its pair, and erases the standby */
    delete: operations["unpairPair"];
  };
  "/v1/pair/token": {
    /** Returns the token with which a box becomes the standby, in place of a dead one */
    post: operations["createPairToken"];
  };
  "/v1/pair/switch": {
    /** Stops this site, and starts it on the standby */
    post: operations["switchPair"];
  };
  "/v1/pair/discard": {
    /** Overwrites the standby's diverged copy */
    post: operations["discardPair"];
  };
  "/v1/pairs/{name}/takeover": {
    /** Lets the box of a pair that is waiting for a person take over, accepting a loss */
    post: operations["forceTakeover"];
  };
  "/v1/witness": {
    /** Tells a box of a pair, which sends its secret, whether it may continue alone */
    post: operations["askWitness"];
  };
  "/v1/children/pair": {
    /** Makes this orchestrator the witness of the pair at a site */
    put: operations["registerPair"];
  };
  "/v1/plan": {
    /**
     * Predicts what applying resources, or losing a node, would do at each site
     * @description Changes nothing, and needs the permissions to apply and to read the resources. With dryRun=true, replicas that lead on demand hold no election for it.
     */
    post: operations["plan"];
  };
  "/v1/rehearsal": {
    /** Computes a cluster's part of a plan. Its parent calls this */
    post: operations["rehearse"];
  };
  "/v1/install": {
    /** Returns the packages for new machines, and the hash of the install script */
    get: operations["getInstaller"];
  };
  "/v1/install/packages": {
    /**
     * Sets the package that new machines of one platform install
     * @description Send the package as a blob first.
     */
    post: operations["putInstallPackage"];
  };
  "/v1/install/script": {
    /** Returns the shell script that installs and joins a machine */
    get: operations["getInstallScript"];
  };
  "/v1/install/packages/{sha256}": {
    /** Returns a package, starting at an offset; needs a join token as the bearer token */
    get: operations["getInstallPackage"];
  };
  "/v1/backup": {
    /** Shows the settings of the orchestrator's backups, and whether they protect it */
    get: operations["getOrchestratorBackup"];
    /**
     * Sets the public recovery key and the schedule
     * @description Needs every permission.
     */
    put: operations["configureOrchestratorBackup"];
  };
  "/v1/backup/file": {
    /**
     * Streams a new backup, encrypted to the recovery key
     * @description Needs every permission.
     */
    post: operations["downloadOrchestratorBackup"];
  };
  "/v1/parent-backups": {
    /**
     * Stores a part of the parent's encrypted backup, or confirms that it is stored
     * @description Needs every permission.
     */
    post: operations["keepParentBackup"];
  };
  "/v1/backup/stored": {
    /** Lists the scheduled backups of this orchestrator or a site, oldest first */
    get: operations["listOrchestratorBackups"];
  };
  "/v1/backup/stored/file": {
    /**
     * Streams a scheduled backup, by default the latest
     * @description Needs every permission.
     */
    post: operations["fetchOrchestratorBackup"];
  };
  "/v1/restore": {
    /**
     * Lists what accepting a restore would change
     * @description Needs every permission.
     */
    get: operations["reviewRestore"];
  };
  "/v1/restore/held": {
    /** Lists the nodes and sites that are held after a restore */
    get: operations["listHeldMembers"];
  };
  "/v1/restore/accept": {
    /**
     * Accepts the differences of the review with this code, and releases its members
     * @description Needs every permission.
     */
    post: operations["acceptRestore"];
  };
  "/v1/restore/admit": {
    /**
     * Adds a machine that joined after the backup, as a held member
     * @description Needs every permission.
     */
    post: operations["admitUnknownMember"];
  };
  "/v1/volumes/{name}/jobs": {
    /** Waits a few seconds for a job to end, and returns its state */
    get: operations["getVolumeJob"];
    /**
     * Starts to snapshot, verify, restore or import an application's volumes
     * @description The name is an application, a service or a volume. The job runs on the node, and continues if the link fails. Changing files also needs instances.exec.
     */
    post: operations["startVolumeJob"];
  };
  "/v1/volumes/{name}/input": {
    /** Sends a chunk of the tar archive that a job imports */
    post: operations["feedVolumeJob"];
  };
  "/v1/volumes/{name}/snapshots": {
    /** Lists the snapshots of an application and their copies, newest first */
    get: operations["listSnapshots"];
  };
  "/v1/volumes/{name}/files": {
    /** Returns a listing or a tar archive of a path in a volume, compressed with gzip */
    get: operations["readVolumeFiles"];
  };
  "/v1/rollouts": {
    /** Lists the latest rollout of each application and single service */
    get: operations["listRollouts"];
  };
  "/v1/rollouts/{name}": {
    /** Shows the waves and sites of the rollout of an application or a service */
    get: operations["getRollout"];
  };
  "/v1/rollouts/{name}/pause": {
    /** Holds the version at all sites that have not activated it */
    post: operations["pauseRollout"];
  };
  "/v1/rollouts/{name}/resume": {
    /** Continues a paused or halted rollout, and accepts the known failures */
    post: operations["resumeRollout"];
  };
  "/v1/rollouts/{name}/promote": {
    /** Approves the next wave, ends the wait of the current one, or promotes a canary */
    post: operations["promoteRollout"];
  };
  "/v1/rollouts/{name}/skip": {
    /** Ends the current wave, even if some of its sites are still waiting */
    post: operations["skipRollout"];
  };
  "/v1/rollouts/{name}/abort": {
    /** Returns all sites to the last version that worked */
    post: operations["abortRollout"];
  };
  "/v1/rollouts/{name}/expedite": {
    /** Lets the released sites activate this version outside their maintenance windows */
    post: operations["expediteRollout"];
  };
  "/v1/rollouts/{name}/pin": {
    /** Keeps a site on a version, by default the one that it runs */
    post: operations["pinSite"];
  };
  "/v1/rollouts/{name}/unpin": {
    /** Lets a pinned site follow the rollout again */
    post: operations["unpinSite"];
  };
  "/v1/volume-moves": {
    /** Lists the running and recent moves of instances with data, oldest first */
    get: operations["listVolumeMoves"];
  };
  "/v1/instances/{id}/unlock": {
    /**
     * Lets an instance start with data that a lost orchestrator has locked
     * @description If the move had been completed, both copies are then in use.
     */
    post: operations["unlockInstance"];
  };
  "/v1/apply": {
    /**
     * Creates or updates multiple resources
     * @description If any resource is invalid or refused, none are applied. The details name the field, for example `resources[2].spec.replicas`. The body may also be one manifest or a deployment file of edgeIO or c12s, in JSON or in YAML. With dryRun=true nothing is applied. The response then contains each resource before and after the change, and the preview. A change that would stop a site, leave data behind or end backups is refused until the header Tendril-Accept names each field of that refusal, separated by commas.
     */
    post: operations["apply"];
  };
  "/v1/gitsources/{name}/webhook": {
    /**
     * Receives a push event, and polls the repository soon
     * @description Needs `X-Hub-Signature-256`, `X-Gitea-Signature` or `X-Gitlab-Token`. The contents of the event are ignored.
     */
    post: operations["notifyGitSource"];
  };
}
export type webhooks = Record<string, never>;
export interface components {
  schemas: {
    ServiceInput: {
      apiVersion: "tendril/v1";
      kind: "Service";
      metadata: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        namespace?: string;
        /** @default {} */
        labels?: {
          [key: string]: string;
        };
      };
      spec: components["schemas"]["ServiceSpecInput"] | {
        runtime?: unknown;
        variants: ({
          runtime: string;
          architecture?: string;
        } & {
          [key: string]: unknown;
        })[];
        replicas?: number | (("per-node" | "per-site") | "per-cluster");
        autoscale?: {
          /** @default 1 */
          min?: number;
          max: number;
          /** @description a percentage from 1% to 1000% */
          cpu?: number | string;
          connections?: number;
          /** @description a percentage from 0% to 50% */
          tolerance?: number | string;
          /** @description a duration such as 30s or 5m, at most 1h */
          upAfter?: number;
          /** @description a duration such as 30s or 5m, at most 1h */
          downAfter?: number;
        };
        /** @default {} */
        env?: {
          [key: string]: string;
        };
        configs?: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number | string;
          uid?: number;
          gid?: number;
        }[];
        secrets?: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
        }[];
        files?: {
          path: string;
          text: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number | string;
          uid?: number;
          gid?: number;
          readOnly?: boolean;
        }[];
        artifacts?: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          path: string;
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number | string;
          uid?: number;
          gid?: number;
        }[];
        /** @default [] */
        objects?: {
          keys: string;
          /** @default false */
          write?: boolean;
        }[];
        volumes?: components["schemas"]["Shared_e0c213d7"][];
        backup?: {
          schedule?: string;
          verify?: string;
          timeZone?: string;
          keep?: number;
          copyTo?: ("store" | "peer")[];
          beforeUpdate?: boolean;
          hostFolders?: boolean;
          restoreIfMissing?: {
            /** @description a duration such as 500ms, 10s, 5m or 1h */
            maxAge: number;
          };
          command?: string[];
          freeze?: boolean;
        } | "none";
        uses?: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          service: string;
          /** @default [] */
          names?: string[];
          /**
           * @default any
           * @enum {string}
           */
          choose?: "any" | "round-robin" | "nearest";
          near?: ("node" | "cluster") | "site" | number;
          scope?: "anywhere";
          port?: string;
          allPorts?: boolean;
        }[];
        sharedWith?: string[];
        /** @default [] */
        ports?: {
          /**
           * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
           * @default http
           */
          name?: string;
          containerPort?: number;
          hostPort?: number;
          hostAddress?: string;
          /**
           * @default tcp
           * @enum {string}
           */
          protocol?: "tcp" | "udp";
          reach?: "network" | "node" | "services";
        }[];
        /** @default [] */
        publish?: components["schemas"]["Shared_75624868"][];
        resources?: components["schemas"]["Shared_17cb8a5a"];
        placement?: components["schemas"]["Shared_bef13abb"];
        priority?: number;
        /** @default {} */
        disconnect?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          lostAfter?: number;
          /** @default true */
          replace?: boolean;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          stopOnNodeAfter?: number;
        };
        /** @default {} */
        update?: {
          /**
           * @default rolling
           * @enum {string}
           */
          strategy?: "rolling" | "recreate" | "canary";
          order?: "start-first" | "stop-first";
          /** @default 1 */
          maxParallel?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          provenAfter?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          deadline?: number;
          /** @default 5 */
          maxFailures?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          rollback?: "automatic" | "manual";
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxLock?: number;
        };
        rollout?: components["schemas"]["Shared_5e901a29"];
        /** @default {} */
        restart?: {
          /**
           * @default always
           * @enum {string}
           */
          policy?: "always" | "on-failure" | "never";
          maxAttempts?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          backoff?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxBackoff?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          resetAfter?: number;
        };
        dependsOn?: {
          service: string;
          /**
           * @default started
           * @enum {string}
           */
          condition?: "started" | "healthy" | "completed";
          required?: boolean;
          restart?: boolean;
        }[];
        health?: components["schemas"]["Shared_64ef3796"];
        selfOrganising?: {
          /** @default 1 */
          min?: number;
          max: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          latency?: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          idleAfter?: number;
          distance?: "measured";
          handover?: "close";
        };
        confined?: true;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopGrace?: number;
      };
    };
    ServiceSpecInput: {
      runtime: "process";
      command: string[];
      workingDir?: string;
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number | string;
        connections?: number;
        /** @description a percentage from 0% to 50% */
        tolerance?: number | string;
        /** @description a duration such as 30s or 5m, at most 1h */
        upAfter?: number;
        /** @description a duration such as 30s or 5m, at most 1h */
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_75624868"][];
      resources?: components["schemas"]["Shared_17cb8a5a"];
      placement?: components["schemas"]["Shared_bef13abb"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        provenAfter?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxLock?: number;
      };
      rollout?: components["schemas"]["Shared_5e901a29"];
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        backoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxBackoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_64ef3796"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
    } | {
      runtime: "python" | "javascript";
      script: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number | string;
        connections?: number;
        /** @description a percentage from 0% to 50% */
        tolerance?: number | string;
        /** @description a duration such as 30s or 5m, at most 1h */
        upAfter?: number;
        /** @description a duration such as 30s or 5m, at most 1h */
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_75624868"][];
      resources?: components["schemas"]["Shared_17cb8a5a"];
      placement?: components["schemas"]["Shared_bef13abb"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        provenAfter?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxLock?: number;
      };
      rollout?: components["schemas"]["Shared_5e901a29"];
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        backoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxBackoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_64ef3796"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
    } | {
      runtime: "container";
      image: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      imageLogin?: string;
      imagePullPolicy?: "always" | "if-missing" | "never";
      directPull?: boolean;
      imageDigest?: string;
      entrypoint?: string[];
      command?: string[];
      user?: string;
      workingDir?: string;
      /** @default [] */
      mounts?: {
        source: string;
        target: string;
        /** @default false */
        readOnly?: boolean;
        create?: boolean;
        cache?: boolean;
        propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
      }[];
      devices?: {
        source: string;
        target?: string;
        /** @default false */
        readOnly?: boolean;
      }[];
      tmpfs?: {
        path: string;
        /** @description an amount of memory such as 64Mi or 1G */
        size?: number;
        options?: string[];
      }[];
      capabilities?: {
        /** @default [] */
        add?: string[];
        /** @default [] */
        drop?: string[];
      };
      hostNetwork?: boolean;
      networks?: components["schemas"]["Shared_ad6fbec0"][];
      networkOf?: string;
      noNetwork?: boolean;
      hostname?: string;
      domainname?: string;
      /** @description an amount of memory such as 64Mi or 1G */
      shmSize?: number;
      init?: boolean;
      privileged?: boolean;
      readOnlyRoot?: boolean;
      dns?: string[];
      dnsSearch?: string[];
      dnsOptions?: string[];
      extraHosts?: {
        name: string;
        address: string;
      }[];
      securityOptions?: string[];
      sysctls?: {
        [key: string]: number | string;
      };
      ulimits?: {
        [key: string]: {
          soft: number;
          hard: number;
        };
      };
      groupAdd?: (number | string)[];
      stopSignal?: string;
      tty?: boolean;
      stdinOpen?: boolean;
      pid?: "host";
      ipc?: "host" | "private" | "shareable" | "none";
      uts?: "host";
      usernsMode?: "host";
      cgroupns?: "host" | "private";
      engineRuntime?: string;
      deviceCgroupRules?: string[];
      containerLabels?: {
        [key: string]: string;
      };
      oomScoreAdjust?: number;
      macAddress?: string;
      plainEnvironment?: boolean;
      allowPrivilegeEscalation?: boolean;
      allowRawSockets?: boolean;
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number | string;
        connections?: number;
        /** @description a percentage from 0% to 50% */
        tolerance?: number | string;
        /** @description a duration such as 30s or 5m, at most 1h */
        upAfter?: number;
        /** @description a duration such as 30s or 5m, at most 1h */
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_75624868"][];
      resources?: components["schemas"]["Shared_17cb8a5a"];
      placement?: components["schemas"]["Shared_bef13abb"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        provenAfter?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxLock?: number;
      };
      rollout?: components["schemas"]["Shared_5e901a29"];
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        backoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxBackoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_64ef3796"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
    } | {
      runtime: "vm";
      kernel?: string;
      initrd?: string;
      disk?: string;
      commandLine?: string;
      noNetwork?: boolean;
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number | string;
        connections?: number;
        /** @description a percentage from 0% to 50% */
        tolerance?: number | string;
        /** @description a duration such as 30s or 5m, at most 1h */
        upAfter?: number;
        /** @description a duration such as 30s or 5m, at most 1h */
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_75624868"][];
      resources?: components["schemas"]["Shared_17cb8a5a"];
      placement?: components["schemas"]["Shared_bef13abb"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        provenAfter?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxLock?: number;
      };
      rollout?: components["schemas"]["Shared_5e901a29"];
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        backoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxBackoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_64ef3796"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
    } | {
      runtime: "wasm";
      module: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number | string;
        connections?: number;
        /** @description a percentage from 0% to 50% */
        tolerance?: number | string;
        /** @description a duration such as 30s or 5m, at most 1h */
        upAfter?: number;
        /** @description a duration such as 30s or 5m, at most 1h */
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_75624868"][];
      resources?: components["schemas"]["Shared_17cb8a5a"];
      placement?: components["schemas"]["Shared_bef13abb"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        provenAfter?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxLock?: number;
      };
      rollout?: components["schemas"]["Shared_5e901a29"];
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        backoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        maxBackoff?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_64ef3796"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
    };
    JoinRequestInput: {
      token: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      name: string;
      kind: "node" | "cluster";
      csrPem: string;
      nowMs: number;
    };
    ReplicaJoinRequestInput: {
      token: string;
      id: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      name: string;
      url: string;
      role: "voter" | "learner";
      works: boolean;
      protocol?: number;
      serverNames: string[];
      csrPem: string;
      nowMs: number;
    };
    RenewRequestInput: {
      csrPem: string;
      succession?: string;
    };
    ServiceSpec: {
      runtime: "process";
      command: string[];
      workingDir?: string;
      user?: string;
      isolation?: "none";
      /** @default 1 */
      replicas: number | ("per-node" | "per-site");
      autoscale?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number;
        connections?: number;
        /**
         * @description a percentage from 0% to 50%
         * @default 10
         */
        tolerance: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 30000
         */
        upAfter: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 300000
         */
        downAfter: number;
      };
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      volumes: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_920d53dd"][];
      resources: components["schemas"]["Shared_eeb06d17"];
      placement: components["schemas"]["Shared_b32d11e4"];
      priority?: number;
      disconnect: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      update: components["schemas"]["Shared_2c8d789b"];
      rollout?: components["schemas"]["Shared_d67cbd55"];
      restart: {
        /**
         * @default always
         * @enum {string}
         */
        policy: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        backoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 60000
         */
        maxBackoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 30000
         */
        resetAfter: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health: components["schemas"]["Shared_a7bf5a36"];
      selfOrganising?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 600000
         */
        idleAfter: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
    } | {
      runtime: "python" | "javascript";
      script: string;
      /** @default [] */
      args: string[];
      user?: string;
      isolation?: "none";
      /** @default 1 */
      replicas: number | ("per-node" | "per-site");
      autoscale?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number;
        connections?: number;
        /**
         * @description a percentage from 0% to 50%
         * @default 10
         */
        tolerance: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 30000
         */
        upAfter: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 300000
         */
        downAfter: number;
      };
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      volumes: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_920d53dd"][];
      resources: components["schemas"]["Shared_eeb06d17"];
      placement: components["schemas"]["Shared_b32d11e4"];
      priority?: number;
      disconnect: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      update: components["schemas"]["Shared_2c8d789b"];
      rollout?: components["schemas"]["Shared_d67cbd55"];
      restart: {
        /**
         * @default always
         * @enum {string}
         */
        policy: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        backoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 60000
         */
        maxBackoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 30000
         */
        resetAfter: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health: components["schemas"]["Shared_a7bf5a36"];
      selfOrganising?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 600000
         */
        idleAfter: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
    } | {
      runtime: "container";
      image: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      imageLogin?: string;
      imagePullPolicy?: "always" | "if-missing" | "never";
      directPull?: boolean;
      imageDigest?: string;
      entrypoint?: string[];
      command?: string[];
      user?: string;
      workingDir?: string;
      /** @default [] */
      mounts: {
        source: string;
        target: string;
        /** @default false */
        readOnly: boolean;
        create?: boolean;
        cache?: boolean;
        propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
      }[];
      devices?: {
        source: string;
        target?: string;
        /** @default false */
        readOnly: boolean;
      }[];
      tmpfs?: {
        path: string;
        /** @description an amount of memory such as 64Mi or 1G */
        size?: number;
        options?: string[];
      }[];
      capabilities?: {
        /** @default [] */
        add: string[];
        /** @default [] */
        drop: string[];
      };
      hostNetwork?: boolean;
      networks?: components["schemas"]["Shared_ad6fbec0"][];
      networkOf?: string;
      noNetwork?: boolean;
      hostname?: string;
      domainname?: string;
      /** @description an amount of memory such as 64Mi or 1G */
      shmSize?: number;
      init?: boolean;
      privileged?: boolean;
      readOnlyRoot?: boolean;
      dns?: string[];
      dnsSearch?: string[];
      dnsOptions?: string[];
      extraHosts?: {
        name: string;
        address: string;
      }[];
      securityOptions?: string[];
      sysctls?: {
        [key: string]: number | string;
      };
      ulimits?: {
        [key: string]: {
          soft: number;
          hard: number;
        };
      };
      groupAdd?: (number | string)[];
      stopSignal?: string;
      tty?: boolean;
      stdinOpen?: boolean;
      pid?: "host";
      ipc?: "host" | "private" | "shareable" | "none";
      uts?: "host";
      usernsMode?: "host";
      cgroupns?: "host" | "private";
      engineRuntime?: string;
      deviceCgroupRules?: string[];
      containerLabels?: {
        [key: string]: string;
      };
      oomScoreAdjust?: number;
      macAddress?: string;
      plainEnvironment?: boolean;
      allowPrivilegeEscalation?: boolean;
      allowRawSockets?: boolean;
      /** @default 1 */
      replicas: number | ("per-node" | "per-site");
      autoscale?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number;
        connections?: number;
        /**
         * @description a percentage from 0% to 50%
         * @default 10
         */
        tolerance: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 30000
         */
        upAfter: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 300000
         */
        downAfter: number;
      };
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      volumes: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_920d53dd"][];
      resources: components["schemas"]["Shared_eeb06d17"];
      placement: components["schemas"]["Shared_b32d11e4"];
      priority?: number;
      disconnect: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      update: components["schemas"]["Shared_2c8d789b"];
      rollout?: components["schemas"]["Shared_d67cbd55"];
      restart: {
        /**
         * @default always
         * @enum {string}
         */
        policy: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        backoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 60000
         */
        maxBackoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 30000
         */
        resetAfter: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health: components["schemas"]["Shared_a7bf5a36"];
      selfOrganising?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 600000
         */
        idleAfter: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
    } | {
      runtime: "vm";
      kernel?: string;
      initrd?: string;
      disk?: string;
      commandLine?: string;
      noNetwork?: boolean;
      user?: string;
      isolation?: "none";
      /** @default 1 */
      replicas: number | ("per-node" | "per-site");
      autoscale?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number;
        connections?: number;
        /**
         * @description a percentage from 0% to 50%
         * @default 10
         */
        tolerance: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 30000
         */
        upAfter: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 300000
         */
        downAfter: number;
      };
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      volumes: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_920d53dd"][];
      resources: components["schemas"]["Shared_eeb06d17"];
      placement: components["schemas"]["Shared_b32d11e4"];
      priority?: number;
      disconnect: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      update: components["schemas"]["Shared_2c8d789b"];
      rollout?: components["schemas"]["Shared_d67cbd55"];
      restart: {
        /**
         * @default always
         * @enum {string}
         */
        policy: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        backoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 60000
         */
        maxBackoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 30000
         */
        resetAfter: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health: components["schemas"]["Shared_a7bf5a36"];
      selfOrganising?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 600000
         */
        idleAfter: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
    } | {
      runtime: "wasm";
      module: string;
      /** @default [] */
      args: string[];
      user?: string;
      isolation?: "none";
      /** @default 1 */
      replicas: number | ("per-node" | "per-site");
      autoscale?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a percentage from 1% to 1000% */
        cpu?: number;
        connections?: number;
        /**
         * @description a percentage from 0% to 50%
         * @default 10
         */
        tolerance: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 30000
         */
        upAfter: number;
        /**
         * @description a duration such as 30s or 5m, at most 1h
         * @default 300000
         */
        downAfter: number;
      };
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      volumes: components["schemas"]["Shared_e0c213d7"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_920d53dd"][];
      resources: components["schemas"]["Shared_eeb06d17"];
      placement: components["schemas"]["Shared_b32d11e4"];
      priority?: number;
      disconnect: {
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        lostAfter?: number;
        /** @default true */
        replace: boolean;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        stopOnNodeAfter?: number;
      };
      update: components["schemas"]["Shared_2c8d789b"];
      rollout?: components["schemas"]["Shared_d67cbd55"];
      restart: {
        /**
         * @default always
         * @enum {string}
         */
        policy: "always" | "on-failure" | "never";
        maxAttempts?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        backoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 60000
         */
        maxBackoff: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 30000
         */
        resetAfter: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health: components["schemas"]["Shared_a7bf5a36"];
      selfOrganising?: {
        /** @default 1 */
        min: number;
        max: number;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        latency?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 600000
         */
        idleAfter: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
    };
    ServiceView: {
      name: string;
      labels: {
        [key: string]: string;
      };
      owner: "user" | "parent";
      level?: number;
      application?: string;
      generation: number;
      revisedAtMs?: number;
      phase: "REQUESTED" | "STARTING" | "SCALING" | "MIGRATING" | "UPDATING" | "RUNNING" | "COMPLETED" | "DEGRADED" | "FAILED" | "STOPPING" | "STOPPED" | "TERMINATED";
      reason: string;
      wanted: number;
      running: number;
      createdAtMs: number;
      updatedAtMs: number;
      spec: components["schemas"]["ServiceSpec"] | {
        runtime?: null;
        variants: ({
          runtime: string;
          architecture?: string;
        } & {
          [key: string]: unknown;
        })[];
        /** @default 1 */
        replicas: number | ("per-node" | "per-site");
        autoscale?: {
          /** @default 1 */
          min: number;
          max: number;
          /** @description a percentage from 1% to 1000% */
          cpu?: number;
          connections?: number;
          /**
           * @description a percentage from 0% to 50%
           * @default 10
           */
          tolerance: number;
          /**
           * @description a duration such as 30s or 5m, at most 1h
           * @default 30000
           */
          upAfter: number;
          /**
           * @description a duration such as 30s or 5m, at most 1h
           * @default 300000
           */
          downAfter: number;
        };
        /** @default {} */
        env: {
          [key: string]: string;
        };
        /** @default [] */
        configs: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number;
          uid?: number;
          gid?: number;
        }[];
        /** @default [] */
        secrets: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
        }[];
        /** @default [] */
        files: {
          path: string;
          text: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange: "restart" | "signal" | "none";
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number;
          uid?: number;
          gid?: number;
          readOnly?: boolean;
        }[];
        /** @default [] */
        artifacts: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          path: string;
          /** @description an octal mode in quotes, such as "0644" */
          mode?: number;
          uid?: number;
          gid?: number;
        }[];
        /** @default [] */
        objects: {
          keys: string;
          /** @default false */
          write: boolean;
        }[];
        /** @default [] */
        volumes: components["schemas"]["Shared_e0c213d7"][];
        backup?: {
          schedule?: string;
          verify?: string;
          timeZone?: string;
          keep?: number;
          copyTo?: ("store" | "peer")[];
          beforeUpdate?: boolean;
          hostFolders?: boolean;
          restoreIfMissing?: {
            /** @description a duration such as 500ms, 10s, 5m or 1h */
            maxAge: number;
          };
          command?: string[];
          freeze?: boolean;
        } | "none";
        /** @default [] */
        uses: {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          service: string;
          /** @default [] */
          names: string[];
          /**
           * @default any
           * @enum {string}
           */
          choose: "any" | "round-robin" | "nearest";
          near?: ("node" | "cluster") | number;
          scope?: "anywhere";
          port?: string;
          allPorts?: boolean;
        }[];
        sharedWith?: string[];
        /** @default [] */
        ports: {
          /**
           * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
           * @default http
           */
          name: string;
          containerPort?: number;
          hostPort?: number;
          hostAddress?: string;
          /**
           * @default tcp
           * @enum {string}
           */
          protocol: "tcp" | "udp";
          reach?: "network" | "node" | "services";
        }[];
        /** @default [] */
        publish: components["schemas"]["Shared_920d53dd"][];
        resources: components["schemas"]["Shared_eeb06d17"];
        placement: components["schemas"]["Shared_b32d11e4"];
        priority?: number;
        disconnect: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          lostAfter?: number;
          /** @default true */
          replace: boolean;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          stopOnNodeAfter?: number;
        };
        update: components["schemas"]["Shared_2c8d789b"];
        rollout?: components["schemas"]["Shared_d67cbd55"];
        restart: {
          /**
           * @default always
           * @enum {string}
           */
          policy: "always" | "on-failure" | "never";
          maxAttempts?: number;
          /**
           * @description a duration such as 500ms, 10s, 5m or 1h
           * @default 1000
           */
          backoff: number;
          /**
           * @description a duration such as 500ms, 10s, 5m or 1h
           * @default 60000
           */
          maxBackoff: number;
          /**
           * @description a duration such as 500ms, 10s, 5m or 1h
           * @default 30000
           */
          resetAfter: number;
        };
        dependsOn?: {
          service: string;
          /**
           * @default started
           * @enum {string}
           */
          condition: "started" | "healthy" | "completed";
          required?: boolean;
          restart?: boolean;
        }[];
        health: components["schemas"]["Shared_a7bf5a36"];
        selfOrganising?: {
          /** @default 1 */
          min: number;
          max: number;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          latency?: number;
          /**
           * @description a duration such as 500ms, 10s, 5m or 1h
           * @default 600000
           */
          idleAfter: number;
          distance?: "measured";
          handover?: "close";
        };
        confined?: true;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 10000
         */
        stopGrace: number;
      };
      failedUpdate: {
        generation: number;
        reason: string;
      } | null;
      stoppedSites?: string[];
      stop?: string;
      silence?: string;
      awaits?: string;
      isCanaryReady: boolean;
      isDeleted?: boolean;
      hasGivenUp?: boolean;
      halted?: string;
      rollbackTo?: number;
      isHeld?: boolean;
      skipped?: {
        count: number;
        reasons: string[];
      };
      scaling?: {
        site: string;
        count: number;
        state: "steady" | "rising" | "falling" | "oscillating" | "at-max" | "no-capacity" | "updating" | "unmeasured" | "has-data" | "stopped";
        lastChange?: {
          from: number;
          to: number;
          atMs: number;
          reason: string;
          reversals: number;
        };
        isOffline?: true;
        load?: {
          cpu?: number;
          connections?: number;
        };
      }[];
      openPorts?: {
        at: "" | string;
        address: string;
        port: number;
        host?: string;
        path?: string;
      }[];
    };
    InstanceView: {
      id: string;
      service: string;
      assignment?: string;
      generation: number;
      state: "REQUESTED" | "SCHEDULED_CLUSTER" | "SCHEDULED_NODE" | "REFUSED" | "STARTING" | "RUNNING" | "COMPLETED" | "FAILED" | "STOPPED" | "LOST" | "MIGRATING" | "SCALING" | "STOPPING" | "TERMINATED";
      reason: string;
      child: string | null;
      node: string;
      awaitedChild?: string;
      copies?: number;
      isBound?: boolean;
      variant?: string;
      ready: boolean;
      endpoints: {
        name: string;
        address: string;
        port: number;
      }[];
      restarts: number;
      exitCode: number | null;
      lastFailure?: {
        reason: string;
        atMs: number;
      };
      createdAtMs: number;
      sinceMs: number;
      replaces: string | null;
      migration?: {
        id: string;
        phase: "waiting" | "disk" | "memory" | "paused" | "left" | "receiving" | "received" | "resumed" | "failed";
        remainingBytes?: number;
        totalBytes?: number;
        pauseMs?: number;
        problem?: string;
      };
      refusals: {
        child: string;
        kind: string;
        cause?: string;
        detail: string;
      }[];
    };
    ChosenInstance: {
      instance: string;
      address: string;
      port: number;
      why: string;
    };
    ServiceDirectory: {
      service: string;
      destinations: {
        instance: string;
        address: string;
        port: number;
        ports?: {
          name: string;
          protocol: "tcp" | "udp";
          port: number;
        }[];
        position?: {
          latitude: number;
          longitude: number;
        };
      }[];
      published?: {
        instance: string;
        address: string;
        port: number;
        ports?: {
          name: string;
          protocol: "tcp" | "udp";
          port: number;
        }[];
        position?: {
          latitude: number;
          longitude: number;
        };
      }[];
      moves: {
        network: string;
        destination: number;
      }[];
      measured: {
        network: string;
        destination: number;
        latencyMs: number;
      }[];
      startsOnDemand: boolean;
      staysInSite?: true;
      isIncomplete?: true;
    };
    ChildView: {
      name: string;
      kind: "node" | "cluster";
      state: "ready" | "cordoned" | "draining" | "silent" | "lost" | "expected" | "free" | "reserved" | "used";
      software: string;
      registeredAtMs: number;
      lastHeardMs: number | null;
      reportIntervalMs?: number;
      heartbeatMs?: number;
      link?: "standard" | "metered";
      downloadRate?: number;
      monthlyBudget?: number;
      traffic?: {
        sinceMs: number;
        bytes: {
          [key: string]: number;
        };
      };
      lostAfterMs?: number;
      instances: number;
      summary: {
        nodes: number;
        total: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
        free: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
        taskRoom?: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
        load: number;
        groups: components["schemas"]["Shared_4bfeef56"][];
        roundTripMs?: number;
        devices?: {
          kind: string;
          path: string;
          model: string;
          user?: string;
        }[];
        nodeNames: string[];
        namesComplete: boolean;
        conditions?: {
          type: string;
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          node: string;
          detail: string;
        }[];
        firewallRestoredAtMs?: number;
        isIncomplete?: true;
        unavailable?: {
          groups: components["schemas"]["Shared_4bfeef56"][];
          nodeNames: string[];
          namesComplete: boolean;
          hasUnknown?: true;
        };
      } | null;
      pendingLabels?: string[];
      use?: {
        cpu: number;
        memory: number;
        disk: number;
        load?: number;
      };
    };
    CustomResource: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      generation: number;
      observedGeneration: number | null;
      status: {
        [key: string]: unknown;
      } | null;
      spec: {
        [key: string]: unknown;
      };
    };
    EventView: {
      sequence: number;
      atMs: number;
      level: "info" | "warning";
      subject: string;
      message: string;
    };
    NodeUsage: {
      name: string;
      lastReadingMs: number | null;
      retentionMs: number;
      use: {
        cpu: {
          lastHour: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          all: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          readings: (number | null)[];
        };
        memory: {
          lastHour: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          all: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          readings: (number | null)[];
        };
        disk: {
          lastHour: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          all: {
            mean: number;
            p95: number;
            max: number;
          } | null;
          readings: (number | null)[];
        };
      } | null;
    };
    TokenView: {
      id: string;
      role: "worker" | "free" | "cluster" | "enrol" | "voter" | "learner" | "admin" | "viewer" | "user";
      user?: string;
      name?: string;
      issuer?: {
        token?: string;
        users: string[];
      } | null;
      lastUses?: {
        address: string;
        atMs: number;
      }[];
      createdAtMs: number;
      expiresAtMs: number | null;
      usesLeft: number | null;
    };
    DecisionRecord: {
      number: number;
      atMs: number;
      cause: "create" | "replace" | "migrate" | "update" | "refused" | "latency" | "overload" | "demand";
      service: string;
      instance: string;
      replaces: string | null;
      request: string | null;
      seen: {
        policy: "first-fit" | "least-loaded" | "best-fit" | "spread" | "nearest";
        candidates: {
          name: string;
          score: number;
          load: number;
          cpuMilli: number;
          memoryBytes: number;
        }[];
        others: number;
        rejected: {
          [key: string]: number;
        };
        module?: {
          effect: "ranked" | "narrowed" | "failed";
          scores: number[];
          excluded: number;
        };
      } | null;
      choice: string;
      term: number;
      leader: string;
      votes: {
        voter: string;
        load: number;
      }[];
      before: string;
      hash: string;
    };
    ChainVerdict: {
      ok: boolean;
      records: number;
      anchor: {
        number: number;
        hash: string;
      };
      tip: {
        number: number;
        hash: string;
      };
      problem: {
        number: number;
        what: string;
      } | null;
    };
    Status: {
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      name: string;
      level: "root" | "cluster";
      epoch: string;
      software: string;
      startedAtMs: number;
      parent: {
        url: string;
        connected: boolean;
        sinceMs: number;
        problem: string;
      } | null;
      nodes: {
        known: number;
        connected: number;
      };
      clusters: {
        known: number;
        connected: number;
      };
      services: number;
      instances: {
        wanted: number;
        running: number;
        waiting: number;
      };
      notices?: {
        service: string;
        text: string;
      }[];
      log: {
        index: number;
        snapshotIndex: number;
      };
      group: components["schemas"]["GroupView"] | null;
    };
    Health: {
      status: "ok";
    };
    Outcome: {
      effect: "created" | "changed" | "unchanged" | "deleted";
      name: string;
    };
    ApplyResult: {
      kind: string;
      name: string;
      effect: "created" | "changed" | "unchanged" | "refused";
      error?: components["schemas"]["Shared_d21f7edc"];
      before?: {
        labels: {
          [key: string]: string;
        };
        spec: unknown;
      } | null;
      after?: {
        labels: {
          [key: string]: string;
        };
        spec: unknown;
      };
      replaces?: string[];
      rewrites?: string[];
      signals?: string[];
      application?: {
        version: number;
        createdAtMs: number;
      };
      members?: {
        kind: string;
        name: string;
        effect: "added" | "changed" | "removed";
      }[];
      warning?: string;
    };
    CreatedToken: {
      id: string;
      token: string;
      expiresAtMs: number | null;
    };
    NodeList: {
      items: components["schemas"]["ChildView"][];
      next?: string;
      unanswered: {
        cluster: string;
        reason: string;
      }[];
    };
    FreeNode: {
      name: string;
      labels: {
        [key: string]: string;
      };
      distanceKm: number | null;
    };
    PoolAnswer: {
      items: components["schemas"]["FreeNode"][];
      nearest: {
        name: string;
        labels: {
          [key: string]: string;
        };
        distanceKm: number | null;
        lacks: string[];
      } | null;
      unanswered: {
        cluster: string;
        reason: string;
      }[];
    };
    Error: {
      error: components["schemas"]["Shared_d21f7edc"];
    };
    CaResponse: {
      caPem: string;
      formerCas?: {
        caPem: string;
        crossPem: string;
      }[];
      nowMs: number;
      endorsements?: {
        parentCaPem: string;
        formerParentCas?: {
          caPem: string;
          crossPem: string;
        }[];
        certificatePem: string;
        signature: string;
      }[];
    };
    JoinResponse: {
      certificatePem: string;
      caPem: string;
      orchestratorName: string;
      broker?: string;
      isFree?: boolean;
    };
    GroupView: {
      leadership: "standing" | "on-demand";
      term: number;
      leader: string | null;
      paused: boolean;
      quorum: boolean;
      commit: number;
      replicas: {
        id: string;
        name: string;
        url: string;
        role: ("voter" | "learner") | null;
        wanted: ("voter" | "learner") | null;
        leads: boolean;
        self: boolean;
        connected: boolean | null;
        relays?: string[];
        behind: number | null;
      }[];
    };
    ReplicaJoinResponse: {
      certificatePem: string;
      nodeCertificatePem: string;
      orchestratorName: string;
      broker?: string;
      leadership: "standing" | "on-demand";
      protocol?: number;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      log?: string;
      group: {
        id: string;
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        url: string;
        role: "voter" | "learner";
      }[];
    };
    IssuedCertificates: {
      certificatePem: string;
      nodeCertificatePem: string;
    };
    Sealed: {
      from: string;
      nonce: string;
      tag: string;
      content: string;
    };
    RenewResponse: {
      certificatePem: string;
      caPem: string;
      formerCas?: {
        caPem: string;
        crossPem: string;
      }[];
    };
    Shared_30c358c8: {
      mounts?: {
        path: string;
        readOnly?: boolean;
      }[];
      devices?: string[];
      capabilities?: string[];
      users?: string[];
      ports?: number[];
      externalNetworks?: string[];
      networkDrivers?: string[];
      subnets?: string[];
      hostNetwork?: boolean;
      unisolated?: boolean;
      actions?: boolean;
      deviceCgroupRules?: string[];
      macAddresses?: string[];
      privileged?: boolean;
      directPull?: boolean;
      securityOptions?: string[];
      engineRuntimes?: string[];
      hostNamespaces?: ("pid" | "ipc" | "uts" | "user" | "cgroup")[];
      sysctls?: string[];
      ulimits?: string[];
      priority?: boolean;
    };
    Shared_cc7f6ffa: {
      quota?: {
        /** @description an amount of CPU such as 4 or 500m */
        cpu?: number;
        /** @description an amount such as 512Mi or 8Gi */
        memory?: number;
        /** @description an amount such as 512Mi or 8Gi */
        disk?: number;
        instances?: number;
        tasks?: number;
        nodes?: number;
        kinds?: {
          [key: string]: number;
        };
      };
      rateLimit?: {
        requestsPerSecond: number;
        burst?: number;
      };
      maxPriority?: number;
      allow?: components["schemas"]["Shared_30c358c8"];
      require?: {
        runtimes?: ("container" | "javascript" | "process" | "python" | "vm" | "wasm")[];
        nodeLabels?: {
          [key: string]: string;
        };
        imageKeys?: string[];
      };
    };
    Shared_cd643336: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      services: number;
      use: {
        [key: string]: number;
      };
      kindUse?: {
        [key: string]: number;
      };
      spec: components["schemas"]["Shared_cc7f6ffa"];
    };
    Shared_12891d77: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      spec: {
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        role: string;
        /** @default [] */
        users: string[];
        /** @default [] */
        groups: string[];
        /** @default [] */
        namespaces: string[];
        /** @default [] */
        clusters: string[];
      };
    };
    Shared_51c01c99: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      usedBy: string[];
      progress?: {
        ready: number;
        lacking: number;
        examples: {
          node: string;
          reason: string;
        }[];
      };
      spec: {
        nodes?: {
          select: string;
        };
        data: {
          [key: string]: string;
        };
      };
    };
    Shared_5bf7c482: {
      apiVersion: "tendril/v1";
      kind: "Config";
      metadata: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        namespace?: string;
        /** @default {} */
        labels?: {
          [key: string]: string;
        };
      };
      spec: {
        nodes?: {
          select: string;
        };
        data: {
          [key: string]: string;
        };
      };
    };
    Shared_8ac5ce59: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      usedBy: string[];
      progress?: {
        ready: number;
        lacking: number;
        examples: {
          node: string;
          reason: string;
        }[];
      };
      spec: {
        nodes?: {
          select: string;
        };
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        provides?: string;
        site?: string;
        sites?: string;
        data: {
          [key: string]: null;
        };
      };
    };
    Shared_7cb0ff40: {
      apiVersion: "tendril/v1";
      kind: "Secret";
      metadata: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        namespace?: string;
        /** @default {} */
        labels?: {
          [key: string]: string;
        };
      };
      spec: {
        nodes?: {
          select: string;
        };
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        provides?: string;
        site?: string;
        sites?: string;
        data: {
          [key: string]: string;
        };
      };
    };
    Shared_f29dd439: {
      region?: string;
      timeZone?: string;
      maintenanceWindows?: {
        days?: ("mon" | "tue" | "wed" | "thu" | "fri" | "sat" | "sun")[];
        from: string;
        to: string;
      }[];
      position?: {
        latitude: number;
        longitude: number;
      };
      values?: {
        [key: string]: string;
      };
      enrol?: {
        serial: string;
        until: string;
      };
      link?: "standard" | "metered";
      downloadRate?: number;
      monthlyBudget?: number;
    };
    Shared_68dabb25: {
      name: string;
      labels: {
        [key: string]: string;
      };
      pendingLabels?: string[];
      isDeclared: boolean;
      createdAtMs: number;
      updatedAtMs: number;
      spec: components["schemas"]["Shared_f29dd439"];
      state: "online" | "offline" | "never-connected";
      health: "healthy" | "updating" | "degraded" | "failed" | "idle" | "unknown";
      reason: string;
      lastContactMs: number | null;
      offlineSinceMs: number | null;
      software: string;
      counts: {
        nodes: number;
        onlineNodes: number;
        services: number;
        readyServices: number;
      };
      nodes: {
        name: string;
        state: string;
        condition?: string;
      }[];
      services: {
        name: string;
        declaredAt: "site" | "region" | "here" | "above";
        version: number | null;
        state: string;
        ready: number;
        wanted: number;
        reason: string;
        hold?: {
          cause: "release" | "parent" | "clock" | "window" | "lock";
          isStaged: boolean;
          untilMs?: number;
          reason: string;
        };
      }[];
      pair?: {
        state: "mirrored" | "resyncing" | "alone" | "diverged";
        sinceMs: number;
        active: string;
        standby: string | null;
        takeover: "parent" | "router" | "manual";
        problem: string;
      };
      /** @default [] */
      releases: {
        kind: "Application" | "Service";
        name: string;
        state: "present" | "pinned" | "rolled-back" | "starting" | "blocked" | "unknown";
        wanted: number;
        running: number | null;
        reason?: string;
        lastBackupMs?: number | null;
      }[];
      pins?: {
        kind: string;
        name: string;
        version: number;
      }[];
      commits?: {
        name: string;
        commit: {
          id: string;
          author: string;
          subject: string;
        };
      }[];
      skippedServices?: {
        name: string;
        reason: string;
      }[];
      inputs?: {
        values: {
          name: string;
          source: string;
          sites: string;
          value: string;
        }[];
        secrets: {
          name: string;
          source: string;
          sites: string;
        }[];
      };
      isSerialUsed?: boolean;
      exposure?: {
        secrets: {
          name: string;
          level: number;
        }[];
        isComplete: boolean;
        revokedTokens: string[];
        disarmedTokens?: string[];
        joinedAlike?: string[];
        membersBelow?: string[];
        hosts?: string[];
      };
      failedTasks: {
        name: string;
        run: string;
        reason: string;
        atMs: number;
      }[];
    };
    Shared_193ba5d2: {
      /**
       * @default fifo
       * @enum {string}
       */
      order: "fifo" | "shortest" | "priority";
      operations: {
        /** @default 5 */
        maxWorkers: number;
        /** @default 5 */
        capacity: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 1000
         */
        fillInterval: number;
        retry: {
          /**
           * @default exponential
           * @enum {string}
           */
          delay: "linear" | "exponential";
          /**
           * @description a duration such as 500ms, 10s, 5m or 1h
           * @default 5000
           */
          first: number;
          /** @default 0 */
          limit: number;
        };
      };
    };
    Shared_f13a0763: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      waiting: number;
      spec: components["schemas"]["Shared_193ba5d2"];
    };
    Shared_3ec758f4: {
      total: {
        cpuMilli: number;
        memoryBytes: number;
        diskBytes: number;
        devices?: {
          [key: string]: number;
        };
      };
      free: {
        cpuMilli: number;
        memoryBytes: number;
        diskBytes: number;
        devices?: {
          [key: string]: number;
        };
      };
      load: number;
    };
    Shared_e90ff69f: {
      /** @default {} */
      nodes: {
        [key: string]: {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name?: string;
          labels?: {
            [key: string]: string;
          };
        };
      };
      select?: string;
      count?: number;
      /** @default {} */
      labels: {
        [key: string]: string;
      };
      voters?: number;
      /**
       * @default standing
       * @enum {string}
       */
      leadership: "standing" | "on-demand";
      /** @description a duration such as 24h, at most 30d */
      retention?: number;
    };
    Shared_b58e441c: {
      [key: string]: components["schemas"]["Shared_e90ff69f"];
    };
    Shared_9f25af0e: {
      [key: string]: components["schemas"]["Shared_b58e441c"];
    };
    Shared_fd85b0d8: {
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      dedicated?: boolean;
      strategy: {
        /**
         * @default rolling
         * @enum {string}
         */
        type: "rolling" | "recreate" | "canary";
        share?: number;
      };
      regions: components["schemas"]["Shared_9f25af0e"];
    };
    Shared_7ec1a166: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      phase: "FORMING" | "READY" | "CANARY" | "FAILED" | "ORPHANED" | "ENDING";
      reason: string;
      operation: string;
      clusters: {
        region: string;
        cluster: string;
        name: string;
        state: "reserved" | "forming" | "ready" | "ending";
        nodes: {
          node: string;
          name: string;
          isVoter: boolean;
          problem: string;
        }[];
      }[];
      usage?: components["schemas"]["Shared_3ec758f4"];
      spec: components["schemas"]["Shared_fd85b0d8"];
    };
    Shared_ac59260b: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      count: number | null;
      load: {
        cpu: number;
        memory: number;
      } | null;
      reason: string;
      lastChange: {
        operation: string;
        state: "PENDING" | "IN_PROGRESS" | "CREATED" | "FAILED";
        atMs: number;
        message: string;
      } | null;
      spec: {
        unit: "nodes" | "clusters" | "regions";
        cluster?: string;
        region?: string;
        min: number;
        max: number;
        up: {
          cpu: string;
          memory: string;
          for: string;
        };
        down: {
          cpu: string;
          memory: string;
          for: string;
        };
        step: number;
        prefer?: string;
      };
    };
    Shared_868ab2c3: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      firing: {
        name: string;
        sinceMs: number;
        value: number | null;
      }[];
      undelivered: number;
      spec: {
        select?: string;
        metric: "cpu" | "memory" | "disk" | "silent" | "health";
        above?: string;
        for?: string;
        webhook?: string;
        format?: "json" | "alertmanager" | "teams" | "discord" | "google-chat";
        allowLocal?: true;
      };
    };
    Shared_764d7fbb: {
      apiVersion: "tendril/v1";
      kind: "Artifact";
      metadata: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        namespace?: string;
        /** @default {} */
        labels?: {
          [key: string]: string;
        };
      };
      spec: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        sharedWith?: string[];
      };
    };
    Shared_55163b55: {
      /** @default [] */
      at: string[] | "per-site";
      port?: number;
      host?: string;
      tls?: "auto";
      path?: string;
      httpPort?: number | "none";
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      certificate?: string;
      /** @default false */
      proxyProtocol: boolean;
      trustedProxies?: string[];
      scope?: "anywhere";
    };
    Shared_dfdcac11: {
      /**
       * @description an amount of CPU such as 0.5 or 250m
       * @default 0.1
       */
      cpu: number;
      /** @description an amount of memory such as 64Mi or 1G */
      memory?: number;
      /**
       * @description an amount of memory such as 64Mi or 1G
       * @default 0
       */
      disk: number;
      devices?: {
        [key: string]: number;
      };
      limits?: {
        /** @description an amount of CPU such as 0.5 or 250m */
        cpu?: number;
        /** @description an amount of memory such as 64Mi or 1G */
        memory?: number;
        memorySwap?: -1 | number;
        pids?: number;
        cpuset?: string;
        cpuShares?: number;
      };
    };
    Shared_55d2b056: {
      runtime: "process";
      command: string[];
      workingDir?: string;
      user?: string;
      isolation?: "none";
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_55163b55"][];
      resources: components["schemas"]["Shared_dfdcac11"];
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
      select?: string;
      /** @default 1 */
      parallel: number | ("per-node" | "per-site");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      /** @default 0 */
      priority: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs: {
        object: string;
        path: string;
      }[];
      /** @default [] */
      outputs: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 43200000
       */
      offlineDeadline: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes: number[];
      /** @default 0 */
      retries: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      retryAfter: number;
      /** @default [] */
      volumes: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters: {
        [key: string]: string | null;
      };
      /** @default [] */
      after: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap: "skip" | "queue" | "replace";
      };
    };
    Shared_c0ca9f27: {
      runtime: "python" | "javascript";
      script: string;
      /** @default [] */
      args: string[];
      user?: string;
      isolation?: "none";
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_55163b55"][];
      resources: components["schemas"]["Shared_dfdcac11"];
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
      select?: string;
      /** @default 1 */
      parallel: number | ("per-node" | "per-site");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      /** @default 0 */
      priority: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs: {
        object: string;
        path: string;
      }[];
      /** @default [] */
      outputs: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 43200000
       */
      offlineDeadline: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes: number[];
      /** @default 0 */
      retries: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      retryAfter: number;
      /** @default [] */
      volumes: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters: {
        [key: string]: string | null;
      };
      /** @default [] */
      after: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap: "skip" | "queue" | "replace";
      };
    };
    Shared_ad6fbec0: {
      name: string;
      aliases?: string[];
      ipv4Address?: string;
      ipv6Address?: string;
      priority?: number;
      external?: boolean;
      internal?: boolean;
      driver?: string;
      driverOptions?: {
        [key: string]: string;
      };
      enableIpv6?: boolean;
      subnets?: {
        subnet: string;
        gateway?: string;
        range?: string;
      }[];
    };
    Shared_7078f9d2: {
      runtime: "container";
      image: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      imageLogin?: string;
      imagePullPolicy?: "always" | "if-missing" | "never";
      directPull?: boolean;
      imageDigest?: string;
      entrypoint?: string[];
      command?: string[];
      user?: string;
      workingDir?: string;
      /** @default [] */
      mounts: {
        source: string;
        target: string;
        /** @default false */
        readOnly: boolean;
        create?: boolean;
        cache?: boolean;
        propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
      }[];
      devices?: {
        source: string;
        target?: string;
        /** @default false */
        readOnly: boolean;
      }[];
      tmpfs?: {
        path: string;
        /** @description an amount of memory such as 64Mi or 1G */
        size?: number;
        options?: string[];
      }[];
      capabilities?: {
        /** @default [] */
        add: string[];
        /** @default [] */
        drop: string[];
      };
      hostNetwork?: boolean;
      networks?: components["schemas"]["Shared_ad6fbec0"][];
      networkOf?: string;
      noNetwork?: boolean;
      hostname?: string;
      domainname?: string;
      /** @description an amount of memory such as 64Mi or 1G */
      shmSize?: number;
      init?: boolean;
      privileged?: boolean;
      readOnlyRoot?: boolean;
      dns?: string[];
      dnsSearch?: string[];
      dnsOptions?: string[];
      extraHosts?: {
        name: string;
        address: string;
      }[];
      securityOptions?: string[];
      sysctls?: {
        [key: string]: number | string;
      };
      ulimits?: {
        [key: string]: {
          soft: number;
          hard: number;
        };
      };
      groupAdd?: (number | string)[];
      stopSignal?: string;
      tty?: boolean;
      stdinOpen?: boolean;
      pid?: "host";
      ipc?: "host" | "private" | "shareable" | "none";
      uts?: "host";
      usernsMode?: "host";
      cgroupns?: "host" | "private";
      engineRuntime?: string;
      deviceCgroupRules?: string[];
      containerLabels?: {
        [key: string]: string;
      };
      oomScoreAdjust?: number;
      macAddress?: string;
      plainEnvironment?: boolean;
      allowPrivilegeEscalation?: boolean;
      allowRawSockets?: boolean;
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_55163b55"][];
      resources: components["schemas"]["Shared_dfdcac11"];
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
      select?: string;
      /** @default 1 */
      parallel: number | ("per-node" | "per-site");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      /** @default 0 */
      priority: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs: {
        object: string;
        path: string;
      }[];
      /** @default [] */
      outputs: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 43200000
       */
      offlineDeadline: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes: number[];
      /** @default 0 */
      retries: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      retryAfter: number;
      /** @default [] */
      volumes: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters: {
        [key: string]: string | null;
      };
      /** @default [] */
      after: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap: "skip" | "queue" | "replace";
      };
    };
    Shared_fb87d05c: {
      runtime: "vm";
      kernel?: string;
      initrd?: string;
      disk?: string;
      commandLine?: string;
      noNetwork?: boolean;
      user?: string;
      isolation?: "none";
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_55163b55"][];
      resources: components["schemas"]["Shared_dfdcac11"];
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
      select?: string;
      /** @default 1 */
      parallel: number | ("per-node" | "per-site");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      /** @default 0 */
      priority: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs: {
        object: string;
        path: string;
      }[];
      /** @default [] */
      outputs: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 43200000
       */
      offlineDeadline: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes: number[];
      /** @default 0 */
      retries: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      retryAfter: number;
      /** @default [] */
      volumes: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters: {
        [key: string]: string | null;
      };
      /** @default [] */
      after: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap: "skip" | "queue" | "replace";
      };
    };
    Shared_bfa29b0f: {
      runtime: "wasm";
      module: string;
      /** @default [] */
      args: string[];
      user?: string;
      isolation?: "none";
      /** @default {} */
      env: {
        [key: string]: string;
      };
      /** @default [] */
      configs: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      secrets: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      /** @default [] */
      files: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      /** @default [] */
      artifacts: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects: {
        keys: string;
        /** @default false */
        write: boolean;
      }[];
      /** @default [] */
      uses: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish: components["schemas"]["Shared_55163b55"][];
      resources: components["schemas"]["Shared_dfdcac11"];
      confined?: true;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      stopGrace: number;
      select?: string;
      /** @default 1 */
      parallel: number | ("per-node" | "per-site");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue: string;
      /** @default 0 */
      priority: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs: {
        object: string;
        path: string;
      }[];
      /** @default [] */
      outputs: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 43200000
       */
      offlineDeadline: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes: number[];
      /** @default 0 */
      retries: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      retryAfter: number;
      /** @default [] */
      volumes: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters: {
        [key: string]: string | null;
      };
      /** @default [] */
      after: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap: "skip" | "queue" | "replace";
      };
    };
    Shared_197855b0: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      lastRun: {
        id: string;
        state: "QUEUED" | "RUNNING" | "SUCCEEDED" | "FAILED" | "TIMED_OUT" | "MISSED" | "CANCELLED";
        createdAtMs: number;
      } | null;
      spec: components["schemas"]["Shared_55d2b056"] | components["schemas"]["Shared_c0ca9f27"] | components["schemas"]["Shared_7078f9d2"] | components["schemas"]["Shared_fb87d05c"] | components["schemas"]["Shared_bfa29b0f"];
    };
    Shared_fb3006db: {
      /** @default [] */
      at?: string[] | "per-site";
      port?: number;
      host?: string;
      tls?: "auto";
      path?: string;
      httpPort?: number | "none";
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      certificate?: string;
      /** @default false */
      proxyProtocol?: boolean;
      trustedProxies?: string[];
      scope?: "anywhere";
    };
    /** @default {} */
    Shared_5504d3d5: {
      /** @description an amount of CPU such as 0.5 or 250m */
      cpu?: number;
      /** @description an amount of memory such as 64Mi or 1G */
      memory?: number;
      /** @description an amount of memory such as 64Mi or 1G */
      disk?: number;
      devices?: {
        [key: string]: number;
      };
      limits?: {
        /** @description an amount of CPU such as 0.5 or 250m */
        cpu?: number;
        /** @description an amount of memory such as 64Mi or 1G */
        memory?: number;
        memorySwap?: -1 | number;
        pids?: number;
        cpuset?: string;
        cpuShares?: number;
      };
    };
    Shared_1051ed14: {
      runtime: "process";
      command: string[];
      workingDir?: string;
      user?: string;
      isolation?: "none";
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_fb3006db"][];
      resources?: components["schemas"]["Shared_5504d3d5"];
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
      select?: string;
      parallel?: number | (("per-node" | "per-site") | "per-cluster");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue?: string;
      /** @default 0 */
      priority?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs?: {
        object: string;
        path: string;
      }[];
      outputs?: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number | string;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      offlineDeadline?: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes?: number[];
      /** @default 0 */
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      retryAfter?: number;
      /** @default [] */
      volumes?: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters?: {
        [key: string]: string | null;
      };
      /** @default [] */
      after?: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone?: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap?: "skip" | "queue" | "replace";
      };
    };
    Shared_f8e569d9: {
      runtime: "python" | "javascript";
      script: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_fb3006db"][];
      resources?: components["schemas"]["Shared_5504d3d5"];
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
      select?: string;
      parallel?: number | (("per-node" | "per-site") | "per-cluster");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue?: string;
      /** @default 0 */
      priority?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs?: {
        object: string;
        path: string;
      }[];
      outputs?: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number | string;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      offlineDeadline?: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes?: number[];
      /** @default 0 */
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      retryAfter?: number;
      /** @default [] */
      volumes?: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters?: {
        [key: string]: string | null;
      };
      /** @default [] */
      after?: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone?: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap?: "skip" | "queue" | "replace";
      };
    };
    Shared_746a40a6: {
      runtime: "container";
      image: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      imageLogin?: string;
      imagePullPolicy?: "always" | "if-missing" | "never";
      directPull?: boolean;
      imageDigest?: string;
      entrypoint?: string[];
      command?: string[];
      user?: string;
      workingDir?: string;
      /** @default [] */
      mounts?: {
        source: string;
        target: string;
        /** @default false */
        readOnly?: boolean;
        create?: boolean;
        cache?: boolean;
        propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
      }[];
      devices?: {
        source: string;
        target?: string;
        /** @default false */
        readOnly?: boolean;
      }[];
      tmpfs?: {
        path: string;
        /** @description an amount of memory such as 64Mi or 1G */
        size?: number;
        options?: string[];
      }[];
      capabilities?: {
        /** @default [] */
        add?: string[];
        /** @default [] */
        drop?: string[];
      };
      hostNetwork?: boolean;
      networks?: components["schemas"]["Shared_ad6fbec0"][];
      networkOf?: string;
      noNetwork?: boolean;
      hostname?: string;
      domainname?: string;
      /** @description an amount of memory such as 64Mi or 1G */
      shmSize?: number;
      init?: boolean;
      privileged?: boolean;
      readOnlyRoot?: boolean;
      dns?: string[];
      dnsSearch?: string[];
      dnsOptions?: string[];
      extraHosts?: {
        name: string;
        address: string;
      }[];
      securityOptions?: string[];
      sysctls?: {
        [key: string]: number | string;
      };
      ulimits?: {
        [key: string]: {
          soft: number;
          hard: number;
        };
      };
      groupAdd?: (number | string)[];
      stopSignal?: string;
      tty?: boolean;
      stdinOpen?: boolean;
      pid?: "host";
      ipc?: "host" | "private" | "shareable" | "none";
      uts?: "host";
      usernsMode?: "host";
      cgroupns?: "host" | "private";
      engineRuntime?: string;
      deviceCgroupRules?: string[];
      containerLabels?: {
        [key: string]: string;
      };
      oomScoreAdjust?: number;
      macAddress?: string;
      plainEnvironment?: boolean;
      allowPrivilegeEscalation?: boolean;
      allowRawSockets?: boolean;
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_fb3006db"][];
      resources?: components["schemas"]["Shared_5504d3d5"];
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
      select?: string;
      parallel?: number | (("per-node" | "per-site") | "per-cluster");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue?: string;
      /** @default 0 */
      priority?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs?: {
        object: string;
        path: string;
      }[];
      outputs?: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number | string;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      offlineDeadline?: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes?: number[];
      /** @default 0 */
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      retryAfter?: number;
      /** @default [] */
      volumes?: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters?: {
        [key: string]: string | null;
      };
      /** @default [] */
      after?: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone?: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap?: "skip" | "queue" | "replace";
      };
    };
    Shared_8a62b9cb: {
      runtime: "vm";
      kernel?: string;
      initrd?: string;
      disk?: string;
      commandLine?: string;
      noNetwork?: boolean;
      user?: string;
      isolation?: "none";
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_fb3006db"][];
      resources?: components["schemas"]["Shared_5504d3d5"];
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
      select?: string;
      parallel?: number | (("per-node" | "per-site") | "per-cluster");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue?: string;
      /** @default 0 */
      priority?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs?: {
        object: string;
        path: string;
      }[];
      outputs?: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number | string;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      offlineDeadline?: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes?: number[];
      /** @default 0 */
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      retryAfter?: number;
      /** @default [] */
      volumes?: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters?: {
        [key: string]: string | null;
      };
      /** @default [] */
      after?: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone?: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap?: "skip" | "queue" | "replace";
      };
    };
    Shared_8babcfac: {
      runtime: "wasm";
      module: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        /** @description an octal mode in quotes, such as "0644" */
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_fb3006db"][];
      resources?: components["schemas"]["Shared_5504d3d5"];
      confined?: true;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      stopGrace?: number;
      select?: string;
      parallel?: number | (("per-node" | "per-site") | "per-cluster");
      rolling?: number;
      /**
       * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
       * @default default
       */
      queue?: string;
      /** @default 0 */
      priority?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      expected?: number;
      /** @default [] */
      inputs?: {
        object: string;
        path: string;
      }[];
      outputs?: {
        path: string;
        object: string;
        /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
        ttl?: number | string;
      }[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      offlineDeadline?: number;
      /**
       * @default [
       *     0
       *   ]
       */
      successExitCodes?: number[];
      /** @default 0 */
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      retryAfter?: number;
      /** @default [] */
      volumes?: {
        name: string;
        path: string;
        readOnly?: boolean;
        owner: string;
      }[];
      /** @default {} */
      parameters?: {
        [key: string]: string | null;
      };
      /** @default [] */
      after?: string[];
      schedule?: {
        cron: string;
        /** @default UTC */
        timeZone?: string;
        /**
         * @default skip
         * @enum {string}
         */
        overlap?: "skip" | "queue" | "replace";
      };
    };
    Shared_b56cb1b8: {
      apiVersion: "tendril/v1";
      kind: "Task";
      metadata: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        namespace?: string;
        /** @default {} */
        labels?: {
          [key: string]: string;
        };
      };
      spec: components["schemas"]["Shared_1051ed14"] | components["schemas"]["Shared_f8e569d9"] | components["schemas"]["Shared_746a40a6"] | components["schemas"]["Shared_8a62b9cb"] | components["schemas"]["Shared_8babcfac"];
    };
    Shared_c2fef7bd: {
      repository: string;
      /** @default HEAD */
      ref: string;
      /** @default . */
      path: string;
      /** @default [] */
      files: string[];
      /**
       * @description a duration from 1s to 1d
       * @default 60000
       */
      interval: number;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      user: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      credentials?: string;
      knownHosts?: string;
      ca?: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      webhookSecret?: string;
      /**
       * @default report
       * @enum {string}
       */
      drift: "report" | "revert";
      /** @default false */
      suspend: boolean;
      compose?: {
        perSite?: boolean;
        labels?: {
          [key: string]: string;
        };
        profiles?: string[];
        seed?: boolean;
      };
    };
    Shared_d2db3a98: {
      name: string;
      labels: {
        [key: string]: string;
      };
      createdAtMs: number;
      updatedAtMs: number;
      state: "pending" | "synced" | "drifted" | "rolled-back" | "failed" | "suspended";
      reason: string;
      drift: string;
      commit?: {
        id: string;
        author: string;
        subject: string;
      };
      version?: number;
      token?: {
        id: string;
        expiresAtMs: number | null;
      };
      spec: components["schemas"]["Shared_c2fef7bd"];
    };
    Shared_f26914c0: {
      version: number;
      createdAtMs: number;
      author?: string;
      commit?: {
        id: string;
        author: string;
        subject: string;
      };
      cause: "apply" | "rollback" | "failure" | "settings" | "restart";
      sameAs?: number;
      setting?: string;
      outcome: "open" | "worked" | "failed";
      isRejected?: true;
      isRollbackTarget?: true;
      reason?: string;
      generations: {
        [key: string]: number;
      };
      changes: {
        kind: string;
        name: string;
        effect: "added" | "changed" | "removed";
        fields: {
          field: string;
          before: string | null;
          after: string | null;
          isPrivate?: true;
        }[];
      }[];
    };
    Shared_24b06856: {
      name: string;
      labels: {
        [key: string]: string;
      };
      owner: "user" | "parent";
      level?: number;
      version: number;
      phase: "REQUESTED" | "STARTING" | "SCALING" | "MIGRATING" | "UPDATING" | "RUNNING" | "COMPLETED" | "DEGRADED" | "FAILED" | "STOPPING" | "STOPPED" | "TERMINATED";
      reason: string;
      failedUpdate: {
        generation: number;
        reason: string;
      } | null;
      halted?: string;
      createdAtMs: number;
      updatedAtMs: number;
      sites?: {
        ready: number;
        wanted: number;
      };
      services: {
        name: string;
        phase: "REQUESTED" | "STARTING" | "SCALING" | "MIGRATING" | "UPDATING" | "RUNNING" | "COMPLETED" | "DEGRADED" | "FAILED" | "STOPPING" | "STOPPED" | "TERMINATED";
        reason: string;
        running: number;
        wanted: number;
        skipped?: {
          count: number;
          reasons: string[];
        };
        isRemoved?: true;
      }[];
      siteLabels?: {
        [key: string]: string;
      };
      versions: components["schemas"]["Shared_f26914c0"][];
      spec: {
        spread: boolean;
        source?: string | null;
        resources: {
          apiVersion: string;
          kind: string;
          metadata: {
            name: string;
            labels: {
              [key: string]: string;
            };
          };
          spec: unknown;
        }[];
      };
    };
    Shared_5e901a29: {
      waves: {
        name: string;
        sites?: string;
        /** @description a percentage from 1% to 100% */
        share?: number | string;
        /** @description a duration such as 500ms, 10s, 5m or 1h */
        soak?: number;
        /** @description a percentage from 0% to 100% */
        maxFailed?: number | string;
        /** @default 1 */
        minSuccessful?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        approval?: "automatic" | "manual";
      }[];
      /**
       * @default halt
       * @enum {string}
       */
      onFailure?: "halt" | "rollback";
    };
    Shared_b32d11e4: {
      policy?: "first-fit" | "least-loaded" | "best-fit" | "spread" | "nearest";
      /** @default [] */
      architecture: string[];
      /** @default {} */
      labels: {
        [key: string]: string;
      };
      area?: {
        latitude: number;
        longitude: number;
        radiusKm: number;
      };
      near?: {
        latitude: number;
        longitude: number;
      };
      location?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      site?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      cluster?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      node?: string;
    };
    Shared_2c8d789b: {
      /**
       * @default rolling
       * @enum {string}
       */
      strategy: "rolling" | "recreate" | "canary";
      order?: "start-first" | "stop-first";
      /** @default 1 */
      maxParallel: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 10000
       */
      provenAfter: number;
      /**
       * @description a duration such as 500ms, 10s, 5m or 1h
       * @default 300000
       */
      deadline: number;
      /** @default 5 */
      maxFailures: number;
      /**
       * @default automatic
       * @enum {string}
       */
      rollback: "automatic" | "manual";
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      maxLock?: number;
    };
    Shared_d67cbd55: {
      waves: {
        name: string;
        sites?: string;
        /** @description a percentage from 1% to 100% */
        share?: number;
        /**
         * @description a duration such as 500ms, 10s, 5m or 1h
         * @default 0
         */
        soak: number;
        /**
         * @description a percentage from 0% to 100%
         * @default 0
         */
        maxFailed: number;
        /** @default 1 */
        minSuccessful: number;
        /**
         * @default automatic
         * @enum {string}
         */
        approval: "automatic" | "manual";
      }[];
      /**
       * @default halt
       * @enum {string}
       */
      onFailure: "halt" | "rollback";
    };
    Shared_a02d26b4: {
      test?: string | string[];
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      interval?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      timeout?: number;
      retries?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      startPeriod?: number;
      /** @description a duration such as 500ms, 10s, 5m or 1h */
      startInterval?: number;
      disable?: boolean;
    };
    Shared_a7bf5a36: {
      startup?: {
        http?: {
          /** @default / */
          path: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 1000
         */
        interval: number;
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 1000
         */
        timeout: number;
        /** @default 60 */
        threshold: number;
      };
      readiness?: {
        http?: {
          /** @default / */
          path: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 10000
         */
        interval: number;
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 1000
         */
        timeout: number;
        /** @default 3 */
        threshold: number;
      };
      liveness?: {
        http?: {
          /** @default / */
          path: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 10000
         */
        interval: number;
        /**
         * @description a duration from 100ms to 1h, such as 10s
         * @default 1000
         */
        timeout: number;
        /** @default 3 */
        threshold: number;
      };
      engine?: components["schemas"]["Shared_a02d26b4"];
    };
    Shared_06177a68: {
      row: number;
      column: number;
      instances: number;
      free: {
        cpu: number;
        memory: number;
        disk: number;
        gpu: number;
      };
      best: {
        address: string;
        port: number;
        position: {
          latitude: number;
          longitude: number;
        };
        freeCpu: number;
      };
    };
    Shared_5f1e5db3: {
      bits: number;
      cells: components["schemas"]["Shared_06177a68"][];
    };
    Shared_bbba17e0: {
      items: components["schemas"]["ApplyResult"][];
      preview?: {
        effects: {
          service: string;
          action: "stop" | "start" | "restart" | "signal" | "rewrite" | "stay";
          sites: string[];
        }[];
        harms: {
          field: string;
          message: string;
        }[];
        basis: string;
      };
      services?: {
        name: string;
        version: number;
        revisedAtMs: number;
        isRevised: boolean;
      }[];
    };
    Shared_f220e13e: {
      id: string;
      name: string;
      state: "QUEUED" | "RUNNING" | "SUCCEEDED" | "FAILED" | "TIMED_OUT" | "MISSED" | "CANCELLED";
      createdAtMs: number;
      endedAtMs: number | null;
      parts: {
        id: string;
        state: "QUEUED" | "RUNNING" | "SUCCEEDED" | "FAILED" | "TIMED_OUT" | "MISSED" | "CANCELLED";
        reason: string;
        node: string;
        isCluster?: true;
        isWaiting?: true;
        attempt: number;
        exitCode: number | null;
        output: string;
        ranMs: number | null;
      }[];
    };
    Shared_877613f6: {
      trace: string;
      id: string;
      parent?: string;
      kind: "request" | "step" | "assigned" | "received";
      name: string;
      startMs: number;
      endMs: number;
      user: string;
      replica: string;
      subject?: string;
      children?: string[];
      status?: number;
      error?: string;
      site: string;
      depth: number;
    };
    Shared_1ef35034: {
      id: string;
      name: string;
      user: string;
      subject: string;
      namespace?: string;
      startMs: number;
      endMs: number;
      problem: string;
      spans?: components["schemas"]["Shared_877613f6"][];
      unanswered?: {
        cluster: string;
        reason: string;
      }[];
    };
    Shared_c555cc0d: {
      step: "report" | "prepare" | "restart" | "confirm" | "cancel";
      version: string;
      package: {
        sha256: string;
        bytes: number;
      };
      nodejs?: {
        sha256: string;
        bytes: number;
      };
      signature?: string;
      rotations?: {
        from: string;
        to: string;
        signature: string;
      }[];
      isNow?: boolean;
    };
    Shared_94b01961: {
      name: string;
      owner?: string;
      path: string;
      readOnly?: boolean;
      subpath?: string;
      noCopy?: boolean;
      accessFromImage?: boolean;
      cache?: boolean;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      seed?: string;
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
    };
    Shared_5fc1d299: {
      /** @default [] */
      at?: string[] | "per-site";
      port?: number;
      host?: string;
      tls?: "auto";
      path?: string;
      httpPort?: number | "none";
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      certificate?: string;
      /** @default false */
      proxyProtocol?: boolean;
      trustedProxies?: string[];
      scope?: "anywhere";
    };
    /** @default {} */
    Shared_25a87e6f: {
      policy?: "first-fit" | "least-loaded" | "best-fit" | "spread" | "nearest";
      /** @default [] */
      architecture?: string[];
      /** @default {} */
      labels?: {
        [key: string]: string;
      };
      area?: {
        latitude: number;
        longitude: number;
        radiusKm: number;
      };
      near?: {
        latitude: number;
        longitude: number;
      };
      location?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      site?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      cluster?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      node?: string;
    };
    /** @default {} */
    Shared_27749f88: {
      startup?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        interval?: number;
        timeout?: number;
        /** @default 60 */
        threshold?: number;
      };
      readiness?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        interval?: number;
        timeout?: number;
        /** @default 3 */
        threshold?: number;
      };
      liveness?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        interval?: number;
        timeout?: number;
        /** @default 3 */
        threshold?: number;
      };
      engine?: {
        test?: string | string[];
        interval?: number;
        timeout?: number;
        retries?: number;
        startPeriod?: number;
        startInterval?: number;
        disable?: boolean;
      };
    };
    Shared_0b6a6e0e: {
      inputs: string[];
      uses: {
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
        /** @default false */
        isImageLogin?: boolean;
        variant?: string;
        hosts?: string[];
      }[];
      configVariables: string[];
      paths: string[];
      cells: number[];
      items: (string | {
        digest: string;
        keys: string[];
        texts: string[];
        source?: string;
      })[];
    };
    Shared_b5d92c50: {
      runtime: "process";
      command: string[];
      workingDir?: string;
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        cpu?: number | string;
        connections?: number;
        tolerance?: number | string;
        upAfter?: number;
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_94b01961"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_5fc1d299"][];
      /** @default {} */
      resources?: {
        cpu?: number;
        memory?: number;
        disk?: number;
        devices?: {
          [key: string]: number;
        };
        limits?: {
          cpu?: number;
          memory?: number;
          memorySwap?: -1 | number;
          pids?: number;
          cpuset?: string;
          cpuShares?: number;
        };
      };
      placement?: components["schemas"]["Shared_25a87e6f"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        provenAfter?: number;
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        maxLock?: number;
      };
      rollout?: {
        waves: {
          name: string;
          sites?: string;
          share?: number | string;
          soak?: number;
          maxFailed?: number | string;
          /** @default 1 */
          minSuccessful?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          approval?: "automatic" | "manual";
        }[];
        /**
         * @default halt
         * @enum {string}
         */
        onFailure?: "halt" | "rollback";
      };
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        backoff?: number;
        maxBackoff?: number;
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_27749f88"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        latency?: number;
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      stopGrace?: number;
      namespace?: string;
      application?: {
        name: string;
        isSpread?: true;
        isAbsent?: true;
      };
      sealed?: {
        used: {
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
          /** @default false */
          isImageLogin?: boolean;
          variant?: string;
          hosts?: string[];
          digest: string;
        }[];
        texts: string[];
      };
      isConfidential?: true;
      siteTable?: components["schemas"]["Shared_0b6a6e0e"];
      sitePatches?: {
        patch: string;
        paths: string[];
      }[];
      readonly blobs?: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        name: string;
        path: string;
        variant?: string;
        isSeed?: true;
        expiresInMs?: number;
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      variant?: string;
    };
    Shared_3dbb3438: {
      runtime: "python" | "javascript";
      script: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        cpu?: number | string;
        connections?: number;
        tolerance?: number | string;
        upAfter?: number;
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_94b01961"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_5fc1d299"][];
      /** @default {} */
      resources?: {
        cpu?: number;
        memory?: number;
        disk?: number;
        devices?: {
          [key: string]: number;
        };
        limits?: {
          cpu?: number;
          memory?: number;
          memorySwap?: -1 | number;
          pids?: number;
          cpuset?: string;
          cpuShares?: number;
        };
      };
      placement?: components["schemas"]["Shared_25a87e6f"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        provenAfter?: number;
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        maxLock?: number;
      };
      rollout?: {
        waves: {
          name: string;
          sites?: string;
          share?: number | string;
          soak?: number;
          maxFailed?: number | string;
          /** @default 1 */
          minSuccessful?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          approval?: "automatic" | "manual";
        }[];
        /**
         * @default halt
         * @enum {string}
         */
        onFailure?: "halt" | "rollback";
      };
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        backoff?: number;
        maxBackoff?: number;
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_27749f88"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        latency?: number;
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      stopGrace?: number;
      namespace?: string;
      application?: {
        name: string;
        isSpread?: true;
        isAbsent?: true;
      };
      sealed?: {
        used: {
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
          /** @default false */
          isImageLogin?: boolean;
          variant?: string;
          hosts?: string[];
          digest: string;
        }[];
        texts: string[];
      };
      isConfidential?: true;
      siteTable?: components["schemas"]["Shared_0b6a6e0e"];
      sitePatches?: {
        patch: string;
        paths: string[];
      }[];
      readonly blobs?: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        name: string;
        path: string;
        variant?: string;
        isSeed?: true;
        expiresInMs?: number;
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      variant?: string;
    };
    Shared_82a8fdd8: {
      runtime: "container";
      image: string;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      imageLogin?: string;
      imagePullPolicy?: "always" | "if-missing" | "never";
      directPull?: boolean;
      imageDigest?: string;
      entrypoint?: string[];
      command?: string[];
      user?: string;
      workingDir?: string;
      /** @default [] */
      mounts?: {
        source: string;
        target: string;
        /** @default false */
        readOnly?: boolean;
        create?: boolean;
        cache?: boolean;
        propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
      }[];
      devices?: {
        source: string;
        target?: string;
        /** @default false */
        readOnly?: boolean;
      }[];
      tmpfs?: {
        path: string;
        size?: number;
        options?: string[];
      }[];
      capabilities?: {
        /** @default [] */
        add?: string[];
        /** @default [] */
        drop?: string[];
      };
      hostNetwork?: boolean;
      networks?: {
        name: string;
        aliases?: string[];
        ipv4Address?: string;
        ipv6Address?: string;
        priority?: number;
        external?: boolean;
        internal?: boolean;
        driver?: string;
        driverOptions?: {
          [key: string]: string;
        };
        enableIpv6?: boolean;
        subnets?: {
          subnet: string;
          gateway?: string;
          range?: string;
        }[];
      }[];
      networkOf?: string;
      noNetwork?: boolean;
      hostname?: string;
      domainname?: string;
      shmSize?: number;
      init?: boolean;
      privileged?: boolean;
      readOnlyRoot?: boolean;
      dns?: string[];
      dnsSearch?: string[];
      dnsOptions?: string[];
      extraHosts?: {
        name: string;
        address: string;
      }[];
      securityOptions?: string[];
      sysctls?: {
        [key: string]: number | string;
      };
      ulimits?: {
        [key: string]: {
          soft: number;
          hard: number;
        };
      };
      groupAdd?: (number | string)[];
      stopSignal?: string;
      tty?: boolean;
      stdinOpen?: boolean;
      pid?: "host";
      ipc?: "host" | "private" | "shareable" | "none";
      uts?: "host";
      usernsMode?: "host";
      cgroupns?: "host" | "private";
      engineRuntime?: string;
      deviceCgroupRules?: string[];
      containerLabels?: {
        [key: string]: string;
      };
      oomScoreAdjust?: number;
      macAddress?: string;
      plainEnvironment?: boolean;
      allowPrivilegeEscalation?: boolean;
      allowRawSockets?: boolean;
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        cpu?: number | string;
        connections?: number;
        tolerance?: number | string;
        upAfter?: number;
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_94b01961"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_5fc1d299"][];
      /** @default {} */
      resources?: {
        cpu?: number;
        memory?: number;
        disk?: number;
        devices?: {
          [key: string]: number;
        };
        limits?: {
          cpu?: number;
          memory?: number;
          memorySwap?: -1 | number;
          pids?: number;
          cpuset?: string;
          cpuShares?: number;
        };
      };
      placement?: components["schemas"]["Shared_25a87e6f"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        provenAfter?: number;
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        maxLock?: number;
      };
      rollout?: {
        waves: {
          name: string;
          sites?: string;
          share?: number | string;
          soak?: number;
          maxFailed?: number | string;
          /** @default 1 */
          minSuccessful?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          approval?: "automatic" | "manual";
        }[];
        /**
         * @default halt
         * @enum {string}
         */
        onFailure?: "halt" | "rollback";
      };
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        backoff?: number;
        maxBackoff?: number;
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_27749f88"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        latency?: number;
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      stopGrace?: number;
      namespace?: string;
      application?: {
        name: string;
        isSpread?: true;
        isAbsent?: true;
      };
      sealed?: {
        used: {
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
          /** @default false */
          isImageLogin?: boolean;
          variant?: string;
          hosts?: string[];
          digest: string;
        }[];
        texts: string[];
      };
      isConfidential?: true;
      siteTable?: components["schemas"]["Shared_0b6a6e0e"];
      sitePatches?: {
        patch: string;
        paths: string[];
      }[];
      readonly blobs?: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        name: string;
        path: string;
        variant?: string;
        isSeed?: true;
        expiresInMs?: number;
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      variant?: string;
    };
    Shared_fbcc1e9c: {
      runtime: "vm";
      kernel?: string;
      initrd?: string;
      disk?: string;
      commandLine?: string;
      noNetwork?: boolean;
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        cpu?: number | string;
        connections?: number;
        tolerance?: number | string;
        upAfter?: number;
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_94b01961"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_5fc1d299"][];
      /** @default {} */
      resources?: {
        cpu?: number;
        memory?: number;
        disk?: number;
        devices?: {
          [key: string]: number;
        };
        limits?: {
          cpu?: number;
          memory?: number;
          memorySwap?: -1 | number;
          pids?: number;
          cpuset?: string;
          cpuShares?: number;
        };
      };
      placement?: components["schemas"]["Shared_25a87e6f"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        provenAfter?: number;
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        maxLock?: number;
      };
      rollout?: {
        waves: {
          name: string;
          sites?: string;
          share?: number | string;
          soak?: number;
          maxFailed?: number | string;
          /** @default 1 */
          minSuccessful?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          approval?: "automatic" | "manual";
        }[];
        /**
         * @default halt
         * @enum {string}
         */
        onFailure?: "halt" | "rollback";
      };
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        backoff?: number;
        maxBackoff?: number;
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_27749f88"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        latency?: number;
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      stopGrace?: number;
      namespace?: string;
      application?: {
        name: string;
        isSpread?: true;
        isAbsent?: true;
      };
      sealed?: {
        used: {
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
          /** @default false */
          isImageLogin?: boolean;
          variant?: string;
          hosts?: string[];
          digest: string;
        }[];
        texts: string[];
      };
      isConfidential?: true;
      siteTable?: components["schemas"]["Shared_0b6a6e0e"];
      sitePatches?: {
        patch: string;
        paths: string[];
      }[];
      readonly blobs?: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        name: string;
        path: string;
        variant?: string;
        isSeed?: true;
        expiresInMs?: number;
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      variant?: string;
    };
    Shared_f32d005a: {
      runtime: "wasm";
      module: string;
      /** @default [] */
      args?: string[];
      user?: string;
      isolation?: "none";
      replicas?: number | (("per-node" | "per-site") | "per-cluster");
      autoscale?: {
        /** @default 1 */
        min?: number;
        max: number;
        cpu?: number | string;
        connections?: number;
        tolerance?: number | string;
        upAfter?: number;
        downAfter?: number;
      };
      /** @default {} */
      env?: {
        [key: string]: string;
      };
      configs?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      secrets?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        folder?: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        templates?: {
          [key: string]: string;
        };
      }[];
      files?: {
        path: string;
        text: string;
        /**
         * @default restart
         * @enum {string}
         */
        onChange?: "restart" | "signal" | "none";
        mode?: number | string;
        uid?: number;
        gid?: number;
        readOnly?: boolean;
      }[];
      artifacts?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
        path: string;
        mode?: number | string;
        uid?: number;
        gid?: number;
      }[];
      /** @default [] */
      objects?: {
        keys: string;
        /** @default false */
        write?: boolean;
      }[];
      volumes?: components["schemas"]["Shared_94b01961"][];
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
      uses?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        /** @default [] */
        names?: string[];
        /**
         * @default any
         * @enum {string}
         */
        choose?: "any" | "round-robin" | "nearest";
        near?: ("node" | "cluster") | "site" | number;
        scope?: "anywhere";
        port?: string;
        allPorts?: boolean;
      }[];
      sharedWith?: string[];
      /** @default [] */
      ports?: {
        /**
         * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
         * @default http
         */
        name?: string;
        containerPort?: number;
        hostPort?: number;
        hostAddress?: string;
        /**
         * @default tcp
         * @enum {string}
         */
        protocol?: "tcp" | "udp";
        reach?: "network" | "node" | "services";
      }[];
      /** @default [] */
      publish?: components["schemas"]["Shared_5fc1d299"][];
      /** @default {} */
      resources?: {
        cpu?: number;
        memory?: number;
        disk?: number;
        devices?: {
          [key: string]: number;
        };
        limits?: {
          cpu?: number;
          memory?: number;
          memorySwap?: -1 | number;
          pids?: number;
          cpuset?: string;
          cpuShares?: number;
        };
      };
      placement?: components["schemas"]["Shared_25a87e6f"];
      priority?: number;
      /** @default {} */
      disconnect?: {
        lostAfter?: number;
        /** @default true */
        replace?: boolean;
        stopOnNodeAfter?: number;
      };
      /** @default {} */
      update?: {
        /**
         * @default rolling
         * @enum {string}
         */
        strategy?: "rolling" | "recreate" | "canary";
        order?: "start-first" | "stop-first";
        /** @default 1 */
        maxParallel?: number;
        provenAfter?: number;
        deadline?: number;
        /** @default 5 */
        maxFailures?: number;
        /**
         * @default automatic
         * @enum {string}
         */
        rollback?: "automatic" | "manual";
        maxLock?: number;
      };
      rollout?: {
        waves: {
          name: string;
          sites?: string;
          share?: number | string;
          soak?: number;
          maxFailed?: number | string;
          /** @default 1 */
          minSuccessful?: number;
          /**
           * @default automatic
           * @enum {string}
           */
          approval?: "automatic" | "manual";
        }[];
        /**
         * @default halt
         * @enum {string}
         */
        onFailure?: "halt" | "rollback";
      };
      /** @default {} */
      restart?: {
        /**
         * @default always
         * @enum {string}
         */
        policy?: "always" | "on-failure" | "never";
        maxAttempts?: number;
        backoff?: number;
        maxBackoff?: number;
        resetAfter?: number;
      };
      dependsOn?: {
        service: string;
        /**
         * @default started
         * @enum {string}
         */
        condition?: "started" | "healthy" | "completed";
        required?: boolean;
        restart?: boolean;
      }[];
      health?: components["schemas"]["Shared_27749f88"];
      selfOrganising?: {
        /** @default 1 */
        min?: number;
        max: number;
        latency?: number;
        idleAfter?: number;
        distance?: "measured";
        handover?: "close";
      };
      confined?: true;
      stopGrace?: number;
      namespace?: string;
      application?: {
        name: string;
        isSpread?: true;
        isAbsent?: true;
      };
      sealed?: {
        used: {
          name: string;
          folder?: string;
          /**
           * @default restart
           * @enum {string}
           */
          onChange?: "restart" | "signal" | "none";
          mode?: number | string;
          uid?: number;
          gid?: number;
          templates?: {
            [key: string]: string;
          };
          /** @default false */
          isImageLogin?: boolean;
          variant?: string;
          hosts?: string[];
          digest: string;
        }[];
        texts: string[];
      };
      isConfidential?: true;
      siteTable?: components["schemas"]["Shared_0b6a6e0e"];
      sitePatches?: {
        patch: string;
        paths: string[];
      }[];
      readonly blobs?: {
        sha256: string;
        bytes: number;
        /** @default false */
        folder?: boolean;
        name: string;
        path: string;
        variant?: string;
        isSeed?: true;
        expiresInMs?: number;
        mode?: number;
        uid?: number;
        gid?: number;
      }[];
      variant?: string;
    };
    Shared_a4581027: {
      released?: ("" | string)[];
      waves?: "running" | "complete";
      isUrgent?: true;
      undone?: {
        first: number;
        last: number;
      };
      hasFallback?: true;
      rolledBack?: {
        version: number;
        releases: {
          from: number;
          to: number;
        };
        reason: string;
      };
      pins?: {
        site: "" | string;
        version: number | null;
      }[];
    };
    Shared_0535589b: {
      sites: string[];
      order: {
        schedule?: {
          cron: string;
          timeZone?: string;
        }[];
        verify?: {
          cron: string;
          timeZone?: string;
        }[];
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreMaxAgeMs?: number;
        none?: string[];
        cache?: string[];
        monthlyBudget?: number;
        lostCopies?: number;
      };
    };
    Shared_c4f3dfc4: {
      architecture: string;
      runtimes: string[];
      lacksEngine?: true;
      lacksGuards?: {
        guard: string;
        remedy: string;
        exempt: number[] | null;
      }[];
      labels: {
        [key: string]: string;
      };
      unclearLabels: string[];
      position?: {
        latitude: number;
        longitude: number;
      };
      radiusKm: number;
      largest: {
        cpuMilli: number;
        memoryBytes: number;
        diskBytes: number;
        devices?: {
          [key: string]: number;
        };
      };
      points: {
        free: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
        count: number;
      }[];
      reclaimable?: {
        priority: number;
        free: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
      }[];
    };
    Shared_262f79be: {
      id: string;
      repository: string;
      application: string;
      volumes: string[];
      hostFolders: string[];
      omittedMounts?: string[];
      releases?: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        service: string;
        release: number;
        program: number;
        completed: number[];
      }[];
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      node: string;
      createdAtMs: number;
      order: number;
      trigger: "schedule" | "manual" | "before-update" | "before-restore";
      keep: number;
      sizeBytes: number;
    };
    Shared_f6f23e99: {
      code: "invalid_request" | "invalid_manifest" | "no_context" | "invalid_config" | "invalid_package" | "unknown_kind" | "too_large" | "too_slow" | "slow_reader" | "migration_failed" | "move_failed" | "update_failed" | "service_failed" | "rollout_halted" | "rollout_pending" | "unauthenticated" | "forbidden" | "token_unknown" | "token_expired" | "token_used_up" | "login_refused" | "provider_failed" | "token_malformed" | "wrong_ca" | "wrong_role" | "wrong_name" | "name_reserved" | "name_taken" | "key_revoked" | "clock_skew" | "not_a_member" | "identity_in_use" | "needs_approval" | "certificate_refused" | "not_found" | "namespace_missing" | "namespace_not_empty" | "other_application" | "needs_consent" | "changed_since_preview" | "would_lose_data" | "would_stop_services" | "conflict" | "schema_conflict" | "lock_closed" | "last_administrator" | "upgrade_needed" | "limit_reached" | "quota_exceeded" | "priority_not_allowed" | "rate_limited" | "impossible" | "unavailable" | "no_local_instance" | "not_leading" | "no_quorum" | "unreachable" | "timed_out" | "internal" | "data_dir_locked" | "data_dir_format" | "data_dir_read_only" | "data_dir_shared" | "data_dir_corrupt" | "data_dir_foreign" | "etcd_refused" | "etcd_untrusted" | "etcd_foreign" | "etcd_damaged" | "disk_full" | "port_in_use" | "cannot_listen" | "artifact_damaged" | "artifact_unavailable" | "command_not_found" | "instance_ended" | "copy_failed" | "image_not_found" | "image_refused" | "image_unavailable" | "image_invalid" | "volume_missing" | "node_unsuitable" | "device_missing" | "volume_failed" | "runtime_missing" | "users_unmeasurable" | "runtime_failed" | "artifact_missing" | "object_not_allowed" | "snapshot_damaged" | "backup_store_full" | "backup_allowance_used" | "backup_store_refused" | "wrong_backup_key" | "no_backup_peer" | "image_unsigned" | "topology_failed" | "cannot_pair" | "recovery_key_wrong" | "backup_damaged" | "backup_forged";
      what: string;
    };
    Shared_eed99478: {
      id: string;
      on: string;
      state: "running" | "succeeded" | "failed";
      step: string;
      taken?: components["schemas"]["Shared_262f79be"];
      warnings: string[];
      error?: components["schemas"]["Shared_f6f23e99"];
    };
    Shared_6e074147: {
      kind: "Application" | "Service";
      name: string;
      version: number;
      commit?: string;
      state: "progressing" | "awaiting-approval" | "paused" | "halted" | "rolling-back" | "complete";
      reason: string;
      silentSites?: string[];
      actions?: ("promote" | "pause" | "resume" | "abort" | "pin")[];
      isUrgent?: boolean;
      startedAtMs: number;
      waves: {
        name: string;
        state: "queued" | "awaiting-approval" | "released" | "soaking" | "complete" | "failed";
        untilMs?: number;
        sites: {
          name: string;
          state: "queued" | "staging" | "staged" | "updating" | "active" | "failed" | "offline" | "skipped" | "pinned" | "rolled-back";
          version: number | null;
          commit?: string;
          pinnedTo?: number;
          reason: string;
          hold?: "release" | "parent" | "clock" | "window" | "lock";
          untilMs?: number;
        }[];
      }[];
    };
    Shared_e0c213d7: {
      name: string;
      owner?: string;
      path: string;
      readOnly?: boolean;
      subpath?: string;
      noCopy?: boolean;
      accessFromImage?: boolean;
      cache?: boolean;
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      seed?: string;
      backup?: {
        schedule?: string;
        verify?: string;
        timeZone?: string;
        keep?: number;
        copyTo?: ("store" | "peer")[];
        beforeUpdate?: boolean;
        hostFolders?: boolean;
        restoreIfMissing?: {
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          maxAge: number;
        };
        command?: string[];
        freeze?: boolean;
      } | "none";
    };
    Shared_75624868: {
      /** @default [] */
      at?: string[] | "per-site";
      port?: number;
      host?: string;
      tls?: "auto";
      path?: string;
      httpPort?: number | "none";
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      certificate?: string;
      /** @default false */
      proxyProtocol?: boolean;
      trustedProxies?: string[];
      scope?: "anywhere";
    };
    /** @default {} */
    Shared_17cb8a5a: {
      /** @description an amount of CPU such as 0.5 or 250m */
      cpu?: number;
      /** @description an amount of memory such as 64Mi or 1G */
      memory?: number;
      /** @description an amount of memory such as 64Mi or 1G */
      disk?: number;
      devices?: {
        [key: string]: number;
      };
      limits?: {
        /** @description an amount of CPU such as 0.5 or 250m */
        cpu?: number;
        /** @description an amount of memory such as 64Mi or 1G */
        memory?: number;
        memorySwap?: -1 | number;
        pids?: number;
        cpuset?: string;
        cpuShares?: number;
      };
    };
    /** @default {} */
    Shared_bef13abb: {
      policy?: "first-fit" | "least-loaded" | "best-fit" | "spread" | "nearest";
      /** @default [] */
      architecture?: string[];
      /** @default {} */
      labels?: {
        [key: string]: string;
      };
      area?: {
        latitude: number;
        longitude: number;
        radiusKm: number;
      };
      near?: {
        latitude: number;
        longitude: number;
      };
      location?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      site?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      cluster?: string;
      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      node?: string;
    };
    /** @default {} */
    Shared_64ef3796: {
      startup?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /** @description a duration from 100ms to 1h, such as 10s */
        interval?: number;
        /** @description a duration from 100ms to 1h, such as 10s */
        timeout?: number;
        /** @default 60 */
        threshold?: number;
      };
      readiness?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /** @description a duration from 100ms to 1h, such as 10s */
        interval?: number;
        /** @description a duration from 100ms to 1h, such as 10s */
        timeout?: number;
        /** @default 3 */
        threshold?: number;
      };
      liveness?: {
        http?: {
          /** @default / */
          path?: string;
          port?: string;
        };
        tcp?: {
          port?: string;
        };
        command?: string[];
        /** @description a duration from 100ms to 1h, such as 10s */
        interval?: number;
        /** @description a duration from 100ms to 1h, such as 10s */
        timeout?: number;
        /** @default 3 */
        threshold?: number;
      };
      engine?: components["schemas"]["Shared_a02d26b4"];
    };
    Shared_920d53dd: {
      /** @default [] */
      at: string[] | "per-site";
      port?: number;
      host?: string;
      tls?: "auto";
      path?: string;
      httpPort?: number | "none";
      /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
      certificate?: string;
      /** @default false */
      proxyProtocol: boolean;
      trustedProxies?: string[];
      scope?: "anywhere";
    };
    Shared_eeb06d17: {
      /**
       * @description an amount of CPU such as 0.5 or 250m
       * @default 0.1
       */
      cpu: number;
      /** @description an amount of memory such as 64Mi or 1G */
      memory?: number;
      /**
       * @description an amount of memory such as 64Mi or 1G
       * @default 0
       */
      disk: number;
      devices?: {
        [key: string]: number;
      };
      limits?: {
        /** @description an amount of CPU such as 0.5 or 250m */
        cpu?: number;
        /** @description an amount of memory such as 64Mi or 1G */
        memory?: number;
        memorySwap?: -1 | number;
        pids?: number;
        cpuset?: string;
        cpuShares?: number;
      };
    };
    Shared_4bfeef56: {
      architecture: string;
      runtimes: string[];
      lacksEngine?: true;
      lacksGuards?: {
        guard: string;
        remedy: string;
        exempt: number[] | null;
      }[];
      labels: {
        [key: string]: string;
      };
      unclearLabels: string[];
      position?: {
        latitude: number;
        longitude: number;
      };
      radiusKm: number;
      largest: {
        cpuMilli: number;
        memoryBytes: number;
        diskBytes: number;
        devices?: {
          [key: string]: number;
        };
      };
      points: {
        free: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
        count: number;
      }[];
      reclaimable?: {
        priority: number;
        free: {
          cpuMilli: number;
          memoryBytes: number;
          diskBytes: number;
          devices?: {
            [key: string]: number;
          };
        };
      }[];
    };
    Shared_d21f7edc: {
      code: "invalid_request" | "invalid_manifest" | "no_context" | "invalid_config" | "invalid_package" | "unknown_kind" | "too_large" | "too_slow" | "slow_reader" | "migration_failed" | "move_failed" | "update_failed" | "service_failed" | "rollout_halted" | "rollout_pending" | "unauthenticated" | "forbidden" | "token_unknown" | "token_expired" | "token_used_up" | "login_refused" | "provider_failed" | "token_malformed" | "wrong_ca" | "wrong_role" | "wrong_name" | "name_reserved" | "name_taken" | "key_revoked" | "clock_skew" | "not_a_member" | "identity_in_use" | "needs_approval" | "certificate_refused" | "not_found" | "namespace_missing" | "namespace_not_empty" | "other_application" | "needs_consent" | "changed_since_preview" | "would_lose_data" | "would_stop_services" | "conflict" | "schema_conflict" | "lock_closed" | "last_administrator" | "upgrade_needed" | "limit_reached" | "quota_exceeded" | "priority_not_allowed" | "rate_limited" | "impossible" | "unavailable" | "no_local_instance" | "not_leading" | "no_quorum" | "unreachable" | "timed_out" | "internal" | "data_dir_locked" | "data_dir_format" | "data_dir_read_only" | "data_dir_shared" | "data_dir_corrupt" | "data_dir_foreign" | "etcd_refused" | "etcd_untrusted" | "etcd_foreign" | "etcd_damaged" | "disk_full" | "port_in_use" | "cannot_listen" | "artifact_damaged" | "artifact_unavailable" | "command_not_found" | "instance_ended" | "copy_failed" | "image_not_found" | "image_refused" | "image_unavailable" | "image_invalid" | "volume_missing" | "node_unsuitable" | "device_missing" | "volume_failed" | "runtime_missing" | "users_unmeasurable" | "runtime_failed" | "artifact_missing" | "object_not_allowed" | "snapshot_damaged" | "backup_store_full" | "backup_allowance_used" | "backup_store_refused" | "wrong_backup_key" | "no_backup_peer" | "image_unsigned" | "topology_failed" | "cannot_pair" | "recovery_key_wrong" | "backup_damaged" | "backup_forged";
      message: string;
      hint: string;
      details: {
        field: string;
        message: string;
        file?: string;
        line?: number;
        column?: number;
      }[];
    };
  };
  responses: never;
  parameters: never;
  requestBodies: never;
  headers: never;
  pathItems: never;
}
export type $defs = Record<string, never>;
export interface operations {
  health: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Health"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  status: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Status"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  metrics: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/plain": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listPrometheusTargets: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            targets: string[];
            labels: {
              [key: string]: string;
            };
          }[];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstanceMetrics: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/plain": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listKinds: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                plural?: string;
                schema: {
                  [key: string]: unknown;
                };
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getKind: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              plural?: string;
              schema: {
                [key: string]: unknown;
              };
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putKind: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Kind";
          metadata: {
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            plural?: string;
            schema: {
              [key: string]: unknown;
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteKind: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listNamespaces: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_cd643336"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNamespace: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_cd643336"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putNamespace: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Namespace";
          metadata: {
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: {
            quota?: {
              /** @description an amount of CPU such as 4 or 500m */
              cpu?: number | string;
              /** @description an amount such as 512Mi or 8Gi */
              memory?: number;
              /** @description an amount such as 512Mi or 8Gi */
              disk?: number;
              instances?: number;
              tasks?: number;
              nodes?: number;
              kinds?: {
                [key: string]: number;
              };
            };
            rateLimit?: {
              requestsPerSecond: number;
              burst?: number;
            };
            maxPriority?: number;
            allow?: components["schemas"]["Shared_30c358c8"];
            require?: {
              runtimes?: ("container" | "javascript" | "process" | "python" | "vm" | "wasm")[];
              nodeLabels?: {
                [key: string]: string;
              };
              imageKeys?: string[];
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteNamespace: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listCleanupPolicys: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                [key: string]: string;
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getCleanupPolicy: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              [key: string]: string;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putCleanupPolicy: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "CleanupPolicy";
          metadata: {
            name: "default";
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /** @description a duration such as 30d, at least 1m */
            operations?: number | string;
            /** @description a duration such as 24h, at least 1m */
            orphans?: number | string;
            /** @description a duration such as 7d, at least 1m */
            images?: number | string;
            /** @description a duration such as 24h, at least 1m and at most 30d */
            metrics?: number | string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteCleanupPolicy: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listUsers: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              roles: string[];
              tokens: number;
              spec: Record<string, never>;
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getUser: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            roles: string[];
            tokens: number;
            spec: Record<string, never>;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putUser: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "User";
          metadata: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: Record<string, never>;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteUser: {
    parameters: {
      query?: {
        keep?: string;
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        to?: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            effect: "created" | "changed" | "unchanged" | "deleted";
            name: string;
            revocation?: {
              ended: components["schemas"]["TokenView"][];
              kept: components["schemas"]["TokenView"][];
              members: {
                name: string;
                kind: "node" | "cluster" | "replica";
                token: string;
              }[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listRoles: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              isBuiltIn: boolean;
              usedBy: string[];
              spec: {
                permissions: string[];
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getRole: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            isBuiltIn: boolean;
            usedBy: string[];
            spec: {
              permissions: string[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putRole: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Role";
          metadata: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            permissions: (("services.read" | "services.write" | "tasks.read" | "tasks.write" | "objects.read" | "objects.write" | "configs.read" | "configs.write" | "secrets.read" | "secrets.write" | "topologies.read" | "topologies.write" | "logs.read" | "instances.exec" | "host.mounts" | "host.network" | "host.capabilities" | "host.devices" | "host.user" | "host.unisolated" | "host.actions" | "host.privileged" | "host.kernel" | "nodes.read" | "nodes.write" | "nodes.shell" | "system.read" | "system.write" | "system.logs" | "namespaces.write" | "users.read" | "users.write" | "audit.read") | string)[];
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteRole: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listRoleBindings: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_12891d77"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getRoleBinding: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_12891d77"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putRoleBinding: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "RoleBinding";
          metadata: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            role: string;
            /** @default [] */
            users?: string[];
            /** @default [] */
            groups?: string[];
            /** @default [] */
            namespaces?: string[];
            /** @default [] */
            clusters?: string[];
            sites?: string[];
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteRoleBinding: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listConfigs: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_51c01c99"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getConfig: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_51c01c99"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putConfig: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_5bf7c482"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteConfig: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listSecrets: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_8ac5ce59"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getSecret: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_8ac5ce59"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putSecret: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_7cb0ff40"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteSecret: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listValueSets: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                sites?: string;
                values: {
                  [key: string]: string;
                };
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getValueSet: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              sites?: string;
              values: {
                [key: string]: string;
              };
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putValueSet: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "ValueSet";
          metadata: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            sites?: string;
            values: {
              [key: string]: string;
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteValueSet: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listSites: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_68dabb25"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getSite: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_68dabb25"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putSite: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Site";
          metadata: {
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: {
            region?: string;
            timeZone?: string;
            maintenanceWindows?: {
              days?: ("mon" | "tue" | "wed" | "thu" | "fri" | "sat" | "sun")[];
              from: string;
              to: string;
            }[];
            position?: {
              latitude: number;
              longitude: number;
            };
            values?: {
              [key: string]: string;
            };
            enrol?: {
              serial: string;
              until: string;
            };
            link?: "standard" | "metered";
            /** @description an amount of memory such as 64Mi or 1G */
            downloadRate?: number | string;
            /** @description an amount of memory such as 64Mi or 1G */
            monthlyBudget?: number;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteSite: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listQueues: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_f13a0763"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getQueue: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_f13a0763"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putQueue: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Queue";
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: {
            /**
             * @default fifo
             * @enum {string}
             */
            order?: "fifo" | "shortest" | "priority";
            /** @default {} */
            operations?: {
              /** @default 5 */
              maxWorkers?: number;
              /** @default 5 */
              capacity?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              fillInterval?: number;
              /** @default {} */
              retry?: {
                /**
                 * @default exponential
                 * @enum {string}
                 */
                delay?: "linear" | "exponential";
                /** @description a duration such as 500ms, 10s, 5m or 1h */
                first?: number;
                /** @default 0 */
                limit?: number;
              };
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteQueue: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listTopologys: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_7ec1a166"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getTopology: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_7ec1a166"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Topology";
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /**
             * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
             * @default default
             */
            queue?: string;
            dedicated?: boolean;
            /** @default {} */
            strategy?: {
              /**
               * @default rolling
               * @enum {string}
               */
              type?: "rolling" | "recreate" | "canary";
              share?: number;
            };
            regions: {
              [key: string]: {
                [key: string]: {
                  /** @default {} */
                  nodes?: {
                    [key: string]: {
                      /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                      name?: string;
                      labels?: {
                        [key: string]: string;
                      };
                    };
                  };
                  select?: string;
                  count?: number;
                  /** @default {} */
                  labels?: {
                    [key: string]: string;
                  };
                  voters?: number;
                  /**
                   * @default standing
                   * @enum {string}
                   */
                  leadership?: "standing" | "on-demand";
                  /** @description a duration such as 24h, at most 30d */
                  retention?: number | string;
                };
              };
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listScalingPolicys: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_ac59260b"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getScalingPolicy: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_ac59260b"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putScalingPolicy: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "ScalingPolicy";
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /**
             * @default nodes
             * @enum {string}
             */
            unit?: "nodes" | "clusters" | "regions";
            cluster?: string;
            region?: string;
            min: number;
            max: number;
            /** @default {} */
            up?: {
              /** @description a percentage such as 90% */
              cpu?: number;
              /** @description a percentage such as 90% */
              memory?: number;
              /** @description a duration such as 5m, at least 10s */
              for?: number;
            };
            /** @default {} */
            down?: {
              /** @description a percentage such as 90% */
              cpu?: number;
              /** @description a percentage such as 90% */
              memory?: number;
              /** @description a duration such as 5m, at least 10s */
              for?: number;
            };
            /** @default 1 */
            step?: number;
            /** @default  */
            prefer?: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteScalingPolicy: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listAlerts: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_868ab2c3"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getAlert: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_868ab2c3"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putAlert: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Alert";
          metadata: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /** @default  */
            select?: string;
            metric: "cpu" | "memory" | "disk" | "silent" | "health";
            /** @description a percentage such as 90% */
            above?: number | string;
            /** @description a duration such as 5m, at most 1d */
            for?: number | string;
            webhook?: string;
            format?: "json" | "alertmanager" | "teams" | "discord" | "google-chat";
            allowLocal?: boolean;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteAlert: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listArtifacts: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              usedBy: string[];
              spec: {
                sha256: string;
                bytes: number;
                /** @default false */
                folder: boolean;
                sharedWith?: string[];
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getArtifact: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            usedBy: string[];
            spec: {
              sha256: string;
              bytes: number;
              /** @default false */
              folder: boolean;
              sharedWith?: string[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putArtifact: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_764d7fbb"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteArtifact: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listTasks: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_197855b0"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getTask: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_197855b0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putTask: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_b56cb1b8"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteTask: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listExporters: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                endpoint: string;
                headers?: {
                  [key: string]: string;
                };
                signals: ("traces" | "events" | "output")[];
                interval: string;
                buffer: string;
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getExporter: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              endpoint: string;
              headers?: {
                [key: string]: string;
              };
              signals: ("traces" | "events" | "output")[];
              interval: string;
              buffer: string;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putExporter: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Exporter";
          metadata: {
            name: "default";
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            endpoint: string;
            /** @default {} */
            headers?: {
              [key: string]: string;
            };
            /**
             * @default [
             *     "traces",
             *     "events"
             *   ]
             */
            signals?: ("traces" | "events" | "output")[];
            /** @description a duration from 1s to 1h */
            interval?: number | string;
            /** @description a size from 64Ki to 1Gi */
            buffer?: number | string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteExporter: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listBackupStores: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                s3?: {
                  endpoint: string;
                  bucket: string;
                  prefix: string;
                  region: string;
                  accessKey: string;
                  secretKey: string;
                };
                retain: string;
                siteQuota: string;
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getBackupStore: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              s3?: {
                endpoint: string;
                bucket: string;
                prefix: string;
                region: string;
                accessKey: string;
                secretKey: string;
              };
              retain: string;
              siteQuota: string;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putBackupStore: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "BackupStore";
          metadata: {
            name: "default";
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            s3?: {
              endpoint: string;
              bucket: string;
              /** @default  */
              prefix?: string;
              /** @default us-east-1 */
              region?: string;
              accessKey: string;
              secretKey: string;
            };
            /** @description a duration such as 30d */
            retain?: number | string;
            /** @description a size such as 100Gi */
            siteQuota?: number | string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteBackupStore: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listCertificateIssuers: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              labels: {
                [key: string]: string;
              };
              createdAtMs: number;
              updatedAtMs: number;
              spec: {
                /** @default https://acme-v02.api.letsencrypt.org/directory */
                directory: string;
                email?: string;
                ca?: string;
                /**
                 * @default auto
                 * @enum {string}
                 */
                challenge: "auto" | "http-01" | "dns-01";
                /** @default 40 */
                hostsPerNamespace: number;
              };
            }[];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getCertificateIssuer: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            labels: {
              [key: string]: string;
            };
            createdAtMs: number;
            updatedAtMs: number;
            spec: {
              /** @default https://acme-v02.api.letsencrypt.org/directory */
              directory: string;
              email?: string;
              ca?: string;
              /**
               * @default auto
               * @enum {string}
               */
              challenge: "auto" | "http-01" | "dns-01";
              /** @default 40 */
              hostsPerNamespace: number;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putCertificateIssuer: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "CertificateIssuer";
          metadata: {
            name: "default";
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            /** @default https://acme-v02.api.letsencrypt.org/directory */
            directory?: string;
            email?: string;
            ca?: string;
            /**
             * @default auto
             * @enum {string}
             */
            challenge?: "auto" | "http-01" | "dns-01";
            /** @default 40 */
            hostsPerNamespace?: number;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteCertificateIssuer: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listGitSources: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_d2db3a98"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getGitSource: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_d2db3a98"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putGitSource: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "GitSource";
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          spec: {
            repository: string;
            /** @default HEAD */
            ref?: string;
            /** @default . */
            path?: string;
            /** @default [] */
            files?: string[];
            /** @description a duration from 1s to 1d */
            interval?: number | string;
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            user: string;
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            credentials?: string;
            knownHosts?: string;
            ca?: string;
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            webhookSecret?: string;
            /**
             * @default report
             * @enum {string}
             */
            drift?: "report" | "revert";
            /** @default false */
            suspend?: boolean;
            compose?: {
              perSite?: boolean;
              labels?: {
                [key: string]: string;
              };
              profiles?: string[];
              seed?: boolean;
            };
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteGitSource: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listApplications: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_24b06856"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_24b06856"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putApplication: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: "Application";
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: {
            /** @default false */
            spread?: boolean;
            backup?: {
              schedule?: string;
              verify?: string;
              timeZone?: string;
              keep?: number;
              copyTo?: ("store" | "peer")[];
              beforeUpdate?: boolean;
              hostFolders?: boolean;
              restoreIfMissing?: {
                /** @description a duration such as 500ms, 10s, 5m or 1h */
                maxAge: number;
              };
            } | "none";
            rollout?: components["schemas"]["Shared_5e901a29"];
            resources?: (components["schemas"]["Shared_5bf7c482"] | components["schemas"]["Shared_7cb0ff40"] | components["schemas"]["Shared_764d7fbb"] | components["schemas"]["Shared_b56cb1b8"] | components["schemas"]["ServiceInput"])[];
            source?: {
              revision?: 2;
              project: string;
              files: {
                path: string;
                text: string;
              }[];
              envFiles?: {
                path: string;
                text: string;
              }[];
              outerEnvFile?: {
                path: string;
                text: string;
              };
              fileSettings?: {
                [key: string]: string;
              };
              tree?: {
                path: string;
                facts: ({
                  type: "file";
                  mode: number;
                  bytes: number;
                  uid?: number;
                  gid?: number;
                } | {
                  type: "folder";
                  isEmpty: boolean;
                } | {
                  type: "link";
                  target: string;
                } | {
                  type: "other";
                }) | null;
                text?: string;
              }[];
              shell?: {
                [key: string]: string;
              };
              profiles?: string[];
              /** @default {} */
              labels?: {
                [key: string]: string;
              };
              secret?: string;
              additions?: {
                images: {
                  [key: string]: {
                    image: string;
                    architecture: string[];
                  };
                };
                seeds: {
                  [key: string]: string;
                };
              };
            };
            commit?: {
              id: string;
              author: string;
              subject: string;
            };
            accept?: string[];
            renamedVolumes?: {
              [key: string]: string;
            };
            inactive?: string[];
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listServices: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["ServiceView"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ServiceView"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putService: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["ServiceInput"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listUsableKinds: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              plural: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listCustomResources: {
    parameters: {
      query?: {
        namespace?: string;
        brief?: "true";
        limit?: number;
        after?: string;
      };
      path: {
        kind: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["CustomResource"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getCustomResource: {
    parameters: {
      query?: never;
      path: {
        kind: string;
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["CustomResource"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putCustomResource: {
    parameters: {
      query?: never;
      path: {
        kind: string;
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          apiVersion: "tendril/v1";
          kind: string;
          metadata: {
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            namespace?: string;
            /** @default {} */
            labels?: {
              [key: string]: string;
            };
          };
          /** @default {} */
          spec?: {
            [key: string]: unknown;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteCustomResource: {
    parameters: {
      query?: never;
      path: {
        kind: string;
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putCustomStatus: {
    parameters: {
      query?: never;
      path: {
        kind: string;
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          observedGeneration: number;
          createdAtMs?: number;
          status: {
            [key: string]: unknown;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  scaleService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          replicas: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listServiceVersions: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              generation: number;
              parentVersion?: number;
              createdAtMs: number;
              author?: string;
              commit?: {
                id: string;
                author: string;
                subject: string;
              };
              cause: "apply" | "rollback" | "failure" | "settings" | "restart";
              sameAs?: number;
              setting?: string;
              outcome: "open" | "worked" | "failed";
              isRejected?: true;
              isRollbackTarget?: true;
              reason: string;
              isPresent: boolean;
              change: string;
              spec?: components["schemas"]["ServiceSpec"] | {
                runtime?: null;
                variants: ({
                  runtime: string;
                  architecture?: string;
                } & {
                  [key: string]: unknown;
                })[];
                /** @default 1 */
                replicas: number | ("per-node" | "per-site");
                autoscale?: {
                  /** @default 1 */
                  min: number;
                  max: number;
                  /** @description a percentage from 1% to 1000% */
                  cpu?: number;
                  connections?: number;
                  /**
                   * @description a percentage from 0% to 50%
                   * @default 10
                   */
                  tolerance: number;
                  /**
                   * @description a duration such as 30s or 5m, at most 1h
                   * @default 30000
                   */
                  upAfter: number;
                  /**
                   * @description a duration such as 30s or 5m, at most 1h
                   * @default 300000
                   */
                  downAfter: number;
                };
                /** @default {} */
                env: {
                  [key: string]: string;
                };
                /** @default [] */
                configs: {
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  name: string;
                  folder?: string;
                  /**
                   * @default restart
                   * @enum {string}
                   */
                  onChange: "restart" | "signal" | "none";
                  /** @description an octal mode in quotes, such as "0644" */
                  mode?: number;
                  uid?: number;
                  gid?: number;
                }[];
                /** @default [] */
                secrets: {
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  name: string;
                  folder?: string;
                  /**
                   * @default restart
                   * @enum {string}
                   */
                  onChange: "restart" | "signal" | "none";
                  /** @description an octal mode in quotes, such as "0644" */
                  mode?: number;
                  uid?: number;
                  gid?: number;
                  templates?: {
                    [key: string]: string;
                  };
                }[];
                /** @default [] */
                files: {
                  path: string;
                  text: string;
                  /**
                   * @default restart
                   * @enum {string}
                   */
                  onChange: "restart" | "signal" | "none";
                  /** @description an octal mode in quotes, such as "0644" */
                  mode?: number;
                  uid?: number;
                  gid?: number;
                  readOnly?: boolean;
                }[];
                /** @default [] */
                artifacts: {
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  name: string;
                  path: string;
                  /** @description an octal mode in quotes, such as "0644" */
                  mode?: number;
                  uid?: number;
                  gid?: number;
                }[];
                /** @default [] */
                objects: {
                  keys: string;
                  /** @default false */
                  write: boolean;
                }[];
                /** @default [] */
                volumes: {
                  name: string;
                  owner?: string;
                  path: string;
                  readOnly?: boolean;
                  subpath?: string;
                  noCopy?: boolean;
                  accessFromImage?: boolean;
                  cache?: boolean;
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  seed?: string;
                  backup?: {
                    schedule?: string;
                    verify?: string;
                    timeZone?: string;
                    keep?: number;
                    copyTo?: ("store" | "peer")[];
                    beforeUpdate?: boolean;
                    hostFolders?: boolean;
                    restoreIfMissing?: {
                      /** @description a duration such as 500ms, 10s, 5m or 1h */
                      maxAge: number;
                    };
                    command?: string[];
                    freeze?: boolean;
                  } | "none";
                }[];
                backup?: {
                  schedule?: string;
                  verify?: string;
                  timeZone?: string;
                  keep?: number;
                  copyTo?: ("store" | "peer")[];
                  beforeUpdate?: boolean;
                  hostFolders?: boolean;
                  restoreIfMissing?: {
                    /** @description a duration such as 500ms, 10s, 5m or 1h */
                    maxAge: number;
                  };
                  command?: string[];
                  freeze?: boolean;
                } | "none";
                /** @default [] */
                uses: {
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  service: string;
                  /** @default [] */
                  names: string[];
                  /**
                   * @default any
                   * @enum {string}
                   */
                  choose: "any" | "round-robin" | "nearest";
                  near?: ("node" | "cluster") | number;
                  scope?: "anywhere";
                  port?: string;
                  allPorts?: boolean;
                }[];
                sharedWith?: string[];
                /** @default [] */
                ports: {
                  /**
                   * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
                   * @default http
                   */
                  name: string;
                  containerPort?: number;
                  hostPort?: number;
                  hostAddress?: string;
                  /**
                   * @default tcp
                   * @enum {string}
                   */
                  protocol: "tcp" | "udp";
                  reach?: "network" | "node" | "services";
                }[];
                /** @default [] */
                publish: components["schemas"]["Shared_55163b55"][];
                resources: components["schemas"]["Shared_dfdcac11"];
                placement: components["schemas"]["Shared_b32d11e4"];
                priority?: number;
                disconnect: {
                  /** @description a duration such as 500ms, 10s, 5m or 1h */
                  lostAfter?: number;
                  /** @default true */
                  replace: boolean;
                  /** @description a duration such as 500ms, 10s, 5m or 1h */
                  stopOnNodeAfter?: number;
                };
                update: components["schemas"]["Shared_2c8d789b"];
                rollout?: components["schemas"]["Shared_d67cbd55"];
                restart: {
                  /**
                   * @default always
                   * @enum {string}
                   */
                  policy: "always" | "on-failure" | "never";
                  maxAttempts?: number;
                  /**
                   * @description a duration such as 500ms, 10s, 5m or 1h
                   * @default 1000
                   */
                  backoff: number;
                  /**
                   * @description a duration such as 500ms, 10s, 5m or 1h
                   * @default 60000
                   */
                  maxBackoff: number;
                  /**
                   * @description a duration such as 500ms, 10s, 5m or 1h
                   * @default 30000
                   */
                  resetAfter: number;
                };
                dependsOn?: {
                  service: string;
                  /**
                   * @default started
                   * @enum {string}
                   */
                  condition: "started" | "healthy" | "completed";
                  required?: boolean;
                  restart?: boolean;
                }[];
                health: components["schemas"]["Shared_a7bf5a36"];
                selfOrganising?: {
                  /** @default 1 */
                  min: number;
                  max: number;
                  /** @description a duration such as 500ms, 10s, 5m or 1h */
                  latency?: number;
                  /**
                   * @description a duration such as 500ms, 10s, 5m or 1h
                   * @default 600000
                   */
                  idleAfter: number;
                  distance?: "measured";
                  handover?: "close";
                };
                confined?: true;
                /**
                 * @description a duration such as 500ms, 10s, 5m or 1h
                 * @default 10000
                 */
                stopGrace: number;
              };
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rollbackService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          to?: number | string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  restartService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  stopService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  startService: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getServiceUsers: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            instances: {
              id: string;
              node: string;
              copies: number;
              mostCopies: number;
              resources: {
                cpu: number;
                memory: number;
                disk: number;
                gpu?: number;
              };
              overload: ("cpu" | "memory" | "disk" | "gpu") | null;
              isIdle: boolean;
            }[];
            groups: {
              instance: string;
              networks: string[];
              users: number;
              position: {
                latitude: number;
                longitude: number;
              };
              latencyMs: number;
            }[];
            moves: {
              network: string;
              from: string;
              to: string;
              atMs: number;
              state: "moving" | "arrived" | "failed" | "unconfirmed";
            }[];
            failedMoves: {
              network: string;
              from: string;
              to: string;
              atMs: number;
              cause: "connection" | "resolver";
              reason: string;
              retryAtMs: number | null;
            }[];
            grid: components["schemas"]["Shared_5f1e5db3"];
            siblings: components["schemas"]["Shared_5f1e5db3"] | null;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rollbackApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          to?: number | string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  restartApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  stopApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  startApplication: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  resolveService: {
    parameters: {
      query: {
        for: string;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ChosenInstance"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listSiteSettings: {
    parameters: {
      query?: {
        site?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              source: string;
              sites: string;
              at: string[];
              value?: string;
              keys?: string[];
              application?: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  changeConfigKeys: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          keys: {
            [key: string]: string | null;
          };
          create?: {
            [key: string]: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_bbba17e0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  changeSecretKeys: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          keys: {
            [key: string]: string | null;
          };
          create?: {
            [key: string]: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_bbba17e0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  changeValueSetKeys: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          keys: {
            [key: string]: string | null;
          };
          create?: {
            [key: string]: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_bbba17e0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  changeSiteKeys: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          keys: {
            [key: string]: string | null;
          };
          create?: {
            [key: string]: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_bbba17e0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listInstances: {
    parameters: {
      query?: {
        service?: string;
        namespace?: string;
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["InstanceView"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstance: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["InstanceView"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  migrateInstance: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          cluster?: string;
          node?: string;
          live?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstanceLogs: {
    parameters: {
      query?: {
        follow?: "true" | "false";
        tail?: number;
        sinceMs?: number;
        timestamps?: "true" | "false";
        previous?: "true" | "false";
        grep?: string;
        ignoreCase?: "true" | "false";
        node?: string;
      };
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/plain": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  searchLogs: {
    parameters: {
      query?: {
        service?: string;
        application?: string;
        instance?: string;
        runs?: "current" | "all" | "previous";
        grep?: string;
        ignoreCase?: "true" | "false";
        sinceMs?: number;
        untilMs?: number;
        tail?: number;
        limit?: number;
        withinMs?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            lines: {
              atMs: number;
              site: string;
              node: string;
              service: string;
              instance: string;
              text: string;
            }[];
            isTruncated: boolean;
            unanswered: {
              name: string;
              reason: string;
            }[];
            gaps: {
              site: string;
              node: string;
              service: string;
              instance: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rebalance: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          service?: string;
          /** @default 10 */
          maxMoves?: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            moves: {
              instance: string;
              service: string;
              from: string;
              to: string;
              kind: "node" | "cluster";
              reason: string;
            }[];
            skipped: {
              service: string;
              reason: string;
            }[];
            end: "balanced" | "budget" | "effort";
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getReadings: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            firstMs: number;
            stepMs: number;
            series: {
              cpuMilli: (number | null)[];
              totalCpuMilli: (number | null)[];
              memoryBytes: (number | null)[];
              totalMemoryBytes: (number | null)[];
              diskPercent: (number | null)[];
              loadPercent: (number | null)[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNodeReadings: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            firstMs: number;
            stepMs: number;
            series: {
              cpuMilli: (number | null)[];
              totalCpuMilli: (number | null)[];
              memoryBytes: (number | null)[];
              totalMemoryBytes: (number | null)[];
              diskPercent: (number | null)[];
              loadPercent: (number | null)[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getClusterReadings: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            firstMs: number;
            stepMs: number;
            series: {
              cpuMilli: (number | null)[];
              totalCpuMilli: (number | null)[];
              memoryBytes: (number | null)[];
              totalMemoryBytes: (number | null)[];
              diskPercent: (number | null)[];
              loadPercent: (number | null)[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getServiceReadings: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            firstMs: number;
            stepMs: number;
            series: {
              cpuMilli: (number | null)[];
              totalCpuMilli: (number | null)[];
              memoryBytes: (number | null)[];
              totalMemoryBytes: (number | null)[];
              diskPercent: (number | null)[];
              loadPercent: (number | null)[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listNodes: {
    parameters: {
      query?: {
        recursive?: "true" | "false";
        withinMs?: number;
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["NodeList"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listClusters: {
    parameters: {
      query?: {
        limit?: number;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["ChildView"][];
            next?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNodeUsage: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["NodeUsage"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNode: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ChildView"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  removeNode: {
    parameters: {
      query?: {
        acceptLoss?: "true";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  cordonNode: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          cordoned: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  drainNode: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          draining: boolean;
          force?: boolean;
          moveVolumes?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  labelNode: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          labels: {
            [key: string]: string | null;
          };
          confirm?: string[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setNodeReportInterval: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          interval: (number | string) | null;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setNodeLink: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          link?: "standard" | "metered";
          /** @description an amount of memory such as 64Mi or 1G */
          downloadRate?: number | string;
          /** @description an amount of memory such as 64Mi or 1G */
          monthlyBudget?: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getCluster: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ChildView"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  removeCluster: {
    parameters: {
      query?: {
        acceptLoss?: "true";
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  cordonCluster: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          cordoned: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  drainCluster: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          draining: boolean;
          force?: boolean;
          moveVolumes?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  labelCluster: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          labels: {
            [key: string]: string | null;
          };
          confirm?: string[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setClusterReportInterval: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          interval: (number | string) | null;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  revokeCluster: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNodeConnections: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            connections: {
              instance: string;
              service: string;
              target: string;
              way: "kernel" | "node" | "direct" | "relayed";
              openedInMs: number;
              open: number;
              problem?: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listTokens: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["TokenView"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  createToken: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          role?: ("worker" | "free" | "cluster" | "enrol" | "voter" | "learner" | "admin" | "viewer" | "user") | "site";
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          user?: string;
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name?: string;
          /** @description a duration such as 500ms, 10s, 5m or 1h */
          ttl?: number | string;
          uses?: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["CreatedToken"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  revokeToken: {
    parameters: {
      query?: {
        keep?: string;
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        to?: string;
        rotate?: "true";
      };
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            effect: "created" | "changed" | "unchanged" | "deleted";
            name: string;
            revocation?: {
              ended: components["schemas"]["TokenView"][];
              kept: components["schemas"]["TokenView"][];
              members: {
                name: string;
                kind: "node" | "cluster" | "replica";
                token: string;
              }[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  previewTokenRevocation: {
    parameters: {
      query?: {
        keep?: string;
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        to?: string;
        rotate?: "true";
      };
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            effect: "created" | "changed" | "unchanged" | "deleted";
            name: string;
            revocation?: {
              ended: components["schemas"]["TokenView"][];
              kept: components["schemas"]["TokenView"][];
              members: {
                name: string;
                kind: "node" | "cluster" | "replica";
                token: string;
              }[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  previewUserDeletion: {
    parameters: {
      query?: {
        keep?: string;
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        to?: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            effect: "created" | "changed" | "unchanged" | "deleted";
            name: string;
            revocation?: {
              ended: components["schemas"]["TokenView"][];
              kept: components["schemas"]["TokenView"][];
              members: {
                name: string;
                kind: "node" | "cluster" | "replica";
                token: string;
              }[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  whoami: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            user?: string;
            groups?: string[];
            token?: {
              id: string;
              expiresAtMs: number | null;
            };
            roles: {
              role: string;
              namespaces: string[];
              clusters: string[];
            }[];
            permissions: string[];
            grants: {
              permissions: string[];
              namespaces: string[] | null;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteVolumeCopy: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          child: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  acceptVolumeLoss: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          child?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  adoptVolume: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          from: string;
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          child?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listVolumes: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              child: string;
              instance: string | null;
              otherInstances?: string[];
              createdAtMs: number;
              id?: string;
              problem?: "missing" | "loss-accepted" | "unknown";
              sizeBytes?: number;
              application?: string;
              policy?: {
                schedules: {
                  snapshot: {
                    cron: string;
                    timeZone: string;
                  }[];
                  verify: {
                    cron: string;
                    timeZone: string;
                  }[];
                };
                keep: number;
                copyTo: string[];
                isDefault: boolean;
                restoreMaxAgeMs?: number;
              };
              protection?: {
                state: "unprotected" | "pending" | "backed-up" | "none" | "cache";
                reason?: string;
              };
              backup?: {
                snapshotAtMs?: number;
                copiedAtMs?: number;
                verifiedAtMs?: number;
                overdueAtMs?: number;
                deadlineFromMs?: number;
                verifyProblem?: string;
                problem?: string;
              };
              beforeUpdate?: {
                application: string;
                undo: {
                  node: string;
                  snapshot: {
                    id: string;
                    createdAtMs: number;
                  };
                }[];
              };
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteVolume: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listEvents: {
    parameters: {
      query?: {
        after?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["EventView"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  watch: {
    parameters: {
      query?: {
        kind?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/event-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listDecisions: {
    parameters: {
      query?: {
        limit?: number;
        after?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["DecisionRecord"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  verifyDecisions: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ChainVerdict"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getDecision: {
    parameters: {
      query?: never;
      path: {
        number: number;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["DecisionRecord"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listAuditRecords: {
    parameters: {
      query?: {
        limit?: number;
        after?: number;
        before?: number;
        withinMs?: number;
        sinceMs?: number;
        untilMs?: number;
        user?: string;
        action?: string;
        subject?: string;
        namespace?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              number: number;
              atMs: number;
              sender: {
                name: string;
                token?: string;
                address?: string;
                parents?: string[];
              };
              action: string;
              subject: string;
              changes: {
                field: string;
                before: string | null;
                after: string | null;
              }[];
              unlisted: number;
              before: string;
              hash: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  verifyAuditTrail: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            ok: boolean;
            chains: {
              name: string;
              records: number;
              dropped: number;
              hash: string;
            }[];
            problem: string | null;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listReplicas: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["GroupView"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setReplicaRole: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          role: "voter" | "learner";
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  joinReplica: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["ReplicaJoinRequestInput"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ReplicaJoinResponse"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  renewReplica: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          csrPem: string;
          serverNames: string[];
          succession?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["IssuedCertificates"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  replicaSecrets: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Sealed"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  moveReplica: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          url: string;
          software: string;
          protocol: number;
          holdsAuthority?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  shareParentIdentity: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          formerKey: string;
          sealed: string;
          revision: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  addAuditRecord: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          action: string;
          subject: string;
          details: {
            [key: string]: string;
          };
          sender: {
            name: string;
            token?: string;
            address?: string;
            parents?: string[];
          };
          origin: {
            process: string;
            number: number;
            atMs: number;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getServiceDirectory: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["ServiceDirectory"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  wakeService: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          near: {
            latitude: number;
            longitude: number;
          } | null;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getCa: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["CaResponse"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  join: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["JoinRequestInput"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["JoinResponse"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  renew: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["RenewRequestInput"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["RenewResponse"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listActiveAlerts: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              id: string;
              type: "ServiceDown" | "UpdateFailed" | "UpdateUnconfirmed" | "TaskFailed" | "SiteOffline" | "NodeOffline" | "NodeFault" | "NodeWarning" | "SiteTraffic" | "NodeTraffic" | "DataUnprotected" | "DataEmptied" | "BackupOverdue" | "BackupVerifyFailed" | "OrchestratorBackupFailed" | "GitSyncFailed" | "CertificateFailed" | "SiteUnmirrored" | "SiteContested" | "SiteCloned" | "NodeCloned" | "SiteMoved" | "NodeMoved" | "Declared";
              severity: "critical" | "warning";
              kind: "service" | "application" | "task" | "site" | "node" | "orchestrator" | "alert";
              name: string;
              declaredAt: "here" | "below" | "above";
              namespace: string | null;
              sites: string[];
              summary: string;
              reason: string;
              sinceMs: number;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listObjects: {
    parameters: {
      query?: {
        pattern?: string;
        after?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              key: string;
              sha256: string;
              bytes: number;
              version: number;
              updatedAtMs: number;
              sharedWith?: string[];
              readAtMs?: number;
              ttlMs?: number;
              expiresInMs?: number;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setObjects: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          objects: {
            key: string;
            sha256: string;
            bytes: number;
            ifVersion?: number;
            sharedWith?: string[];
            /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
            ttl?: number | string;
          }[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteObjects: {
    parameters: {
      query: {
        pattern: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getObject: {
    parameters: {
      query?: never;
      path: {
        key: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            key: string;
            sha256: string;
            bytes: number;
            version: number;
            updatedAtMs: number;
            sharedWith?: string[];
            readAtMs?: number;
            ttlMs?: number;
            expiresInMs?: number;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getObjectAsChild: {
    parameters: {
      query?: {
        expires?: "true";
      };
      path: {
        key: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            key: string;
            sha256: string;
            bytes: number;
            version: number;
            updatedAtMs: number;
            sharedWith?: string[];
            readAtMs?: number;
            ttlMs?: number;
            expiresInMs?: number;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getBlob: {
    parameters: {
      query: {
        bytes: number;
        from: number;
      };
      path: {
        sha256: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/octet-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putBlob: {
    parameters: {
      query: {
        bytes: number;
        from: number;
        encoding?: "gzip";
      };
      path: {
        sha256: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            received: number;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getBlobAsChild: {
    parameters: {
      query: {
        bytes: number;
        from: number;
        bases?: string;
        patch?: string;
        patchFrom?: number;
        verify?: "true";
      };
      path: {
        sha256: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/octet-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getBlobAsReplica: {
    parameters: {
      query: {
        bytes: number;
        from: number;
      };
      path: {
        sha256: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/octet-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  copyBlobs: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          blobs: {
            sha256: string;
            bytes: number;
            /** @default false */
            folder?: boolean;
          }[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listInstanceObjects: {
    parameters: {
      query?: {
        pattern?: string;
        after?: string;
      };
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              key: string;
              sha256: string;
              bytes: number;
              version: number;
              updatedAtMs: number;
              sharedWith?: string[];
              readAtMs?: number;
              ttlMs?: number;
              expiresInMs?: number;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstanceObject: {
    parameters: {
      query?: {
        expires?: "true";
      };
      path: {
        id: string;
        key: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            key: string;
            sha256: string;
            bytes: number;
            version: number;
            updatedAtMs: number;
            sharedWith?: string[];
            readAtMs?: number;
            ttlMs?: number;
            expiresInMs?: number;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  setInstanceObject: {
    parameters: {
      query?: never;
      path: {
        id: string;
        key: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          sha256: string;
          bytes: number;
          ifVersion?: number;
          /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
          ttl?: number | string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            key: string;
            sha256: string;
            bytes: number;
            version: number;
            updatedAtMs: number;
            sharedWith?: string[];
            readAtMs?: number;
            ttlMs?: number;
            expiresInMs?: number;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteInstanceObject: {
    parameters: {
      query?: never;
      path: {
        id: string;
        key: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getAuthority: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            generation: number;
            fingerprint: string;
            rotatedAtMs: number | null;
            pending: {
              name: string;
              kind: "node" | "cluster" | "replica";
              state: "rotating" | "offline" | "held after a restore" | "needs approval";
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rotateAuthority: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          generation: number;
          now?: boolean;
          keptToken?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  approveMembers: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          names: string[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  confirmKey: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            pendingCa: string | null;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listCertificates: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              host: string;
              service: string;
              state: "pending" | "valid" | "failed" | "expired" | "unused";
              reason: string;
              nextOrderAtMs: number | null;
              issued?: {
                serial: string;
                directory: string;
                challenge: "http-01" | "dns-01";
                notBeforeMs: number;
                notAfterMs: number;
                sites: string[];
              };
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  renewCertificate: {
    parameters: {
      query?: never;
      path: {
        host: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          revoke?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  revealBackupKey: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          site: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            key: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  forgetBackupCopy: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          application: string;
          id: string;
          site?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            id: string;
            problems: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  exchangeBackupCopies: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/vnd.tendril.copy": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  execInInstance: {
    parameters: {
      query: {
        command: string[];
        stdin?: "true" | "false";
        terminal?: string;
        rows?: number;
        columns?: number;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  openNodeShell: {
    parameters: {
      query?: {
        command?: string[];
        stdin?: "true" | "false";
        terminal?: string;
        rows?: number;
        columns?: number;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  copyFromInstance: {
    parameters: {
      query: {
        path: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  copyToInstance: {
    parameters: {
      query: {
        path: string;
        name: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  connectToInstance: {
    parameters: {
      query?: {
        port?: string;
        dryRun?: "true" | "false";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  execAtSites: {
    parameters: {
      query: {
        command: string[];
        selector?: string;
        parallel?: number;
        timeoutMs?: number;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getTop: {
    parameters: {
      query?: {
        withinMs?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            nodes: {
              name: string;
              cpuMilli: number;
              memoryBytes: number;
              totalCpuMilli: number;
              totalMemoryBytes: number;
            }[];
            instances: {
              id: string;
              service: string;
              assignment?: string;
              node: string;
              cpuMilli: number;
              memoryBytes: number;
            }[];
            unanswered: {
              name: string;
              reason: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getNodeLogs: {
    parameters: {
      query?: {
        follow?: "true" | "false";
        tail?: number;
        sinceMs?: number;
      };
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/plain": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  enrol: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          token: string;
          secret: string;
          facts: {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            hostname: string;
            serial?: string;
            macAddresses: string[];
          };
          nowMs?: number;
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          formerName?: string;
          problem?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            approval: {
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              name: string;
              kind: "node" | "cluster";
              parent?: {
                url: string;
                caFingerprint: string;
              };
            } | null;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listEnrolments: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              id: string;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              hostname: string;
              serial?: string;
              macAddresses: string[];
              address: string;
              tokenId: string;
              member?: string;
              sinceMs: number;
              reason: string;
            }[];
            overflowingTokens: string[];
            disarmed?: {
              tokens: string[];
              sites: string[];
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  approveMachine: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          role: ("cluster" | "worker" | "free") | "site";
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            kind: "node" | "cluster";
            parent: {
              url: string;
              caFingerprint: string;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  referMachine: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          kind: "node" | "cluster";
          parent: {
            url: string;
            caFingerprint: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  syncGitSource: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          force?: boolean;
          accept?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            isFinished: boolean;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getEncryptionKey: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            publicKey: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listImages: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              namespace: string;
              name: string;
              digest: string;
              tags: string[];
              origin: "registry" | "pushed" | "parent";
              isSigned: boolean;
              stored: {
                architecture: string;
                bytes: number;
              }[];
              usedBy: string[];
              places: {
                name: string;
                state: string;
                reason: string;
              }[];
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  pushImage: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default default */
          namespace?: string;
          name: string;
          platforms: {
            config: {
              sha256: string;
              bytes: number;
            };
            layers: {
              sha256: string;
              bytes: number;
            }[];
          }[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  deleteImage: {
    parameters: {
      query: {
        namespace?: string;
        name: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  findMissingImageFiles: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default default */
          namespace?: string;
          name: string;
          platforms: {
            config: {
              sha256: string;
              bytes: number;
            };
            layers: {
              sha256: string;
              bytes: number;
            }[];
          }[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            missing: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  pullImage: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default default */
          namespace?: string;
          name: string;
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          login?: string;
          /** @default false */
          ifMissing?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            digest: string;
            architectures: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  downloadImage: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default default */
          namespace?: string;
          digest: string;
          architecture: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            state: "stored";
            contents: {
              sha256: string;
              bytes: number;
              /** @default false */
              folder: boolean;
            };
          } | {
            state: "downloading";
            progress: string;
          } | {
            state: "failed";
            code: "image_invalid" | "image_not_found" | "image_refused" | "image_unavailable" | "node_unsuitable" | "quota_exceeded";
            what: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  downloadImageAsChild: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default default */
          namespace?: string;
          digest: string;
          architecture: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            state: "stored";
            contents: {
              sha256: string;
              bytes: number;
              /** @default false */
              folder: boolean;
            };
          } | {
            state: "downloading";
            progress: string;
          } | {
            state: "failed";
            code: "image_invalid" | "image_not_found" | "image_refused" | "image_unavailable" | "node_unsuitable" | "quota_exceeded";
            what: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  searchPool: {
    parameters: {
      query?: {
        selector?: string;
        near?: string;
        exact?: "true" | "false";
        limit?: number;
        recursive?: "true" | "false";
        withinMs?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["PoolAnswer"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  promoteTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  revertTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  orphanTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  dissolveTopology: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default false */
          stop?: boolean;
          /** @default false */
          force?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listOperations: {
    parameters: {
      query?: {
        selector?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              id: string;
              topology: string;
              labels: {
                [key: string]: string;
              };
              action: "form" | "change" | "dissolve" | "replace" | "scale" | "promote" | "revert";
              state: "PENDING" | "IN_PROGRESS" | "CREATED" | "FAILED";
              reason: string;
              createdAtMs: number;
              endedAtMs: number | null;
              steps: {
                atMs: number;
                subject: string;
                message: string;
              }[];
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getOperation: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            id: string;
            topology: string;
            labels: {
              [key: string]: string;
            };
            action: "form" | "change" | "dissolve" | "replace" | "scale" | "promote" | "revert";
            state: "PENDING" | "IN_PROGRESS" | "CREATED" | "FAILED";
            reason: string;
            createdAtMs: number;
            endedAtMs: number | null;
            steps: {
              atMs: number;
              subject: string;
              message: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getFormation: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            formation: {
              number: number;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              cluster: string;
              firstNumber: number;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              founder?: string;
              meetingPoint?: {
                url: string;
                caFingerprint: string;
              };
              leadership: "standing" | "on-demand";
              retention?: number;
              dedicatedTo?: string;
              closed?: "all" | string[];
              members: {
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                node: string;
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                labels: {
                  [key: string]: string;
                };
                publicKeyFingerprint: string;
                isVoter: boolean;
              }[];
            } | null;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  foundCluster: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          number: number;
          url: string;
          caFingerprint: string;
          csrPem: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["JoinResponse"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  reportFormationProblem: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          number: number;
          reason: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listRuns: {
    parameters: {
      query?: {
        after?: string | (string & (unknown & unknown));
        limit?: number;
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        task?: string;
        newest?: "true" | "false";
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_f220e13e"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  submitRuns: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          runs: {
            id: string;
            /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
            name: string;
            spec?: {
              runtime: "process";
              command: string[];
              workingDir?: string;
              user?: string;
              isolation?: "none";
              /** @default {} */
              env?: {
                [key: string]: string;
              };
              configs?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              secrets?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                templates?: {
                  [key: string]: string;
                };
              }[];
              files?: {
                path: string;
                text: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                readOnly?: boolean;
              }[];
              artifacts?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                path: string;
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              /** @default [] */
              objects?: {
                keys: string;
                /** @default false */
                write?: boolean;
              }[];
              uses?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                /** @default [] */
                names?: string[];
                /**
                 * @default any
                 * @enum {string}
                 */
                choose?: "any" | "round-robin" | "nearest";
                near?: ("node" | "cluster") | "site" | number;
                scope?: "anywhere";
                port?: string;
                allPorts?: boolean;
              }[];
              /** @default [] */
              publish?: components["schemas"]["Shared_fb3006db"][];
              resources?: components["schemas"]["Shared_5504d3d5"];
              confined?: true;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              stopGrace?: number;
              select?: string;
              parallel?: number | (("per-node" | "per-site") | "per-cluster");
              rolling?: number;
              /**
               * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
               * @default default
               */
              queue?: string;
              /** @default 0 */
              priority?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              expected?: number;
              /** @default [] */
              inputs?: {
                object: string;
                path: string;
              }[];
              outputs?: {
                path: string;
                object: string;
                /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
                ttl?: number | string;
              }[];
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              timeout?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              offlineDeadline?: number;
              /**
               * @default [
               *     0
               *   ]
               */
              successExitCodes?: number[];
              /** @default 0 */
              retries?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              retryAfter?: number;
              /** @default [] */
              volumes?: {
                name: string;
                path: string;
                readOnly?: boolean;
                owner: string;
              }[];
            } | {
              runtime: "python" | "javascript";
              script: string;
              /** @default [] */
              args?: string[];
              user?: string;
              isolation?: "none";
              /** @default {} */
              env?: {
                [key: string]: string;
              };
              configs?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              secrets?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                templates?: {
                  [key: string]: string;
                };
              }[];
              files?: {
                path: string;
                text: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                readOnly?: boolean;
              }[];
              artifacts?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                path: string;
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              /** @default [] */
              objects?: {
                keys: string;
                /** @default false */
                write?: boolean;
              }[];
              uses?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                /** @default [] */
                names?: string[];
                /**
                 * @default any
                 * @enum {string}
                 */
                choose?: "any" | "round-robin" | "nearest";
                near?: ("node" | "cluster") | "site" | number;
                scope?: "anywhere";
                port?: string;
                allPorts?: boolean;
              }[];
              /** @default [] */
              publish?: components["schemas"]["Shared_fb3006db"][];
              resources?: components["schemas"]["Shared_5504d3d5"];
              confined?: true;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              stopGrace?: number;
              select?: string;
              parallel?: number | (("per-node" | "per-site") | "per-cluster");
              rolling?: number;
              /**
               * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
               * @default default
               */
              queue?: string;
              /** @default 0 */
              priority?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              expected?: number;
              /** @default [] */
              inputs?: {
                object: string;
                path: string;
              }[];
              outputs?: {
                path: string;
                object: string;
                /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
                ttl?: number | string;
              }[];
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              timeout?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              offlineDeadline?: number;
              /**
               * @default [
               *     0
               *   ]
               */
              successExitCodes?: number[];
              /** @default 0 */
              retries?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              retryAfter?: number;
              /** @default [] */
              volumes?: {
                name: string;
                path: string;
                readOnly?: boolean;
                owner: string;
              }[];
            } | {
              runtime: "container";
              image: string;
              /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              imageLogin?: string;
              imagePullPolicy?: "always" | "if-missing" | "never";
              directPull?: boolean;
              imageDigest?: string;
              entrypoint?: string[];
              command?: string[];
              user?: string;
              workingDir?: string;
              /** @default [] */
              mounts?: {
                source: string;
                target: string;
                /** @default false */
                readOnly?: boolean;
                create?: boolean;
                cache?: boolean;
                propagation?: "private" | "rprivate" | "shared" | "rshared" | "slave" | "rslave";
              }[];
              devices?: {
                source: string;
                target?: string;
                /** @default false */
                readOnly?: boolean;
              }[];
              tmpfs?: {
                path: string;
                /** @description an amount of memory such as 64Mi or 1G */
                size?: number;
                options?: string[];
              }[];
              capabilities?: {
                /** @default [] */
                add?: string[];
                /** @default [] */
                drop?: string[];
              };
              hostNetwork?: boolean;
              networks?: components["schemas"]["Shared_ad6fbec0"][];
              networkOf?: string;
              noNetwork?: boolean;
              hostname?: string;
              domainname?: string;
              /** @description an amount of memory such as 64Mi or 1G */
              shmSize?: number;
              init?: boolean;
              privileged?: boolean;
              readOnlyRoot?: boolean;
              dns?: string[];
              dnsSearch?: string[];
              dnsOptions?: string[];
              extraHosts?: {
                name: string;
                address: string;
              }[];
              securityOptions?: string[];
              sysctls?: {
                [key: string]: number | string;
              };
              ulimits?: {
                [key: string]: {
                  soft: number;
                  hard: number;
                };
              };
              groupAdd?: (number | string)[];
              stopSignal?: string;
              tty?: boolean;
              stdinOpen?: boolean;
              pid?: "host";
              ipc?: "host" | "private" | "shareable" | "none";
              uts?: "host";
              usernsMode?: "host";
              cgroupns?: "host" | "private";
              engineRuntime?: string;
              deviceCgroupRules?: string[];
              containerLabels?: {
                [key: string]: string;
              };
              oomScoreAdjust?: number;
              macAddress?: string;
              plainEnvironment?: boolean;
              allowPrivilegeEscalation?: boolean;
              allowRawSockets?: boolean;
              /** @default {} */
              env?: {
                [key: string]: string;
              };
              configs?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              secrets?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                templates?: {
                  [key: string]: string;
                };
              }[];
              files?: {
                path: string;
                text: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                readOnly?: boolean;
              }[];
              artifacts?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                path: string;
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              /** @default [] */
              objects?: {
                keys: string;
                /** @default false */
                write?: boolean;
              }[];
              uses?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                /** @default [] */
                names?: string[];
                /**
                 * @default any
                 * @enum {string}
                 */
                choose?: "any" | "round-robin" | "nearest";
                near?: ("node" | "cluster") | "site" | number;
                scope?: "anywhere";
                port?: string;
                allPorts?: boolean;
              }[];
              /** @default [] */
              publish?: components["schemas"]["Shared_fb3006db"][];
              resources?: components["schemas"]["Shared_5504d3d5"];
              confined?: true;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              stopGrace?: number;
              select?: string;
              parallel?: number | (("per-node" | "per-site") | "per-cluster");
              rolling?: number;
              /**
               * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
               * @default default
               */
              queue?: string;
              /** @default 0 */
              priority?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              expected?: number;
              /** @default [] */
              inputs?: {
                object: string;
                path: string;
              }[];
              outputs?: {
                path: string;
                object: string;
                /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
                ttl?: number | string;
              }[];
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              timeout?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              offlineDeadline?: number;
              /**
               * @default [
               *     0
               *   ]
               */
              successExitCodes?: number[];
              /** @default 0 */
              retries?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              retryAfter?: number;
              /** @default [] */
              volumes?: {
                name: string;
                path: string;
                readOnly?: boolean;
                owner: string;
              }[];
            } | {
              runtime: "vm";
              kernel?: string;
              initrd?: string;
              disk?: string;
              commandLine?: string;
              noNetwork?: boolean;
              user?: string;
              isolation?: "none";
              /** @default {} */
              env?: {
                [key: string]: string;
              };
              configs?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              secrets?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                templates?: {
                  [key: string]: string;
                };
              }[];
              files?: {
                path: string;
                text: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                readOnly?: boolean;
              }[];
              artifacts?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                path: string;
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              /** @default [] */
              objects?: {
                keys: string;
                /** @default false */
                write?: boolean;
              }[];
              uses?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                /** @default [] */
                names?: string[];
                /**
                 * @default any
                 * @enum {string}
                 */
                choose?: "any" | "round-robin" | "nearest";
                near?: ("node" | "cluster") | "site" | number;
                scope?: "anywhere";
                port?: string;
                allPorts?: boolean;
              }[];
              /** @default [] */
              publish?: components["schemas"]["Shared_fb3006db"][];
              resources?: components["schemas"]["Shared_5504d3d5"];
              confined?: true;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              stopGrace?: number;
              select?: string;
              parallel?: number | (("per-node" | "per-site") | "per-cluster");
              rolling?: number;
              /**
               * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
               * @default default
               */
              queue?: string;
              /** @default 0 */
              priority?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              expected?: number;
              /** @default [] */
              inputs?: {
                object: string;
                path: string;
              }[];
              outputs?: {
                path: string;
                object: string;
                /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
                ttl?: number | string;
              }[];
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              timeout?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              offlineDeadline?: number;
              /**
               * @default [
               *     0
               *   ]
               */
              successExitCodes?: number[];
              /** @default 0 */
              retries?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              retryAfter?: number;
              /** @default [] */
              volumes?: {
                name: string;
                path: string;
                readOnly?: boolean;
                owner: string;
              }[];
            } | {
              runtime: "wasm";
              module: string;
              /** @default [] */
              args?: string[];
              user?: string;
              isolation?: "none";
              /** @default {} */
              env?: {
                [key: string]: string;
              };
              configs?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              secrets?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                folder?: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                templates?: {
                  [key: string]: string;
                };
              }[];
              files?: {
                path: string;
                text: string;
                /**
                 * @default restart
                 * @enum {string}
                 */
                onChange?: "restart" | "signal" | "none";
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
                readOnly?: boolean;
              }[];
              artifacts?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                name: string;
                path: string;
                /** @description an octal mode in quotes, such as "0644" */
                mode?: number | string;
                uid?: number;
                gid?: number;
              }[];
              /** @default [] */
              objects?: {
                keys: string;
                /** @default false */
                write?: boolean;
              }[];
              uses?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                /** @default [] */
                names?: string[];
                /**
                 * @default any
                 * @enum {string}
                 */
                choose?: "any" | "round-robin" | "nearest";
                near?: ("node" | "cluster") | "site" | number;
                scope?: "anywhere";
                port?: string;
                allPorts?: boolean;
              }[];
              /** @default [] */
              publish?: components["schemas"]["Shared_fb3006db"][];
              resources?: components["schemas"]["Shared_5504d3d5"];
              confined?: true;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              stopGrace?: number;
              select?: string;
              parallel?: number | (("per-node" | "per-site") | "per-cluster");
              rolling?: number;
              /**
               * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
               * @default default
               */
              queue?: string;
              /** @default 0 */
              priority?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              expected?: number;
              /** @default [] */
              inputs?: {
                object: string;
                path: string;
              }[];
              outputs?: {
                path: string;
                object: string;
                /** @description a duration from 1s to 3650d, such as 90s, 12h or 30d */
                ttl?: number | string;
              }[];
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              timeout?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              offlineDeadline?: number;
              /**
               * @default [
               *     0
               *   ]
               */
              successExitCodes?: number[];
              /** @default 0 */
              retries?: number;
              /** @description a duration such as 500ms, 10s, 5m or 1h */
              retryAfter?: number;
              /** @default [] */
              volumes?: {
                name: string;
                path: string;
                readOnly?: boolean;
                owner: string;
              }[];
            };
            parameters?: {
              [key: string]: string;
            };
          }[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getRun: {
    parameters: {
      query?: {
        waitMs?: number;
      };
      path: {
        name: string | (string & (unknown & unknown));
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_f220e13e"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  cancelRun: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listTraces: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_1ef35034"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getTrace: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_1ef35034"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listSpans: {
    parameters: {
      query?: {
        recursive?: "true" | "false";
        withinMs?: number;
      };
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              trace: string;
              id: string;
              parent?: string;
              kind: "request" | "step" | "assigned" | "received";
              name: string;
              startMs: number;
              endMs: number;
              user: string;
              replica: string;
              subject?: string;
              children?: string[];
              status?: number;
              error?: string;
              site: string;
            }[];
            unanswered: {
              cluster: string;
              reason: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listExportBuffers: {
    parameters: {
      query?: {
        recursive?: "true" | "false";
        withinMs?: number;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              site: string;
              signal: "traces" | "events" | "output";
              records: number;
              bytes: number;
              dropped: number;
              exportedAtMs: number | null;
              problem: string;
            }[];
            unanswered: {
              cluster: string;
              reason: string;
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  relayTelemetry: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          site: string;
          signal: "traces" | "events" | "output";
          records: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            isDeferred: boolean;
            rejected: number;
            problem: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  upgradeNode: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_c555cc0d"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            version: string;
            platform: string;
            phase: "idle" | "preparing" | "prepared" | "restarting" | "starting" | "trial" | "failed";
            receivedBytes: number;
            nodeVersion?: string;
            key?: string;
            uptimeMs?: number;
            hold?: {
              reason: string;
              untilMs?: number;
            };
            problem: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  expectRestart: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  upgradeReplica: {
    parameters: {
      query?: {
        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        for?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": components["schemas"]["Shared_c555cc0d"];
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            version: string;
            platform: string;
            phase: "idle" | "preparing" | "prepared" | "restarting" | "starting" | "trial" | "failed";
            receivedBytes: number;
            nodeVersion?: string;
            key?: string;
            uptimeMs?: number;
            hold?: {
              reason: string;
              untilMs?: number;
            };
            problem: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rebootNode: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          step: "status" | "announce" | "reboot";
          bootId?: string;
          isForced?: boolean;
          isNow?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            bootId: string;
            uptimeMs: number;
            isLocked: boolean;
            phase: "idle" | "announced" | "stopping";
            failure?: string;
            waitsFor?: string;
            unready: string[];
            isSettled: boolean;
            hold?: {
              reason: string;
              untilMs?: number;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getPair: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            pair: {
              state: "mirrored" | "resyncing" | "alone" | "diverged";
              active: string;
              standby: string | null;
              takeover: "parent" | "router" | "manual";
              problem: string;
              address: string;
              bytes: number;
              offline: "manual" | "router";
              percent?: number;
              operation?: "pairing" | "switching" | "unpairing";
            } | null;
            box?: number;
            failure?: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  pairSite: {
    parameters: {
      query?: {
        dryRun?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          address?: string;
          bytes?: number;
          device?: string;
          cable?: string;
          offline?: "manual" | "router";
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  unpairPair: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  createPairToken: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            token: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  switchPair: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  discardPair: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  forceTakeover: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  askWitness: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          site: string;
          secret: string;
          box: number;
          name: string;
          term?: {
            epoch: number;
            witness: string;
          };
          isWaiting?: boolean;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            verdict: "granted" | "denied" | "forced" | "replaced" | "none";
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  registerPair: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          secretHash: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            witness: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  plan: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          resources: unknown[];
          lose?: string;
          now?: boolean;
          folderBytes?: {
            [key: string]: number;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            sites: {
              name: string;
              wave?: string;
              pinnedVersion?: number;
              unknown?: string;
              isLost?: true;
              changes: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                level: number;
                action: "start" | "stop" | "restart";
                count: number;
                nodes: string[];
              }[];
              problems: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                level: number;
                kind: "capacity" | "placement" | "value" | "data" | "clock";
                reason: string;
              }[];
              windowClosesAtMs?: number;
              downloadBytes: number | null;
            }[];
            failures: {
              name: string;
              outcome: "rolls-back" | "halts" | "waits" | "refused";
              reason: string;
            }[];
            lastWindowClosesAtMs: number | null;
            notes: string[];
            resources: components["schemas"]["ApplyResult"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  rehearse: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          messages: {
            afterMs: number;
            message: {
              type: "desired";
              session: string;
              epoch: string;
              from: number;
              to: number;
              /** @default false */
              more?: boolean;
              set: {
                id: string;
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                spec: components["schemas"]["Shared_b5d92c50"] | components["schemas"]["Shared_3dbb3438"] | components["schemas"]["Shared_82a8fdd8"] | components["schemas"]["Shared_fbcc1e9c"] | components["schemas"]["Shared_f32d005a"] | {
                  runtime?: unknown;
                  variants: ({
                    runtime: string;
                    architecture?: string;
                  } & {
                    [key: string]: unknown;
                  })[];
                  replicas?: number | (("per-node" | "per-site") | "per-cluster");
                  autoscale?: {
                    /** @default 1 */
                    min?: number;
                    max: number;
                    cpu?: number | string;
                    connections?: number;
                    tolerance?: number | string;
                    upAfter?: number;
                    downAfter?: number;
                  };
                  /** @default {} */
                  env?: {
                    [key: string]: string;
                  };
                  configs?: {
                    /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                    name: string;
                    folder?: string;
                    /**
                     * @default restart
                     * @enum {string}
                     */
                    onChange?: "restart" | "signal" | "none";
                    mode?: number | string;
                    uid?: number;
                    gid?: number;
                  }[];
                  secrets?: {
                    /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                    name: string;
                    folder?: string;
                    /**
                     * @default restart
                     * @enum {string}
                     */
                    onChange?: "restart" | "signal" | "none";
                    mode?: number | string;
                    uid?: number;
                    gid?: number;
                    templates?: {
                      [key: string]: string;
                    };
                  }[];
                  files?: {
                    path: string;
                    text: string;
                    /**
                     * @default restart
                     * @enum {string}
                     */
                    onChange?: "restart" | "signal" | "none";
                    mode?: number | string;
                    uid?: number;
                    gid?: number;
                    readOnly?: boolean;
                  }[];
                  artifacts?: {
                    /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                    name: string;
                    path: string;
                    mode?: number | string;
                    uid?: number;
                    gid?: number;
                  }[];
                  /** @default [] */
                  objects?: {
                    keys: string;
                    /** @default false */
                    write?: boolean;
                  }[];
                  volumes?: components["schemas"]["Shared_94b01961"][];
                  backup?: {
                    schedule?: string;
                    verify?: string;
                    timeZone?: string;
                    keep?: number;
                    copyTo?: ("store" | "peer")[];
                    beforeUpdate?: boolean;
                    hostFolders?: boolean;
                    restoreIfMissing?: {
                      maxAge: number;
                    };
                    command?: string[];
                    freeze?: boolean;
                  } | "none";
                  uses?: {
                    /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                    service: string;
                    /** @default [] */
                    names?: string[];
                    /**
                     * @default any
                     * @enum {string}
                     */
                    choose?: "any" | "round-robin" | "nearest";
                    near?: ("node" | "cluster") | "site" | number;
                    scope?: "anywhere";
                    port?: string;
                    allPorts?: boolean;
                  }[];
                  sharedWith?: string[];
                  /** @default [] */
                  ports?: {
                    /**
                     * @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
                     * @default http
                     */
                    name?: string;
                    containerPort?: number;
                    hostPort?: number;
                    hostAddress?: string;
                    /**
                     * @default tcp
                     * @enum {string}
                     */
                    protocol?: "tcp" | "udp";
                    reach?: "network" | "node" | "services";
                  }[];
                  /** @default [] */
                  publish?: components["schemas"]["Shared_5fc1d299"][];
                  /** @default {} */
                  resources?: {
                    cpu?: number;
                    memory?: number;
                    disk?: number;
                    devices?: {
                      [key: string]: number;
                    };
                    limits?: {
                      cpu?: number;
                      memory?: number;
                      memorySwap?: -1 | number;
                      pids?: number;
                      cpuset?: string;
                      cpuShares?: number;
                    };
                  };
                  placement?: components["schemas"]["Shared_25a87e6f"];
                  priority?: number;
                  /** @default {} */
                  disconnect?: {
                    lostAfter?: number;
                    /** @default true */
                    replace?: boolean;
                    stopOnNodeAfter?: number;
                  };
                  /** @default {} */
                  update?: {
                    /**
                     * @default rolling
                     * @enum {string}
                     */
                    strategy?: "rolling" | "recreate" | "canary";
                    order?: "start-first" | "stop-first";
                    /** @default 1 */
                    maxParallel?: number;
                    provenAfter?: number;
                    deadline?: number;
                    /** @default 5 */
                    maxFailures?: number;
                    /**
                     * @default automatic
                     * @enum {string}
                     */
                    rollback?: "automatic" | "manual";
                    maxLock?: number;
                  };
                  rollout?: {
                    waves: {
                      name: string;
                      sites?: string;
                      share?: number | string;
                      soak?: number;
                      maxFailed?: number | string;
                      /** @default 1 */
                      minSuccessful?: number;
                      /**
                       * @default automatic
                       * @enum {string}
                       */
                      approval?: "automatic" | "manual";
                    }[];
                    /**
                     * @default halt
                     * @enum {string}
                     */
                    onFailure?: "halt" | "rollback";
                  };
                  /** @default {} */
                  restart?: {
                    /**
                     * @default always
                     * @enum {string}
                     */
                    policy?: "always" | "on-failure" | "never";
                    maxAttempts?: number;
                    backoff?: number;
                    maxBackoff?: number;
                    resetAfter?: number;
                  };
                  dependsOn?: {
                    service: string;
                    /**
                     * @default started
                     * @enum {string}
                     */
                    condition?: "started" | "healthy" | "completed";
                    required?: boolean;
                    restart?: boolean;
                  }[];
                  health?: components["schemas"]["Shared_27749f88"];
                  selfOrganising?: {
                    /** @default 1 */
                    min?: number;
                    max: number;
                    latency?: number;
                    idleAfter?: number;
                    distance?: "measured";
                    handover?: "close";
                  };
                  confined?: true;
                  stopGrace?: number;
                  namespace?: string;
                  application?: {
                    name: string;
                    isSpread?: true;
                    isAbsent?: true;
                  };
                  sealed?: {
                    used: {
                      name: string;
                      folder?: string;
                      /**
                       * @default restart
                       * @enum {string}
                       */
                      onChange?: "restart" | "signal" | "none";
                      mode?: number | string;
                      uid?: number;
                      gid?: number;
                      templates?: {
                        [key: string]: string;
                      };
                      /** @default false */
                      isImageLogin?: boolean;
                      variant?: string;
                      hosts?: string[];
                      digest: string;
                    }[];
                    texts: string[];
                  };
                  isConfidential?: true;
                  siteTable?: components["schemas"]["Shared_0b6a6e0e"];
                  sitePatches?: {
                    patch: string;
                    paths: string[];
                  }[];
                  readonly blobs?: {
                    sha256: string;
                    bytes: number;
                    /** @default false */
                    folder?: boolean;
                    name: string;
                    path: string;
                    variant?: string;
                    isSeed?: true;
                    expiresInMs?: number;
                    mode?: number;
                    uid?: number;
                    gid?: number;
                  }[];
                  variant?: string;
                };
                restart?: number;
                manualVersion?: number;
                sameReleaseSince?: number;
                isFallback?: true;
                release?: number;
                commit?: {
                  id: string;
                  author: string;
                  subject: string;
                };
                version?: number;
                activation?: "held" | "now";
                orders?: components["schemas"]["Shared_a4581027"];
                skips?: number;
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                node?: string;
                near?: {
                  latitude: number;
                  longitude: number;
                };
                replaces?: string;
                isStaging?: true;
                displaces?: string[];
                isRollback?: true;
                allowedCopies?: number;
                requiredPorts?: string[];
                closeLock?: "update" | "rollback";
                stop?: {
                  id: number;
                  by: string;
                };
                migration?: {
                  id: string;
                  role: "source" | "target";
                  isCancelled?: true;
                };
                knownVolumes?: {
                  name: string;
                  owner?: string;
                  id: string;
                  folder?: string;
                  from?: {
                    name: string;
                    owner?: string;
                  };
                  aliases?: {
                    name: string;
                    owner?: string;
                  }[];
                  paths?: string[];
                  isLost?: true;
                }[];
                backup?: components["schemas"]["Shared_0535589b"][];
              }[];
              packed?: {
                set: {
                  id: string;
                  /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  service: string;
                  spec: string;
                  restart?: number;
                  manualVersion?: number;
                  sameReleaseSince?: number;
                  isFallback?: true;
                  release?: number;
                  commit?: {
                    id: string;
                    author: string;
                    subject: string;
                  };
                  version?: number;
                  activation?: "held" | "now";
                  orders?: components["schemas"]["Shared_a4581027"];
                  skips?: number;
                  /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  node?: string;
                  near?: {
                    latitude: number;
                    longitude: number;
                  };
                  replaces?: string;
                  isStaging?: true;
                  displaces?: string[];
                  isRollback?: true;
                  allowedCopies?: number;
                  requiredPorts?: string[];
                  closeLock?: "update" | "rollback";
                  stop?: {
                    id: number;
                    by: string;
                  };
                  migration?: {
                    id: string;
                    role: "source" | "target";
                    isCancelled?: true;
                  };
                  knownVolumes?: {
                    name: string;
                    owner?: string;
                    id: string;
                    folder?: string;
                    from?: {
                      name: string;
                      owner?: string;
                    };
                    aliases?: {
                      name: string;
                      owner?: string;
                    }[];
                    paths?: string[];
                    isLost?: true;
                  }[];
                  backup?: components["schemas"]["Shared_0535589b"][];
                  ciphertexts?: string[][];
                }[];
                specs: unknown[];
                texts: string[];
                isReset?: true;
              };
              unset: string[];
              withdrawn?: string[];
              siblings?: {
                [key: string]: {
                  bits: number;
                  cells: {
                    row: number;
                    column: number;
                    instances: number;
                    free: {
                      cpu: number;
                      memory: number;
                      disk: number;
                      gpu: number;
                    };
                    best: {
                      address: string;
                      port: number;
                      position: {
                        latitude: number;
                        longitude: number;
                      };
                      freeCpu: number;
                    };
                  }[];
                };
              };
              handover?: {
                instance: string;
                order: {
                  redirections: {
                    network: string;
                    address: string;
                    port: number;
                  }[];
                  leaving: string[];
                  expected: string[];
                };
              };
              unused?: string[];
              traces?: {
                [key: string]: {
                  id: string;
                  span: string;
                  user: string;
                };
              };
              contents?: {
                set: {
                  id: string;
                  select: string;
                  digest: string;
                  /** @default {} */
                  data?: {
                    [key: string]: string;
                  };
                  sealed?: string[];
                }[];
                unset: string[];
              };
              access?: {
                all: boolean;
                set: ({
                  type: "user";
                  level: number;
                  name: string;
                  tokens: {
                    id: string;
                    siteKey?: string;
                    createdAtMs: number;
                    expiresAtMs: number | null;
                    isExpired?: true;
                  }[];
                } | {
                  type: "binding";
                  level: number;
                  name: string;
                  role: string;
                  permissions: string[];
                  users: string[];
                  groups: string[];
                  namespaces: string[];
                  clusters: string[];
                } | {
                  type: "allowance";
                  level: number;
                  name: string;
                  allow: {
                    mounts?: {
                      path: string;
                      readOnly?: boolean;
                    }[];
                    devices?: string[];
                    capabilities?: string[];
                    users?: string[];
                    ports?: number[];
                    externalNetworks?: string[];
                    networkDrivers?: string[];
                    subnets?: string[];
                    hostNetwork?: boolean;
                    unisolated?: boolean;
                    actions?: boolean;
                    deviceCgroupRules?: string[];
                    macAddresses?: string[];
                    privileged?: boolean;
                    directPull?: boolean;
                    securityOptions?: string[];
                    engineRuntimes?: string[];
                    hostNamespaces?: ("pid" | "ipc" | "uts" | "user" | "cgroup")[];
                    sysctls?: string[];
                    ulimits?: string[];
                    priority?: boolean;
                  };
                  require?: {
                    runtimes?: ("container" | "javascript" | "process" | "python" | "vm" | "wasm")[];
                    nodeLabels?: {
                      [key: string]: string;
                    };
                    imageKeys?: string[];
                  };
                } | {
                  type: "former";
                  level: number;
                  name: string;
                  heir?: string;
                })[];
                unset: string[];
              };
              published?: {
                at: "" | string;
                port: number;
                host?: string;
                /** @default false */
                proxyProtocol?: boolean;
                staysInSite?: true;
                path?: string;
                site?: "" | string;
                redirectTo?: number;
                service: string;
                certificate?: {
                  digest: string;
                  texts: string[];
                };
                trustedProxies?: string[];
                challenges?: {
                  token: string;
                  response: string;
                }[];
              }[];
              labels?: {
                [key: string]: string | null;
              };
              imageRetentionMs?: number | null;
              clockMs?: number;
              diskQuotas?: {
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                namespace: string;
                level: number;
                bytes: number | null;
              }[];
              nextPart?: true;
              inventoryFrom?: number;
              heartbeatMs: number;
              isMetered?: true;
              isTimingOnly?: true;
              orchestrators?: string[];
              formation?: {
                number: number;
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                cluster: string;
                firstNumber: number;
                /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                founder?: string;
                meetingPoint?: {
                  url: string;
                  caFingerprint: string;
                };
                leadership: "standing" | "on-demand";
                retention?: number;
                dedicatedTo?: string;
                closed?: "all" | string[];
                members: {
                  /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  node: string;
                  /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  name: string;
                  labels: {
                    [key: string]: string;
                  };
                  publicKeyFingerprint: string;
                  isVoter: boolean;
                }[];
              };
              gossip?: {
                keyNumber: number;
                sealedKey?: string;
                members: {
                  /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                  name: string;
                  address: string | null;
                }[];
              };
              tasks?: {
                works?: {
                  number: number;
                  program: components["schemas"]["Shared_b5d92c50"] | components["schemas"]["Shared_3dbb3438"] | components["schemas"]["Shared_82a8fdd8"] | components["schemas"]["Shared_fbcc1e9c"] | components["schemas"]["Shared_f32d005a"];
                  rules: {
                    select?: string;
                    parallel?: number | (("per-node" | "per-site") | "per-cluster");
                    rolling?: number;
                    /**
                     * @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit
                     * @default default
                     */
                    queue?: string;
                    /** @default 0 */
                    priority?: number;
                    expected?: number;
                    /** @default [] */
                    inputs?: {
                      object: string;
                      path: string;
                    }[];
                    outputs?: {
                      path: string;
                      object: string;
                      ttl?: number | string;
                    }[];
                    timeout?: number;
                    offlineDeadline?: number;
                    /**
                     * @default [
                     *     0
                     *   ]
                     */
                    successExitCodes?: number[];
                    /** @default 0 */
                    retries?: number;
                    retryAfter?: number;
                  };
                }[];
                /** @default [] */
                start?: {
                  id: string;
                  name: string;
                  work: number;
                  env?: {
                    [key: string]: string;
                  };
                  series?: string;
                  trace?: {
                    id: string;
                    span: string;
                    user: string;
                  };
                }[];
                /** @default [] */
                stop?: string[];
                /** @default [] */
                recorded?: string[];
              };
              rotateKey?: boolean;
              exports?: {
                signals: ("traces" | "events" | "output")[];
                intervalMs: number;
                bufferBytes: number;
              } | null;
              siteLinks?: [
                string,
                {
                  link?: "standard" | "metered";
                  downloadRate?: number;
                  monthlyBudget?: number;
                }
              ][];
              schedules?: {
                windows: {
                  days?: ("mon" | "tue" | "wed" | "thu" | "fri" | "sat" | "sun")[];
                  from: string;
                  to: string;
                }[];
                timeZone: string;
                sites: ("" | string)[];
              }[];
              revocations?: string[];
              directory?: {
                entries: {
                  node: string;
                  key: string;
                  client: string;
                  service: string;
                  target: string;
                  address?: {
                    host: string;
                    port: number;
                  };
                }[];
                tickets: {
                  node: string;
                  key: string;
                  target: string;
                }[];
                removed?: string[];
              };
            };
          }[];
          lose?: "" | string;
          isPaced: boolean;
          withinMs: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            reports: {
              afterMs: number;
              report: {
                version: number;
                summary?: {
                  nodes: number;
                  total: {
                    cpuMilli: number;
                    memoryBytes: number;
                    diskBytes: number;
                    devices?: {
                      [key: string]: number;
                    };
                  };
                  free: {
                    cpuMilli: number;
                    memoryBytes: number;
                    diskBytes: number;
                    devices?: {
                      [key: string]: number;
                    };
                  };
                  taskRoom?: {
                    cpuMilli: number;
                    memoryBytes: number;
                    diskBytes: number;
                    devices?: {
                      [key: string]: number;
                    };
                  };
                  load: number;
                  groups: components["schemas"]["Shared_c4f3dfc4"][];
                  roundTripMs?: number;
                  devices?: {
                    kind: string;
                    path: string;
                    model: string;
                    user?: string;
                  }[];
                  nodeNames: string[];
                  namesComplete: boolean;
                  conditions?: {
                    type: string;
                    /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                    node: string;
                    detail: string;
                  }[];
                  firewallRestoredAtMs?: number;
                  isIncomplete?: true;
                  unavailable?: {
                    groups: components["schemas"]["Shared_c4f3dfc4"][];
                    nodeNames: string[];
                    namesComplete: boolean;
                    hasUnknown?: true;
                  };
                };
                changed: {
                  id: string;
                  state: "REQUESTED" | "SCHEDULED_CLUSTER" | "SCHEDULED_NODE" | "REFUSED" | "STARTING" | "RUNNING" | "COMPLETED" | "FAILED" | "STOPPED" | "LOST" | "MIGRATING" | "SCALING" | "STOPPING" | "TERMINATED";
                  reason: string;
                  node: string;
                  endpoints: {
                    name: string;
                    address: string;
                    port: number;
                  }[];
                  restarts: number;
                  sinceMs: number;
                  exitCode: number | null;
                  lastFailure?: {
                    reason: string;
                    atMs: number;
                  };
                  goodRelease?: number;
                  release?: number;
                  variant?: string;
                  ready?: false;
                  openPorts?: string[];
                  isStaged?: true;
                  hold?: {
                    cause: "release" | "parent" | "clock" | "window" | "lock";
                    isStaged: boolean;
                    untilMs?: number;
                    reason: string;
                  };
                  needsPrevious?: true;
                  outcomes?: {
                    site: "" | string;
                    state: "queued" | "staging" | "staged" | "updating" | "active" | "failed" | "offline" | "skipped" | "pinned" | "rolled-back";
                    reason: string;
                  }[];
                  preemption?: {
                    by?: string;
                    priority: number;
                    atMs: number;
                  };
                  lock?: {
                    state: "held" | "closed";
                    reason?: string;
                    untilMs?: number;
                  };
                  hasRun?: true;
                  isUnheard?: true;
                  readyCopies?: string[];
                  usage?: {
                    users: {
                      network: string;
                      users: number;
                      latencyMs: number;
                      isSlow?: true;
                    }[];
                    resources: {
                      cpu: number;
                      memory: number;
                      disk: number;
                      gpu?: number;
                    };
                    overload?: "cpu" | "memory" | "disk" | "gpu";
                    isIdle?: true;
                    copies?: number;
                    grid?: components["schemas"]["Shared_5f1e5db3"];
                    moves?: {
                      network: string;
                      address: string;
                      port: number;
                    }[];
                    handover?: {
                      leaving: {
                        network: string;
                        departure: "left" | "silent" | "connected" | "reconnecting";
                      }[];
                      seen: string[];
                    };
                  };
                  load?: {
                    cpu?: number;
                    connections?: number;
                  };
                  scaling?: {
                    site: string;
                    count: number;
                    state: "steady" | "rising" | "falling" | "oscillating" | "at-max" | "no-capacity" | "updating" | "unmeasured" | "has-data" | "stopped";
                    lastChange?: {
                      from: number;
                      to: number;
                      atMs: number;
                      reason: string;
                      reversals: number;
                    };
                    isOffline?: true;
                  }[];
                  updateFailures?: number;
                  isFinal?: true;
                  isQueued?: true;
                  isDownloading?: true;
                  isDeferred?: true;
                  silent?: string;
                  isSuspect?: true;
                  hasLostNode?: true;
                  awaitedChild?: string;
                  copies?: {
                    present: number;
                    wanted: number;
                  };
                  rolledBack?: {
                    version: number;
                    to?: number;
                    releases?: {
                      from: number;
                      to: number;
                    };
                    isRequested?: true;
                    reason: string;
                  };
                  problem?: {
                    kind: "down" | "unplaced" | "offline";
                    reason: string;
                    isPartial: boolean;
                  };
                  stoppedBy?: string;
                  overriddenStop?: number;
                  migration?: {
                    id: string;
                    phase: "waiting" | "disk" | "memory" | "paused" | "left" | "receiving" | "received" | "resumed" | "failed";
                    remainingBytes?: number;
                    totalBytes?: number;
                    pauseMs?: number;
                    problem?: string;
                  };
                }[];
                gone: string[];
                sites?: {
                  changed: {
                    path: "" | string;
                    contact: "online" | "offline" | "unconfirmed";
                    silentMs: number;
                    software: string;
                    overview: {
                      counts: {
                        nodes: number;
                        onlineNodes: number;
                        services: number;
                        readyServices: number;
                      };
                      nodes: {
                        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                        name: string;
                        state: string;
                        condition?: string;
                      }[];
                      services: {
                        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                        name: string;
                        level: number;
                        version: number | null;
                        release?: number | null;
                        state: string;
                        ready: number;
                        wanted: number;
                        reason: string;
                        hold?: {
                          cause: "release" | "parent" | "clock" | "window" | "lock";
                          isStaged: boolean;
                          untilMs?: number;
                          reason: string;
                        };
                        failure?: {
                          release: number;
                          reason: string;
                        };
                      }[];
                      failedTasks: {
                        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                        name: string;
                        run: string;
                        reason: string;
                        atMs: number;
                      }[];
                      alerts?: {
                        type: string;
                        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                        name: string;
                        level: number;
                        reason: string;
                      }[];
                      endedSites?: {
                        /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                        name: string;
                        key: string;
                        isRevoked: boolean;
                      }[];
                      pair?: {
                        state: "mirrored" | "resyncing" | "alone" | "diverged";
                        sinceMs: number;
                        active: string;
                        standby: string | null;
                        takeover: "parent" | "router" | "manual";
                        problem: string;
                      };
                    };
                  }[];
                  gone: string[];
                  isComplete?: true;
                };
              };
            }[];
            sites: {
              path: "" | string;
              unknown?: string;
              isLost?: true;
              changes: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                level: number;
                action: "start" | "stop" | "restart";
                count: number;
                nodes: string[];
              }[];
              problems: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                level: number;
                kind: "capacity" | "placement" | "value" | "data" | "clock";
                reason: string;
              }[];
              windowClosesAtMs?: number;
              contents: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                level: number;
                isPresent: boolean;
                image?: {
                  name: string;
                  digest?: string;
                  architecture: string;
                };
                blob?: {
                  sha256: string;
                  bytes: number;
                  /** @default false */
                  folder: boolean;
                };
              }[];
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstaller: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            packages: {
              sha256: string;
              bytes: number;
              platform: "linux-arm64" | "linux-x64";
              version: string;
            }[];
            scriptSha256: string;
            urls: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  putInstallPackage: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          sha256: string;
          bytes: number;
          platform: "linux-arm64" | "linux-x64";
          version: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstallScript: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "text/plain": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getInstallPackage: {
    parameters: {
      query: {
        from: number;
      };
      path: {
        sha256: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/octet-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getOrchestratorBackup: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            name: string;
            authority: string;
            settings: {
              recipient: string;
              schedule?: {
                cron: string;
                timeZone: string;
                keep: number;
                to?: string[];
              };
            } | null;
            lastRun: {
              atMs: number;
              problem: string | null;
            } | null;
            lastStoredAtMs: number | null;
            protection: {
              isRequired: boolean;
              problem: string | null;
              copies: {
                place: string;
                atMs: number;
                isOffMachine: boolean;
                missingImages: string[];
              }[];
              isStoreOnOwnDisk: boolean;
            };
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  configureOrchestratorBackup: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          recipient: string;
          endorsement: string;
          schedule?: {
            cron: string;
            timeZone: string;
            keep: number;
            to?: string[];
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  downloadOrchestratorBackup: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  keepParentBackup: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          sha256: string;
          part?: {
            recipient: string;
            fileBytes: number;
            offset: number;
            base64: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            isKept: boolean;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listOrchestratorBackups: {
    parameters: {
      query?: {
        site?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              name: string;
              bytes: number;
              storedAtMs: number;
            }[];
            problems?: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  fetchOrchestratorBackup: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @default  */
          site?: string;
          name?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "*/*": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  reviewRestore: {
    parameters: {
      query?: {
        on?: string;
      };
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            backupAtMs: number | null;
            members: {
              name: string;
              kind: "node" | "cluster";
              publicKeyFingerprint: string;
              differences: string[] | null;
              removal: string | null;
              isIncluded: boolean;
            }[];
            unknownMembers: {
              name: string;
              kind: "node" | "cluster";
              publicKeyFingerprint: string;
            }[];
            differences: string[];
            code: string;
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listHeldMembers: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  acceptRestore: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          on?: string;
          code: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": {
            items: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  admitUnknownMember: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
          name: string;
          key?: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getVolumeJob: {
    parameters: {
      query: {
        id: string;
        on?: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_eed99478"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  startVolumeJob: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          id: string;
          on?: string;
          action: {
            type: "snapshot";
          } | {
            type: "verify";
            snapshot: string;
          } | {
            type: "forget";
            snapshot: string;
          } | {
            type: "restore";
            snapshot: string;
            allowsOtherSite?: boolean;
            keepsSetuid?: boolean;
            discardsCurrent?: boolean;
          } | {
            type: "import";
            discardsCurrent?: boolean;
          } | {
            type: "copy";
            entry: string;
            path: string;
          };
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_eed99478"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  feedVolumeJob: {
    parameters: {
      query?: never;
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          id: string;
          on?: string;
          from: number;
          data: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_eed99478"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listSnapshots: {
    parameters: {
      query?: {
        on?: string;
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              id: string;
              repository: string;
              application: string;
              volumes: string[];
              hostFolders: string[];
              omittedMounts?: string[];
              releases?: {
                /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
                service: string;
                release: number;
                program: number;
                completed: number[];
              }[];
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              node: string;
              createdAtMs: number;
              order: number;
              trigger: "schedule" | "manual" | "before-update" | "before-restore";
              keep: number;
              sizeBytes: number;
              site: string;
              storedAtMs?: number;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              keptOn?: string;
              /** @description lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
              dataOn?: string;
              locations: ("local" | "peer" | "store")[];
            }[];
            problems: string[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  readVolumeFiles: {
    parameters: {
      query: {
        on?: string;
        path?: string;
        format: "list" | "tar" | "export";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/octet-stream": string;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listRollouts: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: components["schemas"]["Shared_6e074147"][];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  getRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_6e074147"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  pauseRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  resumeRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  promoteRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  skipRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  abortRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  expediteRollout: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  pinSite: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          site: string;
          version?: number;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  unpinSite: {
    parameters: {
      query?: {
        kind?: "Application" | "Service";
      };
      path: {
        name: string;
      };
    };
    requestBody: {
      content: {
        "application/json": {
          site: string;
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  listVolumeMoves: {
    parameters: {
      query?: never;
      path?: never;
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": {
            items: {
              id: string;
              phase: "queued" | "preparing" | "copying" | "switching" | "starting" | "moved" | "failed";
              instances: string[];
              from: string;
              to: string | null;
              volumes: string[];
              hostFolders: string[];
              problem?: string;
              waitsFor?: string;
              sentBytes?: number;
              pendingNodes: string[];
            }[];
          };
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  unlockInstance: {
    parameters: {
      query?: never;
      path: {
        id: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Outcome"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  apply: {
    parameters: {
      query?: {
        dryRun?: "true" | "false";
        basis?: string;
      };
      path?: never;
    };
    requestBody: {
      content: {
        "application/json": {
          resources: unknown[];
        };
      };
    };
    responses: {
      200: {
        content: {
          "application/json": components["schemas"]["Shared_bbba17e0"];
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
  notifyGitSource: {
    parameters: {
      query?: never;
      path: {
        /** @description NAME or NAME.NAMESPACE: lower-case letters, digits and "-", at most 63 characters, starting and ending with a letter or digit */
        name: string;
      };
    };
    requestBody?: never;
    responses: {
      200: {
        content: {
          "application/json": Record<string, never>;
        };
      };
      default: {
        content: {
          "application/json": components["schemas"]["Error"];
        };
      };
    };
  };
}
