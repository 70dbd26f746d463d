// SPDX-License-Identifier: Apache-2.0
using Xunit.Sdk;

namespace Swarm.Testing.Tests;

public sealed class MessageAssertTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("node n1 has no tasks")]
    [InlineData("node n10 has 3 tasks")]
    [InlineData("node n1 has 13 tasks")]
    [InlineData("3 tasks are on node n1")]
    public void Mentions_FragmentIsMissingPartialOrOutOfOrder_Fails(string? message) =>
        Assert.ThrowsAny<XunitException>(() => MessageAssert.Mentions(message, "n1", "3 tasks"));

    [Theory]
    [InlineData("a")]
    [InlineData("b,a")]
    [InlineData("a,b,c")]
    public void EachMentions_OtherCountOrOrder_Fails(string messages) =>
        Assert.ThrowsAny<XunitException>(() => MessageAssert.EachMentions(messages.Split(','), ["a"], ["b"]));
}
