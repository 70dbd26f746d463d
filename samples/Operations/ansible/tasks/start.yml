# Starts a new node. With swarm_join, it joins a cluster. Otherwise it creates one.
- name: Write the options for the first start
  ansible.builtin.template:
    src: options.j2
    dest: /etc/swarmd/options
    mode: '0600'
    validate: swarmd --check @%s

- name: Add the join token to the options
  ansible.builtin.template:
    src: options.j2
    dest: /etc/swarmd/options
    mode: '0600'
  vars:
    join: "{{ swarm_join }}"
  no_log: true
  when: swarm_join is defined

- name: Create the cluster
  ansible.builtin.command: swarmd init @/etc/swarmd/options
  when: swarm_join is not defined

# After a failed attempt, systemd still tries to start the node. Without a restart, Ansible would not wait for the node, and would delete the
# token too early.
- name: Start the node and wait until it has joined the cluster
  ansible.builtin.import_tasks: run.yml
  vars:
    swarm_target: restarted

- name: Delete the join token from the options
  ansible.builtin.template:
    src: options.j2
    dest: /etc/swarmd/options
    mode: '0600'

- name: Record the node
  ansible.builtin.group_by:
    key: swarm_nodes
  changed_when: false

- name: Record the manager
  ansible.builtin.group_by:
    key: swarm_ready_managers
  changed_when: false
  when: swarm_role == 'manager'
