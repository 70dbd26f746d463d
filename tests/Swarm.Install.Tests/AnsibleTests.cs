// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Swarm.Install.Tests;

/// <summary>
/// Runs the playbooks in samples/Operations/ansible over SSH with the sample's inventory, adapted to use other addresses and to run processes.
/// </summary>
[Needs(TestMachine.Root, "debootstrap", "systemd-nspawn", "ssh", "dockerd", "openssl", "ansible-playbook")]
public sealed partial class AnsibleTests : IAsyncLifetime
{
    private const string Package = "swarmd_*.deb";
    private static readonly string Playbooks = Path.Combine(Tool.Root, "samples", "Operations", "ansible");
    private static readonly string[] Names = ["node-1", "node-2", "node-3", "node-4"];

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-ansible-").FullName;
    private DebianMachines _machines = null!;
    private string _inventory = "";

    public async ValueTask InitializeAsync()
    {
        // The package is built while the machines start.
        Task<string> package = ReleaseFiles.GetAsync(Package);
        _machines = await DebianMachines.StartAsync(Names);
        _inventory = (await File.ReadAllTextAsync(Path.Combine(Playbooks, "inventory.yml")))
            .Replace("swarm_package: swarmd.deb", $"swarm_package: {await package}", StringComparison.Ordinal)
            .Replace("swarm_executor: docker", "swarm_executor: process", StringComparison.Ordinal);
        foreach (string name in Names)
        {
            _inventory = Regex.Replace(_inventory, $@"(?<={name}: {{ansible_host: )[0-9.]+", _machines.AddressOf(name));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_machines?.DisposeAsync() ?? ValueTask.CompletedTask);
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Playbook_ChangedInventory_ChangesTheCluster()
    {
        // One manager and three workers.
        var watch = Stopwatch.StartNew();
        await PlayAsync("site.yml");
        await ControlAsync("service create --name web --runtime process --command /bin/sleep --args 100000 --replicas 5 --wait");
        Console.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"| Ansible, 4 machines | 2 commands | {watch.Elapsed.TotalMinutes:0.0} minutes |")
        );
        Assert.Equal(["node-1 READY REACHABLE *", "node-2 READY", "node-3 READY", "node-4 READY"], await ListNodesAsync());
        await ControlAsync(
            "service create --name disk --runtime process --command /bin/sleep --args 100000 --constraint node.labels.disk==ssd --wait"
        );
        Assert.Contains("disk.1", await ControlAsync("node ps node-2"), StringComparison.Ordinal);
        Assert.Equal(0, await PlayAsync("site.yml"));

        await CheckMistakesAsync();

        // On a busy machine, a restart can take longer than the default allows.
        await ControlAsync("cluster update default --heartbeatperiod 1m");

        // Three managers, one node fewer, and a new version. Tasks on the remaining nodes must not restart.
        string[] before = await FindTasksAsync("node-1", "node-2", "node-3");
        Move("node-2", "managers");
        Move("node-3", "managers");
        Move("node-4", "removed");
        _inventory = _inventory.Replace(await ReleaseFiles.GetAsync(Package), await CreateNextVersionAsync(), StringComparison.Ordinal);
        await PlayAsync("site.yml");
        Assert.Equal(
            ["node-1 READY REACHABLE", "node-2 READY REACHABLE", "node-3 READY REACHABLE"],
            (await ListNodesAsync()).Select(static node => node.TrimEnd(' ', '*'))
        );
        Assert.Subset((await FindTasksAsync("node-1", "node-2", "node-3")).ToHashSet(), before.ToHashSet());
        Assert.EndsWith("+next\n", await _machines.SucceedAsync("node-3", "dpkg-query --show swarmd"), StringComparison.Ordinal);
        const string left = "/usr/bin/swarmd /var/lib/swarmd/certificates/swarm-node.crt";
        Assert.Equal("", await _machines.SucceedAsync("node-4", $"ls {left} 2>/dev/null || true"));

        // The removed node rejoins, and all certificates are rotated.
        Move("node-4", "workers");
        await PlayAsync("site.yml");
        string root = await ControlAsync("cluster ca default");
        await PlayAsync("rotate-certificates.yml");
        Assert.NotEqual(root, await ControlAsync("cluster ca default"));
        Assert.Equal(0, await PlayAsync("site.yml"));
        Assert.Equal("node-4 READY", (await ListNodesAsync())[^1]);
        await Eventually.TrueAsync("all replicas run", async () =>
            (await ControlAsync("service ls --format '{{.Name}} {{.Replicas}}'")).Contains("web 5/5", StringComparison.Ordinal)
        );
    }

    // Each mistake produces an explanation, and the nodes keep running.
    private async Task CheckMistakesAsync()
    {
        string correct = _inventory;
        string node = _inventory.Split('\n').Single(static l => l.StartsWith("    node-4:", StringComparison.Ordinal)) + "\n";
        _inventory = correct.Replace("removed:\n  hosts:\n", "removed:\n  hosts:\n" + node, StringComparison.Ordinal);
        await AssertFailsAsync("node-4 is in removed and workers. Keep only one of these lines.");

        _inventory = correct.Replace("swarm_options: []", "swarm_options: ['--log-levl debug']", StringComparison.Ordinal);
        await AssertFailsAsync("unknown option '--log-levl'. Did you mean --log-level?");

        _inventory = correct
            .Replace("disk: ssd", "disk: nvme", StringComparison.Ordinal)
            .Replace(_machines.AddressOf("node-4"), "198.18.1.99", StringComparison.Ordinal);
        await AssertFailsAsync("node-4 did not respond, so nothing was changed on it.");
        Assert.Contains("nvme", await ControlAsync("node inspect node-2"), StringComparison.Ordinal);
        Assert.Equal(4, (await ListNodesAsync()).Count(static n => n.Contains(" READY", StringComparison.Ordinal)));

        _inventory = correct;
        await PlayAsync("site.yml");
    }

    private async Task AssertFailsAsync(string reason)
    {
        ToolResult result = await RunPlaybookAsync("site.yml");
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(reason, result.Output, StringComparison.Ordinal);
    }

    /// <summary>Runs a playbook, and returns the number of changes.</summary>
    private async Task<int> PlayAsync(string playbook)
    {
        ToolResult result = await RunPlaybookAsync(playbook);
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        int changes = Changes().Matches(result.Output).Sum(static m => int.Parse(m.Groups[1].Value, CultureInfo.InvariantCulture));
        TestContext.Current.TestOutputHelper?.WriteLine($"{playbook}: {changes} changes\n{result.Output}");
        return changes;
    }

    private async Task<ToolResult> RunPlaybookAsync(string playbook)
    {
        string inventory = Path.Combine(_directory, "inventory.yml");
        await File.WriteAllTextAsync(inventory, _inventory);
        return await _machines.RunAsync(
            DebianMachines.Computer,
            $"""
            cd '{Playbooks}'
            export LC_ALL=C.UTF-8 ANSIBLE_HOME='{_directory}' ANSIBLE_NOCOLOR=1 ANSIBLE_HOST_KEY_CHECKING=False
            export ANSIBLE_SSH_COMMON_ARGS='-o UserKnownHostsFile=/dev/null'
            ansible-playbook --inventory '{inventory}' --user admin --private-key '{_machines.Key}' {playbook}
            """
        );
    }

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private Task<string> ControlAsync(string command) => _machines.SucceedAsync("node-1", "swarmctl " + command);

    private async Task<string[]> ListNodesAsync() =>
        [.. Lines(await ControlAsync("node ls --format '{{.Name}} {{.Status}} {{.ManagerStatus}}'")).Order(StringComparer.Ordinal)];

    // The processes of all tasks, as "node-1 1234".
    private async Task<string[]> FindTasksAsync(params string[] nodes)
    {
        var found = new List<string>();
        foreach (string node in nodes)
        {
            found.AddRange(Lines(await _machines.SucceedAsync(node, "ps -C sleep -o pid= || true")).Select(pid => $"{node} {pid}"));
        }

        return [.. found];
    }

    private void Move(string node, string group)
    {
        string line = _inventory.Split('\n').Single(l => l.StartsWith($"    {node}:", StringComparison.Ordinal)) + "\n";
        string others = _inventory.Replace(line, "", StringComparison.Ordinal);
        _inventory = Regex.Replace(others, $@"^{group}:.*\n  hosts:\n", heading => heading.Value + line, RegexOptions.Multiline);
    }

    // Repackages the same files with a higher version.
    private async Task<string> CreateNextVersionAsync()
    {
        const string script = """
            dpkg-deb --raw-extract "$0" "$1/next"
            sed -i '/^Version:/s/$/+next/' "$1/next/DEBIAN/control"
            dpkg-deb --root-owner-group -Znone --build "$1/next" "$1/next.deb"
            """;
        (await Tool.RunLongProgramAsync("bash", null, "-euc", script, await ReleaseFiles.GetAsync(Package), _directory)).Succeeded();
        return Path.Combine(_directory, "next.deb");
    }

    [GeneratedRegex(@"\bchanged=(\d+)")]
    private static partial Regex Changes();
}
