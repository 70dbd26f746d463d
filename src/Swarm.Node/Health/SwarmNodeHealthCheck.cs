// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Hosting;

/// <summary>Checks whether the node is ready to run tasks and to accept requests. Thread-safe.</summary>
/// <remarks>
/// <para>Healthy means that the agent has a manager session and a valid certificate. On a manager node, the manager must also be running
/// and the cluster must have a leader. Any of the following makes the node degraded:</para>
/// <list type="bullet">
/// <item>It cannot run new tasks, for example because its disk is full.</item>
/// <item>An executor, feature or application extension is failing.</item>
/// <item>Certificate renewal failed with less than a quarter of the lifetime left.</item>
/// <item>A cluster using <see cref="SwarmNodeOptions.Peers"/> has too few managers.</item>
/// <item>A manager is reserved, a reserved node has the peer secret, or reserved nodes leave too few to promote.</item>
/// <item>There are exactly two managers, or a manager is unreachable or has clock skew.</item>
/// <item>A service declared by the application cannot be saved.</item>
/// <item>A shared config or Data Protection key is unusable.</item>
/// <item>The thread pool, CPU, garbage collector or disk is overloaded.</item>
/// <item>Many nodes went missing together, so this leader is delaying the replacement of their tasks.</item>
/// <item>This manager can only reach the leader indirectly, or is installing a snapshot.</item>
/// <item>The peers have formed a second cluster, which must stop.</item>
/// </list>
/// <para>Anything else is unhealthy. The description lists every problem, and the data reports session, leader, certificate and executor
/// state. Quarantined work is listed but does not affect the status, so that it cannot block the rollout of its fix.</para>
/// </remarks>
internal sealed class SwarmNodeHealthCheck(SwarmNode node) : IHealthCheck
{
    /// <summary>The data key that is present while the description names quarantined or held-back work.</summary>
    internal const string HeldWorkKey = "heldWork";

    private const double RenewalWarningFraction = 0.25;

    /// <inheritdoc/>
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(context);
        return Task.FromResult(Check(node.Status, context.Registration?.FailureStatus ?? HealthStatus.Unhealthy));
    }

    internal static HealthCheckResult Check(SwarmNodeStatus status, HealthStatus failure)
    {
        string[] failures = [.. Failures(status)];
        string[] warnings = [.. Warnings(status)];
        string description =
            failures.Length + warnings.Length == 0
                ? $"session with the manager at {status.SessionManager}"
                : string.Join("; ", failures.Concat(warnings));
        HealthStatus health;
        if (failures.Length > 0)
        {
            health = failure;
        }
        else if (warnings.Length > 0)
        {
            health = HealthStatus.Degraded;
        }
        else
        {
            health = HealthStatus.Healthy;
        }

        IEnumerable<string> notices = status.FeatureProblems.Where(static p => p.IsNotice).Select(static p => p.Message);
        return new HealthCheckResult(health, string.Join("; ", notices.Prepend(description)), data: Data(status));
    }

    private static IEnumerable<string> Failures(SwarmNodeStatus status)
    {
        if (status.UnhandledError.Length > 0)
        {
            yield return status.UnhandledError;
            yield break;
        }

        if (status.Phase != SwarmNodePhase.Running)
        {
            if (status.StateReason.Length == 0)
            {
                yield return $"the node is not running: {status.Phase}";
            }
            else if (status.Phase == SwarmNodePhase.Starting)
            {
                yield return status.StateReason;
            }
            else
            {
                yield return $"the node cannot participate in its cluster ({status.State}): {status.StateReason}";
            }

            yield break;
        }

        if (status.OtherCluster is { Wins: true } other)
        {
            yield return other.Problem;
        }

        if (IsExpired(status))
        {
            yield return $"the node's certificate expired {RoundToSeconds(-status.CertificateRemaining!.Value)} ago{FormatReason(status.CertificateProblem)}";
        }

        if (status.ManagerProblem.Length > 0)
        {
            yield return status.HasManager ? status.ManagerProblem : $"the manager component is not running: {status.ManagerProblem}";
        }

        if (status.HasManager && !status.HasLeader)
        {
            yield return "this manager cannot reach a leader";
        }

        if (status.SessionManager.Length == 0)
        {
            yield return status.SessionProblem.Length > 0
                ? $"no session with a manager: {status.SessionProblem}"
                : "no session with a manager yet";
        }

        bool isCutOff = status.HasManager ? !status.HasLeader : status is { SessionManager: "", SessionProblem.Length: > 0 };
        if (isCutOff && status.RecoveryAdvice.Length > 0)
        {
            yield return status.RecoveryAdvice;
        }

        foreach (FeatureProblem problem in status.FeatureProblems.Where(static problem => problem.IsFailure))
        {
            yield return problem.Message;
        }
    }

    private static IEnumerable<string> Warnings(SwarmNodeStatus status)
    {
        if (
            status.CertificateRemaining is { } rest
            && !IsExpired(status)
            && status.CertificateProblem.Length > 0
            && rest < status.CertificateLifetime * RenewalWarningFraction
        )
        {
            yield return $"the node's certificate expires in {RoundToSeconds(rest)} and could not be renewed{FormatReason(status.CertificateProblem)}";
        }

        if (status.DetourProblem.Length > 0)
        {
            yield return status.DetourProblem;
        }

        if (status.IsInstallingSnapshot)
        {
            yield return "this manager is lagging behind and is installing a snapshot. Do not stop any manager now";
        }

        // A rolling restart moves on once this node is healthy, so report degraded while stopping the next one could break quorum.
        if (status.SessionManager.Length > 0 && status.Managers.Count < status.ExpectedManagers)
        {
            yield return $"the node knows only {status.Managers.Count} of {status.ExpectedManagers} managers. Do not stop any manager now";
        }
        else if (status.SessionManager.Length > 0 && status.MissingManagers.Count > 0)
        {
            yield return $"only {status.Managers.Count - status.MissingManagers.Count} of {status.Managers.Count} managers are reachable "
                + $"(missing: {string.Join(", ", status.MissingManagers)}). Do not stop any manager now";
        }
        else if (status.SessionManager.Length > 0 && status.Managers.Count == 2)
        {
            yield return "the cluster has two managers, so it loses quorum if either one stops. Add a third manager, or demote one";
        }
        else if (status.ExpectedManagers > 1 && status.Managers.Any(m => m.Value == status.ManagerAddress && m.Key != status.NodeId))
        {
            yield return "this node has not yet replaced the manager that had its address. Do not stop any manager now";
        }

        if (status.VotesDespiteOptions)
        {
            yield return "this node is a manager even though Cluster.CanVote is false. "
                + $"Run 'swarmctl node demote {status.NodeId}' before you stop it (in C#: Nodes.UpdateAsync)";
        }

        if (status.LoadProblem.Length > 0)
        {
            yield return $"this host is overloaded: {status.LoadProblem}";
        }

        if (status.OtherCluster is { Wins: false } other)
        {
            yield return other.Problem;
        }

        if (status.ClockProblem.Length > 0)
        {
            yield return status.ClockProblem;
        }

        foreach (FeatureProblem problem in status.FeatureProblems.Where(static problem => !problem.IsFailure && !problem.IsNotice))
        {
            yield return problem.Message;
        }

        if (status.AgentProblem.Length > 0)
        {
            yield return status.AgentProblem;
        }

        foreach ((string executor, string problem) in status.Executors.Where(static e => e.Value.Length > 0))
        {
            yield return $"executor {executor}: {problem}";
        }
    }

    private static Dictionary<string, object> Data(SwarmNodeStatus status)
    {
        var data = new Dictionary<string, object>(StringComparer.Ordinal)
        {
            ["phase"] = status.Phase.ToString(),
            ["node"] = status.NodeId,
            ["cluster"] = status.ClusterId,
            ["role"] = status.Role.ToString(),
            ["session"] = status.SessionManager,
            ["certificate"] = status.CertificateRemaining switch
            {
                null => "none",
                { } rest when rest <= TimeSpan.Zero => "expired",
                { } rest => $"expires in {RoundToSeconds(rest)}",
            },
        };
        if (status.HasManager)
        {
            data["leader"] = status.HasLeader;
        }

        if (status.FeatureProblems.Any(static problem => problem.IsNotice))
        {
            data[HeldWorkKey] = true;
        }

        foreach ((string executor, string problem) in status.Executors)
        {
            data[$"executor.{executor}"] = problem.Length > 0 ? problem : "able";
        }

        return data;
    }

    private static bool IsExpired(SwarmNodeStatus status) => status.CertificateRemaining <= TimeSpan.Zero;

    private static TimeSpan RoundToSeconds(TimeSpan time) => TimeSpan.FromSeconds(Math.Floor(time.TotalSeconds));

    private static string FormatReason(string problem) => problem.Length > 0 ? $": {problem}" : "";
}
