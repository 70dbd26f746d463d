// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>
/// Tests a cluster's networks end to end. A short-lived probe task on each node resolves service names and sends small and large packets to
/// other tasks, and this process connects to the published ports. Thread-safe.
/// </summary>
/// <param name="client">A client with permission to create services.</param>
/// <param name="time">The time provider. Defaults to the system clock.</param>
public sealed class NetworkDoctor(SwarmClient client, TimeProvider? time = null)
{
    /// <summary>The name of the temporary probe service.</summary>
    internal const string ServiceName = "network-doctor";

    private readonly TimeProvider _time = time ?? TimeProvider.System;

    /// <summary>Checks the cluster's networks. This takes a few seconds, or longer if there are problems.</summary>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the check and removes the probe service.</param>
    /// <returns>A report of the problems found and who can fix them.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: another check is in progress. NotFound: a selected network does not exist. Other codes: a call failed.
    /// </exception>
    public async Task<NetworkReport> CheckAsync(NetworkDoctorOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new NetworkDoctorOptions();
        options.Validate();
        NetworkSnapshot state = await ReadStateAsync(cancellationToken);
        NetworkCheckOutcome outcome = await NetworkCheckRounds.RunAsync(
            state,
            NetworkCheckPlan.SelectNetworks(state, options),
            (current, networks) => RunChecksAsync(current, networks, options.Timeout, cancellationToken)
        );

        // Refresh the state so that tasks that stopped during the check are not reported as unreachable.
        state = await ReadStateAsync(cancellationToken);
        state = outcome.Skipped.Aggregate(state, static (all, skipped) => all.Without(skipped.Network));
        IReadOnlyList<PublishedPortResult> ports = await PublishedPortProbe.TestAsync(
            NetworkCheckPlan.GetPorts(state),
            _time,
            cancellationToken
        );
        return NetworkDiagnosis.Create(state, outcome.Networks, outcome.Nodes, ports, outcome.Skipped);
    }

    /// <summary>
    /// Replaces tasks that have lost network connectivity. Other problems are either repaired automatically by the nodes or need action
    /// from the owner named in the report.
    /// </summary>
    /// <param name="report">The result of a check.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of replaced tasks.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public async Task<int> RepairAsync(NetworkReport report, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(report);
        int replaced = 0;
        foreach (string id in report.Problems.Select(static p => p.TaskToReplace).OfType<string>().Distinct())
        {
            try
            {
                // The service immediately creates a replacement with new addresses.
                await client.Tasks.RemoveAsync(id, cancellationToken);
                replaced++;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
            {
                // The task is already gone.
            }
        }

        return replaced;
    }

    private async Task<NetworkSnapshot> ReadStateAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Cluster> clusters = await client.Clusters.ListAsync(cancellationToken: cancellationToken);
        return new NetworkSnapshot(
            await client.Nodes.ListAsync(cancellationToken: cancellationToken),
            await client.Networks.ListAsync(cancellationToken: cancellationToken),
            await client.Services.ListAsync(cancellationToken: cancellationToken),
            await client.Tasks.ListAsync(cancellationToken: cancellationToken),
            ClusterNetworkRules.GetTunnelPort(clusters.Count > 0 ? clusters[0] : null)
        );
    }

    private async Task<IReadOnlyList<NodeCheckResults>> RunChecksAsync(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        Node[] nodes = [.. state.CheckingNodes];
        if (nodes.Length == 0)
        {
            return [];
        }

        string service = await CreateServiceAsync(
            NetworkCheckPlan.CreateService(state, networks, NetworkCheckPlan.CreateChecks(state, networks)),
            cancellationToken
        );
        try
        {
            Dictionary<string, ClusterTask> tasks = await WaitForTasksAsync(service, nodes, timeout, cancellationToken);
            ILookup<string, NetworkCheckResult> results = await ReadResultsAsync(service, cancellationToken);
            return
            [
                .. nodes.Select(node =>
                    tasks.TryGetValue(node.Id, out ClusterTask? task)
                        ? new NodeCheckResults(node, GetError(task, timeout), [.. results[task.Id]])
                        {
                            IsWaiting = task.ObservedState() < TaskState.Assigned && task.GetProblem().Length > 0,
                            Missing = PendingReason.GetSubject(task) is { Length: > 0 } id ? (id, task.Status.Message) : null,
                        }
                        : new NodeCheckResults(node, "the managers created no task for it", [])
                ),
            ];
        }
        finally
        {
            await client.Services.RemoveAsync(service, CancellationToken.None);
        }
    }

    private async Task<string> CreateServiceAsync(ServiceSpec spec, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.Services.CreateAsync(spec, cancellationToken)).Id;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"another check is in progress (the service {ServiceName} exists). Wait for it to finish. If that check was killed, run "
                    + $"'swarmctl service rm {ServiceName}' (in C#: Services.RemoveAsync).",
                e
            );
        }
    }

    // Waits until every node's probe task has finished or is blocked on address allocation. On timeout, returns the tasks in their current
    // state.
    private async Task<Dictionary<string, ClusterTask>> WaitForTasksAsync(
        string service,
        Node[] nodes,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        long start = _time.GetTimestamp();
        using var cache = new WaitCache(
            new ApiCalls(client.Invoker, _time),
            subjectId: null,
            async token => await client.Tasks.ListAsync(new() { ServiceIds = { service } }, token),
            _ => [WaitCache.Entry("task", new SelectBy { ServiceId = service })]
        );
        await cache.ReadAsync(cancellationToken);
        while (true)
        {
            Dictionary<string, ClusterTask> tasks = cache
                .All<ClusterTask>()
                .GroupBy(static t => t.NodeId)
                .ToDictionary(static t => t.Key, static t => t.First());
            int pending = nodes.Count(n => !tasks.TryGetValue(n.Id, out ClusterTask? task) || !NetworkCheckPlan.HasFinished(task));
            TimeSpan remaining = timeout - _time.GetElapsedTime(start);
            if (pending == 0 || remaining <= TimeSpan.Zero)
            {
                return tasks;
            }

            await cache.WaitForChangeAsync(pending, remaining, cancellationToken);
        }
    }

    private async Task<ILookup<string, NetworkCheckResult>> ReadResultsAsync(string service, CancellationToken cancellationToken)
    {
        var results = new List<(string Task, NetworkCheckResult Result)>();
        var selector = new LogSelector { ServiceIds = { service } };
        await foreach (LogMessage line in client.Logs.ReadAsync(selector, cancellationToken: cancellationToken))
        {
            if (NetworkCheckResult.TryParse(line.Data.ToStringUtf8().TrimEnd('\n')) is { } result)
            {
                results.Add((line.Context.TaskId, result));
            }
        }

        return results.ToLookup(static r => r.Task, static r => r.Result);
    }

    private static string GetError(ClusterTask task, TimeSpan timeout) =>
        task.ObservedState() switch
        {
            TaskState.Complete => "",
            var state when state.IsTerminal() => task.GetProblem() is { Length: > 0 } reason ? reason : "its task was stopped",
            _ when task.GetProblem() is { Length: > 0 } reason => reason,
            _ => $"its checks did not finish within {timeout.TotalSeconds.ToString("0", CultureInfo.InvariantCulture)} s",
        };
}
