// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service for planning and starting a rebalance. Thread-safe.</summary>
internal sealed class RebalanceService : Api.Ext.Rebalancing.RebalancingBase
{
    /// <summary>The maximum number of moves in a plan when the request doesn't specify a limit.</summary>
    public const int DefaultMaxMoves = 100;

    private const int MaxParallel = 100;

    private readonly StoreWriter _writer;
    private readonly TimeProvider _time;
    private readonly PlacementOptions _placement;
    private readonly Func<CancellationToken, Task<StoreView>> _read;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="placement">The scheduler options, including placement plugins, or null to use the defaults.</param>
    /// <param name="read">
    /// Reads the state to plan against. Must be linearizable in a multi-manager cluster. Defaults to the writer's committed state.
    /// </param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public RebalanceService(
        StoreWriter writer,
        TimeProvider time,
        PlacementOptions? placement = null,
        Func<CancellationToken, Task<StoreView>>? read = null
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(time);
        _writer = writer;
        _time = time;
        _placement = placement ?? new PlacementOptions();
        _placement.Validate();
        _read = read ?? (_ => Task.FromResult(_writer.Committed));
    }

    public override async Task<RebalancePlan> GetPlan(GetRebalancePlanRequest request, ServerCallContext context)
    {
        int maxMoves = request.MaxMoves == 0 ? DefaultMaxMoves : (int)Math.Min(request.MaxMoves, RebalanceRequests.MaxMoves);
        StoreView state = await _read(context.CancellationToken);
        return RebalancePlans.Create(state, request.ServiceIds, maxMoves, _time.GetUtcNow(), _placement);
    }

    public override Task<RebalanceStatus> Start(StartRebalanceRequest request, ServerCallContext context)
    {
        int maxParallel = (int)Math.Clamp(request.MaxParallel, 1u, MaxParallel);
        return WriteAsync("StartRebalance", context, tx => RebalanceRequests.Start(tx, request.Moves, maxParallel));
    }

    public override async Task<RebalanceStatus> GetStatus(GetRebalanceStatusRequest request, ServerCallContext context) =>
        RebalanceRequests.Read(await _read(context.CancellationToken));

    public override Task<RebalanceStatus> Stop(StopRebalanceRequest request, ServerCallContext context) =>
        WriteAsync("StopRebalance", context, static tx => RebalanceRequests.Stop(tx, "requested by a user"));

    private Task<RebalanceStatus> WriteAsync(string name, ServerCallContext context, Action<IStoreTransaction> write)
    {
        return _writer.SubmitAsync<RebalanceStatus>(
            name,
            tx =>
            {
                Receipts.WriteOnce(tx, context, () => write(tx));
                return RebalanceRequests.Read;
            },
            context.CancellationToken
        );
    }
}
