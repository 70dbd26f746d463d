// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Raft.Storage;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A node in a <see cref="TestCluster"/>.</summary>
public sealed class TestClusterNode
{
    private string _id = "";

    internal TestClusterNode(string name, string address, ulong seed)
    {
        Name = name;
        Address = address;
        Disk = new SimulatedDisk(seed);
    }

    /// <summary>Gets the name of the node.</summary>
    public string Name { get; }

    /// <summary>Gets the node's manager address, in host:port format.</summary>
    public string Address { get; }

    /// <summary>Gets the running node, or null if it is not running.</summary>
    public SwarmNode? Node { get; private set; }

    /// <summary>Gets the node's application services, such as <see cref="IJobClient"/>.</summary>
    /// <exception cref="InvalidOperationException">
    /// The node is not running, or <see cref="TestClusterOptions.ConfigureNode"/> is null.
    /// </exception>
    public IServiceProvider Services =>
        Program?.Services
        ?? throw new InvalidOperationException(
            $"{Name} is not running an application. Start the node, and set {nameof(TestClusterOptions.ConfigureNode)}."
        );

    /// <summary>Gets the node ID, which is stable across restarts.</summary>
    /// <value>An empty string until the node first joins the cluster.</value>
    public string Id => Node is { NodeId.Length: > 0 } running ? _id = running.NodeId : _id;

    /// <summary>Gets the disk that holds the node's manager state. Use it to simulate a full or failing disk.</summary>
    public SimulatedDisk Disk { get; }

    /// <summary>The test-supplied executors, or null if the node has never started or has been killed.</summary>
    internal IReadOnlyList<IExecutor>? Executors { get; set; }

    /// <summary>The simulated process that owns the running node's mailboxes.</summary>
    internal TestNodeProcess? Process { get; private set; }

    /// <summary>The running node's application host, or null if <see cref="TestClusterOptions.ConfigureNode"/> is not set.</summary>
    internal TestNodeHost? Program { get; private set; }

    internal InMemoryNodeIdentityStore Identity { get; } = new();

    internal TaskStateStore Tasks { get; } = TaskStateStore.InMemory();

    // Fake containers keep running while their node is stopped or killed.
    internal FakeContainerEngine? Engine { get; set; }

    internal void Started(SwarmNode node, TestNodeProcess process, TestNodeHost? program)
    {
        Node = node;
        Process = process;
        Program = program;
    }

    internal void Stopped()
    {
        _id = Id;
        Node = null;
        Process = null;
        Program = null;
    }
}
