// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Manager.Internal;

namespace Swarm.Hosting;

/// <summary>Decides whether the platform must restart this host, and whether the host is ready. Each result is a problem, or empty. Thread-safe.</summary>
/// <param name="lifetime">Knows whether the host has started, or stops.</param>
internal sealed class NodeProbes(SwarmNode node, IHostApplicationLifetime lifetime)
{
    private volatile bool _wasReady;

    /// <summary>Finds a problem that only a restart solves. A restart never brings a quorum back, and deletes the state of an ephemeral host.</summary>
    public string FindLivenessProblem() => node.Status.UnhandledError;

    /// <summary>Finds the reason why this host is not ready. After it was ready once, only the stop of its cluster counts.</summary>
    public async Task<string> FindReadinessProblemAsync(CancellationToken cancellationToken)
    {
        if (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            return "the host is stopping";
        }

        if (_wasReady)
        {
            return FindStopOfCluster() ?? FindLivenessProblem();
        }

        string problem = FindStartProblem() ?? await FindClusterProblemAsync(cancellationToken);
        if (problem.Length == 0)
        {
            _wasReady = true;
        }

        return problem;
    }

    private string? FindStopOfCluster() => node.Status.OtherCluster is { Wins: true } other ? other.Problem : null;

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

        return node.FindFeatureStartProblem();
    }

    private async Task<string> FindClusterProblemAsync(CancellationToken cancellationToken)
    {
        if (!node.Context.Membership.HandsOverVotes || node.Context.Configured.WantedManagers is not { } wanted)
        {
            return "";
        }

        try
        {
            return HandoverRules.FindReadinessProblem(await node.Client.Nodes.ListAsync(null, cancellationToken), node.NodeId, wanted);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.PermissionDenied && node.Status.Role == Api.NodeRole.Worker)
        {
            // The cluster lets no worker read it.
            return "";
        }
        catch (Exception e) when (e is SwarmException or ObjectDisposedException)
        {
            return $"the list of nodes cannot be read: {e.Message}";
        }
    }
}
