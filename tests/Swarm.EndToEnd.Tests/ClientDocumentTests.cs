// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in docs/guides/client.md on three nodes. The tasks are processes, not containers.</summary>
public sealed class ClientDocumentTests(ClientDocumentTests.ThreeNodes fixture) : IClassFixture<ClientDocumentTests.ThreeNodes>
{
    private const string Document = "docs/guides/client.md";
    private const string Process = ".Process(\"/bin/sleep\", \"100000\")";

    private readonly (string, string) _socket = ("/var/run/swarmd.sock", fixture.Cluster.Socket);

    [Fact]
    public async Task Service_CreatedAndWatched_HasThreeRunningTasks()
    {
        string printed = await DocumentedCode.RunAsync(Document, "PublishOnHost(30000", _socket, (".Image(\"nginx:alpine\")", Process));

        Assert.Equal(["Existing: task 1 is Running", "Existing: task 2 is Running", "Existing: task 3 is Running"], Lines(printed).Order());
        Assert.Empty((await fixture.Cluster.CtlAsync("service", "ls", "-q")).Succeeded().Output);
    }

    [Fact]
    public async Task Specs_OfAllRuntimes_AreBuilt() =>
        Assert.Equal(
            ["api: Container", "agent: Generic", "mailer: Generic"],
            Lines(await DocumentedCode.RunAsync(Document, "db-password"))
        );

    [Fact]
    public async Task Secret_CreatedAtEveryStart_IsUsedByTheService()
    {
        await DocumentedCode.RunAsync(Document, "Secrets.CreateAsync", _socket);
        await DocumentedCode.RunAsync(Document, "Secrets.CreateAsync", _socket);

        Assert.Contains(
            "api-key",
            (await fixture.Cluster.CtlAsync("service", "inspect", "shop")).Succeeded().Output,
            StringComparison.Ordinal
        );
        (await fixture.Cluster.CtlAsync("service", "rm", "shop")).Succeeded();
    }

    [Fact]
    public async Task Program_RunOnce_Completes() =>
        Assert.Equal("1/1 tasks have completed", (await DocumentedCode.RunAsync(Document, "/bin/true", _socket)).Trim());

    [Fact]
    public async Task Service_ThatCannotRun_SaysWhyAndIsCorrected()
    {
        string[] lines = Lines(await DocumentedCode.RunAsync(Document, "/no/such/program", _socket));

        Assert.StartsWith("service sleeper: sleeper.1 failed and will not be restarted", lines[0], StringComparison.Ordinal);
        Assert.Contains("/no/such/program", lines[0], StringComparison.Ordinal);
        Assert.Equal(["1/1 tasks are running"], lines[1..]);
    }

    [Fact]
    public async Task Service_TooLargeForAllNodes_IsExplainedForEachNode()
    {
        string[] lines = Lines(await DocumentedCode.RunAsync(Document, "ExplainAsync", _socket));

        Assert.Equal(["node-1", "node-2", "node-3"], lines.Select(static l => l.Split(':')[0]));
        Assert.All(lines, static l => Assert.Matches(@": 100 TiB of memory needed, .* free$", l));
    }

    [Fact]
    public async Task Program_InATask_AnswersAndIsMeasured()
    {
        string[] lines = Lines(await DocumentedCode.RunAsync(Document, "ExecAsync", _socket));

        Assert.Equal(["hello world", "exit code 3"], lines[..^1]);
        Assert.Matches(@"^[1-9]\d* KiB, \d+\.\d CPUs$", lines[^1]);
    }

    [Fact]
    public async Task Error_HasAReason() =>
        Assert.Equal(
            ["'Nginx' is not an image. Write its name in lower case."],
            Lines(await DocumentedCode.RunAsync("src/Swarm.Core/README.md", "SpecRules.ImageForm"))
        );

    private static string[] Lines(string printed) => printed.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>A manager and two workers, shared by all tests in this class.</summary>
    public sealed class ThreeNodes : IAsyncLifetime
    {
        internal ProcessCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await ProcessCluster.StartAsync(workers: 2);

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
