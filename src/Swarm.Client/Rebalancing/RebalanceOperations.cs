// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Client;

/// <summary>
/// Moves running tasks from busy nodes to nodes with fewer tasks, for example after a node joins. Rebalancing happens only on request.
/// Thread-safe.
/// </summary>
public class RebalanceOperations
{
    // The managers store the status in a resource of this kind.
    private const string ResourceKind = "swarm.ext.v1.rebalancing";

    private readonly ApiCalls _calls;
    private readonly ServiceOperations _services;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected RebalanceOperations()
        : this(TestDoubles.Calls, new ServiceOperations(TestDoubles.Calls, new TaskOperations(TestDoubles.Calls))) { }

    internal RebalanceOperations(ApiCalls calls, ServiceOperations services)
    {
        _calls = calls;
        _services = services;
    }

    /// <summary>Computes a rebalancing plan and its expected effect, without moving any tasks.</summary>
    /// <param name="services">The IDs or names of the services to rebalance. Default: all services.</param>
    /// <param name="maxMoves">The maximum number of moves, from 1 to 1,000. Default: 100.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The planned moves, each node's task count before and after, and the services that were skipped.</returns>
    /// <exception cref="SwarmException">A service does not exist, the leader does not support rebalancing, or a call failed.</exception>
    public virtual async Task<RebalancePlan> GetPlanAsync(
        IEnumerable<string>? services = null,
        int maxMoves = 100,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxMoves, 1);
        var request = new GetRebalancePlanRequest { MaxMoves = (uint)maxMoves };
        foreach (string service in services ?? [])
        {
            request.ServiceIds.Add((await _services.ResolveAsync(service, cancellationToken)).Id);
        }

        return await CallAsync(_calls.Rebalancing.GetPlanAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>
    /// Starts executing a plan. Each move starts a replacement task and stops the old task once the replacement is running. If a
    /// replacement fails, no further moves start.
    /// </summary>
    /// <param name="maxParallel">
    /// The maximum number of concurrent moves, from 1 to 100. Each service moves only one task at a time. Default: 1.
    /// </param>
    /// <param name="cancellationToken">Cancels the call. Rebalancing may still start.</param>
    /// <returns>The current status. Use <see cref="WaitAsync"/> to wait for completion.</returns>
    /// <exception cref="SwarmException">
    /// An earlier rebalance is still in progress (FailedPrecondition), the plan has no moves (InvalidArgument), or the call failed.
    /// </exception>
    public virtual Task<RebalanceStatus> StartAsync(RebalancePlan plan, int maxParallel = 1, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(plan);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxParallel, 1);
        var request = new StartRebalanceRequest { Moves = { plan.Moves }, MaxParallel = (uint)maxParallel };
        return CallAsync(_calls.Rebalancing.StartAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>Gets the status of the most recent rebalance.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The status, whose state is <c>None</c> if no rebalance has been requested.</returns>
    /// <exception cref="SwarmException">The leader does not support rebalancing, or the call failed.</exception>
    public virtual Task<RebalanceStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        CallAsync(_calls.Rebalancing.GetStatusAsync(new GetRebalanceStatusRequest(), cancellationToken: cancellationToken));

    /// <summary>Prevents further moves from starting. Moves already in progress continue.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The current status.</returns>
    /// <exception cref="SwarmException">The leader does not support rebalancing, or the call failed.</exception>
    public virtual Task<RebalanceStatus> StopAsync(CancellationToken cancellationToken = default) =>
        CallAsync(_calls.Rebalancing.StopAsync(new StopRebalanceRequest(), cancellationToken: cancellationToken));

    /// <summary>Waits for all moves to finish.</summary>
    /// <param name="progress">Receives each status change. <c>Report</c> is called synchronously.</param>
    /// <param name="cancellationToken">Cancels the wait. The moves continue.</param>
    /// <returns>The final status.</returns>
    /// <exception cref="SwarmException">The leader does not support rebalancing, or a call failed.</exception>
    public virtual async Task<RebalanceStatus> WaitAsync(
        IProgress<RebalanceStatus>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        RebalanceStatus? last = null;
        var status = new RebalanceStatus();
        using var cache = new WaitCache(
            _calls,
            subjectId: null,
            async token =>
            {
                status = await GetStatusAsync(token);
                return [];
            },
            static _ => [WaitCache.Entry(ResourceKind)]
        );
        while (true)
        {
            // The stored format is private to the managers, so an event only signals that the status has changed.
            if (!cache.IsConfirmed)
            {
                await cache.ReadAsync(cancellationToken);
            }

            if (!status.Equals(last))
            {
                progress?.Report(status);
                last = status;
            }

            if (status.State != State.Running && status.InProgress.Count == 0)
            {
                return status;
            }

            await cache.WaitForChangeAsync(pending: 1, TimeSpan.MaxValue, cancellationToken);
        }
    }

    private static Task<T> CallAsync<T>(AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, "the leader does not support rebalancing");
}
