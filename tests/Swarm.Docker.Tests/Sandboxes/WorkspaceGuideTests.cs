// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs the workspace guide's examples. There is no registry, so BusyBox stands in for their image.</summary>
public sealed class WorkspaceGuideTests
{
    private const string Document = "docs/guides/workspaces.md";
    private static readonly (string, string) Image = ("python:3.13", PrivateEngine.Image);

    [Fact]
    public Task FirstExample_FindsItsFileOnTheSecondRun() =>
        SandboxLab.RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();

            string printed = await DocumentedCode.RunAsync(
                Document,
                "CreateApplicationBuilder",
                Image,
                DocumentedCode.StateIn(lab.PathOf("state")),
                ("UseDockerExecutor()", $"UseDockerExecutor(o => o.Endpoint = new Uri(\"{engine.Endpoint}\"))"),
                ("await host.StopAsync();", """await host.StopAsync(); AppContext.SetData("workspace-output", Console.Output);""")
            );

            Assert.Equal("1", printed.Trim());
            Assert.Equal("2", ((string)AppContext.GetData("workspace-output")!).Trim());
        });

    [Fact]
    public Task LaterExamples_PrintWhatTheyPromise() =>
        SandboxLab.RunAsync(static async lab =>
        {
            using var model = new ScriptedModel(("run_command", new { command = "echo $((6 * 7))" }));
            AppContext.SetData("workspace-client", (await lab.StartApplicationAsync()).Client);
            AppContext.SetData("workspace-model", model);

            Assert.Equal(
                "example.com:80 NotAllowed",
                await RunAsync("docs/guides/sandbox-network.md", "SetAllowedDomainsAsync", ("\"curl\"", "\"wget\""))
            );
            Assert.Equal("Keep this.", await RunAsync(Document, "RemoveLocalAsync"));
            Assert.Equal("Still here.", await RunAsync(Document, "ChangeImageAsync", ("python:3.14", SandboxLab.Image)));
            Assert.EndsWith(
                "\n42",
                await RunAsync(
                    Document,
                    "UseFunctionInvocation",
                    ("model = null!", """model = (IChatClient)AppContext.GetData("workspace-model")!""")
                ),
                StringComparison.Ordinal
            );

            // A client is created only once, so the second run needs another name.
            (string, string) name = ("\"web\"", """Console.IsFirstRun ? "web" : "web2" """);
            Assert.Equal("Exited with code 0", await RunAsync(Document, "CreateForSandboxesAsync", name));
        });

    [Fact]
    [Slow]
    public Task SnapshotExamples_PrintWhatTheyPromise() =>
        SandboxLab.RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            AppContext.SetData("snapshot-client", swarm);
            (string, string) client = ("swarm = null!", """swarm = (SwarmClient)AppContext.GetData("snapshot-client")!""");
            RunResult written = await swarm.RunAsync(
                RunBuilder.Image(PrivateEngine.Image).Command("touch", "/data/table").Container(static c => c.Volume("rows", "/data"))
            );
            Assert.True(written.IsSuccess);

            Assert.Equal("Good. Good.", (await DocumentedCode.RunAsync("docs/guides/snapshots.md", "FromSnapshot", Image, client)).Trim());
            string printed = await DocumentedCode.RunAsync(
                "docs/guides/volumes.md",
                "ExportAsync",
                client,
                ("rows.tar", lab.PathOf("rows.tar"))
            );
            Assert.Matches(@"(?m)^rows: \d+ bytes$", printed);
        });

    private static async Task<string> RunAsync(string document, string words, params (string, string)[] replaced)
    {
        (string, string) client = ("swarm = null!", """swarm = (SwarmClient)AppContext.GetData("workspace-client")!""");
        return (await DocumentedCode.RunAsync(document, words, [Image, client, .. replaced])).Trim();
    }
}
