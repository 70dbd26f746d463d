// SPDX-License-Identifier: Apache-2.0
// State labels. The kind determines color and shape: "good", "busy" (transient), "bad" (needs attention) or "idle".

const taskStates = {
  new: ['busy', 'new'],
  pending: ['busy', 'waiting'],
  assigned: ['busy', 'assigned'],
  accepted: ['busy', 'accepted'],
  preparing: ['busy', 'preparing'],
  ready: ['busy', 'ready to start'],
  starting: ['busy', 'starting'],
  running: ['good', 'running'],
  complete: ['idle', 'completed'],
  shutdown: ['idle', 'stopped'],
  failed: ['bad', 'failed'],
  rejected: ['bad', 'rejected'],
  orphaned: ['bad', 'node lost'],
};

const crashLoop = 3;
const healthyTime = 10 * 60_000;

/** Describes a task. */
export function taskState(task) {
  const [kind, text] = taskStates[task.state] ?? ['idle', task.state];
  const isActive = kind === 'busy' || kind === 'good';
  if (isActive && task.isStopping) return { kind: 'idle', text: 'stopping' };
  return isActive && task.restarts >= crashLoop && !isHealthy(task)
    ? { kind: 'bad', text: `${text}, restarted ${task.restarts} times` }
    : { kind, text };
}

// A task inherits the restart count, which stops mattering after 10 minutes.
const isHealthy = (task) => task.state === 'running' && Date.now() - new Date(task.since) >= healthyTime;

const normalConditions = new Set(['running', 'completed', 'stopping']);
const normalStartTime = 10_000;

/** Returns whether a slot needs an explanation. An update starts many tasks, each taking only a few seconds. */
export const needsExplanation = (slot) => !normalConditions.has(slot.condition) && !isStartingNormally(slot);

const isStartingNormally = (slot) => (slot.condition === 'waiting' || slot.condition === 'starting')
  && slot.obstacles.length === 0 && !slot.advice && Date.now() - new Date(slot.since) < normalStartTime;

const day = 24 * 3_600_000;

/** Finds the past day's failures in recovered slots, newest first. Other slots list failures in their explanations. */
export const findRecentFailures = (slots) => slots.filter((slot) => !needsExplanation(slot))
  .flatMap(({ name, attempts }) => attempts.map((attempt) => ({ ...attempt, name })))
  .filter((attempt) => attempt.hasFailed && Date.now() - new Date(attempt.at) < day)
  .sort((a, b) => new Date(b.at) - new Date(a.at));

/** Returns whether a service is a batch job, whose tasks run to completion. */
export const isBatchJob = (service) => service.mode.endsWith('-job');

/** Describes a service. */
export function serviceState(service) {
  switch (service.phase) {
    case 'paused': return { kind: 'bad', text: 'update failed' };
    case 'rolledBack': return { kind: 'bad', text: 'rolled back' };
    case 'canary': return { kind: 'busy', text: 'awaiting promotion' };
    case 'stopped': return { kind: 'bad', text: 'stopped' };
    case 'converged':
      if (isBatchJob(service)) return { kind: 'idle', text: 'completed' };
      if (service.isSleeping) return { kind: 'good', text: 'sleeping' };
      return service.desired === 0 ? { kind: 'idle', text: 'no tasks' } : { kind: 'good', text: 'running' };
    default:
      if (service.waitsForData) return { kind: 'bad', text: 'waiting for data' };
      if (service.isUpdating) return { kind: 'busy', text: 'updating' };
      if (service.isPending && !(isBatchJob(service) && service.running > 0)) return { kind: 'busy', text: 'pending' };
      if (isBatchJob(service)) return { kind: 'busy', text: 'running' };
      return { kind: 'busy', text: service.running > service.desired ? 'stopping tasks' : 'starting tasks' };
  }
}

/** Finds the most-restarted task if the service is crash-looping. */
export function findCrashLoop(tasks) {
  const [worst] = tasks.filter((task) => task.restarts >= crashLoop && taskState(task).kind === 'bad').sort((a, b) => b.restarts - a.restarts);
  return worst;
}

const sandboxStates = { pending: 'busy', starting: 'busy', running: 'good', suspending: 'busy', suspended: 'idle', exited: 'idle', canceled: 'idle' };

/** Describes a run or a sandbox. */
export const sandboxState = ({ state }) => ({ kind: sandboxStates[state] ?? 'bad', text: state });

/** Gets what users call a run or a sandbox. A sandbox that can be suspended is a workspace. */
export const sandboxKind = ({ kind, canSuspend }) => canSuspend ? 'workspace' : kind;

/** Describes a node. */
export function nodeState(node) {
  if (node.state !== 'ready') return { kind: node.state === 'unknown' ? 'busy' : 'bad', text: node.state };
  if (node.isUnreachable) return { kind: 'bad', text: 'unreachable' };
  if (node.drainDeadline) return { kind: 'busy', text: 'draining' };
  if (node.availability === 'drain') return { kind: 'idle', text: 'drained' };
  if (node.availability === 'pause') return { kind: 'idle', text: 'paused' };
  return { kind: 'good', text: 'ready' };
}

/** Describes the progress of a service: "3 of 5 tasks are running". */
export function progressText(service) {
  if (service.isSleeping) return 'Scaled to zero. A task starts on demand';
  const tasks = service.desired === 1 ? 'task' : 'tasks';
  if (isBatchJob(service)) return `${service.updated} of ${service.desired} ${tasks} completed`;
  return `${service.running} of ${service.desired} ${tasks} ${service.desired === 1 ? 'is' : 'are'} running`;
}
