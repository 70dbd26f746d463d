// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Manager.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Implements the liveness and readiness probes. Each returns a problem description, or an empty string on success. Thread-safe.
/// </summary>
/// <param name="lifetime">Signals host startup and shutdown.</param>
internal sealed class NodeProbes(SwarmNode node, IHostApplicationLifetime lifetime)
{
    private volatile bool _wasReady;

    /// <summary>
    /// Reports only problems that require a restart. Restarting cannot restore quorum, and it wipes an ephemeral host's state.
    /// </summary>
    public string FindLivenessProblem() => node.Status.UnhandledError;

    /// <summary>
    /// Returns why the host is not ready. Once ready, it fails only on shutdown, on a liveness problem, or when its cluster must yield to
    /// another.
    /// </summary>
    public async Task<string> FindReadinessProblemAsync(CancellationToken cancellationToken)
    {
        if (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            return "the host is stopping";
        }

        if (_wasReady)
        {
            return FindSupersededReason() ?? FindLivenessProblem();
        }

        string problem = FindStartProblem() ?? await FindClusterProblemAsync(cancellationToken);
        if (problem.Length == 0)
        {
            _wasReady = true;
        }

        return problem;
    }

    private string? FindSupersededReason() => node.Status.OtherCluster is { Wins: true } other ? other.Problem : null;

    private string? FindStartProblem()
    {
        if (node.CheckHealth() is { Status: HealthStatus.Unhealthy } health)
        {
            return health.Description;
        }

        if (!lifetime.ApplicationStarted.IsCancellationRequested)
        {
            return "the host is starting";
        }

        if (node.Networks is { IsRestoring: true })
        {
            return "the node is still restoring its tasks' networks and DNS";
        }

        return node.FindFeatureStartProblem();
    }

    private async Task<string> FindClusterProblemAsync(CancellationToken cancellationToken)
    {
        if (!node.Context.Membership.HandsOverVotes || node.Context.Configured.DesiredManagers is not { } wanted)
        {
            return "";
        }

        try
        {
            return HandoverRules.FindReadinessProblem(await node.Client.Nodes.ListAsync(null, cancellationToken), node.NodeId, wanted);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.PermissionDenied && node.Status.Role == Api.NodeRole.Worker)
        {
            // This cluster denies read access to workers.
            return "";
        }
        catch (Exception e) when (e is SwarmException or ObjectDisposedException)
        {
            return $"failed to list nodes: {e.Message}";
        }
    }
}
