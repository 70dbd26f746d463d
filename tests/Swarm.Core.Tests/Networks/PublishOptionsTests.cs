// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Core.Tests;

/// <summary>Tests the options of published ports.</summary>
public sealed class PublishOptionsTests
{
    /// <summary>These addresses mean all addresses of a host. Otherwise each reader would need to know this.</summary>
    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("::")]
    public void HostAddress_OfAllAddresses_IsTheDefault(string address)
    {
        var options = new PublishOptions { HostAddress = IPAddress.Parse(address) };

        Assert.Equal(new PublishOptions(), options);
        Assert.Equal("", options.ToString());
        Assert.Null((options with { HostAddress = IPAddress.Parse(address) }).HostAddress);
        Assert.Equal(new PublishOptions { IsLocal = true }, PublishOptions.TryParse($"local,address={address}"));
    }

    [Fact]
    public void HostAddress_OfOneInterface_IsKept() =>
        Assert.Equal("address=10.0.0.9", PublishOptions.TryParse("address=10.0.0.9")!.ToString());
}
