// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class NetworkCheckTests
{
    [Theory]
    [InlineData("name web.front 10.0.1.2,10.0.1.3")]
    [InlineData("name web.front -")]
    [InlineData("address fd00::5 1400 packets of more than 1400 bytes are lost")]
    [InlineData("connection [fd00::2]:80 - Connection refused")]
    [InlineData("port 30000 -")]
    public void Result_AsText_IsReadAgain(string text) => Assert.Equal(text, NetworkCheckResult.TryParse(text)?.ToString());

    [Theory]
    [InlineData("")]
    [InlineData("name")]
    [InlineData("name web.front")]
    [InlineData("colour web.front red")]
    [InlineData("an unrelated line of output")]
    public void Result_OtherText_IsNoResult(string text) => Assert.Null(NetworkCheckResult.TryParse(text));

    [Fact]
    public void Result_ValueAndError_AreSeparate()
    {
        NetworkCheckResult? result = NetworkCheckResult.TryParse("address 10.0.1.5 1400 larger packets are lost");

        Assert.Equal(
            new NetworkCheckResult(new NetworkCheck(NetworkCheckKind.Address, "10.0.1.5"), "1400", "larger packets are lost"),
            result
        );
    }
}
