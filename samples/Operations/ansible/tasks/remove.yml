# Removes a node from the cluster, and Swarm from its machine. The managers do everything that does not need the machine.
- name: List the nodes
  ansible.builtin.command: swarmctl node ls --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_list
  changed_when: false

- name: Drain the node
  ansible.builtin.command: swarmctl node drain {{ inventory_hostname }}
  delegate_to: "{{ swarm_manager }}"
  when: swarm_is_listed

- name: Wait until the node is drained
  ansible.builtin.command: swarmctl node ps {{ inventory_hostname }} --filter desired-state=running --quiet
  delegate_to: "{{ swarm_manager }}"
  register: swarm_tasks
  changed_when: false
  until: swarm_tasks.rc == 0 and swarm_tasks.stdout == ''
  retries: 90
  delay: 2
  when: swarm_is_listed

- name: Demote the node to a worker
  ansible.builtin.command: swarmctl node demote {{ inventory_hostname }}
  delegate_to: "{{ swarm_manager }}"
  when: swarm_is_listed

- name: Wait until the node is no longer a manager
  ansible.builtin.command: swarmctl node inspect {{ inventory_hostname }} --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_node
  changed_when: false
  until: swarm_node.rc == 0 and swarm_state.managerStatus is not defined
  retries: 90
  delay: 2
  when: swarm_is_listed

- name: Stop the node and delete its data
  when: swarm_certificate.stat.exists | default(false)
  block:
    - name: Stop the node
      ansible.builtin.service:
        name: swarmd
        state: stopped
        enabled: false

    - name: Delete the cluster data from the machine
      ansible.builtin.command: swarmd leave @/etc/swarmd/options

- name: Remove Swarm from the machine
  ansible.builtin.apt:
    name: swarmd
    state: absent
    purge: true
  when: not swarm_certificate.unreachable | default(false)

- name: Remove the node from the list
  ansible.builtin.command: swarmctl node rm {{ inventory_hostname }} --force
  delegate_to: "{{ swarm_manager }}"
  when: swarm_is_listed
