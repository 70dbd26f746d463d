// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store.Tests.Support;
using Swarm.Store.Writer;

namespace Swarm.Store.Tests.Writer;

/// <summary>Tests what a transaction allocates.</summary>
public sealed class TransactionCostTests
{
    private const int Tasks = 1_000;

    // A short list allocates less than this. A write that has to recopy the path to its object allocates over 1,000 extra bytes.
    private const int MaxBytesOfAList = 300;

    [Fact]
    public void Write_AfterAShortList_DoesNotCopyTheTreeAgain()
    {
        long alone = MinBytes(static _ => { });
        long afterList = MinBytes(static tx => tx.TasksBySlot("web", 1));

        Assert.InRange(afterList, alone, alone + MaxBytesOfAList);
    }

    private static long MinBytes(Action<StoreTransaction> before)
    {
        string[] ids = [.. Enumerable.Range(1, Tasks).Select(static i => $"task-{i:D4}")];
        var tx = new StoreTransaction(StoreView.Empty, guard: null);
        tx.BeginUpdate(new Timestamp(), new RandomStream(1), keepsTasks: false);
        for (int i = 0; i < Tasks; i++)
        {
            tx.Create(Make.Task(ids[i], "web", slot: (ulong)i + 1));
        }

        tx.CommitUpdate(tx.EndUpdate());
        tx.BeginEntry(2);

        // The first write to a tree node copies it, and some writes resize lists. Taking the minimum excludes both.
        tx.BeginUpdate(new Timestamp(), new RandomStream(2), keepsTasks: false);
        long min = long.MaxValue;
        foreach (string id in ids)
        {
            long start = GC.GetAllocatedBytesForCurrentThread();
            before(tx);
            tx.Update(tx.Get<ClusterTask>(id)!.WithDesiredState(TaskState.Shutdown));
            min = Math.Min(min, GC.GetAllocatedBytesForCurrentThread() - start);
        }

        return min;
    }
}
