// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Raft.Storage;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A node of a <see cref="TestCluster"/>.</summary>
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

    /// <summary>Gets the address that the node uses as a manager, as host:port.</summary>
    public string Address { get; }

    /// <summary>Gets the running node; null while it does not run.</summary>
    public SwarmNode? Node { get; private set; }

    /// <summary>Gets the services of its application, such as <see cref="IJobClient"/>.</summary>
    /// <exception cref="InvalidOperationException">The node does not run, or <see cref="TestClusterOptions.ConfigureNode"/> is null.</exception>
    public IServiceProvider Services =>
        Program?.Services
        ?? throw new InvalidOperationException(
            $"{Name} runs no application. Start the node, and set {nameof(TestClusterOptions.ConfigureNode)}."
        );

    /// <summary>Gets the id of the node. It stays the same after a restart.</summary>
    /// <value>Empty until the node has joined for the first time.</value>
    public string Id => Node is { NodeId.Length: > 0 } running ? _id = running.NodeId : _id;

    /// <summary>Gets the disk on which the node stores the state of a manager. Tests can make it full or make it fail.</summary>
    public SimulatedDisk Disk { get; }

    /// <summary>The executors of the test. Null until the first start, and after the node was killed.</summary>
    internal IReadOnlyList<IExecutor>? Executors { get; set; }

    /// <summary>The mailboxes of the running node.</summary>
    internal TestNodeProcess? Process { get; private set; }

    /// <summary>The application of the running node. Null if <see cref="TestClusterOptions.ConfigureNode"/> is null.</summary>
    internal TestNodeHost? Program { get; private set; }

    internal InMemoryNodeIdentityStore Identity { get; } = new();

    internal InMemoryTaskStateStore Tasks { get; } = new();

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
