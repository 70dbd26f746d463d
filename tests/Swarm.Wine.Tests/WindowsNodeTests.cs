// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using System.Text.RegularExpressions;

namespace Swarm.Wine.Tests;

/// <summary>
/// Runs complete nodes as Windows programs under Wine. Their processes, files, locks and TCP connections are real, but their certificates
/// are simulated and they don't use TLS.
/// </summary>
[SupportedOSPlatform("linux")]
[Needs(TestMachine.Root, "apt-get")]
public sealed class WindowsNodeTests : IAsyncDisposable
{
    private const string Billing = "billing runs, Windows: True";

    private static readonly string Wine = Path.Combine(TestMachine.Repository, "eng", "labs", "wine.sh");
    private static readonly string Program = TestMachine.BuiltProgram("Swarm.Wine.Node") + ".dll";

    // The programs can only see the repository. Like many Windows home directories, the name has a space and a non-ASCII letter.
    private readonly string _folder = Path.Combine("artifacts", "wine-nodes", $"Jörg {Guid.NewGuid():N}");
    private readonly List<NodeProcess> _processes = [];

    public WindowsNodeTests() => Directory.CreateDirectory(Path.Combine(TestMachine.Repository, _folder));

    [Fact]
    public async Task Application_OnOneMachine_RunsItsWork_AndKeepsItsStateAtTheSecondStart()
    {
        var machine = new Machine("app-1");
        NodeProcess first = Start(machine);
        await WaitForAllWorkAsync(first);
        await SwarmctlAsync(machine, "work", "run", "report");
        await WaitForLineAsync("report runs", first);
        string node = await SwarmctlAsync(machine, "node", "ls", "-q");

        string rejected = await Start(machine with { Port = TestPorts.Take() }).WaitForExitAsync();
        Assert.Contains("is in use", rejected, StringComparison.Ordinal);

        Assert.Equal(0, await first.InterruptAsync());
        await WaitForAllWorkAsync(Start(machine));
        Assert.Equal(node, await SwarmctlAsync(machine, "node", "ls", "-q"));
    }

    [Fact]
    public async Task ThreePeers_LeaderIsKilled_TheOthersContinue_AndItReturns()
    {
        Machine[] machines = [new("app-1"), new("app-2"), new("app-3")];
        string[] peers =
        [
            "--Node:Peers",
            string.Join(',', machines.Select(static m => m.Address)),
            "--Node:Secret",
            Guid.NewGuid().ToString("N"),
        ];
        Dictionary<Machine, NodeProcess> running = machines.ToDictionary(static m => m, m => Start(m, peers));
        await WaitForAllWorkAsync([.. running.Values]);
        Machine leader = await WaitForThreeManagersAsync(machines[0], machines);
        Machine survivor = machines.First(m => m != leader);
        string nodes = await SwarmctlAsync(survivor, "node", "ls", "-q");

        await running[leader].KillAsync();
        running.Remove(leader);

        await WaitForAllWorkAsync([.. running.Values]);
        await SwarmctlAsync(survivor, "node", "update", "--label-add", "written=without-the-leader", survivor.Name);

        Start(leader, peers);
        await WaitForThreeManagersAsync(leader, machines);
        Assert.Equal(nodes, await SwarmctlAsync(leader, "node", "ls", "-q"));
        Assert.Contains("without-the-leader", await SwarmctlAsync(leader, "node", "inspect", survivor.Name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Swarmctl_OnWindows_KeepsThePathsOfNodes_AndWritesShellScriptsWithLineFeeds()
    {
        await File.WriteAllTextAsync(
            Path.Combine(TestMachine.Repository, _folder, "compose.yml"),
            "services:\r\n  web:\r\n    image: nginx\r\n    volumes: [/srv/data:/data]\r\n"
        );

        // swarmctl's own output folder may contain native code for Linux.
        string swarmctl = Path.Combine(Path.GetDirectoryName(TestMachine.BuiltProgram("Swarm.Wine.Node"))!, "swarmctl.dll");

        Assert.Contains(
            "source: /srv/data",
            await SwarmctlAsync(new Machine("unused"), "stack", "config", "-c", WindowsPath("compose.yml"))
        );
        Assert.DoesNotContain('\r', await RunAsync(swarmctl, "completion", "bash"));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess process in _processes)
        {
            await process.DisposeAsync();
        }

        Directory.Delete(Path.Combine(TestMachine.Repository, _folder), recursive: true);
    }

    private static async Task<string> RunAsync(params string[] command) =>
        (await Tool.RunLongProgramAsync(Wine, null, ["run", .. command])).Succeeded().Output;

    private static Task<string> SwarmctlAsync(Machine machine, params string[] command) =>
        RunAsync([Program, "swarmctl", "--socket", machine.Control, .. command]);

    private static Task WaitForLineAsync(string pattern, params NodeProcess[] processes)
    {
        string Output() => string.Join("\n\n", processes.Select(static p => p.Output));
        return Eventually.TrueAsync(
            pattern,
            () =>
                Task.FromResult(
                    processes.All(static p => p.IsRunning) ? Regex.IsMatch(Output(), pattern) : throw new IOException(Output())
                ),
            () => Task.FromResult(Output())
        );
    }

    private static async Task WaitForAllWorkAsync(params NodeProcess[] processes)
    {
        foreach (string pattern in new[] { @"mailer\.1\S* runs", @"mailer\.2\S* runs", @"mailer\.3\S* runs", Billing })
        {
            await WaitForLineAsync(pattern, processes);
        }
    }

    /// <returns>The leader.</returns>
    private static async Task<Machine> WaitForThreeManagersAsync(Machine asked, Machine[] machines)
    {
        ToolResult list = new(0, "", "");
        await Eventually.TrueAsync(
            "three managers are ready",
            async () =>
            {
                list = await Tool.RunProgramAsync(Wine, null, "run", Program, "swarmctl", "--socket", asked.Control, "node", "ls");
                return Regex.Count(list.Output, @"\bREADY\b.*\bREACHABLE\b") == 3 && list.Output.Contains('*', StringComparison.Ordinal);
            },
            () => Task.FromResult(list.Output + list.Error)
        );
        return machines.Single(m => Regex.IsMatch(list.Output, $@"{m.Name}.*REACHABLE \*"));
    }

    private string WindowsPath(string name) => $@"D:\{_folder.Replace('/', '\\')}\{name}";

    private NodeProcess Start(Machine machine, params string[] options)
    {
        string[] own =
        [
            $"--Control={machine.Control}",
            $"--Node:Hostname={machine.Name}",
            $"--Node:Addresses:Listen={machine.Address}",
            $"--Node:StateDirectory={WindowsPath(machine.Name)}",
        ];
        _processes.Add(NodeProcess.StartProgram(Wine, [], ["run", Program, .. own, .. options]));
        return _processes[^1];
    }

    private sealed record Machine(string Name)
    {
        public int Port { get; init; } = TestPorts.Take();

        public string Control { get; } = $"127.0.0.1:{TestPorts.Take()}";

        public string Address => $"127.0.0.1:{Port}";
    }
}
