// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class ResourceRingTests
{
    private const string Kind = "notes";
    private const int Capacity = 4;

    // Each letter is one write: by this version (n), or by a leader of the previous version (o).
    [Theory]
    [InlineData("nnnnnnnnnnnn")]
    [InlineData("oooooonnnnnnnn")]
    [InlineData("nnnnnoonnnnnnonnooooonnnnnn")]
    public async Task Ring_WithLeadersOfBothVersions_AlwaysHasTheLastResources(string writes)
    {
        await using var world = new World();
        var ring = new ResourceRing(Kind, "notesnotes", Capacity);
        for (int i = 0; i < writes.Length; i++)
        {
            world.Do(tx =>
            {
                if (writes[i] == 'o' && i >= Capacity)
                {
                    tx.Remove<Resource>(tx.GetByName<Resource>($"n{i - Capacity}")!.Id);
                }

                string id = writes[i] == 'o' ? tx.Ids.NewId() : ring.MakeRoom(tx);
                ManagedKinds.Write(tx, Kind, "", $"n{i}", new Annotations(), id);
            });

            Assert.Equal(
                Enumerable.Range(0, i + 1).TakeLast(Capacity).Select(static n => $"n{n}").ToHashSet(),
                [.. world.View.ResourcesByKind(Kind).Select(static r => r.Annotations.Name)]
            );
        }
    }
}
