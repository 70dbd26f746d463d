// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager.Internal;

/// <summary>The open log of one manager, with its initial state and keys. Dispose it after the Raft node that writes to it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ManagerDisk : IDisposable
{
    private readonly MembersFile _file;

    internal ManagerDisk(
        RaftDisk log,
        LogIdentity identity,
        RaftInitialState initial,
        ManagerKeys keys,
        MembersFile file,
        RaftMemberTable members
    )
    {
        Log = log;
        Identity = identity;
        Initial = initial;
        Keys = keys;
        _file = file;
        Members = members;
    }

    internal RaftDisk Log { get; }

    /// <summary>The cluster id and the Raft id that the log belongs to.</summary>
    public LogIdentity Identity { get; }

    /// <summary>The content of the log at the start. It has no entries after a <see cref="ManagerConsensus"/> has taken them.</summary>
    public RaftInitialState Initial { get; private set; }

    /// <summary>One line for each damaged or incomplete part of the log that was removed at the start.</summary>
    internal IReadOnlyList<string> Losses { get; set; } = [];

    /// <summary>The backup file to keep current while this is the only manager. Null if the directory keeps none.</summary>
    internal StandaloneSnapshot? Backup { get; init; }

    /// <summary>The damage and the place of the old files, if this start has begun a repair. Otherwise empty.</summary>
    internal string RepairReason { get; set; } = "";

    /// <summary>The encryption keys of the log.</summary>
    internal ManagerKeys Keys { get; }

    /// <summary>The members that are known before the log is applied.</summary>
    internal RaftMemberTable Members { get; }

    /// <summary>The nodes that were managers until this start made its manager the only one.</summary>
    internal IReadOnlyList<string> LostManagers { get; init; } = [];

    /// <summary>Gets <see cref="Initial"/>, and forgets its entries. They can be as large as the state.</summary>
    internal RaftInitialState TakeInitial()
    {
        RaftInitialState initial = Initial;
        Initial = new RaftInitialState { HardState = initial.HardState, Snapshot = initial.Snapshot };
        return initial;
    }

    /// <summary>Saves the members for the next start.</summary>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    internal void SaveMembers() => _file.Save(Members);

    /// <summary>Closes the log.</summary>
    public void Dispose() => Log.Dispose();
}
