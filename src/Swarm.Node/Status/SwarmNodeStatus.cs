// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// An immutable status snapshot of a <see cref="SwarmNode"/>. Its messages are for display and may change in any release.
/// </summary>
public sealed record SwarmNodeStatus
{
    /// <summary>Gets the node's lifecycle phase.</summary>
    internal SwarmNodePhase Phase { get; init; }

    /// <summary>Gets the node ID, or an empty string if it is not known yet.</summary>
    public string NodeId { get; init; } = "";

    /// <summary>Gets the cluster ID, or an empty string if it is not known yet.</summary>
    public string ClusterId { get; init; } = "";

    /// <summary>Gets the role in the node's certificate.</summary>
    public NodeRole Role { get; init; }

    /// <summary>Gets the address of the agent's current manager, or an empty string if there is no session.</summary>
    public string SessionManager { get; init; } = "";

    /// <summary>Gets a one-line reason why there is no session, or an empty string if the node is connected or has not tried yet.</summary>
    public string SessionProblem { get; init; } = "";

    /// <summary>Gets whether a manager is running on this node.</summary>
    public bool HasManager { get; init; }

    /// <summary>
    /// Gets whether this manager is the leader or can reach it, possibly through another manager. Always false on a worker.
    /// </summary>
    public bool HasLeader { get; init; }

    /// <summary>Gets the node's cluster membership state.</summary>
    public SwarmNodeState State { get; init; }

    /// <summary>
    /// Gets a one-line reason why the node is <see cref="SwarmNodeState.Locked"/>, <see cref="SwarmNodeState.Failed"/> or still waiting to
    /// start (for example, which peers are missing); otherwise, an empty string.
    /// </summary>
    public string StateReason { get; init; } = "";

    /// <summary>
    /// Gets the time until the node's certificate expires (negative once it has), or null if there is no certificate yet.
    /// </summary>
    public TimeSpan? CertificateRemaining { get; init; }

    /// <summary>Gets the certificate's total validity period, or zero if there is no certificate yet.</summary>
    public TimeSpan CertificateLifetime { get; init; }

    /// <summary>Gets a one-line reason why the last certificate renewal failed, or an empty string if it succeeded.</summary>
    public string CertificateProblem { get; init; } = "";

    /// <summary>
    /// Gets a one-line reason why this node's manager is not running or not accepting requests, or an empty string if it is healthy or the
    /// node is a worker.
    /// </summary>
    public string ManagerProblem { get; init; } = "";

    /// <summary>
    /// Gets a one-line reason why the node cannot run new tasks, such as a full disk, or an empty string if it can. For executor problems,
    /// see <see cref="Executors"/>.
    /// </summary>
    public string AgentProblem { get; init; } = "";

    /// <summary>Gets each manager's HOST:PORT address, keyed by node ID. The dictionary is empty until a manager reports them.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<string, string> Managers { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>
    /// Gets each executor's problem, keyed by name. The value is empty unless the executor failed to report its capabilities, for example
    /// because its engine is not responding.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<string, string> Executors { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Gets the number of managers that the node's peers can provide, or 0 if it has no peers.</summary>
    internal int ExpectedManagers { get; init; }

    internal bool VotesDespiteOptions { get; init; }

    /// <summary>Gets the addresses of the <see cref="Managers"/> that are not reachable, or cannot vote yet.</summary>
    internal IReadOnlyList<string> MissingManagers { get; init; } = [];

    /// <summary>Gets recovery advice for a node with no leader or session, or an empty string if there is none.</summary>
    internal string RecoveryAdvice { get; init; } = "";

    /// <summary>Gets a description of the broken route to the leader while calls are being relayed around it, or an empty string.</summary>
    internal string DetourProblem { get; init; } = "";

    /// <summary>Gets whether this manager is catching up from the leader's snapshot.</summary>
    internal bool IsInstallingSnapshot { get; init; }

    /// <summary>Gets the problems reported by host features.</summary>
    internal IReadOnlyList<FeatureProblem> FeatureProblems { get; init; } = [];

    /// <summary>Gets the second cluster detected among the peers, or null if there is none.</summary>
    internal OtherCluster? OtherCluster { get; init; }

    /// <summary>Gets a description of this manager's clock skew, or an empty string if there is none.</summary>
    internal string ClockProblem { get; init; } = "";

    /// <summary>Gets a description of the host's overload and how to fix it, or an empty string if there is none.</summary>
    internal string LoadProblem { get; init; } = "";

    /// <summary>
    /// Gets a description of the first unhandled background exception, or an empty string if there was none. It is never cleared.
    /// </summary>
    internal string UnhandledError { get; init; } = "";

    /// <summary>Gets the address at which the other nodes reach this node, if it is a manager.</summary>
    internal string ManagerAddress { get; init; } = "";

    /// <summary>
    /// Gets whether the node is ready to run tasks and accept requests: it is running, has a session and, if it is a manager, has a leader.
    /// Always false while its cluster is stopped in favor of a competing one.
    /// </summary>
    public bool IsReady =>
        UnhandledError.Length == 0
        && Phase == SwarmNodePhase.Running
        && SessionManager.Length > 0
        && (HasLeader || !HasManager)
        && OtherCluster is not { Wins: true };
}
