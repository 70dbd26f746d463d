// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the sample EmbeddedHost with the commands from docs/embedding.md.</summary>
public sealed partial class EmbeddedHostTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("embedded-").FullName;
    private readonly HttpClient _http = new() { Timeout = TestLimits.Hang };
    private readonly Dictionary<string, string> _ports = [];

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_home, recursive: true);
    }

    [Fact]
    public async Task Document_ItsCommandsGiveWhatItSays_AndAllEndCleanly()
    {
        string[] lines = File.ReadAllLines(Path.Combine(Tool.Root, "docs", "embedding.md"));
        string[] starts = [.. lines.Where(l => l.StartsWith("artifacts/bin/EmbeddedHost", StringComparison.Ordinal))];
        Match[] asks = [.. lines.Select(l => Ask().Match(l)).Where(m => m.Success)];
        Assert.Equal((3, 5), (starts.Length, asks.Length));
        string manager = $"127.0.0.1:{FreePort()}";
        var nodes = new List<NodeProcess>();
        try
        {
            // Start the last node first, to test that it waits for the others.
            foreach (string start in starts.Reverse())
            {
                nodes.Add(Start(start, manager));
            }

            foreach (Match ask in asks)
            {
                await AnswersAsync(Localised(ask.Groups["url"].Value), ask.Groups["answer"].Value.Trim(), nodes);
            }

            string tasks = Localised("http://127.0.0.1:5001/tasks");
            await Eventually.TrueAsync(
                "all tasks run",
                async () => (await GetAsync(tasks)).Split('\n').Count(l => l.Contains(" Running ", StringComparison.Ordinal)) == 6,
                () => GetAsync(tasks));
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
    public async Task FirstNode_WithItsStateLost_RejectsToMakeASecondCluster()
    {
        string manager = $"127.0.0.1:{FreePort()}";
        const string Command = "EmbeddedHost --node-name one --cluster-dir embedded --urls http://127.0.0.1:5001";
        await using (NodeProcess first = Start(Command, manager))
        {
            await AnswersAsync(Localised("http://127.0.0.1:5001/health"), "Healthy", [first]);
        }

        Directory.Delete(Path.Combine(_home, "one"), recursive: true);
        await using NodeProcess again = Start(Command, manager);
        string output = await again.WaitForExitAsync();

        Assert.NotEqual(0, again.ExitCode);
        Assert.Contains("does not create a second cluster", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task FirstNode_StartedTwice_IsRejectedAndTheFirstGoesOn(bool otherHome)
    {
        string manager = $"127.0.0.1:{FreePort()}";
        const string Command = "EmbeddedHost --node-name one --cluster-dir embedded --urls http://127.0.0.1:5001";
        await using NodeProcess first = Start(Command, manager);
        await AnswersAsync(Localised("http://127.0.0.1:5001/health"), "Healthy", [first]);

        string twice = Command.Replace(":5001", ":5002", StringComparison.Ordinal);
        await using NodeProcess second = Start(
            otherHome ? twice.Replace("--cluster-dir embedded", $"--cluster-dir {Path.Combine(_home, "other")}", StringComparison.Ordinal) : twice,
            manager);
        string output = await second.WaitForExitAsync();

        Assert.NotEqual(0, second.ExitCode);
        Assert.Contains("in use", output, StringComparison.Ordinal);
        await AnswersAsync(Localised("http://127.0.0.1:5001/health"), "Healthy", [first]);
    }

    private static int FreePort() => TestCluster.FreePort();

    private NodeProcess Start(string command, string manager)
    {
        string local = Localised(command).Replace("--cluster-dir embedded", $"--cluster-dir {_home}", StringComparison.Ordinal);
        string[] args = [.. local.Split(' ').Skip(1)];
        return NodeProcess.StartProgram(Tool.Path("EmbeddedHost"), [], [.. args, "--manager", manager]);
    }

    private async Task AnswersAsync(string url, string words, IReadOnlyList<NodeProcess> nodes) => await Eventually.TrueAsync(
        $"{url} answers '{words}'",
        async () => (await GetAsync(url)).Contains(words, StringComparison.Ordinal),
        async () => $"{await GetAsync(url)}\n{string.Join("\n--\n", nodes.Select(n => n.Output))}");

    private async Task<string> GetAsync(string url)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri(url));
            return await answer.Content.ReadAsStringAsync();
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            // The program does not listen yet, or the machine is busy.
            return e.Message;
        }
    }

    // Replaces the ports in the document by free ports.
    private string Localised(string text) => Port().Replace(text, m =>
    {
        if (!_ports.TryGetValue(m.Value, out string? port))
        {
            _ports.Add(m.Value, port = $":{FreePort()}");
        }

        return port;
    });

    // The answer can follow an introduction. The id of the node is different in each cluster.
    [GeneratedRegex(@"^curl (?<url>\S+)\s+# (.*: )?(?<answer>.+?)( NODE-ID)?$")]
    private static partial Regex Ask();

    [GeneratedRegex(@":500\d")]
    private static partial Regex Port();
}
