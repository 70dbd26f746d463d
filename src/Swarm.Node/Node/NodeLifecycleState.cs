// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>
/// An immutable snapshot of a node's lifecycle state, read by routing, health checks and metrics. Only lifecycle code in the <c>Node</c>
/// folder updates it, through <see cref="NodeContext.Change"/>.
/// </summary>
internal sealed record NodeLifecycleState
{
    public SwarmNodePhase Phase { get; init; }

    public SwarmNodeState State { get; init; }

    /// <summary>Gets the addresses in use, which are the configured ones unless the node selected or saved others.</summary>
    public required EffectiveAddresses Addresses { get; init; }

    /// <summary>Gets whether the tasks stop with the node.</summary>
    public bool StopsTasks { get; init; }

    /// <summary>Gets whether tasks that nothing would replace are exempt from <see cref="StopsTasks"/>.</summary>
    public bool KeepsIrreplaceableTasks { get; init; }

    /// <summary>Gets why the node is locked or cannot start, or an empty string.</summary>
    public string StateReason { get; init; } = "";

    /// <summary>Gets what the node is waiting for. Only meaningful during startup.</summary>
    public string WaitReason { get; init; } = "";

    /// <summary>Gets why the local manager is not running when it should be, or an empty string.</summary>
    public string ManagerProblem { get; init; } = "";

    /// <summary>Gets the address of the agent's current manager, or an empty string if there is no session.</summary>
    public string SessionManager { get; init; } = "";

    public string SessionProblem { get; init; } = "";

    /// <summary>
    /// Gets the timestamp of the agent's first failure since its last session, or null if it is connected or has not tried yet.
    /// </summary>
    public long? SessionLostAt { get; init; }

    public long SessionsOpened { get; init; }

    public long SessionsLost { get; init; }

    /// <summary>Gets why the last certificate renewal failed, or an empty string if it succeeded.</summary>
    public string RenewalProblem { get; init; } = "";

    public long Renewals { get; init; }

    public long FailedRenewals { get; init; }

    /// <summary>Gets the second cluster detected by the leader, or null if there is none.</summary>
    public OtherCluster? OtherCluster { get; init; }

    /// <summary>Gets whether the managers list this node as a reserved worker, or null before the first session.</summary>
    public bool? IsReservedWorker { get; init; }

    /// <summary>Gets each executor's problem, keyed by name. An empty value means that it is healthy.</summary>
    public ImmutableSortedDictionary<string, string> Executors { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Gets a description of the first unhandled exception, or an empty string if there was none.</summary>
    public string UnhandledError { get; init; } = "";

    /// <summary>Returns a copy without the problems from a previous start or cluster.</summary>
    public NodeLifecycleState WithoutProblems() =>
        this with
        {
            SessionManager = "",
            SessionProblem = "",
            SessionLostAt = null,
            RenewalProblem = "",
            OtherCluster = null,
            IsReservedWorker = null,
            ManagerProblem = "",
            StateReason = "",
        };

    /// <param name="problem">The failure reason, or an empty string if renewal succeeded.</param>
    public NodeLifecycleState WithRenewal(string problem) =>
        problem.Length == 0
            ? this with
            {
                RenewalProblem = "",
                Renewals = Renewals + 1,
            }
            : this with
            {
                RenewalProblem = problem,
                FailedRenewals = FailedRenewals + 1,
            };
}
