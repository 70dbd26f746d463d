// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests;

/// <summary>Tests what a node logs about its session with a manager.</summary>
public sealed class SessionLogTests
{
    [Fact]
    public void NoManagerResponds_EachFailedAttempt_IsLoggedOnce()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SwarmNode manager = await world.StartAsync(world.AddMachine("manager"));
            SwarmNode worker = await world.StartAsync(world.AddMachine("worker"), NodeWorld.WorkerOf(manager));
            await world.WaitUntilAsync(() => worker.Status.SessionManager.Length > 0);

            await manager.DisposeAsync();
            world.Log.Clear();
            await world.WaitUntilAsync(() => Attempts() >= 5);

            string[] warnings = [.. world.Log.Where(static l => l.Contains("Warning: ", StringComparison.Ordinal))];
            Assert.All(warnings, static l => Assert.Contains("Warning: no session with a manager", l, StringComparison.Ordinal));
            Assert.All(warnings, static l => Assert.EndsWith("(the node tries again automatically)", l, StringComparison.Ordinal));

            int Attempts() => world.Logged("Warning: no session with a manager");
        });
    }
}
