// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmd --standalone</c> errors, all of which make the process exit before it serves any clients.</summary>
public sealed class StandaloneFlagsTests
{
    [Theory]
    [InlineData("--standalone", "no Docker Engines are configured")]
    [InlineData("--standalone -H ftp://node1", "must be tcp://HOST:PORT or unix:///PATH, not ftp://node1")]
    [InlineData("--standalone -H node1:2375,tcp://node1:2375", "tcp://node1:2375 is listed twice")]
    [InlineData("--standalone -H node1:2375 --strategy best", "unknown strategy 'best'. Use spread, binpack or random.")]
    [InlineData("--standalone -H node1:2375 --idle", "--standalone cannot be combined with --idle")]
    [InlineData("-H node1:2375", "--host requires --standalone.")]
    public async Task InvalidOptions_EndWithOneError(string options, string error)
    {
        string directory = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

        ToolResult result = await Tool.RunAsync(
            "swarmd",
            env: null,
            [.. options.Split(' '), "--docker-api", $"unix://{Path.Combine(directory, "docker.sock")}"]
        );

        Directory.Delete(directory, recursive: true);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, Assert.Single(result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
    }
}
