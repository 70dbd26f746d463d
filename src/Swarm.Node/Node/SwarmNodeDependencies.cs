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
/// The dependencies of a <see cref="SwarmNode"/>. The executors and the three stores are required, and the rest have production defaults.
/// Simulations replace the clock, transport, certificate issuer and randomness.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SwarmNodeDependencies
{
    internal static readonly TimeSpan DefaultHandoverTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Gets the node's executors. Each task runs on the first one that supports it.</summary>
    public required IReadOnlyList<IExecutor> Executors { get; init; }

    /// <summary>Gets the node identity store.</summary>
    public required INodeIdentityStore Identity { get; init; }

    /// <summary>Gets the agent's task store, which the node disposes when it stops.</summary>
    public required TaskStateStore Tasks { get; init; }

    /// <summary>Gets the transport to other nodes. The default is gRPC over mutual TLS.</summary>
    public INodeTransport Transport { get; init; } = new KestrelNodeTransport();

    /// <summary>
    /// Gets the key and certificate issuer. The default uses real cryptography and the operating system's random number generator.
    /// </summary>
    public CertificateIssuer Issuer { get; init; } = CertificateIssuer.Default;

    /// <summary>Gets the mailbox factory, which also supplies the clock. The default uses the thread pool and the system clock.</summary>
    public IMailboxFactory Mailboxes { get; init; } = new ThreadPoolMailboxFactory();

    /// <summary>
    /// Gets the generator for node, service and task IDs. The default uses the operating system's random number generator.
    /// </summary>
    public IIdGenerator Ids { get; init; } = IIdGenerator.Default;

    /// <summary>Gets the random seed for delays, jitter and manager selection. The default is this instance's creation timestamp.</summary>
    public ulong Seed { get; init; } = unchecked((ulong)TimeProvider.System.GetTimestamp());

    /// <summary>Gets the directory in which the node stores the cluster state while it is a manager.</summary>
    public required ManagerStateDirectory ManagerState { get; init; }

    /// <summary>Gets the options for consensus between managers. </summary>
    public ManagerConsensusOptions Consensus { get; init; } = new();

    /// <summary>Gets the manager options. The node fills in the advertised address.</summary>
    public SwarmManagerOptions Manager { get; init; } = new();

    /// <summary>Gets the agent options. The node fills in the node ID, host name and labels.</summary>
    public SwarmAgentOptions Agent { get; init; } = new();

    /// <summary>
    /// Gets the manager discovery provider, which supplements <see cref="NodeClusterOptions.JoinAddress"/>. If null, the node uses its
    /// peers, if any.
    /// </summary>
    public IManagerDiscovery? Discovery { get; init; }

    /// <summary>Gets the source of name resolution and local addresses. The default is the operating system.</summary>
    internal MachineNetwork Network
    {
        get => field ??= MachineNetwork.For(Transport);
        init;
    }

    /// <summary>Gets the meter factory for node metrics. By default, the node creates its own meter.</summary>
    public IMeterFactory? Meters { get; init; }

    /// <summary>
    /// Gets the logger factory. Raft, store and lease messages are written on a separate thread. By default, nothing is logged.
    /// </summary>
    public ILoggerFactory Loggers
    {
        get;
        init => field = DeferredLoggerFactory.Wrap(value);
    } = NullLoggerFactory.Instance;

    /// <summary>Gets whether the agent's session uses a link. Links are limited, so only nodes that call AddHostFeature use one.</summary>
    internal bool UsesLinkForSession { get; init; }

    /// <summary>Gets how long the state lasts. Peers, and hosts whose options settle the question, count as durable.</summary>
    internal StateStorage Storage { get; init; } = StateStorage.Durable;

    /// <summary>
    /// Gets how long a stopping peer waits for another node to take over its vote. Platforms usually kill a host after 30 seconds.
    /// </summary>
    internal TimeSpan HandoverTimeout { get; init; } = DefaultHandoverTimeout;
}
