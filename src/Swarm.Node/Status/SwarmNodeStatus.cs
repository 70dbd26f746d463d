// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>The status of a <see cref="SwarmNode"/> at one moment. Its texts are for people, and can change in any version. Immutable.</summary>
public sealed record SwarmNodeStatus
{
    /// <summary>Gets the phase of the node.</summary>
    public SwarmNodePhase Phase { get; init; }

    /// <summary>Gets the id of the node. Empty until it is known.</summary>
    public string NodeId { get; init; } = "";

    /// <summary>Gets the id of the cluster. Empty until it is known.</summary>
    public string ClusterId { get; init; } = "";

    /// <summary>Gets the role in the certificate of the node.</summary>
    public NodeRole Role { get; init; }

    /// <summary>Gets the address of the manager with which the agent has a session. Empty if there is no session.</summary>
    public string SessionManager { get; init; } = "";

    /// <summary>Gets why there is no session, in one line. Empty if there is a session or the node has not tried yet.</summary>
    public string SessionProblem { get; init; } = "";

    /// <summary>Gets whether the manager part is running.</summary>
    public bool HasManager { get; init; }

    /// <summary>Gets whether the manager part is the leader or reaches it, possibly through another manager. False on a worker.</summary>
    public bool HasLeader { get; init; }

    /// <summary>Gets the relation between the node and its cluster.</summary>
    public SwarmNodeState State { get; init; }

    /// <summary>Gets the reason why the node is <see cref="SwarmNodeState.Locked"/> or <see cref="SwarmNodeState.Failed"/>, in one line.
    /// While a starting node waits for other machines, it says why, for example which peers are missing. Otherwise empty.</summary>
    public string StateReason { get; init; } = "";

    /// <summary>
    /// Gets the time until the certificate of the node expires. Negative after it expired. Null if there is no certificate yet.
    /// </summary>
    public TimeSpan? CertificateRemaining { get; init; }

    /// <summary>Gets the complete validity period of the certificate. Zero if there is no certificate yet.</summary>
    public TimeSpan CertificateLifetime { get; init; }

    /// <summary>Gets the reason why the last renewal of the certificate failed, in one line. Empty if it succeeded.</summary>
    public string CertificateProblem { get; init; } = "";

    /// <summary>
    /// Gets why the manager part is not running or accepts no requests, although the node must be a manager, in one line. Empty if it works or not
    /// needed.
    /// </summary>
    public string ManagerProblem { get; init; } = "";

    /// <summary>
    /// Gets the reason why the node cannot run new tasks, in one line, for example because its disk is full. Empty if there is no problem.
    /// <see cref="Executors"/> has the problems of executors.
    /// </summary>
    public string AgentProblem { get; init; } = "";

    /// <summary>
    /// Gets the addresses of all managers as HOST:PORT, by the ids of their nodes. Empty until a manager has reported them.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<string, string> Managers { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>
    /// Gets the executors by name, each with a problem. An executor has a problem if it could not describe what it can run, for example
    /// because its engine does not respond. The problem is empty if the executor works.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<string, string> Executors { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Gets the number of managers that the peers of the node can provide. 0 without peers.</summary>
    internal int ExpectedManagers { get; init; }

    internal bool VotesAgainstItsOptions { get; init; }

    /// <summary>Gets the addresses of the <see cref="Managers"/> that are not reachable, or cannot vote yet.</summary>
    internal IReadOnlyList<string> MissingManagers { get; init; } = [];

    /// <summary>Gets what an operator can do if the node has no leader or no session. Empty if there is no advice.</summary>
    internal string RecoveryAdvice { get; init; } = "";

    /// <summary>Gets the broken path between this manager and the leader, while calls take a detour. Empty otherwise.</summary>
    internal string DetourProblem { get; init; } = "";

    /// <summary>Gets whether this manager is catching up from the leader's snapshot.</summary>
    internal bool IsInstallingSnapshot { get; init; }

    /// <summary>Gets what is wrong with the features of the host.</summary>
    internal IReadOnlyList<FeatureProblem> FeatureProblems { get; init; } = [];

    /// <summary>Gets a second cluster among the peers. Null if there is none.</summary>
    internal OtherCluster? OtherCluster { get; init; }

    /// <summary>Gets how the clock of this manager differs from those of the others. Empty if it agrees.</summary>
    internal string ClockProblem { get; init; } = "";

    /// <summary>Gets what overloads this host, and what to do. Empty if it is well.</summary>
    internal string LoadProblem { get; init; } = "";

    /// <summary>Gets the first exception that a background part has not handled. Empty if there was none. It stays until the application ends.</summary>
    internal string UnhandledError { get; init; } = "";

    /// <summary>Gets the address at which the other nodes reach this node, if it is a manager.</summary>
    internal string OwnAddress { get; init; } = "";

    /// <summary>
    /// Gets whether the node is ready to run tasks and to accept requests. A ready node is running and has a session. On a manager, the
    /// cluster must also have a leader. No node is ready while its cluster has stopped for another one.
    /// </summary>
    public bool IsReady =>
        UnhandledError.Length == 0
        && Phase == SwarmNodePhase.Running
        && SessionManager.Length > 0
        && (HasLeader || !HasManager)
        && OtherCluster is not { Wins: true };
}
