// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.LocalData;

/// <summary>The list of volumes, workspaces and snapshots, from records that a test stores.</summary>
public sealed class DataInventoryTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, true, true)]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    public void Snapshot_Counts_IfAUserTookItOrItUndoesARestore(bool isAutomatic, bool expires, bool counts)
    {
        Node node = Add(1);
        _world.Do(tx => SnapshotRecords.Update(tx, "s1", snapshot =>
            {
                snapshot.Info.IsAutomatic = isAutomatic;
                snapshot.Info.IsUndo = isAutomatic && expires;
                snapshot.ExpiresAt = expires ? tx.Now : null;
            }));

        StoredData[] lost = LastCopies.Find(_world.View, node);

        Assert.Equal(counts ? ["v1", "s1"] : ["v1"], lost.Select(static data => data.Name));
        Assert.Equal(counts ? "s1" : null, lost[0].Protection.Snapshot?.Id);
    }

    [Fact]
    public void Snapshot_WithTwoCopies_StillDependsOnTheOnlyCopyOfItsImage()
    {
        Add(1);
        Node other = Add(2);
        _world.Do(tx =>
        {
            SnapshotRecords.Save(
                tx,
                new SnapshotRecord
                {
                    Info = new SnapshotInfo { Id = "image", NodeIds = { other.Id } },
                    IsImage = true,
                }
            );
            SnapshotRecords.Update(tx, "s1", snapshot => snapshot.Info.NodeIds.Add(other.Id));
        });
        Assert.DoesNotContain(LastCopies.Find(_world.View, other), static data => data.Name == "s1");

        _world.Do(static tx => SnapshotRecords.Update(tx, "s1", static snapshot => snapshot.ImageRecordId = "image"));

        Assert.Contains(LastCopies.Find(_world.View, other), static data => data.Name == "s1");
    }

    [Fact]
    public void Refusal_ForANodeWithoutSnapshots_DoesNotPromiseThatADrainMovesItsVolume()
    {
        Node node = Add(1);

        var refusal = Assert.Throws<Core.SwarmException>(() => LastCopies.RequireNone(_world.View, node, isLeaving: false));

        Assert.Equal(LastCopies.Rule.Id, refusal.Reason);
        MessageAssert.Mentions(refusal.Message, "volume v1, snapshot s1", "add another node", "can't move volume v1", "--force node-1");
    }

    [Fact]
    public void Pages_TogetherHaveEverythingOnce()
    {
        Enumerable.Range(1, 10).ToList().ForEach(number => Add(number));
        List<StoredData> paged = [];
        var request = new ListDataRequest();
        int pages = 0;

        do
        {
            ListDataResponse page = DataInventoryService.List(_world.View, request, maxPageBytes: 500);
            paged.AddRange(page.Data);
            request.PageToken = page.NextPageToken;
            pages++;
        } while (request.PageToken.Length > 0);

        Assert.InRange(pages, 3, 19);
        Assert.Equal(20, paged.Count);
        Assert.Equal(DataInventoryService.List(_world.View, new ListDataRequest()).Data, paged);
    }

    [Fact]
    public void List_OfFourTimesTheData_AllocatesAboutFourTimesAsMuch()
    {
        long small = Measure(1, 100);
        long large = Measure(101, 300);

        Assert.InRange(large, 3 * small, 5 * small);

        long Measure(int first, int count)
        {
            Enumerable.Range(first, count).ToList().ForEach(number => Add(number));
            IStoreReader state = _world.View;
            DataProtection.List(state);
            long before = GC.GetAllocatedBytesForCurrentThread();
            DataProtection.List(state);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    // Adds a node with a removed service's volume, and the only copy of its snapshot.
    private Node Add(int number)
    {
        var node = new Node
        {
            Id = $"n{number}",
            Spec = new NodeSpec { Annotations = new Annotations() },
            Description = new NodeDescription { Hostname = $"node-{number}" },
            Status = new NodeStatus { State = NodeStatus.Types.State.Ready },
        };
        var location = new DataLocation
        {
            Service = $"db{number}",
            Slot = 1,
            Source = $"v{number}",
            Volume = $"v{number}",
            NodeId = node.Id,
        };
        var snapshot = new SnapshotInfo
        {
            Id = $"s{number}",
            Volume = location.Volume,
            NodeIds = { node.Id },
        };
        _world.Do(tx =>
        {
            tx.Create(node);
            DataLocationController.Write(tx, DataLocationRecords.GetId(location.Service, 1, location.Source), location);
            string key = "snapshot-" + snapshot.Id;
            ManagedKinds.Write(tx, SnapshotRecords.Kind, "", key, new SnapshotRecord { Info = snapshot }, key);
        });
        return node;
    }
}
