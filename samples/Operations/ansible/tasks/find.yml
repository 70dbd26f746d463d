# Finds out whether this machine is a node, and whether it is a manager that responds.
- name: Check for a node certificate
  ansible.builtin.stat:
    path: /var/lib/swarmd/certificates/swarm-node.crt
  register: swarm_certificate

- name: Check whether the node is running
  ansible.builtin.command: systemctl is-active swarmd
  register: swarm_service
  changed_when: false
  failed_when: false
  when: swarm_certificate.stat.exists | default(false)

- name: Update a stopped node's options in case they prevent it from starting
  ansible.builtin.template:
    src: options.j2
    dest: /etc/swarmd/options
    mode: '0600'
  register: swarm_corrected
  when: swarm_service.stdout | default('active') != 'active' and 'removed' not in group_names

- name: Start the node if it is stopped
  ansible.builtin.import_tasks: run.yml
  vars:
    swarm_target: "{{ 'restarted' if swarm_corrected is changed else 'started' }}"
  when: swarm_certificate.stat.exists | default(false)

- name: Check for manager keys
  ansible.builtin.stat:
    path: /var/lib/swarmd/manager-keys
  register: swarm_keys
  when: swarm_certificate.stat.exists | default(false)

- name: Check whether the manager responds
  ansible.builtin.command: swarmctl node ls
  register: swarm_response
  changed_when: false
  ignore_errors: true # other managers may respond
  until: swarm_response.rc == 0
  retries: 6 # without a majority of the managers, each attempt takes 10 seconds
  delay: 5
  when: swarm_keys.stat.exists | default(false)

- name: Record the nodes
  ansible.builtin.group_by:
    key: swarm_nodes
  changed_when: false
  when: swarm_certificate.stat.exists | default(false)

- name: Record the reachable managers
  ansible.builtin.group_by:
    key: swarm_ready_managers
  changed_when: false
  when: swarm_response.rc | default(1) == 0
