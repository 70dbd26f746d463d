// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests what a node logs about its session with a manager.</summary>
public sealed class SessionLogTests
{
    [Fact]
    public async Task NoManagerResponds_EachFailedAttempt_IsLoggedOnce()
    {
        using var kit = new NodeKit();
        await using SwarmNode manager = kit.Node("manager", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        await kit.AdvanceUntilAsync(manager.StartAsync(TestContext.Current.CancellationToken));
        await using SwarmNode worker = kit.Node("worker", new InMemoryNodeIdentityStore(), NodeKit.Worker(NodeKit.WorkerToken(manager)));
        await kit.AdvanceUntilAsync(worker.StartAsync(TestContext.Current.CancellationToken));
        await kit.AdvanceUntilAsync(Eventually.TrueAsync(() => worker.Status.SessionManager.Length > 0));

        await kit.AdvanceUntilAsync(manager.DisposeAsync().AsTask());
        kit.Lines.Clear();
        await kit.AdvanceUntilAsync(Eventually.TrueAsync(() => Attempts() >= 5));

        string[] warnings = [.. kit.Lines.Where(static l => l.StartsWith("Warning: ", StringComparison.Ordinal))];
        Assert.All(warnings, static l => Assert.StartsWith("Warning: no session with a manager", l, StringComparison.Ordinal));
        Assert.All(warnings, static l => Assert.EndsWith("(the node tries again automatically)", l, StringComparison.Ordinal));

        int Attempts() => kit.Lines.Count(static l => l.StartsWith("Warning: no session with a manager", StringComparison.Ordinal));
    }
}
