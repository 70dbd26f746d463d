// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

public sealed class KnownAddressesTests
{
    [Fact]
    public void AddressOfANewManager_IsKnownAfterASecond_AndAnUnknownPeerNever()
    {
        using var world = new NodeWorld();
        world.Run(async () =>
        {
            SimulatedMachine[] machines = [world.AddMachine("a"), world.AddMachine("b")];
            SwarmNode first = await world.StartAsync(machines[0]);
            var time = new FakeTimeProvider();
            var known = new KnownAddresses(first.Manager!, time);
            IPAddress[] addresses = [.. machines.Select(static machine => machine.Address), IPAddress.Parse("192.0.2.9")];
            Assert.Equal([CallerRole.Manager, CallerRole.None, CallerRole.None], addresses.Select(known.GetRole));

            await world.JoinAsync(machines[1], first, machines[0], NodeRole.Manager);
            await world.WaitUntilAsync("two members", () => first.Manager!.Consensus.Members.All.Count == 2);

            Assert.Equal([CallerRole.Manager, CallerRole.None, CallerRole.None], addresses.Select(known.GetRole));
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal([CallerRole.Manager, CallerRole.Manager, CallerRole.None], addresses.Select(known.GetRole));
        });
    }
}
