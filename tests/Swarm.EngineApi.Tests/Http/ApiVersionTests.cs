// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Http;

public sealed class ApiVersionTests
{
    [Theory]
    [InlineData(null, 1, 51)]
    [InlineData("1.51", 1, 51)]
    [InlineData("1.24", 1, 24)]
    [InlineData("1.41", 1, 41)]
    public void Negotiate_SupportedVersion_IsUsed(string? requested, int major, int minor) =>
        Assert.Equal(new Version(major, minor), ApiVersions.Negotiate(requested));

    [Theory]
    [InlineData("1.60", "client version 1.60 is too new. Maximum supported API version is 1.51")]
    [InlineData("2.0", "client version 2.0 is too new. Maximum supported API version is 1.51")]
    [InlineData("1.99999999999", "client version 1.99999999999 is too new. Maximum supported API version is 1.51")]
    [InlineData(
        "1.10",
        "client version 1.10 is too old. Minimum supported API version is 1.24, please upgrade your client to a newer version"
    )]
    [InlineData("1", "client version 1 is too old. Minimum supported API version is 1.24, please upgrade your client to a newer version")]
    [InlineData("..", "client version .. is too old. Minimum supported API version is 1.24, please upgrade your client to a newer version")]
    public void Negotiate_OtherVersion_IsRejectedWithDockersText(string requested, string text)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => ApiVersions.Negotiate(requested));

        Assert.Equal((400, text), (error.Status, error.Message));
    }
}
