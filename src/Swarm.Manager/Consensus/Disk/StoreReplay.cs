// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Raft;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Rebuilds the store from a log without a running manager. Used by tools and during manager startup.</summary>
public static class StoreReplay
{
    /// <summary>Applies all entries that are known to be committed.</summary>
    /// <param name="state">The log contents.</param>
    /// <param name="snapshot">The latest snapshot, or null if there is none.</param>
    /// <param name="rejected">Called for each entry that was ignored, with its index and the reason.</param>
    /// <exception cref="InvalidDataException">The snapshot is incomplete, or it was not written by a manager.</exception>
    /// <exception cref="Swarm.Core.SwarmException">
    /// <see cref="Swarm.Core.SwarmErrorCode.InvalidArgument"/>: the snapshot violates a store invariant.
    /// </exception>
    public static StoreView Run(RaftInitialState state, Stream? snapshot, Action<ulong, string>? rejected = null)
    {
        ArgumentNullException.ThrowIfNull(state);
        ulong start = state.Snapshot.Index;
        StoreView view = snapshot is null ? StoreView.Empty : new SnapshotReader(snapshot).ReadState(start);
        var reader = new EntryReader();
        foreach (LogEntry entry in state.Entries.ToArray())
        {
            if (entry.Index <= start || entry.Index > state.HardState.Commit || entry.Type != EntryType.Normal || entry.Data.IsEmpty)
            {
                continue;
            }

            if (!TryRead(entry, reader, out InternalRaftRequest request, out string problem))
            {
                rejected?.Invoke(entry.Index, problem);
                continue;
            }

            view = view.Apply(entry.Index, request, out string? rejection);
            if (rejection is not null)
            {
                rejected?.Invoke(entry.Index, rejection);
            }
        }

        return view;
    }

    /// <summary>Reads a store request from a log entry.</summary>
    /// <param name="request">The parsed request, or an empty request if the entry is invalid.</param>
    /// <param name="problem">Why the entry is invalid, or an empty string if it is valid.</param>
    /// <returns>True if the entry is valid.</returns>
    public static bool TryRead(in LogEntry entry, out InternalRaftRequest request, out string problem) =>
        TryRead(entry, null, out request, out problem);

    // The public overload passes no reader. Its callers may modify the objects, so they must not share data.
    private static bool TryRead(in LogEntry entry, EntryReader? reader, out InternalRaftRequest request, out string problem)
    {
        try
        {
            request = reader?.Read(entry.Data.Span) ?? InternalRaftRequest.Parser.ParseFrom(entry.Data.Span);
            problem = "";
            return true;
        }
        catch (InvalidProtocolBufferException e)
        {
            request = new InternalRaftRequest();
            problem = "the entry has an invalid format: " + e.Message;
            return false;
        }
    }
}
