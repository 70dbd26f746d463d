// SPDX-License-Identifier: Apache-2.0
using Swarm.Dashboard.Actions;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Tests.Actions;

public sealed class PhraseFormatterTests
{
    [Theory]
    [InlineData("a", "a")]
    [InlineData("a b", "a and b")]
    [InlineData("a b c d", "a, b, c and d")]
    [InlineData("a b c d e", "a, b, c and 2 others")]
    public void List_Items_AreASentencePart(string items, string expected) =>
        Assert.Equal(expected, PhraseFormatter.List(items.Split(' ')));

    [Theory]
    [InlineData("n1", "1 on n1")]
    [InlineData("n2 n1 n2", "2 on n2 and 1 on n1")]
    [InlineData("n1 n2 n3 n4 n5 n5", "2 on n5, 1 on n1, 1 on n2 and 2 on 2 other nodes")]
    public void CountBy_Names_StartsWithTheMostFrequent(string names, string expected) =>
        Assert.Equal(expected, PhraseFormatter.CountBy(names.Split(' '), "on"));

    [Theory]
    [InlineData(0, "0 tasks")]
    [InlineData(1, "1 task")]
    [InlineData(2000, "2,000 tasks")]
    public void Count_Number_SelectsThePlural(long number, string expected) =>
        Assert.Equal(expected, PhraseFormatter.Count(number, "task"));
}
