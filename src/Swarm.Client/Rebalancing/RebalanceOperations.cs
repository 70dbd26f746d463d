// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Client;

/// <summary>
/// Moves running tasks from nodes with many tasks to nodes with few tasks, for example after a node was added. Nothing moves without a
/// request. Thread-safe.
/// </summary>
public class RebalanceOperations
{
    // The managers store the status in a resource of this kind.
    private const string ResourceKind = "swarm.ext.v1.rebalancing";

    private readonly ApiCalls _calls;
    private readonly ServiceOperations _services;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected RebalanceOperations()
        : this(TestDoubles.Calls, new ServiceOperations(TestDoubles.Calls, new TaskOperations(TestDoubles.Calls))) { }

    internal RebalanceOperations(ApiCalls calls, ServiceOperations services)
    {
        _calls = calls;
        _services = services;
    }

    /// <summary>Calculates which tasks to move, and what this improves. Moves nothing.</summary>
    /// <param name="services">The ids or names of the services whose tasks may move. Default: all services.</param>
    /// <param name="maxMoves">The maximum number of moves, from 1 to 1,000. Default: 100.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The moves, the number of tasks on each node before and after them, and the services whose tasks do not move.</returns>
    /// <exception cref="SwarmException">A service does not exist, the leader does not support this, or a call failed.</exception>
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
    /// Starts the moves of a plan. Each move first starts the new task, and stops the old task when the new task runs. If a new task fails,
    /// no more moves start.
    /// </summary>
    /// <param name="maxParallel">
    /// The maximum number of moves in progress at the same time, from 1 to 100. A service never has more than one. Default: 1.
    /// </param>
    /// <param name="cancellationToken">Cancels the call. The moves can still start.</param>
    /// <returns>The progress. Use <see cref="WaitAsync"/> to wait for the end.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: earlier moves have not ended. InvalidArgument: the plan has no moves. Other codes: the call failed.
    /// </exception>
    public virtual Task<RebalanceStatus> StartAsync(RebalancePlan plan, int maxParallel = 1, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(plan);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxParallel, 1);
        var request = new StartRebalanceRequest { Moves = { plan.Moves }, MaxParallel = (uint)maxParallel };
        return CallAsync(_calls.Rebalancing.StartAsync(request, cancellationToken: cancellationToken));
    }

    /// <summary>Gets the progress of the last request.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The progress. Its state is <c>None</c> if there was no request.</returns>
    /// <exception cref="SwarmException">The leader does not support this, or the call failed.</exception>
    public virtual Task<RebalanceStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        CallAsync(_calls.Rebalancing.GetStatusAsync(new GetRebalanceStatusRequest(), cancellationToken: cancellationToken));

    /// <summary>Prevents that more moves start. Moves in progress continue.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The progress.</returns>
    /// <exception cref="SwarmException">The leader does not support this, or the call failed.</exception>
    public virtual Task<RebalanceStatus> StopAsync(CancellationToken cancellationToken = default) =>
        CallAsync(_calls.Rebalancing.StopAsync(new StopRebalanceRequest(), cancellationToken: cancellationToken));

    /// <summary>Waits until all moves have ended.</summary>
    /// <param name="progress"><c>Report</c> is called for each change. <c>WaitAsync</c> continues when <c>Report</c> returns.</param>
    /// <param name="cancellationToken">Cancels the wait. The moves continue.</param>
    /// <returns>The progress at the end.</returns>
    /// <exception cref="SwarmException">The leader does not support this, or a call failed.</exception>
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

    private static Task<T> CallAsync<T>(AsyncUnaryCall<T> call) => ApiCalls.CallAsync(call, "the leader cannot move running tasks");
}
