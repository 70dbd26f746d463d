// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { details } from '../details.js';
import { h } from '../dom.js';
import { taskState } from '../model/states.js';
import { empty, facts, heading, elapsedTime, panel, stateOf, subtabs } from '../parts/basics.js';
import { logPanel } from '../parts/log.js';
import { explainSlot } from '../parts/stories.js';
import { shellPanel } from '../parts/terminal.js';
import { to } from '../router.js';
import { sandboxView } from './sandbox.js';

/** Renders the task page: state explanation, logs, or a shell. Also handles earlier tasks, which the live stream omits. */
export function taskView([id, tab = '']) {
  const { cluster } = app;
  const task = cluster.tasks.get(id);
  const known = tab ? {} : details(`tasks/${encodeURIComponent(id)}`, task ? JSON.stringify(task) : '');
  if (known.data?.sandbox && !cluster.problem) return sandboxView([known.data.sandbox]);
  const name = task ? cluster.nameOf(task) : known.data?.name ?? 'Previous task';
  const service = cluster.services.get(task?.service);
  const isRunning = task?.state === 'running';
  return {
    title: name,
    content: [
      heading({
        path: service ? { title: service.name, address: to('services', service.id) } : { title: 'Cluster', address: '#/' },
        title: name,
        words: task ? [stateOf(taskState(task)), task.since && [' ', h('span', { class: 'muted' }, elapsedTime(task.since))]]
          : (tab || known.data || known.error) && 'This task is no longer running.',
      }),
      subtabs('Task sections', ['tasks', id], tab, [['', 'Overview'], ['logs', 'Logs'], app.access.canChange && isRunning && ['shell', 'Shell']]),
      tab === 'logs' ? logPanel({ task: id }) : tab === 'shell' ? shell(id) : overview(id, task, service, known),
    ],
  };
}

const shell = (id) => app.access.canChange ? shellPanel(id)
  : app.access.isKnown && empty('You have read-only access and cannot open a shell.');

function overview(id, task, service, { data, error }) {
  const node = app.cluster.nodes.get(task?.node);
  const work = task?.work ?? service?.work ?? data?.work;
  const story = () => [
    data.task !== id && h('p', { class: 'muted' }, 'This describes a different task in the same slot.'),
    h('ul', { class: 'story' }, explainSlot(data)),
  ];
  return h('div', { class: 'columns' },
    panel('What happened', error ? h('p', { class: 'error' }, error.message) : data ? story() : empty('Loading…')),
    panel('Task', facts([
      ['Service', service && h('a', { href: to('services', service.id) }, service.name)],
      ['Kind', task?.kind],
      ['Node', node && h('a', { href: to('nodes', node.id) }, node.name)],
      ['Workload', work && h('span', { class: 'mono' }, work)],
      ['Restarts', task?.restarts > 0 && `${task.restarts} in a row`],
      ['ID', h('span', { class: 'mono' }, id)],
    ])));
}
