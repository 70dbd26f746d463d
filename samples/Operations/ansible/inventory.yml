# Your machines and settings. After a change, run the playbook again.

managers: # one, three or five machines
  hosts:
    node-1: {ansible_host: 192.0.2.1}

workers:
  hosts:
    node-2: {ansible_host: 192.0.2.2, swarm_labels: {disk: ssd}}
    node-3: {ansible_host: 192.0.2.3}
    node-4: {ansible_host: 192.0.2.4}

# To remove a node, move its line here.
removed:
  hosts:

# Machines and groups can have their own values, like the labels of node-2.
all:
  vars:
    # The Debian package. `eng/release/release.sh deb` creates it in artifacts/release.
    swarm_package: swarmd.deb

    # What the nodes run: docker (containers) or process (programs of the machine).
    swarm_executor: docker

    # The package of the Docker Engine. Set it to '' if your machines already have an engine.
    swarm_engine: docker.io

    # The address of a machine for the other nodes.
    swarm_address: "{{ ansible_facts.default_ipv4.address }}"

    # The labels of a node. Services select nodes with --constraint node.labels.disk==ssd.
    swarm_labels: {}

    # More options of swarmd, for example ['--listen-metrics 127.0.0.1:9323'].
    swarm_options: []
