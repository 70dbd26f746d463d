// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>
/// What has become of a node since its start. Only the life cycle in the folder <c>Node</c> replaces it, with <see cref="NodeContext.Change"/>.
/// Routing, health and metrics read it. Immutable.
/// </summary>
internal sealed record NodeLifeState
{
    public SwarmNodePhase Phase { get; init; }

    public SwarmNodeState State { get; init; }

    /// <summary>Gets the addresses that the node uses. They are those of its options, unless it has selected or stored others.</summary>
    public required UsedAddresses Addresses { get; init; }

    /// <summary>Gets whether the tasks stop with the node.</summary>
    public bool StopsTasks { get; init; }

    /// <summary>Gets whether tasks that nothing would replace are exempt from <see cref="StopsTasks"/>.</summary>
    public bool KeepsIrreplaceableTasks { get; init; }

    /// <summary>Gets why the node is locked or cannot start. Otherwise empty.</summary>
    public string StateReason { get; init; } = "";

    /// <summary>Gets what the node waits for. It has a meaning only while the node starts.</summary>
    public string WaitReason { get; init; } = "";

    /// <summary>Gets why the manager part is not running although the node must be a manager. Otherwise empty.</summary>
    public string ManagerProblem { get; init; } = "";

    /// <summary>Gets the address of the manager with which the agent has a session. Empty if there is no session.</summary>
    public string SessionManager { get; init; } = "";

    public string SessionProblem { get; init; } = "";

    /// <summary>Gets the timestamp since which the agent has failed to get a session. Null if it has one, or has not tried yet.</summary>
    public long? SessionLostAt { get; init; }

    public long SessionsOpened { get; init; }

    public long SessionsLost { get; init; }

    /// <summary>Gets why the last renewal of the certificate has failed. Empty if it has succeeded.</summary>
    public string RenewalProblem { get; init; } = "";

    public long Renewals { get; init; }

    public long FailedRenewals { get; init; }

    /// <summary>Gets what the leader knows about a second cluster. Null if there is none.</summary>
    public OtherCluster? OtherCluster { get; init; }

    /// <summary>Gets the problem of each executor by its name. It is empty if the executor works.</summary>
    public ImmutableSortedDictionary<string, string> Executors { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Gets the first exception that a part has not handled. Empty if there was none.</summary>
    public string UnhandledError { get; init; } = "";

    /// <summary>Forgets the problems of an earlier start, or of an earlier cluster.</summary>
    public NodeLifeState WithoutProblems() =>
        this with
        {
            SessionManager = "",
            SessionProblem = "",
            SessionLostAt = null,
            RenewalProblem = "",
            OtherCluster = null,
            ManagerProblem = "",
            StateReason = "",
        };

    /// <param name="problem">The reason of a failure. Empty if the renewal has succeeded.</param>
    public NodeLifeState WithRenewal(string problem) =>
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
