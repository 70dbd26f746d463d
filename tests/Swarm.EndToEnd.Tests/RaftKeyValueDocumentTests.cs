// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the commands in the RaftKeyValue sample's README.</summary>
[Needs("curl")]
public sealed partial class RaftKeyValueDocumentTests
{
    private static readonly string[] Lines = File.ReadAllLines(
        Path.Combine(Tool.Root, "samples", "BuildingBlocks", "RaftKeyValue", "README.md")
    );

    [Fact]
    public async Task Walk_GoesThroughALeaderCrash()
    {
        string walk = Assert.Single(Lines, l =>
            l.EndsWith("walk.sh", StringComparison.Ordinal) && !l.Contains(' ', StringComparison.Ordinal)
        );

        ToolResult done = (
            await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, walk), null, $"{ProcessCluster.FreePortRange(6)}")
        ).Succeeded();

        Assert.Contains("returns the color red", done.Output, StringComparison.Ordinal);
        Assert.Contains("is the leader, the color is green", done.Output, StringComparison.Ordinal);
        Assert.Contains("keys from a snapshot", done.Output, StringComparison.Ordinal);
        Assert.Contains("returns the color green", done.Output, StringComparison.Ordinal);
        Assert.Contains("the retry returns 1, and the counter is still 1", done.Output, StringComparison.Ordinal);
        Assert.EndsWith("== done", done.Output.TrimEnd(), StringComparison.Ordinal);
        Assert.Equal("", done.Error);
    }

    [Fact]
    public async Task ByHand_ItsCommandsGiveWhatItSays_AndAllEndCleanly()
    {
        string home = Directory.CreateTempSubdirectory("raft-kv-doc-").FullName;
        var ports = new Dictionary<string, int>();
        string Localize(string line) =>
            Port()
                .Replace(line.Replace(" kv/", $" {home}/", StringComparison.Ordinal), m =>
                    $":{(ports.TryGetValue(m.Value, out int port) ? port : ports[m.Value] = ProcessCluster.FreePort())}"
                );
        var members = new List<NodeProcess>();
        int asked = 0;
        try
        {
            foreach (string line in Lines.Where(l => l.StartsWith("artifacts/", StringComparison.Ordinal) || Ask().IsMatch(l)))
            {
                if (Ask().Match(line) is { Success: true } ask)
                {
                    asked++;
                    string command = Localize(ask.Groups["command"].Value);
                    string answer = Localize(ask.Groups["answer"].Value);
                    ToolResult? last = null;
                    await Eventually.TrueAsync(
                        $"{command} answers '{answer}'",
                        async () =>
                            (last = await Tool.RunProgramAsync("bash", null, "-c", command)).Output.Contains(
                                answer,
                                StringComparison.Ordinal
                            ),
                        state: () => Task.FromResult($"{last}\n{string.Join("\n--\n", members.Select(m => m.Output))}")
                    );
                }
                else
                {
                    string[] args = [.. Localize(line).Split(' ').Skip(1)];
                    members.Add(NodeProcess.StartProgram(Tool.Path("RaftKeyValue"), [], args));

                    // Wait until the program has started, as a reader would. Any earlier, and a signal would kill it without a clean
                    // shutdown.
                    await Eventually.TrueAsync(
                        $"{args[^1]} answers",
                        async () => (await Tool.RunProgramAsync("curl", null, "-s", $"{args[^1]}/status")).ExitCode == 0,
                        state: () => Task.FromResult(members[^1].Output)
                    );
                }
            }

            // The removed member may still be running, because it doesn't always learn of its removal.
            Assert.Equal((4, 11), (members.Count, asked));
        }
        finally
        {
            foreach (NodeProcess member in members)
            {
                await member.StopAsync();
            }

            Directory.Delete(home, recursive: true);
        }

        Assert.All(members, m => Assert.True(m.ExitCode == 0, m.Output));
    }

    [GeneratedRegex(@"^(?<command>curl .+?)\s+# (?<answer>.+)$")]
    private static partial Regex Ask();

    [GeneratedRegex(@":[78]00\d")]
    private static partial Regex Port();
}
