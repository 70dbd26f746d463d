// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing.Tests;

public sealed class SeededIdGeneratorTests
{
    [Fact]
    public void NewId_SameSeed_SameIds()
    {
        var a = new SeededIdGenerator(new SeededRandom(5));
        var b = new SeededIdGenerator(new SeededRandom(5));

        string[] ids = [.. Enumerable.Range(0, 1000).Select(_ => a.NewId())];

        Assert.Equal(ids, Enumerable.Range(0, 1000).Select(_ => b.NewId()));
        Assert.Equal(1000, ids.Distinct().Count());
    }
}
