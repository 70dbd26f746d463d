// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Persists the latest rebalance request so that a new leader can resume it. Moves and progress are separate resources, to avoid rewriting
/// the move list at every step. Thread-safe.
/// </summary>
internal static class RebalanceRequests
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.rebalancing";

    /// <summary>The maximum number of moves in one request.</summary>
    public const int MaxMoves = 1_000;

    internal const string MovesName = Kind + ".moves";
    internal const string StatusName = Kind + ".status";

    /// <summary>Gets the status of the latest request.</summary>
    /// <returns>A copy of the status that the caller may modify. The state is NONE if no request has been made.</returns>
    public static RebalanceStatus Read(IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return Unpack<RebalanceStatus>(state.GetByName<Resource>(StatusName));
    }

    /// <summary>Stores a new request for the leader to carry out.</summary>
    /// <param name="moves">The moves, in execution order.</param>
    /// <param name="maxParallel">The maximum number of concurrent moves. Must be at least 1.</param>
    /// <returns>The initial status.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: there are no moves or more than <see cref="MaxMoves"/>. FailedPrecondition: an earlier request is still active.
    /// </exception>
    public static RebalanceStatus Start(IStoreTransaction tx, IReadOnlyCollection<TaskMove> moves, int maxParallel)
    {
        ArgumentNullException.ThrowIfNull(tx);
        ArgumentNullException.ThrowIfNull(moves);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxParallel, 1);
        if (moves.Count is 0 or > MaxMoves)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the request contains {moves.Count} moves: specify between 1 and {MaxMoves}, such as the moves from a plan"
            );
        }

        if (IsActive(Read(tx)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "tasks are already being moved. Wait for the moves to complete, or stop them with 'swarmctl service rebalance --stop' "
                    + "(in C#: Rebalancing.StopAsync)"
            );
        }

        var status = new RebalanceStatus
        {
            State = State.Running,
            Requested = (uint)moves.Count,
            StartedAt = tx.Now,
            MaxParallel = (uint)maxParallel,
        };
        Write(tx, MovesName, new RequestedTaskMoves { Moves = { moves } });
        Write(tx, StatusName, status);
        return status;
    }

    /// <summary>Prevents any remaining moves from starting. Moves already in progress continue.</summary>
    /// <param name="reason">A human-readable reason.</param>
    /// <returns>The updated status.</returns>
    public static RebalanceStatus Stop(IStoreTransaction tx, string reason)
    {
        RebalanceStatus status = Read(tx);
        if (status.State == State.Running)
        {
            status.State = State.Stopped;
            status.Message = reason;
            WriteStatus(tx, status);
        }

        return status;
    }

    /// <summary>Determines whether any moves are pending or in progress.</summary>
    internal static bool IsActive(RebalanceStatus status) => status.State == State.Running || status.InProgress.Count > 0;

    internal static IReadOnlyList<TaskMove> ReadMoves(IStoreReader state) =>
        Unpack<RequestedTaskMoves>(state.GetByName<Resource>(MovesName)).Moves;

    /// <summary>Unpacks a resource's payload, or returns an empty message if there is no matching payload.</summary>
    internal static T Unpack<T>(Resource? resource)
        where T : class, IMessage, new() => ManagerRecords.ReadPayload<T>(resource) ?? new T();

    /// <summary>Stores the status, setting the end time once the last move has finished.</summary>
    internal static void WriteStatus(IStoreTransaction tx, RebalanceStatus status)
    {
        if (!IsActive(status))
        {
            status.EndedAt ??= tx.Now;
        }

        Write(tx, StatusName, status);
    }

    private static void Write(IStoreTransaction tx, string name, IMessage content)
    {
        if (tx.GetByName<Resource>(name) is { } stored)
        {
            tx.Update(stored.WithPayload(Payloads.Pack(content)));
            return;
        }

        ManagedKinds.EnsureExists(tx, Kind, "The most recent rebalance request. Maintained by the managers.");

        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = Kind,
                Payload = Payloads.Pack(content),
            }
        );
    }
}
