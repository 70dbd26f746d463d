// SPDX-License-Identifier: Apache-2.0
using Swarm.Docker.Tests;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.DockerClients.Tests.Replay;

/// <summary>
/// Replays recorded Docker CLI runs against a real cluster. Exit codes, output and JSON shape must match Docker's, except for the runs in
/// Capture/accepted.txt. All differences are written to artifacts/docker-cli-replay.txt.
/// </summary>
public sealed class CaptureReplayTests
{
    private const string RecordedVersion = "28.";
    private const int RegistryPort = 5000;

    private static string Folder { get; } = Path.Combine(Tool.Root, "tests", "Swarm.Docker.Tests", "Clients", "Capture");

    [Fact(Timeout = TestLimits.LongRunSeconds * 1000)]
    public async Task Runs_OfTheDockerCommand_GiveTheRecordedResults()
    {
        TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
        ToolResult version = await Tool.RunProgramAsync("docker", null, "version", "--format", "{{.Client.Version}}");
        Assert.True(
            version.Output.StartsWith(RecordedVersion, StringComparison.Ordinal),
            $"The runs were recorded with version {RecordedVersion}x of the docker command. This machine has {version.Output.Trim()}."
        );
        IReadOnlyList<CapturedRun> runs = CapturedRun.ReadAll(await File.ReadAllTextAsync(Path.Combine(Folder, "runs.txt")));
        var accepted = new AcceptedDifferences(await File.ReadAllLinesAsync(Path.Combine(Folder, "accepted.txt")));

        await using ApiCluster cluster = await ApiCluster.StartAsync(2, static n =>
            n == 1 ? ["--generic-node-resources", "gpu=gpu-0,gpu=gpu-1,ssd=5"] : []
        );
        await using BadInputRegistry first = await StartRegistryAsync(cluster[1]);
        await using BadInputRegistry second = await StartRegistryAsync(cluster[2]);
        await using var replay = new CaptureReplay(cluster, Path.Combine(Folder, "files"), accepted);
        IReadOnlyList<ReplayedRun> results = await replay.RunAsync(runs);

        ReplayedRun[] different = [.. results.Where(static r => r.Differences.Count > 0)];
        ReplayedRun[] unexpected = [.. different.Where(r => accepted.Find(r.Run) is null)];
        string[] obsolete = [.. results.Where(r => r.Differences.Count == 0 && !accepted.CanMatch(r.Run)).Select(static r => r.Run.Id)];
        await File.WriteAllLinesAsync(
            Path.Combine(Tool.Root, "artifacts", "docker-cli-replay.txt"),
            different.Select(r => $"{(accepted.Find(r.Run) is { } reason ? $"accepted: {reason}" : "UNEXPECTED")}\n{r}")
        );
        int matching = results.Count - different.Length;
        Console.WriteLine(
            $"| docker command | {results.Count} recorded runs | {matching} match | {different.Length - unexpected.Length} differ as accepted |"
        );
        Assert.Equal(runs.Count, results.Count);
        Assert.True(
            unexpected.Length == 0,
            $"{unexpected.Length} runs differ. artifacts/docker-cli-replay.txt has all of them. The first:\n{string.Concat(unexpected.Take(20))}"
        );
        Assert.True(obsolete.Length == 0, $"These runs match now. Remove them from accepted.txt: {string.Join(' ', obsolete)}");
    }

    // The image used in the recording exits as soon as it is stopped, and is the only image in its registry.
    private static async Task<BadInputRegistry> StartRegistryAsync(ApiNode node)
    {
        await node.SucceedAsync(
            $"printf 'FROM {PrivateEngine.Image}\\nSTOPSIGNAL SIGKILL\\nCMD [\"sh\"]\\n' | docker build -q -t busybox:local -",
            ("DOCKER_HOST", node.Engine.Endpoint.OriginalString),
            ("DOCKER_BUILDKIT", "0")
        );
        return await BadInputRegistry.StartAsync(node.Engine, RegistryPort, locked: false, servesAllNames: true);
    }
}
