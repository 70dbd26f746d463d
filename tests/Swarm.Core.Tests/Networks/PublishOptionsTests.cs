// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Core.Tests;

public sealed class PublishOptionsTests
{
    /// <summary>These are wildcard addresses. Normalizing them to the default spares every reader from recognizing them.</summary>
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
