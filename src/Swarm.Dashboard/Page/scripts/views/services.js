// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { h } from '../dom.js';
import { byName, count } from '../format.js';
import { healthOf } from '../model/summary.js';
import { addresses, badge, cpuUsage, empty, heading, memoryUsage, progressBar, stateOf, taskCount } from '../parts/basics.js';
import { table } from '../parts/table.js';
import { workOf } from '../parts/tasks.js';
import { refresh } from '../refresh.js';
import { to } from '../router.js';

const view = { filter: '', onlyProblems: false };

const columns = [
  {
    title: 'Name',
    sort: (service) => service.name,
    cell: (service) => [h('a', { href: to('services', service.id) }, service.name), service.stack && [' ', badge(service.stack)]],
  },
  { title: 'State', sort: (service) => healthOf(app.cluster, service).text, cell: (service) => stateOf(healthOf(app.cluster, service)) },
  {
    title: 'Tasks',
    sort: (service) => service.desired,
    descending: true,
    cell: (service) => h('span', { class: 'measure' }, progressBar(service), taskCount(service)),
  },
  { title: 'Image or program', sort: (service) => service.work, cell: workOf },
  { title: 'Hosts and ports', cell: (service) => addresses([service]) },
  {
    title: 'CPU', number: true, descending: true,
    sort: (service) => app.cluster.usageOf(service.id)?.cpus ?? 0, cell: (service) => cpuUsage(app.cluster.usageOf(service.id)),
  },
  {
    title: 'Memory', number: true, descending: true,
    sort: (service) => app.cluster.usageOf(service.id)?.memoryBytes ?? 0, cell: (service) => memoryUsage(app.cluster.usageOf(service.id)),
  },
];

/** Shows services as a table. */
export const serviceTable = (services) => table('services', 'Services', columns, services);

/** Renders the service list. */
export function servicesView() {
  const all = [...app.cluster.services.values()].sort((a, b) => byName(a.name, b.name));
  const words = view.filter.trim().toLowerCase();
  const shown = all
    .filter((service) => !words || `${service.name} ${service.work} ${addresses([service])} ${service.stack ?? ''}`.toLowerCase().includes(words))
    .filter((service) => !view.onlyProblems || service.phase !== 'converged' || healthOf(app.cluster, service).kind === 'bad');
  return {
    title: 'Services',
    content: [
      heading({ title: 'Services', words: all.length === 0 ? 'The cluster has no services.' : `${count(all.length, 'service')}.` }),
      h('div', { class: 'toolbar' },
        h('input', {
          type: 'search', class: 'grow', placeholder: 'Filter by name, image, host, port or stack', 'aria-label': 'Filter services',
          value: view.filter, oninput: (event) => change({ filter: event.target.value }),
        }),
        h('label', { class: 'check' }, h('input', {
          type: 'checkbox', checked: view.onlyProblems, onchange: (event) => change({ onlyProblems: event.target.checked }),
        }), 'Only changing or unhealthy services')),
      h('div', { class: 'panel' }, shown.length === 0
        ? empty(all.length === 0 ? ['Create a service with ', h('code', null, 'swarmctl service create'), '.'] : 'No services match the filter.')
        : serviceTable(shown)),
    ],
  };
}

function change(changes) {
  Object.assign(view, changes);
  refresh();
}
