// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Swarm.DockerClients.Tests.Replay;

/// <summary>Replays recorded runs against a Swarm cluster, using the same clients.</summary>
/// <param name="cluster">Two machines that are not in a cluster. Both have the <c>busybox:local</c> image.</param>
/// <param name="files">The directory with the files that the runs use. <c>312-c.yml</c> becomes <c>c.yml</c> before run 312.</param>
internal sealed partial class CaptureReplay(ApiCluster cluster, string files, AcceptedDifferences accepted) : IAsyncDisposable
{
    // The directory in which the runs were recorded.
    private const string RecordedDirectory = "/home/user";

    // An interrupted run with an accepted difference may wait for lines that never arrive.
    private static readonly TimeSpan ShortLimit = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<string, string> _outputs = [];
    private readonly List<(CapturedRun Run, ClientProcess Client)> _background = [];
    private TimeSpan _repeatLimit = Limit;

    /// <summary>
    /// Gets the timeout for one run. While many runs still differ, set SWARM_REPLAY_LIMIT to a few seconds so that a hanging run doesn't
    /// hold up the rest.
    /// </summary>
    private static TimeSpan Limit { get; } =
        int.TryParse(Environment.GetEnvironmentVariable("SWARM_REPLAY_LIMIT"), CultureInfo.InvariantCulture, out int seconds)
            ? TimeSpan.FromSeconds(seconds)
            : TestLimits.Hang;

    /// <summary>Replays the runs in order.</summary>
    public async Task<IReadOnlyList<ReplayedRun>> RunAsync(IEnumerable<CapturedRun> runs)
    {
        var results = new List<ReplayedRun>();
        foreach (CapturedRun run in runs)
        {
            await PrepareAsync(run);
            ClientProcess client = Start(run);
            if (run.Find("until") is not null)
            {
                _background.Add((run, client));
                continue;
            }

            ReplayedRun result = await CompleteAsync(run, client, run.Has("interrupt"));
            results.Add(run.OnlyReads && accepted.Find(run) is null ? await RepeatAsync(result) : result);
            foreach ((CapturedRun Run, ClientProcess Client) ended in _background.Where(b => b.Run.Find("until") == run.Id).ToArray())
            {
                _background.Remove(ended);
                results.Add(await CompleteAsync(ended.Run, ended.Client, endsWithLines: true));
            }
        }

        return results;
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, ClientProcess client) in _background)
        {
            await client.EndAsync();
            client.Dispose();
        }
    }

    private async Task PrepareAsync(CapturedRun run)
    {
        ApiNode node = cluster[run.Node];
        foreach (string file in Directory.EnumerateFiles(files, run.Id + "-*"))
        {
            File.Copy(file, Path.Combine(cluster.Directory, Path.GetFileName(file)[(run.Id.Length + 1)..]), overwrite: true);
        }

        if (run.Has("restart"))
        {
            await node.RestartAsync();
        }

        if (run.Has("fresh"))
        {
            await node.RunAsync("docker swarm leave --force");
        }

        if (run.Has("rotated"))
        {
            await Eventually.TrueAsync("the root CA rotation ends", async () =>
                (await node.RunAsync("docker info --format '{{.Swarm.Cluster.RootRotationInProgress}}'")).Output.Trim() == "false"
            );
        }

        if (run.Has("worker"))
        {
            await Eventually.TrueAsync($"{node.Name} is a worker", async () =>
                (await node.RunAsync($"curl -s -I --unix-socket '{node.Socket}' http://d/_ping")).Output.Contains(
                    "active/worker",
                    StringComparison.Ordinal
                )
            );
        }
    }

    private ClientProcess Start(CapturedRun run)
    {
        ApiNode node = cluster[run.Node];
        Dictionary<string, string> environment = node.Environment;
        if (run.Find("api") is { } version)
        {
            environment["DOCKER_API_VERSION"] = version;
        }

        // A background client that follows events may connect after the next runs have started, but must not miss their events.
        string command = run.Find("until") is null
            ? run.Command
            : string.Create(CultureInfo.InvariantCulture, $"{run.Command} --since {DateTimeOffset.UtcNow.ToUnixTimeSeconds()}");
        string script = run.Command.StartsWith("docker swarm join ", StringComparison.Ordinal)
            ? $"{ApiNode.WaitForJoin}\n{Localize(command)}"
            : Localize(command);
        return ClientProcess.Start(node.Script(script), Localize(run.Input), cluster.Directory, environment);

        string Localize(string text) =>
            Reference()
                .Replace(text, match => _outputs.GetValueOrDefault(match.Groups[1].Value, "missing"))
                .Replace("<socket>", node.Socket, StringComparison.Ordinal)
                .Replace(RecordedDirectory, cluster.Directory, StringComparison.Ordinal);
    }

    // The runs were recorded with longer gaps between them, so a replay can arrive before the cluster reaches the state that Docker was in.
    private async Task<ReplayedRun> RepeatAsync(ReplayedRun result)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(RepeatInterval);
        while (result.Differences.Count > 0)
        {
            if (watch.Elapsed > _repeatLimit)
            {
                // Keeps the total time bounded even if many runs never match.
                _repeatLimit /= 2;
                return result;
            }

            await timer.WaitForNextTickAsync();
            result = await CompleteAsync(result.Run, Start(result.Run), endsWithLines: false);
        }

        return result;
    }

    private async Task<ReplayedRun> CompleteAsync(CapturedRun run, ClientProcess client, bool endsWithLines)
    {
        using (client)
        {
            TimeSpan limit = endsWithLines && accepted.Find(run) is not null ? ShortLimit : Limit;
            bool inTime = await client.WaitAsync(limit, () => endsWithLines && ReplayedRun.HasAllLines(run, client.Output, client.Error));
            bool interrupted = await client.EndAsync();
            _outputs[run.Id] = client.Output.Trim();

            // After Ctrl-C, the Docker CLI exits with 130 if it was waiting for the server, and with 0 if it was processing a message.
            int exitCode = interrupted && client.ExitCode == 0 && run.ExitCode == 130 ? 130 : client.ExitCode;
            ReplayedRun result = ReplayedRun.Compare(run, exitCode, Recorded(client.Output), Recorded(client.Error));
            if (run.Has("stuck"))
            {
                result = result with
                {
                    Differences = [.. result.Differences.Where(static line => !line.Contains(".UpdateStatus.", StringComparison.Ordinal))],
                };
            }

            return inTime || endsWithLines
                ? result
                : result with
                {
                    Differences = [$"did not end within {limit.TotalSeconds} s", .. result.Differences],
                };
        }

        string Recorded(string text) => text.Replace(cluster.Directory, RecordedDirectory, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"<(\d{3})>")]
    private static partial Regex Reference();
}
