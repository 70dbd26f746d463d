// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the EmbeddedHost sample with the commands in its README.</summary>
[Needs("curl")]
public sealed partial class EmbeddedHostTests : IDisposable
{
    private const string First = "EmbeddedHost --node-name one --listen 127.0.0.1:4301 --urls http://127.0.0.1:5001";

    private readonly string _home = Directory.CreateTempSubdirectory("embedded-").FullName;
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };
    private readonly Dictionary<string, string> _ports = [];

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Document_ItsCommandsGiveWhatItSays_AndAllEndCleanly()
    {
        string[] lines = File.ReadAllLines(Path.Combine(Tool.Root, "samples", "Applications", "EmbeddedHost", "README.md"));
        string[] starts = [.. lines.Where(l => l.StartsWith("artifacts/bin/EmbeddedHost", StringComparison.Ordinal))];
        Match[] asks = [.. lines.Select(l => Ask().Match(l)).Where(m => m.Success)];
        Assert.Equal((3, 4), (starts.Length, asks.Length));
        var nodes = new List<NodeProcess>();
        try
        {
            nodes.AddRange(starts.Reverse().Select(Start));
            foreach (Match ask in asks)
            {
                await AnswersAsync(Localize(ask.Groups["url"].Value), Localize(ask.Groups["answer"].Value.Trim()), nodes);
            }
        }
        finally
        {
            foreach (NodeProcess node in nodes)
            {
                await node.StopAsync();
            }
        }

        Assert.All(nodes, n => Assert.True(n.ExitCode == 0, n.Output));
    }

    [Fact]
    public async Task Host_WaitsForItsPeers_NamesThem_AndEndsCleanlyOnSigterm()
    {
        await using NodeProcess alone = Start(First);

        await AnswersAsync(Localize("http://127.0.0.1:5001/health"), Localize("127.0.0.1:4302"), [alone]);

        Assert.True(await alone.StopAsync() == 0, alone.Output);
        Assert.DoesNotContain("Exception", alone.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("one")]
    [InlineData("other")]
    public async Task Host_StartedTwice_IsRejectedAndTheFirstGoesOn(string name)
    {
        await using NodeProcess first = Start(First);
        await AnswersAsync(Localize("http://127.0.0.1:5001/health"), "missing peers", [first]);

        await using NodeProcess second = Start($"EmbeddedHost --node-name {name} --listen 127.0.0.1:4301 --urls http://127.0.0.1:5002");
        string output = await second.WaitForExitAsync();

        Assert.NotEqual(0, second.ExitCode);
        Assert.Contains("in use", output, StringComparison.Ordinal);
        await AnswersAsync(Localize("http://127.0.0.1:5001/health"), "missing peers", [first]);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Tour_ReplacesEachHostAndKillsOne_AndTheWorkContinues()
    {
        Tool.RequireBuilt("Load");

        ToolResult tour = await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "run.sh"), null, "--embedded", "--once", "--no-compile");

        Assert.True(tour.ExitCode == 0, tour.Output + tour.Error);
        Assert.Contains("lost 0, overlaps 0", tour.Output, StringComparison.Ordinal);
        Assert.Contains("kill -9 of host-4", tour.Output, StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task ThreeProcesses_KeepTheRateOfAnApi_AndRunEachScheduleOnce()
    {
        ToolResult run = await Tool.RunLongProgramAsync(Tool.Path("Load"), null, "limits", "20000", "20000");

        Assert.True(run.ExitCode == 0, run.Output + run.Error);
        Assert.Contains("| 50 accepted, 0 refused,", run.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("(0 still waited)", run.Output, StringComparison.Ordinal);
        Assert.Contains("| jobs that have run twice | 0 |", run.Output, StringComparison.Ordinal);
    }

    private static int FreePort() => ProcessCluster.FreePort();

    private NodeProcess Start(string command) =>
        NodeProcess.StartProgram(
            Tool.Path("EmbeddedHost"),
            [new("Cluster__Secret", new string('s', 32))],
            [.. Localize($"{command} --peers 127.0.0.1:4301,127.0.0.1:4302,127.0.0.1:4303").Split(' ').Skip(1), "--cluster-dir", _home]
        );

    private async Task AnswersAsync(string url, string words, IReadOnlyList<NodeProcess> nodes) =>
        await Eventually.TrueAsync(
            $"{url} answers '{words}'",
            async () => (await GetAsync(url)).Contains(words, StringComparison.Ordinal),
            async () => $"{await GetAsync(url)}\n{string.Join("\n--\n", nodes.Select(n => n.Output))}"
        );

    private async Task<string> GetAsync(string url)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri(url));
            return await answer.Content.ReadAsStringAsync();
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            // The program isn't listening yet, or the machine is busy.
            return e.Message;
        }
    }

    // Replaces the document's ports with free ports.
    private string Localize(string text) =>
        Port()
            .Replace(text, m =>
            {
                if (!_ports.TryGetValue(m.Value, out string? port))
                {
                    _ports.Add(m.Value, port = $":{FreePort()}");
                }

                return port;
            });

    // The answer may be preceded by a label. The node ID differs in every cluster.
    [GeneratedRegex(@"^curl (?<url>\S+)\s+# (.*: )?(?<answer>.+?)( NODE-ID)?$")]
    private static partial Regex Ask();

    [GeneratedRegex(@":(500|430)\d\b")]
    private static partial Regex Port();
}
