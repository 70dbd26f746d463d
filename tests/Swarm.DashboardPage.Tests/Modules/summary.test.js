// SPDX-License-Identifier: Apache-2.0
import { Cluster } from '/page/scripts/model/cluster.js';
import { chartTime, findNotices, findStacks, healthOf, splitAtGaps, summarize } from '/page/scripts/model/summary.js';
import { findRecentFailures, needsExplanation, nodeState, progressText, serviceState, taskState } from '/page/scripts/model/states.js';
import { advice } from '/page/scripts/parts/stories.js';
import { equal } from './equal.js';

function create(nodes, services) {
  const cluster = new Cluster();
  cluster.applyState({
    isComplete: true,
    removed: [],
    tasks: [],
    nodes: nodes.map((node, i) => ({ id: `n${i}`, name: `node-${i + 1}`, role: 'worker', state: 'ready', availability: 'active', ...node })),
    services: services.map((service, i) => ({ id: `s${i}`, name: `service-${i + 1}`, mode: 'replicated', work: '', phase: 'converged', ...service })),
  });
  return cluster;
}

const names = (cluster) => findNotices(cluster).map((notice) => `${notice.kind} ${notice.name}: ${notice.text}`);

export default {
  'links advice to the logs'() {
    const shown = JSON.stringify(advice('Read the output of the task with "swarmctl task logs t1". Correct it'));
    equal([true, false, true], ['#/tasks/t1/logs', 'swarmctl', 'Correct it'].map((text) => shown.includes(text)));
  },

  'distinguishes a sleeping service from a stopped one'() {
    const cluster = create([], [{ isSleeping: true, stack: 'a' }, { stack: 'a' }, { desired: 1, running: 1, stack: 'a' }]);
    equal(['sleeping', 'no tasks', 'running'], [...cluster.services.values()].map((service) => serviceState(service).text));
    equal('running', findStacks(cluster)[0].state.text);
  },

  'finds the recent crash of a task that runs again'() {
    const attempt = (task, minutes, hasFailed) => ({ task, hasFailed, at: new Date(Date.now() - minutes * 60_000).toISOString() });
    const attempts = [attempt('update', 1, false), attempt('crash', 2, true), attempt('old', 2000, true)];
    equal(['crash'], findRecentFailures([{ condition: 'running', attempts }, { condition: 'crashLoop', attempts }]).map(({ task }) => task));
  },

  'says when the next lost manager ends the quorum'() {
    const cluster = create([{ role: 'manager' }, { role: 'manager' }, { role: 'manager', state: 'down', problem: 'any words', isSilent: true }], []);
    equal(['bad node-3: not responding. If one more manager fails, the cluster will lose quorum'], names(cluster));
  },

  'fits the chart to the age of the cluster'() {
    equal([10, 120, 1440], [3, 61, 1444].map((minutes) => chartTime([{ at: 0 }], minutes * 60_000) / 60_000));
  },

  'shows a crash loop also while its task runs'() {
    const cluster = create([{}], [{ desired: 1, running: 1 }]);
    const add = (task) => cluster.applyState({ isComplete: false, removed: [], nodes: [], services: [], tasks: [{ id: 't1', service: 's0', node: 'n0', slot: 1, ...task }] });
    const [service] = cluster.services.values();

    add({ state: 'running', restarts: 30, since: new Date().toISOString() });
    equal(['bad service-1: service-1.1 was restarted 30 times in a row'], names(cluster));
    equal('crash loop', healthOf(cluster, service).text);

    add({ state: 'running', restarts: 30, since: new Date(Date.now() - 11 * 60_000).toISOString() });
    equal([], names(cluster));
    equal('running', healthOf(cluster, service).text);
  },

  'explains tasks that need long to start'() {
    const slot = (condition, seconds, more) =>
      ({ condition, since: seconds && new Date(Date.now() - seconds * 1000).toISOString(), obstacles: [], ...more });
    equal([true, true, true], [slot('starting', 15), slot('waiting', 15), slot('starting', null)].map(needsExplanation));
    equal([false, false, false], [slot('starting', 1), slot('waiting', 1), slot('running', 15)].map(needsExplanation));
    equal([true, true, true], [
      slot('waiting', 1, { obstacles: [{ node: 'n1', name: 'node-1', text: 'is drained' }] }),
      slot('starting', 1, { advice: 'See the output.' }),
      slot('crashLoop', 1),
    ].map(needsExplanation));
  },

  'gives a stack the state of its worst service, and does not count jobs'() {
    const cluster = create([], [
      { stack: 'shop', desired: 2, running: 2 }, { stack: 'shop', phase: 'paused', desired: 3, running: 1 },
      { stack: 'shop', mode: 'replicated-job', desired: 7 }, { desired: 1 },
    ]);
    equal([['shop', 'update failed', 3, 5]], findStacks(cluster).map((stack) => [stack.name, stack.state.text, stack.running, stack.desired]));
  },

  'does not connect measurements across a gap'() {
    equal([[0, 5], [15]], splitAtGaps([0, 5, 15].map((at) => ({ at })), 5).map((part) => part.map((point) => point.at)));
  },

  'describes the cluster'() {
    equal([
      'The node is ready. No services are running.',
      'All 2 nodes are ready. 1,999 of 2,000 tasks are running.',
      '1 of 2 nodes are ready. 1 of 1 tasks are running.',
    ], [
      create([{}], []),
      create([{}, {}], [{ desired: 1500, running: 1500 }, { desired: 500, running: 499 }, { mode: 'replicated-job', desired: 7 }]),
      create([{}, { state: 'down' }], [{ desired: 1, running: 1 }]),
    ].map(summarize));
  },

  'lists problems first, and nothing that an operator requested'() {
    const cluster = create(
      [{ state: 'down', problem: 'no heartbeat' }, { availability: 'drain', problem: 'drained' }, { problem: 'its disk is full' }],
      [{ phase: 'paused', reason: 'the update failed' }, { phase: 'converging', reason: 'no suitable node' }, { phase: 'converging', isUpdating: true }]);
    equal([
      'bad node-1: no heartbeat', 'bad service-1: the update failed', 'busy node-3: its disk is full', 'busy service-2: no suitable node',
    ], names(cluster));
  },

  'lists a service whose tasks fail again and again as a problem'() {
    const cluster = create([{}], [{ phase: 'converging', reason: 'exit code 3' }]);
    cluster.applyState({ removed: [], nodes: [], services: [], tasks: [{ id: 't1', service: 's0', state: 'ready', restarts: 3 }] });
    equal(['bad service-1: exit code 3 (restarted 3 times)'], names(cluster));
  },

  'describes tasks'() {
    equal([
      { kind: 'good', text: 'running' }, { kind: 'idle', text: 'stopping' }, { kind: 'bad', text: 'starting, restarted 4 times' },
      { kind: 'bad', text: 'failed' }, { kind: 'idle', text: 'stopped' }, { kind: 'good', text: 'running' },
    ], [
      { state: 'running', restarts: 2 }, { state: 'running', isStopping: true }, { state: 'starting', restarts: 4 },
      { state: 'failed', isStopping: true, restarts: 4 }, { state: 'shutdown', isStopping: true },
      { state: 'running', restarts: 4, since: '2020-01-01T00:00:00Z' },
    ].map(taskState));
  },

  'describes services and nodes'() {
    const services = [...create([], [{ mode: 'global-job' }, { phase: 'rolledBack' }, { phase: 'converging', isUpdating: true }]).services.values()];
    equal(['completed', 'rolled back', 'updating'], services.map((service) => serviceState(service).text));
    equal(['0 of 1 task completed', '2 of 3 tasks are running'], [
      { mode: 'replicated-job', updated: 0, desired: 1 }, { mode: 'global', running: 2, desired: 3 },
    ].map(progressText));
    equal(['ready', 'unreachable', 'drained', 'down'], [
      { state: 'ready', role: 'worker', availability: 'active' }, { state: 'ready', role: 'manager', availability: 'active', isUnreachable: true },
      { state: 'ready', role: 'worker', availability: 'drain' }, { state: 'down', role: 'manager', availability: 'drain' },
    ].map((node) => nodeState(node).text));
  },
};
