// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Stores the last request to move tasks, in two resources: one with the moves, and one with their progress. So the next leader continues,
/// and a small step does not write all moves again. Thread-safe.
/// </summary>
internal static class RebalanceRequests
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.rebalancing";

    /// <summary>The maximum number of moves in one request.</summary>
    public const int MaxMoves = 1_000;

    internal const string MovesName = Kind + ".moves";
    internal const string StatusName = Kind + ".status";

    /// <summary>Gets the progress of the last request.</summary>
    /// <returns>The progress. Its state is NONE if there was no request. The caller can modify it.</returns>
    public static RebalanceStatus Read(IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return Unpack<RebalanceStatus>(state.GetByName<Resource>(StatusName));
    }

    /// <summary>Stores a new request. The leader then starts the moves.</summary>
    /// <param name="moves">The moves, in their order.</param>
    /// <param name="maxParallel">The maximum number of moves in progress at the same time. At least 1.</param>
    /// <returns>The progress.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: there is no move, or there are more than <see cref="MaxMoves"/>. FailedPrecondition: an earlier request has not
    /// ended.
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
                $"the request has {moves.Count} moves: use from 1 to {MaxMoves}, for example those of a plan"
            );
        }

        if (IsActive(Read(tx)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "tasks are already moving. Wait until all moves have ended, or stop them with 'swarmctl service rebalance --stop'"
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

    /// <summary>Prevents that more moves start. Moves in progress continue. Does nothing if no move is left.</summary>
    /// <param name="reason">The reason, as a text for people.</param>
    /// <returns>The progress.</returns>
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

    /// <summary>Whether moves are in progress or will start.</summary>
    internal static bool IsActive(RebalanceStatus status) => status.State == State.Running || status.InProgress.Count > 0;

    /// <summary>Gets the requested moves.</summary>
    internal static IReadOnlyList<TaskMove> ReadMoves(IStoreReader state) =>
        Unpack<RequestedTaskMoves>(state.GetByName<Resource>(MovesName)).Moves;

    /// <summary>Reads the message in a resource. Returns an empty message if the resource does not contain it.</summary>
    internal static T Unpack<T>(Resource? resource)
        where T : class, IMessage, new() => ManagedKinds.ReadPayload<T>(resource) ?? new T();

    /// <summary>Stores the progress. Sets the end time after the last move.</summary>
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

        ManagedKinds.EnsureExists(tx, Kind, "The last request to move tasks. The managers write these resources.");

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
