# Values that the playbooks use. Your settings are in inventory.yml.
swarm_role: "{{ 'manager' if 'managers' in group_names else 'worker' }}"

# A manager that responds. If possible, it is another machine than the one that changes now.
swarm_manager: >-
  {{ groups.swarm_ready_managers | intersect(groups.managers) | difference([inventory_hostname]) | first
     | default(groups.swarm_ready_managers | first) }}

# The node as the managers see it. tasks/wait.yml reads it. It is empty while no manager responds, for example during an election.
swarm_state: "{{ swarm_node.stdout | default('{}', true) | from_json }}"

# The ids of the nodes with the name of this machine. tasks/join.yml reads the list.
swarm_lost: >-
  {{ swarm_list.stdout | from_json | selectattr('description', 'defined')
     | selectattr('description.hostname', 'equalto', inventory_hostname) | map(attribute='id') | list }}
