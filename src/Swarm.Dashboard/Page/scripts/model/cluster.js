// SPDX-License-Identifier: Apache-2.0
// Cluster state from the live stream, indexed for the views.

const historyLength = 60;

/** Consumes live stream events. */
export class Cluster {
  nodes = new Map();
  services = new Map();
  tasks = new Map();
  /** Whether a full snapshot has arrived. */
  isLoaded = false;
  /** Whether CPU and memory usage is available. */
  hasUsage = false;
  /** The IDs of runs and sandboxes by task ID. Tasks don't carry them. */
  sandboxIds = {};

  #byNode = new Map();
  #byService = new Map();
  #usage = new Map();
  #versions = new Map();
  #version = 0;
  #problem = null;
  #currentAt = null;
  #silentSince = null;

  /** Why the state may be stale, or null. */
  get problem() {
    return this.#silentSince === null ? this.#problem : "the dashboard's server is not responding. Check it and your connection, or open the dashboard on another host";
  }

  /** When a stale state was last current, or null if that is unknown. */
  get currentAt() {
    return this.#problem ? this.#currentAt : this.#silentSince;
  }

  /** Records when the server was last heard from, or null while it is responding. */
  setSilentSince(time) {
    this.#silentSince = time;
  }

  /** Applies a `state` event, which omits zero values. */
  applyState(state) {
    this.#version++;
    if (state.isComplete) {
      this.nodes = new Map();
      this.services = new Map();
      this.tasks = new Map();
      this.#byNode = new Map();
      this.#byService = new Map();
      this.#versions = new Map();
    }

    for (const id of state.removed) this.#remove(id);
    for (const node of state.nodes) {
      this.nodes.set(node.id, { cpus: 0, memoryBytes: 0, ...node });
      this.#touch(node.id);
    }
    for (const service of state.services) {
      // Task names include the service name.
      if (this.services.get(service.id)?.name !== service.name) {
        for (const task of this.tasksOf(service.id)) this.#touch(task.node);
      }
      this.services.set(service.id, { desired: 0, running: 0, updated: 0, ...service });
      this.#touch(service.id);
    }
    for (const row of state.tasks) {
      const task = { slot: 0, restarts: 0, ...row };
      this.#removeTask(task.id);
      this.tasks.set(task.id, task);
      add(this.#byNode, task.node ?? '', task);
      add(this.#byService, task.service ?? '', task);
      this.#touch(task.node);
      this.#touch(task.service);
    }

    this.#problem = state.problem ?? null;
    this.#currentAt = state.currentAt ?? null;
    this.isLoaded = true;
  }

  /** Applies a `usage` event. */
  applyUsage(usage) {
    this.#version++;
    this.hasUsage = true;
    const known = new Set();
    for (const row of [...usage.nodes, ...usage.services]) {
      known.add(row.id);
      const history = this.#usage.get(row.id) ?? [];
      history.push({ cpus: row.cpus ?? 0, memoryBytes: row.memoryBytes ?? 0 });
      if (history.length > historyLength) history.shift();
      this.#usage.set(row.id, history);
      this.#touch(row.id);
    }

    for (const id of this.#usage.keys()) {
      if (!known.has(id)) {
        this.#usage.delete(id);
        this.#touch(id);
      }
    }
  }

  /** Gets a node's tasks, or unassigned tasks if no ID is given. */
  tasksOn(node = '') {
    return [...this.#byNode.get(node)?.values() ?? []];
  }

  /** Gets a service's tasks, or standalone tasks if no ID is given. */
  tasksOf(service = '') {
    return [...this.#byService.get(service)?.values() ?? []];
  }

  /** Gets the latest usage for a node or service: `{cpus, memoryBytes}`, or undefined. */
  usageOf(id) {
    return this.#usage.get(id)?.at(-1);
  }

  /** Gets node or service usage since the page was opened, oldest first. */
  usageHistoryOf(id) {
    return this.#usage.get(id) ?? [];
  }

  /** Gets a number that changes whenever the node, its tasks or its usage do. */
  versionOf(id) {
    return this.#versions.get(id) ?? 0;
  }

  /** Gets the name of a task: web.3, web.node-1 for a global service, or the ID of its run or sandbox. */
  nameOf(task) {
    const service = this.services.get(task.service)?.name;
    if (!service && !task.kind) return task.id;
    if (!service) return Object.hasOwn(this.sandboxIds, task.id) ? `${task.kind} ${this.sandboxIds[task.id]}` : `${task.kind}.${task.id}`;
    return `${service}.${task.slot || (this.nodes.get(task.node)?.name ?? task.id)}`;
  }

  #touch(id) {
    if (id) this.#versions.set(id, this.#version);
  }

  #remove(id) {
    this.#removeTask(id);
    this.nodes.delete(id);
    this.services.delete(id);
    this.#versions.delete(id);
  }

  #removeTask(id) {
    const task = this.tasks.get(id);
    if (!task) return;
    this.tasks.delete(id);
    this.#byNode.get(task.node ?? '')?.delete(id);
    this.#byService.get(task.service ?? '')?.delete(id);
    this.#touch(task.node);
    this.#touch(task.service);
  }
}

function add(index, key, task) {
  const tasks = index.get(key);
  if (tasks) tasks.set(task.id, task);
  else index.set(key, new Map([[task.id, task]]));
}
