// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Client;
using Swarm.Core;
using Swarm.Gateway.Sandboxes;

namespace Swarm.Gateway.Tests.Sandboxes;

public sealed class SandboxCacheTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Get_WithoutALeader_KeepsServing()
    {
        SandboxCache cache = Create();
        var sandbox = (StubSandbox)await cache.GetAsync("a");
        Task unanswered = sandbox.Leader;
        Task failed = Task.FromException(new SwarmException(SwarmErrorCode.Unavailable, "no leader"));

        foreach (Task leader in new[] { failed, unanswered, unanswered })
        {
            sandbox.Leader = leader;
            _time.Advance(SandboxCache.RefreshInterval);
            Assert.Same(sandbox, await cache.GetAsync("a").WaitAsync(TestLimits.Hang));
            Assert.Same(sandbox, await cache.GetAsync("a").WaitAsync(TestLimits.Hang));
        }

        Assert.Equal(2, sandbox.Refreshes);
    }

    [Fact]
    public async Task Get_WhenFull_EvictsTheOldest()
    {
        SandboxCache cache = Create();
        Sandbox a = await cache.GetAsync("a");
        _time.Advance(TimeSpan.FromSeconds(1));
        Sandbox b = await cache.GetAsync("b");

        await cache.GetAsync("c");

        Assert.Same(b, await cache.GetAsync("b"));
        Assert.NotSame(a, await cache.GetAsync("a"));
    }

    [Fact]
    public async Task Get_Concurrently_SharesOneLookup_ButDoesNotCacheItsFailure()
    {
        var lookup = new TaskCompletionSource<Sandbox>();
        var results = new Queue<Task<Sandbox>>([lookup.Task, Task.FromResult<Sandbox>(new StubSandbox("next"))]);
        var cache = new SandboxCache((_, _) => results.Dequeue(), capacity: 2, _time, CancellationToken.None);
        Task<Sandbox> first = cache.GetAsync("a");
        Task<Sandbox> second = cache.GetAsync("a");

        lookup.SetException(new SandboxStoppedException());

        await Assert.ThrowsAsync<SandboxStoppedException>(() => first);
        await Assert.ThrowsAsync<SandboxStoppedException>(() => second);
        Assert.Equal("next", (await cache.GetAsync("a")).TaskId);
    }

    private SandboxCache Create() =>
        new(static (id, _) => Task.FromResult<Sandbox>(new StubSandbox(id)), capacity: 2, _time, CancellationToken.None);
}
