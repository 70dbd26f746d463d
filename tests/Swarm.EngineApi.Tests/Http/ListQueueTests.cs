// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Tests.Support;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.EngineApi.Tests.Http;

public sealed class ListQueueTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Flood_IsBoundedByLengthAndByTime()
    {
        ListQueue queue = await CreateBusyQueueAsync();
        Task[] waiting = [.. Enumerable.Range(0, ListQueue.MaxWaiting).Select(_ => queue.EnterAsync(new DefaultHttpContext()))];

        Task excess = queue.EnterAsync(new DefaultHttpContext());
        Assert.True(excess.IsFaulted);
        Assert.DoesNotContain(waiting, static request => request.IsCompleted);
        _time.Advance(ListQueue.MaxWait);

        foreach (Task request in waiting.Append(excess))
        {
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => request);
            Assert.Equal((LoadShedding.Reason, 503), (error.Reason, EngineErrors.Find(error)!.Status));
        }
    }

    [Fact]
    public async Task ClientLeavesWhileItWaits_ItsListIsNotBuilt()
    {
        ListQueue queue = await CreateBusyQueueAsync();
        using var leave = new CancellationTokenSource();
        Task request = queue.EnterAsync(new DefaultHttpContext { RequestAborted = leave.Token });

        await leave.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);
    }

    [Fact]
    public async Task Burst_OfListsThatSucceedOrFail_ReleasesEveryTurn()
    {
        await using var kit = new EngineKit();
        EngineApp manager = await kit.StartManagerAsync();
        string[] paths = ["/tasks", "/tasks?filters=" + Uri.EscapeDataString("""{"service":["missing"]}""")];

        EngineResponse[] responses = await Task.WhenAll(Enumerable.Range(0, 40).Select(i => manager.GetAsync(paths[i % 2])));

        Assert.Equal(Enumerable.Range(0, 40).Select(static i => i % 2 == 0 ? 200 : 404), responses.Select(static r => r.Status));
    }

    private async Task<ListQueue> CreateBusyQueueAsync()
    {
        var queue = new ListQueue(_time);
        for (int i = 0; i < ListQueue.MaxRunning; i++)
        {
            await queue.EnterAsync(new DefaultHttpContext());
        }

        return queue;
    }
}
