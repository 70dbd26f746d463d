// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmd --gateway</c> errors, all of which make the process exit before it serves any clients.</summary>
public sealed class GatewayFlagsTests
{
    [Theory]
    [InlineData("10", "'10' must be an IP address or a range")]
    [InlineData("proxy.example", "'proxy.example' must be an IP address or a range")]
    [InlineData("10.0.0.5/8", "must be a range that begins with its first address")]
    public async Task TrustedProxies_ThatAreProbablyAMistake_EndWithOneError(string proxies, string error)
    {
        string directory = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

        ToolResult result = await Tool.RunAsync("swarmd", env: null, ["-d", directory, "--gateway", "--gateway-trusted-proxies", proxies]);
        Directory.Delete(directory, recursive: true);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, Assert.Single(result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
    }
}
