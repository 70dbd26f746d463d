// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Hosting.Internal;

/// <summary>
/// The dependencies of a <see cref="SwarmNode"/>. The executors and the three stores are required. All others have defaults for production. A
/// simulation replaces the clock, the transport, the certificates and the random numbers.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SwarmNodeDependencies
{
    internal static readonly TimeSpan DefaultHandoverTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Gets the executors of the node. A task is run by the first executor that supports it.</summary>
    public required IReadOnlyList<IExecutor> Executors { get; init; }

    /// <summary>Gets the store for the identity of the node.</summary>
    public required INodeIdentityStore Identity { get; init; }

    /// <summary>Gets the store for the tasks of the agent. The node disposes it when it stops.</summary>
    public required ITaskStateStore Tasks { get; init; }

    /// <summary>Gets the transport to other nodes. Default: gRPC over mutual TLS.</summary>
    public INodeTransport Transport { get; init; } = new KestrelNodeTransport();

    /// <summary>Gets the issuer of keys and certificates. Default: real cryptography with random numbers of the operating system.</summary>
    public CertificateIssuer Issuer { get; init; } = new OperatingSystemCertificateIssuer();

    /// <summary>Gets the factory for mailboxes, with the clock. Default: the thread pool and the system clock.</summary>
    public IMailboxFactory Mailboxes { get; init; } = new ThreadPoolMailboxFactory();

    /// <summary>Gets the generator for the ids of nodes, services and tasks. Default: random ids from the operating system.</summary>
    public IIdGenerator Ids { get; init; } = SystemIdGenerator.Instance;

    /// <summary>
    /// Gets the seed for random decisions: delays, jitter and the choice of managers. Default: the time at which this object was created.
    /// </summary>
    public ulong Seed { get; init; } = unchecked((ulong)TimeProvider.System.GetTimestamp());

    /// <summary>Gets the directory in which the node stores the cluster state while it is a manager.</summary>
    public required ManagerStateDirectory ManagerState { get; init; }

    /// <summary>Gets the options for consensus between managers. </summary>
    public ManagerConsensusOptions Consensus { get; init; } = new();

    /// <summary>Gets the options of the manager part. The node sets the advertised address itself.</summary>
    public SwarmManagerOptions Manager { get; init; } = new();

    /// <summary>Gets the options of the agent. The node sets the node id, the hostname and the labels itself.</summary>
    public SwarmAgentOptions Agent { get; init; } = new();

    /// <summary>
    /// Gets the discovery of managers. It is used in addition to <see cref="NodeClusterOptions.JoinAddress"/>. Default: the peers, or
    /// null if the node has none.
    /// </summary>
    public IManagerDiscovery? Discovery { get; init; }

    /// <summary>Gets the names and addresses that the machine knows. Default: those of the operating system.</summary>
    internal MachineNetwork Network
    {
        get => field ??= MachineNetwork.For(Transport);
        init;
    }

    /// <summary>Gets the factory for the meter of the node's metrics. Default: the node creates its own meter.</summary>
    public IMeterFactory? Meters { get; init; }

    /// <summary>Gets the factory for loggers. Lines of Raft, the store and leases reach it on a thread of their own. Default: no logging.</summary>
    public ILoggerFactory Loggers
    {
        get;
        init => field = DeferredLoggerFactory.Wrap(value);
    } = NullLoggerFactory.Instance;

    /// <summary>Gets whether the agent's session uses a link. Links are limited, so only nodes that call AddHostFeature use one.</summary>
    internal bool HasVitalSession { get; init; }

    /// <summary>Gets whether this is an application without peers whose state directory is deleted with its container.</summary>
    internal bool LacksVolume { get; init; }

    /// <summary>Gets how long a peer waits at its stop for another node to take its vote. Platforms usually kill a host after 30 s.</summary>
    internal TimeSpan HandoverTimeout { get; init; } = DefaultHandoverTimeout;
}
