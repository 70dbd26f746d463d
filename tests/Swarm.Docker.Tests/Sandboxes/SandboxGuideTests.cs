// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs the guide's examples. There is no registry, so BusyBox stands in for their images.</summary>
public sealed class SandboxGuideTests
{
    private const string Document = "docs/guides/sandboxes.md";
    private const string Runs = "docs/guides/runs.md";
    private static readonly (string, string) PythonImage = ("python:3.13", SandboxLab.Image);
    private static readonly (string, string) PythonProgram = ("\"python\"", "\"sh\"");

    [Fact]
    public Task FirstExample_PrintsTheResultAndLeavesNothing() =>
        SandboxLab.RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();

            string printed = await DocumentedCode.RunAsync(
                Runs,
                "print(int(input()) * 2)",
                PythonImage,
                PythonProgram,
                ("print(int(input()) * 2)", "echo $(($(cat) * 2))"),
                ("FromSeconds(2)", $"FromSeconds({TestLimits.HangSeconds})"),
                DocumentedCode.StateIn(lab.PathOf("state")),
                ("UseDockerExecutor()", $"UseDockerExecutor(o => o.Endpoint = new Uri(\"{engine.Endpoint}\"))")
            );

            Assert.Contains("Exited with 0: 42", printed.Split('\n'));
            Assert.Equal("", await lab.ListEngineObjectsAsync());
        });

    [Fact]
    public Task ReadmeExample_StartsAServiceAndRunsAContainer() =>
        SandboxLab.RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();

            string printed = await DocumentedCode.RunAsync(
                "README.md",
                "print(6 * 7)",
                PythonImage,
                PythonProgram,
                ("print(6 * 7)", "echo $((6 * 7))"),
                ("nginx:alpine", PrivateEngine.Image),
                DocumentedCode.StateIn(lab.PathOf("state")),
                ("UseDockerExecutor()", $"UseDockerExecutor(o => o.Endpoint = new Uri(\"{engine.Endpoint}\"))"),
                ("WaitForShutdownAsync", "StopAsync")
            );

            Assert.Equal("Three replicas are running.\n42", printed.Trim());
        });

    [Fact]
    public Task LaterExamples_StreamRetryKeepAndClaim() =>
        SandboxLab.RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            using var output = new MemoryStream();
            AppContext.SetData("guide-client", swarm);
            AppContext.SetData("guide-output", output);
            (string, string) client = ("null!", "(SwarmClient)AppContext.GetData(\"guide-client\")!");
            (string, string) console = ("Console.OpenStandardOutput()", "(Stream)AppContext.GetData(\"guide-output\")!");
            await File.WriteAllTextAsync(Path.Combine(lab.Shared, "build"), "mkdir /src/out; echo built | tee /src/out/app");

            await DocumentedCode.RunAsync(
                Runs,
                "gcc:14",
                client,
                console,
                ("gcc:14", SandboxLab.Image),
                ("./project", lab.Shared),
                ("\"make\", \"-C\", \"/src\"", "\"sh\", \"/src/build\"")
            );
            await DocumentedCode.RunAsync(
                Document,
                "python-101",
                client,
                console,
                ("\"python\", \"-m\", \"http.server\"", "\"httpd\", \"-f\", \"-p\""),
                ("open('/work/out.txt', 'w').write('hello')", "printf hello >/work/out.txt"),
                PythonImage,
                PythonProgram
            );
            Assert.Equal("built\nbuilt\nhellohello", Encoding.UTF8.GetString(output.ToArray()));
            Assert.Null(await swarm.Sandboxes.FindAsync("alice"));

            await DocumentedCode.RunAsync(Runs, "report-2027-01", client, ("report:1", SandboxLab.Image));
            (await swarm.RunAsync(RunBuilder.Image(SandboxLab.Image), new RunOptions { Id = "report-2027-01" })).ExpectExit(0);
            await swarm.Sandboxes.RemoveAsync("report-2027-01");

            await DocumentedCode.RunAsync(
                Runs,
                "ConnectAsync(8080)",
                client,
                ("\"python\", \"-u\", \"-m\", \"http.server\", \"8080\"", "\"sh\", \"-c\", \"httpd -p 8080 && echo up && sleep 999\""),
                PythonImage
            );

            await DocumentedCode.RunAsync(Document, "SetPoolAsync", client, PythonImage);
            await Eventually.TrueAsync("the pool is full", async () => await swarm.Sandboxes.ListPoolsAsync() is [{ Ready: 5 }]);
            Sandbox claimed = await swarm.Sandboxes.ClaimAsync("python", "bob");
            await swarm.Sandboxes.RemovePoolAsync("python");
            (await claimed.ExecAsync(["printf", "42"])).ExpectExit(0, "42");
            await claimed.RemoveAsync();
            Assert.True(await swarm.Sandboxes.RemoveAsync("alice"));
            await lab.WaitForNoLeftoversAsync(swarm);
        });
}
