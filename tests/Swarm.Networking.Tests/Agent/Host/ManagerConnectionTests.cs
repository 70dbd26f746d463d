// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Agent.Networking.Tests.Host;

public sealed class ManagerConnectionTests
{
    private readonly ManagerConnection _connection = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Get_BeforeTheFirstSession_CompletesWhenItStarts()
    {
        var manager = new FakeManager();
        Task<CallInvoker> waiting = _connection.GetAsync(Cancel);
        Assert.False(waiting.IsCompleted);

        _connection.Set(manager);

        Assert.Same(manager, await waiting.WaitAsync(TestLimits.Hang, Cancel));
    }

    [Fact]
    public async Task Remove_OfAnEarlierManager_KeepsTheCurrentManager()
    {
        FakeManager earlier = new(),
            current = new();
        _connection.Set(earlier);
        _connection.Set(current);

        _connection.Remove(earlier);
        Assert.Same(current, await _connection.GetAsync(Cancel));

        _connection.Remove(current);
        Assert.Null(_connection.Current);
        Assert.False(_connection.GetAsync(Cancel).IsCompleted);
    }
}
