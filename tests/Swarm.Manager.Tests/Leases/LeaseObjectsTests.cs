// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.Leases;

/// <summary>Tests how the cluster state contains leases.</summary>
public sealed class LeaseObjectsTests
{
    private readonly StoreSnapshot _snapshot = new()
    {
        Extensions =
        {
            new Api.Objects.Extension
            {
                Id = "e1",
                Annotations = new Annotations { Name = LeaseObjects.Kind },
            },
        },
        Resources =
        {
            NewResource("r1", "a", Any.Pack(new Lease { NodeId = "node1", Term = 5 })),
            NewResource("r2", "b", Any.Pack(new Annotations())),
        },
    };

    [Fact]
    public void Read_HasTheNamesAndHolders_AndAcceptsAnyPayload()
    {
        SortedDictionary<string, Lease> leases = new(LeaseObjects.Read(StoreView.FromSnapshot(1, _snapshot)).ToDictionary());

        Assert.Equal(["a", "b"], leases.Keys);
        Assert.Equal(("node1", 5L, ""), (leases["a"].NodeId, leases["a"].Term, leases["b"].NodeId));
    }

    [Fact]
    public void Backup_DoesNotContainLeases() => Assert.Empty(BackupContent.GetObjects(StoreView.FromSnapshot(1, _snapshot)));

    private static Resource NewResource(string id, string name, Any payload) =>
        new()
        {
            Id = id,
            Annotations = new Annotations { Name = $"{LeaseObjects.Kind}.{name}" },
            Kind = LeaseObjects.Kind,
            Payload = payload,
        };
}
