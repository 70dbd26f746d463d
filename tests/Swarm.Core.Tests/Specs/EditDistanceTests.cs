// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core.Tests;

public sealed class EditDistanceTests
{
    [Theory]
    [InlineData("", "", 0)]
    [InlineData("image", "image", 0)]
    [InlineData("imge", "image", 1)]
    [InlineData("kitten", "sitting", 3)]
    [InlineData("", "abc", 3)]
    [InlineData("sacle", "scale", 1)]
    public void Between_CountsTheChangedCharacters(string first, string second, int distance)
    {
        Assert.Equal(distance, EditDistance.Between(first, second));
        Assert.Equal(distance, EditDistance.Between(second, first));
    }

    [Fact]
    public void FindSimilar_ReturnsTheNearestName_OrNull()
    {
        string[] known = ["--executor", "--external-ca"];

        Assert.Equal("--executor", SpecParser.FindSimilar("--exector", known, 3));
        Assert.Null(SpecParser.FindSimilar("--verbose", known, 3));
        Assert.Null(SpecParser.FindSimilar("--verbose", [], 3));
    }
}
