// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Manager.Internal;

/// <summary>A manager's open log, with its initial state and keys. Dispose it after the Raft node that writes to it.</summary>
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

    /// <summary>The cluster ID and Raft ID that the log belongs to.</summary>
    public LogIdentity Identity { get; }

    /// <summary>The log's contents at startup. The entries are cleared once a <see cref="ManagerConsensus"/> has taken them.</summary>
    public RaftInitialState Initial { get; private set; }

    /// <summary>Describes each corrupt or incomplete part of the log that was discarded at startup.</summary>
    internal IReadOnlyList<string> Losses { get; set; } = [];

    /// <summary>The backup file to keep current while this is the only manager, or null if the directory has none.</summary>
    internal StandaloneSnapshot? Backup { get; init; }

    /// <summary>Describes the corruption and where the old files were moved if a repair began at startup; otherwise, empty.</summary>
    internal string RepairReason { get; set; } = "";

    /// <summary>The log's encryption keys.</summary>
    internal ManagerKeys Keys { get; }

    /// <summary>The members that are known before the log is applied.</summary>
    internal RaftMemberTable Members { get; }

    /// <summary>The former managers that were dropped when this one was forced to become the only manager at startup.</summary>
    internal IReadOnlyList<string> LostManagers { get; init; } = [];

    /// <summary>Returns <see cref="Initial"/> and releases its entries, which can be as large as the entire state.</summary>
    internal RaftInitialState TakeInitial()
    {
        RaftInitialState initial = Initial;
        Initial = new RaftInitialState { HardState = initial.HardState, Snapshot = initial.Snapshot };
        return initial;
    }

    /// <summary>Persists the member list for the next startup.</summary>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    internal void SaveMembers() => _file.Save(Members);

    /// <summary>Closes the log.</summary>
    public void Dispose() => Log.Dispose();
}
