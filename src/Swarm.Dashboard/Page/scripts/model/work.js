// SPDX-License-Identifier: Apache-2.0
// States and actions for job kinds, keyed work, leader-only work and locks. Rows omit zero values.

import { count } from '../format.js';

/** Describes work. The kinds `bad` and `busy` need attention. */
export function workState({ kind, hosts, waiting, running, failed, retrying, isPaused, isQueuePaused, schedules, problem, scheduleProblem }) {
  const noHost = !hosts && kind !== 'lock' && 'not registered on any host';
  const problems = [failed && kind !== 'keyed' && kind !== 'leaderOnly' && count(failed, 'failed job'), noHost, problem, scheduleProblem].filter(Boolean);
  if (problems.length > 0) return { kind: failed || problem || (noHost && (waiting || schedules)) ? 'bad' : 'busy', text: problems.join('; ') };
  if (retrying) return { kind: 'busy', text: `${count(retrying, 'job')} retrying` };
  if (isPaused) return { kind: 'idle', text: 'paused' };
  if (isQueuePaused) return { kind: 'idle', text: 'queue paused' };
  // A failed key waits to be restarted.
  if (waiting && kind === 'keyed') return { kind: 'busy', text: `${count(waiting, 'key')} without an owner` };
  if (waiting && kind === 'leaderOnly') return { kind: 'busy', text: 'waiting to start' };
  return running || waiting ? { kind: 'good', text: 'active' } : { kind: 'idle', text: 'idle' };
}

/** Finds work that needs attention in an API response. */
export function findWorkNotices({ data = [], error }) {
  if (error) return [{ kind: 'busy', type: 'work', id: '', name: 'Work', text: `status unavailable: ${error.message}` }];
  return data.map((work) => ({ ...workState(work), type: 'work', id: work.id, name: work.name }))
    .filter(({ kind }) => kind === 'bad' || kind === 'busy');
}

/** Gets a claim's actions as [kind, title] pairs. */
export function claimActions({ kind }, { state, notBefore, isStopping }) {
  const isOpen = state === 'waiting' || state === 'running';
  return [
    (state === 'failed' || state === 'canceled' || notBefore) && ['retry', 'Retry'],
    kind === 'job' && isOpen && !isStopping && ['cancel', 'Cancel'],
    kind === 'keyed' && ['cancel', 'Remove'],
    kind === 'job' && !isOpen && ['delete', 'Delete'],
    state === 'running' && ['revoke', 'Revoke'],
  ].filter(Boolean);
}
