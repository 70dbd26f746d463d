// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Tests;

public sealed class ObjectNamingTests
{
    private static readonly Annotations _own = new() { Name = "own" };

    [Fact]
    public void GetName_Node_PrefersItsHostName()
    {
        var spec = new NodeSpec { Annotations = _own };

        Assert.Equal(
            "node-1",
            ObjectNaming.GetName(
                new Node
                {
                    Spec = spec,
                    Description = new NodeDescription { Hostname = "node-1" },
                }
            )
        );
        Assert.Equal("own", ObjectNaming.GetName(new Node { Spec = spec, Description = new NodeDescription() }));
        Assert.Equal("", ObjectNaming.GetName(new Node()));
    }

    [Fact]
    public void GetName_OtherObjects_IsTheNameThatPeopleUse()
    {
        IStoreObject[] named =
        [
            new Service { Spec = new ServiceSpec { Annotations = _own } },
            new Network { Spec = new NetworkSpec { Annotations = _own } },
            new Secret { Spec = new SecretSpec { Annotations = _own } },
            new Volume { Spec = new VolumeSpec { Annotations = _own } },
            new Resource { Annotations = _own },
        ];

        Assert.All(named, static o => Assert.Equal("own", ObjectNaming.GetName(o)));
        Assert.Equal("", ObjectNaming.GetName(new Service()));
        Assert.Equal(
            "web.2.id1",
            ObjectNaming.GetName(
                new ClusterTask
                {
                    Id = "id1",
                    Slot = 2,
                    ServiceAnnotations = new Annotations { Name = "web" },
                }
            )
        );
    }
}
