// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;

namespace Swarm.Hosting.Tests;

public sealed class KnownAddressesTests
{
    [Fact]
    public async Task AddressOfANewManager_IsKnownAfterASecond_AndAStrangerNever()
    {
        await using var kit = new ManagerKit();
        await kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [kit.Place("a"), kit.Place("b")];
            SwarmNode first = await kit.StartAsync(places[0]);
            var time = new FakeTimeProvider();
            var known = new KnownAddresses(first.Manager!, time);
            IPAddress[] addresses =
            [
                .. places.Select(static place => IPEndPoint.Parse(place.Address).Address),
                IPAddress.Parse("192.0.2.9"),
            ];
            Assert.Equal([true, false, false], addresses.Select(known.Contains));

            await kit.JoinAsync(places[1], first, places[0], NodeRole.Manager);
            await kit.WaitUntilAsync("two members", () => first.Manager!.Consensus.Members.All.Count == 2);

            Assert.Equal([true, false, false], addresses.Select(known.Contains));
            time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal([true, true, false], addresses.Select(known.Contains));
        });
    }
}
