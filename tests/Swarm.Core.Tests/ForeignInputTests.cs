// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests the validation of addresses and strings received from other machines.</summary>
public sealed class ForeignInputTests
{
    [Theory]
    [InlineData("169.254.169.254", "192.0.2.7")]
    [InlineData("::ffff:169.254.169.254", "192.0.2.7")]
    [InlineData("64:ff9b::a9fe:a9fe", "192.0.2.7")]
    [InlineData("::ffff:127.0.0.53", "192.0.2.7")]
    [InlineData("0.0.0.0", "192.0.2.7")]
    [InlineData("::ffff:10.0.0.7", "10.0.0.7")]
    public void Address_ThatLeadsToTheCallerOrToItsCloud_IsReplacedByTheSource(string reported, string used)
    {
        var node = new Node
        {
            Status = new NodeStatus { Addr = "192.0.2.7" },
            Description = new NodeDescription { Engine = new() { Labels = { [ReportedAddress.AdvertisedLabel] = reported } } },
        };

        Assert.Equal(used, node.GetAdvertisedAddress());
    }

    [Fact]
    public void Text_WithCodesForTerminals_HasSpacesInstead() => Assert.Equal("a [2J b c", UntrustedText.Sanitize("a\u001b[2J\nb\u202ec"));
}
