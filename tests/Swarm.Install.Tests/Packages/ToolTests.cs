// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Swarm.Packages.Tests;

/// <summary>Tests the .NET tool the way a user installs it.</summary>
[Collection(PackedPackages.Name)]
[Level(TestLevel.Smoke)]
public sealed class ToolTests(PackedPackages packages)
{
    [Fact]
    public async Task Swarmctl_Installed_PrintsItsVersion()
    {
        string folder = Path.Combine(packages.Home, "tools");
        var environment = new Dictionary<string, string>(PackedPackages.Variables)
        {
            // Leave nothing behind on this machine.
            ["DOTNET_CLI_HOME"] = Path.Combine(packages.Home, "dotnet-tools"),
            ["NUGET_PACKAGES"] = Path.Combine(packages.Home, "tool-cache"),
            ["DOTNET_SKIP_FIRST_TIME_EXPERIENCE"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false",
        };

        string version = Path.GetFileNameWithoutExtension(packages.PathOf("Swarm.Ctl"))["Swarm.Ctl.".Length..];
        (
            await Tool.RunLongProgramAsync(
                "dotnet",
                environment,
                "tool",
                "install",
                "Swarm.Ctl",
                "--tool-path",
                folder,
                "--version",
                version,
                "--source",
                packages.Packages
            )
        ).Succeeded();
        ToolResult printed = (await Tool.RunProgramAsync(Path.Combine(folder, "swarmctl"), environment, "version")).Succeeded();

        // ProductVersion is the assembly's informational version. It differs from the package version, which the fixture overrides.
        string program = Assert.Single(Directory.GetFiles(folder, "swarmctl.dll", SearchOption.AllDirectories));
        Assert.Equal($"swarmctl Swarm.Client {FileVersionInfo.GetVersionInfo(program).ProductVersion}", Assert.Single(printed.Lines));
    }
}
