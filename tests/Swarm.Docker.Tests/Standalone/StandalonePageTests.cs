// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Standalone;

/// <summary>
/// Runs the commands in the guides that need several standalone engines. The engines' only image stands in for the images in the guides.
/// </summary>
[Collection(StandaloneEngines.Name)]
public sealed class StandalonePageTests(StandaloneEngines engines)
{
    private static readonly string[] Images = ["nginx:alpine", "postgres:17", "redis:7", "busybox"];

    public static TheoryData<string> Pages => [.. DocumentedPage.Find("engines")];

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Commands_OfAPage_DoWhatThePageSays(string page)
    {
        string directory = Directory.CreateDirectory(Path.Combine(engines.Directory, "page")).FullName;
        string script = DocumentedPage.CreateScript(
            page,
            directory,
            [("/run/swarm/docker.sock", engines.SocketPath), .. Images.Select(static image => (image, PrivateEngine.Image))]
        );
        string file = Path.Combine(directory, "commands.sh");
        await File.WriteAllTextAsync(file, script, TestContext.Current.CancellationToken);

        ToolResult result = await Tool.RunLongProgramAsync("bash", engines.Environment, file);

        Assert.True(
            result.ExitCode == 0,
            $"{page} ended with exit code {result.ExitCode}\n{result.Output}\n{result.Error}\n{engines.Output}"
        );
    }
}
