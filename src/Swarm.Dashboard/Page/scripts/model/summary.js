// SPDX-License-Identifier: Apache-2.0
import { byName, count, number } from '../format.js';
import { findCrashLoop, isBatchJob, nodeState, serviceState, taskState } from './states.js';
import { findWorkNotices } from './work.js';

/** Gets a service's health, including its tasks: a crash-looping task is running most of the time. */
export function healthOf(cluster, service) {
  const state = serviceState(service);
  return state.kind !== 'bad' && findCrashLoop(cluster.tasksOf(service.id)) ? { kind: 'bad', text: 'crash loop' } : state;
}

/** Describes the cluster in one or two sentences. */
export function summarize(cluster) {
  const nodes = [...cluster.nodes.values()];
  if (cluster.problem && nodes.length === 0) return 'The cluster state is unknown.';
  const ready = nodes.filter((node) => node.state === 'ready').length;
  let running = 0;
  let desired = 0;
  for (const service of cluster.services.values()) {
    if (isBatchJob(service)) continue;
    running += service.running;
    desired += service.desired;
  }

  if (cluster.problem) {
    return `The current state is unknown. At the last update, ${number(ready)} of ${count(nodes.length, 'node was', 'nodes were')} ready `
      + `and ${number(running)} of ${count(desired, 'task was', 'tasks were')} running.`;
  }

  const nodeText = ready === nodes.length
    ? nodes.length === 1 ? 'The node is ready.' : `All ${number(nodes.length)} nodes are ready.`
    : `${number(ready)} of ${number(nodes.length)} nodes are ready.`;
  return desired === 0 && running === 0
    ? `${nodeText} No services are running.`
    : `${nodeText} ${number(running)} of ${number(desired)} tasks are running.`;
}

/**
 * Finds nodes, services and work that need attention or are changing.
 * @returns {{kind: string, type: string, id: string, name: string, text: string}[]} Problems first.
 */
export function findNotices(cluster, work = {}) {
  const notices = findWorkNotices(work);
  for (const node of cluster.nodes.values()) {
    const state = nodeState(node);
    // An idle node is one an operator paused or drained.
    if (state.kind !== 'idle' && (state.kind !== 'good' || node.problem)) {
      notices.push({ kind: state.kind === 'bad' ? 'bad' : 'busy', type: 'nodes', id: node.id, name: node.name, text: describe(cluster, node) });
    }
  }

  for (const service of cluster.services.values()) {
    const state = serviceState(service);
    const tasks = cluster.tasksOf(service.id);
    const worst = findCrashLoop(tasks);
    if (state.kind === 'bad' || worst || service.phase === 'canary' || (service.phase === 'converging' && service.reason)) {
      // Failing tasks need attention; others may just be waiting.
      const isBad = state.kind === 'bad' || tasks.some((task) => taskState(task).kind === 'bad');
      const restarts = worst && `restarted ${number(worst.restarts)} times`;
      const text = !worst ? service.reason ?? state.text
        : service.reason ? `${service.reason} (${restarts})` : `${cluster.nameOf(worst)} was ${restarts} in a row`;
      notices.push({ kind: isBad ? 'bad' : 'busy', type: 'services', id: service.id, name: service.name, text });
    }
  }

  return notices.sort((a, b) => (a.kind === b.kind ? byName(a.name, b.name) : a.kind === 'bad' ? -1 : 1));
}

function describe(cluster, node) {
  const text = node.isSilent ? 'not responding' : node.problem ?? nodeState(node).text;
  if (node.role !== 'manager' || node.state !== 'down') return text;
  const managers = [...cluster.nodes.values()].filter(({ role }) => role === 'manager');
  const isLast = managers.filter(({ state }) => state !== 'down').length === Math.floor(managers.length / 2) + 1;
  return isLast ? `${text}. If one more manager fails, the cluster will lose quorum` : text;
}

const severities = { bad: 0, busy: 1, good: 2, idle: 3 };

/** Sort key that puts problems first. */
export const severityOf = (state) => severities[state.kind];

/** Finds the stacks. Each takes its worst service's state. Batch job tasks aren't counted, because they run to completion. */
export function findStacks(cluster) {
  const members = [...cluster.services.values()].filter((service) => service.stack).sort((a, b) => byName(a.name, b.name));
  return [...Map.groupBy(members, (service) => service.stack)].map(([name, services]) => {
    const sum = (value) => services.filter((service) => !isBatchJob(service)).reduce((total, service) => total + service[value], 0);
    const awakeFirst = services.toSorted((a, b) => !b.isSleeping - !a.isSleeping);
    const [state] = awakeFirst.map((service) => healthOf(cluster, service)).sort((a, b) => severityOf(a) - severityOf(b));
    return { id: name, name, services, state, mode: 'stack', running: sum('running'), desired: sum('desired'), usage: sumUsage(cluster, services) };
  }).sort((a, b) => byName(a.name, b.name));
}

/** Sums the latest usage of nodes or services. Undefined if none has usage data. */
export function sumUsage(cluster, objects) {
  const known = objects.map((object) => cluster.usageOf(object.id)).filter(Boolean);
  const sum = (value) => known.reduce((total, usage) => total + usage[value], 0);
  return known.length > 0 ? { cpus: sum('cpus'), memoryBytes: sum('memoryBytes') } : undefined;
}

/** Groups items by key, in first-seen order. Items without a key get their own group. */
export const groupByKey = (items, keyOf) => [...Map.groupBy(items, (item) => keyOf(item) || item).values()];

/** Gets a chart's time range in milliseconds: a round duration covering all samples, up to a day. */
export function chartTime(points, now) {
  const minutes = points.length > 0 ? (new Date(now) - new Date(points[0].at)) / 60_000 : 0;
  return ([10, 20, 30, 60, 120, 240, 480, 720].find((limit) => minutes <= limit) ?? 1440) * 60_000;
}

/** Splits samples at gaps so the chart doesn't draw across them. */
export function splitAtGaps(points, step) {
  const parts = [];
  points.forEach((point, i) => i > 0 && new Date(point.at) - new Date(points[i - 1].at) <= step ? parts.at(-1).push(point) : parts.push([point]));
  return parts;
}
