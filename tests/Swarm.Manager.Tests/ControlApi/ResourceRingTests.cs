// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class ResourceRingTests
{
    private const string Kind = "notes";
    private const int Capacity = 4;

    [Fact]
    public async Task Ring_TwoLeadersTakeTurns_AlwaysHasTheLastResources()
    {
        await using var world = new World();
        ResourceRing[] rings = [new("notesnotes", Capacity), new("notesnotes", Capacity)];
        for (int i = 0; i < 20; i++)
        {
            world.Do(tx => ManagedKinds.Write(tx, Kind, "", $"n{i}", new Annotations(), rings[i / 3 % 2].AllocateSlot(tx)));

            Assert.Equal(
                Enumerable.Range(0, i + 1).TakeLast(Capacity).Select(static n => $"n{n}").ToHashSet(),
                [.. world.View.ResourcesByKind(Kind).Select(static r => r.Annotations.Name)]
            );
        }
    }
}
