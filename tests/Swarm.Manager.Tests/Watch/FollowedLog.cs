// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager.Tests.Watch;

/// <summary>A follower's log, whose entries the test commits.</summary>
internal sealed class FollowedLog : IProposer
{
    private ILogListener? _listener;

    public ulong Last { get; private set; }

    public void Start(ILogListener listener) => _listener = listener;

    public void Propose(StoreProposal proposal) => throw new InvalidOperationException("A follower cannot propose entries.");

    public void StepDown(ulong term, string reason) { }

    public void Commit(params StoreAction[] actions) =>
        _listener!.EntryCommitted(++Last, 7, new InternalRaftRequest { Id = Last, Action = { actions.Select(static a => a.Clone()) } });

    /// <summary>Replaces the log with a snapshot that is some entries ahead of it.</summary>
    public void Install(StoreSnapshot snapshot, ulong skipped)
    {
        Last += skipped;
        _listener!.SnapshotInstalled(StoreView.FromSnapshot(Last, snapshot.Clone()));
    }
}
