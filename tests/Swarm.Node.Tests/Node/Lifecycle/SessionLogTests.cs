// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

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
            Assert.All(warnings, static l => Assert.EndsWith("(the node retries automatically)", l, StringComparison.Ordinal));

            int Attempts() => world.Logged("Warning: no session with a manager");
        });
    }

    // A removed SwarmKit manager passes on the rejection that it received itself.
    [Fact]
    public void Manager_SaysThatAnotherNodeWasRemoved_TheWorkerTriesAgain()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            var rejection = new RpcException(new Status(StatusCode.PermissionDenied, "node other was removed from swarm"));
            SwarmNode manager = await world.StartAsync(world.AddMachine("manager"));
            SimulatedMachine worker = world.AddMachine("worker");
            worker.Transport = inner => new LossyTransport(inner, request => request is HeartbeatRequest ? throw rejection : false);

            await world.StartAsync(worker, NodeWorld.WorkerOf(manager));

            await world.WaitForLineAsync("node other was removed from swarm (the node retries automatically)");
        });
    }
}
