// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store.Internal;
using Swarm.Store.Tables;
using Swarm.Store.Tests.Support;
using Swarm.Store.Writer;

namespace Swarm.Store.Tests.Writer;

/// <summary>When several controllers write to a new task, the log must contain it only once.</summary>
public sealed class PendingEntryTests
{
    private readonly PendingEntry _entry = new(1, StoreRoot.Empty);
    private readonly ClusterTask _created = Make.Task("t", "s");
    private readonly ClusterTask _assigned = Make.Task("t", "s", nodeId: "n");

    [Fact]
    public void Add_UpdateOfAController_IsJoinedWithTheCreation()
    {
        Add(new(ChangeAction.Create, null, _created), canJoin: true);
        Add(new(ChangeAction.Create, null, Make.Task("other", "s")), canJoin: true);
        Add(new(ChangeAction.Update, _created, _assigned), canJoin: true);

        Assert.Equal([new(ChangeAction.Create, null, _assigned), _entry.Changes[1]], _entry.Changes);
        InternalRaftRequest request = Complete();
        Assert.Equal((2, "n"), (request.Action.Count, request.Action[0].Task.NodeId));
    }

    [Fact]
    public void Add_ChangesOfACommand_StayAsTheyAre()
    {
        Add(new(ChangeAction.Create, null, _created), canJoin: false);
        Add(new(ChangeAction.Update, _created, _assigned), canJoin: true);
        Add(new(ChangeAction.Update, _assigned, _created), canJoin: false);
        Add(new(ChangeAction.Update, _created, _assigned), canJoin: true);

        Assert.Equal(4, Complete().Action.Count);
    }

    [Fact]
    public void Add_ObjectIsRemovedAndCreatedAgain_IsNotJoinedAcrossTheRemoval()
    {
        Add(new(ChangeAction.Create, null, _created), canJoin: true);
        Add(new(ChangeAction.Remove, _created, null), canJoin: true);
        Add(new(ChangeAction.Create, null, _created), canJoin: true);
        Add(new(ChangeAction.Update, _created, _assigned), canJoin: true);

        Assert.Equal([ChangeAction.Create, ChangeAction.Remove, ChangeAction.Create], _entry.Changes.Select(static c => c.Action));
        Assert.Equal("n", Complete().Action[2].Task.NodeId);
    }

    [Fact]
    public void SizeInEntry_AnyKindAndAction_IsTheSizeOfTheAction()
    {
        foreach (ObjectKind kind in Enum.GetValues<ObjectKind>())
        {
            IStoreObject old = Make.Named(kind, "id", new string('o', 200));
            IStoreObject current = Make.Named(kind, "id", new string('n', 20_000));
            StoreChange[] changes =
            [
                new(ChangeAction.Create, null, current),
                new(ChangeAction.Update, old, current),
                new(ChangeAction.Remove, old, null),
            ];
            foreach (StoreChange change in changes)
            {
                int size = new InternalRaftRequest { Action = { EntryActions.ToAction(change) } }.CalculateSize();
                Assert.Equal((kind, change.Action, size), (kind, change.Action, EntryActions.SizeInEntry(change, new())));
            }
        }
    }

    private void Add(StoreChange change, bool canJoin) => _entry.Add([change], [EntryActions.SizeInEntry(change, new())], canJoin);

    private InternalRaftRequest Complete()
    {
        InternalRaftRequest request = _entry.Complete(1, StoreRoot.Empty, null).Request!;
        Assert.InRange(request.CalculateSize(), _entry.Bytes - EntryActions.EntryOverhead, _entry.Bytes);
        return request;
    }
}
