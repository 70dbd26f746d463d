// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

public sealed class GenericResourceParserTests
{
    [Fact]
    public void Resources_OfAllForms_AreParsed()
    {
        IReadOnlyList<GenericResource> resources = GenericResourceParser.Parse([
            "fuse=/dev/fuse, license=3",
            "gpu=nvidia.com/gpu=0,gpu=nvidia.com/gpu=1",
        ]);

        Assert.Equal(
            ["fuse=/dev/fuse", "gpu=nvidia.com/gpu=0", "gpu=nvidia.com/gpu=1"],
            resources.Select(static r => r.NamedResourceSpec).OfType<NamedGenericResource>().Select(static r => $"{r.Kind}={r.Value}")
        );
        Assert.Equal(("license", 3L), (resources[1].DiscreteResourceSpec.Kind, resources[1].DiscreteResourceSpec.Value));
    }

    [Theory]
    [InlineData("gpu=GPU-1,gpu=GPU-1")]
    [InlineData("gpu=1,gpu=2")]
    [InlineData("gpu=2,gpu=GPU-1")]
    public void Resources_WithRepeatedValues_AreRejected(string text) =>
        Assert.Equal(GenericResourceParser.Mixed.Id, Assert.Throws<SwarmException>(() => GenericResourceParser.Parse([text])).Reason);

    [Fact]
    public void Resource_WithoutAValue_IsRejected() =>
        Assert.Equal(GenericResourceParser.Format.Id, Assert.Throws<SwarmException>(() => GenericResourceParser.Parse(["gpu"])).Reason);
}
