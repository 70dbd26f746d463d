# Adds this machine to the cluster. If the machine has lost its disk, its former node is still in the list, with the same name.
- name: List the nodes
  ansible.builtin.command: swarmctl node ls --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_list
  changed_when: false

- name: Demote this machine's lost node
  ansible.builtin.command: swarmctl node demote {{ item }}
  delegate_to: "{{ swarm_manager }}"
  loop: "{{ swarm_lost }}"

- name: Read a manager address
  ansible.builtin.command: swarmctl node inspect {{ swarm_manager }} --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_contact
  changed_when: false

- name: Read the join tokens
  ansible.builtin.command: swarmctl cluster inspect default --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_cluster
  changed_when: false
  no_log: true

- name: Join the cluster
  ansible.builtin.include_tasks: start.yml
  vars:
    swarm_join:
      address: "{{ (swarm_contact.stdout | from_json).managerStatus.addr }}"
      token: "{{ (swarm_cluster.stdout | from_json).rootCa.joinTokens[swarm_role] }}"

# Not before the new node has joined: while the lost node exists, no other node can take its name.
- name: Remove this machine's lost node
  ansible.builtin.command: swarmctl node rm {{ item }} --force
  delegate_to: "{{ swarm_manager }}"
  register: swarm_removal
  until: swarm_removal.rc == 0
  retries: 30
  delay: 2
  loop: "{{ swarm_lost }}"
