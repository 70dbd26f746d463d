// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Core.Tests.Specs;

public sealed class VolumeBuilderTests
{
    [Fact]
    public void Build_AllSettings_AreInTheSpec()
    {
        VolumeSpec spec = VolumeBuilder
            .Create("data", "nfs")
            .AllNodes()
            .Size("1g", "2g")
            .Group("fast")
            .Option("speed", "high")
            .Label("team", "a");

        var expected = new VolumeSpec
        {
            Annotations = new Annotations { Name = "data", Labels = { ["team"] = "a" } },
            Driver = new Driver { Name = "nfs", Options = { ["speed"] = "high" } },
            Group = "fast",
            AccessMode = new VolumeAccessMode
            {
                Scope = Scope.MultiNode,
                Sharing = Sharing.All,
                Mount = new(),
            },
            CapacityRange = new CapacityRange { RequiredBytes = 1L << 30, LimitBytes = 2L << 30 },
        };
        Assert.Equal(expected, spec);
    }

    [Fact]
    public void Shared_WithoutALimit_StaysOnOneNodeAndCanGrow()
    {
        VolumeSpec spec = VolumeBuilder.Create("data", "nfs").Shared().Size("1g");

        Assert.Equal((Scope.SingleNode, Sharing.All), (spec.AccessMode.Scope, spec.AccessMode.Sharing));
        Assert.Equal(0, spec.CapacityRange.LimitBytes);
    }
}
